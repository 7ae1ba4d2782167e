/*
 * backup.h - carries out what agent/net/backup decides: commits the record, runs this member's job,
 * and answers /hawser/backups. docs/guide/backup-and-recovery.md
 *
 * Its timer runs only with HA_BACKUP or HA_RESTORE_FROM, or while the record has something to do.
 *
 * Threads: the loop's.
 */
#ifndef HA_SHELL_BACKUP_H
#define HA_SHELL_BACKUP_H

#include "agent/shell/settings/document.h"

/* Consumers of the document: of PostgreSQL's settings, and of the record and the variables. */
void agent_backup_judge(struct agent *agent,
                        const struct document *before,
                        const struct document *candidate,
                        document_verdict verdict);
void
agent_backup_follow(struct agent *agent, const struct document *doc, struct document_place place);

/* Starts the timer if the core's newest facts have a hole in the archive. */
void agent_backup_on_facts(struct agent *agent);

/* Lists the backups, or asks for a job. */
void agent_backup_on_request(struct agent *agent,
                             const struct http_request *request,
                             struct http_exchange *exchange);

/* EFFECT_REPLY with AGENT_TOKEN_BACKUP. */
void agent_backup_on_proposed(struct agent *agent, int rc);

/* As struct api_view has it. */
const char *agent_backup_restore_failure(const struct agent *agent);
const char *agent_backup_restore_phase(const struct agent *agent);

/* How far the job is that runs here. */
struct api_copy agent_backup_copy(const struct agent *agent);

struct api_archive_stall agent_backup_stall(const struct agent *agent);

/* The variable for lack of which backups are stored unencrypted; "" = none. */
const char *agent_backup_missing_passphrase(const struct agent *agent);

#endif
