/*
 * admission.h - hapool's side of admission_page.h: lets the logins of one Pgpool wait, and has its
 * sessions end between two transactions.
 *
 * Clock: clock_ms().
 */
#ifndef HA_HAPOOL_PGPOOL_ADMISSION_H
#define HA_HAPOOL_PGPOOL_ADMISSION_H

#include "tools/hapool/hapool.h"
#include "tools/hapool/pgpool/switchover/admission_page.h"

#define ADMISSION_FILE "admission" /* in the directory of that Pgpool */
#define ADMISSION_ALL UINT32_MAX   /* as a set of nodes: every session */

struct admission {
    struct admission_page *page;
    int bell;
    bool is_ringing;
    bool is_held;
    uint32_t (*nodes_of)(pid_t child); /* the server of a child's session, as a set; may be NULL */
};

int admission_open(struct admission *a,
                   const char *dir,
                   unsigned n_children,
                   unsigned wait_ms,
                   struct err *err) HA_MUST_CHECK;

/* Logins wait, and then get `reason` as an error. NULL opens the port. */
void admission_close(struct admission *a, const char *reason);

/* Logins wait until the release, or until that time even if hapool stands still. */
void admission_hold(struct admission *a, int64_t until);
void admission_release(struct admission *a);

/* Logins are refused at once, so that their clients try another gateway. */
void admission_stop(struct admission *a);

/* The sessions on `nodes` end at their next chance, and all others may stay. To be repeated every
 * few ms while some are left. Returns those of `nodes` that still have a session. */
uint32_t admission_end_sessions(struct admission *a, uint32_t nodes);

unsigned admission_count_sessions(const struct admission *a);

/* When the oldest running transaction on `nodes` began; 0 if none runs. */
int64_t admission_oldest(const struct admission *a, uint32_t nodes);

/* For another process: the page of that directory, without its slots. False if there is none. */
bool admission_read(const char *dir, struct admission_page *out);

#endif
