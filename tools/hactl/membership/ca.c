#include "tools/hactl/membership/ca.h"

#include <openssl/crypto.h>

#include "tools/hactl/common/picture.h"
#include "tools/hactl/output/json.h"
#include "tools/hactl/verbs.h"

static void
print_pem(const struct context *c, const char *key, char *take_pem)
{
    REQUIRE(take_pem != NULL, "there is memory");
    if (c->options.is_json) {
        render_json_new(json_pack("{s:s}", key, take_pem), c->out);
    } else {
        (void)fputs(take_pem, c->out);
    }
    trust_text_free(take_pem);
}

/* For whoever has no secret, to compare with what somebody gets who has one. */
static void
print_fingerprints(const struct trust_material *material, FILE *to)
{
    for (int i = 0; i < sk_X509_num(material->cas); i++) {
        unsigned char digest[EVP_MAX_MD_SIZE];
        char text[3 * EVP_MAX_MD_SIZE];
        unsigned len = 0;

        if (X509_digest(sk_X509_value(material->cas, i), EVP_sha256(), digest, &len) == 1 &&
            OPENSSL_buf2hexstr_ex(text, sizeof text, NULL, digest, len, ':') == 1) {
            named_fprintf(
                to,
                "hactl: could not verify this CA certificate. Before you trust it, compare its "
                "SHA-256 fingerprint with the output of hactl ca on a member: %s\n",
                text);
        }
    }
}

/* During a rotation the agents differ, and a client has to believe all of them. */
bool
ca_collect(const struct answers *answers, struct trust_material *all)
{
    bool is_verified = true;

    for (size_t i = 0; i < answers->n; i++) {
        const struct answer *a = &answers->at[i];

        for (int k = 0; a->status == 200 && k < sk_X509_num(a->cas); k++) {
            const int rc = trust_material_add_ca(all, sk_X509_value(a->cas, k));

            REQUIRE(rc == HA_OK, "there is memory");
            is_verified &= a->is_verified;
        }
    }
    return is_verified;
}

/* What is printed is encoded anew, so it contains nothing but certificates. */
enum exit_status
verb_ca(struct context *c)
{
    struct trust_material all = {0};
    struct answers answers;
    enum exit_status status = EXIT_YES;

    client_ask_all(&c->agents, "/hawser/ca", &answers);
    const bool is_verified = ca_collect(&answers, &all);

    if (all.cas == NULL) {
        status = hactl_unreachable(c, &answers);
    } else {
        print_pem(c, "ca", trust_material_pem(&all, TRUST_PEM_CAS));
    }
    if (!is_verified) {
        print_fingerprints(&all, c->err);
    }
    trust_material_free(&all);
    answers_free(&answers);
    return status;
}

enum exit_status
verb_certificate(struct context *c)
{
    struct err err = {0};
    char *pem = client_issue(c->agents.client, c->options.words[0], &err);

    if (pem == NULL) {
        named_fprintf(c->err, "hactl: %s\n", err.text);
        return EXIT_USAGE;
    }
    print_pem(c, "certificate", pem);
    return EXIT_YES;
}
