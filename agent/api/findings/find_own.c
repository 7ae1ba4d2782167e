/*
 * The findings that an agent can make only of itself. Its report takes them to the others.
 */
#include <stdio.h>
#include <string.h>

#include "agent/api/api_json.h"
#include "agent/api/findings/board.h"
#include "agent/api/findings/finders.h"
#include "base/command_name.h"
#include "store/document/document.h"
#include "trust/secrets/secrets.h"

#define SITE_LAG_BYTES (64U << 20)
#define UNDECLARED_MAX 50 /* a document can have thousands of roles */

static const char *
address_of(const struct finder *f)
{
    return f->picture->core->config.address;
}

static const char *
name_of(const struct finder *f)
{
    return f->picture->core->config.name;
}

static void
add_problem(const struct finder *f, const char *label, const char *problem, uint16_t rule)
{
    if (problem != NULL) {
        finding_advise(
            finding_add(f, address_of(f), "%s: %s: %s (rule %u)", label, name_of(f), problem, rule),
            rule_to_do(rule),
            NULL);
    }
}

void
find_no_inodes(const struct finder *f)
{
    if (f->picture->is_leader && f->picture->core->health.host.has_no_inodes) {
        finding_advise(
            finding_add(f,
                        address_of(f),
                        "the disk of %s has no inodes left, so PostgreSQL cannot create files",
                        name_of(f)),
            "Delete files that you do not need from that disk, but none in PostgreSQL's data "
            "directory (PGDATA). To find the directories with the most files, run `du --inodes "
            "-x`.",
            NULL);
    }
}

void
find_refused_access(const struct finder *f)
{
    add_problem(f, "Access", f->picture->view->declared.access_problem, RULE_ACCESS_REFUSED);
}

void
find_certificate_problem(const struct finder *f)
{
    add_problem(f, "Certificate", f->picture->view->certificate_problem, RULE_CERTIFICATE_PROBLEM);
}

void
find_audit_problem(const struct finder *f)
{
    add_problem(
        f, "Audit log not written", f->picture->view->audit_problem, RULE_AUDIT_NOT_WRITTEN);
}

void
find_missing_firewall(const struct finder *f)
{
    const char *problem = f->picture->view->firewall.problem;

    if (problem != NULL) {
        finding_advise(
            finding_add(f,
                        address_of(f),
                        "Firewall: Hawser's ports on %s may be open to every address, because %s",
                        name_of(f),
                        problem),
            "Start the firewall service on that machine, or fix the error in its log. On a Swarm, "
            "run `hawser status` and `hawser logs firewall`. On Debian, run "
            "`systemctl status hawser-firewall` there.",
            NULL);
    }
}

void
find_undecided_firewall(const struct finder *f)
{
    if (f->picture->view->firewall.is_undecided) {
        finding_advise(
            finding_add(f,
                        address_of(f),
                        "Firewall: Hawser's ports on %s are open to every address, because the "
                        "upgrade did not know which clients to allow",
                        name_of(f)),
            "To close the ports, run `hawser-node firewall allow ADDRESS` on that machine for each "
            "client, and then `hawser-node firewall on`. If another firewall protects the ports, "
            "run `hawser-node firewall off` there.",
            NULL);
    }
}

void
find_site_lag(const struct finder *f)
{
    const struct core *core = f->picture->core;

    if (f->picture->is_standby_leader && core->site.primary_lsn > core->pg.lsn + SITE_LAG_BYTES) {
        json_t *finding =
            finding_add(f,
                        address_of(f),
                        "%s is %llu MB behind the primary at the other site",
                        name_of(f),
                        (unsigned long long)((core->site.primary_lsn - core->pg.lsn) >> 20));

        finding_advise(finding,
                       named_text("Watch the lag with `hactl status --watch`. If it shrinks, no "
                                  "action is needed. Otherwise, pause large imports at the other "
                                  "site, or increase the network bandwidth between the sites."),
                       NULL);
    }
}

void
find_refused_setting(const struct finder *f)
{
    const char *problem = f->picture->view->settings_problem;

    if (problem != NULL) {
        finding_advise(finding_add(f,
                                   address_of(f),
                                   "Agent: %s ignores one of its settings: %s (rule %d)",
                                   name_of(f),
                                   problem,
                                   RULE_SETTINGS_REFUSED),
                       rule_to_do(RULE_SETTINGS_REFUSED),
                       NULL);
    }
}

void
find_undeclared(const struct finder *f)
{
    const struct document *problems = f->picture->view->declared.catalog_problems;
    struct document_entry e;
    size_t n = 0;

    if (problems == NULL || !f->picture->is_leader) {
        return;
    }
    for (size_t at = 0; n++ < UNDECLARED_MAX && document_next(problems, &at, &e);) {
        json_t *finding = finding_add(
            f,
            address_of(f),
            "Not applied: Hawser cannot apply your definition of the %s \"%s\": %s (rule %d)",
            document_section_name(e.section),
            e.name,
            e.value,
            RULE_NOT_AS_DECLARED);

        finding_advise(finding, rule_to_do(RULE_NOT_AS_DECLARED), NULL);
    }
}

