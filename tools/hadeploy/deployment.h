/*
 * deployment.h - what one command of deploy/hawser knows and has decided.
 */
#ifndef HA_HADEPLOY_DEPLOYMENT_H
#define HA_HADEPLOY_DEPLOYMENT_H

#include "base/level.h"
#include "base/names.h"
#include "tools/hactl/common/picture.h"
#include "tools/hadeploy/io/records.h"

/*
 * It stands for what the stack's files name: services, volumes, secrets, labels. Each service has
 * it in the label hawser.stack; it is raised when a name gets another meaning.
 */
#define STACK_LEVEL 2

#define DEFAULTS_LABEL "hawser.defaults" /* former_defaults.c */

#define IMAGES_MAX 3
#define SECRETS 8

/* The configs of the service haproxy, as haproxy.yml mounts them. */
#define HAPROXY_CFG "/usr/local/etc/haproxy/haproxy.cfg"
#define HAPROXY_CA "/usr/local/etc/haproxy/ca.crt"

struct image {
    const char *kind;      /* its service */
    const char *variable;  /* that names it */
    const char *name;      /* as the owner writes it */
    const json_t *local;   /* what has that name on this manager, or NULL */
    const char *error;     /* Docker's, if `local` is NULL */
    const char *content;   /* a sum; "" = unknown */
    const char *built;     /* a time */
    const char *reference; /* that the stack gets */
    const char *here;      /* by which this manager can run it, or NULL */
    bool is_of_registry;   /* Swarm knows it by its digest */
    bool is_kept;          /* the service goes on with the image that it has */
    struct {
        const char *name; /* "" without a service */
        const char *reference;
        const char *content;
        const char *built;
        const json_t *local;
    } had;
};

struct docker_secret {
    const char *purpose;
    const char *file;     /* in /run/secrets */
    const char *variable; /* with the Docker secret's name */
    const char *of_agent; /* the variable of the agent */
    const char *first;    /* the name in hawser.env */
    const char *used;     /* by the databases now; "" = none */
    const char *other;    /* their second generation; "" = none */
};

struct deployment {
    /* The survey. */
    struct swarm swarm;
    json_t *all_services;
    json_t *containers; /* of the stack, on this node */
    json_t *secrets;    /* by name, with the labels hawser.app.of and hawser.app */
    json_t *configs;    /* by name, with the label hawser.cluster, .rotation, .copy or the like */
    json_t *engine;     /* the node's ID and name, the Swarm's ID, and more */
    json_t *running;    /* the databases' variables, as their next task would get them */
    json_t *status;     /* of hactl; NULL if no agent has answered */
    int health;         /* the exit status of that */

    long client;         /* the major version of Docker's client */
    const char *control; /* the output of pg_controldata on this node, or "" */

    const char *survey_failure; /* for survey_refuse(); NULL if Docker has answered all questions */

    /* From the files. */
    const char *kept;  /* the variables without secrets */
    json_t *extras;    /* variables of other programs */
    json_t *additions; /* a compose file with the owner's configs and secrets */
    json_t *for_check; /* options of `docker run` that stand for these */
    json_t *to_create; /* steps that make those which the Swarm lacks */
    struct docker_secret secret[SECRETS];
    struct image images[IMAGES_MAX];
    size_t n_images;
    bool pcp_is_superuser;

    /* The stack's own defaults. */
    enum { STACK_HAS_DEFAULTS, STACK_IS_NEW, STACK_OF_OLDER_RELEASE } origin;
    struct list defaults;  /* NAME=value, unless the Swarm has them already */
    struct list defaulted; /* the variables whose value comes from a default */

