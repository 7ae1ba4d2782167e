/*
 * Goal:   all who have the secret come to one CA; what it issues is good for one purpose, and stays
 *         valid while time passes and the secret is rotated.
 * Method: keepers on a clock of the test's, and OpenSSL's own verification.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>
#include <openssl/err.h>
#include <openssl/x509v3.h>

#include "trust/keeper.h"

#define NOW ((time_t)1800000000)

static const struct trust_secret OLD = {(const uint8_t *)"the old secret", 14};
static const struct trust_secret NEW = {(const uint8_t *)"the new secret", 14};
static const struct trust_secret NONE = {0};

static struct trust_keeper a;
static struct trust_keeper b;

static int
setup(void **state)
{
    const struct trust_config first = {.address = "192.0.2.1", .names = "n1, 198.51.100.1"};
    const struct trust_config second = {.address = "2001:db8::2"};
    const struct trust_secret secrets[2] = {OLD, NONE};

    (void)state;
    assert_int_equal(trust_keeper_open(&a, &first, secrets, NOW, NULL), HA_OK);
    return trust_keeper_open(&b, &second, secrets, NOW, NULL);
}

static int
teardown(void **state)
{
    (void)state;
    trust_keeper_close(&a);
    trust_keeper_close(&b);
    return ERR_peek_error() != 0;
}

static bool
believes(const struct trust_keeper *who, X509 *cert, time_t now, bool is_agent_wanted)
{
    X509_STORE *store = trust_material_store(&who->http);
    X509_STORE_CTX *check = X509_STORE_CTX_new();
    bool is_good;

    assert_int_equal(X509_STORE_CTX_init(check, store, cert, NULL), 1);
    X509_STORE_CTX_set_flags(check, X509_V_FLAG_X509_STRICT | X509_V_FLAG_CHECK_SS_SIGNATURE);
    X509_STORE_CTX_set_time(check, 0, now);
    if (is_agent_wanted) {
        X509_STORE_CTX_set_verify_cb(check, trust_verify_agent);
    }
    is_good = X509_verify_cert(check) == 1;
    X509_STORE_CTX_free(check);
    X509_STORE_free(store);
    return is_good;
}

/* Clients keep this certificate in files: no later version may derive another. */
static void
the_ca_is_the_same_everywhere_and_for_ever(void **state)
{
    uint8_t digest[SHA256_DIGEST_LENGTH];
    char hex[2 * sizeof digest + 1];

    (void)state;
    assert_int_equal(X509_cmp(sk_X509_value(a.http.cas, 0), sk_X509_value(b.http.cas, 0)), 0);
    assert_int_equal(X509_digest(sk_X509_value(a.http.cas, 0), EVP_sha256(), digest, NULL), 1);
    assert_int_equal(OPENSSL_buf2hexstr_ex(hex, sizeof hex, NULL, digest, sizeof digest, 0), 1);
    assert_string_equal(hex, "069C02467021384A7BF94C0A0D7EF061434AE737DF041944FAF0D8FEB73B9486");
}

static void
a_certificate_names_its_member_and_no_other(void **state)
{
    (void)state;
    assert_int_equal(X509_check_ip_asc(a.http.cert, "192.0.2.1", 0), 1);
    assert_int_equal(X509_check_ip_asc(a.http.cert, "198.51.100.1", 0), 1);
    assert_int_equal(X509_check_ip_asc(a.http.cert, "::1", 0), 1);
    assert_int_equal(X509_check_host(a.http.cert, "n1", 0, 0, NULL), 1);
    assert_int_equal(X509_check_ip_asc(a.postgres.cert, "2001:db8::2", 0), 0);
    assert_int_equal(X509_check_ip_asc(b.postgres.cert, "2001:db8::2", 0), 1);
}

