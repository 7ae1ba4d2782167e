/*
 * backup_json.h - the record of the backups, as entries of the document.
 *
 * They have names of schedules (schedule.h), so no operator edits or reverts them, and an agent of
 * an earlier version keeps them.
 */
#ifndef HA_API_BACKUP_JSON_H
#define HA_API_BACKUP_JSON_H

#include "agent/core/backup/backup_record.h"
#include "store/document/document.h"

/* `doc` may be NULL. What cannot be read is zero. */
void backup_record_read(const struct document *doc, struct backup_record *out);

/* HA_ETOOBIG: the document is full, and may have a part of the record. */
int backup_record_store(struct document *doc,
                        const struct backup_record *record,
                        struct err *err) HA_MUST_CHECK;

#endif
