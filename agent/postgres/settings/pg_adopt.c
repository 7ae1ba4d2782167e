#include "agent/postgres/settings/pg_adopt.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/common/pg_file.h"
#include "agent/postgres/common/pg_log.h"
#include "agent/postgres/settings/pg_query_stats.h"
#include "agent/postgres/settings/pg_user_conf.h"
#include "agent/postgres/sql/pg_text.h"
#include "base/path.h"
#include "base/system/conf_files.h"

#define CONNECTIONS_DEFAULT 100
#define MAX_WAL_DEFAULT "1GB"
#define BLANKS " \t\r"

enum {
    LIBRARIES,
    WAL_LEVEL,
    SENDERS,
    SLOTS,
    CONNECTIONS,
    FOR_SUPERUSERS,
    FOR_ROLES,
    CERTIFICATE,
    CRON_HOST,
    CRON_WORKERS,
    MAINTENANCE,
    MAX_WAL,
    WAL_KEEP,
    SLOT_KEEP,
    FIRST_REPLACED = WAL_KEEP
};

static const char *const NAMES[] = {"shared_preload_libraries",
                                    "wal_level",
                                    "max_wal_senders",
                                    "max_replication_slots",
                                    "max_connections",
                                    "superuser_reserved_connections",
                                    "reserved_connections",
                                    "ssl_cert_file",
                                    "cron.host",
                                    "cron.use_background_workers",
                                    "maintenance_work_mem",
                                    "max_wal_size",
                                    "wal_keep_size",
                                    "max_slot_wal_keep_size",
                                    "authentication_timeout"};

struct reading {
    const char *skipped; /* the agent's own file */
    struct pg_sizes sizes;
    unsigned statistics_given;
    struct pg_text values[HA_COUNT_OF(NAMES)]; /* the last of each */
};

static int
read_text(void *data, const char *path, char **out, struct err *err)
{
    const struct reading *r = data;

    return strcmp(path, r->skipped) == 0 ? HA_EREFUSED : pg_file_read(path, out, err);
}

/* PostgreSQL names a wrong line. */
static void
take_line(void *data, const struct conf_files_line *at)
{
    const struct conf_line *line = &at->line;
    struct reading *r = data;

    if (line->fault != NULL) {
        return;
    }
    pg_sizes_take_line(&r->sizes, line->name, line->value);
    pg_query_stats_take_line(&r->statistics_given, line->name);
    for (size_t i = 0; i < HA_COUNT_OF(NAMES); i++) {
        if (strcmp(line->name, NAMES[i]) == 0) {
            pg_text_free(&r->values[i]);
            pg_text_add_bytes(&r->values[i], line->value, strlen(line->value));
        }
    }
}

static void
read_file(struct reading *r, const char *dir, const char *name)
{
    char path[PG_PATH_MAX];
    char *text;

    if (PATH_FORMAT(path, "%s/%s", dir, name) && pg_file_read(path, &text, NULL) == HA_OK) {
        conf_files_walk(&(struct conf_files){read_text, take_line, r, NULL}, path, text);
        free(text);
    }
}

static const char *
value_of(const struct reading *r, size_t i)
{
    return r->values[i].data == NULL ? "" : r->values[i].data;
}

static void
reading_free(struct reading *r)
{
    for (size_t i = 0; i < HA_COUNT_OF(NAMES); i++) {
        pg_text_free(&r->values[i]);
    }
}

/* A setting as the server will have it, but for the agent's defaults; "" when nobody gives it. */
static const char *
configured(const struct postgres *pg,
           const struct reading *files,
           const struct reading *altered,
           size_t i)
{
    const char *own = pg_user_conf_get(pg->user_conf, NAMES[i]);

    if (altered->values[i].len != 0) {
        return value_of(altered, i);
    }
    return own != NULL ? own : value_of(files, i);
}

static bool
needs_cron_workers(const struct postgres *pg,
                   const struct reading *files,
                   const struct reading *altered)
{
    const char *declared = pg_user_conf_get(pg->user_conf, NAMES[LIBRARIES]);
    const char *of_files =
        value_of(altered->values[LIBRARIES].len != 0 ? altered : files, LIBRARIES);

    return ((declared != NULL && strstr(declared, "pg_cron") != NULL) ||
            strstr(of_files, "pg_cron") != NULL) &&
           configured(pg, files, altered, CRON_HOST)[0] == '\0' &&
           configured(pg, files, altered, CRON_WORKERS)[0] == '\0';
}

/* A server does not start with more reserved connections than it has, whoever has set them. */
static void
read_connections(struct postgres *pg, const struct reading *files, const struct reading *altered)
{
    const char *most = configured(pg, files, altered, CONNECTIONS);

    pg->adopted->max_connections = most[0] == '\0' ? CONNECTIONS_DEFAULT : strtoul(most, NULL, 0);
    pg->adopted->has_reserve = configured(pg, files, altered, FOR_SUPERUSERS)[0] != '\0' ||
                               configured(pg, files, altered, FOR_ROLES)[0] != '\0';
    pg->adopted->needs_cron_workers = needs_cron_workers(pg, files, altered);
}

