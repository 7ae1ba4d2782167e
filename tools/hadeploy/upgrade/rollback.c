/*
 * Rolling back to earlier images: whether that is still possible, and the command that does it.
 *
 * After an update the members raise the cluster's level (base/level.h). From then on, the agent of
 * a release with a lower level exits at its start. Released images cannot be asked for their level,
 * so it follows from the version in their label.
 */
#include <string.h>

#include "base/level.h"
#include "tools/hadeploy/deployment.h"

#define UNKNOWN_LEVEL 0

/* By level, the first release that supports it. */
static const char *const FIRST_RELEASES[] = {[9] = "0.5.0", [10] = "0.7.0"};

_Static_assert(HA_COUNT_OF(FIRST_RELEASES) == LEVEL_CURRENT + 1, "a new level needs its release");

/* Unknown for an image without a version, and for a release that is newer than this program. The
 * levels below LEVEL_OLDEST_RUN count as one. */
static int64_t
highest_level_of(const json_t *image)
{
    const char *version = image_label(image, "version");

    if (!matches(version, "^[0-9]+\\.[0-9]+\\.[0-9]+") || strverscmp(version, HAWSER_VERSION) > 0) {
        return UNKNOWN_LEVEL;
    }
    for (int64_t level = LEVEL_CURRENT; level >= LEVEL_OLDEST_RUN; level--) {
        if (strverscmp(version, FIRST_RELEASES[level]) >= 0) {
            return level;
        }
    }
    return LEVEL_OLDEST_RUN - 1;
}

static int64_t
cluster_level(const struct deployment *d)
{
    return picture_int(d->status, "level.in_force");
}

bool
rollback_is_below_level(const json_t *image, int64_t level)
{
    return highest_level_of(image) != UNKNOWN_LEVEL && highest_level_of(image) < level;
}

void
rollback_refuse_old_image(const struct deployment *d)
{
    const struct image *image = &d->images[0];

    if (rollback_is_below_level(image->local, LEVEL_OLDEST_RUN)) {
        DIE("%s=%s: this image has Hawser %s, but these scripts deploy only %s and later, so "
            "nothing was changed. An updated cluster cannot be rolled back to that release. Use an "
            "image that was built from this release. To update an old stack, run: %s",
            image->variable,
            image->name,
            image_label(image->local, "version"),
            FIRST_RELEASES[LEVEL_OLDEST_RUN],
            command_line("update"));
    }
}

void
rollback_check_level(const struct deployment *d)
{
    const struct image *image = &d->images[0];
    const char *version = image_label(image->local, "version");

    /* A restore creates a new cluster, at the level of its image. */
    if (!stack_runs(d) || request.decision == DECIDE_RESTORE ||
        !(will_start(d, "database") || will_start(d, "witness"))) {
        return;
    }
    if (rollback_is_below_level(image->local, cluster_level(d))) {
        TELL("fault %s=%s: this image has Hawser %s, which supports the protocol version (level) "
             "%lld at most, but the cluster is already at level %lld. The databases could not "
             "start with it, and the protocol version cannot be lowered. Keep the current image, "
             "or use a newer release (docs/guide/upgrades.md)",
             image->variable,
             image->name,
             version,
             (long long)highest_level_of(image->local),
             (long long)cluster_level(d));
    } else if (cluster_level(d) == UNKNOWN_LEVEL &&
               rollback_is_below_level(image->local, LEVEL_CURRENT) &&
               list_has(d->plan.new_images, "database")) {
        TELL("warn no agent reports the cluster's protocol version (level), so Hawser cannot check "
             "whether the image is too old for this cluster. If the level is above %lld, Hawser %s "
             "cannot start, and you must deploy a newer image again",
             (long long)highest_level_of(image->local),
             version);
    }
}

/* Returns a reference to the image that the service runs, or "". If this deployment moves the
 * image's name to other content, only a container on this node still has the former ID. */
static const char *
former_reference(const struct deployment *d, const struct image *image)
{
    const char *former =
        picture_text(service_of(d, image->kind), "Spec.TaskTemplate.ContainerSpec.Image");

    return same(image->had.reference, image->name) && strchr(former, '@') == NULL
               ? picture_text(container_of(d, image->kind), "Image")
               : former;
}

static bool
is_replaced(const struct deployment *d, const struct image *image)
{
    return service_of(d, image->kind) != NULL && list_has(d->plan.new_images, image->kind);
}

static const json_t *
inspect_former(const struct deployment *d, const struct image *image)
{
    const char *former = former_reference(d, image);

    return is_replaced(d, image) && *former != '\0'
               ? image_inspect(format("rollback.%s", image->kind), former)
               : NULL;
}

bool
rollback_has_old_image(const struct deployment *d)
{
    return rollback_is_below_level(inspect_former(d, &d->images[0]), LEVEL_OLDEST_RUN);
}

/* Returns false after a note if the command cannot get the service's former image as it is. */
static bool
is_former_available(const struct deployment *d, const struct image *image)
{
    const char *former = former_reference(d, image);

    if (*former == '\0') {
        TELL("note this manager cannot identify the image that %s runs now, because the new image "
             "has the same tag. A rollback from here therefore leaves that service on the new "
             "image. To roll it back too, deploy from the previous release files",
             of_stack(image->kind));
        return true;
    }
    if (inspect_former(d, image) != NULL || strpbrk(former, "/@") != NULL ||
        same(image->kind, "haproxy")) {
        return true;
    }
    TELL(
        "note a rollback needs the image %s, which this manager no longer has. To get it back, run "
        "this command in the directory of the previous release files: %s",
        former,
        image_load_commands(image->kind, former));
    return false;
}

static void
explain_limits(const struct deployment *d, const json_t *former_database)
{
    const int64_t new_level = highest_level_of(d->images[0].local);

    if (rollback_is_below_level(former_database, new_level)) {
        TELL("note you can roll back to Hawser %s only until the cluster raises its protocol "
             "version (level), by default ten minutes after the last member was updated. To keep "
             "the rollback possible, run `hactl level hold` before then",
             image_label(former_database, "version"));
    }
    if (request.has_release) {
        TELL("note keep the previous release files, because `docker system prune -a` removes the "
             "images that a rollback needs");
    }
}

void
rollback_print_command(const struct deployment *d)
{
    const json_t *former_database = inspect_former(d, &d->images[0]);
    const char *variables = "";
    bool has_images = true;

    if (rollback_is_below_level(former_database, cluster_level(d))) {
        TELL(
            "note this deployment cannot be rolled back, because the previous image has Hawser %s, "
            "which does not support the cluster's protocol version (level) %lld",
            image_label(former_database, "version"),
            (long long)cluster_level(d));
        return;
    }
    for (const struct image *image = d->images; image < d->images + d->n_images; image++) {
        if (is_replaced(d, image)) {
            const char *former = former_reference(d, image);

            has_images &= is_former_available(d, image);
            variables = *former != '\0' ? format("%s%s=%s ", variables, image->variable, former)
                                        : variables;
        }
    }
    if (*variables == '\0') {
        return;
    }
    const char *options = format("%s%s",
                                 request.gateway == USE_HAPROXY ? " --gateway haproxy" : "",
                                 request.new_collations ? " --new-collations" : "");

    if (has_images) {
        TELL("note if you need to roll back this deployment, run the command in the next line");
    }
    TELL("complain hawser: %s: %s%s%s",
         has_images ? "rollback command" : "note: after that, roll back with",
         variables,
         command_line("deploy --wait"),
         options);
    explain_limits(d, former_database);
}
