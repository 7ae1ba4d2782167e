"""A user's names and data stay as they are in dumps, in messages and in suggested commands."""
import pathlib
import shlex

from cases_app_life import with_app
from cases_open import says, typed
from harness import check, scenario

LIKE_ADVICE = "hactl: run hactl app load, or deploy/hawser app load"
NAMES = "it's", 'a "b" c', "$(touch ran)", "hactl status"
HASH = "SELECT rolpassword FROM pg_authid WHERE rolname = 'shop'"


@scenario
def a_dump_keeps_texts_that_look_like_advice(run):
    node, = with_app(run)
    node.sql("SET ROLE shop", f"CREATE TABLE notes AS SELECT '{LIKE_ADVICE}' AS note",
             f"COMMENT ON TABLE notes IS '{LIKE_ADVICE}'", database="shop")
    typed(node, "hactl app url shop --read-only")  # its grants are left out of the dump
    said = typed(node, "hactl app dump shop >dump; pg_restore -f - dump", HACTL_AS="hawser")
    check(said.count(LIKE_ADVICE) == 2, said)


@scenario
def suggested_commands_work_for_any_name(run):
    node, = with_app(run)
    pathlib.Path(node.dir, "hash").write_text(node.sql(HASH) + "\n")
    for name in NAMES:
        word = shlex.quote(name)
        said = typed(node, f"hactl app add {word} hash --connection-limit 20", HACTL_AS="env hactl")
        check(f"the role {name} is limited" in said, said)
        typed(node, said.partition("number: ")[2].splitlines()[0].replace("LIMIT 20", "LIMIT 21"))
    limited = node.sql("SELECT rolname FROM pg_roles WHERE rolconnlimit = 21 ORDER BY oid")
    check(limited.splitlines() == list(NAMES), limited)
    word = shlex.quote(NAMES[2])
    node.sql(f'SET ROLE "{NAMES[2]}"', "CREATE TABLE orders ()", database=NAMES[2])
    said = typed(node, f"hactl app dump {word} >dump; hactl app load {word} dump --force")
    says(node, "Dropped", said.partition("To drop it, run `")[2].partition("`")[0] + " --force")
    check(not pathlib.Path(node.dir, "ran").exists(), "the shell has run a part of a name")
