#include "tests/unit/fuzz/story.h"

#include <stdio.h>
#include <string.h>

#include "base/level.h"
#include "base/require.h"
#include "store/commands/apply.h"

static void
fit_counters(struct command *c, const struct state *s)
{
    switch (c->type) {
    case COMMAND_MEMBER_ADD:
    case COMMAND_MEMBER_REMOVE:
    case COMMAND_MEMBER_REPLACE:
        c->members.generation = s->members_generation;
        break;
    case COMMAND_SETTLE:
        c->settle.generation = s->members_generation;
        break;
    case COMMAND_APPOINT:
        c->appoint.reign = s->reign + 1;
        c->appoint.epoch = s->sync_epoch;
        break;
    case COMMAND_HANDOVER:
        c->handover.reign = s->reign;
        break;
    case COMMAND_VACATE:
        c->vacate.reign = s->reign;
        break;
    case COMMAND_OPENED:
        c->opened.reign = s->reign;
        break;
    case COMMAND_SYNC:
        c->sync.reign = s->reign;
        c->sync.generation = s->members_generation;
        c->sync.epoch = s->sync_epoch;
        break;
    case COMMAND_ACCEPT:
        c->accept.reign = s->reign;
        c->accept.epoch = s->sync_epoch;
        break;
    case COMMAND_RECOVER:
        c->recover.era = s->era + 1;
        break;
    case COMMAND_REBUILD:
        c->rebuild.reign = s->reign;
        break;
    default:
        break;
    }
}

static void
fit_member(struct command *c, const struct state *s, const struct member *m)
{
    switch (c->type) {
    case COMMAND_REGISTER:
        memcpy(c->member_register.address, m->address, HA_ADDRESS_MAX);
        break;
    case COMMAND_DECLARE:
        memcpy(c->declare.declarer, m->address, HA_ADDRESS_MAX);
        break;
    case COMMAND_MEMBER_REMOVE:
    case COMMAND_MEMBER_REPLACE:
        memcpy(c->members.spec.address, m->address, HA_ADDRESS_MAX);
        break;
    case COMMAND_SETTLE:
        c->settle.holder = s->is_vacant ? 0 : s->holder;
        break;
    case COMMAND_APPOINT:
        c->appoint.holder = m->id;
        c->appoint.mile = (struct reign_mile){s->fork_lsn + 4096, s->reign};
        c->appoint.lsn = s->fork_lsn + 8;
        break;
    case COMMAND_HANDOVER:
        c->handover.to = m->id;
        break;
    case COMMAND_VACATE:
        c->vacate.holder = s->holder;
        break;
    case COMMAND_OPENED:
        c->opened.holder = s->holder;
        break;
    case COMMAND_ACCEPT:
        c->accept.member = m->id;
        break;
    case COMMAND_RECOVER:
        c->recover.survivor = m->id;
        break;
    case COMMAND_REBUILD:
        c->rebuild.member = m->id;
        break;
    default:
        break;
    }
}

static void
fit_ledger(struct command *c, const struct state *s)
{
    if (c->type == COMMAND_REBUILD) {
        c->rebuild.sysid = s->sysid;
    } else if (c->type == COMMAND_ACCEPT) {
        const struct reign_row *row = state_timeline(s, c->accept.timeline);

        c->accept.lineage = row != NULL
                                ? row->lineage
                                : lineage_extend(s->lineage, s->timeline, c->accept.fork_lsn);
    } else if (c->type == COMMAND_OPENED && s->sysid != 0) {
        c->opened.sysid = s->sysid;
        c->opened.timeline = state_next_timeline(s);
        c->opened.fork_lsn = s->fork_lsn + c->opened.fork_lsn % 4096;
        c->opened.lineage = lineage_extend(s->lineage, s->timeline, c->opened.fork_lsn);
    }
}

void
story_fit(struct command *c, const struct state *s, unsigned fields, unsigned pick)
{
    if ((fields & STORY_COUNTERS) != 0) {
        fit_counters(c, s);
    }
    if ((fields & STORY_MEMBER) != 0) {
        fit_member(c, s, &s->members[pick % HA_FIRST_SLOTS]);
    }
    if ((fields & STORY_LEDGER) != 0) {
        fit_ledger(c, s);
    }
}

/* ---- the life of a cluster ---- */