void
find_waiting_restart(const struct finder *f)
{
    const char *why = f->picture->view->restart_waits;
    const char *obstacle = f->picture->core->stop.obstacle;

    if (why != NULL) {
        (void)finding_add(f,
                          address_of(f),
                          "Restart waits: Hawser is delaying the restart of %s: %s. The restart "
                          "happens automatically when that is fixed. To force it, which may stop "
                          "writes, run this on %s: systemctl restart hawser-agent",
                          name_of(f),
                          why,
                          name_of(f));
    }
    if (obstacle != NULL) {
        json_t *finding = finding_add(f,
                                      address_of(f),
                                      "Stop waits: Hawser is delaying the shutdown of %s: %s. The "
                                      "member stops within a minute in any case",
                                      name_of(f),
                                      obstacle);

        finding_advise(
            finding,
            "The member stops automatically, but that may interrupt writes. To avoid this, fix the "
            "problem first if you can, for example by starting a member that is down.",
            NULL);
    }
}

void
find_open_backups(const struct finder *f)
{
    const char *time = f->picture->view->backups_open_at;
    char command[128];

    if (time != NULL) {
        (void)snprintf(
            command, sizeof command, UNNAMED("hactl backups close --node %s"), address_of(f));
        finding_advise(
            finding_add(f,
                        address_of(f),
                        "%s holds a temporary copy of the database that was restored from the "
                        "backups (point in time: %s)",
                        name_of(f),
                        time),
            "An administrator restored this copy to read earlier data. Hawser removes it "
            "automatically when it is no longer used. To remove it now, without affecting the "
            "backups, run:",
            command);
    }
}

void
find_refused_secret(const struct finder *f)
{
    const char *fault = f->picture->view->secrets_fault;

    if (fault != NULL) {
        finding_advise(
            finding_add(f,
                        address_of(f),
                        "Secrets: %s rejected a changed secret file, and still uses the previous "
                        "secrets: %s",
                        name_of(f),
                        fault),
            "Do not restart that agent yet, because it would not start. Compare the file with the "
            "same file on another member, and correct it. Then send the signal SIGHUP to the agent "
            "(on Debian, run `systemctl reload hawser-agent`).",
            NULL);
    }
}

void
find_rotation(const struct finder *f)
{
    char names[SECRET_COUNT * 16] = "";

    for (unsigned p = 0; p < SECRET_COUNT; p++) {
        const size_t len = strlen(names);

        if ((f->picture->view->secrets_rotating & SECRET_BIT(p)) != 0) {
            (void)snprintf(
                names + len, sizeof names - len, " %s", secrets_name((enum secret_purpose)p));
        }
    }
    if (names[0] != 0) {
        finding_advise(
            finding_add(f,
                        address_of(f),
                        "Secrets: a rotation is unfinished, so %s accepts both the old "
                        "and the new value of:%s",
                        name_of(f),
                        names),
            named_text("Finish the rotation. On a Swarm, run `deploy/hawser rotate NAME` again "
                       "with the name of that secret. Without Swarm, wait until all members and "
                       "gateways use the new secret. Then, on each member, remove the secret's "
                       "file that ends in .other, and send the signal SIGHUP to the agent."),
            NULL);
    }
}

void
find_failing_hook(const struct finder *f)
{
    const char *problem = f->picture->view->hooks.problem;

    if (problem != NULL) {
        json_t *finding = finding_add(f, address_of(f), "Hook on %s: %s", name_of(f), problem);

        finding_advise(
            finding,
            named_text("To see the output, run `hactl log --postgres`. Fix your script in the "
                       "directory HA_HOOKS or, for the webhook, the server at HA_WEBHOOK_URL. This "
                       "warning ends when the next event is handled successfully."),
            NULL);
    }
}

void
find_failing_receivers(const struct finder *f)
{
    const struct api_board *board = f->picture->view->board;

    for (size_t i = 0; board != NULL && i < json_array_size(board->receivers); i++) {
        const json_t *receiver = json_array_get(board->receivers, i);

        if (get_text(receiver, "problem")[0] != 0) {
            json_t *finding = finding_add(f,
                                          address_of(f),
                                          "Not delivered: %s cannot send notifications to %s: %s",
                                          name_of(f),
                                          get_text(receiver, "name"),
                                          get_text(receiver, "problem"));

            finding_advise(finding,
                           "Check that the notification service works, and that its URL in the "
                           "file HA_NOTIFY_FILE is correct. If you change the URL, deploy again. "
                           "On a Swarm, put it into a new Docker secret, and set NOTIFY_SECRET in "
                           "hawser.env to that secret's name. To send a test notification, run:",
                           "hactl notify test");
            finding_set_item(finding, get_text(receiver, "name"));
        }
    }
}

void
find_lost_log_lines(const struct finder *f)
{
    const uint64_t n = f->picture->view->log_lost;

    if (n > 0) {
        json_t *finding = finding_add(
            f,
            address_of(f),
            "%s has dropped %llu log lines, because the program that collects its log is too slow",
            name_of(f),
            (unsigned long long)n);

        finding_advise(
            finding,
            "If this happened once, no action is needed; the note stays until that agent restarts. "
            "If the number grows, check whether a disk is full (`df -h /var/log /var/lib/docker`), "
            "and whether the server that receives Docker's logs is running.",
            NULL);
    }
}
