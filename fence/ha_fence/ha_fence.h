/*
 * ha_fence.h - the parts of the PostgreSQL module ha_fence, for each other.
 *
 * A primary acknowledges nothing without a live lease (see fence/lease_layout.h). The lease
 * is asked three times: before the commit record is written (an error, and nothing happened),
 * after it (the connection is cut: the outcome is unknown to the client, which is the
 * truth), and before bytes leave for the client, which covers all the rest.
 *
 * Not active in recovery, in single-user and bootstrap mode and in pg_upgrade. On a primary
 * every fault of the page means "no lease".
 *
 * PostgreSQL 13 to 19, from one source. Include after postgres.h.
 */
#ifndef HA_FENCE_HA_FENCE_H
#define HA_FENCE_HA_FENCE_H

#include <signal.h>

#include "fence/lease_view.h"
#include "fence/pulse_layout.h"

/* Stays out of its caller, which runs in every statement and would save registers for it. */
#define FENCE_RARE __attribute__((noinline, cold))

/* Survives a crash-restart of the server: mapped by the postmaster, inherited by fork(). */
struct fence_shared {
    uint64_t reign;             /* the one that was seen live on this server; 0 = none yet */
    uint64_t refused;           /* commands that got an error */
    uint64_t cut;               /* connections that were cut */
    uint64_t is_ended;          /* 1 when the worker has begun to end the server */
    uint64_t shows_unconfirmed; /* 1 when a shutdown has ended a commit's wait for standbys */

    /* Of the canary, which alone writes them; for the pulse page. */
    struct pulse_canary canary;
    uint64_t checkpoint_timeline; /* of the latest checkpoint; 0 = not looked yet */

    struct pulse_changes changes; /* changes.c */

    uint64_t newest_lsn;      /* where the newest commit ends: newest.c */
    uint64_t knows_newest;    /* 1 when that lies behind the commits of earlier starts, too */
    struct pulse_reads reads; /* fresh.c */

    /* standbys.c */
    uint64_t past_fork_lsn; /* the first position behind this timeline's fork; 0 = not read */
    uint64_t past_fork[64]; /* digests of the slots whose standbys have replayed so far */

    struct pulse_room room;           /* room.c */
    struct pulse_directory directory; /* tablespaces.c */
    struct pulse_sessions sessions;   /* sessions.c */
};

/* PostgreSQL calls none of these by name, so they are reached without a table. */
#pragma GCC visibility push(hidden)

/* gate.c: the question, and the two ways to say no. The others ask it, and it asks none of them. */

extern char *fence_lease_file; /* both settings; ha_fence.c defines them for PostgreSQL */
extern bool fence_reads;
extern bool fence_is_off; /* the lease file is PULSE_ONLY */
extern struct fence_shared *fence_shared;
extern bool fence_is_leaving; /* the session got a refusal: it ends when the error has been sent */

extern bool fence_was_active;
FENCE_RARE bool fence_has_become_active(void);

/* Must a lease be asked for here and now at all? Once yes, always: recovery is over. */
static inline bool
fence_is_active(void)
{
    return fence_was_active || fence_has_become_active();
}

/* The state of the lease; LEASE_LIVE = go on. Where it is not live, the file is looked up again. */
LEASE_HOT enum lease_fault fence_look(void);
/* The same, after the wait for a renewal that the page may ask for. Raises no error. */
LEASE_HOT enum lease_fault fence_await(void);
/* The same, before bytes leave. From LEASE_LIVE until fence_end_send(), the end of the lease stops
 * this process wherever it stands. */
LEASE_HOT enum lease_fault fence_begin_send(void);
extern volatile sig_atomic_t fence_is_sending;

static inline void
fence_end_send(void)
{
    fence_is_sending = false;
}

/* One line for people: state, reign, rest, counters. */
const char *fence_describe(void);
const struct lease_layout *fence_page(void);
/* ERROR 25006 unless the lease is live, 0A000 where its page has another version (the agent ends
 * such a server). Never where a commit record may have been written. */
LEASE_HOT void fence_require(void);
/*
 * The same at the beginning of a statement, where a refusal is an error that people understand.
 * What it lets pass is stopped later, so an answer of this tick of the coarse clock (10 ms at most)
 * is enough, if nobody has written to the page since. Nothing that leaves rests on it: when a
 * paused machine goes on, that clock may stand for a moment while the others have leapt.
 */
LEASE_HOT void fence_require_early(void);
/* `fault` is what fence_look() has just said: see lease_view_is_lapse(). */
bool fence_is_lapse(enum lease_fault fault);
/* The client hears nothing more; the backend leaves at its next chance. Never raises an error. */
void fence_cut(const char *why);
void fence_cut_in_handler(void);
extern volatile sig_atomic_t fence_is_cut; /* also by a signal */
/* Is there somebody who would take our silence for success? */
bool fence_has_client(void);
void fence_init_gate(void);

/* output.c: what leaves for the client. */

/* Something durable happened: not one byte more without a lease. */
void fence_expect_ack(void);
void fence_init_output(void);

/* commit.c: before and after the commit record; commands. */
void fence_init_commit(void);
/* The synchronous standbys have flushed the WAL up to there, or commits wait for no standby. */
bool fence_commit_is_stored(uint64_t lsn);

/* owned.c: ALTER SYSTEM for what the agent manages. */
void fence_init_owned(void);
const char *fence_reader_command(void); /* that users run: hactl or hawser */

/* senders.c: the time limit of a member's WAL sender. */
void fence_init_senders(void);

/* worker.c: the background workers. One ends a server without a lease, and tells the pulse. */
void fence_init_worker(void);

/* process.c: for each process of the module. It ends while it waits, never in the middle of a step,
 * and takes over changed settings. */
void fence_process_begin(void);
void fence_process_wait(long ms,
                        int wake_fd); /* always the same one, or -1; wakes it if readable */
void fence_process_reload(void);
extern uint64_t fence_process_reloads; /* of this process */
uint64_t fence_now_ns(void);           /* CLOCK_MONOTONIC */

/* replay.c: what replay waits for. While a promotion waits for queries, their sessions are
 * ended. */
enum pulse_replay fence_replay_look(void);
bool fence_replay_waits_for_me(void); /* for a lock that this session holds */
void fence_replay_clear_way(void);

/* idle_slots.c: slots that nobody streams through stop holding back vacuum. Does not block. */
#define MEMBER_SLOT_PREFIX "hawser_"
void fence_idle_slots_release(void);

/* pulse.c: what the agent sees of this server. Nothing here blocks. */
extern char *fence_pulse_file; /* "" = nobody looks */
void fence_pulse_open(void);
bool fence_pulse_beat(void);  /* true if the agent says that it is at rest */
int fence_pulse_ask_fd(void); /* readable when the agent wants a beat now; -1 = it never does */

#pragma GCC visibility pop

#endif
