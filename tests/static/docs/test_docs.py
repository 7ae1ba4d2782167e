"""What the documents name is there.

- every relative link of every Markdown file leads to a file, and to a heading where it names one;
- every path in backquotes or in a command that begins with a folder of ours exists;
- every suite that `./test` is shown with is one;
- every test that threat-model.md names is there;
- every message that troubleshooting.md quotes is in the source (quoted.py);
- tests run the commands of each recurring task in docs/guide (story.py);
- every verb of ./demo, ./test and hactl that a document shows is in their own help;
- every grep that a document shows finds something, every variable that it names is read by
  something, and architecture.md names every page of decisions/;
- docs/reference/rules.md is what dev/rules-page makes of the table of rules, and whatever
  lists variables is what dev/variables makes of theirs; the pages of hactl and of the
  metrics are what dev/reference-pages makes;
- SQL that is offered to a superuser, or run as one, depends on no search_path (superuser_sql.py);
- each rule of deploy/alerts.yml is right for Prometheus, speaks of what agents tell, and fires when
  alerts.yml beside this file says, and not before; promtool accepts the agents' metrics.

What a document marks as not there yet ("not there yet", "not built yet" in the same line) is let
through.
"""

import os
import pathlib
import re
import shutil
import subprocess

import pytest

import entries
import quoted
import released_links
import statements
import story
import superuser_sql
from harness import ROOT, Missing
from suites import SUITES, TIERS

LINK = re.compile(r"\[[^\]]*\]\(([^)\s]+)\)")
# `path/to` and path/to in commands; a trailing * or <...> is not a path.
PATH = re.compile(r"(?<![\w./-])((?:base|store|agent|raft|fence|tools|tests|docs|deploy|dev)/"
                  r"[\w./-]*\w)")
NOT_YET = re.compile(r"not (there|built) yet")


def documents():
    out = subprocess.run(["git", "ls-files", "-co", "--exclude-standard", "*.md"], cwd=ROOT,
                         check=True, stdout=subprocess.PIPE, text=True).stdout.split()
    return sorted(p for p in out if not p.startswith("tests/static/tidy/fixtures/"))


def read(path):
    with open(os.path.join(ROOT, path), encoding="utf-8") as f:
        return f.read()


def anchors(path):
    """Those of the headings, and the explicit ones that keep older links working."""
    text = read(path)
    return {re.sub(r"[^\w\- ]", "", h).strip().lower().replace(" ", "-")
            for h in re.findall(r"^#+ (.*)$", text, re.M)} | {*re.findall(r'<a id="(.*?)"', text)}


def check_links():
    for doc in documents():
        for n, line in enumerate(read(doc).splitlines(), 1):
            for target in LINK.findall(line):
                if re.match(r"[a-z]+:", target):
                    continue
                path, _, anchor = target.partition("#")
                full = os.path.normpath(os.path.join(os.path.dirname(doc), path)) if path else doc
                if not os.path.exists(os.path.join(ROOT, full)):
                    yield f"{doc}:{n}: the link {target} leads nowhere"
                elif anchor and full.endswith(".md") and anchor not in anchors(full):
                    yield f"{doc}:{n}: {full} has no heading #{anchor}"


def is_there(path):
    """A file, or a name without its suffix where a document speaks of both halves."""
    full = os.path.join(ROOT, path)
    return os.path.exists(full) or os.path.exists(full + ".c") or os.path.exists(full + ".h")


def check_paths():
    for doc in documents():
        if doc == "CHANGELOG.md":
            continue
        for n, line in enumerate(read(doc).splitlines(), 1):
            shown = re.findall(r"`([^`]*)`", line) if not line.startswith("    ") else [line]
            for path in (p for text in shown for p in PATH.findall(text)):
                if not is_there(path) and not NOT_YET.search(line) and "NAME" not in path:
                    yield f"{doc}:{n}: {path} is not there"


def output(*command):
    done = subprocess.run(command, cwd=ROOT, check=False, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, timeout=60)
    return done.returncode, done.stdout


def shown_words(program):
    """(document, line number, words) of each use of a program in a document."""
    for doc in documents():
        for n, line in enumerate(read(doc).splitlines(), 1):
            shown = re.findall(r"`([^`]*)`", line) + ([line] if line.startswith("    ") else [])
            for text in shown:
                text = re.split(r"#|&&|;|\|", text)[0].strip()
                if text.split()[:1] == [program] and not NOT_YET.search(line):
                    yield doc, n, text.split()[1:]


def check_suites():
    for doc, n, words in shown_words("./test"):
        for word in words:
            if re.fullmatch("[a-z]+", word) and word not in {*SUITES, *TIERS}:
                yield f"{doc}:{n}: ./test {word}: no such suite"


def check_tests():
    """Each promise of the threat model names a test, and each of these is defined somewhere."""
    out = subprocess.run(["git", "grep", "-hoE", r"(def |(TEST|unit_test)\w*\()[a-z0-9_]+", "--",
                          "tests"], cwd=ROOT, check=True, stdout=subprocess.PIPE, text=True).stdout
    known = set(re.findall(r"\w+$", out, re.M))
    test = re.compile(r"`([a-z0-9]+(?:_[a-z0-9]+){3,})`")
    doc = "docs/internals/threat-model.md"
    yield from (f"{doc}: there is no test {name}" for name in test.findall(read(doc))
                if name not in known)
    for promise in re.findall(r"^- .*(?:\n  .*)*", read("docs/internals/threat-model.md"), re.M):
        if not test.search(promise):
            yield f"docs/internals/threat-model.md: no test is named for: {promise}"


