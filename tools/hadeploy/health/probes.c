/*
 * Whether each node has the images, the directories, IPVS and the ports. A probe is a task on each
 * node. Its answer is its exit status, because Docker delivers a log late or never.
 */
#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "tools/hadeploy/deployment.h"

/* This program frees nothing (hadeploy.h). NOLINTBEGIN(clang-analyzer-unix.Malloc) */

#define GLANCE_SECONDS 10
/* A machine answers with ANSWERED, plus NO_IPVS, plus the position of a port that is taken. */
#define NO_IPVS 32
#define TRY_PORTS                                                                                  \
    "answer=64 n=0\n"                                                                              \
    "has_ipvs || answer=96\n"                                                                      \
    "for port in %s; do\n"                                                                         \
    "n=$((n + 1))\n"                                                                               \
    "! grep -qsE \":$port 0+:0000 0A \" /proc/net/tcp /proc/net/tcp6 || exit $((answer + n))\n"    \
    "done\n"                                                                                       \
    "exit $answer"
/* Docker loads the module only for the first service that needs it. */
#define HAS_IPVS                                                                                   \
    "has_ipvs() { [ -e /proc/net/ip_vs ] ||\n"                                                     \
    "grep -qs /ip_vs.ko \"/node-lib/modules/$(uname -r)/modules.dep\"; }\n"

const struct probed *
probe_read_tasks(const char *text)
{
    const struct list lines = lines_of(text);
    struct probed *tasks = MUST(calloc(lines.n + 1, sizeof *tasks));

    for (size_t i = 0; i < lines.n; i++) {
        char *rest = format("%s", lines.items[i]);
        const char *state = strsep(&rest, "|");
        const char *node = strsep(&rest, "|");
        const char *code = rest != NULL ? strstr(rest, "exit (") : NULL;

        tasks[i] = (struct probed){.node = node != NULL ? node : "",
                                   .state = format("%.*s", (int)strcspn(state, " "), state),
                                   .error = rest != NULL ? rest : "",
                                   .answer = code != NULL ? strtol(code + 6, NULL, 10) : 0};
    }
    return tasks;
}

const struct probed *
probe(const char *key, int seconds, json_t *options)
{
    json_t *words =
        QUESTION(probe_nodes, key, format("%d", seconds), "--read-only", "--entrypoint", "sh");

    (void)json_array_extend(words, options);
    const struct outcome answer = ask(format("probe.%s", key), words);

    if (answer.status > 0) {
        survey_refuse(format("Starting a test task failed: %s", error_of(&answer)));
    }
    return probe_read_tasks(answer.text);
}

static const struct probed *
probe_as_nobody(
    const char *key, int seconds, json_t *options, const char *image, const char *script)
{
    ADD(options, "--network", "host", "--user", "65534", image, "-c", script);
    return probe(key, seconds, options);
}

const struct probed *
probe_image(const char *key, const char *reference)
{
    return probe_as_nobody(key, PROBE_SECONDS, json_array(), reference, "true");
}

const struct probed *
probe_machines(const char *key, int seconds, const char *image, const char *script)
{
    return probe_as_nobody(key,
                           seconds,
                           WORDS("--mount", "type=bind,source=/lib,target=/node-lib,readonly"),
                           image,
                           format(HAS_IPVS "%s", script));
}

struct probed
probe_on(const struct probed *tasks, const char *node)
{
    EACH_PROBED(task, tasks) {
        if (same(task->node, node)) {
            return *task;
        }
    }
    return (struct probed){node, "", "", 0};
}

bool
probe_has(const struct probed *tasks, const char *node, const char *state)
{
    return same(probe_on(tasks, node).state, state);
}

static bool has_failure;

void
probes_record_failure(void)
{
    has_failure = true;
}

bool
probes_have_failed(void)
{
    return has_failure;
}

/* A node reports the name that `uname -m` prints, and an image has Go's name. */
static const char *
processor_type(const char *name)
{
    return same(name, "x86_64")          ? "amd64"
           : same(name, "aarch64")       ? "arm64"
           : matches(name, "^armv")      ? "arm"
           : matches(name, "^i[3-6]86$") ? "386"
                                         : name;
}

const char *
probe_explain_processor(const struct deployment *d, const struct image *image, const char *node)
{
    const char *of_image = picture_text(image->local, "Architecture");
    const char *of_node =
        processor_type(picture_text(swarm_find(d->swarm.nodes, "Description.Hostname", node),
                                    "Description.Platform.Architecture"));

    if (*of_image == '\0' || *of_node == '\0' || same(of_image, of_node)) {
        return "";
    }
    return format("The processor type of %s is %s, but the image on this manager is built for %s. "
                  "Use machines of one processor type, or exclude the node with: docker node "
                  "update --label-add database=false %s",
                  node,
                  of_node,
                  of_image,
                  node);
}

