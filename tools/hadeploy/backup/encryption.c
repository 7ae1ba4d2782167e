/*
 * Backups on remote storage are encrypted, unless the owner has said otherwise.
 */
#include "tools/hadeploy/deployment.h"

#define SWITCH "HA_BACKUP_ENCRYPTION"
#define PASSPHRASE "PGBACKREST_REPO1_CIPHER_PASS"

static bool
is_remote(const struct deployment *d)
{
    return matches(env_get("HA_BACKUP"), "^(s3|sftp)://") ||
           names_contain("azure gcs s3 sftp", text_of(d->extras, "PGBACKREST_REPO1_TYPE"));
}

static bool
has_passphrase(const struct deployment *d)
{
    return *text_of(d->extras, PASSPHRASE) != '\0' ||
           matches(env_get("HAWSER_SECRETS"), "(^|[, ])" PASSPHRASE "=");
}

void
encryption_demand_choice(const struct deployment *d)
{
    const bool is_wanted = env_is_set(SWITCH) ? env_equals(SWITCH, "on") : is_remote(d);

    if (!env_is_set("HA_BACKUP") || !is_wanted || has_passphrase(d)) {
        return;
    }
    if (request.command == CMD_ENCRYPT_BACKUPS) { /* which creates it after `haagent --check` */
        ADD(d->for_check, "-e", PASSPHRASE "=only-for-the-check");
        return;
    }
    TELL("fault HA_BACKUP: the backups have no passphrase, so anyone with access to their storage "
         "can read all data. Choose whether to encrypt them:\n"
         "  To encrypt them, %s\n"
         "  To store them without encryption, set " SWITCH "=off in %s",
         env_equals("HA_BACKUP", text_of(d->running, "HA_BACKUP"))
             ? format("run `%s` and `%s`, and keep FILE off these machines",
                      command_line("encrypt-backups"),
                      command_line("save FILE"))
             : "put a passphrase into FILE, keep a copy off these machines, and run `docker secret "
               "create NAME FILE`. Then add " PASSPHRASE "=NAME to HAWSER_SECRETS, and set "
               "PGBACKREST_REPO1_CIPHER_TYPE=aes-256-cbc",
         request.env_file);
}

/* The agents and the scripts of a release before 0.7.0 refuse this variable. */
void
encryption_hide_switch(struct deployment *d)
{
    const char *kept = "";

    EACH_IN(line, lines_of(d->kept)) {
        kept = matches(line, "^" SWITCH "=") ? kept : format("%s%s\n", kept, line);
    }
    d->kept = kept;
    d->hides_encryption = env_is_set(SWITCH) && *env_place(SWITCH) != '\0';
    env_export(SWITCH, "");
}
