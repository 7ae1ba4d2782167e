#include "tools/hactl/settings/settings_edit.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/quote.h"
#include "tools/hactl/common/editor.h"
#include "tools/hactl/settings/document.h"
#include "tools/hactl/settings/document_faults.h"
#include "tools/hactl/settings/document_merge.h"
#include "tools/hactl/settings/document_text.h"
#include "tools/hactl/settings/restored.h"
#include "tools/hactl/settings/settings_restart.h"

#define PAGE "/hawser/document"

static enum exit_status
read_file(const struct context *c, const char *path, json_t **page)
{
    struct err err = {0};
    size_t len = 0;
    char *text = editor_read(path, &len, c->err);
    const int rc = text == NULL ? HA_EIO : document_parse(text, len, page, &err);

    if (text != NULL && rc != HA_OK) {
        named_fprintf(c->err, "hactl: %s: %s\n", path, err.text);
    }
    if (picture_text(*page, "warning")[0] != 0) {
        named_fprintf(c->err, "hactl: warning: %s: %s\n", path, picture_text(*page, "warning"));
    }
    free(text);
    return rc == HA_OK ? EXIT_YES : EXIT_USAGE;
}

static bool
has_section(const json_t *entries, const char *section)
{
    for (size_t i = 0; i < json_array_size(entries); i++) {
        if (strcmp(picture_text(json_array_get(entries, i), "section"), section) == 0) {
            return true;
        }
    }
    return false;
}

/* The author of a text from another cluster has not seen what is declared here, so that stays. Only
 * rules are replaced, because their order counts. */
static void
keep_unnamed(const json_t *entries, json_t *changes)
{
    for (size_t i = json_array_size(changes); i > 0; i--) {
        const json_t *change = json_array_get(changes, i - 1);
        const char *op = picture_text(change, "op");

        if (strcmp(op, "unset") == 0 ||
            (strcmp(op, "remove") == 0 && !has_section(entries, picture_text(change, "section")))) {
            (void)json_array_remove(changes, i - 1);
        }
    }
}

/* Fills `changes` for the newest version, and says which that is. */
static enum exit_status
find_changes(struct change *ch, const json_t *wanted, json_t *changes, int64_t *version)
{
    const json_t *named = json_object_get(wanted, "version");
    json_t *newest = NULL;
    json_t *base = NULL;
    struct err err = {0};
    char path[64];
    enum exit_status status = document_fetch(ch, PAGE, &newest);

    *version = picture_int(newest, "version");
    if (status == EXIT_YES && named != NULL && json_integer_value(named) < *version) {
        (void)snprintf(path, sizeof path, PAGE "?version=%lld", json_integer_value(named));
        status = document_fetch(ch, path, &base);
    }
    if (status == EXIT_YES && named != NULL &&
        document_is_cut_off(wanted, base != NULL ? base : newest)) {
        ch->reason = REASON_INVALID;
        named_snprintf(ch->text,
                       sizeof ch->text,
                       "the file is an incomplete copy of version %lld, because it stops in the "
                       "middle of a line. Nothing was changed. To get the complete text, run: "
                       "hactl settings show %lld",
                       json_integer_value(named),
                       json_integer_value(named));
        status = change_report(ch, EXIT_REFUSED, "");
    }
    if (status == EXIT_YES &&
        document_merge(json_object_get(base != NULL ? base : newest, "entries"),
                       json_object_get(wanted, "entries"),
                       json_object_get(newest, "entries"),
                       changes,
                       &err) != HA_OK) {
        change_note(ch,
                    "%.128s was changed after version %lld, on which your file is based (see hactl "
                    "settings history). To overwrite all current settings with your file, remove "
                    "its first line",
                    err.text,
                    json_integer_value(named));
        status = change_report(ch, EXIT_REFUSED, "");
    }
    if (status == EXIT_YES && json_integer_value(named) > *version) {
        named_fprintf(ch->context->err,
                      "hactl: warning: your file is based on version %lld, which this cluster "
                      "never had, so settings that are not in the file are kept\n",
                      json_integer_value(named));
        keep_unnamed(json_object_get(wanted, "entries"), changes);
    }
    json_decref(newest);
    json_decref(base);
    return status;
}

