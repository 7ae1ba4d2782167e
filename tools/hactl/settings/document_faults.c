#include "tools/hactl/settings/document_faults.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "base/names.h"
#include "base/system/address.h"
#include "tools/hactl/settings/document.h"
#include "tools/hactl/settings/document_text.h"

#define FAULTS_MAX 50 /* each costs a dry run, which the audit records */
#define MORE_FAULTS "there are more errors, which are not shown"

/* What is judged together. */
static const char *const GROUPS[] = {"postgres", "hba", "ident", "role", "database", "tag agent"};

static void
add(json_t *faults, int64_t line, json_t *text)
{
    size_t i = json_array_size(faults);

    while (i > 0 && picture_int(json_array_get(faults, i - 1), "line") > line) {
        i--;
    }
    json_t *fault = json_pack("{s:I, s:o}", "line", (json_int_t)line, "text", text);

    if (i > 0 && json_equal(fault, json_array_get(faults, i - 1))) {
        json_decref(fault);
    } else {
        (void)json_array_insert_new(faults, i, fault);
    }
}

static bool
is_in(const char *group, const json_t *entry)
{
    return names_contain(group, picture_text(entry, "section"));
}

/* Of an entry or a change, to be released. */
static json_t *
key_of(const json_t *entry)
{
    const char *scope = picture_text(entry, "scope");

    return json_sprintf("%s %s %s",
                        picture_text(entry, "section"),
                        scope[0] == 0 ? "all" : scope,
                        picture_text(entry, "name"));
}

/* ---- heads ---- */

struct members {
    struct change *ch;
    struct answers answers;
    const json_t *picture;
    bool is_asked;
};

/* The cause, or NULL. Where no agent tells the members, the request will fail and say why. */
static json_t *
resolve_head(struct members *m, json_t *entry)
{
    const char *scope = picture_text(entry, "scope");
    char address[64];
    bool is_known = false;

    for (size_t i = 0; i < HA_COUNT_OF(GROUPS); i++) {
        is_known |= is_in(GROUPS[i], entry);
    }
    if (!is_known) {
        return json_sprintf("there is no section \"%s\"; there are postgres, hba, ident, role, "
                            "database, tag and agent",
                            picture_text(entry, "section"));
    }
    if (!address_normalise(scope, address)) {
        if (names_contain("all primary standby", scope)) {
            return NULL;
        }
        m->picture = m->is_asked ? m->picture : change_look(m->ch, &m->answers, false);
        m->is_asked = true;
        if (m->picture == NULL) {
            return NULL;
        }
        const json_t *member = picture_member(m->picture, scope);

        if (member == NULL) {
            return json_sprintf(
                "%s: no member has this name%s", scope, picture_member_hint(m->picture, scope));
        }
        (void)snprintf(address, sizeof address, "%s", picture_text(member, "address"));
    }
    (void)json_object_set_new(entry, "scope", json_string(address));
    return NULL;
}

void
document_faults_of_heads(struct change *ch, json_t *page, json_t *faults)
{
    json_t *entries = json_object_get(page, "entries");
    json_t *places = json_object_get(page, "places");
    json_t *seen = json_object();
    struct members members = {.ch = ch};

    for (size_t i = 0; i < json_array_size(entries);) {
        json_t *entry = json_array_get(entries, i);
        json_t *cause = resolve_head(&members, entry);
        json_t *key = key_of(entry);
        const char *where = cause != NULL ? "head" : "line";

        if (cause == NULL && picture_text(entry, "name")[0] != 0 &&
            json_object_get(seen, json_string_value(key)) != NULL) {
            cause = json_string(DOCUMENT_TWICE);
        }
        (void)json_object_set_new(seen, json_string_value(key), json_true());
        json_decref(key);
        if (cause == NULL) {
            i++;
            continue;
        }
        add(faults, picture_int(json_array_get(places, i), where), cause);
        (void)json_array_remove(entries, i);
        (void)json_array_remove(places, i);
    }
    if (members.picture != NULL) {
        answers_free(&members.answers);
    }
    json_decref(seen);
}

