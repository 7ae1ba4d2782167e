"""The replicated document itself: versions, history, and members that miss a change.

The settings here are placeholders (`doc.*`), which PostgreSQL takes whatever their value.
"""
import concurrent.futures
import contextlib
import glob
import itertools
import json
import os
import re
import shlex
import threading
import unittest.mock

import clusters
import harness
from clusters import labs
from harness import check, only_full, scenario, wait_for
import signing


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
    check(said == f"  [postgres]\n+ doc.a = 1\n+ doc.b = two\nversion {first + 1} of the settings"
          " is now in effect\n",
          said)
    check("nothing to change" in run.hactl("settings", "set", "doc.a=1"), "the same is news")
    said = run.hactl("settings", "set", "doc.a=2", "--dry-run")
    check("- doc.a = 1\n+ doc.a = 2\nthis change is valid" in said, said)
    run.hactl("settings", "unset", "doc.b")
    check(declared(run) == (first + 2, {**before, "doc.a": "1"}), declared(run))
    run.hactl("settings", "revert", str(first))
    check(declared(run) == (first + 3, before), declared(run))
    said = run.hactl("settings", "history")
    check(f"by operator at {lab.nodes[0].ip.rpartition('.')[0]}.1: revert to version {first}\n"
          "    [postgres]\n  - doc.a = 1\n" in said, said)
    check("there is no version 999" in run.hactl("settings", "revert", "999", status=4), "999")


def wait_everywhere(lab, version):
    wait_for(f"all to have version {version}",
             lambda: all(n.status()["document_version"] == version for n in lab.nodes))


@contextlib.contextmanager
def taken_back(run):
    """The document is afterwards what it was. -> its version before"""
    first = declared(run)[0]
    yield first
    run.hactl("settings", "revert", str(first))


def apply(run, text, *options, status=0):
    return run.hactl("settings", "apply", "-", "--force", *options, input=text, status=status)


@scenario
def odd_values_arrive_as_they_are_and_wrong_ones_change_nothing(run):
    """Also after the way through a text and back; for one member, and for a role."""
    lab = run.shared()
    odd = {"doc.bar": "a|b=c", "doc.quotes": "it's \"so\" # \\n", "doc.unicode": "žluťoučký 🐘",
           "doc.empty": "", "doc.spaces": " a "}
    with taken_back(run) as first:
        run.hactl("settings", "set", *[f"{k}={v}" for k, v in odd.items()])
        check(odd.items() <= declared(run)[1].items(), declared(run))
        run.hactl("settings", "set", "doc.one=1", "--on", "n2")
        run.hactl("settings", "set", "doc.role=1", "--role", "standby")
        text = run.hactl("settings", "show")
        check(f"[postgres {lab.nodes[1].ip}]\ndoc.one = 1\n" in text, text)
        check("nothing to change" in apply(run, text), text)
        for words, status, why in (
                (["doc.x=1", "doc.y=a\nfsync=off"], 4, "doc.y: a value must be one line"),
                (["doc.x=\udcff"], 4, "not UTF-8"),
                (["doc.x=" + "x" * 2048], 4, "longer than 2047 bytes"),
                (["doc x=1"], 4, "may contain only letters"),
                (["doc.x"], 2, "NAME=VALUE"),
                (["doc.x=1", "--on", "n9"], 4, "no member has this name"),
                (["doc.x=1", "--on", "10.9.9.9"], 4, "nor the address of a member"),
                (["doc.x=1", "--role", "boss"], 2, "--role primary")):
            said = run.hactl("settings", "set", *words, status=status)
            check(why in said, f"{words!r}: {said}")
        check("not accept --dry-run" in run.hactl("pause", "--dry-run", status=2), "a dry pause")
        wait_everywhere(lab, first + 3)


def edit(run, command, answer, status):
    """`hactl settings edit` with a command of the shell as its editor."""
    with unittest.mock.patch.dict(os.environ, VISUAL=command, TMPDIR=run.dir):
        return run.hactl("settings", "edit", input=answer, status=status)


