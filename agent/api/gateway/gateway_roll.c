#include "agent/api/gateway/gateway_roll.h"

#include <string.h>

#include "agent/api/api_json.h"
#include "base/text.h"

#define AGE_MAX_MS ((int64_t)1 << 40)

static const struct {
    const char *name; /* as HA_GATEWAY has it */
    const char *title;
} KINDS[GATEWAY_KIND_COUNT] = {{"pgpool", "Pgpool-II"}, {"pgbouncer", "PgBouncer"}};

void
gateway_primary_follow(struct gateway_primary *primary, uint64_t reign, struct mono now)
{
    if (reign == 0) {
        primary->since = (struct mono){0};
        return;
    }
    if (reign != primary->reign) {
        primary->earlier_seen_at = primary->seen_at;
    }
    if (reign != primary->reign || primary->since.ms == 0) {
        primary->since = now;
    }
    primary->reign = reign;
    primary->seen_at = now;
}

const char *
gateway_kind_title(enum gateway_kind kind)
{
    return KINDS[kind].title;
}

static void
copy_printable(char *out, size_t size, const char *text)
{
    (void)text_copy(out, size, text);
    text_make_printable(out);
}

/* What a gateway's word and an entry of another agent have in common. */
static bool
read_entry(const json_t *o, struct gateway_entry *g)
{
    const json_int_t n_full = json_integer_value(json_object_get(o, "sessions_full"));
    const json_int_t n_most = json_integer_value(json_object_get(o, "max_connections"));

    g->kind = 0;
    while (g->kind < GATEWAY_KIND_COUNT && strcmp(KINDS[g->kind].name, get_text(o, "kind")) != 0) {
        g->kind++;
    }
    copy_printable(g->name, sizeof g->name, get_text(o, "gateway"));
    copy_printable(g->host, sizeof g->host, get_text(o, "host"));
    copy_printable(g->address, sizeof g->address, get_text(o, "address"));
    copy_printable(g->why, sizeof g->why, get_text(o, "why"));
    copy_printable(g->refused_copies, sizeof g->refused_copies, get_text(o, "refused_copies"));
    g->sessions_full = n_full > 0 && n_full <= UINT16_MAX ? (unsigned)n_full : 0;
    g->max_connections = n_most > 0 && n_most <= UINT16_MAX ? (unsigned)n_most : 0;
    g->reign = (uint64_t)json_integer_value(json_object_get(o, "reign"));
    g->awaits_name = json_is_true(json_object_get(o, "awaits_name"));
    g->has_left = json_is_true(json_object_get(o, "has_left"));
    return g->kind < GATEWAY_KIND_COUNT && g->name[0] != 0;
}

bool
gateway_roll_has_vanished(const struct gateway_entry *g, struct mono now)
{
    return g->has_left || mono_sub(now, g->heard_at) >= GATEWAY_DOUBT_MS;
}

static void
take_out(struct gateway_roll *roll, size_t i)
{
    memmove(&roll->at[i], &roll->at[i + 1], (--roll->n - i) * sizeof roll->at[0]);
}

static struct gateway_entry *
entry_named(struct gateway_roll *roll, const char *name)
{
    for (size_t i = 0; i < roll->n; i++) {
        if (strcmp(roll->at[i].name, name) == 0) {
            return &roll->at[i];
        }
    }
    return NULL;
}

/* Swarm's new task has another name, so only the times tell that it replaces an old one: the old
 * one was last heard before the new one began. A machine's own earlier run is replaced first. */
static const struct gateway_entry *
find_replaced(const struct gateway_roll *roll, const struct gateway_entry *newer, struct mono now)
{
    const struct gateway_entry *found = NULL;

    for (const struct gateway_entry *g = roll->at; g < newer; g++) {
        const bool is_replaced =
            g->has_left || (g->kind == newer->kind && !mono_before(newer->first_at, g->heard_at) &&
                            gateway_roll_has_vanished(g, now));

        if (is_replaced && (found == NULL || strcmp(g->host, newer->host) == 0)) {
            found = g;
        }
    }
    return found;
}

/* The entries are in the order of their first words. One that has vanished itself still takes the
 * place of its predecessor, or each turn of a crash loop would leave one more to be missed. */
static void
take_out_replaced(struct gateway_roll *roll, struct mono now)
{
    for (size_t i = 0; i < roll->n; i++) {
        const struct gateway_entry *old =
            roll->at[i].has_replaced ? NULL : find_replaced(roll, &roll->at[i], now);

        if (old != NULL) {
            roll->at[i--].has_replaced = true;
            take_out(roll, (size_t)(old - roll->at));
        }
    }
}

static void
make_room(struct gateway_roll *roll)
{
    size_t oldest = 0;

    for (size_t i = 1; i < roll->n; i++) {
        oldest = mono_before(roll->at[i].heard_at, roll->at[oldest].heard_at) ? i : oldest;
    }
    if (roll->n == GATEWAY_ROLL_MAX) {
        take_out(roll, oldest);
    }
}

