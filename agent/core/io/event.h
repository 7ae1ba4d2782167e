/*
 * event.h - everything that can happen to the core.
 *
 * The shell (or the simulator) turns the world into these. `now` is the only
 * clock the core ever sees.
 *
 * Memory: borrowed for the call.
 */
#ifndef HA_CORE_EVENT_H
#define HA_CORE_EVENT_H

#include "agent/core/io/claim.h"
#include "agent/core/io/gateway_facts.h"
#include "agent/core/io/health.h"
#include "agent/core/io/hold_facts.h"
#include "agent/core/io/message.h"
#include "agent/core/io/mile_facts.h"
#include "agent/core/io/pg_sync.h"
#include "agent/core/io/raft_facts.h"
#include "agent/core/io/repository_facts.h"
#include "agent/core/io/site_facts.h"
#include "agent/core/io/upgrade_facts.h"
#include "base/mono.h"
#include "store/commands/command.h"
#include "store/state/durable_record.h"
#include "store/state/state.h"

enum event_type {
    EVENT_TICK = 1,  /* time passed */
    EVENT_STATE,     /* the replicated state changed */
    EVENT_RAFT,      /* Raft's role, term or servers changed */
    EVENT_MESSAGE,   /* from an authenticated peer */
    EVENT_PG_FACTS,  /* the local PostgreSQL changed */
    EVENT_PG_DONE,   /* an operation on it ended */
    EVENT_PROPOSED,  /* what became of a proposal */
    EVENT_PERSISTED, /* the durable record was written, or could not be */
    EVENT_REQUEST,   /* a person asks for something (hactl) */
    EVENT_STOP,      /* SIGTERM, or the agent cannot continue */
    EVENT_GATEWAYS,  /* the addresses of the gateways changed */
    EVENT_GATEWAY,   /* a session with one ended */
    EVENT_PG_SYNC,   /* whom PostgreSQL waits for, and who streams from it */
    EVENT_PG_PROBE,  /* the canary has an outcome, or the server's host was looked at */
    /* The free space of the state directory was measured. */
    EVENT_STATE_DISK,
    EVENT_POOLER,      /* a gateway that can hold came, answered or went */
    EVENT_UPGRADE,     /* a job of a major upgrade ended */
    EVENT_CONFIG,      /* this member's tags or settings changed */
    EVENT_SITE,        /* the servers of the other site were asked */
    EVENT_DEATH,       /* anybody has shown a death certificate */
    EVENT_MILE,        /* a job of the last mile ended */
    EVENT_HOST_PROBED, /* the answer to EFFECT_PROBE_HOST */
    EVENT_REPOSITORY,  /* the backup repository was checked for an earlier cluster */
    EVENT_TYPE_COUNT,
};

enum request_type {
    REQUEST_DECLARE = 1, /* by the deploy job or a person: the declared primary */
    REQUEST_PAUSE,
    REQUEST_RESUME,
    REQUEST_RESTART, /* of this member's PostgreSQL */
    REQUEST_RELOAD,
    REQUEST_REINIT,  /* this standby's data are to be replaced by a copy */
    REQUEST_RECOVER, /* an operator's force */
    REQUEST_LEVEL_HOLD,
    REQUEST_LEVEL_RELEASE,
    REQUEST_ACCEPT, /* this member's data are to be the cluster's */
    REQUEST_EXPEL,
    REQUEST_READMIT,
    REQUEST_LIST,
    REQUEST_UPGRADE,  /* to begin, switch, undo or finish one */
    REQUEST_DOCUMENT, /* the next version of the document, judged already */
    REQUEST_DEMOTE,   /* this cluster is to follow the other site */
    REQUEST_PROMOTE,
    REQUEST_SCRUB, /* of this member's data */
    REQUEST_SCRUB_CANCEL,
    REQUEST_SCRUB_ORPHANS, /* a scrub that removes the files that belong to no table */
    REQUEST_ACCEPT_DAMAGE, /* this member may become the primary in spite of its damage */
    REQUEST_CREATE,        /* a new cluster, although an earlier one might exist */
    REQUEST_TYPE_COUNT,
};

struct core_config;

struct event {
    uint8_t type; /* enum event_type */
    struct mono now;
    uint64_t wall_ms; /* Unix time; for people only, nothing is decided by it */
    union {
        struct {
            const struct state *state;
            uint64_t index;
        } state;
        /* Who this member is and what its environment declares must be as at the start. */
        const struct core_config *config;
        struct raft_facts raft;
        struct {
            const char *from;   /* the member that it says it is */
            const char *source; /* the address that it came from; NULL = not known */
            const struct message *message;
            struct claim claim;
        } message;
        struct pg_facts pg;
        struct {
            uint8_t op; /* enum pg_op */
            int rc;
            const char *text;
        } pg_done;
        struct {
            uint64_t counter;
            int rc;
        } proposed;
        struct {
            int rc;
        } persisted;
        struct {
            uint8_t status;  /* of the exit; not 0: this member cannot follow the log any more */
            bool takes_turn; /* it may wait until the cluster can spare this member */
        } stop;
        struct {
            uint64_t token;    /* comes back in EFFECT_REPLY */
            uint8_t type;      /* enum request_type */
            uint64_t number;   /* PROMOTE: the other site's last record, */
            uint32_t timeline; /* and its timeline; 0 = it was not demoted */
            bool is_anew; /* REQUEST_DECLARE: by a person, who means it though it was said before */
            bool is_planned; /* REQUEST_DECLARE: a switchover that must not become a failover */
            char who[CONSENT_WHO_MAX]; /* the sender's role and address */
            char primary[HA_ADDRESS_MAX];
            char address[HA_ADDRESS_MAX]; /* EXPEL, READMIT */
            bool is_forced;               /* ACCEPT, PROMOTE, DEMOTE, CREATE: whatever is lost */
            bool is_failover;             /* RECOVER: the one that is asked shall be the primary */
            uint32_t n_dead;              /* RECOVER: whom the operator names */
            char dead[HA_VOTERS_MAX][HA_ADDRESS_MAX];
            struct declaration list;        /* LIST; `number` is the generation that it changes */
            struct upgrade_command upgrade; /* its step and plan */
            const struct command *command;  /* DOCUMENT: borrowed until EFFECT_REPLY */
        } request;
        struct gateway_list gateways;
        struct gateway_facts gateway;
        struct pooler_word pooler;
        struct pg_probe pg_probe;
        struct pg_sync pg_sync;
        struct upgrade_facts upgrade;
        struct site_facts site;
        struct repository_facts repository;
        struct death_seal death; /* that it opens */
        struct mile_result mile;
        uint32_t acknowledged_ago_ms; /* UINT32_MAX = there is no connection */
        struct {
            uint64_t free_bytes;
            uint64_t total_bytes;
            bool has_no_inodes;
        } state_disk;
    };
};

#endif
