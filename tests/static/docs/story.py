"""The recurring tasks of the guide, held against the tests that run their commands.

A command counts as run if one of these tests takes its commands from below a heading that has it,
or has its verbs and options in the strings of one line. What it calls in its file or in engines.py
counts, too.
"""
import glob
import re

import manual_output
from statements import ROOT, read
from suites import SUITES

FIVE_PAGES = ("docs/install/swarm.md", "docs/guide/applications.md", "docs/guide/maintenance.md",
              "docs/guide/problems.md", "docs/guide/get-data-back.md")
FIRST_HOUR = ("tests/platform/packages/cases_first_hour.py", "tests/platform/swarm/pages.py",
              "tests/platform/packages/cases_set_back.py",
              "tests/platform/packages/cases_lost_volumes.py",
              "tests/platform/packages/test_three_commands.py")
OTHER_TOOL = re.compile(r"\bhactl\b|(?<!-)deploy/hawser|\bcd |\w\(\) ?[({]|shell function")
# What is typed on machines that do not have the command `hawser` yet.
INSTALLING = (r"cd build-release/\S+", "deploy/hawser init")
BEFORE_THE_COMMAND = {"README.md": INSTALLING, "docs/install/swarm.md": INSTALLING,
                      "docs/guide/get-data-back.md": ("deploy/hawser restore --from",)}
# (page, heading) -> the tests that run its commands, as suite/test.
PARTS = {
    ("docs/guide/backup-and-recovery.md", "Point-in-time recovery (PITR)"): [
        "deploy/a_saved_file_is_restored_on_machines_with_other_addresses",
        "swarm/a_dropped_table_comes_back_in_a_new_stack",
    ],
    ("docs/guide/backup-and-recovery.md", "Checking backups"): [
        "swarm/a_dropped_table_comes_back_in_a_new_stack",
        "backup/a_dropped_table_is_restored_across_a_failover",
        "backup/a_hole_and_a_lost_repository_are_reported",
    ],
    ("docs/guide/maintenance.md", "Rebooting a node"): [
        "swarm/a_drained_node_leaves_and_comes_back",
    ],
    ("docs/guide/maintenance.md", "Updating Hawser and PostgreSQL"): [
        "deploy/release_files_are_made_again_beside_the_earlier_ones",
        "packages/a_stack_of_the_last_release_is_updated_taken_back_and_patched",
        "swarm/an_image_is_built_anew_and_deployed",
        "swarm/an_image_is_rolled_out_with_hand_over",
        "swarm/a_broken_image_stops_at_one_task_and_is_rolled_back",
        "packages/a_minor_version_of_postgresql_comes_by_apt",
        "packages/an_upgrade_waits_for_a_member_and_can_be_taken_back",
    ],
    ("docs/guide/upgrades.md", "A major version"): [
        "packages/three_commands_upgrade_17_to_18_under_a_writing_application",
        "swarm/from_debian_12_and_postgresql_15_to_13_and_17",
        "upgrade/three_members_are_upgraded_under_a_writer",
        "upgrade/the_check_names_each_obstacle_and_stops_nothing",
    ],
    ("docs/guide/members.md", "Replacing a dead machine or disk"): [
        "swarm/a_dead_primary_is_replaced_by_a_machine_with_another_address",
        "swarm/a_reinstalled_node_is_rebuilt",
        "swarm/a_lost_primary_waits_for_the_redeploy_then_comes_back_as_a_replica",
        "packages/a_machine_with_a_new_disk_is_rebuilt",
    ],
    ("docs/guide/read-replicas.md", "Adding readers"): [
        "swarm/a_reader_is_added_and_gets_a_vote",
    ],
    ("docs/guide/disaster-recovery.md", "A lost site"): [
        "swarm/a_standby_cluster_serves_reads_until_its_site_is_lost",
        "site/sites_change_roles",
        "site/failovers_at_both_sites",
    ],
}


def functions_of(path):
    return {m[2]: m[0] for m in
            re.finditer(r"^( *)def (\w+)\(.*\n(?:(?:\1 .*)?\n)*", read(path), re.M)}


