/*
 * settings.c - tells the agent which settings this server runs with, and which wait for a restart.
 *
 * The worker has no role and no database, so its values are those of the server. For the same
 * reason it cannot use what SHOW and pg_settings use: they look up privileges in the catalogs.
 */
#include "fence/ha_fence/settings/settings.h"

#include "postgres.h"

#include <unistd.h>

#include "lib/stringinfo.h"
#include "utils/guc.h"
#include "utils/guc_tables.h"

#include "fence/ha_fence/ha_fence.h"

struct unit {
    int64 size;
    const char *name;
};

static const struct unit MEMORY[] = {
    {INT64CONST(1) << 40, "TB"}, {1 << 30, "GB"}, {1 << 20, "MB"}, {1 << 10, "kB"}, {1, "B"}};
static const struct unit TIME[] = {
    {86400000, "d"}, {3600000, "h"}, {60000, "min"}, {1000, "s"}, {1, "ms"}};

/* Bytes or milliseconds in one unit of the setting; 0 = it has no unit. */
static int64
base_of(int flags)
{
    switch (flags & GUC_UNIT) {
    case GUC_UNIT_BYTE:
    case GUC_UNIT_MS:
        return 1;
    case GUC_UNIT_KB:
        return 1 << 10;
    case GUC_UNIT_MB:
        return 1 << 20;
    case GUC_UNIT_BLOCKS:
        return BLCKSZ;
    case GUC_UNIT_XBLOCKS:
        return XLOG_BLCKSZ;
    case GUC_UNIT_S:
        return 1000;
    case GUC_UNIT_MIN:
        return 60000;
    default:
        return 0;
    }
}

/* In the greatest unit that leaves no fraction, as SHOW does. */
static void
add_value(StringInfo list, const struct config_generic *setting)
{
    const char *value = GetConfigOption(setting->name, true, false);
    const struct unit *unit = (setting->flags & GUC_UNIT_MEMORY) != 0 ? MEMORY : TIME;
    const int64 amount = value == NULL || setting->vartype != PGC_INT
                             ? 0
                             : strtoll(value, NULL, 10) * base_of(setting->flags);

    if (amount <= 0) {
        value = value == NULL ? "" : value;
        appendBinaryStringInfo(list, value, (int)strnlen(value, PULSE_VALUE_MAX - 1));
        return;
    }
    while (amount % unit->size != 0) {
        unit++;
    }
    appendStringInfo(list, INT64_FORMAT "%s", amount / unit->size, unit->name);
}

/* PostgreSQL keeps the flag of a setting that was added to a file and removed again. */
static bool
is_pending(const struct config_generic *setting)
{
    return (setting->status & GUC_PENDING_RESTART) != 0 &&
           ((setting->status & GUC_IS_IN_FILE) != 0 || setting->reset_source == PGC_S_FILE);
}

static void
add_setting(StringInfo list, const struct config_generic *setting)
{
    const int len = list->len;

    if (setting->source != PGC_S_FILE && setting->source != PGC_S_ARGV && !is_pending(setting) &&
        (setting->status & GUC_IS_IN_FILE) == 0) {
        return;
    }
    appendStringInfoChar(list,
                         is_pending(setting) ? PULSE_SETTING_PENDING : PULSE_SETTING_IN_FORCE);
    appendBinaryStringInfo(list, setting->name, (int)strlen(setting->name) + 1);
    add_value(list, setting);
    appendStringInfoChar(list, '\0');
    if (setting->source == PGC_S_FILE && setting->sourcefile != NULL) {
        appendStringInfoString(list, setting->sourcefile);
    }
    appendStringInfoChar(list, '\0');
    if (list->len > PULSE_SETTINGS_MAX) {
        list->len = len;
    }
}

/* For the caller to pfree(). */
static struct config_generic **
all_settings(int *n)
{
#if PG_VERSION_NUM >= 160000
    return get_guc_variables(n);
#else
    *n = GetNumConfigOptions();
    const size_t size = *n * sizeof(struct config_generic *);

    return memcpy(palloc(size), get_guc_variables(), size);
#endif
}

static void
add_all(StringInfo list)
{
    int n = 0;
    struct config_generic **settings = all_settings(&n);

    for (int i = 0; i < n; i++) {
        add_setting(list, settings[i]);
    }
    pfree(settings);
}

const char *
fence_settings_file(const char *name)
{
    int n = 0;
    struct config_generic **settings = all_settings(&n);
    const char *file = NULL;

    for (int i = 0; i < n; i++) {
        if (strcmp(settings[i]->name, name) == 0 && settings[i]->source == PGC_S_FILE) {
            file = settings[i]->sourcefile;
        }
    }
    pfree(settings);
    return file;
}

/* A file, a role, a database and a startup packet all leave their context in reset_scontext. */
bool
fence_settings_has_own_name(void)
{
    int n = 0;
    struct config_generic **settings = all_settings(&n);
    bool is_found = false;

    for (int i = 0; i < n; i++) {
        is_found |= (settings[i]->flags & GUC_CUSTOM_PLACEHOLDER) != 0 &&
                    settings[i]->reset_scontext == PGC_INTERNAL;
    }
    pfree(settings);
    return is_found;
}

void
fence_settings_tell(int page_fd, struct pulse *p)
{
    static uint64_t told_reloads = 0;
    static uint64_t sum = 0;
    static uint64_t bytes = 0;

    if (bytes == 0 || told_reloads != fence_process_reloads) {
        StringInfoData list;

        initStringInfo(&list);
        add_all(&list);
        told_reloads = fence_process_reloads;
        sum = pulse_settings_sum(list.data, (size_t)list.len);
        bytes = pwrite(page_fd, list.data, (size_t)list.len, PULSE_SETTINGS_AT) == list.len
                    ? (uint64_t)list.len
                    : 0;
        pfree(list.data);
    }
    p->settings_sum = sum;
    p->settings_bytes = bytes;
}
