/*
 * Which image each service gets. A tag can move, so an image is known by its content.
 *
 * Swarm pins a registry's image by its digest. `distribute` gives each other image a second tag on
 * all nodes, the pin, which ends with a sum of the content. An image that has come in another way
 * goes by its name, and by its ID once that name has moved. The IDs would not do for all, because
 * Docker's two image stores give one image different IDs.
 *
 * `docker image prune -a` leaves a running image only the last of its tags, which is the pin. So
 * an image that a service runs by its name gets no pin.
 */
#include <stdlib.h>
#include <string.h>

#include "base/quote.h"
#include "base/system/timestamp.h"
#include "tools/hadeploy/deployment.h"

#define ABSENT 1 /* an exit status of ask_image */

static const char *overrides =
    ""; /* `distribute` sends the right images only if it gets these too */

const char *
images_distribute_command(void)
{
    return format("%s%s distribute%s", overrides, request.program, request.options_of_distribute);
}

const char *
image_of_release(const char *kind)
{
    return same(kind, "database")    ? request.image_of_database
           : same(kind, "pgpool")    ? request.image_of_pgpool
           : same(kind, "pgbouncer") ? request.image_of_pgbouncer
                                     : request.image_of_haproxy;
}

void
images_name(struct deployment *d)
{
    bool needs_login = false;

    EACH_IN(kind, split("database " GATEWAYS)) {
        const char *variable = format("HAWSER_%s_IMAGE", in_capitals(kind));
        const char *value = env_get_or(variable, image_of_release(kind));

        if (*env_place(variable) == '\0' && !same(value, image_of_release(kind))) {
            overrides = format("%s%s=%s ", overrides, variable, quote_shell(value).text);
        }
        env_export(variable, value);
        needs_login |= strchr(value, '/') != NULL;
        if (same(kind, "database") || list_has(d->gateways, kind)) {
            d->images[d->n_images++] =
                (struct image){.kind = kind, .variable = variable, .name = value};
        }
    }
    env_export("REGISTRY_LOGIN", needs_login ? "--with-registry-auth" : "");
}

static int64_t
seconds_of(const char *time)
{
    int64_t seconds = 0;

    return timestamp_parse(time, &seconds) != TIMESTAMP_INVALID ? seconds : 0;
}

/* Of what both image stores and all versions of Docker tell alike. */
static const char *
content_of(const json_t *image)
{
    const char *all = format("%lld", (long long)seconds_of(picture_text(image, "Created")));

    EACH_IN(path, split("RootFS.Layers Config.Env Config.Entrypoint Config.Cmd")) {
        for (size_t i = 0; i < json_array_size(below(image, path)); i++) {
            all = format("%s\n%s", all, text_at(below(image, path), i));
        }
    }
    return sum_of(all, "", 0);
}

/* The label hawser.image has the name, the reference, the time of the build and the content. */
void
image_recall(const struct deployment *d, struct image *image)
{
    const json_t *label = json_loads(label_of(d, image->kind, "hawser.image"), 0, NULL);
    const char *deployed = label_of(d, image->kind, "com.docker.stack.image");

    image->had.name = label != NULL ? text_at(label, 0) : deployed;
    image->had.reference = label != NULL ? text_at(label, 1) : deployed;
    image->had.built = text_at(label, 2);
    image->had.content = text_at(label, 3);
}

/* A name with a slash may also be that of an image which no registry has. */
static bool
is_of_registry(const struct deployment *d, const struct image *image, bool is_pulled)
{
    const char *running =
        picture_text(service_of(d, image->kind), "Spec.TaskTemplate.ContainerSpec.Image");
    const bool is_same_name = same(image->had.name, image->name);

    if (is_pulled || same(image->kind, "haproxy") || matches(image->name, "(^|@)sha256:")) {
        return true;
    }
    if (strchr(image->name, '/') == NULL ||
        (is_same_name && !same(image->had.reference, image->name))) {
        return false;
    }
    return (is_same_name && strchr(running, '@') != NULL) ||
           (!same(request.resolve, "always") &&
            json_array_size(below(image->local, "RepoDigests")) > 0);
}