@scenario
def an_editor_never_loses_text_nor_the_change_of_another(run):
    """The differences come before the question; what was not accepted stays in a file."""
    run.shared()
    with taken_back(run) as first:
        run.hactl("settings", "set", "doc.mine=1", "doc.theirs=1")
        said = edit(run, "sed -i 's/^doc.mine.*/doc.mine = 2/'", "n\n", 1)
        check("- doc.mine = 1\n+ doc.mine = 2\n" in said and "[y/N]" in said, said)
        kept = re.search(r"and run: hactl settings apply (\S+)", said)[1]
        run.hactl("settings", "set", "doc.theirs=2")
        run.hactl("settings", "apply", kept, input="y\n")
        check({"doc.mine": "2", "doc.theirs": "2"}.items() <= declared(run)[1].items(), "merged")
        run.hactl("settings", "set", "doc.mine=3")
        said = run.hactl("settings", "apply", kept, "--force", status=4)
        check(f"doc.mine was changed after version {first + 1}" in said, said)
        os.unlink(kept)
        said = edit(run, "sed -i 's/^doc.mine.*/no equals sign/'", "y\n", 2)
        check(re.search(r"line \d+: expected NAME = VALUE", said), said)
        kept = re.search(r"apply (\S+)", said)[1]
        check("no equals sign" in harness.read(kept), "the text is lost")
        os.unlink(kept)
        edit(run, "sed -i '/^doc.mine/d'", "y\n", 0)
        check("doc.mine" not in declared(run)[1] and not os.listdir(run.dir), "removed, and tidy")


@scenario
def a_secret_is_in_no_answer_log_or_audit(run):
    """It stays what it is when the lines around it are edited."""
    lab = run.shared()
    secret = "only-ldap-knows"
    line = f"host doc doc 10.9.0.0/16 ldap ldapserver=h ldapbasedn=b ldapbindpasswd={secret}"
    other = "host doc doc all reject"
    with taken_back(run):
        said = apply(run, f"{run.hactl('settings', 'show')}[hba]\n{line}\n{other}\n")
        said += run.hactl("settings", "set", f"doc.secret={secret}")
        lab.nodes[0].wait_logged('parameter "doc.secret" changed to', seconds=60)
        said += run.hactl("settings", "set", f"doc.x=password={secret}\n", status=4)
        masked = line.replace(secret, "********")
        text = run.hactl("settings", "show")
        said += text + apply(run, text.replace(f"{masked}\n{other}", f"{other}\n{masked}"))
        text = run.hactl("settings", "show")
        check(f"{other}\n{masked}" in text, text)
        check("the real secret" in apply(run, text.replace("10.9.", "10.7."), status=4), text)
        said += run.hactl("settings", "history") + lab.hactl("settings").stdout
        audit = run.hactl("audit", "--json")
        check("+[postgres] doc.secret=********" in audit, audit)
        check(secret not in said + audit + "".join(n.log_text() for n in lab.nodes), said)
        check(lab.nodes[0].http("/hawser/document")[0] == 401, "a stranger reads the document")


@scenario
def a_full_document_is_edited_as_a_whole(run):
    """470 kB in one change, every value replaced in the next, and no room for more, nor history."""
    lab = run.shared()

    def text(letter):
        return "[postgres]\n" + "".join(f"doc.n{i:03} = {letter * 2000}\n" for i in range(243))
    first = declared(run)[0]
    before = run.hactl("settings", "show").partition("\n")[2]
    apply(run, text("a"))
    apply(run, text("b"))
    said = run.hactl("settings", "set", "doc.more=" + "x" * 2000, status=4)
    check("the cluster's settings are full" in said, said)
    wait_everywhere(lab, first + 2)
    check(set(declared(run)[1].values()) == {"b" * 2000}, "not all were replaced")
    said = run.hactl("settings", "revert", str(first), status=4)
    check(f"the history has versions {first + 1} to {first + 2}" in said, said)
    apply(run, before)


