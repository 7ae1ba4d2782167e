"""What the images are made of can be told, and made again."""
import hashlib
import json
import os
import pathlib
import re
import shutil

from clusters import labs
from harness import alone, check, only_full, read, scenario

DOCKERFILE = read(f"{labs.ROOT}/Dockerfile")
SBOM = f"{labs.ROOT}/tools/write-sbom"


@scenario
def the_sbom_names_all_packages_and_what_is_linked_in(run):
    """Of this machine, as of an image."""
    linked = pathlib.Path(f"{run.dir}/linked")
    linked.write_text("node-llhttp 1:8.1+dfsg-2 all node-undici 5.15.0\n", encoding="ascii")
    sbom = json.loads(labs.run(SBOM, "image", "1.2", "abc", "debian@sha256:00", str(linked)).stdout)
    packages = {p["SPDXID"]: p for p in sbom["packages"]}
    check(len(packages) == len(sbom["packages"]), "two packages have one identifier")
    check(all(re.fullmatch(r"SPDXRef-[A-Za-z0-9.-]+", i) for i in packages), "a bad identifier")
    related = {(r["relationshipType"], p["name"], p.get("versionInfo"))
               for r in sbom["relationships"] for p in [packages[r["relatedSpdxElement"]]]}
    dpkg = labs.run("dpkg-query", "-W", "-f", "${Version}", "dpkg").stdout
    for wanted in (("DESCRIBES", "image", "1.2"), ("CONTAINS", "dpkg", dpkg),
                   ("DESCENDANT_OF", "debian@sha256:00", None),
                   ("STATIC_LINK", "node-llhttp", "1:8.1+dfsg-2")):
        check(wanted in related, f"the SBOM lacks {wanted}")
    check(labs.run(SBOM, "image", '1"', "abc", "debian", check=False).returncode == 2,
          "a quote gets into the SBOM")
    for image in re.findall(r'image.title="(.*?)"', DOCKERFILE):
        check(f"write-sbom {image} " in DOCKERFILE and f"/{image}.spdx.json" in DOCKERFILE,
              f"the image {image} has no SBOM")


def build(place, **differences):
    """The sums of all that the Dockerfile's build installs."""
    env = {**os.environ, "CCACHE_DISABLE": "1", "DESTDIR": f"{place}/out", **differences}
    for folder in re.findall(r"^COPY (\w+) \1$", DOCKERFILE, re.M):
        shutil.copytree(f"{labs.ROOT}/{folder}", f"{place}/src/{folder}", copy_function=shutil.copy)
    for name in ("meson.build", "meson_options.txt"):
        shutil.copy(f"{labs.ROOT}/{name}", f"{place}/src")
    options = re.search(r"meson setup /build (.*);", DOCKERFILE)[1].split()
    labs.run("meson", "setup", f"{place}/build", f"{place}/src", *options, env=env)
    labs.run("meson", "install", "-C", f"{place}/build", env=env)
    return {str(p.relative_to(place)): hashlib.sha256(p.read_bytes()).hexdigest()
            for p in pathlib.Path(place, "out").rglob("*")
            if p.is_file() and "share/man" not in str(p)}


@only_full
@alone
def two_builds_give_the_same_binaries(run):
    first = build(f"{run.dir}/a", TZ="UTC0", LC_ALL="C")
    second = build(f"{run.dir}/some/other", TZ="X-13", LC_ALL="C.UTF-8", USER="another")
    check("out/usr/sbin/haagent" in first, f"the agent is not among {list(first)}")
    check(first == second, f"these differ: {sorted(dict(first.items() ^ second.items()))}")
    run.note(f"{len(first)} files are the same")
