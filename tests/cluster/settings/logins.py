"""Logging in as somebody else than the superuser, for the cases about access and roles."""
import os

from clusters import labs
from harness import check
from lab import wait_for

REJECTS = "pg_hba.conf rejects"
SECRETS = "/run/secrets/roles"  # each node has its own /run


def give_secret(lab, name, text):
    for node in lab.nodes:
        node.exec("sh", "-c", f"mkdir -p {SECRETS} && umask 077 && cat > {SECRETS}/{name}",
                  input=text + "\n")


def attempt(node, user, password="", inside=False, **options):
    """The end of a psql that logs in: from the lab's client, or from `inside` the node."""
    options = {"host": node.ip, "user": user, "dbname": "postgres", "connect_timeout": 30,
               **options}
    conninfo = " ".join("{}='{}'".format(k, str(v).replace("\\", "\\\\").replace("'", "\\'"))
                        for k, v in options.items())
    return (node.exec if inside else node.lab.client)(
        labs.PSQL, "-XAtw", "-c", "SHOW port", conninfo, check=False, timeout=60,
        env={**os.environ, "PGPASSWORD": password, "PGPASSFILE": "/nonexistent"})


def wait_let_in(node, user, password="", **options):
    def is_in():
        done = attempt(node, user, password, **options)
        if done.returncode != 0:
            raise labs.NoAnswer(done.stderr)
        return True
    wait_for(f"{user} to log in to {node.name}", is_in, 30)


def wait_refused(why, node, user, password="", **options):
    def is_refused():
        done = attempt(node, user, password, **options)
        if done.returncode == 0 or why not in done.stderr:
            raise labs.NoAnswer(done.stderr or "it was let in")
        return True
    wait_for(f"{node.name} to refuse {user} with: {why}", is_refused, 30)


def check_refused(why, node, user, password="", **options):
    """At the first attempt: for what must never be let in."""
    done = attempt(node, user, password, **options)
    check(done.returncode != 0 and why in done.stderr,
          f"{node.name} does not refuse {user} with {why!r}: {done.stderr or 'it was let in'}")


def problem(node):
    return node.status()["agent"].get("access_problem", "")


def write(path, text, mode=0o600):
    with open(path, "w", encoding="utf-8") as f:
        f.write(text)
    os.chmod(path, mode)