/* ---- changes ---- */

struct search {
    struct change *ch;
    int64_t version;
    json_t *lines; /* by the key of an entry */
    json_t *faults;
};

/* The agent's answer if it finds these changes wrong in a dry run, to be released; or NULL. */
static json_t *
ask(struct change *ch, int64_t version, json_t *changes)
{
    json_t *body = json_pack("{s:O, s:b}", "changes", changes, "dry_run", true);
    json_t *answer = NULL;

    if (json_array_size(changes) == 0 || document_ask(ch, version, body, &answer) != EXIT_REFUSED ||
        picture_int(answer, "code") != HA_EINVAL) {
        json_decref(answer);
        answer = NULL;
    }
    json_decref(body);
    return answer;
}

json_t *
document_faults_ask(struct change *ch, int64_t version, json_t *changes)
{
    json_t *answer = ask(ch, version, changes);
    json_t *text = answer == NULL ? NULL : json_string(picture_text(answer, "text"));

    json_decref(answer);
    return text;
}

static bool
is_of_a_name(char c)
{
    return isalnum((unsigned char)c) || c == '_';
}

static bool
is_named(const json_t *refusal, const json_t *change)
{
    const char *text = picture_text(refusal, "text");
    const char *name = picture_text(change, "name");

    for (const char *at = text; name[0] != 0 && (at = strcasestr(at, name)) != NULL; at++) {
        if ((at == text || !is_of_a_name(at[-1])) && !is_of_a_name(at[strlen(name)])) {
            return strcmp(picture_text(change, "op"), "set") == 0;
        }
    }
    return false;
}

/* An agent names an option only by its number, as it may be a password. A plain word is none. */
static json_t *
with_option(const json_t *refusal, const char *options)
{
    const char *text = picture_text(refusal, "text");
    int64_t number = picture_int(refusal, "option");

    for (bool is_in_quotes = false; number > 1 && *options != 0; options++) {
        is_in_quotes ^= *options == '"';
        number -= !is_in_quotes && options[0] == ' ' && options[1] != ' ';
    }
    const int len = (int)strspn(options, "abcdefghijklmnopqrstuvwxyz_-");

    return number == 1 && len > 0 && len <= 20 && strchr("= ", options[len]) != NULL
               ? json_sprintf("%.*s: %s", len, options, text)
               : json_string(text);
}

static void
add_for(const struct search *s, const json_t *change, const json_t *refusal)
{
    json_t *key = key_of(change);

    add(s->faults,
        json_integer_value(json_object_get(s->lines, json_string_value(key))),
        with_option(refusal, picture_text(change, "value")));
    json_decref(key);
}

/* Takes out the changes that the refusal names and that are wrong by themselves; or else the first
 * that it names, which is wrong beside the others. False if it names none. */
static bool
take_culprits(const struct search *s, json_t *changes, const json_t *refusal)
{
    const size_t n = json_array_size(changes);
    size_t first = n;

    for (size_t i = 0; i < json_array_size(changes) && json_array_size(s->faults) < FAULTS_MAX;) {
        json_t *one = json_pack("[O]", json_array_get(changes, i));
        const bool is_suspect = is_named(refusal, json_array_get(one, 0));
        json_t *own = is_suspect ? ask(s->ch, s->version, one) : NULL;

        first = is_suspect && first == n ? i : first;
        if (own != NULL) {
            add_for(s, json_array_get(one, 0), own);
            (void)json_array_remove(changes, i);
        } else {
            i++;
        }
        json_decref(own);
        json_decref(one);
    }
    if (first < n && json_array_size(changes) == n) {
        add_for(s, json_array_get(changes, first), refusal);
        (void)json_array_remove(changes, first);
    }
    return first < n;
}

