"""The replicated document itself: versions, history, and members that miss a change.

The settings here are placeholders (`doc.*`), which PostgreSQL takes whatever their value.
"""
import json

from harness import check, scenario


def declared(run):
    """(version, {name: value} of the section postgres)"""
    page = json.loads(run.hactl("settings", "show", "--json"))
    return page["version"], {e["name"]: e["value"] for e in page["entries"]
                             if e["section"] == "postgres"}


@scenario
def a_change_has_a_version_and_can_be_reverted(run):
    """set, --dry-run, unset, history and revert."""
    lab = run.shared()
    first, before = declared(run)
    said = run.hactl("settings", "set", "doc.a=1", "DOC.B=two")
    check(said == f"  [postgres]\n+ doc.a = 1\n+ doc.b = two\nversion {first + 1} is in force\n",
          said)
    check("nothing to change" in run.hactl("settings", "set", "doc.a=1"), "the same is news")
    said = run.hactl("settings", "set", "doc.a=2", "--dry-run")
    check("- doc.a = 1\n+ doc.a = 2\nthis would be accepted" in said, said)
    run.hactl("settings", "unset", "doc.b")
    check(declared(run) == (first + 2, {**before, "doc.a": "1"}), declared(run))
    run.hactl("settings", "revert", str(first))
    check(declared(run) == (first + 3, before), declared(run))
    said = run.hactl("settings", "history")
    check(f"by operator at {lab.nodes[0].ip.rpartition('.')[0]}.1: revert to version {first}\n"
          "    [postgres]\n  - doc.a = 1\n" in said, said)
    check("there is no version 999" in run.hactl("settings", "revert", "999", status=4), "999")
