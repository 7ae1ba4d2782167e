/*
 * raft_facts.h - what the core needs to know of Raft, as plain data.
 */
#ifndef HA_CORE_RAFT_FACTS_H
#define HA_CORE_RAFT_FACTS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/raft_role.h"
#include "store/state/state.h"

struct raft_facts {
    uint8_t role;        /* enum raft_role */
    bool is_ready;       /* leader whose barrier is committed: it may decide */
    bool is_changing;    /* a configuration change or a transfer is under way */
    bool is_uncommitted; /* the configuration below is not known to be committed */
    uint64_t term;
    uint64_t leader; /* member id, 0 = none known */
    uint32_t n_servers;
    struct {
        uint64_t id;
        bool is_voter;
        bool is_reader; /* it gets the log without a vote */
        char address[HA_ADDRESS_MAX];
    } servers[HA_MEMBERS_MAX + HA_VOTERS_MAX];
};

#endif
