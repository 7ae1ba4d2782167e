#include "tools/hapool/pgpool/sql/intent.h"

#include <string.h>
#include <strings.h>

#include "tools/hapool/pgpool/sql/conversation.h"

#define QUERY_MAX (1 << 30) /* PostgreSQL's limit */
#define BLANKS " \t\n\r\f\v"

/* Comments nest. One that never ends takes the rest of the text. */
static const char *
skip_block_comment(const char *at)
{
    unsigned depth = 0;

    do {
        const bool opens = at[0] == '/' && at[1] == '*';
        const bool closes = at[0] == '*' && at[1] == '/';

        depth = depth + opens - closes;
        at += opens || closes ? 2 : 1;
    } while (depth > 0 && *at != 0);
    return at;
}

/* Skips comments, and the characters of `gaps`. */
static const char *
skip(const char *at, const char *gaps)
{
    for (;;) {
        at += strspn(at, gaps);
        if (at[0] == '-' && at[1] == '-') {
            at += strcspn(at, "\r\n");
        } else if (at[0] == '/' && at[1] == '*') {
            at = skip_block_comment(at);
        } else {
            return at;
        }
    }
}

/* What follows that word and its blanks, or NULL if the text begins otherwise. */
static const char *
after_word(const char *at, const char *word)
{
    const size_t len = strlen(word);

    if (strncasecmp(at, word, len) != 0 || strchr(BLANKS "-/;\"", at[len]) == NULL) {
        return NULL;
    }
    return skip(at + len, BLANKS);
}

static bool
is_end(const char *at)
{
    return *skip(at, BLANKS ";") == 0;
}

/* Pgpool would answer the first of several statements, and drop the others. */
static bool
is_pgpool_command(const char *text)
{
    static const char *const REPORTS[] = {"pool_status",
                                          "pool_pools",
                                          "pool_processes",
                                          "pool_nodes",
                                          "pool_version",
                                          "pool_cache",
                                          "pool_health_check_stats",
                                          "pool_backend_stats"};
    const char *name = after_word(text, "show");

    for (size_t i = 0; name != NULL && i < sizeof REPORTS / sizeof REPORTS[0]; i++) {
        const char *rest = after_word(name + (*name == '"'), REPORTS[i]);

        if (rest != NULL) {
            return is_end(rest + (*rest == '"'));
        }
    }
    return after_word(text, "pgpool") != NULL && is_end(text + strcspn(text, ";"));
}

static enum intent
intent_of_query(const char *text, bool is_whole)
{
    const char *first = skip(text, BLANKS ";");

    if (is_whole && strcmp(text, PROBE_QUERY(PROBE_PARSED)) == 0) {
        return INTENT_PROBE;
    }
    if (is_whole && is_pgpool_command(first)) {
        return INTENT_PGPOOL_COMMAND;
    }
    /* Pgpool may prepare on a standby alone, where a later extended message would not arrive. */
    const bool may_prepare =
        after_word(first, "prepare") != NULL || (!is_whole && strlen(first) < sizeof "prepare");

    return may_prepare ? INTENT_OTHER : INTENT_SIMPLE_QUERY;
}

enum intent
intent_of(const uint8_t *bytes, size_t n)
{
    char text[INTENT_BYTES_MAX];

    if (n > 0 && bytes[0] != 'Q' && bytes[0] != 'X') {
        return INTENT_OTHER;
    }
    if (n < MESSAGE_HEAD_SIZE) {
        return INTENT_INCOMPLETE;
    }
    const uint64_t size = message_size(bytes);
    const bool is_whole = size <= INTENT_BYTES_MAX;

    if (bytes[0] == 'X') {
        return size == MESSAGE_HEAD_SIZE ? INTENT_TERMINATE : INTENT_OTHER;
    }
    if (size <= MESSAGE_HEAD_SIZE || size >= QUERY_MAX) {
        return INTENT_OTHER;
    }
    const size_t len = (is_whole ? (size_t)size : INTENT_BYTES_MAX) - MESSAGE_HEAD_SIZE;

    if (n < MESSAGE_HEAD_SIZE + len) {
        return INTENT_INCOMPLETE;
    }
    memcpy(text, bytes + MESSAGE_HEAD_SIZE, len);
    text[len] = 0;
    return strlen(text) == len - is_whole ? intent_of_query(text, is_whole) : INTENT_OTHER;
}
