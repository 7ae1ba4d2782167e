/*
 * governor_mile.h - the last mile as the governor leads it: the chosen standby is completed first.
 */
#ifndef HA_CORE_GOVERNOR_MILE_H
#define HA_CORE_GOVERNOR_MILE_H

#include "agent/core/replication/candidate.h"

/* At the beginning of each step: an order lasts only as long as it is given again. */
void governor_mile_rest(struct core *core);

/* `to` has the last whole record of the dead primary. */
bool governor_mile_is_complete(const struct core *core, const struct candidate *to);

/* HA_LAST_MILE, as an operator has set it, gives up the rest of what that primary wrote. */
bool governor_mile_is_waived(const struct core *core,
                             const struct candidate *writer,
                             const struct candidate *to);

/* True while `to` gets WAL from the dead primary's agent, until none came for HA_LAST_MILE_MS. */
bool governor_mile_waits(struct core *core, struct effect_list *fx, const struct candidate *to);

/* Nobody can be appointed with what `to` has: it gets more, beyond the limits. */
void governor_mile_insists(struct core *core, const struct candidate *to);

/* Where the WAL of the dead primary ends, as its agent said last; 0 = not known. */
uint64_t governor_mile_end(const struct core *core);

/* Where the WAL of that standby ends, with what it was given. */
uint64_t governor_mile_lsn(const struct core *core, const struct candidate *c);

/* For the history, if `to` is appointed now. */
struct reign_mile governor_mile_record(const struct core *core, const struct candidate *to);

#endif
