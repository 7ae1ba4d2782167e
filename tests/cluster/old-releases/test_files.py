"""A release's hawser.env, and the examples in it and in its manual, give that release's stack.

The release's own deploy/hawser says what that stack is. Today's must accept the same files, with
the real haagent and hapool as judges, on an empty Swarm and on one that runs the release's stack.
"""
import pathlib
import re

import pytest
import yaml

import docker_model
import release
from harness import ROOT

RELEASES = (release.FIRST, release.RELEASES["0.1.0"], release.RELEASES["0.2.0"])
ENV_PY = "STACK='inv'\nPOSTGRES_PRIMARY_NODE='node2'\nPORT_DATABASE='5433'\nFQDN='example.org'\n"
# Examples that need files or nodes which are not here, or are not of a hawser.env.
ELSEWHERE = re.compile(r"\w+_(FILE|DIR|IPS|SCRIPTS|HOOKS|NODE)$|VIP_|POSTGRES_HOST$|HA_LISTEN")
# These exclude other examples, so they are tried apart.
APART = ("STANDBY_OF", "HA_SOURCE_", "HA_RESTORE_")
S3 = {"PGBACKREST_REPO1_S3_ENDPOINT": "s3.example.org", "PGBACKREST_REPO1_S3_REGION": "eu"}
UNUSED = {("pgpool", "HA_PEER_PORT", "7420"),  # a gateway is no peer
          ("pgpool", "PGPOOL_MAX_POOL", "4"), ("database", "HA_EVENTS", "all"),  # removed
          ("database", "HA_LEGACY_SECRETS", "off"), ("witness", "HA_LEGACY_SECRETS", "off")}
# The stack files of those releases repeated the programs' defaults.
UNSTATED = re.compile(
    r"HA_(LEASE_MS|MAX_LAG|ON_\w+|LOG_\w+|SYNC|FAILOVER)|PGPOOL_NUM_INIT_CHILDREN")


def assignments(text, before=" *"):
    return dict(re.findall(rf"^{before}([A-Z]\w+)=(.*)$", text, re.M))


def examples(tree):
    """Blocks of the manual that have no name in common share a file, because a check is slow."""
    shown = assignments((tree / "deploy/hawser.env").read_text(), "#")
    yield {n: v for n, v in shown.items() if not n.startswith(APART)} | {"HA_SYNC": "on"} | S3
    yield {n: v for n, v in shown.items() if n.startswith("HA_RESTORE_")} | S3
    files = []
    for page in sorted({*tree.glob("docs/**/*.md")} - {*tree.glob("docs/reference/*")}):
        for block in re.findall(r"(?:^ *[A-Z]\w+=.*\n)+(?=\n| *```)", page.read_text(), re.M):
            lines = {n: v for n, v in assignments(block).items() if v}
            if any(name.startswith(APART) for name in lines):
                # The members here have the addresses of the manual's first site.
                yield {n: v.replace("192.0.2.", "198.51.100.") for n, v in lines.items()}
            elif lines.keys() & shown.keys():
                files.append({})
                next(f for f in files if not f.keys() & lines.keys()).update(lines)
    yield from files


def label_images(tree, engine):
    """From 0.5.0 on, the script uses only a database image with the label of its own release."""
    dockerfile = pathlib.Path(tree, "Dockerfile")
    label = dockerfile.exists() and re.search(r'hawser.hadeploy="(0\.\d+)"', dockerfile.read_text())
    for labels in (image["Config"]["Labels"] for image in engine.state["images"]):
        if label and labels.get("hawser.hadeploy", "").startswith("0."):
            labels["hawser.hadeploy"] = label[1]


def render(tree, engine, words):
    engine.runs_checks = tree == ROOT
    label_images(tree, engine)
    done = engine.run("check", "--env", engine.dir / "hawser.env", *words,
                      program=f"{tree}/deploy/hawser", BUILD=f"{tree}/build")
    assert done.returncode == 0, f"{tree}: {done.stderr}\n{(engine.dir / 'hawser.env').read_text()}"
    return yaml.safe_load(re.sub(r"^hawser: .*", "", done.stdout, flags=re.M))


def facts(stack):
    """What clients, data and the programs in the tasks depend on."""
    for name, service in stack["services"].items():
        yield name, service["deploy"].get("mode"), service["deploy"].get("replicas")
        yield from ((name, p["published"], p.get("mode")) for p in service.get("ports", ()))
        yield from ((name, v["source"], v["target"]) for v in service.get("volumes", ())
                    if v["type"] != "tmpfs")
        yield from ((name, n, v) for n, v in service.get("environment", {}).items()
                    if v and not n.endswith("_FILE") and "{{" not in v)
    yield from (("secret", secret["name"]) for secret in stack["secrets"].values())


