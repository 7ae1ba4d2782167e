#include "agent/postgres/settings/pg_query_stats.h"

#include <string.h>
#include <unistd.h>

#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/settings/pg_user_conf.h"
#include "agent/postgres/sql/pg_text.h"
#include "base/path.h"

static const struct {
    const char *name;
    const char *value;
    const char *hider; /* see fence/ha_fence/activity/private_log.h; NULL = none */
} DEFAULTS[] = {
    {"log_lock_waits", "on", "ha_fence.hides_waiting_statements"},
    {"log_min_duration_statement", "1s", "ha_fence.hides_slow_statements"},
    /* Utility statements, such as ALTER ROLE, would be stored with their passwords. */
    {"pg_stat_statements.track_utility", "off", NULL},
    /* Times count from the server's start, and no file of statements gets into a backup. */
    {"pg_stat_statements.save", "off", NULL},
};

static bool
is_on(const struct postgres *pg)
{
    const char *declared = pg_user_conf_get(pg->user_conf, PG_USER_CONF_STATISTICS);

    return declared != NULL ? !pg_user_conf_is_off(declared)
                            : pg->config.variables.has_query_statistics;
}

static bool
has_library(const struct postgres *pg, const char *name)
{
    char path[PG_PATH_MAX + 64];

    return PATH_FORMAT(path, "%s/../lib/%s.so", pg->paths.bin_dir, name) && access(path, F_OK) == 0;
}

/* Where the server's own libraries are elsewhere, nothing is known about this one. */
bool
pg_query_stats_wants_library(const struct postgres *pg)
{
    return is_on(pg) &&
           (has_library(pg, PG_QUERY_STATS_LIBRARY) || !has_library(pg, "libpqwalreceiver"));
}

void
pg_query_stats_take_line(unsigned *given, const char *name)
{
    for (size_t i = 0; i < HA_COUNT_OF(DEFAULTS); i++) {
        *given |= (unsigned)(strcmp(name, DEFAULTS[i].name) == 0) << i;
    }
}

static bool
is_library_declared(const struct postgres *pg)
{
    const char *libraries = pg_user_conf_get(pg->user_conf, "shared_preload_libraries");

    return libraries != NULL && strstr(libraries, PG_QUERY_STATS_LIBRARY) != NULL;
}

/* The module reads the first two lines: fence/ha_fence/activity/statistics.c and query_texts.c. */
void
pg_query_stats_add_defaults(const struct postgres *pg,
                            unsigned given,
                            bool is_in_files,
                            struct pg_text *text)
{
    if (!is_on(pg)) {
        return;
    }
    pg_text_add(text, PG_USER_CONF_STATISTICS " = on\n");
    pg_text_add(text,
                "ha_fence.resets_statistics = %s\n",
                is_in_files || is_library_declared(pg) ? "off" : "on");
    for (size_t i = 0; i < HA_COUNT_OF(DEFAULTS); i++) {
        if ((given >> i & 1) != 0) {
            continue;
        }
        pg_text_add(text, "%s = %s\n", DEFAULTS[i].name, DEFAULTS[i].value);
        if (DEFAULTS[i].hider != NULL &&
            pg_user_conf_get(pg->user_conf, DEFAULTS[i].name) == NULL) {
            pg_text_add(text, "%s = on\n", DEFAULTS[i].hider);
        }
    }
}
