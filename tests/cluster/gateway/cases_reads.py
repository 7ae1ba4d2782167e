"""Fresh reads (docs/guide/fresh-reads.md) through each kind of gateway."""
from bouncers import READ_PORT
from gatewaylab import SHARED, new_lab, share
from gateways import BALANCED, labs
from harness import check
import rest
import stale

HAPROXY_READ_PORT = 5001


def shared(run):
    lab = SHARED["lab"]
    if lab is None:
        lab = new_lab(run, gateways=1, haproxies=1, bouncers=1, pgpool_env=BALANCED)
        lab.is_kept = False
        SHARED["lab"] = lab
        lab.up()
        lab.start()
        rest.wait(lab)
        lab.start_gateways()
    return lab


def sharing(function):
    return share(shared, function)


@sharing
def no_gateway_gives_a_stale_read_or_keeps_a_standby_that_refuses(_run, lab):
    """Replay is late on both standbys, so that a read which does not wait is stale."""
    primary = lab.primary()
    pgpool = lab.gateways[0]
    doors = ((pgpool, None), (lab.bouncers[0], READ_PORT), (lab.haproxies[0], HAPROXY_READ_PORT))
    for n in lab.nodes[1:]:
        n.alter_system("recovery_min_apply_delay = 50")
    stale.set_mode(lab, "any")
    for door, port in doors:
        labs.wait_for(f"a stale read through {door.name}",
                      lambda door=door, port=port: stale.count(primary, door, 5, port))
    stale.set_mode(lab, "fresh")
    for door, port in doors:
        check(stale.count(pgpool, door, 20, port) == 0, f"stale reads through {door.name}")
    paused = lab.nodes[2]
    paused.sql("SELECT pg_wal_replay_pause()")
    pgpool.wait_detached(paused)
    labs.wait_for("PgBouncer to let go", lambda: paused.ip not in lab.bouncers[0].hosts(READ_PORT))
    paused.sql("SELECT pg_wal_replay_resume()")
    pgpool.wait_right()