@only_full
def a_thousand_rules_roles_and_databases_reach_a_member_that_was_away(run):
    """It gets them in a snapshot, because the log does not keep many such changes. The databases
    have no owner, which saves the 8 GB of making them."""
    lab = run.cluster(failover="auto")
    away = next(n for n in lab.nodes if n is not lab.primary())
    verifier = f"SCRAM-SHA-256$4096:{'A' * 22}==${'B' * 42}A=:{'C' * 42}A="

    def rules(round_, n=1000):
        return "".join(f"hostssl shop_{i} customer_{i} 10.{round_}.{i % 250}.0/24 scram-sha-256\n"
                       for i in range(n))
    away.power_off()
    apply(run, f"[hba]\n{rules(0)}[role]\n"
          + "".join(f"customer_{i} = login verifier={verifier}\n" for i in range(1000))
          + "[database]\n" + "".join(f"shop_{i} = owner=nobody_{i}\n" for i in range(1000)))
    for round_ in range(1, 6):
        run.hactl("hba", "load", "-", input=rules(round_))
    run.hactl("settings", "revert", "0", "--dry-run")
    check(len(json.loads(run.hactl("settings", "history", "--json"))) == 6, "versions are missing")
    for n in (3000, 9000):
        said = run.hactl("hba", "load", "-", input=rules(9, n), status=4)
        check("4096" in said, said)
    for i in range(16):
        run.hactl("tags", "set", lab.primary().name, f"count={i}")
    wait_for("the roles", lambda: lab.primary().sql(
        "SELECT count(*) FROM pg_authid WHERE rolname ~ '^customer_' AND rolpassword <> ''")
        == "1000", 180)
    away.start()
    wait_everywhere(lab, 22)
    check(os.path.getsize(glob.glob(f"{away.full_env()['HA_STATE_DIR']}/**/snapshot",
                                    recursive=True)[0]) > 1 << 20, "its snapshot is small")
    wait_for("its rules", lambda: away.sql(
        "SELECT count(*) FROM pg_hba_file_rules WHERE address LIKE '10.5.%'") == "1000", 60)


@scenario
def rafts_leader_dies_among_three_editors(run):
    """Each change that was confirmed is made once; the dead one catches up when it is back."""
    lab = run.shared()
    leader = wait_for("Raft's leader", lambda: clusters.raft_leader(lab))
    confirmed = []
    stop = threading.Event()

    def editor(who):
        for i in itertools.takewhile(lambda _: not stop.is_set(), range(25)):
            run.hactl("settings", "set", f"doc.{who}{i}=1")
            confirmed.append(f"doc.{who}{i}")
    with taken_back(run) as first, concurrent.futures.ThreadPoolExecutor() as pool:
        editors = [pool.submit(editor, who) for who in "abc"]
        wait_for("some changes", lambda: len(confirmed) >= 3, 60)
        leader.power_off()
        until = min(len(confirmed) + 4, 75)
        wait_for("changes without it", lambda: len(confirmed) >= until, 90)
        stop.set()
        for e in editors:
            e.result()
        history = json.loads(run.hactl("settings", "history", "--json"))
        made = [e["name"] for h in history if h["version"] > first for e in h["diff"]]
        check(sorted(made) == sorted(confirmed), f"made {made}, confirmed {confirmed}")
        leader.start()
        wait_everywhere(lab, first + len(confirmed))


@only_full
def a_member_that_is_cut_off_shows_as_drift_and_catches_up(run):
    """hactl still reaches it, and does not take its older version for the cluster's."""
    lab = run.cluster(failover="auto")
    last = lab.nodes[2]
    lab.cut(last)
    run.hactl("settings", "set", "doc.x=1")
    run.hactl("settings", "set", "doc.x=2")

    def is_behind():
        return '"document_behind"' in lab.hactl("status", "--json").stdout
    wait_for("the drift", is_behind, saw=lambda: lab.hactl("status").stdout)
    lab.heal()
    wait_everywhere(lab, 2)
    check(not is_behind(), "the drift stays")


