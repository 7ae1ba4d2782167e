/*
 * messages.c - finds the messages that need not wait for the primary's newest commit.
 *
 * A COMMIT must not wait, for it frees what replay may be waiting for. Nor may a health check, or
 * a gateway's search for the primary. A mistake in the other direction only costs a wait.
 */
#include "fence/ha_fence/standby/messages.h"

#include "postgres.h"

#include <ctype.h>

#include "access/xact.h"
#include "commands/prepare.h"
#include "libpq/libpq.h"
#include "miscadmin.h"
#include "port/pg_bswap.h"
#include "utils/portal.h"

#define HEADER_SIZE 5
#define BLANKS " \t\r\n\f\v"
#define UNKNOWN (MESSAGES_READ | MESSAGES_CONTROL)
#define PROBE 4U /* shows no data, but takes a snapshot that a later statement might use */

/* PostgreSQL takes no snapshot for these. */
static const char *const CONTROLS[] = {"abort",
                                       "begin",
                                       "commit",
                                       "end",
                                       "release",
                                       "reset",
                                       "rollback",
                                       "savepoint",
                                       "set",
                                       "show",
                                       "start",
                                       NULL};
static const char *const CLEANUPS[] = {"deallocate", "discard", NULL};
static const char *const SELECT[] = {"select", NULL};
static const char *const NOT[] = {"not", NULL};
static const char *const SCHEMA[] = {"pg_catalog", NULL};
static const char *const PROBES[] = {"current_setting",
                                     "pg_is_in_recovery",
                                     "pg_last_wal_receive_lsn",
                                     "pg_last_wal_replay_lsn",
                                     "pg_wal_replay_resume",
                                     "version",
                                     NULL};

static unsigned unnamed = UNKNOWN; /* of the unnamed prepared statement */

static bool is_opaque = false; /* where messages begin is not known */

/* The message whose end has not arrived yet. */
static struct {
    char start[1024];
    size_t n_arrived;
} partial;

/* Steps over blanks and comments. Comments nest. */
static const char *
skip_blanks(const char *text)
{
    unsigned depth = 0;

    while (*text != '\0') {
        if (text[0] == '/' && text[1] == '*') {
            depth++;
            text += 2;
        } else if (depth > 0 && text[0] == '*' && text[1] == '/') {
            depth--;
            text += 2;
        } else if (depth > 0 || strchr(BLANKS, *text) != NULL) {
            text++;
        } else if (text[0] == '-' && text[1] == '-') {
            text += strcspn(text, "\r\n");
        } else {
            break;
        }
    }
    return text;
}

/* Steps over the next word if it is one of these. */
static bool
take_word(const char **text, const char *const words[])
{
    const char *word = skip_blanks(*text);
    size_t len = 0;

    while (isalnum((unsigned char)word[len]) || word[len] == '_' || IS_HIGHBIT_SET(word[len])) {
        len++;
    }
    for (; *words != NULL; words++) {
        if (strlen(*words) == len && pg_strncasecmp(word, *words, len) == 0) {
            *text = word + len;
            return true;
        }
    }
    return false;
}

static bool
is_one_statement(const char *text)
{
    const char *end = text + strcspn(text, ";");

    return end[strspn(end, ";" BLANKS)] == '\0';
}

/* SELECT of a constant, or of one of the PROBES with constants. */
static bool
is_probe(const char *text)
{
    if (!take_word(&text, SELECT)) {
        return false;
    }
    (void)take_word(&text, NOT);
    if (take_word(&text, SCHEMA) && *text == '.') {
        text++;
    }
    (void)take_word(&text, PROBES);
    for (;;) {
        text += strspn(text, "0123456789();" BLANKS);
        if (*text != '\'') {
            return *skip_blanks(text) == '\0';
        }
        text += 1 + strcspn(text + 1, "'\\");
        if (*text++ != '\'') {
            return false;
        }
    }
}

static unsigned
judge_text(const char *text)
{
    if (!is_one_statement(text)) {
        return UNKNOWN;
    }
    text = skip_blanks(text);
    if (*text == '\0' || *text == ';') {
        return 0; /* the ping of some drivers */
    }
    if (take_word(&text, CONTROLS)) {
        /* SET TRANSACTION SNAPSHOT is where the reads of its transaction begin. */
        return strcasestr(text, "snapshot") == NULL ? MESSAGES_CONTROL : UNKNOWN;
    }
    return is_probe(text) || take_word(&text, CLEANUPS) ? PROBE : MESSAGES_READ;
}

/* Parse and Bind begin with two texts. */
static const char *
second_text(const char *body, size_t len)
{
    const size_t at = strnlen(body, len) + 1;

    return at < len && memchr(body + at, '\0', len - at) != NULL ? body + at : NULL;
}