    /* The decisions. */
    struct list gateways; /* their services */
    size_t n_pgpools;     /* or HAProxies */
    struct list new_ports;
    struct list listening; /* the ports that the test tasks of paths.c publish */
    bool has_failed_to_listen;
    const char *tasks_primary; /* PRIMARY_IP and REPLICAS_IP, as the tasks get them */
    const char *tasks_replicas;
    const char *cluster_id; /* "" lets the tasks found a cluster */
    const char *only_joins;
    const char *loss; /* with the new list of members, in lines */
    bool has_witness;
    bool has_other_members;
    bool needs_restart;
    bool migrates; /* all members stop before the new image starts */
    bool restores;
    bool keeps_images;
    bool hides_encryption; /* the file has a line that the deployed release would refuse */
    bool takes_any_primary;
    bool has_job;
    const char *job_sum;
    struct plan plan;
};

/* ---- survey.c ---- */

void survey_ask(struct deployment *d);
/* Refuses a survey that is incomplete. */
void survey_demand(const struct deployment *d);
void survey_ask_agents(struct deployment *d);
/* `failure` is a sentence without its full stop, and quotes Docker's error. */
_Noreturn void survey_refuse(const char *failure);
const json_t *service_of(const struct deployment *d, const char *name);
const char *label_of(const struct deployment *d, const char *service, const char *label);
json_t *variables_of(const json_t *service);
const json_t *container_of(const struct deployment *d, const char *service);
struct list agent_services(const struct deployment *d);
bool stack_runs(const struct deployment *d);
bool is_ours(const struct deployment *d, const char *service);
/* Whether the plan starts tasks of that service. */
bool will_start(const struct deployment *d, const char *service);
bool has_secret(const struct deployment *d, const char *name);
/* The value that a config of the stack keeps in its label, or "". */
const char *record_of(const struct deployment *d, const char *config);
const char *node_address(const json_t *node);
const char *node_name_of(const json_t *node);
bool node_is_ready(const json_t *node);
bool node_runs_task(const struct deployment *d, const json_t *node, const char *service);
bool node_has_label(const json_t *node, const char *name, const char *value);
/* The least memory that a database gets, in bytes. */
long long least_memory(const struct deployment *d);
/* The addresses in these variables of the file, and of the running stack. */
#define DATABASES "PRIMARY_IP REPLICAS_IP READER_IPS"
#define VOTERS "PRIMARY_IP REPLICAS_IP WITNESS_IPS"
#define MEMBERS DATABASES " WITNESS_IPS"
struct list env_list(const char *variables);
struct list running_list(const struct deployment *d, const char *variables);
const char *volume_name(void);

/* ---- tree.c: building a compose file ---- */

/* The mapping or list at a path such as "deploy.labels"; it is made if it is missing. */
json_t *mapping_at(json_t *tree, const char *path);
json_t *list_at(json_t *tree, const char *key);
json_t *service_in(json_t *stack, const char *name);
/* Gives the service a "secret" or "config" of the Swarm, for root alone. Returns the entry. */
json_t *add_mount(
    json_t *stack, const char *service, const char *kind, const char *name, const char *target);
void set_mode(json_t *entry, int mode);

/* ---- secrets.c ---- */

void secrets_take_names(struct deployment *d);
void secrets_find_generations(struct deployment *d);
long secrets_newest_generation(const struct deployment *d, const char *first);
bool is_secret_of_cluster(const struct deployment *d, const char *name);
const char *secrets_purposes(const char *but);
void secrets_check_running(const struct deployment *d);
void secrets_check(const struct deployment *d);
/* The roles that `app add` has made. */
struct list applications(const struct deployment *d);

/* ---- additions.c ---- */

/* A variable that names a file or a directory on the manager. */
struct owners_file {
    const char *variable;
    const char *copy;   /* its part */
    const char *target; /* in a task */
    enum { OWNERS_CONFIG, OWNERS_CERTIFICATE, OWNERS_SCRIPTS, OWNERS_USERS } kind;
};
/* The last one has no variable. */
extern const struct owners_file OWNERS_FILES[];

const char *path_beside_file(const char *path);
void additions_ask(void);
void additions_check_files(const struct deployment *d);
void additions_find(struct deployment *d);
void additions_check_roles(const struct deployment *d);