static void
search_names(const struct search *s, json_t *changes)
{
    bool has_more = true;

    for (json_t *refusal; has_more && (refusal = ask(s->ch, s->version, changes)) != NULL;) {
        if (json_array_size(s->faults) >= FAULTS_MAX) {
            add(s->faults, INT32_MAX, json_string(MORE_FAULTS));
            has_more = false;
        } else if (!take_culprits(s, changes, refusal)) {
            add(s->faults, 0, json_string(picture_text(refusal, "text")));
            has_more = false;
        }
        json_decref(refusal);
    }
}

void
document_faults_of_rules(const json_t *refusal, const json_t *numbers, json_t *faults)
{
    const json_t *wrong = json_object_get(refusal, "faults");

    if (wrong == NULL) {
        const bool is_older =
            json_object_get(refusal, "reason") == NULL && picture_int(refusal, "code") == HA_EINVAL;

        add(faults,
            0,
            json_sprintf(
                "%s%s",
                picture_text(refusal, "text"),
                is_older
                    ? " (this agent does not count blank lines and comments in its line numbers)"
                    : ""));
    }
    for (size_t i = 0; i < json_array_size(wrong); i++) {
        const json_t *fault = json_array_get(wrong, i);
        const char *cause = picture_text(fault, "text");

        add(faults,
            json_integer_value(json_array_get(numbers, (size_t)picture_int(fault, "line") - 1)),
            json_string(cause[0] != 0 ? cause : "this rule is also invalid"));
    }
    if (picture_int(refusal, "fault_count") > (int64_t)json_array_size(wrong)) {
        add(faults, INT32_MAX, json_string(MORE_FAULTS));
    }
}

static void
search_rules(const struct search *s, json_t *changes, const json_t *numbers)
{
    json_t *refusal = ask(s->ch, s->version, changes);

    if (refusal != NULL) {
        document_faults_of_rules(refusal, numbers, s->faults);
    }
    json_decref(refusal);
}

void
document_faults_of_changes(
    struct change *ch, int64_t version, const json_t *page, const json_t *changes, json_t *faults)
{
    const json_t *entries = json_object_get(page, "entries");
    const struct search s = {ch, version, json_object(), faults};

    for (size_t g = 0; g < HA_COUNT_OF(GROUPS); g++) {
        json_t *numbers = json_array();
        json_t *some = json_array();

        for (size_t i = 0; i < json_array_size(entries); i++) {
            if (is_in(GROUPS[g], json_array_get(entries, i))) {
                const json_t *place = json_array_get(json_object_get(page, "places"), i);
                json_t *key = key_of(json_array_get(entries, i));

                (void)json_array_append(numbers, json_object_get(place, "line"));
                (void)json_object_set(
                    s.lines, json_string_value(key), json_object_get(place, "line"));
                json_decref(key);
            }
        }
        for (size_t i = 0; i < json_array_size(changes); i++) {
            if (is_in(GROUPS[g], json_array_get(changes, i))) {
                (void)json_array_append(some, json_array_get(changes, i));
            }
        }
        if (document_is_of_lines(GROUPS[g])) {
            search_rules(&s, some, numbers);
        } else {
            search_names(&s, some);
        }
        json_decref(some);
        json_decref(numbers);
    }
    json_decref(s.lines);
}

enum exit_status
document_faults_refuse(struct change *ch, const char *path, const json_t *faults)
{
    char *said = NULL;
    size_t len = 0;
    FILE *to = MUST(open_memstream(&said, &len));

    for (size_t i = 0; i < json_array_size(faults); i++) {
        const int64_t line = picture_int(json_array_get(faults, i), "line");
        const char *text = picture_text(json_array_get(faults, i), "text");

        (void)fprintf(to, "%s%s: ", i == 0 ? "" : "\n  ", path);
        if (line > 0 && line < INT32_MAX) {
            (void)fprintf(to, "line %lld: ", (long long)line);
        }
        (void)fputs(text, to);
    }
    REQUIRE(fclose(to) == 0, "there is memory");
    const enum exit_status status = document_refuse(ch, said);

    free(said);
    return status;
}