def provide(engine, lines, stack_name):
    """All that the file names is in the Swarm."""
    secrets = {f"{stack_name}_{name}" for name in docker_model.SECRETS}
    for name, value in lines.items():
        secrets.update(re.findall(r"[\w.-]+", value) if "SECRET" in name else ())
        for network in value.split(",") if name == "HAWSER_NETWORKS" else ():
            engine.add_network(network)
        if name.endswith("_IMAGE"):
            engine.add_image(value)
    for name in secrets:
        engine.add("secrets", {"Name": name})


def let_run(stack, stack_name, engine):
    engine.write("running.yml", yaml.safe_dump(stack))
    done = engine.run("stack", "deploy", "-c", engine.dir / "running.yml", stack_name,
                      program=engine.dir / "docker")
    assert done.returncode == 0, done.stderr


def resolved(stack):
    """Swarm fills some variables from the service's labels."""
    for service in stack["services"].values():
        labels = service["deploy"].get("labels", {})
        for name, value in service.get("environment", {}).items():
            service["environment"][name] = labels.get(f"hawser.{name}", value)
    return stack


def compare(commit, tree, lines, env_py="", base="deploy/hawser.env"):
    lines = assignments((tree / base).read_text()) | lines
    stack_name = "inv" if env_py else lines.get("STACK", "hawser")
    with docker_model.Engine(has_secrets=False) as engine:
        provide(engine, lines, stack_name)
        engine.add_plain_defaults(stack_name)
        engine.status = {}
        engine.write("hawser.env", "".join(f"{n}={v}\n" for n, v in lines.items()))
        engine.write("env.py", env_py)
        words = ["--env-py", engine.dir / "env.py"] if env_py else []
        old = resolved(render(tree, engine, words + ["--print"] * (commit != release.FIRST)))
        for is_running in False, True:
            if is_running:
                let_run(old, stack_name, engine)
            new = resolved(render(ROOT, engine, [*words, "--print"]))
            lost = {fact for fact in set(facts(old)) - set(facts(new)) - UNUSED
                    if fact[1] in lines or not UNSTATED.fullmatch(str(fact[1]))}
            if lines.get("PGPOOL_DEPLOY_MODE") != "global":
                lost -= {("pgpool", "PGPOOL_NUM_INIT_CHILDREN", "32")}  # a single gateway has 40
            assert not lost, f"{lost} with {lines}; the stack runs: {is_running}"
            for variable in "HA_STANDBY_READS", "PGPOOL_READ_PORT":
                assert variable in lines or not any(
                    fact[1] == variable and fact[2] != "0" for fact in facts(new))


@pytest.fixture
def tree(commit, tmp_path):
    """From 0.2.0 on, the script needs a program of its release."""
    if commit not in RELEASES[:2]:
        return pathlib.Path(release.tree(commit))
    release.export(commit, tmp_path, "deploy", "docs")
    return tmp_path


@pytest.mark.parametrize("commit", [
    *list(release.RELEASES.values())[1:],
    *(pytest.param(commit, marks=pytest.mark.full) for commit in RELEASES[:2])])
def test_the_shipped_file_gives_the_stack_of_its_release(commit, tree):
    compare(commit, tree, {})


@pytest.mark.parametrize("commit", [release.RELEASES["0.4.0"]])
def test_the_file_that_init_wrote_gives_the_stack_of_its_release(commit, tree):
    """It is from three real engines; only the addresses are changed."""
    compare(commit, tree, {}, base=pathlib.Path(__file__).with_name(f"init-{commit}.env"))


@pytest.mark.parametrize("commit", [
    release.RELEASES["0.1.0"], pytest.param(release.FIRST, marks=pytest.mark.full)])
def test_what_only_earlier_releases_accepted_gives_their_stack(commit, tree):
    compare(commit, tree, {"PGPOOL_NUM_INIT_CHILDREN": "100"}, ENV_PY)
    compare(commit, tree, {"PGPOOL_DEPLOY_MODE": "global", "AWS_TAG": "#fff"})


@pytest.mark.full
@pytest.mark.parametrize("commit", RELEASES)
def test_the_examples_give_the_stack_of_their_release(commit, tree):
    found = {tuple((n, v) for n, v in lines.items() if not ELSEWHERE.match(n))
             for lines in examples(tree)}
    assert max(map(len, found)) > 20
    for lines in sorted(found - {()}, key=len, reverse=True):
        compare(commit, tree, dict(lines))
