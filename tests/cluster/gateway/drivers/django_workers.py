"""A Django with default settings, whose threads write without end: tests/lib/application.py.

usage: django_workers.py HOST PORT [READ_PORT IDLE_SECONDS]

With the last two, it first tries cancel requests and an idle connection at both ports.
"""
import contextlib
import os
import sys
import threading
import time

from django.conf import settings
from django.db import Error, connections
import psycopg2

HOST, PORT = sys.argv[1:3]
LONG_S = 20


def say(*words):
    os.write(1, (" ".join(" ".join(map(str, words)).split()) + "\n").encode())


def connect(port):
    """Without keepalives of its own, so that only the gateway's can keep it."""
    for _ in range(600):
        with contextlib.suppress(psycopg2.OperationalError):
            session = psycopg2.connect(host=HOST, port=port, user="app", dbname="shop",
                                       keepalives=0)
            session.autocommit = True
            return session
        time.sleep(2)
    sys.exit("no login")


def outcome(session, statement):
    try:
        session.cursor().execute(statement)
        return "done"
    except psycopg2.Error as error:
        return error.pgcode or error


def try_paths(ports, idle_s):
    idle = [connect(port) for port in ports * 2]
    until = time.monotonic() + idle_s
    for port in ports * 2:
        with contextlib.closing(connect(port)) as session:
            request = threading.Timer(3, session.cancel)
            request.start()
            say("cancel", port, outcome(session, "SELECT pg_sleep(30)"))
            request.join()
        connect(port).close()  # the next session is at the other gateway
    time.sleep(max(0, until - time.monotonic()))
    for session in idle:
        say("idle", session.info.port, outcome(session, "SELECT"))
        session.close()


def work(name, has_written, may_go_on):
    connection = connections["default"]
    while True:
        try:
            with connection.cursor() as cursor:
                cursor.execute("INSERT INTO orders DEFAULT VALUES RETURNING id")
                say("ok", name, *cursor.fetchone())
                has_written.set()
                may_go_on.wait()
                if name.startswith("long"):
                    cursor.execute(f"SELECT pg_sleep({LONG_S})")
            if name.startswith("request"):
                connection.close()
        except Error as error:
            say("error", name, error)
            connection.close()
        time.sleep(0.5)


def main():
    settings.configure(DATABASES={"default": {
        "ENGINE": "django.db.backends.postgresql", "HOST": HOST, "PORT": PORT, "NAME": "shop",
        "USER": "app", "PASSWORD": os.environ["PGPASSWORD"]}})
    if sys.argv[3:]:
        try_paths([PORT, sys.argv[3]], int(sys.argv[4]))
    all_in = threading.Event()
    for name in ("long1", "long2", "kept1", "kept2", "request"):  # in turn, so at both gateways
        has_written = threading.Event()
        threading.Thread(target=work, args=(name, has_written, all_in)).start()
        has_written.wait()
    all_in.set()


main()
