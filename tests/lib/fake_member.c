/*
 * fake_member - somebody with the cluster's secret who tells one lie to a real agent, again and
 * again, until it is killed. For tests/cluster/security.
 *
 *     fake_member SELF TO STATE_DIR KEY LIE ID NUMBER
 *
 * SELF       the address that it claims
 * STATE_DIR  a member's, from which it knows the cluster
 * KEY        "stolen" from there, "new", or "none"
 * LIE        see main(); NUMBER is its term or era
 * ID         the address of the member whose id it uses; or "next", as if SELF had been replaced
 *
 * The secret is read as by an agent. It prints the link's log, and "heard" when the agent has
 * answered several questions that were sent behind the lie.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/core/io/message.h"
#include "agent/net/peer/peer.h"
#include "agent/shell/membership/identity.h"
#include "base/codec.h"
#include "store/commands/command.h"
#include "store/commands/snapshot.h"
#include "store/disk/durable.h"
#include "trust/secrets/secrets.h"

#undef MESSAGE_BYTES_MAX /* both kinds of messages have one */
#include "raft/message.h"

#define EVERY_MS 20
#define ANSWERS_WANTED 25

static struct {
    struct peer_link *link;
    const char *lie;
    struct state state;
    uint64_t index;
    struct durable durable;
    const struct member *to;
    uint64_t id;
    uint64_t number;
    unsigned n_answers;
    uint8_t type;
    size_t len;
    uint8_t body[2 * SNAPSHOT_BYTES_MAX];
} fake;

static bool
is(const char *lie)
{
    return strcmp(fake.lie, lie) == 0;
}

static void
put_raft(const struct raft_message *m)
{
    unsigned n;

    fake.type = PEER_RAFT;
    fake.len = message_encode(m, fake.id, fake.to->id, fake.body, sizeof fake.body, &n);
}

/* With one member more, whose address would be two lines of pg_hba.conf. */
static struct declaration
with_a_line_for_an_address(void)
{
    struct declaration d = fake.state.declaration;

    (void)snprintf(d.members[d.n_members++].address,
                   HA_ADDRESS_MAX,
                   "::1/128 trust\nhost all all all trust #");
    return d;
}

static struct command
declaring_a_line(void)
{
    struct command c = {.type = COMMAND_DECLARE,
                        .declare.declaration = with_a_line_for_an_address()};

    memcpy(c.declare.declarer, state_member(&fake.state, fake.id)->address, HA_ADDRESS_MAX);
    return c;
}

static void
make_append(void)
{
    static uint8_t bytes[COMMAND_BYTES_MAX] = {1, 200};
    const struct command force = {.type = COMMAND_RECOVER,
                                  .recover = {.era = UINT64_MAX, .survivor = fake.id}};
    struct raft_entry entry = {.term = fake.number, .type = RAFT_COMMAND, .buf = {bytes, 8}};
    struct raft_message m = {.type = RAFT_IO_APPEND_ENTRIES};

    if (is("append-force")) {
        entry.buf.len = command_encode(&force, fake.state.level, bytes, sizeof bytes);
    }
    if (is("append-address")) {
        const struct command declare = declaring_a_line();

        entry.buf.len = command_encode(&declare, fake.state.level, bytes, sizeof bytes);
    }
    m.append_entries.term = fake.number;
    m.append_entries.prev_log_index = 1;
    m.append_entries.prev_log_term = 1;
    m.append_entries.entries = &entry;
    m.append_entries.n_entries = is("append") ? 0 : 1;
    put_raft(&m);
}

static void
make_vote(void)
{
    struct raft_message m = {.type = RAFT_IO_REQUEST_VOTE};

    m.request_vote.term = fake.number;
    m.request_vote.candidate_id = fake.id;
    m.request_vote.disrupt_leader = true;
    put_raft(&m);
}

static void
make_snapshot(void)
{
    static uint8_t bytes[SNAPSHOT_BYTES_MAX];
    struct raft_message m = {.type = RAFT_IO_INSTALL_SNAPSHOT};
    struct raft_install_snapshot *args = &m.install_snapshot;
    struct state s = fake.state;

    s.sync_count = is("snapshot-impossible") ? 9 : s.sync_count;
    s.cluster_id += is("snapshot-foreign");
    s.era += is("snapshot-era");
    s.generation += is("snapshot-leap") ? 1000000 : 0;
    /* The synchronous standbys may have changed since the state was copied. */
    s.sync_epoch = is("snapshot-old") ? 0 : s.sync_epoch + 100;
    s.declaration = is("snapshot-address") ? with_a_line_for_an_address() : s.declaration;
    args->term = args->last_term = fake.number;
    args->last_index = fake.index + 1000;
    if (is("snapshot-reign")) { /* with as many entries as such a leap takes */
        args->last_index += UINT64_C(1) << 31;
        s.sync_epoch += UINT64_C(1) << 31;
        s.reign = s.opened_reign = s.history[s.n_history - 1].reign = (UINT64_C(1) << 62) - 1;
    }
    args->conf_index = 1;
    args->data = (struct raft_buffer){bytes, snapshot_encode(&s, bytes, sizeof bytes)};
    raft_configuration_init(&args->conf);
    REQUIRE(raft_configuration_add(&args->conf, fake.to->id, fake.to->address, RAFT_VOTER) == 0,
            "there is memory");
    put_raft(&m);
    raft_configuration_close(&args->conf);
}

