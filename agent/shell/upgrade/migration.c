#include "agent/shell/upgrade/migration.h"

#include <stdio.h>

#include "agent/shell/settings/document.h"
#include "base/level.h"

#define LEVEL_OF_0_3_0 7
#define RETRY_MS 1000

/* Users neither see nor revert an entry with such a name (schedule.h). This one records that the
 * setting was stored, so that the owner can unset it. */
static const struct document_entry DONE = {
    DOCUMENT_TAG, DOCUMENT_SCOPE_ALL, "scheduled migration", "done"};
static const struct document_entry KEEP_SLOTS = {
    DOCUMENT_POSTGRES, DOCUMENT_SCOPE_ALL, "hawser.give_up_slots", "off"};

/* The core borrows the command, and the command borrows the candidate. */
static struct {
    bool is_pending;
    struct mono at;
    struct event event;
    struct command command;
    struct document candidate;
} proposal;

static bool
is_done(const struct agent *agent)
{
    const struct state *s = &agent->core.state;

    return s->level >= LEVEL_OLDEST_RUN &&
           (s->came_from != LEVEL_OF_0_3_0 || document_has(agent_document(agent), &DONE));
}

/* If the document is full, nothing is proposed, and the slots stay protected. */
static const struct event *
make_proposal(const struct agent *agent)
{
    struct document *doc = &proposal.candidate;
    struct command *c = &proposal.command;
    struct err err = {0};

    proposal.at = agent->core.now;
    document_copy(doc, agent_document(agent));
    if (document_set(doc, &DONE, &err) != HA_OK ||
        (!postgres_has_slot_choice(agent->postgres) &&
         document_set(doc, &KEEP_SLOTS, &err) != HA_OK)) {
        return NULL;
    }
    *c = (struct command){.type = COMMAND_DOCUMENT};
    c->document.replaces = doc->version;
    c->document.wall_ms = agent->core.wall_ms;
    c->document.bytes = doc->bytes;
    c->document.len = doc->len;
    (void)snprintf(c->document.who, sizeof c->document.who, "agent");
    (void)snprintf(c->document.note, sizeof c->document.note, "keep the behavior of 0.3.0");
    proposal.is_pending = true;
    proposal.event = (struct event){
        .type = EVENT_REQUEST,
        .request = {.type = REQUEST_DOCUMENT, .token = AGENT_TOKEN_MIGRATION, .command = c}};
    return &proposal.event;
}

const struct event *
agent_migration_follow(struct agent *agent)
{
    const struct core *core = &agent->core;

    if (agent->postgres == NULL) {
        return NULL;
    }
    postgres_settle_slots(agent->postgres, is_done(agent));
    const bool is_due = !is_done(agent) && core_has_lease(core) && core->pg.run == PG_RUN_UP &&
                        !proposal.is_pending && mono_sub(core->now, proposal.at) >= RETRY_MS;

    return is_due ? make_proposal(agent) : NULL;
}

void
agent_migration_on_proposed(void)
{
    proposal.is_pending = false;
}
