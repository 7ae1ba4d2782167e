/*
 * hactl report: the output of several verbs in one text, for a bug report.
 *
 * Strangers will read the text. So it leaves out what quotes the operator's own values: settings,
 * the audit, and the logs of PostgreSQL and of hooks. In the rest, secrets are masked.
 */
#include <stdlib.h>
#include <string.h>
#include <sys/utsname.h>

#include "base/memory.h"
#include "base/require.h"
#include "store/document/document_mask.h"
#include "tools/hactl/common/environment.h"
#include "tools/hactl/output/json.h"
#include "tools/hactl/verbs.h"
#include "trust/secrets/secrets.h"

static const struct section {
    const char *name;
    enum exit_status (*verb)(struct context *context);
    const char *tail;
} SECTIONS[] = {
    {"status", verb_status, NULL},
    {"version", verb_version, NULL},
    {"doctor", verb_doctor, NULL},
    {"explain", verb_explain, NULL},
    {"gateway", verb_gateway, NULL},
    {"history", verb_history, NULL},
    {"log", verb_log, "300"},
};

/* Overwrites each occurrence of the secrets that this process has. */
static void
mask_known(const struct secrets *secrets, char *line)
{
    const size_t len = strlen(line);

    for (size_t purpose = 0; purpose < SECRET_COUNT; purpose++) {
        for (size_t generation = 0; generation < secrets->of[purpose].n; generation++) {
            const struct secret_text *secret = &secrets->of[purpose].generations[generation];

            for (size_t at = 0; at + secret->len <= len; at++) {
                if (memcmp(line + at, secret->bytes, secret->len) == 0) {
                    memset(line + at, '*', secret->len);
                }
            }
        }
    }
}

/* Appends the lines of `text` that may be published, and destroys `text`. */
static void
add_lines(json_t *lines, char *text, const struct secrets *secrets)
{
    char masked[DOCUMENT_SHOWN_MAX];
    char *rest = NULL;

    for (char *line = strtok_r(text, "\n", &rest); line != NULL;
         line = strtok_r(NULL, "\n", &rest)) {
        if (strstr(line, " ev=audit ") == NULL) {
            mask_known(secrets, line);
            document_mask_text(line, masked, sizeof masked);
            (void)json_array_append_new(lines, json_string(masked));
        }
    }
}

/* A verb's errors are part of its section, because a report is wanted when things fail. */
static enum exit_status
add_section(json_t *report,
            const struct context *c,
            const struct section *section,
            const struct secrets *secrets)
{
    struct context inner = *c;
    json_t *lines = json_array();
    char *text = NULL;
    size_t len = 0;

    inner.out = MUST(open_memstream(&text, &len));
    inner.err = inner.out;
    inner.has_color = false;
    inner.last_seen = NULL;
    inner.options.is_json = false;
    inner.options.is_verbose = true;
    inner.options.tail = section->tail;
    const enum exit_status status = section->verb(&inner);

    (void)fclose(inner.out);
    json_decref(inner.last_seen);
    add_lines(lines, text, secrets);
    free(text);
    (void)json_object_set_new(report, section->name, lines);
    return status;
}

static void
print_report(json_t *report, FILE *to)
{
    const char *name;
    json_t *lines;

    json_object_foreach(report, name, lines)
    {
        (void)fprintf(to, "==== %s ====\n", name);
        for (size_t i = 0; i < json_array_size(lines); i++) {
            (void)fprintf(to, "%s\n", json_string_value(json_array_get(lines, i)));
        }
        (void)fputc('\n', to);
    }
}

enum exit_status
verb_report(struct context *c)
{
    static struct secrets secrets;
    struct utsname host = {0};
    struct err err = {0};

    if (environment_all_secrets(&secrets, &err) != HA_OK &&
        environment_secrets(&secrets, &err) != HA_OK) {
        named_fprintf(c->err, "hactl: %s\n", err.text);
        return EXIT_USAGE;
    }
    (void)uname(&host);
    json_t *report = json_pack(
        "{s:[o]}",
        "report",
        json_sprintf(
            UNNAMED("hactl %s on Linux %s, %s"), HAWSER_VERSION, host.release, host.machine));
    const bool is_reached = add_section(report, c, &SECTIONS[0], &secrets) != EXIT_UNREACHABLE;

    for (size_t i = 1; is_reached && i < HA_COUNT_OF(SECTIONS); i++) {
        (void)add_section(report, c, &SECTIONS[i], &secrets);
    }
    secrets_wipe(&secrets);
    if (c->options.is_json) {
        render_json(report, c->out);
    } else {
        print_report(report, c->out);
    }
    json_decref(report);
    return is_reached ? EXIT_YES : EXIT_UNREACHABLE;
}