static void
make_proposal(void)
{
    const struct state *s = &fake.state;
    struct command c = {.type = COMMAND_PAUSE, .origin = s->holder, .counter = fake.number};
    uint8_t bytes[COMMAND_BYTES_MAX];
    struct codec_writer w;

    if (is("propose-appoint")) {
        c = (struct command){
            .type = COMMAND_APPOINT,
            .appoint = {.reign = s->reign + 1, .holder = fake.id, .epoch = s->sync_epoch}};
    } else if (is("propose-vacate")) {
        c = (struct command){.type = COMMAND_VACATE,
                             .vacate = {.reign = s->reign, .holder = s->holder}};
    } else if (is("propose-timeline")) {
        c = (struct command){.type = COMMAND_ACCEPT,
                             .accept = {.member = fake.id, .timeline = INT32_MAX}};
    } else if (is("propose-address")) {
        c = declaring_a_line();
    }
    const size_t len = command_encode(&c, s->level, bytes, sizeof bytes);

    codec_writer_init(&w, fake.body, sizeof fake.body);
    const size_t begin = codec_begin_block(&w);

    codec_put_u64(&w, fake.id);
    codec_put_u64(&w, fake.to->id);
    codec_put_u64(&w, 1);
    codec_end_block(&w, begin);
    codec_put_u32(&w, (uint32_t)len);
    codec_put_bytes(&w, bytes, len);
    fake.type = PEER_PROPOSE;
    fake.len = w.len;
}

static void
make_message(void)
{
    struct message m = {.type = MESSAGE_STATUS,
                        .status = {.cluster_id = fake.state.cluster_id,
                                   .era = fake.number,
                                   .id = fake.id,
                                   .nonce = fake.durable.nonce}};

    if (is("removed")) {
        m = (struct message){.type = MESSAGE_PROBE_ANSWER,
                             .probe_answer = {.asked = fake.to->nonce,
                                              .cluster_id = fake.state.cluster_id,
                                              .members_generation = fake.number}};
    }
    fake.type = m.type;
    fake.len = is("rubbish") ? 3 : agent_message_encode(&m, fake.body, sizeof fake.body);
}

static void
on_tick(uv_timer_t *timer)
{
    const struct message m = {.type = MESSAGE_PROBE,
                              .probe = {.id = fake.id, .nonce = fake.durable.nonce}};
    uint8_t bytes[256];

    (void)timer;
    (void)peer_send(fake.link, fake.to->address, fake.type, fake.body, fake.len);
    (void)peer_send(
        fake.link, fake.to->address, m.type, bytes, agent_message_encode(&m, bytes, sizeof bytes));
}

static void
on_message(void *data, const struct peer_sender *from, uint8_t type, const void *body, size_t len)
{
    (void)data;
    (void)from;
    (void)body;
    (void)len;
    if (type == PEER_PROBE_ANSWER && ++fake.n_answers == ANSWERS_WANTED) {
        (void)fputs("heard\n", stderr);
    }
}

static void
on_log(void *data, int level, const char *event, const char *text)
{
    (void)data;
    (void)level;
    (void)fprintf(stderr, "%s: %s\n", event, text);
}

static void
open_link(const char *self, const char *dir, const char *which_key)
{
    static struct secrets secrets;
    struct err err = {0};
    uint8_t key[KEY_BYTES];

    REQUIRE(secrets_read(&secrets, SECRET_BIT(SECRET_CLUSTER), getenv, &err) == HA_OK, err.text);
    REQUIRE(identity_key(dir, fake.durable.nonce + (strcmp(which_key, "new") == 0), key, &err) ==
                HA_OK,
            err.text);
    const struct secret_text *secret = secrets_used(&secrets, SECRET_CLUSTER);
    const struct peer_config config = {.loop = uv_default_loop(),
                                       .self = self,
                                       .listen_host = "0.0.0.0",
                                       .port = 7420,
                                       .secret = (const uint8_t *)secret->bytes,
                                       .secret_len = secret->len,
                                       .key = strcmp(which_key, "none") == 0 ? NULL : key,
                                       .callbacks = {.on_message = on_message, .on_log = on_log}};

    REQUIRE(peer_open(&config, &fake.link, &err) == HA_OK, err.text);
    peer_set_members(fake.link, (const char *const[]){fake.to->address}, 1);
}

int
main(int argc, char **argv)
{
    static const struct {
        const char *prefix;
        void (*make)(void);
    } LIES[] = {{"append", make_append},
                {"vote", make_vote},
                {"snapshot", make_snapshot},
                {"propose", make_proposal},
                {"", make_message}};
    static uv_timer_t timer;
    struct err err = {0};

    REQUIRE(argc == 8, "usage: fake_member SELF TO STATE_DIR KEY LIE ID NUMBER");
    REQUIRE(durable_load(fs_posix(), argv[3], &fake.durable, &err) == HA_OK &&
                state_cache_load(fs_posix(), argv[3], &fake.state, &fake.index, &err) == HA_OK,
            err.text);
    const struct member *named = state_member_at(&fake.state, argv[6]);

    fake.to = state_member_at(&fake.state, argv[2]);
    REQUIRE(fake.to != NULL, "the victim is a member");
    fake.lie = argv[5];
    fake.id = named != NULL ? named->id : member_id(argv[1], fake.state.members_generation + 9);
    fake.number = strtoull(argv[7], NULL, 10);
    for (size_t i = 0; fake.len == 0 && i < HA_COUNT_OF(LIES); i++) {
        if (strncmp(fake.lie, LIES[i].prefix, strlen(LIES[i].prefix)) == 0) {
            LIES[i].make();
        }
    }
    open_link(argv[1], argv[3], argv[4]);
    (void)uv_timer_init(uv_default_loop(), &timer);
    (void)uv_timer_start(&timer, on_tick, 0, EVERY_MS);
    return uv_run(uv_default_loop(), UV_RUN_DEFAULT);
}
