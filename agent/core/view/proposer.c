#include "agent/core/view/proposer.h"

#include <stdio.h>
#include <string.h>

#include "agent/core/view/effects.h"
#include "base/crc32c.h"
#include "base/err.h"
#include "base/require.h"

#define CONSENT_KEEPS_MS 10000
#define REFUSED_PAUSE_MS 100
#define REFUSED_PAUSE_MAX_MS 10000

uint64_t
core_next_seq(struct core *core)
{
    return ++core->seq;
}

/* The log may know later counters of this member than it has used: its state directory was restored
 * from an older copy, or another agent used its name. It continues after those; its proposals would
 * all be refused otherwise. The latest known counter counts as one from before this start. */
static uint64_t
next_counter(struct core *core)
{
    const struct member *self = core_self(core);
    const uint64_t next = core_next_seq(core);

    if (self != NULL &&
        (int64_t)(self->last_counter - (next + core->proposer.counters_ahead)) >= 0) {
        core->proposer.counters_ahead = self->last_counter - (core->durable.boots << 32) + 1;
        core->proposer.taken_counter = 0;
    }
    return next + core->proposer.counters_ahead;
}

/* Of what it says; who says it, and when, is left out. Never 0. */
static uint32_t
digest(const struct core *core, const struct command *command)
{
    struct command c = *command;
    uint8_t bytes[COMMAND_BYTES_MAX];
    uint32_t crc;

    c.origin = 0;
    c.counter = 0;
    if (c.type == COMMAND_APPOINT) {
        c.appoint.wall_ms = 0;
    } else if (c.type == COMMAND_RECOVER) {
        c.recover.wall_ms = 0;
    } else if (c.type == COMMAND_ACCEPT) {
        c.accept.wall_ms = 0;
    } else if (c.type == COMMAND_SITE) {
        c.site.wall_ms = 0;
    } else if (c.type == COMMAND_FOLLOWED) {
        c.followed.wall_ms = 0;
    }
    crc = crc32c(0, bytes, command_encode(&c, state_level(&core->state), bytes, sizeof bytes));
    return crc == 0 ? 1 : crc;
}

/* What the log refuses costs a synced write on each member, and this member's turn: said again and
 * again it would keep the governor from ever being heard. */
static bool
is_refused_still(const struct core *core, const struct command *command)
{
    const struct refusal *r = &core->proposer.refused[command->type];

    return r->digest != 0 && !mono_reached(core->now, r->until) &&
           r->digest == digest(core, command);
}

static void
note_answer(struct core *core, int rc)
{
    const struct command *c = &core->proposer.command;
    struct refusal *r = &core->proposer.refused[c->type];
    const uint32_t said = rc == HA_EREFUSED ? digest(core, c) : 0;

    if (rc != HA_OK && rc != HA_EREFUSED) {
        return; /* it was not heard */
    }
    r->pause_ms = said == 0 || said != r->digest ? REFUSED_PAUSE_MS : 2 * r->pause_ms;
    if (r->pause_ms > REFUSED_PAUSE_MAX_MS) {
        r->pause_ms = REFUSED_PAUSE_MAX_MS;
    }
    r->digest = said;
    r->until = mono_add(core->now, r->pause_ms);
}

bool
effect_propose(struct core *core, struct effect_list *fx, struct command *command)
{
    if (core->proposer.is_busy || !mono_reached(core->now, core->proposer.after) ||
        is_refused_still(core, command)) {
        return false;
    }
    REQUIRE(core->durable.id != 0, "the log answers a member once, and knows it by its id");
    command->origin = core->durable.id;
    command->counter = next_counter(core);
    ENSURE(core_self(core) == NULL ||
               (int64_t)(core_self(core)->last_counter - command->counter) < 0,
           "the log takes this proposal for a new one");
    core->proposer.is_busy = true;
    core->proposer.command = *command;
    struct command *proposal = &effect_push(fx, EFFECT_PROPOSE)->propose;

    *proposal = *command;
    if (command->type != COMMAND_FOUND) {
        proposal->level = core->state.level;
    }
    return true;
}

/* What an operator asked for is proposed once more: it can be said twice. */
static void
ask_again(struct core *core)
{
    REQUIRE(!core->proposer.request.is_set, "no operator's request takes the place of another's");
    core->proposer.request.is_set = true;
    core->proposer.request.token = core->proposer.token;
    core->proposer.request.command = core->proposer.command;
    core->proposer.token = 0;
}

void
proposer_skip_waiting(struct core *core)
{
    core->proposer.is_busy = false;
    core->proposer.after = core->now;
    memset(core->proposer.refused, 0, sizeof core->proposer.refused);
}

void
proposer_forget(struct core *core)
{
    core->proposer.is_busy = false;
    if (core->proposer.token != 0) {
        ask_again(core);
    }
    memset(&core->raft, 0, sizeof core->raft);
}

void
proposer_on_raft(struct core *core, const struct raft_facts *facts)
{
    if (facts->is_ready && !core->raft.is_ready) {
        core->leader_since = core->now;
    }
    core->raft = *facts;
}

