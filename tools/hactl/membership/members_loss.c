#include "tools/hactl/membership/members_loss.h"

#include <string.h>

void
members_say_kept(const json_t *picture, const char *address, FILE *to)
{
    const json_t *drift = json_object_get(picture, "drift");

    for (size_t i = 0; i < json_array_size(drift); i++) {
        const json_t *d = json_array_get(drift, i);

        if (picture_bool(d, "is_diverged") && strcmp(picture_text(d, "address"), address) == 0) {
            (void)fprintf(to,
                          "Lost with %s: %s. Read them first: hactl diverged\n",
                          picture_text(d, "name"),
                          picture_text(d, "what"));
        }
    }
}

/* Of the declared members that answer, without the one that goes. */
struct rest {
    size_t n_copies;
    size_t n_databases; /* with a vote */
    size_t n_votes;
    size_t n_voters; /* the silent ones too */
};

static bool
has_database(const json_t *member)
{
    return strcmp(picture_text(member, "kind"), "witness") != 0;
}

static struct rest
count_rest(const json_t *picture, const json_t *gone)
{
    const json_t *members = json_object_get(picture, "members");
    struct rest rest = {0};

    for (size_t i = 0; i < json_array_size(members); i++) {
        const json_t *m = json_array_get(members, i);
        const bool votes = !picture_bool(m, "is_reader");
        const bool answers = picture_bool(m, "is_fresh");
        const bool has_copy = answers && has_database(m) && picture_int(m, "timeline") != 0;

        if (m != gone && (!votes || picture_is_listed(picture, m))) {
            rest.n_copies += has_copy;
            rest.n_databases += votes && has_copy;
            rest.n_votes += votes && answers;
            rest.n_voters += votes;
        }
    }
    return rest;
}

void
members_say_loss(const json_t *picture, const char *address, bool stays_as_reader, FILE *to)
{
    const json_t *m = address[0] == 0 ? NULL : picture_member(picture, address);
    const char *name = picture_text(m, "name");
    const struct rest rest = count_rest(picture, m);

    if (m != NULL && has_database(m) && !stays_as_reader) {
        (void)fprintf(
            to, "Lost with %s: a copy of the data; %zu will be left.\n", name, rest.n_copies);
    }
    if (m == NULL || picture_bool(m, "is_reader")) {
        return;
    }
    if (rest.n_databases < 2) {
        (void)fprintf(to,
                      "Lost with %s: the failover%s, because no standby will be left.\n",
                      name,
                      strcmp(picture_text(picture, "declaration.sync"), "off") == 0
                          ? ""
                          : " and synchronous commits");
    } else if (rest.n_votes - 1 <= rest.n_voters / 2) {
        (void)fprintf(to,
                      "Lost with %s: the failover, because without the primary no majority will "
                      "be left.\n",
                      name);
    }
}
