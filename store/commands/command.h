/*
 * command.h - the entries of the replicated log, and their bytes.
 *
 * Each command is a compare-and-set: apply.c rejects it, with the same answer
 * on every member, when its precondition no longer holds. See docs/internals/protocol.md,
 * section 2.
 *
 * Bytes: little-endian, in the form of a level (base/level.h), padded to a
 *        multiple of 8 (libraft 0.15 corrupts its log on any other length).
 * Memory: plain data, but for the document of COMMAND_DOCUMENT, which is borrowed: after
 *         command_decode() from its bytes.
 */
#ifndef HA_STORE_COMMAND_H
#define HA_STORE_COMMAND_H

#include "base/err.h"
#include "store/document/document_change.h"
#include "store/state/site.h"
#include "store/state/state.h"

enum command_type {
    COMMAND_FOUND = 1,      /* the first entry of a cluster: its id and its first declaration */
    COMMAND_REGISTER,       /* a member's nonce and name */
    COMMAND_DECLARE,        /* a declaration, by a member or by the deploy job */
    COMMAND_MEMBER_ADD,     /* the governor makes the members what the declaration says, */
    COMMAND_MEMBER_REMOVE,  /* one at a time */
    COMMAND_MEMBER_REPLACE, /* a member lost its disk: same address, new id */
    COMMAND_SETTLE,         /* the holder renewed under the newest members, or there is no holder */
    COMMAND_APPOINT,        /* a new reign */
    COMMAND_HANDOVER,       /* a planned switchover begins, or is called off (to = 0) */
    COMMAND_VACATE,         /* the holder's PostgreSQL stopped and its lease is given back */
    COMMAND_OPENED,         /* the holder's timeline is on record */
    COMMAND_SYNC,
    COMMAND_SETTINGS, /* only in stored logs; COMMAND_PINS has replaced it */
    COMMAND_PAUSE,
    COMMAND_RESUME,
    COMMAND_RECOVER, /* an operator's force: one member goes on without all the others */
    COMMAND_REBUILD, /* a member's data are to be replaced, or are (rung = 0) */
    COMMAND_LEVEL,   /* all members speak a later level: it is in force from here on */
    COMMAND_LEVEL_WISH,
    COMMAND_ACCEPT,  /* the cluster continues from one member's timeline; later ones are given up */
    COMMAND_KEY,     /* level 2: the proposer's own key */
    COMMAND_EXPEL,   /* level 2: nobody at that address is heard, or let in, */
    COMMAND_READMIT, /* until this */
    COMMAND_DOCUMENT,    /* level 3: the next version of the document */
    COMMAND_PINS,        /* level 3: the settings of the declaration that the document sets */
    COMMAND_MEMBER_TURN, /* level 4: a reader becomes a voter, or a voter a reader */
    COMMAND_UPGRADE,     /* level 4: a step of a major upgrade of PostgreSQL */
    COMMAND_SITE,        /* level 4: the cluster is to follow another one, or is promoted */
    COMMAND_FOLLOWED,    /* level 4: the standby leader records the other site's timelines */
    COMMAND_POSITION,    /* level 6: how far the WAL of the newest timeline reaches */
    COMMAND_LIST,        /* level 6: other members are declared, and no environment changes */
    COMMAND_LOSS,        /* level 7: the loss that the governor shows while writes wait */
    COMMAND_SERVING,     /* level 7: the primary serves, so nobody has agreed to its loss */
#ifdef HA_TEST_NEXT_LEVEL
    COMMAND_NEXT, /* of the made-up level */
#endif
    COMMAND_TYPE_COUNT,
};

