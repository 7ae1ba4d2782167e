/*
 * Goal:   whatever the two sides of a session send, the copying loop passes it on unchanged or
 *         keeps it for Pgpool, and the conversation's verdicts do not depend on where it is cut.
 * Method: the bytes are steps: `c` for the client or another letter for the server, a length, and
 *         data. meson.build renames the loop's poll(), which takes the next step here.
 */
#include <poll.h>
#include <sys/param.h>
#include <unistd.h>

#include "base/require.h"
#include "tests/unit/fuzz/fuzz.h"
#include "tools/hapool/pgpool/preload.h"
#include "tools/hapool/pgpool/sql/copy_preload.h"
#include "tools/hapool/pgpool/sql/intent.h"

#define READY "Z\0\0\0\5I"

enum { CLIENT = 0, SERVER };

const unsigned fuzz_n_random = 2000;

static struct peer {
    int sockets[2]; /* the loop's end, and the peer's */
    struct side side;
    size_t n_sent;
    size_t n_passed;
    uint8_t sent[FUZZ_INPUT_MAX];
} peers[2];

static const uint8_t *steps;
static size_t n_steps;
static struct conversation talk;

size_t
fuzz_seed(unsigned n, uint8_t *out, size_t size)
{
    static const char COPYING[] =
        "c\017P\0\0\0\4E\0\0\0\4S\0\0\0\4s\0121\0\0\0\4G\0\0\0\4"
        "c\012c\0\0\0\4S\0\0\0\4s\017C\0\0\0\010SET\0" READY "c\5X\0\0\0\4";
    static const char SHOWING[] = "s\3A\0\0c\031Q\0\0\0\030/**/SHOW pool_nodes\0s\2\0\4"
                                  "c\6Q\0\0\0\5\0s\023E\0\0\0\014\0VFATAL\0" READY;
    static const char REPORT[] = "s\074T\0\0\0\073\0\2hostname\0..................ddl_cnt\0"
                                 "..................s\023D\0\0\0\022\0\2\0\0\0\3::1\0\0\0\0017";
    const char *const seeds[] = {COPYING, SHOWING, REPORT};
    const size_t sizes[] = {sizeof COPYING, sizeof SHOWING, sizeof REPORT};

    if (n >= HA_COUNT_OF(seeds)) {
        return 0;
    }
    memcpy(out, seeds[n], MIN(size, sizes[n] - 1));
    return sizes[n] - 1;
}

static bool
next_step(unsigned *from, const uint8_t **bytes, size_t *n)
{
    if (n_steps < 2) {
        return false;
    }
    *from = steps[0] == 'c' ? CLIENT : SERVER;
    *bytes = steps + 2;
    *n = MIN(steps[1], n_steps - 2);
    steps += 2 + *n;
    n_steps -= 2 + *n;
    return true;
}

static void
check_arrivals(void)
{
    static uint8_t got[FUZZ_INPUT_MAX];

    for (unsigned i = 0; i < 2; i++) {
        struct peer *from = &peers[i];
        const ssize_t result = recv(peers[1 - i].sockets[1], got, sizeof got, MSG_DONTWAIT);
        const size_t n = (size_t)MAX(result, 0);

        REQUIRE(from->n_passed + n <= from->n_sent &&
                    memcmp(got, from->sent + from->n_passed, n) == 0,
                "bytes arrive unchanged");
        from->n_passed += n;
    }
}

/* NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name): libc's are reserved */
int
poll(struct pollfd *fds, nfds_t n_fds, int timeout)
{
    const uint8_t *bytes;
    unsigned from;
    size_t n;
    int n_ready;

    (void)timeout;
    check_arrivals();
    while ((n_ready = ppoll(fds, n_fds, &(struct timespec){0}, NULL)) == 0 &&
           next_step(&from, &bytes, &n)) {
        struct peer *p = &peers[from];
        const ssize_t n_sent = send(p->sockets[1], bytes, n, MSG_DONTWAIT);

        memcpy(p->sent + p->n_sent, bytes, n);
        p->n_sent += (size_t)MAX(n_sent, 0);
    }
    return n_ready;
}

static void
copy_steps(void)
{
    struct side *client = &peers[CLIENT].side;
    struct copy copy = {.client = client,
                        .server = &peers[SERVER].side,
                        .conversation = &talk,
                        .is_reusable = true};

    for (struct peer *p = peers; p < peers + 2; p++) {
        REQUIRE(socketpair(AF_UNIX, SOCK_STREAM, 0, p->sockets) == 0, "there is room for a test");
        side_open(&p->side, p->sockets[0], NULL);
        p->n_sent = p->n_passed = 0;
    }
    counters_choose(copy.server->fd);
    while (copy_run(&copy, 0) == COPY_FOR_PGPOOL) {
        const size_t size = (size_t)message_size(side_bytes(client));

        check_arrivals();
        REQUIRE(size <= client->n && conversation_is_idle(&talk), "Pgpool gets an idle session");
        side_consume(client, size);
        peers[CLIENT].n_passed += size;
    }
    REQUIRE(peers[SERVER].n_passed == peers[SERVER].n_sent, "no answer is kept back");
    REQUIRE(peers[CLIENT].n_passed == peers[CLIENT].n_sent ||
                intent_of(side_bytes(client), client->n) < INTENT_PROBE,
            "only a request that may be Pgpool's is kept back");
    for (unsigned i = 0; i < 4; i++) {
        (void)close(peers[i / 2].sockets[i % 2]);
    }
}

/* A hash of the verdicts after each step. */
static uint64_t
follow_steps(size_t part_max)
{
    uint8_t row[UINT8_MAX + 30] = {0};
    uint64_t verdicts = 0;
    const uint8_t *bytes;
    unsigned from;

    for (size_t n; next_step(&from, &bytes, &n);) {
        memcpy(row, bytes, n);
        REQUIRE(counters_amend(row, n, sizeof row) <= sizeof row, "a row stays in its room");
        for (const uint8_t *end = bytes + n; bytes < end;) {
            n = MIN(part_max, (size_t)(end - bytes));
            (void)(from == CLIENT ? conversation_take_request(&talk, &bytes, &n)
                                  : conversation_take_answer(&talk, &bytes, &n));
        }
        REQUIRE(talk.n_owed <= FUZZ_INPUT_MAX, "no request is written off twice");
        verdicts = verdicts * 31 + conversation_is_idle(&talk) + conversation_is_clean(&talk) +
                   conversation_awaits_client(&talk);
    }
    return verdicts;
}

static void
begin(const uint8_t *data, size_t len)
{
    talk = (struct conversation){.status = 'I'};
    steps = data;
    n_steps = MIN(len, FUZZ_INPUT_MAX);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    begin(data, len);
    const uint64_t verdicts = follow_steps(SIZE_MAX);

    begin(data, len);
    REQUIRE(follow_steps(1) == verdicts, "packets do not matter");
    begin(data, len);
    copy_steps();
    fuzz_was_read = true;
    return 0;
}
