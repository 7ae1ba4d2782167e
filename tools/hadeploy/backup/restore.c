/*
 * A restore founds a new cluster. Where the stack has data, the new cluster gets other volumes, so
 * nothing is deleted, and nothing stops before the time and the room are checked.
 */
#include <string.h>

#include "tools/hadeploy/deployment.h"

#define WHILE_IT_RUNS 0 /* in place of seconds, because du reads each file's size */
/* The answer is 0 for nothing, 3 for data, and 4 for data without room for as many again. */
#define LOOK_INTO_VOLUME                                                                           \
    "[ -e \"$HA_STATE_DIR/log\" ] || [ -e \"$PGDATA/PG_VERSION\" ] || exit 0\n"                    \
    "used=$(du -sm --exclude=pg_wal \"$PGDATA\" 2>/dev/null | cut -f 1)\n"                         \
    "free=$(df -m --output=avail /var/lib/postgresql | tail -n 1)\n"                               \
    "exit $((free > ${used:-0} * 9 / 8 + 512 ? 3 : 4))"
#define OCCUPIED 3
#define TOO_FULL 4

static bool
has_data(const struct deployment *d)
{
    const struct probed *tasks = cluster_probe_volumes(d, WHILE_IT_RUNS, LOOK_INTO_VOLUME);
    struct list silent = {0};
    bool is_occupied = service_of(d, "database") != NULL;

    await_answers();
    EACH(node, d->swarm.nodes) {
        const int64_t answer = probe_on(tasks, node_name_of(node)).answer;

        if (!list_has(env_list(DATABASES), node_address(node)) || !node_is_ready(node)) {
            continue;
        }
        if (answer == TOO_FULL) {
            TELL("fault %s does not have enough disk space for a restored copy in addition to its "
                 "volume %s. Enlarge the disk, or restore only one database with: %s",
                 node_name_of(node),
                 volume_name(),
                 command_line("app restore NAME --time TIME"));
        } else if (answer != OCCUPIED && !probe_has(tasks, node_name_of(node), "Complete")) {
            list_add(&silent, node_name_of(node));
        }
        is_occupied |= answer == OCCUPIED;
    }
    if (is_occupied && silent.n > 0) {
        TELL("fault the volume on %s could not be checked for existing data. Try again",
             list_join(silent, " "));
    }
    end_if_faulty();
    return is_occupied;
}

/* A new cluster is founded by its primary, with a majority. */
static void
demand_founders(const struct deployment *d)
{
    struct list ready = {0};

    EACH(node, d->swarm.nodes) {
        if (node_is_ready(node) && list_has(env_list(VOTERS), node_address(node))) {
            list_add(&ready, node_address(node));
        }
    }
    if (!list_has(ready, env_get("PRIMARY_IP")) || 2 * ready.n <= env_list(VOTERS).n) {
        DIE("PRIMARY_IP: a restore needs the machine with this address and a majority of the "
            "voting members, but only these are up: %s. Nothing was changed. Start the missing "
            "machines, then run this command again",
            list_join(ready, " "));
    }
}

static void
set_back(const struct deployment *d)
{
    struct list services = {0};

    demand_founders(d);
    if (env_is_set("HAWSER_VOLUME") && *env_place("HAWSER_VOLUME") == '\0') {
        DIE("HAWSER_VOLUME: the restore must change this variable, because it uses a new volume. "
            "Set it in %s instead of the environment",
            request.env_file);
    }
    if (*status_cluster(d->status) == '\0' && *request.saved_cluster == '\0') {
        TELL("warn the current settings and access rules cannot be read from the agents, so the "
             "restored cluster gets those of the backup, if it has any. To use your saved ones "
             "instead, use --from with a file that `save` wrote");
    }
    STEP(demand_consent,
         format("the stack %s already has data. The restore creates a new cluster in new volumes, "
                "and all databases are unavailable until it has finished. The current volumes are "
                "kept",
                env_get("STACK")));
    EACH_IN(name, split("declare pgpool pgbouncer haproxy witness database")) {
        list_add(&services, service_of(d, name) != NULL && is_ours(d, name) ? of_stack(name) : "");
    }
    if (*status_cluster(d->status) != '\0') {
        STEP(keep_declared_settings);
    }
    STEP(keep_kinds_of_services, request_word(&request.gateway), d->has_witness ? "1" : "");
    STEP(move_to_volume,
         restore_next_volume(),
         volume_name(),
         record_of(d, "cluster"),
         list_join(services, " "));
}

void
decide_restore(struct deployment *d)
{
    prepare_deployment(d);
    const bool needs_volume = !restore_is_under_way(d) && has_data(d);
    const bool is_running = env_is_set("HA_RESTORE_CLUSTER") &&
                            env_equals("HA_RESTORE_CLUSTER", status_cluster(d->status));
    const char *chosen = *request.cluster != '\0' ? "yes" : is_running ? "running" : "";

    if (needs_volume) {
        deploy_check(d);
    }
    if (*picture_leader(d->status) != '\0' && env_equals("HA_RESTORE_FROM", env_get("HA_BACKUP"))) {
        STEP(archive_last_commits);
    }
    STEP(check_restore, d->images[0].reference, chosen);
    STEP(find_inherited_receivers);
    if (needs_volume) {
        set_back(d);
    }
    STEP(record_copy, record_of(d, "copy"));
    STEP(deploy_restore, env_get("HA_RESTORE_CLUSTER"));
}

void
decide_restore_app(struct deployment *d)
{
    prepare_variables(d);
    json_t *words = STEP_WORDS(run_hactl_verb, "app", "restore");

    if (*request.restore_to != '\0') {
        ADD(words, "--time", restore_target());
    }
    if (request.undo) {
        ADD(words, "--undo");
    }
    if (request.finish) {
        ADD(words, "--finish");
    }
    if (request.allow_errors) {
        ADD(words, "--allow-errors");
    }
    if (request.force) {
        ADD(words, "--force");
    }
    ADD(words, request.name);
    if (!request.finish) {
        STEP(find_app_services, request.name);
    }
    step(words);
    if (!request.finish) {
        STEP(name_app_services, request.name);
    }
}
