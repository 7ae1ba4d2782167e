"""The tiers and the suites of ./test. A suite is a folder below tests/ with test_NAME.py."""
from typing import Literal, NamedTuple

TIERS = {
    "quick": "unit tests, a few simulated histories, format and lint of changed files; no root",
    "default": "also a scenario for each row of the mission and each guarantee; a plain ./test",
    "ci": "what .ci/run adds: more features, the image's versions, a Swarm, chaos",
    "wide": "the other ordinary tests: more faults, sanitizers, analyzers, mutants",
}
# A processor carries this weight of tests. A plain cluster of three weighs 2.
WEIGHT_PER_PROCESSOR = 4


class Suite(NamedTuple):
    folder: str
    what: str
    # The group of packages.txt that has its programs.
    packages: str = "wide"
    # Which of its tests follow each other in one process, because they share a cluster. The suites
    # with "engines" also follow each other, because they share the builder of images.
    together: Literal["none", "file", "all", "engines"] = "none"
    needs_root: bool = True
    # Its long tests run whenever the suite is named.
    is_whole_when_named: bool = False
    # Its tests run with the versions of the default image; tests/lib/features.py has exceptions.
    is_on_debian_13: bool = False
    weight: int = 2


# In the order of the queue. What cannot be divided comes first, so that no run ends on it.
SUITES = {
    "swarm": Suite("platform/swarm", "the stack on three real Docker engines", together="engines",
                   weight=4),
    "images": Suite("platform/images",
                    "the images, other bases and extensions; deploy/compose.yml", "default",
                    together="engines", is_whole_when_named=True, weight=4),
    "packages": Suite("platform/packages",
                      "Debian packages: built, linted, and run by systemd on three machines",
                      "full", together="engines", is_whole_when_named=True, weight=4),
    "debian-13": Suite("platform/debian-13",
                       "check_patroni and vip-manager, which only Debian 13 has", "default",
                       together="all"),
    "arm64": Suite("platform/arm64", "the release build for arm64 runs a cluster under qemu-user",
                   "default", is_whole_when_named=True),
    "clang": Suite("static/clang", "the whole tree compiles with clang -Werror", needs_root=False),
    "tidy": Suite("static/tidy", "house rules, format, lint, types and static analysis",
                  needs_root=False),
    "sim": Suite("sim", "the real core on virtual time, seed by seed", "quick", needs_root=False),
    "mutants": Suite("sim/mutants", "the simulator notices deliberate breaks", "quick",
                     needs_root=False),
    "model": Suite("sim/model", "the safety protocol, checked by Spin", needs_root=False),
    "fuzz": Suite("unit/fuzz",
                  "no bytes of a disk or a peer end an agent: corpora, and a search for more",
                  needs_root=False),
    "chaos": Suite("cluster/chaos", "seeded faults on real nodes; every attempt accounted for",
                   "default"),
    "gateway": Suite("cluster/gateway", "PgBouncer, Pgpool-II and HAProxy follow the primary",
                     together="file", is_on_debian_13=True, weight=3),
    "sanitized": Suite("cluster/sanitized",
                       "scenarios with every command, and our programs under ASan and UBSan",
                       together="all", weight=3),
    "api": Suite("cluster/api", "Patroni's pages, metrics and requests, and who may send them",
                 together="all"),
    "events": Suite("cluster/events", "events, hooks, the webhook and the log", "default",
                    together="all"),
    "ui": Suite("cluster/ui", "the status page in a real Chromium", "default", together="all"),
    "releases": Suite("cluster/old-releases", "what a release offered and stored still works",
                      "default"),
    "versions": Suite("cluster/mixed-versions",
                      "two versions next to each other: updates, and the way back", "default"),
    "upgrade": Suite("cluster/major-upgrade",
                     "major upgrades of PostgreSQL, the way back, and a failure at each step",
                     is_whole_when_named=True),
    "majors": Suite("platform/postgres-majors",
                    "the fence and ordinary events with other major versions of PostgreSQL",
                    "default", together="all", is_whole_when_named=True),
    "site": Suite("cluster/site", "a second site behind a long, lossy line", "default",
                  is_whole_when_named=True, weight=3),
    "backup": Suite("cluster/backup", "backups, the WAL archive and restores, with pgBackRest",
                    "default", is_whole_when_named=True, is_on_debian_13=True),
    "demo": Suite("platform/demo", "./demo, and the installation of packages", "default",
                  together="all"),
    "fence": Suite("cluster/fence", "the PostgreSQL module against a real server", "default",
                   is_on_debian_13=True),
    "findings": Suite("cluster/findings", "the status is green only while writes work; "
                      "notifications", "default", is_on_debian_13=True),
    "accidents": Suite("cluster/accidents", "one statement cannot take the cluster down", "default",
                       is_on_debian_13=True, weight=3),
    "rejoin": Suite("cluster/rejoin",
                    "every member comes back by itself: rewind, copy, tablespaces", "default"),
    "integration": Suite("cluster/integration", "real agents with real PostgreSQL", "default",
                         is_on_debian_13=True),
    "security": Suite("cluster/security",
                      "attacks on real agents, servers and gateways: each fails"),
    "everyday": Suite("cluster/everyday",
                      "ordinary events: each ends writable, and the next failover works",
                      "default"),
    "settings": Suite("cluster/settings",
                      "settings, access, roles and tags change while the cluster runs"),
    "overload": Suite("cluster/overload",
                      "the event loop stays on time when others take the machine"),
    "harness": Suite("platform/harness",
                     "./test itself: a failure is a failure, and a signal leaves nothing",
                     "default"),
    "deploy": Suite("platform/deploy",
                    "what hawser.env may hold, and that the files of deploy/ agree", "default"),
    "docs": Suite("static/docs", "the manual: its links, commands and site", "default",
                  needs_root=False),
    "raft": Suite("sim/raft", "groups of Raft nodes on virtual time", "quick", needs_root=False),
    "unit": Suite("unit", "each part alone", "quick", needs_root=False),
    "sanitizers": Suite("unit/sanitizers", "the unit tests under ASan and UBSan", needs_root=False),
}
BY_FOLDER = {f"tests/{suite.folder}": name for name, suite in SUITES.items()}


def suite_of(nodeid: str) -> str:
    return BY_FOLDER[nodeid.partition("::")[0].rpartition("/")[0]]
