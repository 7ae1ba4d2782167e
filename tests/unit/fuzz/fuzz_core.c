/*
 * Goal:   no message of a member ends the agent that hears it, whatever its version makes of it.
 * Method: the first byte chooses who hears: the primary of a cluster of three, one of its standbys,
 *         or a member that founds. Then messages that their decoder takes: who says it and how long
 *         after the one before, the kind, the bytes. Or a snapshot that Raft would install. The
 *         core's own assertions judge.
 */
#include <string.h>

#include "base/codec.h"
#include "raft/content.h"
#include "store/commands/snapshot.h"
#include "store/state/state_check.h"
#include "tests/lib/corelab.h"
#include "tests/unit/fuzz/fuzz.h"

#define N_MEMBERS 3
#define N_HEARERS (N_MEMBERS + 1)
#define MESSAGES_MAX 64
#define SNAPSHOT 0xff /* as the kind of a message */
#define ENTRIES_MISSED 1000

static struct effect_list effects;

/* Three that are well, and one that is alone. Made once, and copied. */
static const struct core *
hearer(unsigned i)
{
    static struct core cores[N_HEARERS];
    static bool is_made;
    struct lab lab = {0};

    if (!is_made) {
        is_made = true;
        lab_init(&lab, N_MEMBERS, 0, FAILOVER_AUTO);
        lab_power_on(&lab, 0);
        lab_run(&lab, 1000);
        cores[N_MEMBERS] = lab.nodes[0].core;
        lab_power_on(&lab, 1);
        lab_power_on(&lab, 2);
        REQUIRE(lab_run_until_healthy(&lab, 0, 60000), "three members make a cluster");
        for (unsigned k = 0; k < N_MEMBERS; k++) {
            cores[k] = lab.nodes[k].core;
        }
        sim_free(lab.sim);
    }
    return &cores[i];
}

/* What is due until then is done, as the loop of an agent does it. */
static void
wait_until(struct core *core, struct mono then)
{
    while (mono_before(core_wakeup_at(core), then)) {
        const struct event tick = {.type = EVENT_TICK, .now = core_wakeup_at(core)};

        decide_step(core, &tick, &effects);
    }
}

static void
hear(struct core *core, unsigned from, const struct message *m, struct mono now)
{
    static const char *const ADDRESSES[] = {"10.0.0.1", "10.0.0.2", "10.0.0.3"};
    struct event e = {.type = EVENT_MESSAGE, .now = now};

    e.message.from = ADDRESSES[from % N_MEMBERS];
    e.message.message = m;
    if (strcmp(e.message.from, core->config.address) != 0) {
        decide_step(core, &e, &effects);
    }
}

static void
install(struct core *core, const struct codec_reader *body, struct mono now)
{
    static struct state state;
    const struct event e = {
        .type = EVENT_STATE, .now = now, .state = {&state, core->state_index + ENTRIES_MISSED}};

    if (snapshot_decode(&state, body->at, body->left) == HA_OK && state_fault(&state) == NULL &&
        state.era <= core->durable.era && content_state_fault(&core->state, &state) == NULL &&
        state_succession_fault(&core->state, &state, ENTRIES_MISSED) == NULL) {
        wait_until(core, now);
        decide_step(core, &e, &effects);
    }
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    static struct core core;
    static struct message m;
    struct codec_reader r;

    codec_reader_init(&r, data, len);
    core = *hearer(codec_get_u8(&r) % N_HEARERS);
    for (unsigned i = 0; i < MESSAGES_MAX && r.left > 0; i++) {
        const uint8_t from = codec_get_u8(&r);
        const uint8_t type = codec_get_u8(&r);
        const struct codec_reader body = codec_get_block(&r);
        const struct mono now = mono_add(core.now, 1 + from / 4 * 10);

        if (!r.failed && type == SNAPSHOT) {
            install(&core, &body, now);
            continue;
        }
        if (r.failed || agent_message_decode(&m, type, body.at, body.left) != HA_OK) {
            continue;
        }
        fuzz_was_read = true;
        wait_until(&core, now);
        hear(&core, from, &m, now);
    }
    wait_until(&core, mono_add(core.now, 3000));
    return 0;
}

/* ---- seeds ---- */

/* What member `from` says within a second, up to four messages. */
static void
say(struct codec_writer *w, unsigned from)
{
    static struct core core;
    uint8_t bytes[MESSAGE_BYTES_MAX];
    unsigned n = 0;

    core = *hearer(from);
    const struct mono end = mono_add(core.now, 1000);
    while (n < 4 && mono_before(core_wakeup_at(&core), end)) {
        const struct event tick = {.type = EVENT_TICK, .now = core_wakeup_at(&core)};

        decide_step(&core, &tick, &effects);
        for (uint32_t i = 0; i < effects.n && n < 4; i++) {
            const struct message *m = &effects.at[i].send.message;

            if (effects.at[i].type == EFFECT_SEND) {
                codec_put_u8(w, (uint8_t)(from + N_MEMBERS + 1));
                codec_put_u8(w, m->type);
                const size_t at = codec_begin_block(w);
                codec_put_bytes(w, bytes, agent_message_encode(m, bytes, sizeof bytes));
                codec_end_block(w, at);
                n++;
            }
        }
    }
}

static void
put_snapshot(struct codec_writer *w)
{
    static uint8_t bytes[SNAPSHOT_BYTES_MAX];

    codec_put_u8(w, 0);
    codec_put_u8(w, SNAPSHOT);
    const size_t at = codec_begin_block(w);

    codec_put_bytes(w, bytes, snapshot_encode(&hearer(0)->state, bytes, sizeof bytes));
    codec_end_block(w, at);
}

size_t
fuzz_seed(unsigned n, uint8_t *out, size_t size)
{
    struct codec_writer w;

    if (n >= 2 * N_HEARERS) {
        return 0;
    }
    codec_writer_init(&w, out, size);
    codec_put_u8(&w, (uint8_t)n);
    if (n >= N_HEARERS) {
        put_snapshot(&w);
    }
    for (unsigned from = 0; from < N_MEMBERS; from++) {
        say(&w, from);
    }
    return w.failed ? 0 : w.len;
}
