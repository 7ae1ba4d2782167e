/*
 * The variables and the volume's name with which a deployment restores.
 */
#include <string.h>
#include <time.h>

#include "tools/hactl/common/typed_time.h"
#include "tools/hadeploy/deployment.h"

#define SUFFIX "-restored-"

/* This manager's zone is only used if the installation has recorded none. */
static const char *
exact_time(const char *option, const char *typed, const char *meaning)
{
    const char *zone = format("%s", env_get("TZ"));
    struct typed_time understood;
    struct err err = {0};

    env_set("TZ", *zone != '\0' || env_is_set("HACTL_TZ") ? zone : request.zone);
    if (typed_time_read(typed, TYPED_PAST, request.begun, &understood, &err) != HA_OK) {
        DIE("%s %s: %s", option, typed, err.text);
    }
    env_set("TZ", zone);
    if (request.decision != DECIDE_DEPLOY) {
        TELL("complain hawser: %s %s, %s", meaning, understood.spoken, understood.distance);
    }
    return format("%s", understood.exact);
}

const char *
restore_target(void)
{
    const char *typed = request.restore_to;

    if (same(in_small_letters(typed), "latest")) {
        return "latest";
    }
    return same(request.restore_by, "--time") ? exact_time("--time", typed, "the time is") : typed;
}

const char *
restore_suffix(void)
{
    const char *suffix = strstr(volume_name(), SUFFIX);

    return matches(volume_name(), SUFFIX "[0-9]{8}-[0-9]{6}$") ? suffix : "";
}

static void
restore_keep(const struct deployment *d)
{
    EACH_IN(name, split(RESTORE_VARIABLES)) {
        env_export(name, text_of(d->running, name));
    }
}

bool
restore_is_under_way(const struct deployment *d)
{
    return *text_of(d->running, "HA_RESTORE_FROM") != '\0' &&
           *picture_text(d->status, "restored") == '\0' && !status_ignores_restore(d->status);
}

static void
take_options(const struct deployment *d)
{
    char *from = format("%s", text_or(request.from, env_get("HA_BACKUP")));

    while (matches(from, "[^:/]/+$")) {
        from[strlen(from) - 1] = '\0';
    }
    if (*from == '\0') {
        DIE("restore: %s does not set HA_BACKUP, so the location of the backups is unknown. Add "
            "--from REPOSITORY or --from FILE",
            request.env_file);
    }
    const char *own = restore_is_under_way(d) ? text_of(d->running, "HA_RESTORE_CLUSTER")
                                              : record_of(d, "cluster");

    env_export("HA_RESTORE_FROM", from);
    env_export("HA_RESTORE_TO", restore_target());
    env_export(
        "HA_RESTORE_CLUSTER",
        in_small_letters(text_or(
            request.cluster, text_or(request.saved_cluster, *request.from != '\0' ? "" : own))));
    env_export("HA_RESTORE_SETTINGS", request.has_saved_settings ? "supplied" : "");
    env_export("HA_RESTORE_TIMELINE", request.timeline);
    env_export("HA_RESTORE_AS_OF",
               *request.as_of == '\0'
                   ? ""
                   : exact_time("--as-of", request.as_of, "the bucket is read as it was at"));
}

void
restore_plan(struct deployment *d)
{
    if (*request.restore_to != '\0') {
        take_options(d);
        d->restores = true;
    } else if (restore_is_under_way(d) && !env_is_set("HA_RESTORE_FROM")) {
        /* Without these variables the tasks would restart, and found an empty cluster. */
        restore_keep(d);
        TELL("note the restore from %s has not finished yet, and continues in the background. No "
             "action is needed",
             env_get("HA_RESTORE_FROM"));
        d->restores = true;
    }
}

const char *
restore_next_volume(void)
{
    const time_t now = (time_t)request.begun;
    char stamp[32];
    struct tm utc;

    (void)strftime(stamp, sizeof stamp, "%Y%m%d-%H%M%S", gmtime_r(&now, &utc));
    return format("%.*s" SUFFIX "%s",
                  (int)(strlen(volume_name()) - strlen(restore_suffix())),
                  volume_name(),
                  stamp);
}
