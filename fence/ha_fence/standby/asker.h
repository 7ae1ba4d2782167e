/*
 * asker.h - the one process of a standby that asks the primary for its newest commit.
 *
 * A session draws a ticket. Only a question that is sent after that counts for it, and one question
 * serves all tickets that were drawn before it.
 */
#ifndef HA_FENCE_ASKER_H
#define HA_FENCE_ASKER_H

#include <stdbool.h>
#include <stdint.h>

struct fence_answer {
    uint64_t ticket; /* it serves this one and all earlier ones; 0 = there is no answer */
    uint64_t lsn;
    uint64_t timeline;
};

/* The process's work. It returns when recovery is over. */
void fence_asker_run(void);
void fence_asker_wake(void);

/* A question that fails is asked again only for a later ticket. */
uint64_t fence_asker_draw(void);

/* The newest answer. If it does not serve `ticket`, this first waits for the next one, for `us`
 * microseconds or for a signal. */
struct fence_answer fence_asker_await(uint64_t ticket, long us);

/* True when this standby shows all that the primary had acknowledged then. */
bool fence_asker_has_replayed(const struct fence_answer *answer);

/* A read has waited in vain. That holds until the standby keeps up again. */
void fence_asker_set_behind(void);
bool fence_asker_is_behind(void);

/* Why the last question got no answer; "" if it got one. */
const char *fence_asker_fault(void);

/* Settings that the agent writes. */
extern int fence_reads_wait_ms; /* 0 = this server serves no fresh reads */
extern bool fence_has_primary;  /* false while a majority confirms that there is none */

void fence_init_asker(void);

#endif