/* ---- images.c ---- */

void images_name(struct deployment *d);
/* The image of these release files for that service. */
const char *image_of_release(const char *kind);
/* The command that sends the images which this command has chosen. */
const char *images_distribute_command(void);
/* Fills image->had, without asking Docker. */
void image_recall(const struct deployment *d, struct image *image);
void images_ask(struct deployment *d);
/* What this manager has under that reference, or NULL. */
const json_t *image_inspect(const char *key, const char *reference);
/* The tag that only this content has. */
const char *image_pin(const struct image *image);
bool image_is_pinned_here(const struct image *image);
void image_choose(const struct deployment *d, struct image *image, bool is_pinned);
void image_keep(struct image *image);
/* False after a message if this manager cannot run it. */
bool image_demand(const struct image *image);
/* After image_demand(): quotes Docker's errors, and tells how to get the missing images back. */
void images_explain_missing(const struct deployment *d);
/* The commands that restore a pruned image from the archive in its release files. */
const char *image_load_commands(const char *kind, const char *reference);
bool image_is_older(const json_t *image, const json_t *other);
/* Whether its name is one that release files or `init --registry` give. */
bool image_is_of_a_release(const struct image *image);
/* The version that `make-release --postgres` has put into that name, or 0. */
long long image_major(const char *name);
/* During a major upgrade, the tag of the database image ends with this text and the old version. */
#define TAG_WITH "-with-"
bool image_has_both_versions(const char *name);
void image_refuse_unfinished_upgrade(const struct image *image);
const char *image_label(const json_t *image, const char *name);

/* ---- versions.c ---- */

void versions_check(const struct deployment *d);
/* Refuses release files whose database image cannot read the data. */
void versions_check_release(struct deployment *d);
void versions_name_left_behind(const struct deployment *d);

/* ---- distribute.c ---- */

/* Sends an image to the other nodes that SSH reaches, where it also gets the tag `pin`. */
void distribute_send(const struct deployment *d, const char *name, const char *pin);

/* ---- migration.c ---- */

/* Whether an earlier command has begun a migration, and has not finished it. */
bool migration_is_begun(const struct deployment *d);
/* Sets d->migrates. Needs the plan. */
void migration_plan(struct deployment *d);
/* These two are for a deployment that migrates. */
void migration_judge(const struct deployment *d);
void migration_demand_consent(const struct deployment *d);
/* The steps that remain until the new agents have a primary, if there are any. */
void migration_deploy(const struct deployment *d);

/* ---- rollback.c ---- */

/* False if the image does not tell its release. */
bool rollback_is_below_level(const json_t *image, int64_t level);
/* Refuses a database image of a release that needs a level below LEVEL_OLDEST_RUN. */
void rollback_refuse_old_image(const struct deployment *d);
/* Whether the service has such an image now. False if this manager cannot tell. */
bool rollback_has_old_image(const struct deployment *d);
/* Refuses a database image whose agent cannot read the cluster's state. Needs the plan. */
void rollback_check_level(const struct deployment *d);
/* Prints the command that deploys the current images again, and what it depends on. */
void rollback_print_command(const struct deployment *d);

/* ---- probes.c ---- */

#define PROBE_SECONDS 30
#define ANSWERED 64 /* a script adds its answer to this; lower statuses are failures */

/* A probe's task on one node. An array of these ends with one whose `node` is NULL. */
struct probed {
    const char *node;
    const char *state;
    const char *error;
    long answer; /* its exit status */
};

#define EACH_PROBED(task, all)                                                                     \
    for (const struct probed *(task) = (all); (task) != NULL && (task)->node != NULL; (task)++)

