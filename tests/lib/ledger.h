/*
 * ledger.h - S2 as an outsider judges it: every lost commit is covered by a consent.
 *
 * The ledger is told what clients and an operator see, in the order of time. It includes nothing of
 * Hawser and links with nothing of it, so that it cannot share a mistake with the core. The
 * simulator and tests/cluster/chaos both feed it. docs/internals/testing.md has its rules.
 *
 * Clock:  microseconds of one clock, the caller's.
 * Memory: a ledger grows with its commits, until ledger_free().
 * Errors: aborts without memory.
 */
#ifndef HA_TESTS_LIB_LEDGER_H
#define HA_TESTS_LIB_LEDGER_H

#include <stdbool.h>
#include <stdint.h>

#define LEDGER_MEMBERS_MAX 64
#define LEDGER_ANY_MEMBER LEDGER_MEMBERS_MAX

struct ledger_commit {
    int64_t at;
    unsigned member;
    uint64_t lsn;
    uint64_t row;      /* by which the caller finds it again */
    bool is_calm;      /* no fault kept the agents from telling each other of it */
    bool is_unheard;   /* no other member could hear its primary */
    bool is_deaf;      /* its primary could hear no other member */
    bool is_overtaken; /* its primary's successor was being appointed already */
    /* The settings of that moment. */
    bool is_auto;
    bool is_synchronous;
    uint64_t max_lag; /* 0 = any */
};

struct ledger;

struct ledger *ledger_new(void);
void ledger_free(struct ledger *ledger);

void ledger_acknowledged(struct ledger *ledger, const struct ledger_commit *commit);

/* That member was told to stop, and has ended in order, with no fault meanwhile. */
void ledger_stopped(struct ledger *ledger, unsigned member);

/* `command` is what follows "hactl", less the member. `printed` is what Hawser had said of its
 * cost. */
void ledger_typed(struct ledger *ledger, const char *command, unsigned member, const char *printed);

/* `named` was appointed and could not be promoted, and `member` has all rows of `named`. */
void ledger_stands_in(struct ledger *ledger, unsigned member, unsigned named);

/* A disk has lost the WAL behind `kept_lsn`, up to `had_lsn`. Nobody can miss those of its commits
 * of which the cluster has had no time to learn, or any if `is_alone`: no other member is there
 * to remember. Returns the LSN of the newest other commit. */
uint64_t
ledger_disk_lied(struct ledger *ledger, uint64_t kept_lsn, uint64_t had_lsn, bool is_alone);

/* That member has become the primary, and `has_row` reads its table. Returns NULL, or a sentence
 * about the commits that are lost without consent, which lasts until the next call. */
const char *ledger_took_over(struct ledger *ledger,
                             unsigned member,
                             bool (*has_row)(const void *table, const struct ledger_commit *commit),
                             const void *table);

#endif
