/*
 * pg_op.h - the operations on the local PostgreSQL: the core asks for one, agent/postgres does it.
 */
#ifndef HA_CORE_PG_OP_H
#define HA_CORE_PG_OP_H

enum pg_op {
    PG_OP_NONE = 0,
    PG_OP_INITDB,        /* an empty PGDATA becomes the first data directory of the cluster */
    PG_OP_CLONE,         /* pg_basebackup from a member to a side directory, then swapped in */
    PG_OP_START_PRIMARY, /* read-write: only ever asked for with a lease in hand */
    PG_OP_START_STANDBY, /* standby.signal is put there first; follows a member, or nobody */
    PG_OP_FOLLOW,        /* a running standby: another upstream, or none: disconnect and report */
    PG_OP_PROMOTE,
    PG_OP_CHECKPOINT,
    PG_OP_STOP_FAST, /* sessions are ended, a shutdown checkpoint is written and shipped */
    PG_OP_RELOAD,    /* it reads its settings and access files again */
    PG_OP_REWIND,    /* pg_rewind to a member; its failure may cost the data: see PG_DATA_TORN */
    PG_OP_SURVEY, /* may a copy of a member replace the data? Beside any other, changes nothing */
    PG_OP_COUNT,
};

/* A checkpoint that writes nothing for so long is waited for no longer; it goes on by itself. */
#define PG_CHECKPOINT_MS 120000

#endif
