/*
 * pg_carried.h - a copy of the settings and access rules in the data directory, so that every
 * backup and every copy of the data carries them.
 *
 * The file hawser.settings is a JSON object: "cluster" is the writer's ID, "stack" its STACK, and
 * "entries" has [section, scope, name, value] for each entry. A restore adds "restore", which is
 * the code of the outcome that it proposes (store/document/document_carried.h).
 *
 * A server whose data have the rules of another cluster admits only the superuser, until the
 * document has an outcome and its rules are in force. Then the file is replaced by this cluster's.
 *
 * Threads: the loop's, except for pg_carried_mark_restored().
 */
#ifndef HA_POSTGRES_PG_CARRIED_H
#define HA_POSTGRES_PG_CARRIED_H

#include "store/document/document_carried.h"

struct postgres;

/* For the restored data in `data`, before they are used. */
int pg_carried_mark_restored(const struct postgres *pg,
                             const char *data,
                             struct err *err) HA_MUST_CHECK;

/* The document and the cluster's ID, whenever one has changed. */
void pg_carried_follow(struct postgres *pg, const struct document *doc, uint64_t cluster_id);

/* Before pg_hba.conf is written for a server that is about to start. */
void pg_carried_read(struct postgres *pg);

/* The outcome that the data ask for; CARRIED_UNDECIDED if there is nothing to decide. */
enum carried_outcome pg_carried_proposal(const struct postgres *pg);

/* Adds the carried entries to `doc`, for the outcome CARRIED_TAKEN or CARRIED_ONLY_RULES. What the
 * document has already stays as it is. */
int pg_carried_add_entries(const struct postgres *pg,
                           enum carried_outcome outcome,
                           struct document *doc,
                           struct err *err) HA_MUST_CHECK;

/* As a part: see pg_parts.h. */
void pg_carried_init(struct postgres *pg);
void pg_carried_on_look(struct postgres *pg);
void pg_carried_free(struct postgres *pg);

#endif
