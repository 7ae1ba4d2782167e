/*
 * Which changes of a service's variables give up a protection.
 */
#include <stdlib.h>
#include <string.h>

#include "agent/config/config.h"
#include "base/encrypted_folder.h"
#include "tools/hadeploy/hadeploy.h"

enum weaker {
    WORD,  /* one that stands earlier in `words`; the first is the default, unless they have "" */
    LESS,  /* a smaller number; none counts as 1 */
    MORE,  /* a larger number, or 0 for no limit */
    KEEP,  /* fewer backups or days, or the one instead of the other */
    GONE,  /* no value */
    OTHER, /* any other value */
};

/* clang-format off */
static const struct {
    const char *name;
    enum weaker weaker;
    const char *words;
    const char *needs; /* it protects nothing without this variable; NULL = always */
    const char *what;
} POLICY[] = {
    {"HA_SYNC", WORD, "off,on,quorum,strict", NULL, "weakens synchronous commits"},
    {"HA_SYNC_COUNT", LESS, NULL, NULL, "lets commits wait for fewer standbys"},
    {"HA_FAILOVER", WORD, "declared,auto", NULL, "disables automatic failover"},
    {"HA_MAX_LAG", MORE, NULL, NULL, "lets a failover lose more commits"},
    {"HA_LAST_MILE", WORD, "0,*", NULL, "lets a failover lose more commits"},
    {"HA_ON_STOP", WORD, "stop,*", NULL, "disables the switchover before a shutdown"},
    {"HA_STANDBY_READS", WORD, "any,*", NULL, "allows stale reads on standbys"},
    {"HA_DIVERGED", WORD, "off,*", NULL, "stops saving commits that a failover leaves behind"},
    {"HA_STATEMENT_RESERVE", WORD, "off,*", NULL, "lets a statement fill the disk"},
    {"HA_FAILOVER_SLOTS", WORD, "requested,*", NULL, "lets a failover drop logical slots"},
    {"HA_SICK_MS", WORD, "0,*", NULL, "stops detecting unhealthy servers"},
    {"HA_SCRUB_EVERY", WORD, "0,*", NULL, "disables checks for corrupted data"},
    {"HA_HEAL", WORD, "off,*,on", NULL, "may disable automatic repair of corrupted data"},
    {"HA_BACKUP", OTHER, NULL, NULL, "stops backups to that repository"},
    {"HA_BACKUP_EVERY", MORE, NULL, "HA_BACKUP", "makes backups less often"},
    {"HA_BACKUP_VERIFY_EVERY", MORE, NULL, "HA_BACKUP", "checks backups less often"},
    {"HA_BACKUP_DRILL_EVERY", MORE, NULL, "HA_BACKUP", "runs test restores less often"},
    {"HA_BACKUP_MAX_AGE", WORD, "0,*", "HA_BACKUP", "disables the alert for overdue backups"},
    {"HA_BACKUP_KEEP", KEEP, NULL, "HA_BACKUP", "may expire backups sooner"},
    {"HA_WEBHOOK_URL", OTHER, NULL, NULL, "stops notifications to that webhook"},
    {"HA_WEBHOOK_SECRET_FILE", GONE, NULL, "HA_WEBHOOK_URL", "stops signing webhook requests"},
    {"HA_NOTIFY_FILE", GONE, NULL, NULL, "disables notifications"},
    {"HA_HOOKS", GONE, NULL, NULL, "stops notifications to hooks"},
    {"HA_CLIENT_TLS", WORD, "optional,required", NULL, "allows clients without TLS"},
    {"HA_CLIENT_NETWORKS", GONE, NULL, NULL, "allows clients from any address"},
    {"HA_HBA_FILE", GONE, NULL, NULL, "removes the access rules of that file"},
    {"HA_LOCAL_AUTH", WORD, "trust,*", NULL, "allows local logins without a password"},
    {"HAWSER_FIREWALL", WORD, "off,on", NULL, "opens Hawser's ports to every address"},
    {"HA_HTTP_TLS", WORD, "optional,required", NULL, "allows HTTP requests without TLS"},
    {"HA_HTTP_CLIENT_CERT", WORD, "optional,required", NULL, "makes HTTP client certs optional"},
    {"HA_HTTP_NETWORKS", GONE, NULL, NULL, "allows HTTP requests from any address"},
    {"HA_SOURCE_SSLMODE", WORD, "disable,require,*", NULL, "weakens TLS to the other site"},
    {"HA_TLS_CA_FILE", GONE, NULL, NULL, "stops using your own certificates"},
};
/* clang-format on */

/* A * among the words stands for all other values, and for none. */
static size_t
rank(const char *words, const char *value)
{
    const char *const *all = list_items(split(words));
    size_t found = 0;

    for (size_t i = 0; all[i] != NULL; i++) {
        if (strcasecmp(all[i], value) == 0) {
            return i;
        }
        found = strcmp(all[i], "*") == 0 ? i : found;
    }
    return found;
}

/* As the agent reads it. A wrong value counts as 0, and `haagent --check` refuses it. */
static uint64_t
number_of(const char *name, const char *value)
{
    const struct variable_field field = {.size = sizeof(uint64_t)};
    uint64_t number = 0;
    struct err err;

    value = *value != '\0' ? value : NULL;
    return variable_read(row_of(name), value, &number, field, NULL, &err) == HA_OK ? number : 0;
}

static bool
keeps_less(const char *had, const char *wanted)
{
    char *had_unit;
    char *unit;
    const bool is_less = strtoul(wanted, &unit, 10) < strtoul(had, &had_unit, 10);

    return is_less || strcmp(unit, had_unit) != 0;
}

static bool
is_weaker(size_t row, const char *had, const char *wanted)
{
    const char *name = POLICY[row].name;

    switch (POLICY[row].weaker) {
    case WORD:
        return rank(POLICY[row].words, wanted) < rank(POLICY[row].words, had);
    case LESS:
        return number_of(name, had) > 1 && number_of(name, wanted) < number_of(name, had);
    case MORE:
        return number_of(name, wanted) - 1 > number_of(name, had) - 1; /* 0 wraps to the top */
    case KEEP:
        /* The default keeps both its days and two full backups. */
        return *wanted == '\0' ? keeps_less(had, default_of(name)) && keeps_less(had, "2")
                               : keeps_less(text_or(had, default_of(name)), wanted);
    case GONE:
        return *had != '\0' && *wanted == '\0';
    case OTHER:
        if (same(name, "HA_BACKUP") && same(wanted, format("%s/" ENCRYPTED_FOLDER, had))) {
            return false;
        }
        break;
    }
    return *had != '\0' && strcmp(had, wanted) != 0;
}

const char *
policy_weakening(const char *name, const json_t *had, const json_t *wanted)
{
    const char *before = text_of(had, name);
    const char *after = text_of(wanted, name);

    for (size_t i = 0; i < HA_COUNT_OF(POLICY); i++) {
        const char *needs = POLICY[i].needs;

        if (strcmp(POLICY[i].name, name) == 0 &&
            (needs == NULL || (*text_of(had, needs) != '\0' && *text_of(wanted, needs) != '\0'))) {
            return is_weaker(i, before, after) ? POLICY[i].what : NULL;
        }
    }
    if (strcmp(name, "POSTGRESQL_CONF") == 0 && matches(before, "archive_(command|library)") &&
        !matches(after, "archive_(command|library)")) {
        return "stops your own WAL archiving, which backups may need";
    }
    return matches(name, "^(PGBACKREST|WALG|AWS)_") && *before != '\0' && *after == '\0'
               ? "removes a variable that backups may need"
               : NULL;
}
