#include "tools/hactl/settings/settings_import.h"

#include <stdlib.h>
#include <string.h>

#include "base/names.h"
#include "base/quote.h"
#include "store/document/document.h"
#include "tools/hactl/common/printable.h"
#include "tools/hactl/settings/document.h"
#include "tools/hactl/settings/document_faults.h"
#include "tools/hactl/settings/document_text.h"
#include "tools/hactl/settings/import_file.h"
#include "tools/hactl/settings/import_rules.h"
#include "tools/hactl/settings/import_stock.h"
#include "tools/hactl/settings/patroni_file.h"
#include "tools/hactl/settings/settings_restart.h"

#define LIBRARIES_MAX 64

struct import {
    struct change *ch;
    struct patroni_file file;
    enum import_format format;
    json_t *page; /* the document before */
    json_t *changes;
    json_t *warnings;
};

static void
warn(const struct import *im, bool is_due, const char *text)
{
    if (is_due) {
        (void)json_array_append_new(im->warnings, json_string(text));
    }
}

/* Why an agent refuses the changes, or NULL. It takes their reference. */
static json_t *
refusal_of(const struct import *im, json_t *changes)
{
    json_t *refusal = document_faults_ask(im->ch, DOCUMENT_ANY_VERSION, changes);

    json_decref(changes);
    return refusal;
}

/* One library that the image lacks does not cost the others. Each is tried behind those before it,
 * which it may need. */
static void
sift_libraries(const struct import *im, const char *setting)
{
    json_t *change = json_object_get(im->file.settings, setting);
    json_t *all = json_string(picture_text(change, "value"));
    json_t *kept = NULL;
    const char *at = json_string_value(all);

    for (size_t len, n = 0; (len = names_next(&at)) > 0; at += len) {
        len = ++n < LIBRARIES_MAX ? len : strlen(at);
        json_t *more = kept == NULL
                           ? json_stringn(at, len)
                           : json_sprintf("%s,%.*s", json_string_value(kept), (int)len, at);
        json_t *key = json_sprintf("%.*s in %s", (int)len, at, setting);

        (void)json_object_set_new(change, "value", more);
        json_t *refusal = refusal_of(im, json_pack("[O]", change));

        if (refusal != NULL) {
            (void)json_object_set_new(im->file.left_out, json_string_value(key), refusal);
        } else {
            json_decref(kept);
            kept = json_incref(more);
        }
        json_decref(key);
    }
    if (json_object_set_new(change, "value", kept) != 0) {
        (void)json_object_del(im->file.settings, setting);
    }
    json_decref(all);
}

/* The search for faults goes by lines, so each setting gets a number. A fault that names no setting
 * stays, and refuses the whole import. */
static void
sift_settings(const struct import *im)
{
    json_t *page = json_pack("{s:[], s:[]}", "entries", "places");
    json_t *entries = json_object_get(page, "entries");
    json_t *places = json_object_get(page, "places");
    json_t *faults = json_array();
    const char *key;
    bool is_weaker = false;
    json_t *item;
    size_t i;

    json_object_foreach(im->file.settings, key, item)
    {
        (void)json_array_append(entries, item);
        (void)json_array_append_new(
            places, json_pack("{s:i, s:s}", "line", (int)json_array_size(entries), "key", key));
    }
    document_faults_of_changes(im->ch, DOCUMENT_ANY_VERSION, page, entries, faults);
    json_array_foreach(faults, i, item)
    {
        key = picture_text(json_array_get(places, (size_t)picture_int(item, "line") - 1), "key");
        is_weaker |= names_contain("HA_SYNC*",
                                   picture_text(json_object_get(im->file.settings, key), "name"));
        if (json_object_del(im->file.settings, key) == 0) {
            (void)json_object_set(im->file.left_out, key, json_object_get(item, "text"));
        }
    }
    warn(im,
         is_weaker,
         "commits are less protected than on the source, because this cluster cannot use the "
         "source's synchronous replication settings. Add members, and then import the file again");
    json_decref(faults);
    json_decref(page);
}

static void
take_settings(const struct import *im)
{
    const char *key;
    json_t *change;

    if (im->format != IMPORT_STATEMENTS) { /* initdb writes no statements */
        import_stock_sift(im->ch, &im->file);
    }
    sift_libraries(im, "shared_preload_libraries");
    sift_libraries(im, "session_preload_libraries");
    sift_settings(im);
    json_object_foreach(im->file.settings, key, change)
    {
        const char *name = picture_text(change, "name");
        const char *value = picture_text(change, "value");
        const char *cost = patroni_file_cost(name, value);

        (void)json_array_append(im->changes, change);
        if (cost != NULL) {
            (void)json_array_append_new(
                im->warnings,
                json_sprintf(
                    named_format(
                        "%s%s%s=%s: %s. To undo this setting, run: hactl settings unset %s"),
                    strcmp(key, name) != 0 ? key : "",
                    strcmp(key, name) != 0 ? " becomes " : "",
                    name,
                    value,
                    cost,
                    quote_shell(name).text));
        }
    }
}

/* Why the file is not worth a dry run, or NULL. */
static const char *
fault_of(const struct patroni_file *file)
{
    size_t n = json_object_size(file->settings);
    const json_t *lines;
    const char *section;

    json_object_foreach(file->lines, section, lines)
    {
        bool is_list = json_is_array(lines);

        for (size_t i = 0; i < json_array_size(lines); i++, n++) {
            is_list = is_list && json_is_string(json_array_get(lines, i));
        }
        if (!is_list) {
            return "pg_hba and pg_ident must be lists of strings";
        }
    }
    return n == 0 ? "the file has no settings to import, or they are already in effect. Use a "
                    "patroni.yml, the output of patronictl show-config, a postgresql.conf, or "
                    "ALTER SYSTEM statements"
           : n > DOCUMENT_ENTRIES_MAX ? DOCUMENT_TOO_BIG
                                      : NULL;
}

