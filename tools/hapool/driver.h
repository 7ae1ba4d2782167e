/*
 * driver.h - what hapool needs of a pooler. A process has one driver, chosen by HA_GATEWAY.
 *
 * Order: read and check; then health alone, or start and any number of the others.
 * Clock: clock_ms().
 */
#ifndef HA_HAPOOL_DRIVER_H
#define HA_HAPOOL_DRIVER_H

#include "tools/hapool/hapool.h"

/* When a driver wants to be called again, if the agents have no news before. */
struct hapool_wake {
    int64_t at;
    int fd;           /* or when this is readable; -1 = none */
    uint64_t hold_id; /* the hold that it obeys; 0 = none */
    bool is_quiet;    /* under that hold no transaction runs */
    uint32_t drained; /* a bit for each node that asks for a drain and has no reader any more */
};

struct hapool_driver {
    const char *name;   /* as HA_GATEWAY has it */
    const char *title;  /* as messages have it */
    bool is_patient;    /* in a hold, its transactions have all of HA_PAUSE_MS */
    bool keeps_servers; /* a connection to a server outlasts its client */
    unsigned secrets;   /* the SECRET_BIT()s that it needs */

    /* Reads its own variables; the common ones are in `config` already. */
    int (*read)(struct hapool_config *config, struct err *err);

    /* Finds the pooler's version, and refuses what that version cannot do. */
    int (*check)(struct hapool_config *config, struct err *err);

    /* Optional: what is to be done as the container's user, before hapool becomes postgres. */
    void (*prepare)(const struct hapool_config *config);

    /* Optional: reads secrets of its own, which may be root's alone; sets `is_new` if they are. */
    int (*read_secrets)(bool *is_new, struct err *err);

    /* Writes the files and starts the pooler. Its process id, or < 0. */
    pid_t (*start)(const struct hapool_config *config,
                   const struct hapool_fact *fact,
                   struct err *err);

    /* Secrets, certificates or nodes have changed: the pooler is to get new files. */
    int (*reload)(const struct hapool_config *config, pid_t pooler, struct err *err);

    /* Brings the pooler in line with `fact`. */
    struct hapool_wake (*follow)(const struct hapool_config *config,
                                 const struct hapool_fact *fact);

    /* When the oldest transaction that runs on the primary began, or was first seen; 0 = none. */
    int64_t (*oldest)(const struct hapool_config *config,
                      const struct hapool_fact *fact,
                      int64_t now);

    /* How many connections the pooler can open to the primary (base/fit.h). */
    unsigned long (*max_connections)(const struct hapool_config *config);

    /* Optional: how many more sessions the usual port has room for. */
    unsigned (*count_free)(const struct hapool_config *config);

    /* Optional: the usual port lets clients wait, because the pooler has no primary. */
    bool (*is_closed)(void);

    /* Begins to end the pooler; follow is called until it has ended. */
    void (*stop)(const struct hapool_config *config, pid_t pooler);

    /* For --health, once the pooler runs: prints a line, and returns the exit status. */
    int (*health)(const struct hapool_config *config);
};

#endif
