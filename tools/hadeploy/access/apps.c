/*
 * `app` and `save`: the verbs that work with the deployed stack's secrets.
 */
#include <string.h>

#include "tools/hadeploy/deployment.h"

#define SECRET_NAME_MAX 64 /* Docker's limit */

static void
prepare_as_deployed(struct deployment *d)
{
    d->keeps_images = true;
    if (same(request.resolve, "always")) {
        request.resolve = "changed";
    }
    prepare_deployment(d);
}

/* On the stack's network, where a session is a session on one server. */
static const char *
port_for_applications(const char *gateway)
{
    if (same(gateway, "pgpool")) {
        return env_get_or("PGPOOL_NETWORK_PORT", env_or_preset("PGPOOL_PORT"));
    }
    if (same(gateway, "haproxy")) {
        return "5000"; /* HAPROXY_WRITE_PORT is only the published one */
    }
    return env_or_preset(env_equals("PGBOUNCER_SESSION_PORT", "0") ? "PGBOUNCER_PORT"
                                                                   : "PGBOUNCER_SESSION_PORT");
}

/* The scripts put it into SQL as it is. */
static const char *
checked_name(void)
{
    const int most = SECRET_NAME_MAX - (int)strlen(of_stack("password_"));
    const char *name = request.name;

    if (!matches(name, "^[A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?$") || (int)strlen(name) > most) {
        DIE("%s: invalid name. The name is also used for Docker secrets, so it must have at "
            "most %d letters and digits, with only _, . or - between them",
            request_word(&request.command),
            most);
    }
    return name;
}

static void
demand_stack(const struct deployment *d)
{
    if (!stack_runs(d)) {
        DIE("the stack %s is not running. First run: %s",
            env_get("STACK"),
            command_line("deploy --wait"));
    }
}

static void
advise_to_save(void)
{
    if (env_is_set("HA_BACKUP")) {
        TELL("say the backups do not contain this secret. To save a copy outside the cluster, run: "
             "%s",
             command_line("save FILE"));
    }
}

void
decide_add_app(struct deployment *d)
{
    prepare_as_deployed(d);
    const char *gateway = list_item(d->gateways, 0);
    const char *name = checked_name();

    if (names_contain("pg_* public none hawser_loading_*", name)) {
        DIE("app add %s: that name is reserved", name);
    }
    demand_stack(d);
    STEP(need_release_session);
    STEP(check_app_options, name);
    if (!list_has(applications(d), name)) {
        STEP(create_app_secrets, name, port_for_applications(gateway));
    }
    STEP(create_role_and_database, name);
    STEP(alter_app, name);
    STEP(renew_ca);
    STEP(renew_url, name, port_for_applications(gateway));
    TELL("say the role %s owns the database %s. Its password is in the Docker secret %s%s",
         name,
         name,
         of_stack("password_"),
         name);
    advise_to_save();
    STEP(print_app,
         name,
         local_is_on(d) ? local_network() : of_stack("default"),
         port_for_applications(gateway));
}

/* An interrupted `password --new` may have left only the copies. */
static bool
has_any_secret(const struct deployment *d)
{
    const json_t *row;
    const char *secret;

    json_object_foreach(d->secrets, secret, row)
    {
        if (env_equals("STACK", text_at(row, 1)) && same(request.name, text_at(row, 2))) {
            return true;
        }
    }
    return false;
}

static void
print_or_renew_password(const struct deployment *d, const char *secret)
{
    if (request.new ? !has_any_secret(d) : *secret == '\0') {
        DIE("%s: no such application. Existing applications: %s",
            request_word(&request.command),
            applications(d).n > 0 ? list_join(applications(d), " ") : "none");
    }
    if (request.command == CMD_APP_URL) {
        const char *gateway = list_item(d->gateways, 0);

        STEP(print_url,
             request.name,
             secret,
             format("%s:%s", gateway, port_for_applications(gateway)));
        return;
    }
    if (!request.new) {
        STEP(print_password, secret);
        return;
    }
    demand_stack(d);
    STEP(need_release_session);
    STEP(renew_password, checked_name(), port_for_applications(list_item(d->gateways, 0)));
    advise_to_save();
}

static void
print_read_only_url(const struct deployment *d)
{
    const char *gateway = list_item(d->gateways, 0);

    demand_stack(d);
    STEP(print_read_only_url,
         checked_name(),
         format("%s:%s", gateway, port_for_applications(gateway)));
}

