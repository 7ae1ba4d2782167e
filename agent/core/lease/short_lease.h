/*
 * short_lease.h - a silent machine is replaced quickly, and a slow one is given time.
 *
 * With HA_SHORT_LEASE_MS, a primary that serves undisturbed asks for short leases. A member reports
 * the end of a short promise at once only if the holder's kernel has stopped acknowledging TCP.
 * Otherwise the member waits for as long as a promise for HA_LEASE_MS would have lasted, and the
 * holder's sessions wait for a renewal. A report makes nothing safe, so S1 rests on the promises
 * alone: docs/internals/protocol.md, section 3.
 */
#ifndef HA_CORE_SHORT_LEASE_H
#define HA_CORE_SHORT_LEASE_H

#include "agent/core/io/effect.h"
#include "agent/core/view/view.h"

#define SHORT_LEASE_CALM_MINUTES 10

/* Why the holder asks for whole leases, although short ones are in force. */
enum short_lease_doubt {
    SHORT_LEASE_NO_DOUBT,
    SHORT_LEASE_LATE_RENEWAL,
    SHORT_LEASE_MANY_FAILOVERS,
};

/* ---- holder ---- */

bool short_lease_is_in_force(const struct core *core);

enum short_lease_doubt short_lease_doubt(const struct core *core);

/* The unplanned changes of the primary in the last SHORT_LEASE_CALM_MINUTES. */
unsigned short_lease_count_failovers(const struct core *core);

/* The length of the lease to ask for now. */
uint32_t short_lease_to_ask_ms(const struct core *core);

/* The newest question that enough members have granted was sent at that time. Tells the fence until
 * when sessions wait for the next renewal, also while an earlier, longer lease still runs. */
void short_lease_note_answer(struct core *core, struct effect_list *fx, struct mono sent_at);

/* Notes a lease that has run out. Runs in each step of the holder. */
void short_lease_watch(struct core *core);

/* The holder has no lease at this moment, and its sessions still wait for one. */
bool short_lease_is_awaited(const struct core *core);

/* ---- grantor ---- */

void short_lease_note_grant(struct core *core, const struct lease_request *request);

/* The length of the lease that this member has granted last, if that was a short one; else 0. */
uint32_t short_lease_granted_ms(const struct core *core);

/* From when this member reports its promise as lapsed. Never before the end of the promise. */
struct mono short_lease_lapses_at(const struct core *core);

/* True if the holder's kernel is to be tested. `at` is when the next status is due for that. */
bool short_lease_probes_at(const struct core *core, struct mono *at);

/* Behind each status, which gives the holder's kernel something to acknowledge. */
void short_lease_probe(const struct core *core, struct effect_list *fx);

/* The answer to EFFECT_PROBE_HOST. */
void short_lease_on_probe(struct core *core, uint32_t acknowledged_ago_ms);

#endif
