/*
 * Bringing the images to all nodes, and the directory deploy to all managers. The request says
 * which of the two. A node that SSH does not reach is asked by a probe whether it needs anything.
 */
#include <string.h>

#include "tools/hadeploy/deployment.h"

static bool
is_other_node(const struct deployment *d, const json_t *node)
{
    return node_is_ready(node) && !same(picture_text(node, "ID"), picture_text(d->engine, "node"));
}

/* Its text says why SSH fails. */
static struct outcome
try_ssh(const json_t *node)
{
    return ask(format("ssh.%s", picture_text(node, "ID")),
               QUESTION(try_ssh, node_name_of(node), node_address(node)));
}

/* A task that fails has found its image. probes.c reports why the node cannot run it. */
static bool
has_image(const json_t *node, const char *reference)
{
    const struct probed *tasks = probe_image(format("%.8s", sum_of(reference, "", 0)), reference);

    return probe_has(tasks, node_name_of(node), "Complete") ||
           probe_has(tasks, node_name_of(node), "Failed");
}

/* The nodes that SSH does not reach, and that lack this reference. */
static json_t *
out_of_reach(const struct deployment *d, const char *reference)
{
    json_t *nodes = json_array();

    EACH(node, d->swarm.nodes) {
        if (is_other_node(d, node) && try_ssh(node).status > 0 && !has_image(node, reference)) {
            (void)json_array_append(nodes, node);
        }
    }
    await_answers();
    return nodes;
}

/* The verb `distribute` also sends a registry's image, for nodes that cannot pull it. */
static bool
is_sent(const struct image *image)
{
    return request.sends_images && (!image->is_of_registry || !request.skips_pulled);
}

static void
choose(const struct deployment *d, struct image *image)
{
    const bool may_pin = image->local != NULL && !image->is_of_registry;

    image_choose(d,
                 image,
                 may_pin && (image_is_pinned_here(image) ||
                             json_array_size(out_of_reach(d, image_pin(image))) == 0));
    if (!image_demand(image)) {
        return;
    }
    if (image->is_kept && image->had.local == NULL && !same(image_pin(image), image->reference)) {
        TELL("fault this manager does not have the image %s, which the stack uses, so it cannot "
             "copy it to other nodes. Load the image here with docker load, or run this command on "
             "a manager that has it",
             image->reference);
    }
    EACH(node, out_of_reach(d, image->reference)) {
        TELL("fault %s needs the image %s, but %s",
             node_name_of(node),
             image->name,
             try_ssh(node).text);
    }
}

void
distribute_send(const struct deployment *d, const char *name, const char *pin)
{
    EACH(node, d->swarm.nodes) {
        if (is_other_node(d, node) && try_ssh(node).status == 0) {
            STEP(send_image, node_name_of(node), node_address(node), name, pin);
        }
    }
}

static void
send_image(const struct deployment *d, const struct image *image)
{
    const char *pin = matches(image->reference, "^sha256:") ? image->name : image->reference;

    if (!image->is_of_registry) {
        STEP(tag_image, image->here, image->name, pin);
    }
    distribute_send(d, image->name, pin);
}

static void
send_files(const struct deployment *d)
{
    STEP(install_command);
    EACH(node, d->swarm.nodes) {
        if (!is_other_node(d, node) || !same(picture_text(node, "Spec.Role"), "manager")) {
            continue;
        }
        if (try_ssh(node).status == 0) {
            STEP(send_files, node_name_of(node), node_address(node));
        } else {
            TELL("warn the deploy directory is not copied to %s, because %s",
                 node_name_of(node),
                 try_ssh(node).text);
        }
    }
}

static struct list
nodes_that_are_down(const struct deployment *d)
{
    struct list ready = {0}; /* a machine that has joined anew is listed twice */
    struct list down = {0};

    EACH(node, d->swarm.nodes) {
        list_add(&ready, node_is_ready(node) ? node_name_of(node) : "");
    }
    EACH(node, d->swarm.nodes) {
        list_add(&down, list_has(ready, node_name_of(node)) ? "" : node_name_of(node));
    }
    return down;
}

void
decide_distribute(struct deployment *d)
{
    prepare_variables(d);
    TELL("doing testing the SSH connections to the other nodes");
    images_ask(d);
    await_answers();
    for (size_t i = 0; i < d->n_images; i++) {
        if (is_sent(&d->images[i])) {
            choose(d, &d->images[i]);
        }
    }
    images_explain_missing(d);
    end_if_faulty();
    for (size_t i = 0; i < d->n_images; i++) {
        if (is_sent(&d->images[i])) {
            send_image(d, &d->images[i]);
        }
    }
    if (request.sends_files) {
        send_files(d);
    }
    if (nodes_that_are_down(d).n > 0 && request.sends_images) {
        TELL("%s nothing was copied to these nodes, because they are down: %s. When they are up "
             "again, run: %s",
             request.skips_pulled ? "warn" : "die",
             list_join(nodes_that_are_down(d), " "),
             images_distribute_command());
    }
}

/* ---- registries ---- */

/* Where the file names the image of a release, it gets that of this one, from the same place. */
static void
renew(struct image *image)
{
    const char *of_release = image_of_release(image->kind);
    const char *had = image->name;
    const int prefix = (int)(basename(had) - had);

    image->name = format("%.*s%s", prefix, had, of_release);
    if (prefix > 0) {
        image->local = image_inspect(format("release.%s", image->kind), of_release);
        /* A registry may remove what has lost its tag, and the way back needs the former image. */
        STEP(push_image, of_release, image_pin(image), "untag");
        STEP(push_image, of_release, image->name, "");
    }
    if (!same(had, image->name)) {
        STEP(rename_image, image->variable, had, image->name);
    }
}

void
decide_push(struct deployment *d)
{
    prepare_variables(d);
    if (request.updates && !stack_runs(d)) {
        DIE("the stack %s is not running, so there is nothing to update. To deploy it, run: %s",
            env_get("STACK"),
            command_line("deploy"));
    }
    refuse_newer_stack(d);
    if (request.updates) { /* before the file and the nodes get the new images */
        former_defaults_demand_choices(d);
        encryption_demand_choice(d);
        end_if_faulty();
    }
    if (request.command == CMD_UPDATE) {
        image_recall(d, &d->images[0]);
        image_refuse_unfinished_upgrade(&d->images[0]);
        versions_check_release(d);
    }
    if (request.updates && defaults_are_former(d)) {
        survey_ask_agents(d);
        await_answers();
        secrets_find_generations(d);
        env_export("PRIMARY_IP", text_of(d->running, "PRIMARY_IP"));
        env_export("REPLICAS_IP", text_of(d->running, "REPLICAS_IP"));
        former_defaults_check_logins(d);
    }
    for (struct image *image = d->images; image < d->images + d->n_images; image++) {
        if (*request.registry != '\0' && !same(image->kind, "haproxy")) {
            const char *there = format("%s/%s", request.registry, basename(image->name));

            STEP(push_image, image->name, there, "");
            STEP(put, image->variable, there);
        } else if (request.has_release && *env_place(image->variable) != '\0' &&
                   image_is_of_a_release(image)) {
            renew(image);
        }
    }
}
