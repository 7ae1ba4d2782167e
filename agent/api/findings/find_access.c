/*
 * The findings about logins without TLS, and about access rules that do not do what they say.
 */
#include <stdio.h>

#include "agent/api/activity/activity_sessions.h"
#include "agent/api/findings/board.h"
#include "agent/api/findings/finders.h"
#include "agent/core/io/clear_text.h"
#include "base/command_name.h"
#include "store/document/document_carried.h"

#define TURN_ON_TLS                                                                                \
    "Turn on TLS in that application. Most drivers only need the variables that are described in " \
    "docs/guide/applications.md#tls. "

static void
add_role(const struct finder *f, const struct clear_text_role *role)
{
    const struct core_config *me = &f->picture->core->config;
    json_t *finding = finding_add(
        f,
        me->address,
        role->is_refused
            ? "%s has refused a login of the role \"%s\", because its client does not use TLS"
            : "%s has admitted the role \"%s\" without TLS, so its data crosses the network "
              "unencrypted",
        me->name,
        role->name);
    char text[256];

    (void)snprintf(text,
                   sizeof text,
                   UNNAMED("hactl app alter %s %s"),
                   activity_is_plain(role->name) ? role->name : "ROLE",
                   role->is_refused ? "--no-tls" : "--tls");
    finding_advise(finding,
                   role->is_refused ? TURN_ON_TLS
                       "If the application cannot use TLS, exempt its role:"
                                    : TURN_ON_TLS "Then remove the exemption of its role:",
                   text);
    (void)snprintf(text, sizeof text, "%u", (unsigned)role->oid);
    finding_set_item(finding, text);
    finding_set_label(finding);
}

static void
add_roles(const struct finder *f, bool are_refused)
{
    const struct clear_text_roles *roles = f->picture->view->declared.clear_text;

    for (size_t i = 0; roles != NULL && i < roles->n; i++) {
        if (roles->at[i].is_refused == are_refused) {
            add_role(f, &roles->at[i]);
        }
    }
}

void
find_refused_clear_text(const struct finder *f)
{
    add_roles(f, true);
}

void
find_clear_text(const struct finder *f)
{
    add_roles(f, false);
}

void
find_bypassed_rule(const struct finder *f)
{
    const struct picture *p = f->picture;
    const struct api_board *board = p->view->board;

    if (board == NULL || board->bypassed_rule[0] == '\0' ||
        !(p->is_leader || p->is_standby_leader)) {
        return;
    }
    json_t *finding = finding_add(f,
                                  p->core->config.address,
                                  "A client can bypass the access rule \"%s\" through a gateway, "
                                  "because PostgreSQL then sees only the gateway's address",
                                  board->bypassed_rule);

    finding_advise(finding,
                   "To restrict clients by their address, use the firewall. If the rule is meant "
                   "only for direct connections, end its line with the comment `# direct only`.",
                   NULL);
    finding_set_label(finding);
}

void
find_awaited_rules(const struct finder *f)
{
    const struct document *doc = f->picture->view->document;
    const enum carried_outcome outcome = doc != NULL ? carried_outcome_of(doc) : CARRIED_UNDECIDED;

    if (carried_awaits_owner(outcome)) {
        finding_advise(
            finding_add(
                f, NULL, "Only the superuser can log in: %s", carried_outcome_text(outcome)),
            named_text(
                "Load the access rules from a file with `hactl hba load FILE`, or all saved "
                "settings with `hactl settings apply FILE`. If you had no access rules, run:"),
            "hactl hba load /dev/null");
    }
}
