#include "agent/postgres/settings/pg_altered.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/common/pg_file.h"
#include "agent/postgres/settings/pg_adopt.h"
#include "agent/postgres/settings/pg_syntax.h"
#include "base/names.h"
#include "base/path.h"
#include "store/document/document_mask.h"

#define AUTO_CONF "%s/postgresql.auto.conf"
#define RECORD AUTO_CONF ".adopted"

bool
pg_altered_read(const struct postgres *pg, struct pg_user_conf *out)
{
    char path[PG_PATH_MAX + 32];
    char *text = NULL;

    pg_user_conf_free(out);
    (void)PATH_FORMAT(path, AUTO_CONF, pg->config.pgdata);
    const int rc = pg_file_read(path, &text, NULL);
    const bool is_read =
        rc == HA_OK ? pg_syntax_parse(text, false, out, NULL) == HA_OK : rc == HA_ENOTFOUND;

    free(text);
    return is_read;
}

/* The file's list adds to a declared list, and hides the list of postgresql.conf. A declared list
 * does the opposite. */
static bool
has_other_libraries(const struct postgres *pg, const struct pg_user_setting *list)
{
    const char *given = pg_user_conf_get(pg->user_conf, list->name);

    return pg->adopted->lists_libraries || (given != NULL && strcmp(given, list->value) != 0);
}

/* pg_settings.c writes these behind the declared settings. */
static bool
is_set_by_tag(const struct postgres *pg, const char *name)
{
    return (pg->settings.delay_ms != 0 &&
            names_contain("recovery_min_apply_delay hot_standby_feedback", name)) ||
           (pg->settings.is_aside && strcmp(name, "sync_replication_slots") == 0);
}

const char *
pg_altered_obstacle(const struct postgres *pg, const struct pg_user_setting *setting)
{
    const struct document_entry entry = {
        DOCUMENT_POSTGRES, DOCUMENT_SCOPE_ALL, setting->name, setting->value};
    const char *fault = pg_user_conf_fault(setting->name, setting->value);
    char shown[DOCUMENT_SHOWN_MAX];
    struct err ignored;

    if (fault != NULL) {
        return fault;
    }
    if (document_entry_check(&entry, &ignored) != HA_OK) {
        return "the value is too long, or is not UTF-8";
    }
    document_mask_value(&entry, shown);
    if (strcmp(shown, setting->value) != 0) {
        return "the value contains a secret, and every member, even a witness, would store it";
    }
    if (names_contain("hawser.* ha_fence.*", setting->name)) {
        return "Hawser does not read its own settings from that file";
    }
    if (strcmp(setting->name, "shared_preload_libraries") == 0 &&
        has_other_libraries(pg, setting)) {
        return "another source also lists libraries, so the server would load different ones";
    }
    return is_set_by_tag(pg, setting->name) ? "a tag of this member would override it" : NULL;
}

bool
pg_altered_is_adopted(const struct postgres *pg)
{
    char path[PG_PATH_MAX + 32];

    return PATH_FORMAT(path, RECORD, pg->config.pgdata) && access(path, F_OK) == 0;
}

void
pg_altered_record_adoption(const struct postgres *pg)
{
    char path[PG_PATH_MAX + 32];
    struct pg_text text = {0};

    (void)PATH_FORMAT(path, RECORD, pg->config.pgdata);
    pg_text_add(&text, "# Hawser has adopted the settings of postgresql.auto.conf.\n");
    pg_file_write_later(pg, path, &text);
}
