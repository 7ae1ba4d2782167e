/*
 * The table of secrets: what is derived from what, the floor, and reading again.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "trust/secrets/secret_strength.h"
#include "trust/secrets/secrets.h"

#define ONE "7c1e95b04fd8a3629e0b5d17c4f8a26d"
#define TWO "e83a60d5f19c47b2085e3da96c1f74b0"

static struct secrets secrets;
static struct err err;
static char dir[] = "/tmp/hawser-secrets-XXXXXX";

static int
enter_directory(void **state)
{
    (void)state;
    return mkdtemp(dir) == NULL ? -1 : chdir(dir);
}

static int
remove_directory(void **state)
{
    (void)state;
    return rmdir(dir);
}

static int
clear(void **state)
{
    (void)state;
    (void)unlink("key");
    (void)unlink("key.other");
    return clearenv();
}

static void
put(const char *path, const char *text)
{
    FILE *f = fopen(path, "we");

    assert_non_null(f);
    assert_true(fputs(text, f) >= 0);
    assert_int_equal(fclose(f), 0);
}

static int
read_with(const char *name, const char *value, unsigned wanted)
{
    assert_int_equal(setenv(name, value, 1), 0);
    return secrets_read(&secrets, wanted, getenv, &err);
}

static int
judge_with(const char *name, const char *value, unsigned wanted)
{
    assert_int_equal(read_with(name, value, wanted), HA_OK);
    return secrets_judge(&secrets, &err);
}

static unsigned
read_again(int rc)
{
    unsigned changed;

    assert_int_equal(secrets_read_again(&secrets, &changed, &err), rc);
    return changed;
}

/* Agents of earlier versions derive their keys and their CA from the text with its mark. */
static void
a_byte_order_mark_stays_and_the_text_without_it_is_known_too(void **state)
{
    struct secret_text clean;

    (void)state;
    put("key", ONE);
    assert_int_equal(read_with("HA_CLUSTER_SECRET_FILE", "key", SECRETS_ALL), HA_OK);
    assert_int_equal(secrets.of[SECRET_OPERATOR].unmarked.len, 0);
    clean = *secrets_used(&secrets, SECRET_OPERATOR);
    put("key", "\357\273\277" ONE "\r\n");
    (void)read_again(HA_OK);
    assert_string_equal(secrets_used(&secrets, SECRET_CLUSTER)->bytes, "\357\273\277" ONE);
    assert_string_not_equal(secrets_used(&secrets, SECRET_OPERATOR)->bytes, clean.bytes);
    assert_string_equal(secrets.of[SECRET_OPERATOR].unmarked.bytes, clean.bytes);
    assert_int_equal(secrets_rotating(&secrets), 0);
}

static void
derived_secrets_follow_both_generations_and_given_ones_do_not(void **state)
{
    const unsigned derived = SECRETS_ALL & ~(SECRET_BIT(SECRET_SUPERUSER) | SECRET_BIT(SECRET_PCP));
    struct secret_text old;

    (void)state;
    put("key", ONE);
    assert_int_equal(setenv("PCP_PASSWORD", "p" ONE, 1), 0);
    assert_int_equal(read_with("HA_CLUSTER_SECRET_FILE", "key", SECRETS_ALL), HA_OK);
    old = *secrets_used(&secrets, SECRET_POOLER);
    assert_string_not_equal(old.bytes, secrets_used(&secrets, SECRET_OPERATOR)->bytes);
    put("key.other", ONE);
    assert_int_equal(read_again(HA_OK), 0);
    put("key", TWO);
    assert_int_equal(read_again(HA_OK), derived);
    assert_int_equal(secrets_rotating(&secrets), derived);
    assert_string_equal(secrets.of[SECRET_POOLER].generations[SECRET_OTHER].bytes, old.bytes);
    assert_int_equal(unlink("key.other"), 0);
    assert_int_equal(read_again(HA_OK), derived);
    assert_int_equal(secrets_rotating(&secrets), 0);
    assert_null(memmem(&secrets, sizeof secrets, old.bytes, old.len));
}