static void
warn_of_size(struct postgres *pg, const char *name, const char *value)
{
    char risk[PG_SIZES_RISK_MAX];

    if (pg_sizes_risk(name, value, risk) != NULL) {
        pg_log(pg, LOG_LEVEL_WARN, "setting_unsafe", "with %s=%s %s", name, value, risk);
    }
}

void
pg_adopt_read_wal(struct postgres *pg)
{
    static const struct reading REPLACED = {0};
    struct reading files = {.skipped = pg->paths.settings};
    struct reading altered = {.skipped = pg->paths.settings};
    struct pg_size sized;

    read_file(&files, pg->config.pgdata, "postgresql.conf");
    read_file(&altered, pg->config.pgdata, "postgresql.auto.conf");
    const char *keep = configured(pg, &REPLACED, &altered, WAL_KEEP);
    const char *most = configured(pg, &files, &altered, MAX_WAL);

    if (altered.values[MAX_WAL].len == 0 &&
        pg_sizes_get(pg, &pg->adopted->sizes, NAMES[MAX_WAL], &sized) && sized.value[0] != '\0') {
        most = sized.value;
    }
    pg->adopted->wal = (struct pg_wal_terms){
        .keep_bytes = pg_user_conf_bytes(keep[0] != '\0' ? keep : PG_WAL_KEEP_DEFAULT, 'M'),
        .max_bytes = pg_user_conf_bytes(most[0] != '\0' ? most : MAX_WAL_DEFAULT, 'M'),
        .has_slot_limit = configured(pg, &REPLACED, &altered, SLOT_KEEP)[0] != '\0',
    };
    reading_free(&files);
    reading_free(&altered);
}

/* postgresql.auto.conf outranks the agent's file by itself. */
void
pg_adopt_read(struct postgres *pg)
{
    struct reading r = {.skipped = pg->paths.settings};
    struct reading altered = {.skipped = pg->paths.settings};

    read_file(&r, pg->config.pgdata, "postgresql.conf");
    read_file(&altered, pg->config.pgdata, "postgresql.auto.conf");
    *pg->adopted = (struct pg_adopted){
        .is_logical = strcasecmp(value_of(&r, WAL_LEVEL), "logical") == 0,
        .max_wal_senders = strtoul(value_of(&r, SENDERS), NULL, 0),
        .max_replication_slots = strtoul(value_of(&r, SLOTS), NULL, 0),
        .sizes = r.sizes,
        .lists_libraries = r.values[LIBRARIES].len != 0,
        .statistics_given = r.statistics_given,
        .preloads_statistics =
            strstr(value_of(altered.values[LIBRARIES].len != 0 ? &altered : &r, LIBRARIES),
                   PG_QUERY_STATS_LIBRARY) != NULL,
    };
    pg_sizes_measure(pg, &pg->adopted->sizes);
    read_connections(pg, &r, &altered);
    warn_of_size(pg, NAMES[MAINTENANCE], configured(pg, &r, &altered, MAINTENANCE));
    reading_free(&altered);
    pg_adopt_read_wal(pg);
    if (r.values[CERTIFICATE].len != 0) {
        pg_log(pg,
               LOG_LEVEL_WARN,
               "setting_ignored",
               "ssl_cert_file in postgresql.conf is ignored, because the agent sets the "
               "certificate. To use your own, set HA_TLS_POSTGRES_CERT_FILE");
    }
    for (size_t i = FIRST_REPLACED; i < HA_COUNT_OF(NAMES); i++) {
        if (r.values[i].len != 0 && pg_user_conf_get(pg->user_conf, NAMES[i]) == NULL) {
            pg_log(pg,
                   LOG_LEVEL_WARN,
                   "setting_ignored",
                   "%s in postgresql.conf is overridden by the agent's default. To use your value, "
                   "set it in POSTGRESQL_CONF",
                   NAMES[i]);
        }
    }
    reading_free(&r);
}

/* A second ha_fence, of another path, would be loaded too. PostgreSQL loads any other name once. */
static void
add_list(struct pg_text *out, size_t begin, const char *list)
{
    while (list != NULL && *list != '\0') {
        const size_t len = strcspn(list, ",");

        if (strspn(list, BLANKS "\"") < len && memmem(list, len, "ha_fence", 8) == NULL) {
            pg_text_add_bytes(out, ",", out->len > begin);
            pg_text_add_bytes(out, list, len);
        }
        list += len + (list[len] == ',');
    }
}

void
pg_adopt_add_libraries(const struct postgres *pg, struct pg_text *out)
{
    struct reading r = {.skipped = pg->paths.settings};
    const size_t begin = out->len;

    read_file(&r, pg->config.pgdata, "postgresql.conf");
    read_file(&r, pg->config.pgdata, "postgresql.auto.conf");
    pg_text_add(out, "%s", pg->config.fence_library);
    add_list(out, begin, pg_user_conf_get(pg->user_conf, NAMES[LIBRARIES]));
    add_list(out, begin, value_of(&r, LIBRARIES));
    if (pg_query_stats_wants_library(pg) &&
        (out->data == NULL || strstr(out->data + begin, PG_QUERY_STATS_LIBRARY) == NULL)) {
        add_list(out, begin, PG_QUERY_STATS_LIBRARY);
    }
    reading_free(&r);
}

void
pg_adopt_init(struct postgres *pg)
{
    pg->adopted = pg_parts_new_state(pg, sizeof *pg->adopted);
}
