/*
 * resting.h - a server connection that rests in a gateway's pool closes when a login asks it to.
 *
 * A place is an index into PostgreSQL's table of processes, below MaxConnections.
 */
#ifndef HA_FENCE_RESTING_H
#define HA_FENCE_RESTING_H

#include <stdbool.h>
#include <stdint.h>

void fence_init_resting(void);

/* After the authentication of the session at that place. */
void fence_resting_begin(int place);

/* Of two places, the one whose connection should be closed first. -1 stands for no place, and is
 * the result if neither connection rests. The caller needs no place of its own. */
int fence_resting_choose(int place, int other);

void fence_resting_ask(int place);

/* When any connection has last begun to rest, by fence_now_ns(); 0 = never. */
uint64_t fence_resting_last_began_ns(void);

/* True while the connection was asked and may still close. The caller must repeat the call until
 * then, because it also wakes that process. */
bool fence_resting_is_closing(int place);

#endif