static void
a_servers_key_makes_no_agent(void **state)
{
    (void)state;
    assert_int_equal(EVP_PKEY_eq(a.postgres.key, a.http.key), 0);
    assert_true(believes(&b, a.postgres.cert, NOW, false));
    assert_false(believes(&b, a.postgres.cert, NOW, true));
    assert_int_equal(X509_check_purpose(a.postgres.cert, X509_PURPOSE_SSL_CLIENT, 0), 0);
    assert_int_equal(X509_check_ca(a.postgres.cert), 0);
}

static void
certificates_are_renewed_in_time(void **state)
{
    unsigned n_renewals = 0;

    (void)state;
    for (time_t now = NOW; now < NOW + 400 * TRUST_DAY_S; now += TRUST_DAY_S) {
        n_renewals += trust_keeper_refresh(&a, now);
        assert_true(believes(&b, a.http.cert, now - 120, true));
        assert_true(believes(&b, a.postgres.cert, now + TRUST_RENEW_S - 1, false));
        assert_true(trust_keeper_expiry(&a) <= now + TRUST_LIFE_S);
    }
    assert_int_equal(n_renewals, 6);

    /* The clock was wrong, and is set back. */
    assert_false(believes(&b, a.http.cert, NOW, true));
    assert_true(trust_keeper_refresh(&a, NOW));
    assert_true(believes(&b, a.http.cert, NOW, true));
}

static bool
rotate(struct trust_keeper *keeper, const struct trust_secret secrets[2])
{
    assert_int_equal(trust_keeper_set_secrets(keeper, secrets, NULL), HA_OK);
    return trust_keeper_refresh(keeper, NOW);
}

static void
members_believe_each_other_at_each_step_of_a_rotation(void **state)
{
    const struct trust_secret steps[3][2] = {{OLD, NEW}, {NEW, OLD}, {NEW, NONE}};
    X509 *before = X509_dup(a.http.cert);

    (void)state;
    for (size_t i = 0; i < 2 * HA_COUNT_OF(steps); i++) {
        assert_true(rotate(i % 2 == 0 ? &a : &b, steps[i / 2]));
        assert_true(believes(&a, b.http.cert, NOW, true));
        assert_true(believes(&b, a.http.cert, NOW, true));
    }
    assert_false(rotate(&a, steps[2]));
    assert_false(believes(&b, before, NOW, true));
    X509_free(before);
}

static void
a_gateway_gets_nothing_that_reads_as_an_address(void **state)
{
    static const char *const BAD[] = {
        "", "192.0.2.1", "pool,::1", "*.0.2.1", "192.0.2.1.", "0xc0000201", "IP:192.0.2.1", "a\nb"};
    char *key = trust_material_pem(&b.http, TRUST_PEM_PUBLIC_KEY);
    struct trust_material got = {0};
    char *pem;

    (void)state;
    for (size_t i = 0; i < HA_COUNT_OF(BAD); i++) {
        assert_int_equal(trust_keeper_issue_gateway(&a, key, BAD[i], NOW, &pem, NULL), HA_EINVAL);
    }
    assert_int_equal(trust_keeper_issue_gateway(&a, "no key", "pool", NOW, &pem, NULL), HA_EINVAL);
    assert_int_equal(trust_keeper_issue_gateway(&a, key, "pg_pool", NOW, &pem, NULL), HA_OK);
    got.chain = trust_certs_parse(pem, strlen(pem));
    got.cert = sk_X509_shift(got.chain);
    assert_int_equal(X509_check_private_key(got.cert, b.http.key), 1);
    assert_int_equal(X509_check_host(got.cert, "pg_pool", 0, 0, NULL), 1);
    assert_int_equal(X509_check_ip_asc(got.cert, "127.0.0.1", 0), 0);
    assert_true(believes(&b, got.cert, NOW, false));
    assert_false(believes(&b, got.cert, NOW, true));
    trust_material_free(&got);
    trust_text_free(pem);
    trust_text_free(key);
}

