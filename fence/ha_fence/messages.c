/*
 * messages.c - finds the messages that need not wait for the primary's newest commit.
 *
 * A COMMIT must not wait, for it frees what replay may be waiting for. Nor may a health check, or
 * a gateway's search for the primary. A mistake in the other direction only costs a wait.
 */
#include "fence/ha_fence/messages.h"

#include "postgres.h"

#include <ctype.h>

#include "access/xact.h"
#include "commands/prepare.h"
#include "port/pg_bswap.h"

#define HEADER_SIZE 5
#define BLANKS " \t\r\n"
#define UNKNOWN (MESSAGES_READ | MESSAGES_CONTROL)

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

/* Steps over the next word if it is one of these. */
static bool
take_word(const char **text, const char *const words[])
{
    const char *word = *text + strspn(*text, BLANKS);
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
            return *text == '\0';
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
    /* SET TRANSACTION SNAPSHOT is where the reads of its transaction begin. */
    return take_word(&text, CONTROLS) && strcasestr(text, "snapshot") == NULL ? MESSAGES_CONTROL
                                                                              : MESSAGES_READ;
}

/* These do take a snapshot, which must end with them. */
static bool
is_harmless_alone(const char *text)
{
    return !IsTransactionOrTransactionBlock() && is_one_statement(text) &&
           (is_probe(text) || take_word(&text, CLEANUPS));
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
    return prepared == NULL ? UNKNOWN : judge_text(prepared->plansource->query_string);
}

static unsigned
judge_message(char type, const char *body, size_t len, bool is_alone)
{
    const char *second = type == 'P' || type == 'B' ? second_text(body, len) : NULL;

    switch (type) {
    case 'Q':
        if (len == 0 || body[len - 1] != '\0') {
            return UNKNOWN;
        }
        return is_alone && is_harmless_alone(body) ? 0 : judge_text(body);
    case 'P':
        if (second != NULL && body[0] == '\0') {
            unnamed = judge_text(second);
        }
        return second == NULL ? UNKNOWN : judge_text(second);
    case 'B':
        return second == NULL ? UNKNOWN : judge_prepared(second);
    case 'D': /* a statement may be analyzed again for it; a portal is not */
        if (len < 2 || body[len - 1] != '\0') {
            return UNKNOWN;
        }
        return body[0] == 'S' ? judge_prepared(body + 1) : 0;
    case 'C': /* Close, Execute, Flush, Sync, Terminate: a read begins before these */
    case 'E':
    case 'H':
    case 'S':
    case 'X':
        return 0;
    default:
        return UNKNOWN;
    }
}

void
fence_messages_miss(void)
{
    unnamed = UNKNOWN;
}

unsigned
fence_messages_judge(const char *bytes, size_t len)
{
    unsigned found = 0;

    for (size_t at = 0; at < len;) {
        uint32 size = 0; /* with itself, and without the type */

        if (len - at >= HEADER_SIZE) {
            memcpy(&size, bytes + at + 1, sizeof size);
            size = pg_ntoh32(size);
        }
        if (size < sizeof size || size >= len - at) {
            fence_messages_miss();
            return UNKNOWN;
        }
        found |=
            judge_message(bytes[at], bytes + at + HEADER_SIZE, size - sizeof size, size + 1 == len);
        at += 1 + size;
    }
    return found;
}
