/*
 * What the owner adds to the tasks: files of this manager, and Docker secrets.
 *
 * The script copies the files, so that what is deployed is what was checked. A config cannot
 * change, so its name has the sum of its content.
 */
#include <string.h>

#include "base/text.h"
#include "tools/hadeploy/deployment.h"

#define SCRIPT_BYTES_MAX ((size_t)500 * 1024) /* Docker's limit */
#define ENV_DIR "/run/secrets/env"
#define SECRET_NAME "[A-Za-z0-9][A-Za-z0-9_.-]*"

const struct owners_file OWNERS_FILES[] = {
    {"POSTGRESQL_CONF_FILE",
     "configs/postgresql.conf",
     "/run/configs/postgresql.conf",
     OWNERS_CONFIG},
    {"HA_HBA_FILE", "configs/pg_hba.conf", "/run/configs/pg_hba.conf", OWNERS_CONFIG},
    {"HA_IDENT_FILE", "configs/pg_ident.conf", "/run/configs/pg_ident.conf", OWNERS_CONFIG},
    {"CLIENT_CA_FILE", "configs/client-ca.crt", "/run/configs/client-ca.crt", OWNERS_CERTIFICATE},
    {"PGPOOL_USERS_FILE", "answers/users", "pgpool_users", OWNERS_USERS},
    {"HA_INITDB_SCRIPTS", "configs/init", "/docker-entrypoint-initdb.d", OWNERS_SCRIPTS},
    {"HA_HOOKS", "configs/hook", "/run/configs/hooks", OWNERS_SCRIPTS},
    {0},
};

const char *
path_beside_file(const char *path)
{
    return *path == '/' ? path : format("%s/%s", request.env_directory, path);
}

static struct outcome
ask_for_copy(const struct owners_file *f)
{
    const char *path = path_beside_file(env_get(f->variable));

    return ask(f->variable,
               f->kind == OWNERS_SCRIPTS ? QUESTION(copy_directory, path, f->copy)
                                         : QUESTION(copy_file, path, f->copy));
}

void
additions_ask(void)
{
    for (const struct owners_file *f = OWNERS_FILES; f->variable != NULL; f++) {
        if (env_is_set(f->variable)) {
            (void)ask_for_copy(f);
        }
    }
}

static bool
is_used(const struct deployment *d, const struct owners_file *f)
{
    return env_is_set(f->variable) && (f->kind != OWNERS_USERS || list_has(d->gateways, "pgpool"));
}

void
additions_check_files(const struct deployment *d)
{
    for (const struct owners_file *f = OWNERS_FILES; f->variable != NULL; f++) {
        const char *value = env_get(f->variable);
        const struct part *copy = part(f->copy);

        if (!is_used(d, f) || f->kind == OWNERS_SCRIPTS) {
            continue;
        }
        if (ask_for_copy(f).status != 0 || copy->size == 0) {
            TELL("fault %s=%s: %s is empty or cannot be read. Specify a readable file on this "
                 "machine",
                 f->variable,
                 value,
                 path_beside_file(value));
        } else if (f->kind == OWNERS_CERTIFICATE &&
                   (strstr(copy->text, "PRIVATE KEY-----") != NULL ||
                    !matches(copy->text, "(^|\n)-----BEGIN [^\n]*CERTIFICATE-----"))) {
            /* Each user in a task can read it, and PostgreSQL sees it only at a later reload. */
            TELL("fault %s=%s: %s contains a private key, or no certificate. The file must contain "
                 "only certificates in PEM format",
                 f->variable,
                 value,
                 path_beside_file(value));
        }
    }
}

static json_t *
add_config(struct deployment *d,
           const struct owners_file *f,
           const struct part *copy,
           const char *file)
{
    const char *sum = sum_of(*file != '\0' ? format("%s\n", file) : "", copy->text, copy->size);
    const char *name = of_stack(format("%s_%s", f->copy + strlen("configs/"), sum));

    (void)json_array_append_new(d->to_create,
                                STEP_WORDS(create_for_stack, "config", name, copy->name));
    return add_mount(d->additions,
                     "database",
                     "config",
                     name,
                     *file != '\0' ? format("%s/%s", f->target, file) : f->target);
}

