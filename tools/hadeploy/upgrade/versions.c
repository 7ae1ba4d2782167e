/*
 * What the databases' image has, before and after a deployment, and whether that fits the data. The
 * agents notice the same, but only when the update has reached them.
 */
#include <stdlib.h>
#include <string.h>

#include "base/quote.h"
#include "tools/hadeploy/deployment.h"

/* Lines of NAME=value. The libraries are those that sort text. */
#define DESCRIBE                                                                                   \
    "set -- $(ls -v /usr/lib/postgresql/*/bin/postgres)\n"                                         \
    "for last; do all=\"${all:-} $($last --version | cut -d ' ' -f 3)\"; done\n"                   \
    "echo data=$(cat \"$PGDATA/PG_VERSION\" 2>/dev/null)\n"                                        \
    "echo pgbackrest=$(env -i PATH=\"$PATH\" pgbackrest version 2>/dev/null | cut -d ' ' -f 2)\n"  \
    "echo servers=${all# }\n"                                                                      \
    "echo libraries=$(getconf GNU_LIBC_VERSION) $(ldd $last | grep -o 'libicui18n[.a-z0-9]*' | "   \
    "head -n 1)\n"                                                                                 \
    "echo EXTENSIONS=$(dpkg-query -W -f '${db:Status-Status} ${Package}\\n' "                      \
    "'postgresql-[0-9]*-*' 2>/dev/null | sed -n '/-jit/d; s/^installed //p')\n"                    \
    "echo LOCALES=$(sed -n '/^en_US.UTF-8/d; s/^\\([a-z][^ ]*\\) .*/\\1/p' /etc/locale.gen)\n"     \
    "[ ! -e ${last%/bin/*}/lib/llvmjit.so ] || echo JIT=on\n"

static json_t *
described(const char *key, json_t *words)
{
    json_t *facts = json_object();

    ADD(words, "sh", "-c", DESCRIBE);
    const struct outcome answer = ask(key, words);

    EACH_IN(line, lines_of(answer.text)) {
        char *value = format("%s", line);
        const char *name = strsep(&value, "=");

        put_text(facts, name, value != NULL ? value : "");
    }
    /* "before" also fails for a task that is ending, which is normal during an update. */
    if (answer.status > 0 && same(key, "after")) {
        TELL("warn cannot read the versions in the database image: %s. Hawser therefore cannot "
             "check that the image is compatible with your data",
             error_of(&answer));
    }
    return answer.status == 0 ? facts : NULL;
}

static json_t *
describe_image(const char *key, const char *reference)
{
    return described(key, QUESTION(run_docker, "run", "--rm", "--network", "none", reference));
}

static const char *
build_arguments(const json_t *image, const json_t *facts)
{
    const char *base = image_label(image, "base.name");
    const char *all = *base != '\0' ? format(" --build-arg BASE=%s", quote_shell(base).text) : "";

    EACH_IN(name, split("EXTENSIONS LOCALES JIT")) {
        if (*text_of(facts, name) != '\0') {
            all = format("%s --build-arg %s='%s'", all, name, text_of(facts, name));
        }
    }
    return all;
}

/* False after a fault. */
static bool
check_major(const struct image *image, const char *name, const json_t *wanted, long long major)
{
    if (matches(text_of(wanted, "servers"), format("(^| )%lld[^0-9]", major))) {
        return true;
    }
    TELL("fault %s=%s: your data needs PostgreSQL %lld, which this image does not contain. Build "
         "release files with that version, and add your usual build arguments: tools/make-release "
         "images --postgres %lld",
         image->variable,
         name,
         major,
         major);
    if (same(name, image->had.name)) {
        TELL("note the running stack uses this tag, so rebuild the image now, because a task that "
             "restarts could not start");
    }
    TELL("note to upgrade to another major version, %s",
         request.has_release && image_major(request.image_of_database) > major
             ? format("run: %s", command_line("upgrade"))
             : "see docs/guide/upgrades.md");
    return false;
}

void
versions_check_release(struct deployment *d)
{
    const struct image *image = &d->images[0];

    if (!request.has_release || !image_is_of_a_release(image)) {
        return;
    }
    survey_ask_agents(d);
    await_answers();
    if (status_data_major(d->status) != 0) {
        const json_t *wanted = describe_image("release", request.image_of_database);

        await_answers();
        if (wanted != NULL) {
            (void)check_major(
                image, request.image_of_database, wanted, status_data_major(d->status));
        }
        end_if_faulty();
    }
}

static void
check_libraries(const struct image *image, const json_t *had, const json_t *wanted)
{
    const char *before = text_of(had, "libraries");
    const char *after = text_of(wanted, "libraries");

    if (!same(before, after) && request.new_collations) {
        TELL("say note: the libraries that sort text change from %s to %s, so indexes can give "
             "wrong results. After the update, run: hactl reindex",
             before,
             after);
    } else if (!same(before, after)) {
        TELL("fault %s=%s has %s, the running databases have %s: text may sort differently, and "
             "indexes would give wrong answers. Use an image with the same Debian release as "
             "before. Or stop all applications that write, deploy with --new-collations, then run "
             "`hactl reindex` (docs/install/images.md)",
             image->variable,
             image->name,
             after,
             before);
    }
}

