/*
 * The level of what members write to each other, and the way back from an update:
 * docs/internals/versions.md.
 */
#include <string.h>

#include "tools/hactl/status/render.h"

/* One that has not said its version runs none that is worth naming. */
static const char *
version_of(const json_t *member)
{
    const char *version = picture_text(member, "version");

    return version[0] == 0 ? "of an unknown version" : version;
}

static long long
highest_of(const json_t *members)
{
    long long highest = 0;

    for (size_t i = 0; i < json_array_size(members); i++) {
        const long long level = (long long)picture_int(json_array_get(members, i), "level_highest");

        highest = level > highest ? level : highest;
    }
    return highest;
}

static bool
is_one_version(const json_t *members)
{
    const char *first = "";

    for (size_t i = 0; i < json_array_size(members); i++) {
        const char *version = picture_text(json_array_get(members, i), "version");

        if (first[0] == 0) {
            first = version;
        } else if (version[0] != 0 && strcmp(version, first) != 0) {
            return false;
        }
    }
    return true;
}

/* "n1 (0.1.0), n3 (0.1.0)": who does not speak that level, or does not answer. */
static void
print_missing(const json_t *members, long long level, FILE *to)
{
    const char *comma = "";

    for (size_t i = 0; i < json_array_size(members); i++) {
        const json_t *m = json_array_get(members, i);

        if (picture_int(m, "level_highest") < level || !picture_bool(m, "is_fresh")) {
            (void)fprintf(to, "%s%s (%s)", comma, picture_text(m, "name"), version_of(m));
            comma = ", ";
        }
    }
}

static bool
is_anybody_missing(const json_t *members, long long level)
{
    for (size_t i = 0; i < json_array_size(members); i++) {
        const json_t *m = json_array_get(members, i);

        if (picture_int(m, "level_highest") < level || !picture_bool(m, "is_fresh")) {
            return true;
        }
    }
    return false;
}

void
render_level(const json_t *picture, bool is_whole, FILE *to)
{
    const json_t *members = json_object_get(picture, "members");
    const long long in_force = (long long)picture_int(picture, "level.in_force");
    const bool is_held = strcmp(picture_text(picture, "level.wish"), "held") == 0;
    const long long highest = highest_of(members);

    if (in_force == 0) { /* founding, or an agent of before there were levels */
        if (is_whole) {
            (void)fputs("Level: unknown\n", to);
        }
        return;
    }
    if (!is_whole && is_one_version(members) && highest <= in_force && !is_held) {
        return;
    }
    if (!is_whole && !is_one_version(members)) {
        (void)fputs("Versions: ", to);
        print_missing(members, highest + 1, to); /* which is all of them */
        (void)fputc('\n', to);
    }
    (void)fprintf(to, "Level: %lld", in_force);
    if (highest <= in_force) {
        (void)fprintf(
            to, "%s\n", is_held ? "; a later one is held back (hactl level release)" : "");
        return;
    }
    (void)fputs("; the version before can still be started. ", to);
    if (is_held) {
        (void)fprintf(to, "Level %lld is held back (hactl level release)\n", highest);
    } else if (is_anybody_missing(members, highest)) {
        (void)fprintf(to, "Level %lld waits for ", highest);
        print_missing(members, highest, to);
        (void)fputc('\n', to);
    } else {
        (void)fprintf(to, "Level %lld follows soon (hactl level hold keeps it back)\n", highest);
    }
}

void
render_levels(const json_t *picture, FILE *to)
{
    const json_t *members = json_object_get(picture, "members");

    for (size_t i = 0; i < json_array_size(members); i++) {
        const json_t *m = json_array_get(members, i);
        const long long level = (long long)picture_int(m, "level_highest");

        (void)fprintf(to, "%s (%s): ", picture_text(m, "name"), picture_text(m, "address"));
        if (level == 0) {
            (void)fputs("unknown\n", to);
        } else {
            (void)fprintf(to, "version %s, levels up to %lld\n", version_of(m), level);
        }
    }
}