static void
refuse_script(const struct owners_file *f, const char *file, const char *why)
{
    TELL("fault %s: %s/%s: %s", f->variable, path_beside_file(env_get(f->variable)), file, why);
}

static void
add_scripts(struct deployment *d, const struct owners_file *f)
{
    static const char ALLOWED[] =
        "the file must be readable, and its name may contain only letters, digits and _.+-";
    const struct outcome unreadable = ask_for_copy(f);
    const char *folder = format("%s/", f->copy);

    if (unreadable.status != 0) {
        TELL("fault %s=%s: %s is not a readable directory on this machine",
             f->variable,
             env_get(f->variable),
             path_beside_file(env_get(f->variable)));
    }
    EACH_IN(file, lines_of(unreadable.text)) {
        refuse_script(f, file, ALLOWED);
    }
    for (const struct part *p = parts(); p->name != NULL; p++) {
        if (!text_begins(p->name, folder)) {
            continue;
        }
        const char *file = p->name + strlen(folder);

        if (!matches(file, "^[A-Za-z0-9_.+-]+$")) {
            refuse_script(f, file, ALLOWED);
        } else if (p->size >= SCRIPT_BYTES_MAX) {
            refuse_script(f,
                          file,
                          "too large for a Docker config, which must be smaller than 500 kB. "
                          "Compress it, or copy it into an image");
        } else {
            set_mode(add_config(d, f, p, file), p->is_executable ? 0555 : 0444);
        }
        /* Without a config there would be no such directory in a task. */
        if (same(f->variable, "HA_HOOKS")) {
            put_text(d->extras, f->variable, f->target);
        }
    }
}

/* A secret's name shows in logs, so it must not confirm a guessed password. The salt is the
 * Swarm's random ID, which is the same on every manager. */
static void
add_users(struct deployment *d, const struct owners_file *f)
{
    const struct part *copy = part(f->copy);
    const char *salt = format("%s\n", picture_text(d->engine, "swarm.ID"));
    const char *name = of_stack(format("%s_%s", f->target, sum_of(salt, copy->text, copy->size)));

    (void)json_array_append_new(d->to_create,
                                STEP_WORDS(create_for_stack, "secret", name, f->copy));
    (void)add_mount(d->additions, "pgpool", "secret", name, f->target);
    put_text(mapping_at(d->additions, "services.pgpool.environment"),
             f->variable,
             format("/run/secrets/%s", f->target));
}

static void
add_file(struct deployment *d, const struct owners_file *f)
{
    switch (f->kind) {
    case OWNERS_USERS:
        add_users(d, f);
        return;
    case OWNERS_CERTIFICATE:
        set_mode(add_config(d, f, part(f->copy), ""), 0444);
        return;
    case OWNERS_CONFIG:
        (void)add_config(d, f, part(f->copy), "");
        put_text(mapping_at(d->additions, "services.database.environment"), f->variable, f->target);
        break;
    case OWNERS_SCRIPTS:
        add_scripts(d, f);
        break;
    }
    ADD(d->for_check, "-e", format("%s=/tmp/%s", f->variable, f->copy));
}

