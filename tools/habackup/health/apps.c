#include "tools/habackup/health/apps.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/path.h"
#include "base/text.h"
#include "tools/habackup/backup/progress.h"
#include "tools/habackup/bootstrap/room.h"
#include "tools/habackup/sql/live.h"

#define MORE ", ..."

/* Some extensions can only be created where their library was loaded at startup. */
static const char SETTINGS_SQL[] =
    "SELECT concat_ws(E'\\n', 'shared_preload_libraries=' || array_to_string(ARRAY(SELECT name"
    "  FROM regexp_split_to_table(current_setting('shared_preload_libraries'), ',') name"
    "  WHERE name !~ 'ha_fence'), ','),"
    " 'cron.database_name=' || current_setting('cron.database_name', true))";

/* Debian's package has it beside this program, a build in a sibling directory, an image in PATH. */
static void
find_hactl(char out[TASK_PATH_MAX])
{
    static const char *const PLACES[] = {"hactl", "../hactl/hactl"};
    char own[TASK_PATH_MAX] = "";

    ENSURE(readlink("/proc/self/exe", own, sizeof own - 1) > 0, "a program knows its path");
    strrchr(own, '/')[0] = '\0';
    for (size_t i = 0; i < HA_COUNT_OF(PLACES); i++) {
        if (path_format(out, TASK_PATH_MAX, "%s/%s", own, PLACES[i]) && access(out, X_OK) == 0) {
            return;
        }
    }
    (void)text_copy(out, TASK_PATH_MAX, "hactl");
}

static void
add_failed(void *data, const char *line)
{
    struct apps *apps = data;
    const size_t len = strlen(apps->failed);
    const size_t name_len = strcspn(line, "\n");

    if (len + strlen(", ") + name_len + sizeof MORE <= sizeof apps->failed && !apps->has_more) {
        (void)snprintf(apps->failed + len,
                       sizeof apps->failed - len,
                       "%s%.*s",
                       len == 0 ? "" : ", ",
                       (int)name_len,
                       line);
    } else if (!apps->has_more) {
        (void)text_copy(apps->failed + len, sizeof apps->failed - len, MORE);
        apps->has_more = true;
    }
}

static int
rehearse(struct apps *apps, struct recovery *r, struct err *err)
{
    char hactl[TASK_PATH_MAX];
    const char *const argv[] = {
        hactl, "--rehearse", r->scratch, r->task->bin_dir, r->task->user, NULL};

    find_hactl(hactl);
    if (recovery_restart(r, err) != HA_OK) {
        return err->code;
    }
    const int rc = process_follow(argv, r->confine, add_failed, apps, err);

    (void)!recovery_stop(r, NULL);
    return rc;
}

void
apps_try(struct apps *apps, struct recovery *r)
{
    char *settings = live_ask(r->task, "template1", SETTINGS_SQL);
    struct err err = {0};

    if (settings == NULL) {
        (void)fputs("app restore was not tested, because this member's server does not respond\n",
                    stderr);
        apps->is_incomplete = true;
        return;
    }
    progress_begin_phase(PHASE_TESTING_APPS);
    apps->was_tried = true;
    r->more_settings = settings;
    room_watch(r->task);
    if (room_end_watch(rehearse(apps, r, &err), &err) != HA_OK) {
        (void)fprintf(stderr, "the test of app restore did not finish: %s\n", err.text);
        add_failed(apps, "(the test did not finish)");
    }
    r->more_settings = NULL;
    free(settings);
}

void
apps_tell(const struct apps *apps)
{
    if (apps->failed[0] == '\0' && (!apps->was_tried || apps->is_incomplete)) {
        return;
    }
    json_t *row = json_pack("{s:s}", "unrestorable", apps->failed);

    (void)json_dumpf(row, stdout, JSON_COMPACT);
    (void)putchar('\n');
    json_decref(row);
}
