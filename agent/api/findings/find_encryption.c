/*
 * Remote backups without a passphrase. The primary's agent reports them, because its variables
 * decide what is written to the repository.
 */
#include "agent/api/backup/backup_json.h"
#include "agent/api/findings/finders.h"
#include "base/command_name.h"

static bool
lacks_passphrase(const struct picture *p)
{
    const char *name = p->view->missing_passphrase;

    return (p->is_leader || p->is_standby_leader) && name != NULL && name[0] != '\0';
}

/* A major upgrade also starts with an empty record, but it continues the earlier backups. */
static bool
awaits_first_backup(const struct picture *p, const struct backup_record *record)
{
    return record->sysid == 0 && !p->core->state.upgrade.keeps_old;
}

void
find_refused_backups(const struct finder *f)
{
    const struct picture *p = f->picture;
    struct backup_record record;

    if (!lacks_passphrase(p)) {
        return;
    }
    backup_record_read(p->view->document, &record);
    if (awaits_first_backup(p, &record) && record.results[TOPIC_BACKUP].n_failures > 0) {
        finding_advise(
            finding_add(f,
                        p->core->config.address,
                        "Hawser takes no backups, because remote backups are encrypted by default, "
                        "and the passphrase %s is not set. Changes (WAL) accumulate on the "
                        "database disks until the first backup",
                        p->view->missing_passphrase),
            named_text("Store a passphrase in that secret, and keep a copy outside the cluster. On "
                       "a Swarm, `deploy/hawser encrypt-backups` creates the secret. To store the "
                       "backups unencrypted instead, set HA_BACKUP_ENCRYPTION=off in hawser.env "
                       "(or compose.yml). Then deploy, or on Debian run `hawser-node restart` on "
                       "each machine. To take the first backup immediately, run:"),
            "hactl backup");
    }
}

void
find_unencrypted_backups(const struct finder *f)
{
    const struct picture *p = f->picture;
    struct backup_record record;

    if (!lacks_passphrase(p)) {
        return;
    }
    backup_record_read(p->view->document, &record);
    if (p->is_standby_leader || !awaits_first_backup(p, &record)) {
        finding_advise(
            finding_add(f,
                        p->core->config.address,
                        "The backups are not encrypted, because the passphrase %s is not set, so "
                        "%s",
                        p->view->missing_passphrase,
                        p->is_standby_leader
                            ? "this standby cluster may take no backups after a promotion"
                            : "anyone with access to the backup storage can read all data"),
            named_text("On a Swarm, run `deploy/hawser encrypt-backups`. Without Swarm, follow "
                       "docs/guide/backup-encryption.md. The earlier backups stay restorable until "
                       "they expire. To store backups unencrypted, set HA_BACKUP_ENCRYPTION=off in "
                       "hawser.env (or compose.yml). Then deploy, or on Debian run `hawser-node "
                       "restart` on each machine."),
            NULL);
    }
}