/* A major upgrade replaces postgresql-17-pgvector by postgresql-18-pgvector. */
static const char *
without_major(const char *name)
{
    int len = 0;

    (void)sscanf(name, "postgresql-%*[0-9]-%n", &len);
    return name + len;
}

/* Those of tools/make-release for the image `name`, with all that the former image has. */
static const char *
release_options(const char *name, const json_t *former, json_t *had)
{
    json_t *facts = json_copy(had);
    struct list extensions = {0};

    if (image_major(name) == 0) {
        return build_arguments(former, had);
    }
    EACH_IN(package, split(text_of(had, "EXTENSIONS"))) {
        list_add(&extensions, without_major(package));
    }
    put_text(facts, "EXTENSIONS", list_join(extensions, " "));
    return format(" --postgres %lld%s",
                  image_major(name),
                  build_arguments(request.command == CMD_UPGRADE ? NULL : former, facts));
}

/* Release files that were made with other arguments have the same names. */
static void
check_arguments(const struct deployment *d, const json_t *former, json_t *had, const json_t *wanted)
{
    struct list lacking = {0};

    EACH_IN(list, split("EXTENSIONS LOCALES")) {
        struct list kept = {0};

        EACH_IN(name, split(text_of(wanted, list))) {
            list_add(&kept, without_major(name));
        }
        EACH_IN(name, split(text_of(had, list))) {
            list_add(&lacking, list_has(kept, without_major(name)) ? "" : name);
        }
    }
    if (lacking.n > 0) {
        TELL("warn the new image does not contain %s, which the current image has. To build "
             "release files that include it, run: tools/make-release images%s",
             list_join(lacking, ", "),
             release_options(d->images[0].name, former, had));
        put_text(d->plan.weakenings,
                 format("removes %s, so everything that uses it fails", list_join(lacking, ", ")),
                 "image");
    }
}

static void
add_versions(const struct deployment *d, const char *program, const char *had, const char *wanted)
{
    put_text(d->plan.changes,
             format("%s: %s -> %s", program, text_or(had, "unknown"), text_or(wanted, "unknown")),
             "");
}

static void
warn_of_older_pgbackrest(const char *had, const char *wanted)
{
    if (*wanted != '\0' && strverscmp(wanted, had) < 0) {
        TELL("warn this deployment downgrades pgBackRest from %s to %s, so problems that the newer "
             "version has fixed can return. Afterwards, test a restore with: hactl backups drill",
             had,
             wanted);
    }
}

void
versions_check(const struct deployment *d)
{
    const struct image *image = &d->images[0];
    const json_t *container = container_of(d, "database");
    const json_t *former = container;
    json_t *had = NULL;

    if (image->here == NULL || !is_ours(d, "database") ||
        (container != NULL
             ? same(picture_text(container, "Image"), picture_text(image->local, "Id"))
             : !list_has(d->plan.new_images, "database"))) {
        return;
    }
    if (container != NULL) {
        had = described("before", QUESTION(run_docker, "exec", picture_text(container, "Id")));
    } else {
        former = image_inspect(
            "running",
            picture_text(service_of(d, "database"), "Spec.TaskTemplate.ContainerSpec.Image"));
        had = former != NULL ? describe_image("before", picture_text(former, "Id")) : NULL;
    }
    const json_t *wanted = describe_image("after", image->here);

    await_answers();
    /* A task that is ending, or has no data yet, says nothing; a deployment may be its repair. */
    if (*text_of(had, "data") != '\0' &&
        check_major(image, image->name, wanted, strtoll(text_of(had, "data"), NULL, 10))) {
        check_libraries(image, had, wanted);
    }
    if (list_has(d->plan.new_images, "database")) {
        check_arguments(d, former, had, wanted);
        add_versions(
            d, "Hawser", image_label(former, "version"), image_label(image->local, "version"));
        add_versions(d, "PostgreSQL", text_of(had, "servers"), text_of(wanted, "servers"));
        add_versions(d, "pgBackRest", text_of(had, "pgbackrest"), text_of(wanted, "pgbackrest"));
        warn_of_older_pgbackrest(text_of(had, "pgbackrest"), text_of(wanted, "pgbackrest"));
    }
}

void
versions_name_left_behind(const struct deployment *d)
{
    for (const struct image *image = d->images; image < d->images + d->n_images; image++) {
        const char *of_release = image_of_release(image->kind);

        if (!request.has_release || request.command == CMD_UPGRADE || image->here == NULL ||
            same(image->name, of_release) || same(image->kind, "haproxy") ||
            !image_is_older(image->local,
                            image_inspect(format("release.%s", image->kind), of_release))) {
            continue;
        }
        const char *cure =
            format("To use the image of the release files, run: %s", command_line("update"));

        if (!image_is_of_a_release(image)) {
            cure = format(
                "Rebuild the image, then run `%s`. To rebuild it, run this in a clone of this "
                "release: docker build --no-cache --pull --target %s%s -t %s .%s",
                command_line("update"),
                image->kind,
                build_arguments(image->local,
                                image == d->images ? describe_image("after", image->here) : NULL),
                image->name,
                image->is_of_registry ? format(" && docker push %s", image->name) : "");
        }
        TELL("warn %s=%s is older than these release files, so it has NONE of their fixes. %s",
             image->variable,
             image->name,
             cure);
    }
}
