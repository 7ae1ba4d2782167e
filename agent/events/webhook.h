/*
 * webhook.h - the request that curl sends for an event, signed as Standard Webhooks specifies.
 *
 * The agent signs, so the key never leaves it. curl gets the request on its standard input, because
 * a URL often contains a token and every process can read a command line.
 *
 * Memory: plain data; the owner wipes a struct webhook.
 */
#ifndef HA_EVENTS_WEBHOOK_H
#define HA_EVENTS_WEBHOOK_H

#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include "base/err.h"

#define WEBHOOK_KEY_MAX 1024

struct webhook {
    const char *url;  /* borrowed */
    const char *curl; /* its path */
    size_t key_len;   /* 0 = requests are not signed */
    uint8_t key[WEBHOOK_KEY_MAX];
};

enum webhook_outcome {
    WEBHOOK_DELIVERED,
    WEBHOOK_REFUSED, /* the same request would be refused again */
    WEBHOOK_FAILED,
};

/* `secret` is "", or "whsec_" and the key in base64, or the key itself. HA_EINVAL names the
 * variable and never its value. */
int webhook_init(struct webhook *out, const char *url, const char *secret, struct err *err)
    HA_MUST_CHECK;

/* The same without a URL, for webhook_put_body(). */
int webhook_init_signer(struct webhook *out, const char *secret, struct err *err) HA_MUST_CHECK;

/* Lines for `curl --config -`: any option, and a JSON body with its signature. */
void webhook_put_option(FILE *out, const char *option, const char *value);
void webhook_put_body(
    FILE *out, const struct webhook *w, const char *id, const char *body, uint64_t now_s);

/* The text for `curl --config -`, which then prints the status code. `id` and `body` are printable
 * ASCII, `now_s` is Unix time. The caller frees the text. */
char *
webhook_request(const struct webhook *webhook, const char *id, const char *body, uint64_t now_s);

/* What the line that curl has printed means. */
enum webhook_outcome webhook_judge(const char *line);

#endif