/* A file without a name, with those parts of a's material. */
static FILE *
file_of(unsigned parts, char path[TRUST_PATH_MAX])
{
    char *pem = trust_material_pem(&a.http, parts);
    FILE *file = tmpfile();

    assert_true(fputs(pem, file) >= 0 && fflush(file) == 0);
    (void)snprintf(path, TRUST_PATH_MAX, "/proc/self/fd/%d", fileno(file));
    trust_text_free(pem);
    return file;
}

static void
time_alone_makes_a_file_bad(void **state)
{
    const struct trust_secret secrets[2] = {NEW, NONE};
    struct trust_config config = {.address = "192.0.2.1"};
    FILE *files[] = {file_of(TRUST_PEM_CAS, config.ca_file),
                     file_of(TRUST_PEM_CERT, config.cert_file),
                     file_of(TRUST_PEM_KEY, config.key_file)};
    struct err err = {0};
    char *pem;

    (void)state;
    trust_keeper_close(&b);
    assert_int_equal(trust_keeper_open(&b, &config, secrets, NOW - TRUST_BACKDATE_S - 120, &err),
                     HA_EINVAL);
    assert_non_null(strstr(err.text, "or correct the clock"));
    assert_int_equal(trust_keeper_open(&b, &config, secrets, NOW, &err), HA_OK);
    assert_int_equal(sk_X509_num(b.http.cas), 1);
    assert_int_equal(trust_keeper_issue_gateway(&b, "", "pool", NOW, &pem, NULL), HA_EREFUSED);
    assert_false(trust_keeper_refresh(&b, NOW + TRUST_DAY_S));
    assert_string_equal(b.problem, "");
    (void)trust_keeper_refresh(&b, NOW + TRUST_LIFE_S - TRUST_DAY_S);
    assert_non_null(strstr(b.problem, "expires within"));
    (void)trust_keeper_refresh(&b, NOW + TRUST_LIFE_S + 1);
    assert_non_null(strstr(b.problem, "the certificate expired at"));
    assert_int_equal(X509_cmp(b.http.cert, a.http.cert), 0);
    for (size_t i = 0; i < HA_COUNT_OF(files); i++) {
        (void)fclose(files[i]);
    }
}

static void
a_pem_file_may_have_a_byte_order_mark_but_no_nul(void **state)
{
    const struct trust_secret secrets[2] = {NEW, NONE};
    struct trust_config config = {.address = "192.0.2.1"};
    FILE *files[] = {file_of(TRUST_PEM_CAS, config.ca_file),
                     file_of(TRUST_PEM_CERT, config.cert_file),
                     file_of(TRUST_PEM_KEY, config.key_file)};
    char *pem = trust_material_pem(&a.http, TRUST_PEM_CERT);
    struct err err = {0};

    (void)state;
    rewind(files[1]);
    assert_true(fprintf(files[1], "\357\273\277%s\r\n", pem) > 0 && fflush(files[1]) == 0);
    trust_keeper_close(&b);
    assert_int_equal(trust_keeper_open(&b, &config, secrets, NOW, &err), HA_OK);
    assert_true(fputc(0, files[1]) == 0 && fflush(files[1]) == 0);
    trust_keeper_close(&b);
    assert_int_equal(trust_keeper_open(&b, &config, secrets, NOW, &err), HA_EINVAL);
    assert_non_null(strstr(err.text, "UTF-16 or binary data"));
    trust_text_free(pem);
    for (size_t i = 0; i < HA_COUNT_OF(files); i++) {
        (void)fclose(files[i]);
    }
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int
main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(the_ca_is_the_same_everywhere_and_for_ever),
        CASE(a_certificate_names_its_member_and_no_other),
        CASE(a_servers_key_makes_no_agent),
        CASE(certificates_are_renewed_in_time),
        CASE(members_believe_each_other_at_each_step_of_a_rotation),
        CASE(a_gateway_gets_nothing_that_reads_as_an_address),
        CASE(time_alone_makes_a_file_bad),
        CASE(a_pem_file_may_have_a_byte_order_mark_but_no_nul),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