const json_t *
image_inspect(const char *key, const char *reference)
{
    return json_array_get(
        json_loads(ask(key, QUESTION(ask_docker, "image", "inspect", reference)).text, 0, NULL), 0);
}

void
images_ask(struct deployment *d)
{
    d->swarm.digests = json_object();
    for (struct image *image = d->images; image < d->images + d->n_images; image++) {
        /* Swarm will take what the registry has under that tag, so that must be checked. */
        const bool pulls = same(request.resolve, "always") && strchr(image->name, '/') != NULL;
        const struct outcome answer =
            ask(format("image.%s", image->kind),
                QUESTION(ask_image, image->name, pulls ? "always" : "missing"));

        image_recall(d, image);
        image->local = json_array_get(json_loads(answer.text, 0, NULL), 0);
        image->error = error_of(&answer);
        image->had.local = image->local;
        if (image->local == NULL && answer.status != ABSENT && answer.status != UNANSWERED) {
            survey_refuse(
                format("Reading the image %s failed: %s", image->name, error_of(&answer)));
        }
        if (*image->had.name != '\0' && !same(image->had.reference, image->name)) {
            image->had.local =
                image_inspect(format("former.%s", image->kind), image->had.reference);
        }
        image->content = content_of(image->local);
        image->built = picture_text(image->local, "Created");
        image->is_of_registry = is_of_registry(d, image, answer.status == 0);
        if (below(image->local, "RepoDigests") != NULL && strchr(image->name, '/') != NULL) {
            put_text(d->swarm.digests,
                     image->name,
                     json_dumps(below(image->local, "RepoDigests"), JSON_ENCODE_ANY));
        }
    }
}

const char *
image_pin(const struct image *image)
{
    const char *content = content_of(image->local);

    if (matches(image->name, format("-%s$", content))) {
        return image->name;
    }
    return format(
        "%s%s-%s", image->name, matches(image->name, ":[^/]*$") ? "" : ":latest", content);
}

bool
image_is_pinned_here(const struct image *image)
{
    const json_t *tags = below(image->local, "RepoTags");

    for (size_t i = 0; i < json_array_size(tags); i++) {
        if (same(text_at(tags, i), image_pin(image))) {
            return true;
        }
    }
    return false;
}

/* Without a recorded content, only this node's container and the age of the tasks tell. During an
 * update, some of those still have the service's former image, and tell nothing. */
static bool
has_moved(const struct deployment *d, const struct image *image)
{
    const json_t *container = container_of(d, image->kind);
    const json_t *service = service_of(d, image->kind);
    const char *wanted = picture_text(service, "Spec.TaskTemplate.ContainerSpec.Image");
    bool is_newer = false;

    if (*image->had.content != '\0') {
        return !same(image->had.content, image->content);
    }
    EACH(task, d->swarm.tasks) {
        is_newer |= same(picture_text(task, "ServiceID"), picture_text(service, "ID")) &&
                    same(picture_text(task, "Spec.ContainerSpec.Image"), wanted) &&
                    same(picture_text(task, "DesiredState"), "running") &&
                    seconds_of(picture_text(task, "CreatedAt")) < seconds_of(image->built);
    }
    return is_newer || request.updates ||
           (container != NULL && same(picture_text(container, "Config.Image"), wanted) &&
            !same(picture_text(container, "Image"), picture_text(image->local, "Id")));
}

static bool
stays(const struct deployment *d, const struct image *image, bool is_pinned)
{
    if (image->local == NULL || d->keeps_images) {
        return true;
    }
    if (!has_moved(d, image)) {
        return !is_pinned || !matches(image->had.reference, "^sha256:");
    }
    if (request.updates || image->had.local != NULL ||
        seconds_of(image->built) >= seconds_of(image->had.built)) {
        return false;
    }
    TELL("warn this manager has an outdated copy of the image %s, so the stack keeps %s. On a "
         "manager that has the current image, run: %s",
         image->name,
         image->had.reference,
         images_distribute_command());
    return true;
}

void
image_keep(struct image *image)
{
    image->is_kept = true;
    image->reference = image->had.reference;
    image->content = image->had.content;
    image->built = image->had.built;
    if (image->had.local != NULL) {
        image->local = image->had.local;
        image->here = image->reference;
    }
    env_set(image->variable, image->reference);
}

