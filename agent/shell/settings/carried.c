#include "agent/shell/settings/carried.h"

#include <stdlib.h>

#include "agent/postgres/access/pg_access.h"
#include "agent/postgres/access/pg_carried.h"
#include "agent/shell/settings/document_edit.h"
#include "base/memory.h"

#define AGAIN_MS 500

static struct {
    uint64_t cluster_id;         /* that agent/postgres knows */
    enum carried_outcome tried;  /* by the newest change */
    enum carried_outcome weaker; /* to try instead of the proposal; CARRIED_UNDECIDED = none */
    struct mono at;
} carried;

void
agent_carried_follow(struct agent *agent, const struct document *doc, struct document_place place)
{
    (void)place;
    carried.cluster_id = agent->core.state.cluster_id;
    if (agent->postgres != NULL) {
        pg_carried_follow(agent->postgres, doc, carried.cluster_id);
    }
}

/* A setting that does not fit these machines must not cost the rules. */
static void
on_edited(struct agent *agent, const struct err *outcome)
{
    (void)agent;
    if (outcome->code == HA_EINVAL || outcome->code == HA_ETOOBIG) {
        log_write(LOG_LEVEL_WARN,
                  "restore",
                  "the %s that came with the data cannot be applied: %s",
                  carried.tried == CARRIED_TAKEN ? "settings" : "access rules",
                  outcome->text);
        carried.weaker = carried.tried == CARRIED_TAKEN ? CARRIED_ONLY_RULES : CARRIED_UNREADABLE;
    }
}

static void
propose(struct agent *agent, enum carried_outcome outcome)
{
    const struct document_entry entry = {
        DOCUMENT_TAG, DOCUMENT_SCOPE_ALL, CARRIED_ENTRY, carried_outcome_code(outcome)};
    const bool adds_entries = outcome == CARRIED_TAKEN || outcome == CARRIED_ONLY_RULES;
    struct document *doc = MUST(malloc(sizeof *doc));
    struct err err = {0};

    carried.tried = outcome;
    document_copy(doc, agent_document(agent));
    if (document_set(doc, &entry, &err) != HA_OK ||
        (adds_entries && pg_carried_add_entries(agent->postgres, outcome, doc, &err) != HA_OK)) {
        on_edited(agent, &err);
    } else {
        document_edit_as_agent(agent, doc, "came with the data", on_edited);
    }
    free(doc);
}

void
agent_carried_step(struct agent *agent)
{
    if (agent->postgres == NULL || agent->is_ending) {
        return;
    }
    if (carried.cluster_id != agent->core.state.cluster_id) {
        agent_carried_follow(agent, agent_document(agent), agent_document_place(agent));
    }
    const enum carried_outcome proposal = pg_carried_proposal(agent->postgres);

    if (proposal != CARRIED_UNDECIDED && agent_document_place(agent).is_primary &&
        agent->core.pg.run == PG_RUN_UP && agent->edit == NULL &&
        mono_sub(agent->core.now, carried.at) >= AGAIN_MS) {
        carried.at = agent->core.now;
        propose(agent, carried.weaker != CARRIED_UNDECIDED ? carried.weaker : proposal);
    }
}

bool
agent_carried_is_under_way(const struct agent *agent)
{
    return pg_carried_proposal(agent->postgres) != CARRIED_UNDECIDED ||
           !pg_access_is_settled(agent->postgres);
}
