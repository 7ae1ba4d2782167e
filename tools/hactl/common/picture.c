#include "tools/hactl/common/picture.h"

#include <stdlib.h>
#include <string.h>

#include "tools/hactl/common/nearest.h"

static const json_t *
find(const json_t *json, const char *path)
{
    while (json != NULL && path[0] != 0) {
        char key[64];
        const size_t len = strcspn(path, ".");

        (void)snprintf(key, sizeof key, "%.*s", (int)len, path);
        json = json_object_get(json, key);
        path += len + (path[len] == '.');
    }
    return json;
}

const char *
picture_text(const json_t *json, const char *path)
{
    const char *text = json_string_value(find(json, path));

    return text == NULL ? "" : text;
}

int64_t
picture_int(const json_t *json, const char *path)
{
    return json_integer_value(find(json, path));
}

bool
picture_bool(const json_t *json, const char *path)
{
    return json_is_true(find(json, path));
}

const char *
picture_word(const json_t *json, const char *path)
{
    const json_t *value = find(json, path);

    return json_is_string(value) ? json_string_value(value) : json_is_null(value) ? "" : "?";
}

const char *
picture_number(const json_t *json, const char *path)
{
    static char texts[8][24];
    static size_t next = 0;
    const json_t *value = find(json, path);
    char *text = texts[next++ % HA_COUNT_OF(texts)];

    if (!json_is_integer(value)) {
        return "?";
    }
    (void)snprintf(text, sizeof texts[0], "%lld", (long long)json_integer_value(value));
    return text;
}

/* Without one of these, "no primary" or "all is well" would be a guess. Whether clients are let in
 * is said of a leader alone. */
const char *
picture_lacks(const json_t *json)
{
    static const char *const keys[] = {"reign.reign", "members", "leader", "sync.is_closed"};
    const size_t n = HA_COUNT_OF(keys) - (json_is_null(find(json, "leader")) ? 1 : 0);

    for (size_t i = 0; i < n; i++) {
        if (find(json, keys[i]) == NULL) {
            return keys[i];
        }
    }
    return NULL;
}

bool
picture_is_unwatched(const json_t *member)
{
    return json_is_false(json_object_get(member, "is_watched"));
}

static size_t
count_unwatched(const json_t *picture)
{
    const json_t *members = json_object_get(picture, "members");
    size_t n = 0;

    for (size_t i = 0; i < json_array_size(members); i++) {
        n += picture_is_unwatched(json_array_get(members, i));
    }
    return n;
}

/* How much a picture is worth; the first figure that differs decides. */
static bool
is_better(const json_t *a, const json_t *b)
{
    static const char *const figures[] = {"reign.reign", "declaration.generation"};
    const bool has_a =
        picture_text(a, "leader")[0] != 0 || picture_text(a, "site.standby_leader")[0] != 0;
    const bool has_b =
        picture_text(b, "leader")[0] != 0 || picture_text(b, "site.standby_leader")[0] != 0;

    if (picture_int(a, figures[0]) != picture_int(b, figures[0])) {
        return picture_int(a, figures[0]) > picture_int(b, figures[0]);
    }
    if (has_a != has_b) {
        return has_a;
    }
    if (picture_int(a, figures[1]) != picture_int(b, figures[1])) {
        return picture_int(a, figures[1]) > picture_int(b, figures[1]);
    }
    /* A removed agent that still runs hears the primary, and no longer gets the log. */
    if (picture_int(a, "members_generation") != picture_int(b, "members_generation")) {
        return picture_int(a, "members_generation") > picture_int(b, "members_generation");
    }
    if ((picture_text(a, "raft.leader")[0] == 0) != (picture_text(b, "raft.leader")[0] == 0)) {
        return picture_text(a, "raft.leader")[0] != 0;
    }
    if (count_unwatched(a) != count_unwatched(b)) {
        return count_unwatched(a) < count_unwatched(b);
    }
    return picture_bool(a, "raft.is_ready") && !picture_bool(b, "raft.is_ready");
}

