/*
 * durable.h - what this member must not forget: changed here only, and written to its disk.
 *
 * core->durable is what the disk shall say, core->durable_saved what it says. Whoever acts on a
 * change that another member relies on waits until the second has it
 * (decision 3).
 */
#ifndef HA_CORE_DURABLE_H
#define HA_CORE_DURABLE_H

#include "agent/core/view/view.h"

/* It founds a cluster with these founders, or joins the one that gave this answer. */
void durable_found(struct core *core, const struct durable *founded);
void durable_join(struct core *core, const struct probe_answer *answer);
void durable_note_cluster(struct core *core, uint64_t cluster_id);

/* The level in force is written down, and the record in its form: an older program refuses it. */
void durable_note_level(struct core *core, uint8_t level);

/* Its id goes; what it promised, opened and released stays. */
void durable_forget(struct core *core);

void durable_promise(struct core *core, const struct lease_request *request);

/* What this member promised is not known: all that it can have been is written down. */
void durable_promise_anything(struct core *core);

/* This member leases that reign, under members of that generation. */
void durable_open(struct core *core, uint64_t reign, uint64_t generation);
void durable_release(struct core *core, uint64_t reign);

/* As a standby: it takes no WAL of a holder until the log has a later epoch. */
void durable_freeze(struct core *core, uint64_t epoch);

/* An operator's force: from when it was asked for until the log says what followed. */
void durable_recover(struct core *core, uint64_t era, const struct event *request);
void durable_recovered(struct core *core);

/* Its data lived on in a history that was cut off: only a base backup makes them the cluster's. */
void durable_set_must_copy(struct core *core, bool must_copy);

/* The same for data whose WAL differs from the cluster's, at the latest from `lsn` on. */
void durable_part(struct core *core, uint64_t lsn);

void durable_set_unasked(struct core *core, uint64_t members, uint64_t lsn);

/* Writes the record when it differs from the disk's, one write at a time. */
void durable_persist(struct core *core, struct effect_list *fx);

/* False when the write failed: it is tried again after a second. */
bool durable_on_persisted(struct core *core, struct effect_list *fx, int rc);

#endif
