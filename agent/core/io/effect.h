/*
 * effect.h - everything that the core asks of the world, as data.
 *
 * The shell carries them out in order. What has an outcome comes back as an
 * event: PERSIST, PROPOSE, PG, GATEWAY, PROBE_HOST.
 *
 * Memory: an effect list is the caller's; nothing is allocated.
 */
#ifndef HA_CORE_EFFECT_H
#define HA_CORE_EFFECT_H

#include "agent/core/io/gateway_facts.h"
#include "agent/core/io/message.h"
#include "agent/core/io/mile_facts.h"
#include "agent/core/io/pg_op.h"
#include "agent/core/io/pg_reads.h"
#include "agent/core/io/pg_slots.h"
#include "agent/core/io/pg_sync.h"
#include "agent/core/io/scrub_facts.h"
#include "agent/core/io/site_facts.h"
#include "agent/core/io/unlogged_facts.h"
#include "agent/core/io/upgrade_facts.h"
#include "base/err.h"
#include "base/log_level.h"
#include "base/mono.h"
#include "store/commands/command.h"
#include "store/state/durable_record.h"

#define EFFECTS_MAX 48

enum effect_type {
    EFFECT_SEND = 1,    /* a message to a member, or to all others */
    EFFECT_PERSIST,     /* write and sync the durable record */
    EFFECT_PROPOSE,     /* a command for the log */
    EFFECT_LEASE,       /* the lease page: PostgreSQL may acknowledge until `deadline` */
    EFFECT_LEASE_WAIT,  /* the lease page: until when sessions wait for a renewal */
    EFFECT_GUARANTEE,   /* the lease page: whose confirmation a commit needs, from core->sync */
    EFFECT_ROOM,        /* pass on what is known of other members' disks: rules_room.h */
    EFFECT_PG,          /* begin an operation on PostgreSQL */
    EFFECT_PG_KILL,     /* immediate end of PostgreSQL, whatever it does */
    EFFECT_PG_WATCH,    /* look at it often, or at leisure */
    EFFECT_PG_SYNC,     /* whom PostgreSQL waits for before it acknowledges */
    EFFECT_PG_GATE,     /* clients may enter, or only members */
    EFFECT_PG_SLOTS,    /* whose replication slots it keeps */
    EFFECT_PG_DISCARD,  /* remove what the data replaced, or keep so many of it */
    EFFECT_PG_BALLAST,  /* remove the file that keeps room on its disk */
    EFFECT_PG_ROLES,    /* see that the replication role can log in */
    EFFECT_PG_CUT_STOP, /* end what is left of it after its shutdown checkpoint */
    EFFECT_PG_REPLAY,   /* how it replays as a standby */
    EFFECT_PG_READS,    /* how it serves reads as a standby */
    EFFECT_PG_IMPOSED,  /* which of its settings ALTER SYSTEM on the primary decides */
    EFFECT_UPGRADE,     /* begin a job of a major upgrade, or end the one that runs */
    EFFECT_PG_SITE,     /* whether the other site is asked */
    EFFECT_PG_MILE,     /* begin a job of the last mile */
    EFFECT_PG_SCRUB,    /* whether it reads its data through */
    EFFECT_PG_UNLOGGED, /* whether its unlogged tables are to be logged, for a switchover */
    EFFECT_RAFT_START,  /* start Raft as this member, founding first or not */
    EFFECT_RAFT_TRANSFER,
    EFFECT_RAFT_ADD,
    EFFECT_RAFT_REMOVE,
    EFFECT_REPLY,      /* the answer to a person's request */
    EFFECT_GATEWAY,    /* one session with one gateway */
    EFFECT_PROBE_HOST, /* when did a member's kernel last acknowledge a message? */
    EFFECT_LOG,
    EFFECT_EXIT, /* end the agent */
    EFFECT_TYPE_COUNT,
};

struct effect {
    uint8_t type; /* enum effect_type */
    union {
        struct {
            char to[HA_ADDRESS_MAX]; /* "" = every other member */
            struct message message;
        } send;
        struct durable persist;
        struct command propose;
        struct {
            struct mono deadline; /* 0 = revoked */
            struct mono sent_at;  /* of the question behind it, for people */
            uint64_t reign;
        } lease;
        struct mono lease_wait;
        struct {
            char address[HA_ADDRESS_MAX];
        } probe_host;
        struct {
            uint8_t op; /* enum pg_op */
            char from[HA_ADDRESS_MAX];
            uint32_t timeline;       /* PROMOTE: the newest that is on record, */
            uint32_t next;           /* and the number that this promotion's takes */
            uint64_t least_fork_lsn; /* PROMOTE: the fence stays closed if replay ends earlier */
            /* START_STANDBY: `timeline` as well where it is to be promoted, else 0 */
        } pg;
        struct {
            char why[RULE_TEXT_MAX];
        } pg_kill;
        struct {
            bool is_on;
        } pg_watch;
        struct sync_names pg_sync;
        struct pg_slots pg_slots;
        struct pg_reads_wish pg_reads;
        uint8_t pg_imposed; /* as `altered` of struct pg_settings_facts */
        struct upgrade_order upgrade;
        struct site_wish pg_site;
        struct mile_job pg_mile;
        struct scrub_wish pg_scrub;
        struct unlogged_wish pg_unlogged;
        struct {
            uint32_t delay_ms; /* recovery_min_apply_delay; 0 = as the settings say */
            bool is_aside;     /* tagged delay or upstream: it is not kept ready for a promotion */
        } pg_replay;
        struct {
            bool is_open;
        } pg_gate;
        struct {
            uint64_t id;
            uint64_t era;
            bool is_bootstrap;
            bool is_recovery; /* alone from now on; Raft is closed first if it runs */
            uint32_t n_servers;
            struct member_spec servers[HA_VOTERS_MAX]; /* with ids member_id(address, 1) */
        } raft_start;
        struct {
            uint64_t id;
            char address[HA_ADDRESS_MAX];
            bool is_reader; /* RAFT_ADD: without a vote, also if it has one */
        } raft_server;      /* RAFT_TRANSFER, RAFT_ADD, RAFT_REMOVE */
        struct {
            uint64_t token;
            int rc;
            uint8_t reason;       /* enum reason; 0 with HA_OK */
            struct err_part loss; /* of REASON_NEEDS_FORCE */
            char text[HA_ERR_TEXT_MAX];
        } reply;
        struct {
            char address[HA_ADDRESS_MAX];
            uint32_t n_ops;
            struct gateway_op ops[GATEWAY_OPS_MAX];
        } gateway;
        struct {
            uint8_t level;     /* enum log_level */
            uint16_t rule;     /* 0 = none */
            const char *event; /* a constant snake_case word */
            char text[HA_ERR_TEXT_MAX];
        } log;
        struct {
            int status;
            bool is_again; /* begin anew at once, in the same process: see durable.c */
            uint8_t major; /* and with the programs of this PostgreSQL; 0 = as before */
            char why[HA_ERR_TEXT_MAX];
        } exit;
    };
};

struct effect_list {
    uint32_t n;
    struct effect at[EFFECTS_MAX];
};

#endif
