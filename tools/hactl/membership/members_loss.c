#include "tools/hactl/membership/members_loss.h"

#include <string.h>

#include "base/system/address.h"

/* What only this member holds: no successor gets it. */
static void
say_kept(const json_t *picture, const char *address, FILE *to)
{
    const json_t *drift = json_object_get(picture, "drift");

    for (size_t i = 0; i < json_array_size(drift); i++) {
        const json_t *d = json_array_get(drift, i);

        if (picture_bool(d, "is_diverged") && strcmp(picture_text(d, "address"), address) == 0) {
            named_fprintf(
                to,
                "Without %s, you lose the commits that it saved after a failover, which the "
                "current primary does not have: %s. To inspect them first, run: hactl diverged\n",
                picture_text(d, "name"),
                picture_text(d, "what"));
        }
    }
}

struct tally {
    size_t n_copies;
    size_t n_databases; /* with a vote */
    size_t n_votes;
};

static void
add(struct tally *t, bool has_copy, bool votes)
{
    t->n_copies += has_copy;
    t->n_databases += has_copy && votes;
    t->n_votes += votes;
}

static bool
has_database(const json_t *member)
{
    return strcmp(picture_text(member, "kind"), "witness") != 0;
}

/* NULL for an address that has yet to join. */
static const json_t *
member_at(const json_t *picture, const json_t *address)
{
    char normal[64];

    return address_normalise(json_string_value(address), normal) ? picture_member(picture, normal)
                                                                 : NULL;
}

struct outlook {
    struct tally before;
    struct tally listed;
    struct tally working; /* listed members that answer, and new ones, which come first */
};

static struct outlook
foresee(const json_t *picture, const json_t *list)
{
    static const struct {
        const char *key;
        bool has_copy, votes;
    } PARTS[] = {{"databases", true, true}, {"witnesses", false, true}, {"readers", true, false}};
    const json_t *members = json_object_get(picture, "members");
    struct outlook o = {0};

    for (size_t i = 0; i < json_array_size(members); i++) {
        const json_t *m = json_array_get(members, i);

        add(&o.before, has_database(m), !picture_bool(m, "is_reader"));
    }
    for (size_t k = 0; k < sizeof PARTS / sizeof PARTS[0]; k++) {
        const json_t *addresses = json_object_get(list, PARTS[k].key);

        for (size_t i = 0; i < json_array_size(addresses); i++) {
            const json_t *m = member_at(picture, json_array_get(addresses, i));
            const bool has_data = m == NULL || picture_int(m, "timeline") != 0;

            add(&o.listed, PARTS[k].has_copy, PARTS[k].votes);
            if (m == NULL || picture_bool(m, "is_fresh")) {
                add(&o.working, PARTS[k].has_copy && has_data, PARTS[k].votes);
            }
        }
    }
    return o;
}

static bool
is_among(const json_t *picture, const json_t *member, const json_t *list, const char *key)
{
    const json_t *addresses = json_object_get(list, key);

    for (size_t i = 0; i < json_array_size(addresses); i++) {
        if (member_at(picture, json_array_get(addresses, i)) == member) {
            return true;
        }
    }
    return false;
}

static void
say_loss_of_voter(const json_t *picture, const char *name, const struct outlook *o, FILE *to)
{
    if (o->working.n_votes <= o->listed.n_votes / 2) {
        (void)fprintf(to,
                      "Without %s, the cluster has no majority, because only %zu of the %zu other "
                      "voting members respond.\n",
                      name,
                      o->working.n_votes,
                      o->listed.n_votes);
    }
    if (o->working.n_databases < 2) {
        (void)fprintf(to,
                      "Without %s, no standby is left, so failover%s will not be possible.\n",
                      name,
                      strcmp(picture_text(picture, "declaration.sync"), "off") == 0
                          ? ""
                          : " and synchronous replication");
    } else if (o->working.n_votes - 1 <= o->listed.n_votes / 2) {
        (void)fprintf(to,
                      "Without %s, failover will not be possible, because the loss of the primary "
                      "would leave no majority.\n",
                      name);
    }
}

void
members_say_loss(const json_t *picture, const json_t *list, FILE *to)
{
    const json_t *members = json_object_get(picture, "members");
    const struct outlook o = foresee(picture, list);
    const bool has_fewer_voters =
        o.listed.n_votes < o.before.n_votes || o.listed.n_databases < o.before.n_databases;

    for (size_t i = 0; i < json_array_size(members); i++) {
        const json_t *m = json_array_get(members, i);
        const char *name = picture_text(m, "name");

        if (is_among(picture, m, list, "databases") ||
            (!has_database(m) && is_among(picture, m, list, "witnesses"))) {
            continue;
        }
        if (has_database(m) && !is_among(picture, m, list, "readers")) {
            say_kept(picture, picture_text(m, "address"), to);
            if (o.listed.n_copies < o.before.n_copies) {
                (void)fprintf(to,
                              "Without %s, the number of copies of your data drops to %zu.\n",
                              name,
                              o.working.n_copies);
            }
        }
        if (has_fewer_voters && !picture_bool(m, "is_reader")) {
            say_loss_of_voter(picture, name, &o, to);
        }
    }
}
