/* What hactl status says of backups and of a restore. What has failed is among the drift. */
#include "tools/hactl/output/progress.h"
#include "tools/hactl/status/render.h"

static void
render_restoring(const json_t *picture, FILE *to)
{
    const json_t *holder = picture_member(picture, picture_text(picture, "holder"));
    char progress[PROGRESS_TEXT_MAX];

    if (!progress_text(holder, "clone_", progress)) {
        (void)fputs("Restoring: a backup is chosen\n", to);
    } else if (picture_int(holder, "clone_percent") < 100) {
        (void)fprintf(to, "Restoring: %s\n", progress);
    } else {
        (void)fprintf(to, "Restoring: %s; its WAL is replayed\n", progress);
    }
}

static void
render_last_drill(const json_t *picture, FILE *to)
{
    const char *good = picture_text(picture, "backups.drill.last_good");

    if (good[0] == 0) {
        (void)fputs("none was ever restored", to);
    } else {
        (void)fprintf(to, "restored and drilled %.10s", good);
    }
    if (picture_bool(picture, "backups.drill.is_skipped")) {
        (void)fprintf(
            to, " (no room for a drill: %s)", picture_text(picture, "backups.drill.text"));
    }
}

void
render_backups(const json_t *picture, FILE *to)
{
    const json_t *b = json_object_get(picture, "backups");
    const char *good = picture_text(b, "backup.last_good");

    if (picture_text(picture, "restore.failure")[0] != 0) {
        (void)fprintf(to, "Restore fails: %s\n", picture_text(picture, "restore.failure"));
    } else if (json_object_get(picture, "restore") != NULL) {
        render_restoring(picture, to);
    }
    if (picture_text(picture, "restored")[0] != 0) {
        (void)fprintf(to, "Restored: %s\n", picture_text(picture, "restored"));
    }
    if (b == NULL) {
        return;
    }
    (void)fprintf(to, "Backup: %s%s", good[0] == 0 ? "none yet" : "last good ", good);
    if (picture_text(b, "verify.last_good")[0] != 0) {
        (void)fprintf(to, ", verified %.10s", picture_text(b, "verify.last_good"));
    }
    if (good[0] != 0) {
        (void)fputs(", ", to);
        render_last_drill(picture, to);
    }
    if (picture_text(b, "job.kind")[0] != 0) {
        (void)fprintf(to,
                      "; %s %s%s",
                      picture_text(b, "job.kind"),
                      picture_text(b, "job.node")[0] == 0 ? "waits for the primary" : "runs on ",
                      picture_text(b, "job.node"));
    }
    (void)fputc('\n', to);
}
