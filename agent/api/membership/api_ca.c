#include "agent/api/membership/api_ca.h"

#include <string.h>

#include "agent/api/api_answer.h"
#include "agent/api/api_json.h"

static const struct http_key *
find_key(const struct http_keys *keys, const char *query)
{
    char ids[HTTP_AUTH_KEYS_MAX * HTTP_AUTH_ID_SIZE];
    char *rest = http_query_get(query, "key", ids, sizeof ids) ? ids : NULL;
    const struct http_key *key = NULL;

    while (key == NULL && rest != NULL) {
        key = http_keys_find(keys, strsep(&rest, ","));
    }
    return key;
}

void
api_ca(const struct http_keys *keys,
       struct http_greeting greeting,
       const char *query,
       struct api_answer *out)
{
    const struct http_key *key = find_key(keys, query);
    char nonce[HTTP_AUTH_NONCE_SIZE];
    char proof[HTTP_AUTH_HMAC_SIZE];

    if (key != NULL && (!http_query_get(query, "nonce", nonce, sizeof nonce) ||
                        strspn(nonce, "0123456789abcdef") != sizeof nonce - 1)) {
        api_answer_error(out, 400, "nonce must be 32 lowercase hexadecimal digits");
        return;
    }
    json_t *o = json_object();
    put_text(o, "ca", greeting.ca);
    put_text(o, "to", greeting.to);
    put_int(o, "time", greeting.time_s);
    if (key != NULL) {
        greeting.nonce = nonce;
        http_auth_prove(key, &greeting, proof);
        put_text(o, "key", key->id);
        put_text(o, "proof", proof);
    }
    api_answer_json(out, 200, o);
}
