#include "tools/hactl/settings/document_merge.h"

#include <string.h>

#include "base/label.h"
#include "tools/hactl/settings/document.h"
#include "tools/hactl/settings/document_text.h"

/* Section, scope and name or line as one text, to be released. */
static json_t *
key_of(const json_t *entry)
{
    const char *section = picture_text(entry, "section");

    return json_sprintf("%s\n%s\n%s",
                        section,
                        picture_text(entry, "scope"),
                        picture_text(entry, document_is_of_lines(section) ? "value" : "name"));
}

/* An object with the value of each entry by its key, to be released. */
static json_t *
index_of(const json_t *entries)
{
    json_t *index = json_object();

    for (size_t i = 0; i < json_array_size(entries); i++) {
        const json_t *entry = json_array_get(entries, i);
        json_t *key = key_of(entry);

        (void)json_object_set_new(
            index, json_string_value(key), json_string(picture_text(entry, "value")));
        json_decref(key);
    }
    return index;
}

/* NULL when the index has no entry with that key. */
static const char *
value_in(const json_t *index, const json_t *key)
{
    return json_string_value(json_object_get(index, json_string_value(key)));
}

static bool
is_same_value(const char *a, const char *b)
{
    return a == NULL || b == NULL ? a == b : strcmp(a, b) == 0;
}

static json_t *
change_to(const char *op, const json_t *entry, const char *value)
{
    const char *scope = picture_text(entry, "scope");
    const char *name = picture_text(entry, "name");

    return document_change(op,
                           picture_text(entry, "section"),
                           strcmp(scope, "all") == 0 ? NULL : scope,
                           name[0] == 0 ? NULL : name,
                           value);
}

struct versions {
    const json_t *base;
    const json_t *wanted;
    const json_t *newest;
};

/* Only a deployment changes these, and it would not notice that they are gone. */
static bool
is_label(const json_t *entry)
{
    return strcmp(picture_text(entry, "section"), "tag") == 0 &&
           strncmp(picture_text(entry, "name"), LABEL_PREFIX, strlen(LABEL_PREFIX)) == 0;
}

/* Of the entries with names in `list`, those that are gone from v->wanted, or else the others. */
static int
merge_named(const struct versions *v, const json_t *list, json_t *changes, struct err *err)
{
    json_t *of_base = index_of(v->base);
    json_t *of_wanted = index_of(v->wanted);
    json_t *of_newest = index_of(v->newest);
    int rc = HA_OK;

    for (size_t i = 0; rc == HA_OK && i < json_array_size(list); i++) {
        const json_t *e = json_array_get(list, i);
        json_t *key = key_of(e);
        const char *before = value_in(of_base, key);
        const char *wanted = value_in(of_wanted, key);
        const char *now = value_in(of_newest, key);

        json_decref(key);
        if (document_is_of_lines(picture_text(e, "section")) || is_same_value(before, wanted) ||
            is_label(e) || (wanted == NULL) != (list == v->base)) {
            continue;
        }
        if (!is_same_value(now, before) && !is_same_value(now, wanted)) {
            rc = err_set(err, HA_EEXIST, "%s", picture_text(e, "name"));
        } else {
            (void)json_array_append_new(changes,
                                        change_to(wanted == NULL ? "unset" : "set", e, wanted));
        }
    }
    json_decref(of_base);
    json_decref(of_wanted);
    json_decref(of_newest);
    return rc;
}

static json_t *
lines_of(const json_t *entries, const char *section)
{
    json_t *lines = json_array();

    for (size_t i = 0; i < json_array_size(entries); i++) {
        if (strcmp(picture_text(json_array_get(entries, i), "section"), section) == 0) {
            (void)json_array_append(lines, json_array_get(entries, i));
        }
    }
    return lines;
}

