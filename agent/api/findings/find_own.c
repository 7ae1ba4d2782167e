/*
 * The findings that an agent can make only of itself. Its report takes them to the others.
 */
#include <stdio.h>
#include <string.h>

#include "agent/api/api_json.h"
#include "agent/api/findings/board.h"
#include "agent/api/findings/finders.h"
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
            finding_add(f, address_of(f), "the disk of %s has no inodes left", name_of(f)),
            "Remove small files outside PGDATA from that disk; `du --inodes -x` finds them.",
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
    add_problem(f, "Audit not written", f->picture->view->audit_problem, RULE_AUDIT_NOT_WRITTEN);
}

void
find_site_lag(const struct finder *f)
{
    const struct core *core = f->picture->core;

    if (f->picture->is_standby_leader && core->site.primary_lsn > core->pg.lsn + SITE_LAG_BYTES) {
        json_t *finding =
            finding_add(f,
                        address_of(f),
                        "%s is %llu MB behind the other site",
                        name_of(f),
                        (unsigned long long)((core->site.primary_lsn - core->pg.lsn) >> 20));

        finding_advise(
            finding,
            "Nothing if that figure shrinks in `hactl status --watch`. Otherwise pause large "
            "imports at the other site, or give the link between the sites more bandwidth.",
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
                                   "Agent: %s leaves out a setting: %s (rule %d)",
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
        json_t *finding = finding_add(f,
                                      address_of(f),
                                      "Not as declared: %s \"%s\": %s (rule %d)",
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
        (void)finding_add(
            f,
            address_of(f),
            "Restart waits: %s: %s. It follows by itself when that is cured. To force it, "
            "which may stop the writes, type on %s: systemctl restart hawser-agent",
            name_of(f),
            why,
            name_of(f));
    }
    if (obstacle != NULL) {
        json_t *finding = finding_add(
            f, address_of(f), "Stop waits: %s: %s. It stops within a minute", name_of(f), obstacle);

        finding_advise(finding,
                       "Nothing: it stops by itself. Remove that obstacle if you can, as by "
                       "starting a member that is away, or the stop may interrupt the writes.",
                       NULL);
    }
}

void
find_open_backups(const struct finder *f)
{
    const char *time = f->picture->view->backups_open_at;
    char command[128];

    if (time != NULL) {
        (void)snprintf(command, sizeof command, "hactl backups close --node %s", address_of(f));
        finding_advise(
            finding_add(f, address_of(f), "The backups are open on %s, at %s", name_of(f), time),
            "Somebody has restored a temporary copy there, to read earlier data. It goes by itself "
            "when nobody uses it. To remove it now, which leaves the backups as they are:",
            command);
    }
}

void
find_refused_secret(const struct finder *f)
{
    const char *fault = f->picture->view->secrets_fault;

    if (fault != NULL) {
        finding_advise(
            finding_add(
                f, address_of(f), "Secrets: %s keeps its former ones: %s", name_of(f), fault),
            "Correct that file, and send SIGHUP to that agent (on Debian: `systemctl reload "
            "hawser-agent`). Compare it with the same file on another member. Do not restart that "
            "agent before that.",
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
            finding_add(
                f, address_of(f), "Secrets: %s accepts two generations of:%s", name_of(f), names),
            "Finish the rotation. On a Swarm, repeat `deploy/hawser rotate NAME` with that name. "
            "Elsewhere, once all members and gateways use the new secret, remove its file that "
            "ends in .other on each member, and send the agents SIGHUP.",
            NULL);
    }
}

void
find_failing_hook(const struct finder *f)
{
    const char *problem = f->picture->view->hooks.problem;

    if (problem != NULL) {
        json_t *finding = finding_add(f,
                                      address_of(f),
                                      "Hook on %s (hactl log --postgres has its output): %s",
                                      name_of(f),
                                      problem);

        finding_advise(
            finding,
            "Repair your script in the directory HA_HOOKS, or the server at HA_WEBHOOK_URL, "
            "whichever is named. The warning ends when it takes the next event.",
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
                                          "Not delivered: %s cannot tell %s: %s",
                                          name_of(f),
                                          get_text(receiver, "name"),
                                          get_text(receiver, "problem"));

            finding_advise(finding,
                           "Repair that receiver, or correct its URL in the file HA_NOTIFY_FILE "
                           "(on a Swarm, in a new Docker secret that NOTIFY_SECRET in hawser.env "
                           "names) and deploy. Then try it:",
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
        json_t *finding =
            finding_add(f,
                        address_of(f),
                        "%s has dropped %llu lines, because its output is read too slowly",
                        name_of(f),
                        (unsigned long long)n);

        finding_advise(finding,
                       "Nothing if it happened once; the note stays until that agent restarts. "
                       "Repair the logging there if the number grows: free a full disk (`df -h "
                       "/var/log /var/lib/docker`), or start the server that Docker sends logs to.",
                       NULL);
    }
}