static bool
is_picture(const struct answer *answer)
{
    return answer->status == 200 && picture_lacks(answer->json) == NULL;
}

static bool
has_double_of(const json_t *drift, const char *address)
{
    for (size_t i = 0; i < json_array_size(drift); i++) {
        const json_t *d = json_array_get(drift, i);

        if (picture_bool(d, "is_double") && strcmp(picture_text(d, "address"), address) == 0) {
            return true;
        }
    }
    return false;
}

static bool
has_equal(const json_t *list, const json_t *wanted)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        if (json_equal(json_array_get(list, i), wanted)) {
            return true;
        }
    }
    return false;
}

/* Who has a double does not hear of it: the others tell. Only a member itself knows its outlook. */
static void
add_others_warnings(json_t *best, const struct answers *answers)
{
    json_t *drift = json_object_get(best, "drift");

    for (size_t i = 0; i < answers->n; i++) {
        const json_t *list = json_object_get(answers->at[i].json, "drift");

        for (size_t k = 0; k < json_array_size(list); k++) {
            json_t *d = json_array_get(list, k);

            if ((picture_bool(d, "is_double") &&
                 !has_double_of(drift, picture_text(d, "address"))) ||
                (picture_bool(d, "is_local") && !has_equal(drift, d))) {
                (void)json_array_append(drift, d);
            }
        }
    }
}

/* Each agent says which version of the declared settings it has, also one that is cut off. */
static void
add_document_versions(json_t *best, const struct answers *answers)
{
    const json_t *members = json_object_get(best, "members");
    long long newest = 0;

    for (size_t i = 0; i < answers->n; i++) {
        const long long version = picture_int(answers->at[i].json, "document_version");

        newest = version > newest ? version : newest;
    }
    for (size_t i = 0; newest > 0 && i < answers->n * json_array_size(members); i++) {
        const json_t *said = answers->at[i % answers->n].json;
        const long long version = picture_int(said, "document_version");
        json_t *m = json_array_get(members, i / answers->n);

        if (!is_picture(&answers->at[i % answers->n]) ||
            json_object_get(m, "document_version") != NULL ||
            strcmp(picture_text(said, "agent.address"), picture_text(m, "address")) != 0) {
            continue;
        }
        (void)json_object_set_new(m, "document_version", json_integer(version));
        if (version < newest && picture_text(said, "cluster_id")[0] != 0) {
            /* clang-format off */
            (void)json_array_append_new(json_object_get(best, "drift"), json_pack("{s:s, s:s, s:s, s:o, s:s}",
                "code", "document_behind",
                "address", picture_text(m, "address"), "name", picture_text(m, "name"), "what",
                json_sprintf("it has version %lld of the cluster's settings, but the latest "
                             "version is %lld", version, newest),
                "do", named_text("The member should catch up automatically. If it does not, run `hactl explain NODE` to see why.")));
            /* clang-format on */
        }
    }
}

/* Only the member that restores a backup knows of it, and so what to advise. */
static void
add_restore(json_t *best, const struct answers *answers)
{
    for (size_t i = 0; i < answers->n; i++) {
        json_t *restore = json_object_get(answers->at[i].json, "restore");

        if (restore != NULL && answers->at[i].json != best) {
            (void)json_object_set(best, "restore", restore);
            if (strcmp(picture_text(best, "advice.code"), "no_primary") == 0) {
                (void)json_object_set(
                    best, "advice", json_object_get(answers->at[i].json, "advice"));
            }
        }
    }
}

const json_t *
picture_best(const struct answers *answers)
{
    json_t *best = NULL;

    for (size_t i = 0; i < answers->n; i++) {
        const struct answer *a = &answers->at[i];

        if (is_picture(a) && (best == NULL || is_better(a->json, best))) {
            best = a->json;
        }
    }
    add_others_warnings(best, answers);
    add_document_versions(best, answers);
    add_restore(best, answers);
    return best;
}

