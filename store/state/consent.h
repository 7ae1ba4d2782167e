/*
 * consent.h - the record of who allows a failover to give up commits, and how many (S2).
 *
 * A person's consent names one member and ends with the next appointment, or when the primary turns
 * out to be serving. The policy's consent is the limits under which the commits were made. Below
 * level 7 the record is all zero. docs/internals/protocol.md, section 4.
 *
 * Memory: plain data, a part of struct state.
 */
#ifndef HA_STORE_CONSENT_H
#define HA_STORE_CONSENT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/address_max.h"

#define CONSENT_WHO_MAX 64 /* with the NUL */

enum consent_source {
    CONSENT_NONE = 0,   /* of an appointment: no acknowledged commit is lost */
    CONSENT_POLICY,     /* HA_FAILOVER=auto, within its limits */
    CONSENT_DEPLOYMENT, /* a deployment named another primary after the loss */
    CONSENT_COMMAND,    /* hactl switchover, or POST /failover, after the loss */
    CONSENT_FORCE,      /* accept, failover or promote-cluster with --force; recover */
    CONSENT_SOURCE_COUNT,
};

/* The WAL that a successor is known to lack. A lost primary may have written more. */
struct loss_figure {
    uint64_t bytes;
    bool is_set;
};

struct consent {
    uint8_t source; /* enum consent_source; CONSENT_NONE = nobody has agreed */
    char who[CONSENT_WHO_MAX];
    char member[HA_ADDRESS_MAX];
    struct loss_figure up_to; /* not set until the governor has shown a first figure */
};

/* What the settings forbid a failover to give up by itself. All zero forbids nothing. */
struct loss_limits {
    uint64_t max_lag;  /* HA_MAX_LAG */
    bool needs_person; /* HA_FAILOVER=declared */
    bool needs_force;  /* HA_SYNC is not off */
};

struct consent_record {
    struct consent given;
    struct loss_figure shown; /* by the governor, while writes wait */
    uint64_t changes;         /* of `given` and `shown`: a late command must not undo a newer one */

    struct loss_limits limits;  /* the strictest settings since the WAL stood at since_lsn */
    struct loss_limits earlier; /* the strictest settings before that */
    uint64_t since_lsn;

    char deployed_primary[HA_ADDRESS_MAX];  /* the one that a deployment named last */
    char restarted_primary[HA_ADDRESS_MAX]; /* level 7 only: of the members' environments */
    char used_by[CONSENT_WHO_MAX]; /* who gave the consent that the newest appointment used */

    bool is_pending; /* level 9: deployed_primary has not been the primary since it was named */
};

struct state;

/* The limits for giving up the WAL behind `lsn`: today's settings, and those of its time. */
struct loss_limits consent_limits_behind(const struct state *s, uint64_t lsn);

/* The limits of today's settings alone. */
struct loss_limits consent_limits_declared(const struct state *s);

/* True while the record is stricter than today's settings: no primary has served under these. */
bool consent_limits_are_outdated(const struct state *s);

/* An operator has made that member the declared primary by force, and it is not appointed yet. */
bool consent_forces(const struct state *s, const char *address);

/* "policy", "deployment", "command", "force", or "none". */
const char *consent_source_text(uint8_t source);

#endif