/* Takes the lines "state|node|error" that the script prints for a probe. */
const struct probed *probe_read_tasks(const char *text);
/* Runs a task on each node. */
const struct probed *probe(const char *key, int seconds, json_t *options);
const struct probed *probe_image(const char *key, const char *reference);
/* Its state is "" if that node has had no task. */
struct probed probe_on(const struct probed *tasks, const char *node);
bool probe_has(const struct probed *tasks, const char *node, const char *state);
/* On a node's own network, with a script that may use has_ipvs. */
const struct probed *
probe_machines(const char *key, int seconds, const char *image, const char *script);
void probes_check_nodes(struct deployment *d);
/* Sentences without the last full stop, or "" unless the processor types are known to differ. */
const char *
probe_explain_processor(const struct deployment *d, const struct image *image, const char *node);
/* For a test task that has failed or has not run, also if that is only a note. */
void probes_record_failure(void);
bool probes_have_failed(void);

/* ---- paths.c ---- */

/* Must run before probes_check_nodes(), which would find the listeners' ports in use. */
void paths_check(struct deployment *d);

/* ---- trials.c ---- */

void trials_of_variables(const struct deployment *d);
void trials_in_tasks(const struct deployment *d);

/* ---- checks.c ---- */

void refuse_newer_stack(const struct deployment *d);
void check_stack_there(const struct deployment *d);
void check_gateways(struct deployment *d);
struct list own_networks(const struct deployment *d);
void check_networks(const struct deployment *d);
bool subnet_has_member(const char *subnet);

/* ---- cluster.c ---- */

void cluster_recall(struct deployment *d);
void cluster_plan_members(struct deployment *d);
struct list cluster_leaving(const struct deployment *d);
/* Runs the script on each node of a database, with its volume. */
const struct probed *
cluster_probe_volumes(const struct deployment *d, int seconds, const char *script);
void cluster_plan_primary(struct deployment *d);
void cluster_judge(struct deployment *d);

/* ---- restore_plan.c ---- */

#define RESTORE_VARIABLES                                                                          \
    "HA_RESTORE_FROM HA_RESTORE_TO HA_RESTORE_CLUSTER HA_RESTORE_TIMELINE HA_RESTORE_AS_OF "       \
    "HA_RESTORE_SETTINGS"

void restore_plan(struct deployment *d);
/* What a restore has added to the volume's name, or "". */
const char *restore_suffix(void);
const char *restore_next_volume(void);
const char *restore_target(void);
bool restore_is_under_way(const struct deployment *d);

/* ---- inherited.c ---- */

/* Empties the variables with which a copy would notify the receivers of its original. */
void inherited_ignore(const struct deployment *d);

/* ---- job.c ---- */

bool needs_certificate(void);
bool job_has_news(struct deployment *d);
bool job_has_declared_primary(const struct deployment *d);
bool job_is_in_file(const struct deployment *d);
void job_deploy_apart(const struct deployment *d);

/* ---- local.c ---- */

bool local_is_on(const struct deployment *d);
const char *local_network(void);
/* A template, which Swarm fills in for each task. */
const char *local_host(void);
bool local_has_gateway(const json_t *node);
/* The value for PGPOOL_LOCAL. That of the file stays if it tells the nodes apart. */
int local_choose_position(const struct deployment *d);
void local_add(json_t *stack);
/* Whether the deployment turns it on or off, for which Swarm needs a new service. */
bool local_is_switched(const struct deployment *d);
void local_check(const struct deployment *d);

/* ---- firewall.c ---- */

#define FIREWALL_SWITCH "HAWSER_FIREWALL"
#define FIREWALL_ALLOW "HAWSER_FIREWALL_ALLOW"
#define FIREWALL_NODES "HAWSER_FIREWALL_NODES"

bool firewall_is_on(void);
bool firewall_runs(const struct deployment *d);
/* The value of that variable in the running service. */
struct list firewall_deployed_list(const struct deployment *d, const char *variable);
/* Returns the networks in their normal form. `source` begins the message about an invalid one. */
struct list firewall_check_networks(const char *source, struct list typed);
/* The file's networks. An invalid one is a fault. */
struct list firewall_allowed(void);
/* Whether the running firewall still refuses this node, until the next deployment. */
bool firewall_refuses_node(const struct deployment *d, const char *node);
/* Gives the service its ports and addresses. The stack must have all its ports already. */
void firewall_add(const struct deployment *d, json_t *stack);
/* Warns of each node on which the rules cannot be loaded, and returns their names. */
const char *firewall_check_nodes(const struct deployment *d);
void firewall_deploy(const struct deployment *d);