def document_on(node):
    code, body = signing.request(node, "observer", "GET", "/hawser/document")
    if code != 200:
        raise labs.NoAnswer(body)
    return {e["name"]: e["value"] for e in json.loads(body)["entries"]}


@only_full
def a_lone_member_remembers_and_a_forced_recovery_keeps_the_document(run):
    """Without a majority it has the document, and takes no change. Forced, it goes on with it."""
    lab = run.cluster(failover="auto")
    n1, n2, n3 = lab.nodes
    run.hactl("settings", "set", "doc.kept=1")
    for n in lab.nodes:
        wait_for("its file", lambda n=n: os.path.exists(f"{n.dir}/data/state/document"))
        n.power_off()
    n2.start()
    check(wait_for("n2 to answer", lambda: [document_on(n2)])[0] == {"doc.kept": "1"}, "forgotten")
    said = run.hactl("settings", "set", "doc.late=1", "--timeout", "3", status=3)
    check("might still take effect" in said, said)
    wait_for("the force", lambda: lab.hactl(
        "failover", "n2", "--force", "--dead", f"{n1.ip},{n3.ip}").returncode == 0, 90, every=1)
    run.hactl("settings", "set", "doc.after=1")
    n1.start()
    wait_for("n1 to have it", lambda: document_on(n1) == document_on(n2), 120)
    check({"doc.kept", "doc.after"} <= set(document_on(n1)), document_on(n1))


@only_full
def a_witness_sends_on_and_a_removed_members_entries_stay(run):
    """They have no effect, are listed as such, and can be unset."""
    lab = run.cluster(witnesses=1, failover="auto")
    n1, n2, n3, witness = lab.nodes
    run.hactl("--url", f"https://{witness.ip}:8008,https://{n2.ip}:8008",
              "settings", "set", "doc.x=1", "--on", "n3")
    said = run.hactl("--url", f"https://{witness.ip}:8008", "--timeout", "2",
                     "settings", "set", "doc.y=1", status=3)
    check("member with a database" in said and "might still" not in said, said)
    wait_everywhere(lab, 1)
    run.hactl("expel", "n3")
    wait_for("n3 to be removed",
             lambda: n3.ip not in [m["address"] for m in n1.status()["members"]], 60)
    n3.power_off()
    said = lab.hactl("settings", "list", "doc.x").stdout
    check(f"declared for {n3.ip}, but no server reports using it" in said, said)
    run.hactl("settings", "set", "doc.x=2", "--on", n3.ip, status=4)
    run.hactl("settings", "unset", "doc.x", "--on", n3.ip)
    check(declared(run) == (2, {}), declared(run))


@only_full
def the_manual_shows_what_its_commands_print(run):
    """"Changing a setting", line by line; addresses, times and other numbers may differ."""
    def shape(text):
        return [re.sub(r"\d+", "0", " ".join(line.split())) for line in text.splitlines()]

    def prints(command, shown):
        said.append(run.hactl(*shlex.split(command)[1:]))
        return shape(said[-1]) == shape(shown)
    run.cluster()
    said = []
    page = harness.read(f"{harness.ROOT}/docs/guide/settings.md")
    block = page.split("## Changing a setting")[1].split("```")[1]
    for command, shown in re.findall(r"^\$ (.*)\n((?:[^$].*\n)*)", block, re.M):
        if command.startswith("hactl settings list"):  # the servers take a moment
            wait_for(command, lambda c=command, s=shown: prints(c, s), saw=lambda: said[-1])
        else:
            check(prints(command, shown), f"{command} prints:\n{said[-1]}")
    check(len(said) >= 5, "the page has lost its commands")
