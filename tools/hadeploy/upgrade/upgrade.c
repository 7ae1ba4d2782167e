/*
 * `hawser upgrade`: the images before and after a major upgrade, which the agents carry out.
 *
 * Only release files that were made with --postgres start an upgrade. It deploys an image with both
 * versions, whose name is that of the new image and "-with-OLD". That name and the agents' status
 * show how far an earlier command has got. With any other image, hactl gets the command as typed.
 */
#include <string.h>

#include "tools/hadeploy/deployment.h"

#define PREVIOUS_LABEL "hawser.upgrade.previous" /* the image that --undo returns to */

/* The new version of the upgrade that has deployed this image, or 0. */
static long long
begun_major(const struct image *image)
{
    return image_has_both_versions(image->had.name) ? image_major(image->had.name) : 0;
}

/* The name of the image on which the upgrade ends. */
static const char *
final_name(const char *deployed)
{
    const char *with = strstr(strrchr(deployed, ':'), TAG_WITH);

    return image_has_both_versions(deployed) ? format("%.*s", (int)(with - deployed), deployed)
                                             : deployed;
}

/* The check that comes before an upgrade gets no --hold. */
static void
run_hactl(const char *major, bool is_check)
{
    json_t *words = STEP_WORDS(run_hactl_upgrade);
    const char *const all[] = {major,
                               is_check ? "--check" : "",
                               request.hold && is_check == request.check ? "--hold" : "",
                               request.one_copy ? "--one-copy" : "",
                               *request.mode != '\0' ? "--mode" : "",
                               request.mode,
                               request.finish ? "--finish" : "",
                               request.undo ? "--undo" : "",
                               request.force ? "--force" : ""};

    for (size_t i = 0; i < HA_COUNT_OF(all); i++) {
        if (*all[i] != '\0') {
            ADD(words, all[i]);
        }
    }
    step(words);
}

/* hactl refuses the other command lines, and no image must be deployed before that. */
static bool
is_well_formed(void)
{
    if (request.finish || request.undo) {
        return request.finish != request.undo && !request.check && !request.hold &&
               !request.one_copy && *request.mode == '\0' && *request.name == '\0';
    }
    return !(request.check && request.hold) && matches(request.mode, "^(link|clone|copy)?$");
}

/* Returns the major version of the data. */
static long long
ask_cluster(struct deployment *d)
{
    survey_demand(d);
    refuse_newer_stack(d);
    survey_ask_agents(d);
    await_answers();
    if (status_data_major(d->status) == 0) {
        DIE("no database of the stack %s reports its PostgreSQL version, so nothing was changed. "
            "To find the cause, run: %s",
            env_get("STACK"),
            command_line("status"));
    }
    return status_data_major(d->status);
}

/* A restart of the primary would undo such an upgrade. */
static bool
is_converting(const json_t *status)
{
    return picture_bool(status, "upgrade.has_way_back") && !status_is_checking_upgrade(status);
}

static const json_t *
find_image(const char *key, const char *reference)
{
    const struct outcome answer = ask(key, QUESTION(ask_image, reference, "missing"));

    await_answers();
    return json_array_get(json_loads(answer.text, 0, NULL), 0);
}

static _Noreturn void
refuse_without_image(const char *reference)
{
    DIE("this manager does not have the image %s, so nothing was changed. Run this command on a "
        "manager that has it, or load it in the directory of the release files that it came from: "
        "%s",
        reference,
        image_load_commands("database", reference));
}

static const json_t *
demand_deployed_image(const struct image *image)
{
    const json_t *deployed = find_image("deployed", image->had.reference);

    if (deployed == NULL) {
        refuse_without_image(image->had.reference);
    }
    return deployed;
}

static const char *
previous_name(const struct image *image)
{
    return image_has_both_versions(image->had.name)
               ? text_of(below(demand_deployed_image(image), "Config.Labels"), PREVIOUS_LABEL)
               : image->had.name;
}