static unsigned
judge_prepared(const char *name)
{
    const PreparedStatement *prepared;

    if (name[0] == '\0') {
        return unnamed;
    }
    prepared = FetchPreparedStatement(name, false);
    /* A statement that is made among the same bytes is judged there. */
    return prepared == NULL ? 0 : judge_text(prepared->plansource->query_string);
}

/* A SELECT has taken its snapshot at Bind. COPY, EXECUTE or COMMIT act only now. */
static unsigned
judge_portal(const char *name)
{
    const PortalData *portal = GetPortalByName(name);
    const bool is_due = portal != NULL && portal->status == PORTAL_READY && portal->atStart &&
                        portal->strategy != PORTAL_ONE_SELECT;

    return is_due ? judge_text(portal->sourceText) : 0;
}

/* `body` may be only the beginning of a long message. */
static unsigned
judge_message(char type, const char *body, size_t len)
{
    const char *second = type == 'P' || type == 'B' ? second_text(body, len) : NULL;

    switch (type) {
    case 'Q':
        if (len == 0 || body[len - 1] != '\0') {
            return UNKNOWN;
        }
        return judge_text(body);
    case 'P':
        if (len > 0 && body[0] == '\0') {
            unnamed = second == NULL ? UNKNOWN : judge_text(second);
        }
        return second == NULL ? UNKNOWN : judge_text(second);
    case 'B':
        return second == NULL ? UNKNOWN : judge_prepared(second);
    case 'D': /* a statement may be analyzed again for it; a portal is not */
        if (len < 2 || body[len - 1] != '\0') {
            return UNKNOWN;
        }
        return body[0] == 'S' ? judge_prepared(body + 1) : 0;
    case 'E':
        return memchr(body, '\0', len) == NULL ? UNKNOWN : judge_portal(body);
    case 'C': /* Close, Flush, Sync, Terminate */
    case 'H':
    case 'S':
    case 'X':
        return 0;
    default:
        return UNKNOWN;
    }
}

/* A client may have sent more behind its password, and PostgreSQL 13 still speaks protocol 2. */
void
fence_messages_begin(void)
{
#if PG_VERSION_NUM >= 170000
    is_opaque = pq_buffer_remaining_data() > 0;
#else
    is_opaque = pq_buffer_has_data() || PG_PROTOCOL_MAJOR(FrontendProtocol) < 3;
#endif
}

/* With its type, as far as `n` bytes of it tell. */
static size_t
size_of(const char *message, size_t n)
{
    uint32 size = 0;

    if (n >= HEADER_SIZE) {
        memcpy(&size, message + 1, sizeof size);
        size = pg_ntoh32(size);
    }
    return Max(HEADER_SIZE, 1 + (size_t)size);
}

/* Consumes bytes to the end of a message, and returns that message, of which `*kept` bytes are
 * there. NULL if the bytes end first. */
static const char *
next_message(const char **bytes, const char *end, size_t *kept)
{
    *kept = size_of(*bytes, end - *bytes);
    if (partial.n_arrived == 0 && *kept <= (size_t)(end - *bytes)) {
        *bytes += *kept;
        return *bytes - *kept;
    }
    while (*bytes < end) {
        const size_t at = partial.n_arrived;
        const size_t missing = size_of(partial.start, at) - at;
        const size_t n = Min(missing, (size_t)(end - *bytes));

        if (at < sizeof partial.start) {
            memcpy(partial.start + at, *bytes, Min(n, sizeof partial.start - at));
        }
        partial.n_arrived += n;
        *bytes += n;
        if (partial.n_arrived == size_of(partial.start, partial.n_arrived)) {
            *kept = Min(partial.n_arrived, sizeof partial.start);
            partial.n_arrived = 0;
            return partial.start;
        }
    }
    return NULL;
}

/* Whether the snapshot of a probe may outlast these messages. */
static bool
may_keep_snapshot(unsigned found, char last_type)
{
    if ((found & MESSAGES_CONTROL) != 0) {
        return true;
    }
    if (IsTransactionOrTransactionBlock() &&
        (IsolationUsesXactSnapshot() || IsTransactionBlock())) {
        return IsolationUsesXactSnapshot();
    }
    return DefaultXactIsoLevel >= XACT_REPEATABLE_READ && last_type != 'S' && last_type != 'Q';
}

unsigned
fence_messages_judge(const char *bytes, size_t len)
{
    const char *const end = bytes + len;
    const char *message;
    unsigned found = 0;
    char type = 0;
    size_t kept;

    if (is_opaque) {
        return UNKNOWN;
    }
    while ((message = next_message(&bytes, end, &kept)) != NULL) {
        type = message[0];
        found |= judge_message(type, message + HEADER_SIZE, kept - HEADER_SIZE);
    }
    if ((found & PROBE) != 0 && may_keep_snapshot(found, type)) {
        found |= MESSAGES_READ;
    }
    return found & ~PROBE;
}