def check_demo():
    text = read("demo") if os.path.exists(os.path.join(ROOT, "demo")) else ""
    for doc, n, words in shown_words("./demo"):
        if words and f"./demo {words[0]}" not in text:
            yield f"{doc}:{n}: ./demo {words[0]}: no such verb"


def check_rules():
    if output("dev/rules-page")[1] != read("docs/reference/rules.md"):
        yield "docs/reference/rules.md is not what the table says: dev/rules-page --write"


def check_table_of_variables():
    status, text = output("dev/variables")
    if status != 0:
        yield text


def check_reference_pages():
    status, text = output("dev/reference-pages")
    if status != 0:
        yield text


def check_hactl():
    program = "build/tools/hactl/hactl"
    verbs = set(re.findall(r"^ +([a-z]+)/\*\) ", output(program, "completion", "bash")[1], re.M))
    return [f"{doc}:{n}: hactl {words[0]}: no such verb" for doc, n, words in shown_words("hactl")
            if words and re.fullmatch(r"[a-z]+", words[0]) and words[0] not in verbs]


def promtool(*words):
    if shutil.which("promtool") is None:
        raise Missing("promtool is not installed")
    done = subprocess.run(["promtool", *words], cwd=ROOT, check=False, text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    return [done.stdout] if done.returncode != 0 else []


def check_alerts():
    found = promtool("check", "rules", "deploy/alerts.yml")
    golden = read("tests/golden/metrics_primary.txt")
    lint = subprocess.run(["promtool", "check", "metrics"], input=golden, check=False, text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT).stdout
    # Boards ask for these names of Patroni, which Prometheus dislikes.
    found += [f"/metrics: {line}" for line in lint.splitlines()
              if not re.match(r"patroni_xlog\w+location counter metrics should", line)]
    rules = read("deploy/alerts.yml")
    told = set(re.findall(r"\b(?:patroni|hawser)_[a-z_]+", rules))
    found += [f"deploy/alerts.yml: no agent has {name}" for name in sorted(told)
              if f"\n{name}{{" not in golden]
    names = set(re.findall(r"- alert: (\w+)", rules))
    tested = read("tests/static/docs/alerts.yml")
    return found + [f"tests/static/docs/alerts.yml: nothing makes {name} fire"
                    for name in sorted(names)
                    if not re.search(rf"alertname: {name}\n +exp_alerts", tested)]


def finding_codes():
    return set(re.findall(r'^FINDING\("(\w+)"', read("agent/api/findings/kinds.def"), re.M))


def check_advice_is_followed():
    followed = {code for path in pathlib.Path(ROOT, "tests").rglob("*.py")
                for code in re.findall(r'\bfollow\([\w.]+, "(\w+)"', path.read_text())}
    return [f"no test follows the advice of the finding {code} (tests/lib/advice.py)"
            for code in sorted(finding_codes() - followed)]


def check_alerts_of_findings():
    """HawserFinding takes exactly those codes that no other alert names."""
    rules = read("deploy/alerts.yml")
    codes = finding_codes()
    named, left_out = ({code for found in re.findall(pattern, rules) for code in found.split("|")}
                       for pattern in (r'finding\{code=~?"([\w|]+)"', r'code!~"([\w|]+)"'))
    named |= {"no_primary", "no_majority"}  # HawserNoPrimary must also fire when all are silent
    yield from (f"deploy/alerts.yml: no finding has the code {code}" for code in named - codes)
    yield from (f"deploy/alerts.yml: {code} has no alert, or two" for code in named ^ left_out)


def held_against_source(check):
    return lambda: check([d for d in documents() if d != "CHANGELOG.md"])


CHECKS = {"links": check_links, "paths": check_paths,
          "suites": check_suites, "tests": check_tests, "ten years": story.check_story,
          "five pages": story.check_five_pages, "demo": check_demo,
          "one command": story.check_one_command, "output": story.check_output_is_compared,
          "entries": lambda: entries.check_entries(anchors(entries.PAGE)),
          "released links": lambda: released_links.check_released_links(anchors),
          "quoted messages": quoted.check_quoted_messages,
          "rules": check_rules,
          "offered sql": lambda: superuser_sql.check_offered(documents()),
          "sessions": superuser_sql.check_sessions,
          "table of variables": check_table_of_variables, "reference pages": check_reference_pages,
          "hactl": check_hactl, "alerts": check_alerts,
          "alerts of findings": check_alerts_of_findings,
          "advice of findings": check_advice_is_followed,
          **{name: held_against_source(f) for name, f in statements.CHECKS.items()}}


@pytest.mark.default
@pytest.mark.parametrize("name", CHECKS)
def test_documents(name):
    found = list(CHECKS[name]())
    if found:
        pytest.fail("\n".join(found), pytrace=False)


@pytest.mark.default
@pytest.mark.parametrize("text", [
    "Run `hactl doctor`.", "```\ndeploy/hawser status\n```", "Edit `deploy/hawser.env`.",
    "```\ncd new\n```", "    h() (docker exec db true)",
    "Without Swarm, it differs. Run `hactl log`."])
def test_another_tool_than_hawser_is_found(text):
    assert list(story.other_tools(text))


def test_computing_when_each_alert_fires():
    assert not promtool("test", "rules", "tests/static/docs/alerts.yml")


@pytest.mark.default
@pytest.mark.parametrize("text", [
    """hactl query -c "SELECT pg_drop_replication_slot('a')\"""", "Run `TABLE pg_stat_archiver`.",
    "paused: SELECT pg_wal_replay_resume()",
    "psql -c 'SELECT pid FROM pg_catalog.pg_stat_activity\n WHERE pid = 1'"])
def test_a_bare_name_in_offered_sql_is_found(text):
    assert superuser_sql.unsafe_queries(text)