struct command {
    uint8_t type;     /* enum command_type */
    uint8_t level;    /* of the bytes that it was decoded from; a founder may ask for a lower one */
    uint64_t origin;  /* member id of the proposer: half of the idempotency key; 0 = none */
    uint64_t counter; /* the other half: grows with every proposal of that member, and goes round */
    union {
        struct {
            uint64_t cluster_id;
            struct declaration declaration;
            uint8_t unset; /* level 10: as in `declare` */
        } found;
        struct {
            char address[HA_ADDRESS_MAX];
            char name[HA_NAME_MAX];
            uint64_t nonce;
            uint8_t level;  /* highest that the member speaks; 0 = not said */
            bool is_nosync; /* level 10: as in struct member */
        } member_register;
        struct {
            /* Address of the member that speaks, or "" for the deploy job, which declares the
             * primary alone: everything but declaration.primary and .number is then ignored. */
            char declarer[HA_ADDRESS_MAX];
            struct declaration declaration;
            bool is_anew;    /* of the job alone: a person means it, said before or not */
            bool is_planned; /* level 7: meant for a primary that hands over, so no consent */
            char who[CONSENT_WHO_MAX]; /* level 7: the sender of the request */
            uint8_t unset; /* level 8: PIN_BIT()s of the variables that the member leaves out */
        } declare;
        struct {
            uint64_t generation; /* of the declaration that a person changes; 0 = the deploy job */
            struct declaration declaration; /* its members, primary and number */
        } list;
        struct {
            uint64_t generation; /* = members_generation, and settled */
            struct member_spec spec;
            uint64_t nonce; /* MEMBER_REPLACE: of the new incarnation */
        } members;
        struct {
            uint64_t generation; /* = members_generation */
            uint64_t holder;     /* the current holder that renewed under it; 0 = reign is vacant */
        } settle;
        struct {
            uint64_t reign; /* = current + 1 */
            uint64_t holder;
            uint64_t epoch; /* = sync_epoch: what the choice of this holder rests on */
            uint64_t wall_ms;
            char why[HA_WHY_MAX];
            struct reign_mile mile;
            uint64_t lsn;    /* level 6: the holder has whole records up to here */
            uint8_t consent; /* level 7: these two as in struct reign_row */
            uint64_t lost_bytes;
        } appoint;
        struct {
            uint64_t reign;
            uint64_t to; /* member id; 0 calls it off */
        } handover;
        struct {
            uint64_t reign;
            uint64_t holder; /* who says so: must be the holder */
            uint64_t final_lsn;
            char why[HA_WHY_MAX];
        } vacate;
        struct {
            uint64_t reign;
            uint64_t holder;
            uint64_t sysid;
            uint64_t fork_lsn;
            uint64_t lineage; /* see lineage_extend() */
            uint32_t timeline;
        } opened;
        struct {
            uint64_t reign;
            uint64_t generation; /* = members_generation: what the bits of `set` count */
            uint64_t epoch;      /* = sync_epoch: what the change rests on */
            uint64_t set;        /* as in struct state, these three */
            uint8_t count;
            uint8_t lost;
        } sync;
        struct {
            uint64_t era;      /* newer than the one in force */
            uint64_t survivor; /* member id */
            uint64_t wall_ms;
            bool is_failover; /* the survivor is also the declared primary from now on */
            uint32_t n_dead;  /* as the operator named them */
            char dead[HA_VOTERS_MAX][HA_ADDRESS_MAX];
        } recover;
        struct {
            uint64_t member;
            uint64_t reign; /* the newest, which that member saw writable; 0 when it is over */
            uint64_t sysid; /* of the data that are to be replaced */
            uint8_t rung;   /* enum rebuild_rung; 0 = it is over */
        } rebuild;
        struct {
            uint32_t lease_ms; /* 0 = as it is */
            uint64_t max_lag;  /* 0 = as it is */
            uint8_t failover;  /* FAILOVER_POLICY_COUNT = as it is */
        } settings;
        struct {
            uint64_t reign; /* the newest */
            uint64_t epoch; /* = sync_epoch */
            uint64_t member;
            uint64_t wall_ms;
            uint64_t lineage;  /* of that member's timeline, */
            uint64_t fork_lsn; /* and where it branched off */
            uint32_t timeline;
            bool is_forced;            /* by an operator, who also gives up synchronous commits */
            uint64_t lost_bytes;       /* level 7: the WAL that the member is known to lack */
            char who[CONSENT_WHO_MAX]; /* level 7: the sender of the request */
        } accept;
        struct document_change document;
        struct {
            uint64_t changes; /* = site.changes */
            uint64_t reign;   /* the newest. This and what follows count in a promotion: */
            uint64_t member;  /* whose data the cluster goes on from, */
            struct site_timeline data;
            uint64_t after_lsn; /* and the other site's last record, unless it is forced */
            uint64_t wall_ms;
            uint8_t change; /* enum site_change */
            bool is_forced;
        } site;
        struct {
            uint64_t reign;
            uint64_t holder;
            uint64_t wall_ms;
            struct site_history history; /* empty: the record stays as it is */
            bool is_primary;             /* the server whose history it is */
        } followed;
        struct {
            uint64_t reign; /* the newest */
            uint64_t sysid;
            uint64_t lsn;
            uint64_t confirmed_lsn; /* from level 9 on */
            uint32_t timeline;
            bool is_required;
            bool has_lost_wal; /* from level 9 on; only the timeline's writer says so */
        } position;
        struct {
            uint64_t reign; /* these three as in the state that the proposer saw */
            uint64_t generation;
            uint64_t changes;
            uint64_t lsn;   /* how far the primary's WAL is known to reach */
            uint64_t bytes; /* LOSS: what the best standby lacks of that */
        } consent;
        struct pins pins;
        struct upgrade_command upgrade;
        struct member_key key;
        char address[HA_ADDRESS_MAX]; /* EXPEL, READMIT */
        uint8_t to_level;
        uint8_t level_wish; /* enum level_wish */
        uint64_t next_reign;
    };
};

/* The level in whose form it is proposed: the one in force, or the one that it founds with. */
uint8_t command_level(const struct command *command, const struct state *state);

/* Room that is enough for command_encode(). */
size_t command_bytes_max(const struct command *command);

/*
 * Bytes of a command in the form of `level`, see command_level(), or 0 when it does
 * not fit `size` or is of no type that this level has. A multiple of 8.
 */
size_t command_encode(const struct command *command, uint8_t level, void *out, size_t size);

/*
 * HA_OK; HA_ECORRUPT for bytes that no command_encode() made; HA_EVERSION for a level that this
 * program does not speak, or one that puts such a level in force: command->level says which.
 */
int command_decode(struct command *command, const void *bytes, size_t len) HA_MUST_CHECK;

/* "appoint", "vacate", ... for logs; "unknown" for anything else. */
const char *command_type_text(uint8_t type);

#endif