/* With `updates`, the gateways get the images of the release files too. */
static void
deploy_image(const struct image *image, const char *name, bool updates)
{
    if (!same(image->name, name)) {
        STEP(rename_image, image->variable, image->name, name);
    }
    STEP(roll_out, updates ? "1" : "");
}

/* ---- the upgrade ---- */

/* The old version's ha_fence comes from the deployed image, and works only with its own agent. */
static void
refuse_other_release(const json_t *deployed, long long from)
{
    const char *version = image_label(deployed, "version");

    /* This program may come from the deployed image, so its own version says nothing. */
    if (strstr(request.image_of_database, format(":%s-pg", version)) == NULL) {
        DIE("the stack runs Hawser %s, but an upgrade to %s needs the same version of Hawser, so "
            "nothing was changed. First build release files with `tools/make-release images "
            "--postgres %lld`, and run `hawser update` with them. Then run this command again",
            text_or(version, "of an unknown version"),
            request.image_of_database,
            from);
    }
}

/* Nodes that pull their image get the new ones from the same repository. */
static const char *
name_for_release(const char *deployed)
{
    const char *last = basename(deployed);

    return last == deployed ? request.image_of_database
                            : format("%.*s%s",
                                     (int)(last - deployed) + (int)strcspn(last, ":@"),
                                     deployed,
                                     strchr(request.image_of_database, ':'));
}

static void
deploy_both_versions(const struct deployment *d, long long from)
{
    const struct image *image = &d->images[0];
    const char *next = name_for_release(image->had.name);
    const char *combined = format("%s" TAG_WITH "%lld", next, from);

    refuse_other_release(demand_deployed_image(image), from);
    if (request.check && !same(image->had.name, combined)) {
        STEP(demand_consent, "the check needs both PostgreSQL versions, so the databases restart");
    }
    STEP(load_release);
    STEP(combine_images,
         image->had.reference,
         combined,
         format(PREVIOUS_LABEL "=%s", previous_name(image)));
    /* With the new image, every manager can finish the upgrade. */
    if (strchr(next, '/') != NULL) {
        STEP(push_image, request.image_of_database, next, "");
        STEP(push_image, combined, combined, "");
    } else {
        distribute_send(d, next, next);
    }
    TELL("say the databases get the image with both versions, and still run PostgreSQL %lld. If "
         "this command stops early, run it again, or return to the previous image with: %s",
         from,
         command_line("upgrade --undo"));
    deploy_image(image, combined, true);
}

static bool
has_major(const json_t *status, long long major)
{
    EACH(each, below(status, "postgres_majors")) {
        if (json_integer_value(each) == major) {
            return true;
        }
    }
    return false;
}

/* The new primary forgets the earlier backups' results before it has tended the new data. */
static void
back_up(const json_t *status, bool is_upgraded)
{
    if (below(status, "backups") == NULL) {
        TELL("note backups are not configured, so there is no backup of the upgraded data. See "
             "docs/guide/backup-and-recovery.md");
    } else if (!is_upgraded || picture_bool(status, "upgrade.needs_tending") ||
               *picture_text(status, "backups.backup.last_good") == '\0') {
        STEP(back_up_upgraded_data);
    }
}

static void
advance(struct deployment *d, long long to, bool has_files)
{
    const long long from = ask_cluster(d);
    const bool is_begun = begun_major(&d->images[0]) == to;
    const char *major = format("%lld", to);

    if (from > to || (from == to && !is_begun)) {
        run_hactl(request.name, request.check);
        return;
    }
    if (same(picture_text(d->status, "site.role"), "standby")) {
        run_hactl(major, true); /* which explains what to do instead */
        return;
    }
    if (begun_major(&d->images[0]) != 0 && !is_begun) {
        image_refuse_unfinished_upgrade(&d->images[0]);
    }
    if (from < to && !is_converting(d->status)) {
        /* An image with both versions that the owner has built stays. */
        if (has_files && (is_begun || !has_major(d->status, to))) {
            deploy_both_versions(d, from);
        }
        STEP(wait_for_standbys);
        if (!request.check) {
            run_hactl(major, true);
        }
    }
    run_hactl(major, request.check);
    if (!request.check && !request.hold) {
        back_up(d->status, from == to);
        TELL("say the cluster runs PostgreSQL %lld. Test your applications. Then, to delete the "
             "old version's data and programs, run: %s",
             to,
             command_line("upgrade --finish"));
    }
}

