"""No application's code runs on files that the old and the new data share."""
import glob

import upgradelab as up
from harness import check, only_full, scenario
from upgradelab import NEW, OLD, upgrade


def note_each(node, event, condition="true"):
    """A trigger that writes a row for each such event in the database shop."""
    node.sql("CREATE TABLE noted (program text)",
             "CREATE FUNCTION note() RETURNS event_trigger LANGUAGE plpgsql AS $$BEGIN"
             f" IF {condition} THEN INSERT INTO public.noted"
             " VALUES (current_setting('application_name')); END IF; END$$",
             f"CREATE EVENT TRIGGER note ON {event} EXECUTE FUNCTION note()",
             "ALTER EVENT TRIGGER note ENABLE ALWAYS", database="shop")


def check_nothing_is_noted(node):
    """By the file's size, because the old server cannot see the rows of the new one."""
    size = node.sql("SELECT pg_relation_size('noted')", database="shop")
    check(size == "0", f"the trigger has written {size} bytes")


@scenario
def an_upgrade_runs_no_login_trigger_and_no_background_worker(run):
    """The database's own setting outranks the server's. The test's sessions come over TCP."""
    lab = up.cluster(run, nodes=1, old=17, new=18, is_sync=True,
                     env={"POSTGRESQL_CONF": "shared_preload_libraries=pg_prewarm"})
    n1 = lab.nodes[0]
    note_each(n1, "login", "inet_client_addr() IS NULL")
    n1.sql("ALTER DATABASE shop SET event_triggers = on")
    upgrade(lab, 18, "--hold", "--mode", "link")
    written = glob.glob(f"{n1.side('upgrade')}/*/autoprewarm.blocks")
    upgrade(lab, "--undo")
    check_nothing_is_noted(lab.wait_primary())
    check(not written, f"a background worker has run in the new server: {written}")
    upgrade(lab, 18)
    check_nothing_is_noted(lab.wait_primary())


@only_full
def a_subscription_is_carried_over_without_an_event_trigger(run):
    lab = up.cluster(run, nodes=1, old=OLD, is_sync=True)
    n1 = lab.nodes[0]
    n1.sql("CREATE SUBSCRIPTION feed CONNECTION 'host=/nonexistent' PUBLICATION p"
           " WITH (connect = false)", "ALTER SUBSCRIPTION feed ENABLE", database="shop")
    note_each(n1, "ddl_command_end")
    upgrade(lab, NEW, "--hold", "--mode", "link")
    upgrade(lab, "--undo")
    check_nothing_is_noted(lab.wait_primary())
