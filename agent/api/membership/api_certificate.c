#include "agent/api/membership/api_certificate.h"

#include <stdio.h>
#include <string.h>

#include "agent/api/api_answer.h"
#include "base/try.h"

/* A gateway that gets only some of its names can still serve the clients that use those. */
static int
issue(const struct trust_keeper *keeper,
      const json_t *body,
      time_t now,
      json_t *answer,
      struct err *err)
{
    const char *names = json_string_value(json_object_get(body, "names"));
    const char *public_key = json_string_value(json_object_get(body, "public_key"));
    char listed[2 * TRUST_NAMES_MAX];
    char allowed[TRUST_NAMES_MAX];
    char refused[TRUST_NAMES_MAX];
    char *cert = NULL;

    TRY(trust_names_check(names, TRUST_GATEWAY, err));
    (void)snprintf(
        listed, sizeof listed, "%s,%s", keeper->config.names, keeper->config.gateway_names);
    trust_names_sift(names, listed, allowed, refused);
    TRY(trust_keeper_issue_gateway(
        keeper, public_key, allowed[0] != '\0' ? allowed : "localhost", now, &cert, err));
    (void)json_object_set_new(answer, "certificate", json_string(cert));
    if (refused[0] != '\0') {
        (void)json_object_set_new(answer, "refused_names", json_string(refused));
    }
    trust_text_free(cert);
    return HA_OK;
}

void
api_certificate(const struct trust_keeper *keeper,
                const struct http_request *request,
                time_t now,
                struct api_answer *out)
{
    json_t *body =
        json_loadb((const char *)request->body, request->body_len, JSON_REJECT_DUPLICATES, NULL);
    char *ca = trust_material_pem(&keeper->http, TRUST_PEM_CAS);
    const char *public_key;
    const char *names;
    json_t *answer = json_pack("{s:s}", "ca", ca);
    struct err err = {0};

    if (json_unpack(body, "{s:s,s:s}", "public_key", &public_key, "names", &names) != 0) {
        api_answer_error(
            out,
            400,
            "the request body must be a JSON object with the strings public_key and names");
    } else if (issue(keeper, body, now, answer, &err) != HA_OK) {
        api_reply(&err, out);
    } else {
        api_answer_json(out, 200, json_incref(answer));
    }
    json_decref(answer);
    trust_text_free(ca);
    json_decref(body);
}

uint32_t
api_certificate_authorities(const struct trust_keeper *keeper)
{
    uint32_t sum = 0;

    for (int i = 0; i < sk_X509_num(keeper->http.cas); i++) {
        uint8_t digest[EVP_MAX_MD_SIZE] = {0};
        uint32_t word;

        (void)X509_pubkey_digest(sk_X509_value(keeper->http.cas, i), EVP_sha256(), digest, NULL);
        memcpy(&word, digest, sizeof word);
        sum = sum * 31 + word;
    }
    return sum;
}
