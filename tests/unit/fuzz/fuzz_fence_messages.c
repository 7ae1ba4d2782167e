/*
 * Goal:   the fence judges a client's message alike however it is cut into packets, and no bytes
 *         hide the read that follows them.
 * Method: the bytes are what a session receives. The test finds the messages' ends by itself, and
 *         stands in for the few functions of the server that messages.c calls.
 */
#include <postgres.h>

#include <access/xact.h>
#include <commands/prepare.h>
#include <libpq/libpq.h>
#include <port/pg_bswap.h>
#include <utils/portal.h>

#include "base/require.h"
#include "fence/ha_fence/standby/messages.h"
#include "tests/unit/fuzz/fuzz.h"

#define HEADER 5
#define KEPT_MAX 1024 /* of a longer message in pieces, the fence sees only the beginning */

const unsigned fuzz_n_random = 5000;

/* ---- the server ---- */

int XactIsoLevel = XACT_READ_COMMITTED;
int DefaultXactIsoLevel = XACT_READ_COMMITTED;
ProtocolVersion FrontendProtocol = PG_PROTOCOL(3, 0);

#if PG_VERSION_NUM >= 170000
ssize_t
pq_buffer_remaining_data(void)
#else
bool
pq_buffer_has_data(void)
#endif
{
    return 0;
}

bool
IsTransactionBlock(void)
{
    return false;
}

bool
IsTransactionOrTransactionBlock(void)
{
    return false;
}

int
pg_strncasecmp(const char *s1, const char *s2, size_t n)
{
    return strncasecmp(s1, s2, n);
}

/* The name of a statement or a portal is also its text. */
PreparedStatement *
FetchPreparedStatement(const char *name, bool must_exist)
{
    static CachedPlanSource source;
    static PreparedStatement statement = {.plansource = &source};

    source.query_string = name;
    return strlen(name) > 1 ? &statement : NULL;
}

Portal
GetPortalByName(const char *name)
{
    static PortalData portal = {
        .status = PORTAL_READY, .atStart = true, .strategy = PORTAL_MULTI_QUERY};

    portal.sourceText = name;
    return strlen(name) > 1 ? &portal : NULL;
}

/* ---- the client ---- */

/* The type, and the body with a | for each NUL. */
size_t
fuzz_seed(unsigned n, uint8_t *out, size_t size)
{
    static const char *const SEEDS[][6] = {
        {"Q/* a /* b */ */ -- c\nCOMMIT ;|", "QSET TRANSACTION SNAPSHOT 'a'|", "Q;|", "X"},
        {"Qselect not pg_catalog.current_setting('a') -- b|", "QDISCARD ALL|", "QEND; TABLE t|"},
        {"P|SELECT 1|||", "B|begin|||||||", "DSshow a|", "Ecommit|||||", "S"},
        {"QSELECT 1|", "Q"},
    };
    size_t len = 0;

    for (size_t i = 0; n < HA_COUNT_OF(SEEDS) && SEEDS[n][i] != NULL; i++) {
        const char *text = SEEDS[n][i];
        const size_t padding = strcmp(text, "Q") == 0 ? KEPT_MAX : 0;
        const uint32 length = pg_hton32(strlen(text) + 3 + padding);

        out[len] = *text;
        memcpy(out + len + 1, &length, sizeof length);
        memset(out + len + HEADER, ' ', padding);
        for (len += HEADER + padding; *++text != 0; len++) {
            out[len] = *text == '|' ? 0 : *text;
        }
    }
    return len;
}

/* Each packet is a copy of the exact size, so that a sanitizer sees a read beyond it. */
static unsigned
judge_in_packets(const uint8_t *data, size_t len, size_t packet)
{
    unsigned found = 0;

    for (size_t at = 0; at < len; at += packet) {
        const size_t n = Min(packet, len - at);
        char *copy = malloc(n);

        REQUIRE(copy != NULL && found == 0, "a message is judged at its end");
        found = fence_messages_judge(memcpy(copy, data + at, n), n);
        free(copy);
    }
    return found;
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    static const char READ[] = "Q\0\0\0\014TABLE t";
    static char zeros[1 << 24];
    size_t end = 0;

    fence_messages_begin();
    while (end < len) {
        uint32 length = 0;

        memcpy(&length, data + end + 1, Min(sizeof length, len - end - 1));
        const size_t size = Max(HEADER, 1 + (size_t)pg_ntoh32(length));

        if (size <= len - end) {
            const unsigned whole = judge_in_packets(data + end, size, size);
            const unsigned cut = judge_in_packets(data + end, size, 1 + (len + end) % 7);

            REQUIRE(cut == whole || size > KEPT_MAX, "packets do not matter");
        }
        end += size;
    }
    /* Now all at once, and zeros until the last message is complete. */
    (void)judge_in_packets(data, len, len);
    for (size_t at = len; at < end; at += sizeof zeros) {
        (void)fence_messages_judge(zeros, Min(sizeof zeros, end - at));
    }
    REQUIRE(fence_messages_judge(READ, sizeof READ) == MESSAGES_READ, "the next read is seen");
    fuzz_was_read = end == len;
    return 0;
}
