"""What the agent sets for members does not harm those who consume changes or WAL."""
import signal

from clusters import labs
from harness import check, scenario, wait_for
from rejoinlab import Since


@scenario
def only_members_have_the_short_time_of_a_wal_sender(run):
    """Also beside a value in postgresql.conf. A declared or altered value counts for everybody."""
    lab = run.cluster(nodes=2, env={"HA_SYNC": "off"})
    n1, n2 = lab.nodes

    def ask(conninfo):
        return n2.exec(labs.PSQL, "-XAtwc", "SHOW wal_sender_timeout", conninfo,
                       check=False).stdout.strip()

    def wait_times(*wanted):
        def times():
            return (ask(n2.sql("SHOW primary_conninfo") + " replication=true"),
                    ask(f"host={n1.ip} user={lab.user} passfile={lab.dir}/secrets/pgpass"
                        " dbname=postgres replication=database"))
        wait_for(f"the senders to have {wanted}", lambda: times() == wanted, saw=times)
    wait_times("10s", "1min")
    check(n1.sql("SHOW wal_sender_timeout") == "10s", "a session sees another value than in 0.3.0")
    with open(f"{n1.pgdata}/postgresql.conf", "a") as f:
        f.write("wal_sender_timeout = 5min\n")
    n1.sql("SELECT pg_reload_conf()")
    wait_times("10s", "5min")
    lab.hactl("settings", "set", "wal_sender_timeout=3min", "--on", n1.name, check=True)
    wait_times("3min", "3min")
    lab.hactl("settings", "unset", "wal_sender_timeout", "--on", n1.name, check=True)
    wait_times("10s", "5min")
    n1.alter_system("wal_sender_timeout = '2min'")
    wait_times("2min", "2min")


@scenario
def a_silent_consumer_does_not_get_a_stopping_server_killed(run):
    lab = run.cluster(nodes=1, env={"POSTGRESQL_CONF": "wal_level=logical"})
    n1 = lab.nodes[0]
    n1.sql("SELECT pg_create_logical_replication_slot('cdc', 'test_decoding')")
    consumer = lab.client_popen(f"{labs.BIN}/pg_recvlogical", "-h", n1.ip, "-U", lab.user, "-d",
                                "postgres", "-S", "cdc", "--start", "-f", "/dev/null")
    try:
        wait_for("the consumer", lambda: n1.sql(
            "SELECT state FROM pg_stat_replication") == "streaming")
        consumer.send_signal(signal.SIGSTOP)
        n1.sql("CREATE UNLOGGED TABLE unconfirmed AS SELECT 1")
        log = Since(n1)
        lab.hactl("restart", n1.name, check=True, seconds=120)
    finally:
        consumer.kill()
    log.wait("ready to accept connections")
    check(lab.wait_primary().sql("SELECT count(*) FROM unconfirmed") == "1",
          "the stop was not clean")