static const struct {
    uint8_t type;
    uint8_t pick;
    uint8_t more; /* what the kind has beside: see fill() */
} STORY[] = {
    {COMMAND_FOUND, 0, 3},
    {COMMAND_REGISTER, 0, 1},
    {COMMAND_REGISTER, 1, 2},
    {COMMAND_REGISTER, 2, 3},
#ifdef HA_TEST_NEXT_LEVEL
    {COMMAND_LEVEL, 0, LEVEL_HIGHEST},
#endif
    {COMMAND_LEVEL_WISH, 0, LEVEL_WISH_HELD},
    {COMMAND_APPOINT, 0, 0},
    {COMMAND_OPENED, 0, 1},
#ifdef HA_TEST_NEXT_LEVEL
    {COMMAND_NEXT, 0, 1},
#endif
    {COMMAND_SYNC, 0, 6},
    {COMMAND_REBUILD, 1, REBUILD_COPY},
    {COMMAND_REBUILD, 1, REBUILD_CLEAR},
    {COMMAND_REBUILD, 1, REBUILD_NONE},
    {COMMAND_DECLARE, 1, 3},
    {COMMAND_HANDOVER, 1, 0},
    {COMMAND_VACATE, 0, 0},
    {COMMAND_APPOINT, 1, 0},
    {COMMAND_OPENED, 1, 2},
    {COMMAND_MEMBER_ADD, 0, 4},
    {COMMAND_SETTLE, 0, 0},
    {COMMAND_PAUSE, 0, 0},
    {COMMAND_RESUME, 0, 0},
    {COMMAND_SETTINGS, 0, 0},
    {COMMAND_MEMBER_REPLACE, 2, 9},
    {COMMAND_SETTLE, 0, 0},
    {COMMAND_MEMBER_REMOVE, 0, 0},
    {COMMAND_SETTLE, 0, 0},
    {COMMAND_RECOVER, 3, 0},
    {COMMAND_APPOINT, 3, 0},
    {COMMAND_OPENED, 3, 3},
    {COMMAND_ACCEPT, 3, 2},
    {COMMAND_ACCEPT, 3, 9},
    {COMMAND_APPOINT, 3, 0},
    {COMMAND_OPENED, 3, 3},
};

static struct declaration
declare_members(unsigned n)
{
    struct declaration d = {.lease_ms = HA_LEASE_MS_DEFAULT, .failover = FAILOVER_AUTO};

    d.n_members = (uint8_t)n;
    for (unsigned i = 0; i < n; i++) {
        (void)snprintf(d.members[i].address, HA_ADDRESS_MAX, "10.0.0.%u", i + 1);
    }
    memcpy(d.primary, d.members[0].address, HA_ADDRESS_MAX);
    return d;
}

static void
fill(struct command *c, uint8_t more)
{
    if (c->type == COMMAND_FOUND) {
        c->found.cluster_id = 77;
        c->found.declaration = declare_members(more);
        c->found.unset = PINS_ALL;
    } else if (c->type == COMMAND_REGISTER) {
        c->member_register.nonce = more;
        c->member_register.level = LEVEL_HIGHEST;
        memcpy(c->member_register.name, "node", 4);
    } else if (c->type == COMMAND_DECLARE) {
        c->declare.declaration = declare_members(more);
        c->declare.declaration.number = 5;
    } else if (c->type == COMMAND_MEMBER_ADD) {
        (void)snprintf(c->members.spec.address, HA_ADDRESS_MAX, "10.0.0.%u", more);
    } else if (c->type == COMMAND_MEMBER_REPLACE) {
        c->members.nonce = more;
    } else if (c->type == COMMAND_OPENED) {
        c->opened.sysid = 7000;
        c->opened.timeline = more;
        c->opened.lineage = LINEAGE_FIRST;
        c->opened.fork_lsn = 100;
    } else if (c->type == COMMAND_ACCEPT) {
        c->accept.timeline = more;
        c->accept.fork_lsn = 5000;
        c->accept.is_forced = more % 2 != 0;
    } else if (c->type == COMMAND_SYNC) {
        c->sync.set = more;
        c->sync.count = 1;
    } else if (c->type == COMMAND_REBUILD) {
        c->rebuild.rung = more;
    } else if (c->type == COMMAND_SETTINGS) {
        c->settings.max_lag = 1000;
        c->settings.failover = FAILOVER_POLICY_COUNT;
    } else if (c->type == COMMAND_LEVEL_WISH) {
        c->level_wish = more;
#ifdef HA_TEST_NEXT_LEVEL
    } else if (c->type == COMMAND_LEVEL) {
        c->to_level = more;
    } else if (c->type == COMMAND_NEXT) {
        c->next_reign = more;
#endif
    } else if (c->type == COMMAND_RECOVER) {
        c->recover.n_dead = 1;
        memcpy(c->recover.dead[0], "10.0.0.2", 8);
    }
}

bool
story_command(unsigned n, struct command *c, unsigned *pick)
{
    if (n >= HA_COUNT_OF(STORY)) {
        return false;
    }
    memset(c, 0, sizeof *c);
    c->type = STORY[n].type;
    *pick = STORY[n].pick;
    fill(c, STORY[n].more);
    return true;
}

bool
story_state(unsigned n, struct state *out)
{
    struct command c;
    unsigned pick;

    state_init(out);
    for (unsigned i = 0; i < n; i++) {
        if (!story_command(i, &c, &pick)) {
            return false;
        }
        story_fit(&c, out, STORY_ALL, pick);
        const int rc = apply_command(out, &c);
        REQUIRE(rc == HA_OK, command_type_text(c.type));
    }
    return true;
}