static bool
is_confirmed(struct change *ch, const json_t *checked)
{
    const struct context *c = ch->context;
    char line[16] = "";

    document_print_diff(json_object_get(checked, "diff"), "", c->options.is_json ? c->err : c->out);
    (void)fflush(c->out);
    if (c->options.is_forced) {
        return true;
    }
    if (picture_text(checked, "warning")[0] != 0) {
        named_fprintf(c->err, "hactl: warning: %s\n", picture_text(checked, "warning"));
    }
    (void)fputs("Make these changes? [y/N] ", c->err);
    if (fgets(line, sizeof line, stdin) == NULL) {
        named_fputs("\nhactl: no confirmation was entered. To skip this question, add --force\n",
                    c->err);
    }
    change_restart_clock(ch);
    return line[0] == 'y' || line[0] == 'Y';
}

/* The dry run, which says all that is wrong with the file. The answer is to be released. */
static enum exit_status
check(struct change *ch, const char *path, json_t *wanted, json_t *body, json_t **answer)
{
    json_t *changes = json_object_get(body, "changes");
    json_t *faults = json_array();
    int64_t version = 0;

    document_faults_of_heads(ch, wanted, faults);
    enum exit_status status = find_changes(ch, wanted, changes, &version);

    status = status == EXIT_YES ? document_ask(ch, version, body, answer) : status;
    if (picture_int(*answer, "code") == HA_EINVAL) {
        document_faults_of_changes(ch, version, wanted, changes, faults);
    }
    if (json_array_size(faults) > 0 && *answer != NULL) {
        ch->reason = REASON_INVALID; /* of the file as a whole, not of the last dry run */
        status = document_faults_refuse(ch, path, faults);
    } else if (status != EXIT_YES && *answer != NULL) {
        status = document_refuse(ch, picture_text(*answer, "text"));
    }
    json_decref(faults);
    return status;
}

/* `is_settled`: the cluster has what the file says. */
static enum exit_status
apply_file(struct change *ch, const char *path, bool *is_settled)
{
    const struct context *c = ch->context;
    json_t *body = json_pack("{s:[], s:b}", "changes", "dry_run", true);
    json_t *wanted = NULL;
    json_t *answer = NULL;
    enum exit_status status = read_file(c, path, &wanted);

    if (status == EXIT_YES) {
        status = check(ch, path, wanted, body, &answer);
    } else if (json_array_size(json_object_get(wanted, "entries")) > 0 && !c->options.is_json) {
        /* The lines that can be read may have faults, too. It is no conflict that some are gone. */
        (void)json_object_del(wanted, "version");
        (void)check(ch, path, wanted, body, &answer);
    }
    const int64_t version = picture_int(body, "version");
    const bool differs = status == EXIT_YES && json_array_size(json_object_get(answer, "diff")) > 0;

    if (differs && !c->options.is_dry_run) {
        const bool is_wanted = is_confirmed(ch, answer);

        json_decref(answer);
        answer = NULL;
        (void)json_object_del(body, "dry_run");
        status = is_wanted ? document_post(ch, version, body, &answer) : EXIT_NO;
    }
    if (status == EXIT_YES) {
        document_report(c, answer, c->options.is_dry_run);
        settings_restart_tell(ch, answer);
    }
    *is_settled = status == EXIT_YES && !(differs && c->options.is_dry_run);
    json_decref(answer);
    json_decref(wanted);
    json_decref(body);
    return status;
}

enum exit_status
settings_apply(struct change *ch)
{
    bool is_settled;
    const enum exit_status status = apply_file(ch, ch->context->options.words[1], &is_settled);

    return status == EXIT_YES && !ch->context->options.is_dry_run ? restored_confirm_rules(ch)
                                                                  : status;
}

enum exit_status
settings_edit(struct change *ch)
{
    FILE *const err = ch->context->err;
    bool is_settled = false;
    char path[EDITOR_PATH_MAX];
    json_t *page;
    enum exit_status status = document_fetch(ch, PAGE, &page);

    if (status != EXIT_YES) {
        return status;
    }
    const bool is_edited = editor_run(page, document_print, ".conf", path, err);

    json_decref(page);
    if (path[0] == 0) {
        return EXIT_USAGE;
    }
    change_restart_clock(ch);
    status = is_edited ? apply_file(ch, path, &is_settled) : EXIT_NO;
    if (is_settled) {
        (void)unlink(path);
    } else {
        named_fprintf(err,
                      "hactl: your edits were saved. To try again, correct the file and run: hactl "
                      "settings apply %s\n",
                      quote_shell(path).text);
    }
    return status;
}
