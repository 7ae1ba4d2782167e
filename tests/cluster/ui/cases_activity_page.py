"""The page's section of connections, locks and slow statements."""
from cases_ui_command import running, signed_in
from clusters import labs
from harness import check, scenario

MARKUP = "<img src=x onerror=alert(1)>"


def wait_activity(page, button, wanted):
    def is_shown():
        if page.texts("#activity button") == [button]:
            page.activate(button)
        return wanted in page.text("#activity")
    labs.wait_for(f"the activity to show {wanted!r}", is_shown, every=1,
                  saw=lambda: page.text("#activity"))


@scenario
def only_an_operator_sees_the_activity_and_statements_stay_text(run):
    primary, standby, _ = run.shared()
    lab = run.lab
    for node, text in ((primary, f"SELECT pg_advisory_lock(5), '{MARKUP}', pg_sleep(300)"),
                       (primary, f"SELECT pg_advisory_lock(5), '{MARKUP}', pg_sleep(300)"),
                       (standby, "SELECT 'on the standby', pg_sleep(300)")):
        lab.client_popen(labs.PSQL, "-Xh", node.ip, "-U", "postgres", "-c", text)
    labs.wait_for("the sessions", lambda: all(
        text in run.hactl("activity") for text in ("waiting for a lock", "on the standby")))
    page = run.open(primary)
    run.sign_in(lab.secret("observer"))
    page.wait_text("#session", "Sign out (observer)")
    check(not page.texts("#activity button"), "an observer can ask for the activity")
    page.activate("Sign out (observer)")
    run.sign_in(lab.secret("operator"))
    wait_activity(page, "Show activity", MARKUP)
    check("waiting for a lock" in page.text("#activity .depth-1"), page.text("#activity"))
    check(not page.texts("#activity img"), "a statement has become markup")
    page.activate("Sign out (operator)")
    check(MARKUP not in page.text("body"), "the statements outlast the session")

    with running(lab, ["operator"]) as said, \
            signed_in(run, lab, said["link"], "operator") as relayed:
        wait_activity(relayed, "Show activity", "on the standby")
        check(MARKUP in relayed.text("#activity"), "the primary is missing")
        check(not relayed.complaints, f"the browser complains: {relayed.complaints}")
    run.page = page
    for node in (primary, standby):
        node.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_activity "
                 "WHERE query ~ 'pg_[s]leep' AND pid <> pg_backend_pid()")