/* ---- its two ends ---- */

static void
finish(struct deployment *d)
{
    const struct image *image = &d->images[0];
    const char *next = final_name(image->had.name);
    const long long to = image_major(next);

    if (ask_cluster(d) != to) {
        DIE("the cluster does not run PostgreSQL %lld yet, so nothing was changed. To continue the "
            "upgrade, run `%s`. To cancel it, run `%s`",
            to,
            command_line(format("upgrade %lld", to)),
            command_line("upgrade --undo"));
    }
    if (!same(picture_text(d->status, "upgrade.phase"), "done")) {
        run_hactl("", false); /* which explains that there is nothing to finish */
        return;
    }
    if (find_image("next", next) == NULL) {
        if (!request.has_release || !same(next, request.image_of_database)) {
            refuse_without_image(next);
        }
        STEP(load_release);
    }
    if (picture_bool(d->status, "upgrade.keeps_old_data")) {
        if (!request.force) {
            back_up(d->status, true);
        }
        run_hactl("", false);
    }
    if (*status_lagging_database(d->status, request.force) != '\0') {
        TELL("%s %s is not replicating the upgraded data yet, so the databases keep the image with "
             "both versions. When it is, run: %s",
             request.force ? "note" : "die",
             status_lagging_database(d->status, request.force),
             command_line("upgrade --finish"));
        return;
    }
    deploy_image(image, next, false);
    TELL("say the upgrade is finished. From now on, build your release files with: "
         "tools/make-release images --postgres %lld",
         to);
}

static void
undo(struct deployment *d)
{
    const struct image *image = &d->images[0];
    const long long major = ask_cluster(d);

    /* hactl explains why it is too late. */
    if (major == begun_major(image)) {
        run_hactl("", false);
        return;
    }
    if (is_converting(d->status)) {
        run_hactl("", false);
    }
    STEP(wait_for_standbys);
    deploy_image(image, previous_name(image), false);
    TELL("say the upgrade is canceled, and the cluster runs PostgreSQL %lld with its previous "
         "image",
         major);
}

static bool
is_typed(long long major)
{
    return same(request.name, format("%lld", major));
}

void
decide_upgrade(struct deployment *d)
{
    decide_look(d);
    if (*request.lost != '\0') {
        DIE("%s", request.lost);
    }
    struct image *image = &d->images[0];
    const long long offered = request.has_release ? image_major(request.image_of_database) : 0;

    image_recall(d, image);
    const long long begun = begun_major(image);
    /* An earlier --finish may have been interrupted while it deployed this image. */
    const bool is_final = same(image->name, image->had.name) &&
                          matches(image->name, ":[0-9]+\\.[0-9]+\\.[0-9]+-pg[0-9]+$");
    const bool goes_on = is_well_formed() && !request.finish && !request.undo;

    if (is_well_formed() && request.finish && (begun != 0 || is_final)) {
        finish(d);
    } else if (is_well_formed() && request.undo &&
               (begun != 0 || image_has_both_versions(image->name))) {
        undo(d);
    } else if (goes_on && offered != 0 && (*request.name == '\0' || is_typed(offered))) {
        advance(d, offered, true);
    } else if (goes_on && begun != 0 && is_typed(begun)) {
        advance(d, begun, false);
    } else {
        run_hactl(request.name, request.check);
        if (request.finish) {
            TELL("say next, set HAWSER_DATABASE_IMAGE to an image that has only the new PostgreSQL "
                 "version, then run: %s",
                 command_line("deploy"));
        }
    }
}
