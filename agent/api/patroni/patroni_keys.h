/*
 * patroni_keys.h - what the keys and values of Patroni's configuration mean here, for /config and
 * for hactl settings import.
 */
#ifndef HA_API_PATRONI_KEYS_H
#define HA_API_PATRONI_KEYS_H

#include <jansson.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/command_name.h"
#include "store/document/tag.h"

#define PATRONI_NUMBER_MAX 32

/* Patroni's numbers that are a variable here, which is `factor` times as much. */
static const struct patroni_number {
    const char *key;
    const char *variable;
    json_int_t factor;
    json_int_t least;
} PATRONI_NUMBERS[] = {
    {"ttl", "HA_LEASE_MS", 1000, 1},
    {"maximum_lag_on_failover", "HA_MAX_LAG", 1, 0},
    {"synchronous_node_count", "HA_SYNC_COUNT", 1, 1},
    {"member_slots_ttl", "HA_SLOT_TTL", 1, 1}, /* 0 is "at once" there, and "never" here */
};

/* The value of the variable. A lag of 0 means none to Patroni, and any to Hawser. */
static inline json_int_t
patroni_number_value(const struct patroni_number *key, json_int_t number)
{
    return number == 0 ? 1 : number * key->factor;
}

/* Patroni's keys that cannot be set. Where Hawser behaves as one value says, that one passes. */
static const struct {
    const char *key;
    json_type passes;
    const char *why;
} PATRONI_FIXED[] = {
    {"loop_wait", JSON_NULL, "agents act on events, and derive their intervals from ttl"},
    {"retry_timeout", JSON_NULL, "agents act on events, and derive their intervals from ttl"},
    {"maximum_lag_on_syncnode", JSON_NULL, "a commit waits for the fastest synchronous standbys"},
    {"max_timelines_history", JSON_NULL, "Hawser keeps the last 64 changes of primary"},
    {"primary_start_timeout", JSON_NULL, "see HA_ON_CRASH and HA_START_TIMEOUT_MS"},
    {"master_start_timeout", JSON_NULL, "see HA_ON_CRASH and HA_START_TIMEOUT_MS"},
    {"primary_stop_timeout",
     JSON_NULL,
     "a primary that does not stop is blocked from committing when its lease expires"},
    {"master_stop_timeout",
     JSON_NULL,
     "a primary that does not stop is blocked from committing when its lease expires"},
    {"failsafe_mode", JSON_FALSE, "there is no separate DCS that could fail"},
    {"check_timeline", JSON_TRUE, "timelines are always checked"},
    {"standby_cluster", JSON_NULL, NAMED_LATER("see STANDBY_OF and hactl promote-cluster")},
    {"slots", JSON_NULL, "create replication slots with SQL"},
    {"ignore_slots", JSON_NULL, "on the primary, the agents drop only their own replication slots"},
    {"postgresql.use_slots", JSON_TRUE, "every standby has a slot"},
    {"postgresql.recovery_conf", JSON_NULL, "put these settings into postgresql.parameters"},
    {"postgresql.remove_data_directory_on_rewind_failure", JSON_TRUE, "see HA_KEEP_OLD"},
    {"postgresql.remove_data_directory_on_diverged_timelines", JSON_TRUE, "see HA_KEEP_OLD"},
};

/* The value of a setting as the document has it; NULL for a list, a mapping or null. */
static inline const char *
patroni_value_text(const char *name, const json_t *value, char number[PATRONI_NUMBER_MAX])
{
    const char *text = json_string_value(value);

    if (json_is_boolean(value)) {
        return json_is_true(value) ? "on" : "off";
    }
    if (json_is_integer(value)) {
        (void)snprintf(number, PATRONI_NUMBER_MAX, "%lld", (long long)json_integer_value(value));
        return number;
    }
    if (json_is_real(value)) {
        (void)snprintf(number, PATRONI_NUMBER_MAX, "%.15g", json_real_value(value));
        return number;
    }
    /* PostgreSQL still reads these former names. */
    if (text != NULL && strcasecmp(name, "wal_level") == 0 &&
        (strcasecmp(text, "hot_standby") == 0 || strcasecmp(text, "archive") == 0)) {
        return "replica";
    }
    return text;
}

/* Patroni takes a switch also as a text in any letter case, or as a number. Such a value gives
 * true or false, and any other one itself. */
static inline const json_t *
patroni_switch(const json_t *value)
{
    char number[PATRONI_NUMBER_MAX];
    const char *text = patroni_value_text("", value, number);
    bool is_on = false;

    if (text == NULL) {
        return value;
    }
    if (tag_parse_switch(text, &is_on) || strcasecmp(text, "no") == 0 || strcmp(text, "0") == 0) {
        return json_boolean(is_on);
    }
    return strcasecmp(text, "yes") == 0 || strcmp(text, "1") == 0 ? json_true() : value;
}

static inline bool
patroni_is_quorum(const json_t *mode)
{
    return json_is_string(mode) && strcasecmp(json_string_value(mode), "quorum") == 0;
}

#endif