bool
gateway_roll_hear(struct gateway_roll *roll, const json_t *word, struct mono now)
{
    struct gateway_entry said = {.first_at = now, .heard_at = now, .good_at = now};

    if (!read_entry(word, &said)) {
        return false;
    }
    struct gateway_entry *g = entry_named(roll, said.name);

    if (g == NULL) {
        make_room(roll);
        g = &roll->at[roll->n++];
        /* A gateway that has never worked is in doubt at once. */
        said.good_at = said.why[0] == 0 ? now : mono_add(now, -GATEWAY_DOUBT_MS);
    } else {
        said.first_at = g->first_at;
        said.has_replaced = g->has_replaced;
        said.good_at = said.why[0] == 0 ? now : g->good_at;
    }
    if (roll->n > 1 && mono_sub(now, said.good_at) >= GATEWAY_FAILS_MS) {
        said.has_left = false;
    }
    *g = said;
    if (said.has_left && roll->n > 1) {
        take_out(roll, (size_t)(g - roll->at));
    }
    take_out_replaced(roll, now);
    roll->version++;
    return true;
}

size_t
gateway_roll_forget(struct gateway_roll *roll, struct mono now)
{
    const size_t n_before = roll->n;

    for (size_t i = roll->n; i > 0; i--) {
        if (gateway_roll_has_vanished(&roll->at[i - 1], now)) {
            take_out(roll, i - 1);
        }
    }
    roll->version++;
    return n_before - roll->n;
}

enum gateway_way
gateway_roll_way(const struct gateway_entry *g, struct gateway_primary primary, struct mono now)
{
    const int64_t silence_ms = mono_sub(now, g->good_at);

    if (silence_ms >= GATEWAY_FAILS_MS && mono_sub(now, primary.since) >= GATEWAY_FAILS_MS) {
        return GATEWAY_WAY_FAILS;
    }
    /* Applications have waited through the time without a primary already. A pooler answers in
     * that time too, and its word of a failure may never arrive, so the reign has to tell. */
    const bool has_not_followed =
        (g->why[0] != 0 && mono_before(g->good_at, primary.since)) ||
        (g->reign < primary.reign && mono_sub(now, primary.earlier_seen_at) >= GATEWAY_FOLLOWS_MS);

    return g->has_left || g->awaits_name || has_not_followed || silence_ms >= GATEWAY_DOUBT_MS
               ? GATEWAY_WAY_UNKNOWN
               : GATEWAY_WAY_WORKS;
}

const char *
gateway_roll_why(const struct gateway_entry *g, struct mono now)
{
    return g->has_left                         ? "it was stopped"
           : gateway_roll_has_vanished(g, now) ? "it has stopped reporting to the Hawser agents"
           : g->why[0] != 0                    ? g->why
           : g->awaits_name ? "Docker has not registered it under the service's name yet"
                            : "it has not reached the new primary yet";
}

json_t *
gateway_roll_json(const struct gateway_roll *roll, struct mono now)
{
    json_t *list = json_array();

    for (const struct gateway_entry *g = roll->at; g < roll->at + roll->n; g++) {
        json_t *o = json_object();

        put_text(o, "gateway", g->name);
        put_text(o, "host", g->host);
        put_text(o, "kind", KINDS[g->kind].name);
        put_int(o, "first_ms", mono_sub(now, g->first_at));
        put_int(o, "heard_ms", mono_sub(now, g->heard_at));
        put_int(o, "good_ms", mono_sub(now, g->good_at));
        put_u64(o, "reign", g->reign);
        put_int(o, "sessions_full", g->sessions_full);
        put_int(o, "max_connections", g->max_connections);
        put_bool(o, "awaits_name", g->awaits_name);
        put_bool(o, "has_left", g->has_left);
        put_bool(o, "has_replaced", g->has_replaced);
        put_text(o, "why", g->why);
        put_text(o, "refused_copies", g->refused_copies);
        (void)json_array_append_new(list, o);
    }
    return json_pack("{s:I,s:o}", "version", (json_int_t)roll->version, "entries", list);
}

static struct mono
time_of(const json_t *o, const char *key, struct mono now)
{
    const int64_t age_ms = json_integer_value(json_object_get(o, key));

    return mono_add(now, age_ms < 0 ? 0 : age_ms > AGE_MAX_MS ? -AGE_MAX_MS : -age_ms);
}

void
gateway_roll_take(struct gateway_roll *roll, const json_t *said, struct mono now)
{
    const int64_t version = json_integer_value(json_object_get(said, "version"));
    const json_t *list = json_object_get(said, "entries");

    if (version <= roll->version || version > INT64_MAX / 2) {
        return;
    }
    roll->version = version;
    roll->n = 0;
    for (size_t i = 0; i < json_array_size(list) && roll->n < GATEWAY_ROLL_MAX; i++) {
        const json_t *o = json_array_get(list, i);
        struct gateway_entry g = {.first_at = time_of(o, "first_ms", now),
                                  .heard_at = time_of(o, "heard_ms", now),
                                  .good_at = time_of(o, "good_ms", now),
                                  .has_replaced = json_is_true(json_object_get(o, "has_replaced"))};

        if (read_entry(o, &g)) {
            roll->at[roll->n++] = g;
        }
    }
}

json_t *
gateway_roll_status_json(const struct gateway_roll *roll,
                         struct gateway_primary primary,
                         struct mono now)
{
    const char *good =
        primary.since.ms != 0 ? "it routes connections to the primary" : "it is responding";
    json_t *list = json_array();

    for (const struct gateway_entry *g = roll->at; g < roll->at + roll->n; g++) {
        const bool works = gateway_roll_way(g, primary, now) == GATEWAY_WAY_WORKS;
        json_t *o = json_object();

        put_text(o, "host", g->host);
        put_text(o, "kind", KINDS[g->kind].title);
        put_bool(o, "is_serving", works);
        put_text(o, "why", works ? good : gateway_roll_why(g, now));
        (void)json_array_append_new(list, o);
    }
    return list;
}
