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

static bool
is_span(const struct config_variable *v)
{
    return v->type == VARIABLE_INTERVAL || strstr(v->name, "_MS") != NULL ||
           strcmp(v->name, "HA_SLOT_TTL") == 0;
}

static void
every_span_takes_the_same_units(void **unused)
{
    static const char *const MINUTE[] = {"60000ms", "60 s", "1m", "0.5min 29.5s 500 msec"};
    static const char *const ROWS[][3] = {
        {"HA_SHORT_LEASE_MS", "500ms", "500"},
        {"HA_LEASE_MS", "1.5s", "1500"},
        {"HA_SLOT_TTL", "1.01min", "60"},
        {"HA_BACKUP_KEEP", "48h", "2d"},
        /* The variable cannot hold these, so they stay as they are, and are refused. */
        {"HA_SLOT_TTL", "500ms", "500ms"},
        {"HA_BACKUP_KEEP", "1m", "1m"},
        {"HA_LEASE_MS", "1.5ms", "1.5ms"},
        {"HA_LEASE_MS", "1M", "1M"},
    };
    size_t n;

    (void)unused;
    for (const struct config_variable *v = config_variables(&n); n > 0; n--, v++) {
        for (size_t i = 0; is_span(v) && i < HA_COUNT_OF(MINUTE); i++) {
            const char *allowed = v->type == VARIABLE_INTERVAL ? "60s 1min"
                                  : v->scale != 0              ? "60"
                                                               : "60000";

            assert_true(names_contain(allowed, spelling_canonical(v->name, MINUTE[i])));
        }
    }
    for (size_t i = 0; i < HA_COUNT_OF(ROWS); i++) {
        assert_string_equal(spelling_canonical(ROWS[i][0], ROWS[i][1]), ROWS[i][2]);
    }
}

static void
a_span_with_a_mistaken_unit_is_used_and_gets_a_warning(void **unused)
{
    static const char *const ROWS[][3] = {
        {"HA_SCRUB_EVERY", "1m", "HA_SCRUB_EVERY=1min (1 minute)"},
        {"HA_BACKUP_FULL_EVERY", "12m", "(12 minutes)"},
        {"HA_SLOT_TTL", "24", "(24 seconds)"},
        {"HA_PAUSE_MS", "5", "(5 milliseconds)"},
        {"HA_WAIT_MS", "30", "(30 milliseconds)"},
        {"HA_WAIT_MS", "1", NULL},
        {"HA_SCRUB_EVERY", "0", NULL},
        {"HA_SCRUB_EVERY", "4w", NULL},
        {"HA_BACKUP_EVERY", "30m", NULL},
        {"HA_BACKUP_WAL_MAX_AGE", "1m", NULL},
    };
    static struct outcome got;

    (void)unused;
    read_with("HA_SYNC", "off", "HA_SYNC", "off", &got);
    const unsigned n_usual = got.config.n_warnings;

    for (size_t i = 0; i < HA_COUNT_OF(ROWS); i++) {
        unsigned n_found = 0;

        read_with(ROWS[i][0], ROWS[i][1], "HA_SYNC", "off", &got);
        assert_int_equal(got.rc, HA_OK);
        assert_int_equal(got.config.n_warnings, n_usual + (ROWS[i][2] != NULL));
        for (unsigned k = 0; k < got.config.n_warnings && ROWS[i][2] != NULL; k++) {
            n_found += strstr(got.config.warnings[k], ROWS[i][2]) != NULL;
        }
        assert_int_equal(n_found, ROWS[i][2] != NULL);
    }
}

/* "5" for five seconds, and "1m" for a month, are the usual mistakes. */
static void
no_span_takes_a_mistaken_unit_silently_and_no_default_gets_a_warning(void **unused)
{
    size_t n;

    (void)unused;
    for (const struct config_variable *v = config_variables(&n); n > 0; n--, v++) {
        const char *mistake = strstr(v->name, "_EVERY") != NULL ? "1m"
                              : v->type == VARIABLE_INTERVAL    ? "5s"
                                                                : "5";
        struct err warnings = {0};
        uint64_t number;

        spelling_warn(v->name, v->fallback, &warnings);
        spelling_warn(v->name, v->example, &warnings);
        assert_string_equal(warnings.text, "");
        spelling_warn(v->name, mistake, &warnings);
        if (is_span(v) && warnings.text[0] == 0 &&
            variable_read(
                v, mistake, &number, (struct variable_field){.size = sizeof number}, NULL, NULL) ==
                HA_OK) {
            fail_msg("%s needs .short_below", v->name);
        }
    }
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_spelling_alone_is_as_the_canonical_one),
        cmocka_unit_test(each_spelling_beside_another_variable_is_as_the_canonical_one),
        cmocka_unit_test(words_beside_free_text_are_folded_and_the_text_is_not),
        cmocka_unit_test(every_span_takes_the_same_units),
        cmocka_unit_test(a_span_with_a_mistaken_unit_is_used_and_gets_a_warning),
        cmocka_unit_test(no_span_takes_a_mistaken_unit_silently_and_no_default_gets_a_warning),
    };

    if (getenv("CMOCKA_MESSAGE_OUTPUT") != NULL) { /* the cases clear the environment */
        cmocka_set_message_output(CM_OUTPUT_TAP);
    }
    return cmocka_run_group_tests(tests, collect_samples, NULL);
}
