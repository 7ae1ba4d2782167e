/*
 * hactl tags, and the tags that a deployment takes from the labels of a Swarm's nodes.
 */
#include <stdlib.h>
#include <string.h>

#include "base/label.h"
#include "tools/hactl/common/picture.h"
#include "tools/hactl/membership/members.h"
#include "tools/hactl/output/json.h"
#include "tools/hactl/output/table.h"
#include "tools/hactl/settings/document.h"
#include "tools/hactl/verbs.h"

#define SECTION "tag"

/* ---- hactl tags ---- */

static void
add_rows(struct table *t, const json_t *member)
{
    const json_t *sources = json_object_get(member, "tag_sources");
    const char *name;
    json_t *value;

    json_object_foreach(json_object_get(member, "tags"), name, value)
    {
        const char *source = json_string_value(json_object_get(sources, name));
        char text[100];

        render_tag_value(value, text, sizeof text);
        table_row(t, NULL);
        table_cell(t, 0, "%s", picture_word(member, "name"));
        table_cell(t, 1, "%s", picture_word(member, "address"));
        table_cell(t, 2, "%s", name);
        table_cell(t, 3, "%s", text);
        table_cell(t, 4, "%s", source == NULL ? "?" : source);
    }
}

static void
print_tags(const struct context *c, const json_t *members)
{
    struct table t;
    json_t *by_name = json_object();

    table_init(&t, "Tags");
    table_columns(&t, "Member|Host|Tag|Value|Source");
    for (size_t i = 0; i < json_array_size(members); i++) {
        const json_t *member = json_array_get(members, i);
        json_t *tags = json_object_get(member, "tags");

        add_rows(&t, member);
        (void)json_object_set_new(by_name,
                                  picture_text(member, "name"),
                                  tags == NULL ? json_object() : json_incref(tags));
    }
    if (c->options.is_json) {
        render_json(by_name, c->out);
    } else if (t.n_rows == 0) {
        (void)fputs("no member has a tag\n", c->out);
    } else {
        table_print(&t, c->out);
    }
    table_free(&t);
    json_decref(by_name);
}

/* Just after a change not every agent has it yet. */
static const json_t *
picture_newest(const struct answers *answers)
{
    const json_t *best = picture_best(answers);

    for (size_t i = 0; best != NULL && i < answers->n; i++) {
        const json_t *page = answers->at[i].json;

        if (picture_int(page, "raft.applied") > picture_int(best, "raft.applied")) {
            best = page;
        }
    }
    return best;
}

static enum exit_status
show(struct context *c)
{
    struct answers answers;

    client_ask_all(&c->agents, "/hawser/status", &answers);
    const json_t *picture = picture_newest(&answers);
    const enum exit_status status = picture == NULL ? hactl_unreachable(c, &answers) : EXIT_YES;

    if (picture != NULL) {
        print_tags(c, json_object_get(picture, "members"));
    }
    answers_free(&answers);
    return status;
}

/* ---- set and unset ---- */

/* Without a value, the tag is unset. */
static json_t *
tag_change(const char *address, const char *name, const char *value)
{
    return document_change(value == NULL ? "unset" : "set", SECTION, address, name, value);
}

static enum exit_status
refuse(struct change *ch, const char *word, const char *why)
{
    return change_fail(ch, EXIT_REFUSED, "%.80s: %s", word, why);
}

static enum exit_status
refuse_member(struct change *ch, const json_t *picture, const char *word, const char *who)
{
    char why[160 + COMMAND_NAME_MAX];

    named_snprintf(why,
                   sizeof why,
                   "no member has this name or address; see hactl members%s",
                   picture_member_hint(picture, who));
    return refuse(ch, word, why);
}

/* An address is taken as it is for `unset`: its member may have left. */
static enum exit_status
add_change(struct change *ch, const json_t *picture, const char *word, json_t *changes)
{
    const struct options *o = &ch->context->options;
    const json_t *member = picture_member(picture, o->words[1]);
    const size_t len = strcspn(word, "=");
    const char *value = word[len] == '=' ? word + len + 1 : NULL;
    char name[LABEL_PART_MAX];
    char scope[64];
    char upstream[64];

    (void)snprintf(
        name, sizeof name, "%.*s", (int)(len < sizeof name ? len : sizeof name - 1), word);
    if (member == NULL && (value != NULL || strpbrk(o->words[1], ".:") == NULL)) {
        return refuse_member(ch, picture, o->words[1], o->words[1]);
    }
    const char *source =
        json_string_value(json_object_get(json_object_get(member, "tag_sources"), name));

    if (strncmp(name, LABEL_PREFIX, strlen(LABEL_PREFIX)) == 0 ||
        (value == NULL && source != NULL && strcmp(source, "label") == 0)) {
        return refuse(ch,
                      name,
                      "this tag comes from a Docker node label. Remove the label and deploy again, "
                      "or set the tag to another value");
    }
    if (value == NULL && source != NULL && strcmp(source, "declared") != 0) {
        return refuse(
            ch,
            name,
            named_text("this tag cannot be removed here, because it is derived from another tag or "
                       "from an environment variable. To see its source, run: hactl tags"));
    }
    if (value != NULL && strcmp(name, "upstream") == 0) {
        if (picture_member(picture, value) == NULL) {
            return refuse_member(ch, picture, word, value);
        }
        change_resolve(picture, value, upstream);
        value = upstream;
    }
    change_resolve(picture, o->words[1], scope);
    (void)json_array_append_new(changes, tag_change(scope, name, value));
    return EXIT_YES;
}

