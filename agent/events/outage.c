#include "agent/events/outage.h"

#include <stdio.h>
#include <string.h>

#include "agent/core/io/rules.h"
#include "base/command_name.h"
#include "store/state/voters.h"

#define NO_PRIMARY "no primary, writes wait: "
#define ASK_HACTL NAMED_LATER("Run `hactl status` to see what to do.")

void
roster_make(struct roster *roster, const struct core *core)
{
    roster->core = core;
    roster->n = candidates_list_all(core, roster->at);
    roster->holder = candidate_find(roster->at, roster->n, core->state.holder);
    roster->n_voters = state_count_voters(&core->state);
    roster->n_here = 0;
    for (size_t i = 0; i < roster->n; i++) {
        roster->n_here += roster->at[i].is_fresh && member_votes(roster->at[i].member);
    }
}

const char *
roster_name(const struct member *member)
{
    return member->name[0] != 0 ? member->name : member->address;
}

void
outage_explain_minority(const struct roster *roster, struct cluster_event *out)
{
    char away[200] = "";

    for (size_t i = 0; i < roster->n; i++) {
        const size_t len = strlen(away);

        if (!roster->at[i].is_fresh && member_votes(roster->at[i].member)) {
            (void)snprintf(away + len,
                           sizeof away - len,
                           "%s%s",
                           len == 0 ? "" : ", ",
                           roster_name(roster->at[i].member));
        }
    }
    out->rule = RULE_NONE;
    (void)snprintf(
        out->text,
        sizeof out->text,
        "%s can reach only %zu of %zu voting members, including itself, which is not a majority. "
        "No response from %s. Start those members, or repair the network. " ASK_HACTL,
        roster->core->config.name,
        roster->n_here,
        roster->n_voters,
        away);
}

/* Only Raft's leader knows the governor's reason. Every member can tell two of them. */
static uint16_t
governor_rule(const struct roster *roster, char *why, size_t size)
{
    const struct core *core = roster->core;
    const struct state *s = &core->state;
    const char *holder = roster->holder == NULL ? "?" : roster_name(roster->holder->member);

    if (s->is_paused) {
        (void)snprintf(why, size, "%s", TEXT_OF_RULE_PAUSED);
        return RULE_PAUSED;
    }
    if (roster->holder != NULL && !s->is_vacant && s->declaration.failover == FAILOVER_DECLARED &&
        strcmp(roster->holder->member->address, s->declaration.primary) == 0) {
        (void)snprintf(why, size, "the chosen primary %s is unreachable", holder);
        return RULE_PRIMARY_LOST;
    }
    if (core->raft.is_ready && core->governor_rule != RULE_NONE) {
        (void)snprintf(why, size, "%s", core->governor_why);
        return core->governor_rule;
    }
    (void)snprintf(why,
                   size,
                   "%s %s",
                   holder,
                   s->is_vacant ? "has stopped being the primary" : "is unreachable");
    return RULE_NONE;
}

void
outage_explain(const struct roster *roster, struct cluster_event *out)
{
    const struct candidate *holder = roster->holder;
    char why[400];
    uint16_t rule;

    if (holder != NULL && holder->is_fresh && !roster->core->state.is_vacant) {
        /* The rule of a line in the log is always one that this agent or the cluster acts by. */
        rule = holder->status->rule;
        out->rule = RULE_NONE;
        (void)snprintf(why,
                       sizeof why,
                       "%s is not ready: %.300s (rule %u)",
                       roster_name(holder->member),
                       holder->status->why,
                       rule);
    } else {
        out->rule = rule = governor_rule(roster, why, sizeof why);
    }
    const char *to_do = rule_to_do(rule);

    /* An event is one line of the log. Advice that would be cut off is left to hactl status. */
    if (sizeof NO_PRIMARY ".  " + strlen(named_text(ASK_HACTL)) + strlen(why) + strlen(to_do) >
        sizeof out->text) {
        to_do = "";
    }
    named_snprintf(out->text,
                   sizeof out->text,
                   NO_PRIMARY "%s. %s%s" ASK_HACTL,
                   why,
                   to_do,
                   to_do[0] == 0 ? "" : " ");
}
