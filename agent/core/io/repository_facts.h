/*
 * repository_facts.h - what the backup repository knows of an earlier cluster with this name.
 *
 * Memory: plain data.
 */
#ifndef HA_CORE_REPOSITORY_FACTS_H
#define HA_CORE_REPOSITORY_FACTS_H

#include <stdint.h>

#define REPOSITORY_CAUSE_MAX 280

enum repository_verdict {
    REPOSITORY_UNKNOWN = 0, /* the first check has not ended */
    REPOSITORY_HAS_NONE,
    REPOSITORY_HAS_EARLIER,
    REPOSITORY_UNREADABLE,
};

struct repository_facts {
    uint8_t verdict;                  /* enum repository_verdict */
    uint64_t cluster_id;              /* REPOSITORY_HAS_EARLIER */
    char cause[REPOSITORY_CAUSE_MAX]; /* REPOSITORY_UNREADABLE */
};

#endif