static void
add_secrets_of_other_programs(struct deployment *d)
{
    const char *const *all = list_items(split(env_get("HAWSER_SECRETS")));
    struct list named = {0};

    for (size_t i = 0; all[i] != NULL; i++) {
        char *secret = format("%s", all[i]);
        const char *variable = strsep(&secret, "=");

        if (secret == NULL || !matches(all[i], "^[A-Za-z_][A-Za-z0-9_]*=" SECRET_NAME "$")) {
            TELL("fault HAWSER_SECRETS: item %zu must have the form "
                 "VARIABLE=name_of_a_docker_secret",
                 i + 1);
        } else if (json_object_get(d->extras, variable) != NULL || list_has(named, variable)) {
            TELL("fault HAWSER_SECRETS: %s is set twice. Remove one of the two", variable);
        } else if (is_secret_of_cluster(d, secret)) {
            TELL("fault HAWSER_SECRETS: %s: %s is one of the cluster's own secrets. Create a "
                 "separate Docker secret for this variable",
                 variable,
                 secret);
        } else if (!has_secret(d, secret)) {
            TELL("fault HAWSER_SECRETS: %s: its Docker secret does not exist. To create the "
                 "secret, put its content into FILE, and use the NAME that you gave here: docker "
                 "secret create NAME FILE",
                 variable);
        } else if (matches(variable, "_FILE$")) {
            put_text(d->extras, variable, format("/run/secrets/%s", variable));
            put_text(add_mount(d->additions, "database", "secret", secret, variable), "uid", "999");
        } else {
            list_add(&named, variable);
            put_text(d->extras, "HA_ENV_DIR", ENV_DIR);
            (void)add_mount(
                d->additions, "database", "secret", secret, format(ENV_DIR "/%s", variable));
            if (matches(variable, "^PGBACKREST_REPO[0-9]+_CIPHER_PASS$")) {
                ADD(d->for_check, "-e", format("%s=only-for-the-check", variable));
            }
        }
    }
}

/* No manager can read the secret, so the check of the variables gets `stand_in`. */
static void
add_named_secret(struct deployment *d,
                 const char *variable,
                 const char *of_agent,
                 const char *stand_in)
{
    const char *file = in_small_letters(variable);

    if (!env_is_set(variable)) {
        return;
    }
    if (is_secret_of_cluster(d, env_get(variable))) {
        TELL("fault %s=%s is one of the cluster's own secrets. Create a separate Docker secret for "
             "this variable",
             variable,
             env_get(variable));
    } else if (!has_secret(d, env_get(variable))) {
        TELL("fault %s: its Docker secret does not exist. To create the secret, put its content "
             "into FILE, and use the NAME that you gave here: docker secret create NAME FILE",
             variable);
    } else {
        put_text(d->extras, format("%s_FILE", of_agent), format("/run/secrets/%s", file));
        ADD(d->for_check, "-e", format("%s=%s", of_agent, stand_in));
        (void)add_mount(d->additions, "database", "secret", env_get(variable), file);
    }
}

static void
add_extras(struct deployment *d)
{
    json_t *environment = mapping_at(d->additions, "services.database.environment");
    const json_t *value;
    const char *name;

    json_object_foreach(d->extras, name, value)
    {
        put_text(environment, name, template_escape(json_string_value(value)));
    }
}

void
additions_find(struct deployment *d)
{
    d->additions = json_object();
    d->for_check = json_array();
    d->to_create = json_array();
    add_secrets_of_other_programs(d);
    for (const struct owners_file *f = OWNERS_FILES; f->variable != NULL; f++) {
        if (is_used(d, f)) {
            add_file(d, f);
        }
    }
    add_named_secret(d, "WEBHOOK_SECRET", "HA_WEBHOOK_SECRET", "only-for-the-check");
    add_named_secret(d, "NOTIFY_SECRET", "HA_NOTIFY", "https://check.invalid/");
    add_extras(d);
    EACH_IN(name, env_list("ROLE_SECRETS")) {
        (void)add_mount(d->additions, "database", "secret", name, format("roles/%s", name));
    }
}

void
additions_check_roles(const struct deployment *d)
{
    EACH_IN(name, env_list("ROLE_SECRETS")) {
        if (!has_secret(d, name)) {
            TELL("fault ROLE_SECRETS: the Docker secret %s does not exist. To create it, run: "
                 "docker secret create %s FILE",
                 name,
                 name);
        }
    }
}
