/*
 * Goal:   every accepted spelling of a value gives the configuration, or the refusal, of the
 *         canonical one: alone, and in every check between two variables.
 * Method: values from the rows of variables.def, respelled by a fixed seed. The whole struct config
 *         and the error's text are compared.
 */
#include <ctype.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/config/config.h"
#include "agent/config/spelling.h"
#include "base/names.h"

#define VALUE_MAX 80

static struct sample {
    const struct config_variable *row;
    char value[VALUE_MAX];
    bool has_spellings;
} samples[512];
static size_t n_samples;

struct outcome {
    int rc;
    struct err err;
    struct config config;
};

static void
add_sample(const struct config_variable *row, const char *value, size_t len, bool has_spellings)
{
    assert_true(n_samples < HA_COUNT_OF(samples) && len <= 60);
    samples[n_samples] = (struct sample){.row = row, .has_spellings = has_spellings};
    memcpy(samples[n_samples++].value, value, len);
}

/* Examples are the other side of checks, such as HA_RESTORE_FROM for HA_RESTORE_TO. A node's name
 * is left out, because it would be looked up. */
static int
collect_samples(void **unused)
{
    size_t n;

    (void)unused;
    for (const struct config_variable *v = config_variables(&n); n > 0; n--, v++) {
        const char *word = v->words != NULL ? v->words : "";

        for (size_t len; (len = names_next(&word)) > 0; word += len) {
            add_sample(v, word, len, true);
        }
        if (v->type >= VARIABLE_NUMBER && v->type <= VARIABLE_INTERVAL) {
            const char *least = v->range != NULL            ? v->range
                                : v->type == VARIABLE_BYTES ? "8MB"
                                                            : "8h";

            add_sample(v, least, strcspn(least, " "), true);
        } else if (v->example != NULL && v->by != NULL && v->to != TO_SCRIPT &&
                   v->type != VARIABLE_CHOICE) {
            add_sample(v, v->example, strlen(v->example), false);
        }
    }
    return 0;
}

static void
respell(const struct sample *sample, char out[VALUE_MAX])
{
    static unsigned short seed[3] = {1, 2, 3};
    const bool is_word = sample->has_spellings && isalpha((unsigned char)sample->value[0]);
    const int n_zeros = sample->has_spellings && !is_word ? 1 + (int)(nrand48(seed) % 3) : 0;

    (void)snprintf(out, VALUE_MAX, "%.*s%.60s", n_zeros, "000", sample->value);
    while (is_word && strcmp(out, sample->value) == 0) {
        for (char *c = out; *c != 0; c++) {
            *c = (char)(nrand48(seed) % 2 == 0 ? toupper((unsigned char)*c) : *c);
        }
    }
}

static void
read_with(const char *name,
          const char *value,
          const char *other,
          const char *other_value,
          struct outcome *out)
{
    const char *const variables[][2] = {
        {"PRIMARY_IP", "192.0.2.11"},
        {"REPLICAS_IP", "192.0.2.12,192.0.2.13"},
        {"NODE_IP", "192.0.2.11"},
        {"POSTGRES_PASSWORD", "kq7-Zm2x-w9"},
        {"HA_CLUSTER_SECRET", "7c1e95b04fd8a3629e0b5d17c4f8a26d"},
        {"HA_PG_USER", geteuid() == 0 ? "nobody" : ""},
        {name, value},
        {other, other_value},
    };
    static char entries[HA_COUNT_OF(variables)][2 * VALUE_MAX]; /* secrets are wiped in place */

    assert_int_equal(clearenv(), 0);
    for (size_t i = 0; i < HA_COUNT_OF(variables); i++) {
        (void)snprintf(entries[i], sizeof entries[i], "%s=%s", variables[i][0], variables[i][1]);
        assert_int_equal(putenv(entries[i]), 0);
    }
    out->err = (struct err){0};
    out->rc = config_from_env(&out->config, NULL, &out->err);
}

/* True if the two values are accepted together. */
static bool
compare_spellings(const struct sample *a, const struct sample *b)
{
    static struct outcome wanted;
    static struct outcome got;
    char typed[2][VALUE_MAX];

    respell(a, typed[0]);
    respell(b, typed[1]);
    assert_string_equal(spelling_canonical(a->row->name, typed[0]), a->value);
    read_with(a->row->name, a->value, b->row->name, b->value, &wanted);
    read_with(a->row->name, typed[0], b->row->name, typed[1], &got);
    if (got.rc != wanted.rc || strcmp(got.err.text, wanted.err.text) != 0 ||
        memcmp(&got.config, &wanted.config, sizeof got.config) != 0) {
        fail_msg("%s=%s with %s=%s differs: \"%s\", \"%s\"",
                 a->row->name,
                 typed[0],
                 b->row->name,
                 typed[1],
                 got.err.text,
                 wanted.err.text);
    }
    return got.rc == HA_OK;
}

static void
each_spelling_alone_is_as_the_canonical_one(void **unused)
{
    size_t n_accepted = 0;

    (void)unused;
    for (size_t i = 0; i < n_samples; i++) {
        n_accepted += compare_spellings(&samples[i], &samples[i]);
    }
    assert_true(n_accepted > n_samples * 9 / 10);
}

static bool
has_function(const struct sample *sample)
{
    return sample->row->then != NULL || sample->row->by != NULL;
}

/* A check between two variables is in a function that one of their rows names. */
static void
each_spelling_beside_another_variable_is_as_the_canonical_one(void **unused)
{
    size_t n_by_result[2] = {0};

    (void)unused;
    for (const struct sample *a = samples; a < samples + n_samples; a++) {
        for (const struct sample *b = samples; b < a && !a->row->is_other; b++) {
            if (a->row != b->row && !b->row->is_other && (a->has_spellings || b->has_spellings) &&
                (has_function(a) || has_function(b))) {
                n_by_result[compare_spellings(a, b)]++;
            }
        }
    }
    assert_true(n_by_result[false] > 0 && n_by_result[true] > n_by_result[false]);
}

static void
words_beside_free_text_are_folded_and_the_text_is_not(void **unused)
{
    static const char *const ROWS[][3] = {
        {"STANDBY_OF", "Archive", "archive"},
        {"HA_RESTORE_TO", "Latest", "latest"},
        {"HA_RESTORE_TO", "00/30000A0", "00/30000A0"},
        {"HA_CLONE_FROM", "Replica", "replica"},
        {"HA_FENCE", "OFF", "off"},
        {"HA_BACKUP_AT", "02:00", "02:00"},
        {"POSTGRES_USER", "On", "On"},
    };

    (void)unused;
    for (size_t i = 0; i < HA_COUNT_OF(ROWS); i++) {
        assert_string_equal(spelling_canonical(ROWS[i][0], ROWS[i][1]), ROWS[i][2]);
    }
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_spelling_alone_is_as_the_canonical_one),
        cmocka_unit_test(each_spelling_beside_another_variable_is_as_the_canonical_one),
        cmocka_unit_test(words_beside_free_text_are_folded_and_the_text_is_not),
    };

    if (getenv("CMOCKA_MESSAGE_OUTPUT") != NULL) { /* the cases clear the environment */
        cmocka_set_message_output(CM_OUTPUT_TAP);
    }
    return cmocka_run_group_tests(tests, collect_samples, NULL);
}