const json_t *
picture_governor(const struct answers *answers)
{
    const json_t *found = NULL;

    for (size_t i = 0; i < answers->n; i++) {
        const json_t *json = answers->at[i].json;

        if (is_picture(&answers->at[i]) && picture_bool(json, "governor.is_here") &&
            (found == NULL || picture_int(json, "raft.term") > picture_int(found, "raft.term"))) {
            found = json;
        }
    }
    return found;
}

void
picture_reason(const struct answers *answers, const json_t *best, char *out, size_t size)
{
    const json_t *governor = picture_governor(answers);
    const char *why = picture_text(governor, "governor.why");
    int64_t rule = picture_int(governor, "governor.rule");

    if (why[0] == 0) { /* nobody who could appoint was heard */
        const json_t *self = picture_member(best, picture_text(best, "agent.address"));

        why = picture_text(self, "why");
        rule = picture_int(self, "rule");
        if (picture_text(best, "raft.leader")[0] == 0) {
            (void)snprintf(out,
                           size,
                           "no majority of the members is reachable%s%s",
                           why[0] == 0 ? "" : "; ",
                           why);
            return;
        }
    }
    (void)snprintf(out,
                   size,
                   rule == 0 ? "%s" : "%s (rule %lld)",
                   why[0] == 0 ? "no reason reported" : why,
                   (long long)rule);
}

const char *
picture_leader(const json_t *picture)
{
    return picture_bool(picture, "sync.is_closed") ? "" : picture_text(picture, "leader");
}

const char *
picture_head(const json_t *picture)
{
    const char *standby_leader = picture_text(picture, "site.standby_leader");

    return standby_leader[0] != 0 ? standby_leader : picture_leader(picture);
}

const json_t *
picture_member(const json_t *picture, const char *who)
{
    const json_t *members = json_object_get(picture, "members");

    for (size_t i = 0; i < json_array_size(members); i++) {
        const json_t *m = json_array_get(members, i);

        if (strcmp(picture_text(m, "address"), who) == 0 ||
            strcmp(picture_text(m, "name"), who) == 0) {
            return m;
        }
    }
    return NULL;
}

const char *
picture_member_hint(const json_t *picture, const char *who)
{
    const json_t *members = json_object_get(picture, "members");
    struct nearest nearest = {.typed = who};

    for (size_t i = 0; i < json_array_size(members); i++) {
        nearest_offer(&nearest, picture_text(json_array_get(members, i), "name"));
    }
    return nearest_hint(&nearest, "");
}

uint64_t
picture_lsn_bytes(const char *text)
{
    char *end = NULL;
    const unsigned long long high = strtoull(text, &end, 16);

    if (end == text || *end != '/') {
        return 0;
    }
    return (uint64_t)(high << 32 | strtoull(end + 1, NULL, 16));
}

const json_t *
picture_standby_to_read(const json_t *picture)
{
    const json_t *members = json_object_get(picture, "members");
    const json_t *best = NULL;
    uint64_t best_lsn = 0;

    for (size_t i = 0; i < json_array_size(members); i++) {
        const json_t *m = json_array_get(members, i);
        const uint64_t lsn = picture_lsn_bytes(picture_text(m, "lsn"));

        if (strcmp(picture_text(m, "role"), "replica") == 0 &&
            strcmp(picture_text(m, "state"), "streaming") == 0 &&
            !picture_bool(m, "is_nofailover") && (best == NULL || lsn > best_lsn)) {
            best = m;
            best_lsn = lsn;
        }
    }
    return best;
}

json_t *
picture_primary_agent(const struct answers *answers)
{
    const char *leader = picture_leader(picture_best(answers));

    for (size_t i = 0; i < answers->n && leader[0] != 0; i++) {
        if (strcmp(picture_text(answers->at[i].json, "agent.address"), leader) == 0) {
            return json_object_get(answers->at[i].json, "agent");
        }
    }
    return NULL;
}

const char *
picture_command(const json_t *o, const char *key)
{
    char shown[64];

    (void)snprintf(shown, sizeof shown, "shown_%s", key);
    return picture_text(o, json_object_get(o, shown) != NULL ? shown : key);
}
