/*
 * task.h - what one run of habackup is asked to do: its command line.
 *
 * habackup runs as PostgreSQL's user, does one thing, and blocks until that is done. Its last line
 * begins with "habackup: " and says in one sentence what came of it; the agent records that.
 */
#ifndef HA_HABACKUP_TASK_H
#define HA_HABACKUP_TASK_H

#include <stdbool.h>

#define TASK_PATH_MAX 1200

/* A text that was not given is "". */
struct task {
    const char *repository; /* as HA_BACKUP has it */
    const char *cluster;    /* Hawser's cluster id, which names the stanza */
    const char *stack;      /* of this cluster; a backup notes it, and a restore compares it */
    const char *run_dir;    /* has the server's socket, and takes locks and small files */
    const char *bin_dir;
    const char *pgdata;
    const char *port;
    const char *user;
    const char *database;
    const char *timeline; /* the cluster's newest */
    const char *lsn;  /* verify: all before it is archived; clone: the goal; open: the primary's */
    const char *keep; /* full backups, or days with a d; "" = not set */
    const char *into; /* the directory that is made */
    const char *target;   /* latest, a time or an LSN */
    const char *conninfo; /* clone: the server that has the newest WAL */
    const char *sql;      /* drill */
    const char *only;     /* open: the one database */
    const char *room;     /* open, for hactl app restore: the largest database, in bytes */
    const char *spare;    /* drill, open: bytes that stay free for the live server */
    const char *fault;    /* the file that says why archive-push fails */
    const char *chosen;   /* check: "yes" if a person has named the cluster, or "running" */
    const char *as_of;    /* check, restore: the time at which a versioned bucket is read */
    const char *plain;    /* fetch: the part of plain.h is asked "first", "last", or "only" */

    /* What the cluster knows of its backups. */
    const char *since;   /* Unix seconds from which the archive had no hole; 0 = not known */
    const char *doubted; /* not "" while the last check or drill has failed */
    const char *dropped; /* not "" if the operator has given up WAL since the last backup */

    /* Where this member keeps its data from before a major upgrade; "" after upgrade --finish. */
    const char *old_data;

    /* A backup by a standby: the primary's side. */
    const char *primary;
    const char *primary_pgdata;
    const char *primary_run_dir;
    const char *listen;
    const char *tls_port;

    /* Diverged commits. */
    const char *cases;   /* the directory of cases.h */
    const char *sysid;   /* the cluster's */
    const char *history; /* a file with the history of its `timeline` */
    const char *limit;   /* bytes of WAL in all cases */

    char *const *arguments; /* those behind the verb */
};

#endif
