#include "agent/core/switchover/conditions.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/core/replication/candidate.h"
#include "base/command_name.h"
#include "base/reason.h"

#define UNMET "restart conditions are not satisfied: "

/* ---- a switchover ---- */

/* A declaration waits until its primary can take over, however long. These requests do not,
 * so what the governor would wait for is an obstacle here. */
const char *
conditions_why_no_candidate(const struct picture *p, const struct picture_member *m)
{
    struct candidate list[HA_MEMBER_SLOTS];
    const size_t n = candidates_list(p->core, list);
    const char *why = m == p->leader ? "it is already the primary" : core_why_unfit(p->core, m->id);

    if (why != NULL || p->leader == NULL) {
        return why;
    }
    return candidate_why_not_close(
        p->core, candidate_find(list, n, p->leader->id), candidate_find(list, n, m->id));
}

const struct picture_member *
conditions_best_candidate(const struct picture *p)
{
    struct candidate list[HA_MEMBER_SLOTS];
    const size_t n = candidates_list_successors(p->core, list);
    const bool is_served = p->leader != NULL || p->standby_leader != NULL;
    const struct candidate *c =
        candidate_first(p->core, list, n, is_served ? OCCASION_SWITCHOVER : OCCASION_FAILOVER);
    const struct picture_member *m = c == NULL ? NULL : picture_member_at(p, c->member->address);

    return m != NULL && conditions_why_no_candidate(p, m) == NULL ? m : NULL;
}

/* Why it has not happened yet: the governor's words where this agent has them. */
static const char *
why_not_yet(const struct picture *p, const struct picture_member *to)
{
    const struct core *core = p->core;
    const char *why = to == NULL ? NULL : conditions_why_no_candidate(p, to);

    if (core->raft.is_ready && core->governor_why[0] != '\0') {
        return core->governor_why;
    }
    return why != NULL ? why : named_text("see hactl status");
}

enum switchover_end
switchover_follow(const struct picture *p,
                  const struct switchover_asked *asked,
                  char text[SWITCHOVER_TEXT_MAX])
{
    const struct state *s = &p->core->state;
    const char *action = asked->is_failover ? "failover" : "switchover";
    const bool is_applied = s->generation > asked->generation;
    /* Under `auto`, the next reign counts as the answer to a declaration, whoever got it. */
    const bool is_spent = is_applied && s->declaration.failover == FAILOVER_AUTO &&
                          s->acted_generation == s->generation && s->reign > asked->reign;
    const struct picture_member *to = picture_member_at(p, asked->candidate);
    const char *name = to == NULL ? asked->candidate : to->name;
    const bool is_open = p->leader != NULL && !p->leader->status.is_closed;

    if (is_open && p->leader == to) {
        (void)snprintf(text,
                       SWITCHOVER_TEXT_MAX,
                       "Successfully %s over to \"%s\"",
                       asked->is_failover ? "failed" : "switched",
                       name);
        return SWITCHOVER_DONE;
    }
    if (is_applied && strcmp(s->declaration.primary, asked->candidate) != 0) {
        (void)snprintf(text,
                       SWITCHOVER_TEXT_MAX,
                       "%s was chosen as the primary in the meantime",
                       s->declaration.primary);
        return SWITCHOVER_REPLACED;
    }
    if (is_open && is_spent && p->leader->id != asked->holder) {
        (void)snprintf(text,
                       SWITCHOVER_TEXT_MAX,
                       "%s over to \"%s\" instead of \"%s\"",
                       asked->is_failover ? "Failed" : "Switched",
                       p->leader->name,
                       name);
        return SWITCHOVER_TO_ANOTHER;
    }
    if (is_open && is_spent) {
        (void)snprintf(text,
                       SWITCHOVER_TEXT_MAX,
                       "the %s failed: %s is the primary again",
                       action,
                       p->leader->name);
        return SWITCHOVER_FAILED;
    }
    if (!asked->is_overdue) {
        return SWITCHOVER_PENDING;
    }
    named_snprintf(text,
                   SWITCHOVER_TEXT_MAX,
                   "the %s has not finished yet: %s. %s will take over as soon as it can; to "
                   "cancel that, run hactl switchover with another member",
                   action,
                   why_not_yet(p, to),
                   name);
    return SWITCHOVER_FAILED;
}

/* ---- a restart ---- */

uint32_t
conditions_version(const char *text)
{
    uint32_t parts[3] = {0};
    size_t n = 0;

    for (; n < HA_COUNT_OF(parts); text++) {
        const size_t len = strspn(text, "0123456789");

        if (len == 0 || len > 2) {
            return 0;
        }
        parts[n++] = (uint32_t)(len == 1 ? text[0] - '0' : (text[0] - '0') * 10 + text[1] - '0');
        text += len;
        if (*text != '.') {
            break;
        }
    }
    if (*text != '\0' || text[-1] == '.' || n != (parts[0] >= 10 ? 2U : 3U)) {
        return 0;
    }
    return parts[0] * 10000 + (n == 2 ? parts[1] : parts[1] * 100 + parts[2]);
}

int
conditions_judge(const struct core *core,
                 uint32_t running,
                 const struct restart_conditions *conditions,
                 struct err *err)
{
    const struct pg_facts *pg = &core->pg;

    if (pg->run != PG_RUN_UP) {
        return HA_OK;
    }
    if (conditions->role[0] != '\0' &&
        (strcmp(conditions->role, "replica") == 0) != pg->is_in_recovery) {
        return reason_refuse(err,
                             REASON_CONDITION_UNMET,
                             UNMET "this is %s",
                             pg->is_in_recovery ? "a replica" : "the primary");
    }
    if (conditions->version[0] != '\0' &&
        (running == 0 || running >= conditions_version(conditions->version))) {
        return reason_set(err,
                          running == 0 ? HA_EBUSY : HA_EREFUSED,
                          REASON_CONDITION_UNMET,
                          UNMET "PostgreSQL is not known to be older than %s",
                          conditions->version);
    }
    if (!conditions->is_pending || pg->settings.pending[0] != '\0') {
        return HA_OK;
    }
    return pg->settings.is_read
               ? reason_refuse(err,
                               REASON_CONDITION_UNMET,
                               UNMET "no restart is pending, because no changed setting needs one")
               : reason_set(err,
                            HA_EBUSY,
                            REASON_CONDITION_UNMET,
                            UNMET
                            "PostgreSQL is still reading its settings; try again in a moment");
}
