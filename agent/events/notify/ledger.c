#include "agent/events/notify/ledger.h"

#include <string.h>

#define JOIN_MS 5000  /* a finding of this age goes along with one that is due */
#define PATIENT_S 600 /* unless it may wait so long: most of those end by themselves */
#define DAY_MS 86400000
/* Ends come one after another, and a finding may return. So ends wait for a calm. */
#define CALM_MS 15000
#define END_LATEST_MS 120000

static const char *
text_of(const json_t *object, const char *key)
{
    const char *text = json_string_value(json_object_get(object, key));

    return text != NULL ? text : "";
}

static int64_t
int_of(const json_t *object, const char *key)
{
    return json_integer_value(json_object_get(object, key));
}

static bool
has(const json_t *object, const char *key)
{
    return json_object_get(object, key) != NULL;
}

static bool
is_among(const json_t *findings, const char *id)
{
    for (size_t i = 0; i < json_array_size(findings); i++) {
        if (strcmp(text_of(json_array_get(findings, i), "id"), id) == 0) {
            return true;
        }
    }
    return false;
}

static bool
is_hidden(const struct ledger_look *look, const json_t *finding)
{
    return !look->wants_consequences && has(finding, "cause");
}

/* A consequence goes along for programs, but no person has read it. */
static const json_t *
told_of(const struct ledger *ledger, const struct ledger_look *look, const json_t *f)
{
    const json_t *told = json_object_get(ledger->told, text_of(f, "id"));

    return is_hidden(look, told) && !is_hidden(look, f) && !has(f, "is_told_once") ? NULL : told;
}

/* True if one of the findings is due. Otherwise those that would only go along are left out. */
static bool
gather_alarms(const struct ledger *ledger, const struct ledger_look *look, json_t *news)
{
    bool is_due = false;

    for (size_t i = 0; i < json_array_size(look->findings); i++) {
        json_t *f = json_array_get(look->findings, i);
        const json_t *told = told_of(ledger, look, f);
        const bool is_uncovered = !look->wants_consequences && has(f, "uncovered_ms");
        const int64_t age_ms = look->now_ms - int_of(f, is_uncovered ? "uncovered_ms" : "since_ms");
        const bool is_ripe = age_ms / 1000 >= int_of(f, "tell_after_s");
        const bool joins = age_ms >= JOIN_MS && !has(f, "is_planned") && !is_uncovered &&
                           (int_of(f, "tell_after_s") < PATIENT_S || look->wants_consequences);

        if (!has(f, "tell_after_s") || has(f, "muted_until") || is_hidden(look, f)) {
            continue;
        }
        if (told == NULL && (is_ripe || joins)) {
            (void)json_array_append(json_object_get(news, "began"), f);
            is_due |= is_ripe;
        } else if (told != NULL && strcmp(text_of(f, "severity"), "critical") == 0 &&
                   look->now_ms - int_of(told, "told_ms") >= DAY_MS) {
            (void)json_array_append(json_object_get(news, "lasting"), f);
            is_due = true;
        }
    }
    if (!is_due) {
        (void)json_array_clear(json_object_get(news, "began"));
    }
    return is_due;
}

static void
gather_consequences(const struct ledger *ledger, const struct ledger_look *look, json_t *news)
{
    json_t *began = json_object_get(news, "began");

    for (size_t i = 0; i < json_array_size(look->findings); i++) {
        json_t *f = json_array_get(look->findings, i);
        const char *cause = text_of(f, "cause");

        if (is_hidden(look, f) && has(f, "tell_after_s") && !has(f, "muted_until") &&
            !has(ledger->told, text_of(f, "id")) &&
            (has(ledger->told, cause) || is_among(began, cause))) {
            (void)json_array_append(began, f);
        }
    }
}

