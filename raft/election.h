/*
 * election.h - how long a Raft group waits for its leader before it elects another one.
 *
 * A new primary needs a Raft leader, so an election should be over when the old primary's lease
 * is: the time-out is half a lease. libraft draws each member's own from there to twice that.
 * Under 300 ms a busy machine would lose its leader for nothing; over 1000 ms a group with a long
 * lease would only wait longer for no gain.
 */
#ifndef HA_RAFT_ELECTION_H
#define HA_RAFT_ELECTION_H

unsigned election_timeout_ms(unsigned lease_ms);

/* A sixth of that. Heartbeats are much of what an idle agent does. */
unsigned election_heartbeat_ms(unsigned lease_ms);

#endif