void
image_choose(const struct deployment *d, struct image *image, bool is_pinned)
{
    const bool is_same_name = same(image->had.name, image->name);

    image->reference = image->name;
    image->here = image->local != NULL ? image->name : NULL;
    if (image->is_of_registry) {
        return;
    }
    if (is_same_name && stays(d, image, is_pinned)) {
        image_keep(image);
    } else if (is_pinned || is_same_name) {
        image->reference = is_pinned ? image_pin(image) : picture_text(image->local, "Id");
    }
    env_set(image->variable, image->reference);
}

const char *
image_load_commands(const char *kind, const char *reference)
{
    const char *load = format("docker load -i hawser-%s.tar.gz", kind);
    const char *pin = strrchr(reference, '-');

    /* The archive has the tag of the release, without the pin. */
    return pin != NULL && matches(pin, "^-[0-9a-f]{12}$")
               ? format(
                     "%s && docker tag %.*s %s", load, (int)(pin - reference), reference, reference)
               : load;
}

/* A manager that runs no gateway may have lost that image, and must still be able to deploy. */
static bool
is_needed_here(const struct image *image)
{
    return !image->is_kept || same(image->kind, "database") ||
           request.decision == DECIDE_DISTRIBUTE;
}

void
images_explain_missing(const struct deployment *d)
{
    bool needs_loading = false;

    for (const struct image *image = d->images; image < d->images + d->n_images; image++) {
        /* Without a reference, this command has not chosen the image, and does not use it. */
        if (image->reference == NULL || image->here != NULL || !is_needed_here(image)) {
            continue;
        }
        TELL("note Docker cannot find %s: %s", image->name, image->error);
        if (strchr(image->name, '/') != NULL || same(image->kind, "haproxy")) {
            TELL("note check the image's name and your `docker login`. If the registry has deleted "
                 "the image, load it from the release files that it came from, and push it again");
        } else {
            TELL("note if `docker system prune` has removed that image, run this command in the "
                 "directory of the release files that it came from: %s",
                 image_load_commands(image->kind, image->name));
            needs_loading = true;
        }
    }
    if (needs_loading) {
        TELL("note before you try again, copy the loaded images to the other nodes: %s",
             images_distribute_command());
    }
}

bool
image_demand(const struct image *image)
{
    if (image->here == NULL) {
        TELL("%s %s=%s: this image was not found on this machine or in a registry. To load or "
             "build it, see docs/install/swarm.md",
             is_needed_here(image) ? "fault" : "warn",
             image->variable,
             image->name);
    }
    return image->here != NULL;
}

bool
image_is_older(const json_t *image, const json_t *other)
{
    return seconds_of(picture_text(image, "Created")) < seconds_of(picture_text(other, "Created"));
}

long long
image_major(const char *name)
{
    const char *tag = strrchr(name, ':');
    const char *suffix = tag != NULL ? strstr(tag, "-pg") : NULL;

    return suffix != NULL ? strtoll(suffix + strlen("-pg"), NULL, 10) : 0;
}

const char *
image_label(const json_t *image, const char *name)
{
    return text_of(below(image, "Config.Labels"), format("org.opencontainers.image.%s", name));
}

bool
image_is_of_a_release(const struct image *image)
{
    return matches(
        image->name,
        format("(^|/)hawser-%s:[0-9]+\\.[0-9]+\\.[0-9]+(-pg[0-9]+)?(-[0-9a-f]{12})?(@.*)?$",
               image->kind));
}

bool
image_has_both_versions(const char *name)
{
    return matches(name, "-pg[0-9]+" TAG_WITH "[0-9]+$");
}

void
image_refuse_unfinished_upgrade(const struct image *image)
{
    if (image_has_both_versions(image->had.name) || image_has_both_versions(image->name)) {
        DIE("a major upgrade of PostgreSQL is not finished, so nothing was changed. First run `%s` "
            "if the data is upgraded, and otherwise `%s`",
            command_line("upgrade --finish"),
            command_line("upgrade --undo"));
    }
}
