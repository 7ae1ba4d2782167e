#include "agent/events/notify/reply.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/require.h"
#include "base/system/url.h"
#include "base/text.h"

#define WORD_BYTES "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_"
#define QUOTE_MAX 140
#define PIECE_BYTES 8                  /* so much of a URL inside a word is no accident */
#define TOKEN_BYTES 20                 /* a word of this length may be an encoded login */
#define UNKNOWN_CHECK "OK (not found)" /* healthchecks.io says so with the status 200 */

void
reply_take_line(struct reply *reply, const char *line)
{
    const char *before = reply->last_line;
    const size_t len = strlen(reply->answer);
    const bool is_quoted =
        reply->receiver->format != FORMAT_MAIL || before[0] == '4' || before[0] == '5';

    if (is_quoted && before[0] != 0 && len + 2 < sizeof reply->answer) {
        reply->answer[len] = ' ';
        (void)text_copy(reply->answer + len + (len > 0), sizeof reply->answer - len - 1, before);
    }
    (void)text_copy(reply->last_line, sizeof reply->last_line, line);
}

static bool
is_in_url(const char *url, const char *word, size_t len)
{
    for (size_t i = 0; i + PIECE_BYTES <= len; i++) {
        if (memmem(url, strlen(url), word + i, PIECE_BYTES) != NULL) {
            return true;
        }
    }
    for (const char *at = url; *at != 0; at += strcspn(at, WORD_BYTES)) {
        const size_t n = strspn(at, WORD_BYTES);

        if (n == len && strncasecmp(at, word, len) == 0) {
            return true;
        }
        at += n;
    }
    return false;
}

/* A NUL and all bytes beyond ASCII become DEL. */
static void
decode(const char *text, char *out, size_t size)
{
    (void)text_copy(out, size, text);
    const size_t len = url_decode(out);

    for (size_t i = 0; i < len; i++) {
        if (out[i] == 0 || (unsigned char)out[i] > '~') {
            out[i] = '\x7f';
        }
    }
}

/* Many servers repeat the path that they do not know, and anybody may read the status. */
static void
quote(const struct reply *reply, char out[QUOTE_MAX])
{
    char url[RECEIVER_URL_MAX];
    char answer[REPLY_TEXT_MAX];
    size_t len = 0;

    decode(reply->receiver->url, url, sizeof url);
    decode(reply->answer, answer, sizeof answer);
    for (const char *at = answer; *at != 0 && len + TOKEN_BYTES < QUOTE_MAX;) {
        const size_t n = strspn(at, WORD_BYTES);

        if (n > 0) {
            const bool is_secret = n >= TOKEN_BYTES || is_in_url(url, at, n);

            len += (size_t)snprintf(out + len, TOKEN_BYTES, "%.*s", (int)n, is_secret ? "*" : at);
            at += n;
        } else if (*at <= ' ' || (answer[0] == '<' && (*at == '<' || *at == '>'))) {
            at += *at == '<' ? strcspn(at, ">") : 1; /* a page's tags are blanks */
            out[len] = ' ';
            len += len > 0 && out[len - 1] != ' ';
        } else {
            out[len++] = *at++;
        }
    }
    out[len - (len > 0 && out[len - 1] == ' ')] = 0;
    text_make_printable(out);
    explicit_bzero(url, sizeof url);
}

bool
reply_is_good(const struct reply *reply, char fault[REPLY_FAULT_MAX])
{
    static const struct {
        long code; /* of curl */
        const char *text;
    } FAULTS[] = {
        {6, "its host name cannot be resolved"},
        {7, "it refuses the connection, or cannot be reached"},
        {28, "it does not respond in time"},
        {35, "the TLS handshake fails"},
        {60, "its certificate is not trusted"},
        {64, "it does not support TLS"},
        {67, "it rejects the login"},
    };
    const char *line = reply->last_line;
    char answer[QUOTE_MAX];
    char *rest = NULL;
    const long code = strtol(line, &rest, 10);
    const long status = strtol(rest, NULL, 10);

    if (rest == line) {
        (void)snprintf(fault, REPLY_FAULT_MAX, "curl did not finish");
    } else if (code == 0 || status >= 400) {
        (void)snprintf(fault, REPLY_FAULT_MAX, "it responds with the status %ld", status);
    } else {
        (void)snprintf(fault, REPLY_FAULT_MAX, "curl exited with the status %ld", code);
    }
    for (size_t i = 0; i < HA_COUNT_OF(FAULTS); i++) {
        if (FAULTS[i].code == code) {
            (void)snprintf(fault, REPLY_FAULT_MAX, "%s", FAULTS[i].text);
        }
    }
    quote(reply, answer);
    if (answer[0] != 0) {
        const size_t len = strlen(fault);

        (void)snprintf(fault + len, REPLY_FAULT_MAX - len, ": \"%s\"", answer);
    }
    return rest != line && code == 0 && status >= 200 && status < 300 &&
           strcmp(reply->answer, UNKNOWN_CHECK) != 0;
}