static void
one_bad_file_changes_nothing(void **state)
{
    (void)state;
    put("key", ONE);
    assert_int_equal(read_with("HA_CLUSTER_SECRET_FILE", "key", SECRETS_ALL), HA_OK);
    put("key", TWO);
    put("key.other", "weak");
    assert_int_equal(read_again(HA_EINVAL), 0);
    assert_non_null(strstr(err.text, "HA_CLUSTER_SECRET_OTHER_FILE=key.other: too weak"));
    assert_string_equal(secrets_used(&secrets, SECRET_CLUSTER)->bytes, ONE);
}

static void
another_user_cannot_add_a_generation(void **state)
{
    const uid_t other = 4242;

    (void)state;
    put("key", ONE);
    put("key.other", TWO);
    if (chown("key.other", other, 0) != 0) {
        skip(); /* only root can */
    }
    assert_int_equal(read_with("HA_CLUSTER_SECRET_FILE", "key", SECRETS_ALL), HA_EINVAL);
    assert_non_null(strstr(err.text, "_OTHER_FILE=key.other: the file belongs to user id 4242"));
    assert_int_equal(chown("key", other, 0), 0);
    assert_int_equal(read_with("HA_CLUSTER_SECRET_FILE", "key", SECRETS_ALL), HA_OK);
}

static void
a_tool_reads_no_more_than_it_needs(void **state)
{
    (void)state;
    assert_int_equal(read_with("HA_CLUSTER_SECRET_FILE", "absent", SECRET_BIT(SECRET_POOLER)),
                     HA_EINVAL);
    assert_int_equal(read_with("HA_POOLER_SECRET", ONE, SECRET_BIT(SECRET_POOLER)), HA_OK);
    assert_int_equal(secrets.of[SECRET_CLUSTER].n, 0);
}

static void
count_faults(void *data, const char *text)
{
    *(unsigned *)data += strstr(text, "too weak") != NULL || strstr(text, ": the same as") != NULL;
}

static unsigned
n_warned_faults(void)
{
    unsigned n = 0;

    secrets_warn(&secrets, count_faults, &n);
    return n;
}

static void
a_weak_or_shared_secret_that_is_in_use_can_be_rotated(void **state)
{
    static const char *const IN_USE[] = {"weak", TWO};

    (void)state;
    assert_int_equal(setenv("HA_CLUSTER_SECRET", TWO, 1), 0);
    for (size_t i = 0; i < HA_COUNT_OF(IN_USE); i++) {
        put("key", IN_USE[i]);
        assert_int_equal(judge_with("HA_POOLER_SECRET_FILE", "key", SECRETS_ALL), HA_EINVAL);
        assert_int_equal(n_warned_faults(), 1);
        put("key.other", "feeble");
        assert_int_equal(read_again(HA_EINVAL), 0);
        put("key.other", ONE);
        assert_int_equal(read_again(HA_OK), SECRET_BIT(SECRET_POOLER));
        put("key", ONE);
        put("key.other", IN_USE[i]);
        assert_int_equal(read_again(HA_OK), SECRET_BIT(SECRET_POOLER));
        assert_int_equal(unlink("key.other"), 0);
        assert_int_equal(read_again(HA_OK), SECRET_BIT(SECRET_POOLER));
        assert_int_equal(n_warned_faults(), 0);
        put("key", IN_USE[i]);
        assert_int_equal(read_again(HA_EINVAL), 0);
    }
}

static void
a_new_value_cannot_be_that_of_a_later_purpose(void **state)
{
    (void)state;
    put("key", ONE);
    assert_int_equal(setenv("HA_POOLER_SECRET", TWO, 1), 0);
    assert_int_equal(judge_with("HA_CLUSTER_SECRET_FILE", "key", SECRETS_ALL), HA_OK);
    put("key.other", TWO);
    assert_int_equal(read_again(HA_EINVAL), 0);
}

