/*
 * Goal:   any text is refused or read as certificates; and whatever a gateway asks for, it gets no
 *         certificate of an agent or of a member's address.
 * Method: the bytes are a PEM file; then their first line is a gateway's names, the rest its key.
 */
#include <openssl/x509v3.h>
#include <stdlib.h>
#include <string.h>

#include "tests/unit/fuzz/fuzz.h"
#include "trust/keeper.h"

#define NOW ((time_t)1800000000)
#define MEMBER "192.0.2.1"

static void
read_all(const char *text, size_t len, bool is_issued)
{
    struct trust_material m = {.chain = trust_certs_parse(text, len)};

    m.cert = sk_X509_shift(m.chain);
    if (m.cert != NULL) {
        const bool is_harmless = trust_kind_of(m.cert) == TRUST_GATEWAY &&
                                 X509_check_ip_asc(m.cert, MEMBER, 0) != 1 &&
                                 X509_check_host(m.cert, MEMBER, 0, 0, NULL) != 1;

        REQUIRE(is_harmless || !is_issued, "a gateway passes as no member");
        (void)trust_material_expiry(&m);
    }
    trust_material_free(&m);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    static const struct trust_config config = {.address = MEMBER};
    static const struct trust_secret secrets[2] = {{(const uint8_t *)"secret", 6}};
    static struct trust_keeper keeper;
    char *key = strndup(len > 0 ? (const char *)data : "", len);
    char *names = strsep(&key, "\n");
    char *issued;

    if (keeper.http.cert == NULL) {
        REQUIRE(trust_keeper_open(&keeper, &config, secrets, NOW, NULL) == HA_OK, "there is a CA");
    }
    read_all((const char *)data, len, false);
    if (key != NULL &&
        trust_keeper_issue_gateway(&keeper, key, names, NOW, &issued, NULL) == HA_OK) {
        read_all(issued, strlen(issued), true);
        trust_text_free(issued);
    }
    free(names);
    return 0;
}
