"""An update adopts the values of ALTER SYSTEM. No member's value changes, also in a rollback."""
import json
import os

import mixed
import release
from harness import ROOT, read, wait_for

NAMES = "timezone", "work_mem", "statement_timeout", "temp_buffers"
LOCKS = "max_locks_per_transaction"  # it cannot be declared for one member


def values(lab):
    return [n.sql(*[f"SHOW {name}" for name in NAMES]).split() for n in lab.nodes]


def in_files(lab):
    return [[line.split()[0] for line in read(f"{n.pgdata}/postgresql.auto.conf").splitlines()
             if not line.startswith("#")] for n in lab.nodes]


def declared(lab):
    entries = json.loads(lab.hactl("settings", "show", "--json", check=True).stdout)["entries"]
    return {(e["scope"], e["name"], e["value"]) for e in entries}


def move_to(lab, checkout):
    release.use(lab, checkout)
    for node in lab.nodes:
        mixed.replace(node)
        mixed.wait_whole(lab)


def test_an_update_adopts_each_members_values_also_after_a_rollback(place):
    lab = place.cluster(start=False, failover="auto", env={"HA_SYNC": "on", "HA_SICK_MS": "0"})
    n1, n2, n3 = lab.nodes
    release.use(lab, release.tree())
    lab.start()
    mixed.wait_whole(lab)
    mixed.hactl_does(lab, "level", "hold")
    mixed.hactl_does(lab, "settings", "set", "work_mem=5MB", "statement_timeout=1h",
                     "--role", "standby")
    for node in lab.nodes:
        node.alter_system("TimeZone = 'Pacific/Auckland'", "max_prepared_transactions = 3",
                          "work_mem = '6MB'")
    n1.alter_system("statement_timeout = '2h'", f"{LOCKS} = 70")
    n2.alter_system("statement_timeout = '1h'")
    n3.alter_system("statement_timeout = '3h'")
    wanted = [["Pacific/Auckland", "6MB", f"{hours}h", "8MB"] for hours in (2, 1, 3)]
    entries = declared(lab) | {
        ("all", "timezone", "Pacific/Auckland"), ("all", "max_prepared_transactions", "3"),
        *[(n.ip, name, value) for n, row in zip(lab.nodes, wanted)
          for name, value in zip(NAMES[1:3], row[1:3])]}

    def update():
        move_to(lab, ROOT)
        wait_for("the lines to go", lambda: in_files(lab) == [[LOCKS], [], []], 60,
                 saw=lambda: (in_files(lab), declared(lab)))
        assert (values(lab), declared(lab)) == (wanted, entries)
    update()

    move_to(lab, release.tree())
    assert values(lab) == wanted
    assert all(n.sql("SHOW max_prepared_transactions") == "3" for n in lab.nodes)
    n2.alter_system("temp_buffers = '9MB'")
    wanted[1][3] = "9MB"
    entries.add((n2.ip, "temp_buffers", "9MB"))
    update()
    mixed.release_level(lab, mixed.LEVEL)
    wait_for("the record", lambda: os.path.exists(f"{n2.pgdata}/postgresql.auto.conf.adopted"))
    said = lab.hactl("settings", "set", "temp_buffers=10MB", check=True).stderr
    assert f"settings unset temp_buffers --on {n2.ip}" in said and n1.ip not in said