/* ---- defaults.c ---- */

/* Gives the variables without a value the defaults of this stack. */
void defaults_apply(struct deployment *d);
/* Whether the running databases have the defaults of before 0.7.0. */
bool defaults_are_former(const struct deployment *d);
/* Adds those for which a task must look at the machines. Needs the images. */
void defaults_ask_machines(struct deployment *d);
void defaults_tell(const struct deployment *d);
/* The steps after which the Swarm knows them. */
void defaults_record(const struct deployment *d);
/* Lines for a hawser.env, of those among `names` that have their default. */
const char *defaults_as_lines(const struct deployment *d, const char *names);
/* Whether to set PGPOOL_LOCAL, unless the owner has chosen a number of gateways. */
bool defaults_turn_local_on(const struct deployment *d);
/* For gateways that accept so many sessions each. */
unsigned long
defaults_max_connections(const struct deployment *d, bool turns_local_on, unsigned long sessions);

/* ---- former_defaults.c ---- */

/* A copy in which the variables without a value have the defaults of before 0.7.0. */
json_t *former_defaults_added(const json_t *facts);
bool former_defaults_are_in(const struct deployment *d, const struct image *image);
void former_defaults_demand_choices(const struct deployment *d);
/* Needs the agents' status. */
void former_defaults_check_logins(const struct deployment *d);
void former_defaults_tell(const struct deployment *d);
void former_defaults_mark(const struct deployment *d, json_t *stack);

/* ---- protection.c ---- */

struct protection {
    const char *sync;
    const char *failover;
};

/* The values of HA_SYNC and HA_FAILOVER that the cluster reaches with these settings. */
struct protection protection_wanted(const struct deployment *d);
/* Whether neither the file nor `hactl settings` has a value for one of the two. */
bool protection_is_default(const struct deployment *d, const char *name);
/* Adds their weakenings to the plan, and refuses a mode in which no commit could succeed. */
void protection_judge(struct deployment *d);
void protection_tell_of_declared(const struct deployment *d);

/* ---- encryption.c ---- */

void encryption_demand_choice(const struct deployment *d);
void encryption_hide_switch(struct deployment *d);

/* ---- init.c ---- */

/* Warns if the Swarm itself would not handle the failure of a machine well. */
void check_managers(const struct deployment *d);

/* ---- growth.c ---- */

/* Prints the gateways' settings for a cluster that grows to three voting members. Returns the step
 * that applies them after the deployment, or NULL. */
json_t *growth_propose(const struct deployment *d);

/* ---- stack.c ---- */

/* The bytes that the service `memory` reserves on each database node; 0 = no such service. */
long long stack_reserved_memory(const struct deployment *d);
json_t *stack_make(const struct deployment *d);
/* The text for Docker, with what the plan adds. `only` is a service, or "all". */
const char *stack_text(const struct deployment *d, const char *only);
void stack_create_haproxy_configs(void);
/* The variables that the Swarm has kept of the last deployment. */
const char *stack_deployed_file(const json_t *service);

/* ---- prepare.c ---- */

void prepare_variables(struct deployment *d);
void prepare_deployment(struct deployment *d);

/* ---- deploy.c ---- */

void deploy_check(struct deployment *d);
/* If the script asks for the stack of one step, this writes it and ends the run. */
void deploy_stage(const struct deployment *d);
void deploy_all(const struct deployment *d);

/* ---- the decisions ---- */

#define DECISION(id, name) void decide_##name(struct deployment *d);
#include "tools/hadeploy/steps.def"

#endif
