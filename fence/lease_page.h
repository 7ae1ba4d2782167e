/*
 * lease_page.h - the agent's pen for the lease page.
 *
 * The holder tells PostgreSQL through this page until when it may acknowledge
 * writes. One page serves one reign: make a new one when appointed, before the
 * promotion (or before the start of a primary); it begins revoked. The server
 * that has once seen a live lease of a reign obeys no other reign until it is
 * restarted.
 *
 * Revoke or close the page after the server has stopped and before it is
 * started again as a standby: the guardian ends a server that outlives a lease
 * which it has seen live.
 *
 * Clock:  lease_page_set() reads CLOCK_MONOTONIC_RAW and CLOCK_BOOTTIME.
 * Memory: the caller's struct; one mapping, undone by lease_page_close().
 * Errors: creation and the check of a reader can fail. They block for a few file operations.
 */
#ifndef HA_FENCE_LEASE_PAGE_H
#define HA_FENCE_LEASE_PAGE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/mono.h"
#include "fence/lease_layout.h"

struct lease_layout;

struct lease_page {
    struct lease_layout *at; /* mapped, shared; NULL when there is none */
    uint64_t renewals;
};

/*
 * Creates the page of `reign` (> 0) at PATH, revoked, mode 0644. It is written
 * under the name PATH.new and then renamed, so a reader sees either a whole page
 * or none, and a page that a server has mapped is never truncated. The directory
 * must exist and should be writable by the agent's user alone.
 */
int lease_page_create(struct lease_page *page, const char *path, uint64_t reign, struct err *err)
    HA_MUST_CHECK;

/*
 * The lease is live until `deadline` (t_s + L - m, never measured from the receipt of a grant).
 * `sent_at` is t_s, for people only. A deadline that has passed is a lease that has expired.
 */
void lease_page_set(struct lease_page *page, struct mono deadline, struct mono sent_at);

/* While it is set, the fence acknowledges no commit that asks for standbys and that none has
 * confirmed, whatever synchronous_standby_names says. A new page has it unset. */
void lease_page_set_synchronous(struct lease_page *page, bool is_synchronous);

/* Names the standbys whose confirmation counts then, by the `n` slots that they stream through, and
 * how many of them must confirm. With `count` 0 any standby is enough, as on a new page. */
void lease_page_set_standbys(struct lease_page *page,
                             uint32_t count,
                             const char *const slots[],
                             size_t n);

/* For so long after the lease has expired, the guardian and ha_fence only cut the server's clients
 * and do not end it. A revoked lease ends it at once. A new page has 0. */
void lease_page_set_lapse(struct lease_page *page, uint32_t ms);

/* When the lease has expired, sessions wait for a renewal until then, and are not cut. {0}, as on a
 * new page: they never wait. */
void lease_page_set_wait(struct lease_page *page, struct mono until);

/* Before a promotion: the fence stays closed if replay ends before `lsn`. A new page has 0. */
void lease_page_set_least_fork(struct lease_page *page, uint64_t lsn);

/* No lease from now on, until the next lease_page_set(). */
void lease_page_revoke(struct lease_page *page);

/* Revokes and unmaps; the file stays. A page without a mapping (all zero) is left alone. */
void lease_page_close(struct lease_page *page);

/*
 * HA_OK when the program or library at `path` reads the pages that this agent writes, or does not
 * say which it reads (then it is none of Hawser's, and its server is asked); else HA_EVERSION with
 * both versions and what to do. Reads the whole file.
 */
int lease_page_check_reader(const char *path, struct err *err) HA_MUST_CHECK;

void lease_page_set_rooms(struct lease_page *page,
                          const struct lease_room rooms[LEASE_ROOMS_MAX],
                          uint32_t n_needed,
                          struct mono until);

/* `lacking` is a place in the rooms, or -1 if no standby lacks the directory. */
void lease_page_answer_directory(struct lease_page *page, uint32_t question, int lacking);

#endif