static enum exit_status
read_config(struct import *im, json_t *config)
{
    const struct context *c = im->ch->context;
    struct answers answers;
    const json_t *picture = change_look(im->ch, &answers, false);

    if (picture == NULL) {
        return change_report(im->ch, EXIT_UNREACHABLE, "");
    }
    patroni_file_read(config, json_object_get(picture, "declaration"), &im->file);
    warn(im,
         json_object_get(config, "bootstrap") != NULL,
         "Patroni read bootstrap.dcs only when it created the cluster. To include later changes, "
         "also import the output of patronictl show-config");
    warn(im,
         im->format == IMPORT_PATRONI &&
             strcmp(picture_text(picture, "declaration.failover"), "declared") == 0,
         "Patroni fails over automatically, but this cluster waits for you to choose a new "
         "primary. For automatic failover, set HA_FAILOVER=auto");
    answers_free(&answers);
    const char *fault = fault_of(&im->file);

    if (fault != NULL) {
        named_fprintf(c->err, "hactl: %s: %s\n", c->options.words[1], fault);
    }
    return fault == NULL ? EXIT_YES : EXIT_USAGE;
}

/* Neighbours with one reason share a line. */
static void
print_plan(const struct import *im, const json_t *diff)
{
    const struct context *c = im->ch->context;
    FILE *to = c->options.is_json ? c->err : c->out;
    json_t *left_out = printable_copy(im->file.left_out);
    const char *before = "  ";

    (void)fputs(json_array_size(diff) > 0 ? "Imported:\n" : "", to);
    document_print_diff(diff, "", to);
    (void)fputs(json_object_size(left_out) > 0 ? "Not imported:\n" : "", to);
    for (void *at = json_object_iter(left_out); at != NULL;) {
        const json_t *why = json_object_iter_value(at);

        (void)fprintf(to, "%s%s", before, json_object_iter_key(at));
        at = json_object_iter_next(left_out, at);
        before = ", ";
        if (!json_equal(why, json_object_iter_value(at))) {
            (void)fprintf(c->advice, ": %s\n", json_string_value(why));
            before = "  ";
        }
    }
    (void)fflush(to);
    for (size_t i = 0; i < json_array_size(im->warnings); i++) {
        named_fprintf(
            c->err, "hactl: warning: %s\n", json_string_value(json_array_get(im->warnings, i)));
    }
    json_decref(left_out);
}

static enum exit_status
declare(const struct import *im)
{
    const struct context *c = im->ch->context;
    const int64_t version = picture_int(im->page, "version");
    json_t *body = json_pack("{s:O, s:b}", "changes", im->changes, "dry_run", true);
    json_t *answer = NULL;

    change_restart_clock(im->ch);
    enum exit_status status = document_post(im->ch, version, body, &answer);

    if (status == EXIT_YES) {
        print_plan(im, json_object_get(answer, "diff"));
    }
    if (json_array_size(json_object_get(answer, "diff")) > 0 && !c->options.is_dry_run) {
        const bool is_wanted = change_confirm(im->ch, "Make these changes?");

        json_decref(answer);
        answer = NULL;
        (void)json_object_del(body, "dry_run");
        change_restart_clock(im->ch);
        status = is_wanted ? document_post(im->ch, version, body, &answer) : EXIT_NO;
    }
    if (status == EXIT_YES) {
        (void)json_object_set(answer, "left_out", im->file.left_out);
        (void)json_object_set(answer, "warnings", im->warnings);
        document_report(c, answer, false);
        settings_restart_tell(im->ch, answer);
    }
    json_decref(answer);
    json_decref(body);
    return status;
}

/* The import finds the faults of the file by many dry runs, and each would fail in the same way if
 * the agents refuse hactl's secret. A dry run without changes shows that once. */
static enum exit_status
check_access(struct change *ch)
{
    json_t *body = json_pack("{s:[], s:b}", "changes", "dry_run", true);
    json_t *answer = NULL;
    const enum exit_status status = document_post(ch, DOCUMENT_ANY_VERSION, body, &answer);

    json_decref(answer);
    json_decref(body);
    return status;
}

enum exit_status
settings_import(struct change *ch)
{
    struct import im = {.ch = ch,
                        .file = {json_object(), json_object(), json_object(), PATRONI_NOWHERE},
                        .changes = json_array(),
                        .warnings = json_array()};
    json_t *config = import_file_load(
        ch->context->options.words[1], im.file.left_out, &im.format, ch->context->err);
    enum exit_status status = config == NULL ? EXIT_USAGE : read_config(&im, config);

    status = status == EXIT_YES ? check_access(ch) : status;
    status = status == EXIT_YES ? document_fetch(ch, "/hawser/document", &im.page) : status;
    if (status == EXIT_YES) {
        status = import_rules_take(
            &(struct import_rules){ch, &im.file, im.page, im.changes, im.warnings});
    }
    if (status == EXIT_YES) {
        take_settings(&im);
        status = declare(&im);
    }
    json_decref(im.file.settings);
    json_decref(im.file.lines);
    json_decref(im.file.left_out);
    json_decref(im.page);
    json_decref(im.changes);
    json_decref(im.warnings);
    json_decref(config);
    return status;
}