static bool
is_well_formed(const struct options *o)
{
    const bool is_set = strcmp(o->words[0], "set") == 0;

    for (int i = 2; i < o->n_words; i++) {
        if ((strchr(o->words[i], '=') != NULL) != is_set || strcspn(o->words[i], "=") == 0) {
            return false;
        }
    }
    return o->n_words >= 3 && (is_set || strcmp(o->words[0], "unset") == 0);
}

enum exit_status
verb_tags(struct context *c)
{
    const struct options *o = &c->options;
    struct answers answers;
    struct change ch;

    if (o->on != NULL || o->role != NULL || (o->n_words > 0 && !is_well_formed(o))) {
        named_fputs("hactl: usage: hactl tags\n"
                    "              hactl tags set NODE NAME=VALUE...\n"
                    "              hactl tags unset NODE NAME...\n",
                    c->err);
        return EXIT_USAGE;
    }
    if (o->n_words == 0) {
        return show(c);
    }
    enum exit_status status = change_init(&ch, c);

    if (status != EXIT_YES) {
        return status;
    }
    const json_t *picture = change_look(&ch, &answers, false);

    if (picture == NULL) {
        return change_report(&ch, EXIT_UNREACHABLE, "");
    }
    json_t *changes = json_array();

    picture = picture_newest(&answers);
    for (int i = 2; i < o->n_words && status == EXIT_YES; i++) {
        status = add_change(&ch, picture, o->words[i], changes);
    }
    answers_free(&answers);
    if (status == EXIT_YES) {
        status = document_send(&ch, DOCUMENT_ANY_VERSION, changes);
    }
    json_decref(changes);
    return status;
}

/* ---- labels ---- */

/* The index of the change that sets the same tag as `entry`, or the size of the list. */
static size_t
find_change(const json_t *changes, const json_t *entry)
{
    size_t i = 0;

    while (i < json_array_size(changes) &&
           (strcmp(picture_text(json_array_get(changes, i), "scope"),
                   picture_text(entry, "scope")) != 0 ||
            strcmp(picture_text(json_array_get(changes, i), "name"), picture_text(entry, "name")) !=
                0)) {
        i++;
    }
    return i;
}

/* Leaves out of `changes` what the document has already, and adds the removal of the rest. */
static void
reduce(json_t *changes, const json_t *entries)
{
    for (size_t i = 0; i < json_array_size(entries); i++) {
        const json_t *entry = json_array_get(entries, i);
        const char *name = picture_text(entry, "name");
        const size_t at = find_change(changes, entry);

        if (strcmp(picture_text(entry, "section"), SECTION) != 0 ||
            strncmp(name, LABEL_PREFIX, strlen(LABEL_PREFIX)) != 0) {
            continue;
        }
        if (at == json_array_size(changes)) {
            (void)json_array_append_new(changes,
                                        tag_change(picture_text(entry, "scope"), name, NULL));
        } else if (strcmp(picture_text(json_array_get(changes, at), "value"),
                          picture_text(entry, "value")) == 0) {
            (void)json_array_remove(changes, at);
        }
    }
}

/* Agents of a version without the document have no tags to remove. */
static bool
has_document(struct change *ch)
{
    struct answers answers;
    bool is_found = false;

    client_ask_all(&ch->context->agents, "/hawser/document", &answers);
    for (size_t i = 0; i < answers.n; i++) {
        is_found = is_found || answers.at[i].status == 200;
    }
    answers_free(&answers);
    return is_found;
}

static enum exit_status
declare_labels(struct change *ch)
{
    const char *text = getenv("HA_NODE_LABELS");
    enum exit_status status = EXIT_YES;
    json_t *page = NULL;
    struct label label;
    struct err err = {0};
    int rc;

    if (text == NULL || text[0] == 0) {
        return EXIT_YES;
    }
    json_t *changes = json_array();

    while ((rc = label_next(&text, &label, &err)) == HA_OK) {
        (void)json_array_append_new(changes, tag_change(label.address, label.name, label.value));
    }
    if (rc != HA_ENOTFOUND) {
        named_fprintf(ch->context->err, "hactl: %s\n", err.text);
        status = EXIT_USAGE;
    } else if (json_array_size(changes) > 0 || has_document(ch)) {
        status = document_fetch(ch, "/hawser/document", &page);
        reduce(changes, json_object_get(page, "entries"));
    }
    if (status == EXIT_YES && json_array_size(changes) > 0) {
        status = document_send(ch, DOCUMENT_ANY_VERSION, changes);
    }
    json_decref(page);
    json_decref(changes);
    return status;
}

/* Labels come before the wait: one that was removed may have kept the primary from taking over. */
/* Declares the primary, and makes the tags that come from labels what HA_NODE_LABELS says, if that
 * is set (base/label.h). */
enum exit_status
verb_declare(struct context *c)
{
    /* A list that is refused must not keep the primary from being declared. */
    const enum exit_status listed = members_declare(c);
    const enum exit_status status =
        listed == EXIT_YES || listed == EXIT_REFUSED ? change_declare(c, declare_labels) : listed;

    return status == EXIT_YES ? listed : status;
}
