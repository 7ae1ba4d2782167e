/*
 * rules_rebuild.h - data that left the cluster's history are replaced.
 */
#ifndef HA_CORE_RULES_REBUILD_H
#define HA_CORE_RULES_REBUILD_H

#include "agent/core/view/view.h"

extern const struct machine_table REBUILD_MACHINE;

/* A base backup is due from now on, or no more: this member holds the reign. */
void rebuild_make_due(struct core *core, struct effect_list *fx, const char *why);
void rebuild_is_needless(struct core *core, struct effect_list *fx);

#define REBUILD_WHY_PARTED "its WAL differs from the cluster's WAL on the same timeline"

/* No history file shows that fork, which lies at `lsn` at the latest. The data never run again. */
void rebuild_part(struct core *core, struct effect_list *fx, uint64_t lsn, const char *why);

/* The stopped data were a primary's while no agent ran them. */
bool rebuild_has_run_by_hand(const struct core *core);

/* The primary serves and this standby does not stream from it; if that lasts a copy is due. */
void rebuild_note_stream(struct core *core, struct effect_list *fx, bool is_cut_off);

/* The holder is seen to be writable under the newest reign. */
bool rebuild_sees_primary(const struct core *core);

/* A copy is due, though the data lie in the cluster's history. */
bool rebuild_is_due(const struct core *core);

/* A person wants this standby's data replaced by a copy: refused with a reason, or due from now. */
void rebuild_on_request(struct core *core, struct effect_list *fx, uint64_t token);

/* True when the log says that this member's data may be replaced in this way; else it is asked. */
bool rebuild_ask(struct core *core, struct effect_list *fx, uint8_t rung, const char *why);

void rebuild_step(
    struct core *core, struct effect_list *fx, uint8_t rung, const char *primary, const char *why);

void
rebuild_on_done(struct core *core, struct effect_list *fx, uint8_t op, int rc, const char *text);

/* A standby streams. */
void rebuild_end(struct core *core, struct effect_list *fx);

void rebuild_yield(struct core *core, struct effect_list *fx);

/* Of the governor. */
void rebuild_expire(struct core *core, struct effect_list *fx);

/* What a person hears who asked for it; `why` says what hinders it, or NULL. */
void
rebuild_on_surveyed(struct core *core, struct effect_list *fx, uint64_t token, const char *why);

/* The data are fit and serve on, though they are to be replaced: that cannot be done now. */
bool rebuild_is_put_off(const struct core *core);

void rebuild_put_off(struct core *core, struct effect_list *fx);

#endif