/* psql, dump and load also serve a database that `app add` has not made. */
void
decide_use_app(struct deployment *d)
{
    prepare_as_deployed(d);
    const char *name = request.name;
    const char *secret = of_stack(format("password_%s", name));

    secret = has_any_secret(d) && has_secret(d, secret) ? secret : "";
    if (request.command == CMD_APP_URL && request.read_only) {
        print_read_only_url(d);
        return;
    }
    if (request.command == CMD_APP_URL && request.new) {
        DIE("app url --new needs --read-only. To change the application's own password, run: %s",
            command_line(format("app password %s --new", checked_name())));
    }
    if (request.command == CMD_APP_PASSWORD || request.command == CMD_APP_URL) {
        print_or_renew_password(d, secret);
        return;
    }
    demand_stack(d);
    if (request.command == CMD_APP_PSQL) {
        STEP(open_psql, name, secret);
        return;
    }
    if (request.command == CMD_APP_LIST) {
        STEP(list_apps);
    } else if (request.command == CMD_APP_REMOVE) {
        STEP(remove_app, checked_name(), has_any_secret(d) ? "1" : "");
    } else if (request.command == CMD_APP_DUMP) {
        STEP(dump_app, name);
    } else {
        STEP(find_app_services, name);
        STEP(load_app, name);
        STEP(name_app_services, name);
    }
}

/* Applications depend on the defaults of this stack, and other machines would get other ones. */
static void
write_saved_file(const struct deployment *d, struct list secrets)
{
    STEP(write_saved_file,
         text_or(request.save, request.name),
         status_cluster(d->status),
         list_join(env_list("PRIMARY_IP REPLICAS_IP"), " "),
         list_join(secrets, " "),
         defaults_as_lines(d,
                           "PGPOOL_REPLICAS PGPOOL_READ_PORT PGPOOL_NETWORK_PORT PGPOOL_LOCAL "
                           "PGPOOL_NUM_INIT_CHILDREN POSTGRESQL_CONF HACTL_TZ"));
}

void
decide_save(struct deployment *d)
{
    struct list secrets = {0};

    prepare_as_deployed(d);
    if (!stack_runs(d)) {
        DIE("the stack %s is not running. Deploy it first, then run this command again",
            env_get("STACK"));
    }
    if (!same(stack_deployed_file(service_of(d, "database")), d->kept)) {
        TELL("warn %s has changes that are not deployed yet. The saved file includes these changes",
             request.env_file);
    }
    if (!env_is_set("HA_BACKUP")) {
        TELL("warn HA_BACKUP is not set, so there are no backups. The saved file contains no data, "
             "and is not enough for a restore. To get backups, set HA_BACKUP and deploy");
    }
    for (const struct image *image = d->images; image < d->images + d->n_images; image++) {
        if (!image->is_of_registry && !image_is_of_a_release(image)) {
            TELL("warn your image %s is not included in the saved file, but a restore needs it. To "
                 "save the image too, run: docker save -o image.tar %s",
                 image->name,
                 image->name);
        }
    }
    if (*status_cluster(d->status) == '\0') {
        DIE("the cluster does not respond, so its settings cannot be saved. To find the cause, "
            "run: %s",
            command_line("status"));
    }
    EACH(secret, below(service_of(d, "database"), "Spec.TaskTemplate.ContainerSpec.Secrets")) {
        list_add(&secrets, text_of(secret, "SecretName"));
    }
    EACH_IN(role, applications(d)) {
        const char *url = of_stack(format("url_%s", role));

        list_add(&secrets, has_secret(d, url) ? url : "");
        list_add(&secrets, of_stack(format("password_%s", role)));
    }
    list_add(&secrets, has_secret(d, of_stack("ca")) ? of_stack("ca") : "");
    write_saved_file(d, secrets);
}

/* For `init --save`. The file has no cluster yet, so a restore takes the repository's only one. */
void
decide_save_first(struct deployment *d)
{
    prepare_as_deployed(d);
    struct list secrets = env_list("NOTIFY_SECRET WEBHOOK_SECRET ROLE_SECRETS");

    for (const struct docker_secret *s = d->secret; s < d->secret + SECRETS; s++) {
        list_add(&secrets, env_get(s->variable));
    }
    EACH_IN(item, env_list("HAWSER_SECRETS")) {
        list_add(&secrets, strchr(item, '=') + 1);
    }
    write_saved_file(d, secrets);
}
