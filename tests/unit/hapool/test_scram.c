/*
 * Goal:   both parts of the exchange are those of the RFC, and only the right proof yields a key.
 * Method: the example of RFC 7677, section 3, as it is and with each bit changed.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "tools/hapool/pgpool/access/scram.h"

#define CLIENT_NONCE "rOprNGfwEbeRWgbNEkqO"
#define SERVER_NONCE "%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0"
#define SALT "s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096"
#define FIRST "n=user,r=" CLIENT_NONCE
#define CHALLENGE "r=" CLIENT_NONCE SERVER_NONCE "," SALT
#define LAST "c=biws,r=" CLIENT_NONCE SERVER_NONCE ",p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ="
#define SIGNATURE "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4="
#define BOUND "p=tls-server-end-point,,"

/* What PostgreSQL stores for the example's password. */
static const char VERIFIER[] = "SCRAM-SHA-256$4096:W22ZaJ0SNY7soEsUEjb6gQ==$"
                               "WG5d8oPm3OtcPnkdi4Uo7BkeZkBFzpcXkuLmtbsT4qY=:"
                               "wfPLwcE6nTWhTAmQ7tl2KeoiWGPlZqQxSrmfPwDl2dU=";

static bool
challenge(struct scram *x, const char *mechanism, const char *text, bool has_channel)
{
    const struct scram_offer offer = {SALT, SERVER_NONCE, "abc", has_channel ? 3 : 0};
    char body[256];
    const int n = snprintf(
        body, sizeof body, "%s%c%c%c%c%c%s", mechanism, 0, 0, 0, 0, (int)strlen(text), text);

    return scram_challenge(x, &offer, body, (size_t)n);
}

static void
the_client_says_what_the_rfc_says(void **state)
{
    static const char INITIAL[] = SCRAM_NAME "\0\0\0\0\040n,," FIRST;
    char text[SCRAM_TEXT_MAX];
    struct scram_keys keys;
    struct scram x;

    (void)state;
    assert_int_equal(scram_begin(&x, "user", CLIENT_NONCE, text), sizeof INITIAL - 1);
    assert_memory_equal(text, INITIAL, sizeof INITIAL - 1);
    assert_null(scram_take_challenge(&x, "r=another," SALT));
    assert_string_equal(scram_take_challenge(&x, CHALLENGE), SALT);
    assert_true(scram_derive("pencil", SALT, &keys));
    assert_true(scram_prove(&x, &keys, text));
    assert_string_equal(text, LAST);
    scram_sign(&x, &keys, text);
    assert_string_equal(text, SIGNATURE);
}

static void
the_server_says_what_the_rfc_says_and_recovers_the_key(void **state)
{
    char text[SCRAM_TEXT_MAX];
    struct scram_verifier verifier;
    struct scram_keys derived;
    struct scram_keys keys;
    struct scram x;

    (void)state;
    assert_true(scram_read_verifier(VERIFIER, &verifier));
    assert_string_equal(verifier.salt, SALT);
    assert_true(challenge(&x, SCRAM_NAME, "n,," FIRST, false));
    assert_string_equal(x.challenge, CHALLENGE);
    assert_true(scram_take_proof(&x, LAST, strlen(LAST)));
    assert_true(scram_recover(&x, &verifier, &keys));
    assert_true(scram_derive("pencil", SALT, &derived));
    assert_memory_equal(keys.client, derived.client, SCRAM_KEY);
    scram_sign(&x, &keys, text);
    assert_string_equal(text, SIGNATURE);
}

static void
no_changed_or_shortened_proof_yields_a_key(void **state)
{
    struct scram_verifier verifier;
    struct scram_keys keys;
    struct scram x;

    (void)state;
    assert_true(scram_read_verifier(VERIFIER, &verifier));
    assert_true(challenge(&x, SCRAM_NAME, "n,," FIRST, false));
    for (size_t bit = 0; bit < 8 * strlen(LAST); bit++) {
        char last[] = LAST;

        assert_false(scram_take_proof(&x, last, bit / 8));
        last[bit / 8] = (char)(last[bit / 8] ^ 1 << bit % 8);
        assert_false(scram_take_proof(&x, last, strlen(LAST)) &&
                     scram_recover(&x, &verifier, &keys));
    }
}

static void
the_header_must_fit_the_mechanism_and_the_channel(void **state)
{
    static const struct {
        const char *mechanism;
        const char *text;
        bool has_channel;
        const char *binding; /* NULL = refused */
    } ROWS[] = {
        {SCRAM_NAME, "n,," FIRST, true, "c=biws,"},
        {SCRAM_NAME, "y,," FIRST, false, "c=eSws,"},
        {SCRAM_NAME "-PLUS", BOUND FIRST, true, "c=cD10bHMtc2VydmVyLWVuZC1wb2ludCwsYWJj,"},
        {SCRAM_NAME, "y,," FIRST, true, NULL},
        {SCRAM_NAME, BOUND FIRST, true, NULL},
        {SCRAM_NAME "-PLUS", BOUND FIRST, false, NULL},
        {SCRAM_NAME "-PLUS", "n,," FIRST, true, NULL},
        {SCRAM_NAME "-PLUS", "p=tls-unique,," FIRST, true, NULL},
        {SCRAM_NAME, "n,a=postgres," FIRST, false, NULL},
        {SCRAM_NAME, "n,,m=more," FIRST, false, NULL},
        {SCRAM_NAME, "n,," FIRST "\n", false, NULL},
        {"PLAIN", "n,," FIRST, false, NULL},
    };
    struct scram x;

    (void)state;
    for (size_t i = 0; i < sizeof ROWS / sizeof ROWS[0]; i++) {
        assert_int_equal(challenge(&x, ROWS[i].mechanism, ROWS[i].text, ROWS[i].has_channel),
                         ROWS[i].binding != NULL);
        if (ROWS[i].binding != NULL) {
            assert_memory_equal(x.last, ROWS[i].binding, strlen(ROWS[i].binding));
        }
    }
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_client_says_what_the_rfc_says),
        cmocka_unit_test(the_server_says_what_the_rfc_says_and_recovers_the_key),
        cmocka_unit_test(no_changed_or_shortened_proof_yields_a_key),
        cmocka_unit_test(the_header_must_fit_the_mechanism_and_the_channel),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