def source_of(suite, test):
    """None if the suite has no such test."""
    for path in glob.glob(f"tests/{SUITES[suite].folder}/*.py", root_dir=ROOT):
        functions = functions_of("dev/lab/engines.py") | functions_of(path)
        if test in functions:
            return "".join(text for name, text in functions.items()
                           if f"{name}(" in functions[test])
    return None


def is_typed(command, heading):
    return any(f"\n{command}\n" in section for path in glob.glob("docs/*/*.md", root_dir=ROOT)
               for section in re.split(r"\n###? ", read(path)) if section.startswith(heading))


def is_run(command, source):
    words = [w for w in command.split()[1:] if re.fullmatch(r"-*[a-z][a-z-]*", w)]
    headings = re.findall(r'(?:reader\.open|pages\.blocks)\("([^"]+)"', source)
    if any(is_typed(command, heading) for heading in headings):
        return True
    code = re.sub(r'""".*?"""|  # [^\n]*', "", source, flags=re.S)
    lines = [" ".join(re.findall(r'"([^"]*)"', line)) for line in code.splitlines()]
    return bool(words) and any(all(w in re.split(r"[\s;]+", line) for w in words) for line in lines)


def check_part(text, tests):
    sources = {test: source_of(*test.split("/")) for test in tests}
    yield from (f"there is no test {test}" for test, source in sources.items() if source is None)
    commands = "".join(re.findall(r"^```\n(.*?)^```$", text, re.M | re.S)).splitlines()
    if not commands:
        yield "it has no commands"
    yield from (f"none of its tests runs {command}" for command in commands
                if not any(is_run(command, source or "") for source in sources.values()))


def check_story():
    for (page, heading), tests in PARTS.items():
        text = read(page).partition(f"\n## {heading}\n")[2].partition("\n## ")[0]
        yield from (f"{page}: {heading}: {fault}" for fault in check_part(text, tests))


def check_five_pages():
    """A test runs each command of the "Start here" pages."""
    source = "".join(map(read, FIRST_HOUR))
    headings = re.findall(r'(?:\.open\(|step\(reader, |\()"([^"]+)"(?:\)|, pages\.|, \[)', source)
    for page in FIVE_PAGES:
        if not manual_output.BLOCK.search(read(page)):
            yield f"{page} shows no real output"
        for section in read(page).split("\n## "):
            heading = section.partition("\n")[0]
            blocks = re.findall(r"^```(\w*)\n.*?^```$", section, re.M | re.S)
            if re.search(r"\n\n    \S", re.sub(r"```.*?```", "", section, flags=re.S)):
                yield f"{page}: {heading}: an indented block, which no test reads"
            if "" in blocks and (page, heading) not in PARTS and not heading.startswith(
                    tuple(headings)):
                yield f"{page}: {heading}: no test types its commands"


def other_tools(text):
    """What a reader would need besides the command `hawser`."""
    text = re.sub(r"(?ms)^```(?!sh|bash)\w+\n.*?^```$", "", text)  # output, and other languages
    text = re.sub(r"\]\([^)]*\)|<a id=.*?>", "", text)
    for paragraph in text.split("\n\n"):
        for sentence in re.split(r"(?<=\.) ", " ".join(paragraph.split())):
            if "without swarm" not in sentence.lower():
                yield from OTHER_TOOL.findall(sentence)


def check_one_command():
    """After the installation, the README and the "Start here" pages need only `hawser`."""
    for page in ("README.md", *FIVE_PAGES):
        text = read(page)
        for exception in BEFORE_THE_COMMAND.get(page, ()):
            text = re.sub(exception, "", text, count=1)
        yield from (f"{page}: use only hawser, not {tool!r}" for tool in other_tools(text))


def check_output_is_compared():
    """Some test compares each marked output block of the manual with the real output."""
    calls = "".join(line for path in glob.glob("tests/*/*/*.py", root_dir=ROOT)
                    for line in read(path).splitlines() if "check_output(" in line)
    for page in glob.glob("docs/**/*.md", root_dir=ROOT, recursive=True):
        yield from (f"{page}: no test compares the output block {name}"
                    for name, _ in manual_output.BLOCK.findall(read(page))
                    if f'"{name}"' not in calls)
