#include "raft/election.h"

#define TIMEOUT_MS_MIN 300
#define TIMEOUT_MS_MAX 1000
#define HEARTBEATS 6

unsigned
election_timeout_ms(unsigned lease_ms)
{
    const unsigned half = lease_ms / 2;

    return half < TIMEOUT_MS_MIN ? TIMEOUT_MS_MIN : half > TIMEOUT_MS_MAX ? TIMEOUT_MS_MAX : half;
}

unsigned
election_heartbeat_ms(unsigned lease_ms)
{
    return election_timeout_ms(lease_ms) / HEARTBEATS;
}
