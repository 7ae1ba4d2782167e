"""The packages as files, and their own test."""
import glob
import re

from harness import ROOT, check, only_full, read
import debs
import lab as labs


@only_full
def the_packages_build_and_lintian_finds_nothing(run):
    """No error, no warning, and no override; the version is that of the programs."""
    place = run.packages()
    version = re.search(r"version: '(.*)'", read(f"{ROOT}/meson.build"))[1]
    names = [re.search(r"([^/]*)_\w+\.deb", path)[1] for path in debs.files(place)]
    check(names == [f"hawser-{name}_{version}" for name in
                    ("agent", f"fence-{labs.PG_MAJOR}", "gateway", "tools")], f"built: {names}")
    judged = glob.glob(f"{place}/*.changes")
    done = labs.run("lintian", "--allow-root", "--no-override", "--fail-on", "error,warning",
                    *judged, check=False, timeout=600)
    check(done.returncode == 0, f"lintian: {done.stdout}{done.stderr}")


@only_full
def autopkgtest_passes_on_a_machine_with_systemd(run):
    """debian/tests: autopkgtest installs the packages; one member, and both gateways."""
    place, machine = run.packages(), run.one_machine()
    machine.give([*debs.files(place), *glob.glob(f"{place}/hawser_*.dsc"),
                  *glob.glob(f"{place}/hawser_*.tar.*")])
    done = machine.shell("autopkgtest --summary summary hawser_*.dsc ./*.deb -- null",
                         is_checked=False, seconds=900)
    check(done.returncode == 0 and machine.says("cat summary").split() == ["one-machine", "PASS"],
          f"autopkgtest: status {done.returncode}: {done.stdout[-6000:]}")