/* What a running stack has lived with is only a note until its tasks restart, and so is what
 * concerns a node without a member. Docker's words for a missing image depend on its version. */
static void
tell_image_failure(const struct deployment *d, const struct image *image, const struct probed *task)
{
    const char *address = address_of(&d->swarm, task->node);
    const char *processor = probe_explain_processor(d, image, task->node);
    const bool is_needed =
        list_has(env_list(DATABASES), address) || (image == d->images && will_start(d, "witness") &&
                                                   names_contain(env_get("WITNESS_IPS"), address));
    const bool is_new = list_has(d->plan.new_images, image->kind) ||
                        (will_start(d, image->kind) && *d->swarm.head != '\0' && !request.force) ||
                        !list_has(running_list(d, MEMBERS), address);

    probes_record_failure();
    if (same(task->state, "Failed") || *processor != '\0') {
        const char *advice = format("To see the cause, run this on that node: docker run --rm "
                                    "--entrypoint true %s",
                                    image->reference);

        TELL("%s %s cannot run the image %s. Swarm reports: %s. %s",
             is_needed && (is_new || request.decision == DECIDE_CHECK) ? "fault" : "warn",
             task->node,
             image->reference,
             task->error,
             text_or(processor, advice));
        return;
    }
    TELL("%s %s does not have the image %s%s, or cannot start it. Swarm reports: %s. To copy the "
         "image to that node, run: %s",
         is_needed && is_new ? "fault" : "warn",
         task->node,
         image->reference,
         matches(image->reference, "^sha256:") ? format(", which is %s here", image->name) : "",
         task->error,
         images_distribute_command());
    if (!same(task->node, picture_text(d->engine, "name"))) {
        STEP(advise_ssh, task->node, address);
    }
}

/* The databases and the other nodes work all the same, so a deployment goes on. */
static void
tell_missing_ipvs(const struct deployment *d, const char *node, bool is_member)
{
    const char *cure = "";

    EACH_IN(kind, split(in_capitals(list_join(d->gateways, " ")))) {
        if (same(kind, "HAPROXY")) {
            cure = env_equals("PGPOOL_PUBLISH_MODE", "host") ? "" : " PGPOOL_PUBLISH_MODE=host";
        } else if (!env_equals(format("%s_ENDPOINT_MODE", kind), "dnsrr")) {
            cure = format("%s %s_PUBLISH_MODE=host %s_ENDPOINT_MODE=dnsrr", cure, kind, kind);
        }
    }
    if (*cure != '\0') {
        TELL("%s %s has no IPVS support in its kernel, so Swarm cannot route clients from that "
             "node to a gateway. Install a kernel with the module ip_vs, or set%s",
             is_member && request.decision == DECIDE_CHECK && !stack_runs(d) ? "fault" : "warn",
             node,
             cure);
    }
}

/* After `docker stack rm`, the stack's own containers keep their ports until they have stopped. */
static bool
may_be_stopping(const struct deployment *d)
{
    const char *filter = format("--filter=label=com.docker.stack.namespace=%s", env_get("STACK"));

    return request.decision != DECIDE_CHECK && !stack_runs(d) &&
           *ask("volumes", QUESTION(ask_docker, "volume", "ls", "-q", filter)).text != '\0';
}

static void
judge_node(const struct deployment *d, const struct image *image, const struct probed *task)
{
    const char *node = task->node;
    const bool is_member = list_has(env_list(DATABASES), address_of(&d->swarm, node));
    const int64_t answer = task->answer - ANSWERED;
    const size_t port = (size_t)answer % NO_IPVS;

    if (answer >= 0 && answer < ANSWERED && port <= d->new_ports.n) {
        if (answer >= NO_IPVS) {
            tell_missing_ipvs(d, node, is_member);
        }
        if (port > 0) {
            TELL("%s %s: this port is already in use on %s. Stop the program that `ss -ltnp` shows "
                 "there, or choose a free port",
                 is_member && !may_be_stopping(d) ? "fault" : "warn",
                 list_item(d->new_ports, port - 1),
                 node);
        }
    } else if (names_contain("Rejected Failed", task->state)) {
        tell_image_failure(d, image, task);
    } else if (!same(task->state, "Complete")) {
        probes_record_failure();
        TELL("warn could not check whether %s has the image %s: %s. If the image is missing there, "
             "that node's task cannot start",
             text_or(node, "each node"),
             image->reference,
             text_or(task->error, "the test task did not run"));
    }
}

