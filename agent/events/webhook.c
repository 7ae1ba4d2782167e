#include "agent/events/webhook.h"

#include <openssl/evp.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/memory.h"
#include "base/require.h"
#include "base/system/url.h"

#define KEY_PREFIX "whsec_"
#define KEY_MIN 16
#define MAC_BYTES 32

static bool
is_url(const char *text)
{
    struct url url;
    const bool is_web = url_parse(text, &url) &&
                        (strcmp(url.scheme, "https") == 0 || strcmp(url.scheme, "http") == 0);

    explicit_bzero(&url, sizeof url);
    return is_web;
}

static bool
read_key(struct webhook *out, const char *secret)
{
    size_t len = strlen(secret);

    if (len >= sizeof out->key) {
        return false;
    }
    if (strncmp(secret, KEY_PREFIX, strlen(KEY_PREFIX)) == 0) {
        const char *text = secret + strlen(KEY_PREFIX);
        const size_t n = strlen(text);

        if (EVP_DecodeBlock(out->key, (const unsigned char *)text, (int)n) != (int)(n / 4 * 3)) {
            return false;
        }
        len = strcspn(text, "=") * 3 / 4; /* OpenSSL counts the padding, too */
    } else {
        memcpy(out->key, secret, len + 1);
    }
    out->key_len = len;
    return len >= KEY_MIN;
}

int
webhook_init_signer(struct webhook *out, const char *secret, struct err *err)
{
    static const char *const PLACES[] = {"/usr/bin/curl", "/usr/local/bin/curl"};

    *out = (struct webhook){0};
    if (secret[0] != 0 && !read_key(out, secret)) {
        return err_set(err,
                       HA_EINVAL,
                       "HA_WEBHOOK_SECRET is not a valid key; use at least %d characters, or "
                       "whsec_ followed by at least %d bytes in base64",
                       KEY_MIN,
                       KEY_MIN);
    }
    for (size_t i = 0; i < HA_COUNT_OF(PLACES); i++) {
        if (access(PLACES[i], X_OK) == 0) {
            out->curl = PLACES[i];
            return HA_OK;
        }
    }
    return err_set(err, HA_EINVAL, "HA_WEBHOOK_URL and HA_NOTIFY need %s: install curl", PLACES[0]);
}

int
webhook_init(struct webhook *out, const char *url, const char *secret, struct err *err)
{
    if (!is_url(url)) {
        return err_set(err,
                       HA_EINVAL,
                       "HA_WEBHOOK_URL is not a valid URL; use https://HOST/PATH or "
                       "http://HOST/PATH, in ASCII and without spaces. In a user name or password, "
                       "write @ / ? # as %%40 %%2F %%3F %%23");
    }
    const int rc = webhook_init_signer(out, secret, err);

    out->url = url;
    return rc;
}

void
webhook_put_option(FILE *out, const char *option, const char *value)
{
    (void)fprintf(out, "%s = \"", option);
    for (; *value != 0; value++) {
        if (*value == '\n' || *value == '\r') {
            (void)fputs(*value == '\n' ? "\\n" : "\\r", out);
        } else {
            (void)fprintf(out, "%s%c", *value == '"' || *value == '\\' ? "\\" : "", *value);
        }
    }
    (void)fputs("\"\n", out);
}

static void
put_signature(FILE *out, const struct webhook *w, const char *id, const char *body, uint64_t now_s)
{
    unsigned char mac[MAC_BYTES];
    unsigned char text[2 * MAC_BYTES];
    char *content = NULL;
    const int len = asprintf(&content, "%s.%llu.%s", id, (unsigned long long)now_s, body);

    REQUIRE(len > 0, "there is memory");
    const unsigned char *made = EVP_Q_mac(NULL,
                                          "HMAC",
                                          NULL,
                                          "SHA256",
                                          NULL,
                                          w->key,
                                          w->key_len,
                                          (const unsigned char *)content,
                                          (size_t)len,
                                          mac,
                                          sizeof mac,
                                          NULL);

    free(content);
    REQUIRE(made != NULL, "OpenSSL has HMAC-SHA256");
    (void)EVP_EncodeBlock(text, mac, sizeof mac);
    (void)fprintf(out, "header = \"webhook-signature: v1,%s\"\n", (const char *)text);
}

void
webhook_put_body(
    FILE *out, const struct webhook *w, const char *id, const char *body, uint64_t now_s)
{
    (void)fprintf(out,
                  "header = \"Content-Type: application/json\"\n"
                  "header = \"webhook-id: %s\"\n"
                  "header = \"webhook-timestamp: %llu\"\n",
                  id,
                  (unsigned long long)now_s);
    if (w->key_len > 0) {
        put_signature(out, w, id, body, now_s);
    }
    webhook_put_option(out, "data-raw", body);
}

char *
webhook_request(const struct webhook *webhook, const char *id, const char *body, uint64_t now_s)
{
    char *text = NULL;
    size_t len = 0;
    FILE *out = MUST(open_memstream(&text, &len));

    (void)fputs("silent\nshow-error\ngloboff\noutput = /dev/null\n"
                "write-out = \"%{http_code}\\n\"\n"
                "user-agent = \"hawser/" HAWSER_VERSION "\"\n",
                out);
    webhook_put_option(out, "url", webhook->url);
    webhook_put_body(out, webhook, id, body, now_s);
    REQUIRE(fclose(out) == 0, "there is memory");
    return text;
}

enum webhook_outcome
webhook_judge(const char *line)
{
    const long code = strtol(line, NULL, 10);

    if (code >= 200 && code < 300) {
        return WEBHOOK_DELIVERED;
    }
    return code >= 300 && code < 500 && code != 408 && code != 429 ? WEBHOOK_REFUSED
                                                                   : WEBHOOK_FAILED;
}
