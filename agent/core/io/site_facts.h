/*
 * site_facts.h - what the holder's agent has found at the other site, as plain data.
 *
 * It is about one server: the primary there. If none answers, it is the standby with the most WAL,
 * which may be the own server.
 */
#ifndef HA_CORE_SITE_FACTS_H
#define HA_CORE_SITE_FACTS_H

#include "store/state/site.h"

#define SITE_PROBLEM_MAX 240

struct site_facts {
    char address[HA_ADDRESS_MAX]; /* "" = the own server, or none */
    bool is_primary;
    uint64_t lsn;
    struct site_history history;    /* valid, or empty */
    char problem[SITE_PROBLEM_MAX]; /* why a server there gave no answer; "" = all did */
};

/* What the core wants of agent/postgres. */
struct site_wish {
    bool is_asked;     /* the other site is asked again and again */
    bool is_following; /* this cluster follows it */
};

#endif