/* A consequence has outlasted its cause, and will probably end soon too. */
static bool
is_healing(const struct ledger *ledger, const struct ledger_look *look)
{
    for (size_t i = 0; i < json_array_size(look->findings); i++) {
        const json_t *told =
            json_object_get(ledger->told, text_of(json_array_get(look->findings, i), "id"));

        if (is_hidden(look, told) && !has(told, "is_told_once") &&
            has(ledger->gone, text_of(told, "cause"))) {
            return true;
        }
    }
    return false;
}

static bool
gather_ends(struct ledger *ledger, const struct ledger_look *look, json_t *news)
{
    json_t *gone = json_object();
    int64_t shortest_ms = INT64_MAX;
    int64_t longest_ms = 0;
    const char *id;
    json_t *told;

    json_object_foreach(ledger->told, id, told)
    {
        if (has(told, "is_told_once") || is_among(look->findings, id) ||
            !look->could_see(look->data, told)) {
            continue;
        }
        const int64_t since_ms = has(ledger->gone, id) ? int_of(ledger->gone, id) : look->now_ms;
        const int64_t for_ms = look->now_ms - since_ms;

        (void)json_object_set_new(gone, id, json_integer(since_ms));
        shortest_ms = for_ms < shortest_ms ? for_ms : shortest_ms;
        longest_ms = for_ms > longest_ms && !is_hidden(look, told) ? for_ms : longest_ms;
        if (for_ms >= CALM_MS) {
            (void)json_array_append(json_object_get(news, "ended"), told);
        }
    }
    json_decref(ledger->gone);
    ledger->gone = gone;
    return longest_ms >=
           (shortest_ms >= CALM_MS && !is_healing(ledger, look) ? CALM_MS : END_LATEST_MS);
}

json_t *
ledger_news(struct ledger *ledger, const struct ledger_look *look)
{
    json_t *news = json_pack("{s:[],s:[],s:[]}", "began", "lasting", "ended");
    const bool has_alarms = gather_alarms(ledger, look, news);

    if (gather_ends(ledger, look, news) || has_alarms) {
        gather_consequences(ledger, look, news);
        return news;
    }
    json_decref(news);
    return NULL;
}

void
ledger_enter(struct ledger *ledger, const json_t *news, int64_t now_ms)
{
    static const char *const ALARMS[] = {"began", "lasting"};
    const json_t *ended = json_object_get(news, "ended");
    json_t *kept = json_object();
    const char *id;
    json_t *told;

    json_object_foreach(ledger->told, id, told)
    {
        if (!is_among(ended, id) &&
            !(has(told, "is_told_once") && now_ms - int_of(told, "told_ms") >= DAY_MS)) {
            (void)json_object_set(kept, id, told);
        }
    }
    for (size_t i = 0; i < sizeof ALARMS / sizeof ALARMS[0]; i++) {
        const json_t *list = json_object_get(news, ALARMS[i]);

        for (size_t k = 0; k < json_array_size(list); k++) {
            told = json_copy(json_array_get(list, k));
            (void)json_object_set_new(told, "told_ms", json_integer(now_ms));
            (void)json_object_set_new(kept, text_of(json_array_get(list, k), "id"), told);
        }
    }
    json_decref(ledger->told);
    ledger->told = kept;
    /* After a partition, the side that has told last wins. */
    ledger->version = now_ms > ledger->version ? now_ms : ledger->version + 1;
}

json_t *
ledger_json(const struct ledger *ledger)
{
    return json_pack("{s:I,s:O*}", "version", (json_int_t)ledger->version, "told", ledger->told);
}

bool
ledger_take(struct ledger *ledger, const json_t *said)
{
    const int64_t version = int_of(said, "version");
    json_t *told = json_object_get(said, "told");

    if (version <= ledger->version || version > INT64_MAX / 2 || !json_is_object(told)) {
        return false;
    }
    json_decref(ledger->told);
    ledger->told = json_incref(told);
    ledger->version = version;
    return true;
}

void
ledger_free(struct ledger *ledger)
{
    json_decref(ledger->told);
    json_decref(ledger->gone);
    *ledger = (struct ledger){0};
}