/* An object with the places of each line by its key, the last one first; to be released. */
static json_t *
places_of(const json_t *lines)
{
    json_t *places = json_object();

    for (size_t i = json_array_size(lines); i-- > 0;) {
        json_t *key = key_of(json_array_get(lines, i));
        const char *text = json_string_value(key);

        if (json_object_get(places, text) == NULL) {
            (void)json_object_set_new(places, text, json_array());
        }
        (void)json_array_append_new(json_object_get(places, text), json_integer((json_int_t)i));
        json_decref(key);
    }
    return places;
}

/* How many lines from `from` on stand before that one; SIZE_MAX when it does not come. Places
 * before `from` are forgotten. */
static size_t
distance_to(const json_t *places, size_t from, const json_t *line)
{
    json_t *key = key_of(line);
    json_t *all = json_object_get(places, json_string_value(key));

    json_decref(key);
    for (size_t n = json_array_size(all); n > 0; n--) {
        const size_t place = (size_t)json_integer_value(json_array_get(all, n - 1));

        if (place >= from) {
            return place - from;
        }
        (void)json_array_remove(all, n - 1);
    }
    return SIZE_MAX;
}

/* A line with a masked secret cannot be sent, so the others move around it. */
static bool
is_masked(const json_t *line)
{
    return strstr(picture_text(line, "value"), "********") != NULL;
}

static void
change_lines(const json_t *before, const json_t *after, json_t *changes)
{
    json_t *in_before = places_of(before);
    json_t *in_after = places_of(after);
    size_t i = 0;
    size_t k = 0; /* so many lines are as wanted */

    while (i < json_array_size(before) || k < json_array_size(after)) {
        const json_t *had = json_array_get(before, i);
        const json_t *next = json_array_get(after, k);
        const size_t n_to_add = distance_to(in_after, k, had);
        const bool is_added =
            had == NULL || (n_to_add != SIZE_MAX && !is_masked(next) &&
                            (is_masked(had) || n_to_add <= distance_to(in_before, i, next)));

        if (n_to_add != 0) {
            json_t *change = is_added ? change_to("add", next, picture_text(next, "value"))
                                      : change_to("remove", had, NULL);

            (void)json_object_set_new(change, "line", json_integer((json_int_t)k + 1));
            (void)json_array_append_new(changes, change);
        }
        i += n_to_add == 0 || !is_added;
        k += n_to_add == 0 || is_added;
    }
    json_decref(in_before);
    json_decref(in_after);
}

static int
merge_lines(const struct versions *v, const char *section, json_t *changes, struct err *err)
{
    json_t *before = lines_of(v->base, section);
    json_t *wanted = lines_of(v->wanted, section);
    json_t *now = lines_of(v->newest, section);
    int rc = HA_OK;

    if (json_equal(now, before)) {
        change_lines(before, wanted, changes);
    } else if (!json_equal(wanted, before) && !json_equal(wanted, now)) {
        rc = err_set(err, HA_EEXIST, "the section [%s]", section);
    }
    json_decref(before);
    json_decref(wanted);
    json_decref(now);
    return rc;
}

static int
merge_all(const struct versions *v, json_t *changes, struct err *err)
{
    int rc = merge_named(v, v->base, changes, err); /* removals first: they make room */

    rc = rc == HA_OK ? merge_lines(v, "hba", changes, err) : rc;
    rc = rc == HA_OK ? merge_lines(v, "ident", changes, err) : rc;
    return rc == HA_OK ? merge_named(v, v->wanted, changes, err) : rc;
}

int
document_merge(const json_t *base,
               const json_t *wanted,
               const json_t *newest,
               json_t *changes,
               struct err *err)
{
    const int rc = merge_all(&(struct versions){base, wanted, newest}, changes, err);

    if (rc != HA_OK || json_array_size(changes) > 0) {
        return rc;
    }
    /* An unchanged copy of an old version is meant to bring it back: "no change" would mislead. */
    json_t *undoing = json_array();
    const bool differs =
        merge_all(&(struct versions){newest, wanted, newest}, undoing, err) != HA_OK ||
        json_array_size(undoing) > 0;

    json_decref(undoing);
    return differs ? err_set(err, HA_EEXIST, "the configuration") : HA_OK;
}
