#include "agent/api/membership/api_certificate.h"

#include <string.h>

#include "agent/api/api_answer.h"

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
    char *cert = NULL;
    struct err err = {0};

    if (json_unpack(body, "{s:s,s:s}", "public_key", &public_key, "names", &names) != 0) {
        api_answer_error(
            out,
            400,
            "the request body must be a JSON object with the strings public_key and names");
    } else if (trust_keeper_issue_gateway(keeper, public_key, names, now, &cert, &err) != HA_OK) {
        api_reply(&err, out);
    } else {
        api_answer_json(out, 200, json_pack("{s:s,s:s}", "certificate", cert, "ca", ca));
    }
    trust_text_free(cert);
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
