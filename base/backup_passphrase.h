/*
 * backup_passphrase.h - what the agent and habackup say about remote backups without a passphrase.
 */
#ifndef HA_BASE_BACKUP_PASSPHRASE_H
#define HA_BASE_BACKUP_PASSPHRASE_H

#define BACKUP_REPOSITORIES_MAX 256             /* pgBackRest's limit */
#define BACKUP_REMOTE_TYPES "azure gcs s3 sftp" /* of pgBackRest, as base/names.h reads a list */

/* In the run directory while the repository with that number cannot take the first one's
 * passphrase, because it has unencrypted backups. */
#define BACKUP_PLAIN_LINK "repository-%u-unencrypted"

/* A format that takes the name of the passphrase's variable. */
#define BACKUP_PASSPHRASE_CHOICES                                                                  \
    "Store a passphrase in the secret %s, or set HA_BACKUP_ENCRYPTION=off to store backups "       \
    "unencrypted. See docs/guide/backup-encryption.md"

#endif