static void
count_note(void *data, const char *text)
{
    *(unsigned *)data += strstr(text, "is the same as the superuser's password") != NULL;
}

static void
pcp_may_have_the_superusers_password_and_no_other(void **state)
{
    static const char PASSWORD[] = "qzkvxjwgfbpmh"; /* too weak for a key */
    unsigned n_notes = 0;

    (void)state;
    assert_int_equal(setenv("HA_CLUSTER_SECRET", ONE, 1), 0);
    assert_int_equal(setenv("POSTGRES_PASSWORD", PASSWORD, 1), 0);
    assert_int_equal(judge_with("PCP_PASSWORD", ONE, SECRETS_ALL), HA_EINVAL);
    assert_int_equal(judge_with("PCP_PASSWORD", "hmpbfgwjxvkzq", SECRETS_ALL), HA_EINVAL);
    assert_int_equal(judge_with("PCP_PASSWORD", TWO, SECRETS_ALL), HA_OK);
    secrets_warn(&secrets, count_note, &n_notes);
    assert_int_equal(n_notes, 0);
    assert_int_equal(judge_with("PCP_PASSWORD", PASSWORD, SECRETS_ALL), HA_OK);
    secrets_warn(&secrets, count_note, &n_notes);
    assert_int_equal(n_notes, 1);
    assert_int_equal(judge_with("PCP_PASSWORD", PASSWORD, SECRET_BIT(SECRET_PCP)), HA_OK);
}

static void
length_alone_is_no_strength(void **state)
{
    static const char *const WEAK[] = {
        "",
        "postgres",
        "SuperSecretPassword1",
        "4815162342",
        "abcdefghijklmnopqrstuvwxyz",
        "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa",
        "x7Qx7Qx7Qx7Qx7Qx7Qx7Qx7Qx7Qx7Q"};

    (void)state;
    for (size_t i = 0; i < HA_COUNT_OF(WEAK); i++) {
        assert_in_range(secret_strength_bits(WEAK[i]), 0, 39);
    }
}

/* As `deploy/hawser secrets` makes them. */
static void
random_digits_always_pass(void **state)
{
    unsigned short seed[3] = {1, 2, 3};
    char text[49] = "";

    (void)state;
    for (unsigned n = 0; n < 10000; n++) {
        for (size_t i = 0; i < sizeof text - 1; i++) {
            text[i] = "0123456789abcdef"[nrand48(seed) >> 27];
        }
        assert_true(secret_strength_bits(text) >= 120);
    }
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(
            derived_secrets_follow_both_generations_and_given_ones_do_not, clear, clear),
        cmocka_unit_test_setup_teardown(
            a_byte_order_mark_stays_and_the_text_without_it_is_known_too, clear, clear),
        cmocka_unit_test_teardown(one_bad_file_changes_nothing, clear),
        cmocka_unit_test_teardown(another_user_cannot_add_a_generation, clear),
        cmocka_unit_test_teardown(a_tool_reads_no_more_than_it_needs, clear),
        cmocka_unit_test_teardown(a_weak_or_shared_secret_that_is_in_use_can_be_rotated, clear),
        cmocka_unit_test_teardown(a_new_value_cannot_be_that_of_a_later_purpose, clear),
        cmocka_unit_test_teardown(pcp_may_have_the_superusers_password_and_no_other, clear),
        cmocka_unit_test(length_alone_is_no_strength),
        cmocka_unit_test(random_digits_always_pass),
    };

    if (getenv("CMOCKA_MESSAGE_OUTPUT") != NULL) { /* the cases clear the environment */
        cmocka_set_message_output(CM_OUTPUT_TAP);
    }
    return cmocka_run_group_tests(tests, enter_directory, remove_directory);
}
