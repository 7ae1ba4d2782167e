/*
 * hadeploy - see hadeploy.h.
 */
#include <stdlib.h>
#include <string.h>

#include "agent/postgres/sql/pg_query.h"
#include "tools/hadeploy/deployment.h"

/* Steps are functions of the script, so both must be of one release. deploy/reader.sh and the
 * Dockerfile have it too. */
#define PROTOCOL "0.5"
#define INPUT_BYTES_MAX ((size_t)256 << 20)
/* What one part of this program sets for another. The caller's environment must not. */
#define OWN_VARIABLES "nodes labels services head answering expelled control image_overrides"

/* For the verbs that go on without the Swarm, and are not held up by a wrong line of the file. */
static void
look(struct deployment *d)
{
    prepare_variables(d);
    if (d->swarm.nodes != NULL) {
        (void)prepare_members();
    }
}

static void
declare(struct deployment *d)
{
    const char *names = "";

    look(d);
    survey_demand(d);
    refuse_newer_stack(d);
    secrets_find_generations(d);
    EACH(node, d->swarm.nodes)
    {
        names = with(names, " ", node_name_of(node));
    }
    if (*address_of(get("name")) == '\0') {
        DIE("%s is not a node of this Swarm. Choose one of: %s", get("name"), names);
    }
    set("MEMBERS_PRIMARY_IP", fact(d->running, "PRIMARY_IP"));
    set("MEMBERS_REPLICAS_IP", fact(d->running, "REPLICAS_IP"));
    STEP("declare_address", address_of(get("name")));
}

static void
make_secrets(struct deployment *d)
{
    prepare_variables(d);
    refuse_newer_stack(d);
    secrets_find_generations(d);
    secrets_check_running(d);
    end_if_faulty();
    for (const struct docker_secret *s = d->secret; s < d->secret + SECRETS; s++) {
        if (!has_secret(d, get(s->variable))) {
            STEP("create_secret", get(s->variable));
            put(d->secrets, get(s->variable), ""); /* two variables may name it */
        }
    }
}

/* For the script's waits, whose variables have been read already. */
static void
watch(struct deployment *d)
{
    d->swarm.services = json_loads(part("services")->text, 0, NULL);
    d->swarm.nodes = json_loads(part("nodes")->text, 0, NULL);
    d->swarm.tasks = json_loads(part("tasks")->text, 0, NULL);
    if (d->swarm.services != NULL && d->swarm.nodes != NULL && d->swarm.tasks != NULL) {
        tell_tasks(&d->swarm);
        tell_updates(&d->swarm);
    }
    if (part("status")->name != NULL) {
        tell_status(json_loads(part("status")->text, 0, NULL));
    }
    for (char **subnet = items(part("subnets")->text); *subnet != NULL; subnet++) {
        if (subnet_has_member(*subnet)) {
            TELL("seen overlap=%s", *subnet);
        }
    }
}

static const struct {
    const char *name;
    void (*decide)(struct deployment *d);
} VERBS[] = {
    {"add_app", verb_add_app},
    {"admit_apps", verb_admit_apps},
    {"check", verb_check_stack},
    {"declare", declare},
    {"deploy", verb_deploy},
    {"distribute", verb_distribute},
    {"first_settings", verb_first_settings},
    {"list_members", verb_list_members},
    {"look", look},
    {"look_at_machines", verb_look_at_machines},
    {"look_at_managers", verb_look_at_managers},
    {"push", verb_push},
    {"recover_file", verb_recover_file},
    {"restore", verb_restore},
    {"restore_app", verb_restore_app},
    {"rotate", verb_rotate},
    {"save", verb_save},
    {"secrets", make_secrets},
    {"use_app", verb_use_app},
    {"watch", watch},
};

static bool
decide(const char *verb, const char *at, const char *end)
{
    static struct deployment deployment;

    for (char **name = items(OWN_VARIABLES); *name != NULL; name++) {
        (void)unsetenv(*name);
    }
    for (size_t i = 0; i < HA_COUNT_OF(VERBS); i++) {
        if (same(VERBS[i].name, verb) && is("protocol", PROTOCOL) && parts_read(at, end)) {
            set_here("verb", verb);
            VERBS[i].decide(&deployment);
            return true;
        }
    }
    return false;
}

/* Two NULs follow it. */
static char *
read_input(size_t *size)
{
    char *input = NULL;
    size_t room = (size_t)1 << 20;

    do {
        room *= 2;
        char *larger = realloc(input, room + 2);

        REQUIRE(larger != NULL, "memory");
        input = larger;
        *size += fread(input + *size, 1, room - *size, stdin);
    } while (*size == room && room < INPUT_BYTES_MAX);
    memset(input + *size, 0, 2);
    return input;
}

int
main(int argc, char **argv)
{
    const char *verb = argc == 2 ? argv[1] : "";
    size_t size = 0;
    char *at = read_input(&size);
    char *const end = at + size;

    (void)clearenv();
    for (; at < end && *at != '\0'; at += strlen(at) + 1) {
        (void)putenv(at);
    }
    if (at++ < end && feof(stdin)) {
        if (same(verb, "receivers")) {
            return try_receivers(at) ? 0 : 1;
        }
        if (same(verb, "verifier")) {
            return puts(pg_scram_verifier("", at)) >= 0 && fflush(stdout) == 0 ? 0 : 1;
        }
        if (answer_older_script(verb, at, end) || decide(verb, at, end)) {
            records_end();
        }
    }
    (void)fputs("hadeploy: this program is only for use by the deploy/hawser of the same release, "
                "and its input must be smaller than 256 MB\n",
                stderr);
    return 2;
}