/* `docker system prune -a` removes a gateway's image from a node that runs none. */
static const struct probed *
probe_spare_nodes(const struct deployment *d, const struct image *image)
{
    json_t *options = json_array();
    size_t n_spare = 0;

    EACH(node, d->swarm.nodes) {
        const bool is_spare = node_is_ready(node) &&
                              same(picture_text(node, "Spec.Availability"), "active") &&
                              !node_runs_task(d, node, image->kind);

        n_spare += is_spare;
        if (!is_spare) {
            ADD(options, "--constraint", format("node.id!=%s", picture_text(node, "ID")));
        }
    }
    return n_spare == 0
               ? NULL
               : probe_as_nobody(image->kind, GLANCE_SECONDS, options, image->reference, "true");
}

/* A deployment tries only what is new or restarts, because it must not wait for a lost node. */
static const struct probed *
probe_for(const struct deployment *d, const struct image *image)
{
    const bool is_database = image == d->images;
    const char *ports = "";

    if (request.decision != DECIDE_CHECK && !d->has_other_members && !will_start(d, image->kind) &&
        !(is_database && (d->new_ports.n > 0 || will_start(d, "witness")))) {
        return !is_database && request.wait && *d->swarm.head != '\0' && !image->is_of_registry
                   ? probe_spare_nodes(d, image)
                   : NULL;
    }
    EACH_IN(port, d->new_ports) {
        const char *number = port + strcspn(port, "=") + 1;
        /* The listeners of paths.c run at the same time, and start only if their ports are free.
         * Port 0 keeps the position of such a port in the list. */
        const bool is_tested = list_has(d->listening, number) && !d->has_failed_to_listen;

        ports = format("%s %04lX", ports, is_tested ? 0 : strtoul(number, NULL, 10));
    }
    return is_database ? probe_machines(d->has_failed_to_listen ? "all_database" : image->kind,
                                        PROBE_SECONDS,
                                        image->reference,
                                        format(TRY_PORTS, ports))
                       : probe_image(image->kind, image->reference);
}

/* Images that were built on each node differ, and earlier releases deploy those. */
static void
compare_contents(struct image *image, const struct probed *by_name)
{
    if (image->is_of_registry || image->is_kept || !same(image->reference, image->name) ||
        image_is_pinned_here(image)) {
        return;
    }
    EACH_PROBED(task, probe_image(format("%s_id", image->kind), picture_text(image->local, "Id"))) {
        if (same(task->state, "Rejected") && !probe_has(by_name, task->node, "Rejected")) {
            TELL("warn %s and this manager might have different images with the name %s. To give "
                 "all nodes the same image, run: %s",
                 task->node,
                 image->name,
                 command_line("update"));
            image->content = "";
        }
    }
}

/* Swarm rejects a task whose node lacks a directory. This probe hides no other answer. */
static void
check_mounts(const struct deployment *d, const char *service, const struct probed *of_image)
{
    const json_t *paths = json_object_get(d->plan.mounts, service);
    const struct list needing = env_list(same(service, "witness") ? "WITNESS_IPS" : DATABASES);
    json_t *options = json_array();

    if (json_array_size(paths) == 0 ||
        !(request.decision == DECIDE_CHECK || will_start(d, service))) {
        return;
    }
    for (size_t i = 0; i < json_array_size(paths); i++) {
        ADD(options,
            "--mount",
            format("type=bind,\"source=%s\",target=/mnt/%zu,readonly",
                   doubled(text_at(paths, i), '"'),
                   i));
    }
    EACH_PROBED(
        task,
        probe_as_nobody(
            format("%s_mounts", service), PROBE_SECONDS, options, d->images[0].reference, "true")) {
        const char *node = task->node;

        if (names_contain("Rejected Failed", task->state) &&
            list_has(needing, address_of(&d->swarm, node)) &&
            !probe_has(of_image, node, "Rejected")) {
            probes_record_failure();
            TELL("%s %s cannot start a task of %s. Swarm reports: %s. Fix that cause on the node",
                 will_start(d, service) ? "fault" : "warn",
                 node,
                 of_stack(service),
                 task->error);
        }
    }
}

void
probes_check_nodes(struct deployment *d)
{
    for (struct image *image = d->images; image < d->images + d->n_images; image++) {
        const struct probed *tasks = probe_for(d, image);

        EACH_PROBED(task, tasks) {
            judge_node(d, image, task);
        }
        compare_contents(image, tasks);
    }
    EACH_IN(service, list_plus(split("database witness"), d->gateways)) {
        check_mounts(d, service, probe_for(d, d->images));
    }
}

/* NOLINTEND(clang-analyzer-unix.Malloc) */