void
proposer_changes_servers(struct core *core)
{
    core->raft.is_changing = true;
}

void
proposer_on_done(struct core *core, struct effect_list *fx, uint64_t counter, int rc)
{
    if (!core->proposer.is_busy || counter != core->proposer.command.counter) {
        return;
    }
    core->proposer.is_busy = false;
    note_answer(core, rc);
    if (rc == HA_OK && core->proposer.taken_counter == 0) {
        core->proposer.taken_counter = counter;
    }
    /* A follower's own log may be a moment behind the answer; a failure deserves a longer pause. */
    core->proposer.after = mono_add(core->now, rc == HA_OK ? 20 : 100);
    if (core->proposer.token != 0) {
        /* By a later try of an accept or a promotion, the primary may be back. */
        if ((rc == HA_EUNKNOWN || rc == HA_ENOTLEADER) &&
            core->proposer.command.type != COMMAND_ACCEPT &&
            core->proposer.command.type != COMMAND_SITE) {
            ask_again(core);
            return;
        }
        effect_reply_text(fx, core->proposer.token, rc, REASON_NONE, err_code_text(rc));
        core->proposer.token = 0;
    }
}

void
proposer_command(const struct event *event, struct command *out)
{
    memset(out, 0, sizeof *out);
    if (event->request.type == REQUEST_DECLARE) {
        out->type = COMMAND_DECLARE;
        out->declare.declaration.number = event->request.number;
        out->declare.is_anew = event->request.is_anew;
        out->declare.is_planned = event->request.is_planned;
        memcpy(out->declare.who, event->request.who, sizeof out->declare.who);
        memcpy(out->declare.declaration.primary, event->request.primary, HA_ADDRESS_MAX);
    } else if (event->request.type == REQUEST_LIST) {
        out->type = COMMAND_LIST;
        out->list.generation = event->request.number;
        out->list.declaration = event->request.list;
    } else if (event->request.type == REQUEST_LEVEL_HOLD ||
               event->request.type == REQUEST_LEVEL_RELEASE) {
        out->type = COMMAND_LEVEL_WISH;
        out->level_wish =
            event->request.type == REQUEST_LEVEL_HOLD ? LEVEL_WISH_HELD : LEVEL_WISH_NOW;
    } else if (event->request.type == REQUEST_EXPEL || event->request.type == REQUEST_READMIT) {
        out->type = event->request.type == REQUEST_EXPEL ? COMMAND_EXPEL : COMMAND_READMIT;
        memcpy(out->address, event->request.address, HA_ADDRESS_MAX);
    } else if (event->request.type == REQUEST_UPGRADE) {
        out->type = COMMAND_UPGRADE;
        out->upgrade = event->request.upgrade;
    } else if (event->request.type == REQUEST_DOCUMENT) {
        *out = *event->request.command;
    } else {
        REQUIRE(event->request.type == REQUEST_PAUSE || event->request.type == REQUEST_RESUME,
                "each request for the log has its command");
        out->type = event->request.type == REQUEST_PAUSE ? COMMAND_PAUSE : COMMAND_RESUME;
    }
}

void
proposer_on_request(struct core *core, struct effect_list *fx, const struct event *event)
{
    /* With HA_EBUSY the client asks the next agent. */
    if (core_self(core) == NULL) {
        effect_reply_text(
            fx,
            event->request.token,
            HA_EBUSY,
            REASON_NO_CLUSTER,
            "this agent has not joined a cluster yet; send the request to a running member");
        return;
    }
    if (core->proposer.request.is_set || core->proposer.token != 0) {
        effect_reply_text(fx,
                          event->request.token,
                          HA_EBUSY,
                          REASON_BUSY,
                          "another request is in progress; try again in a moment");
        return;
    }
    proposer_command(event, &core->proposer.request.command);
    core->proposer.request.is_set = true;
    core->proposer.request.token = event->request.token;
    core->proposer.request.asked_at = core->now;
}

bool
proposer_send_request(struct core *core, struct effect_list *fx)
{
    struct command c;

    if (!core->proposer.request.is_set) {
        return false;
    }
    c = core->proposer.request.command;
    /* The request has waited for a majority, and its sender has not seen what is at risk now. */
    if (c.type == COMMAND_DECLARE && c.declare.is_anew &&
        mono_sub(core->now, core->proposer.request.asked_at) > CONSENT_KEEPS_MS) {
        c.declare.is_planned = true;
    }
    core->proposer.refused[c.type].digest = 0; /* a person is not kept waiting */
    if (!effect_propose(core, fx, &c)) {
        return false;
    }
    core->proposer.request.is_set = false;
    core->proposer.token = core->proposer.request.token;
    return true;
}

bool
proposer_send_now(struct core *core,
                  struct effect_list *fx,
                  struct command *command,
                  uint64_t token)
{
    if (core->proposer.request.is_set || !effect_propose(core, fx, command)) {
        return false;
    }
    core->proposer.token = token;
    return true;
}
