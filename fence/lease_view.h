/*
 * lease_view.h - a reader's look at the lease page.
 *
 * Used by the PostgreSQL module (which maps the page once and then only loads
 * words) and by the guardian. Every doubt reads as "no lease": a page that is
 * missing, of another boot, of another time namespace, forgeable or damaged.
 *
 * Clock:  lease_view_check() reads CLOCK_BOOTTIME and CLOCK_MONOTONIC_RAW.
 * Memory: the caller's struct; one read-only mapping, undone by lease_view_close().
 * Errors: enum lease_fault; no errno, no text but lease_fault_text(). libc only.
 *         A page that somebody truncates under the mapping is a SIGBUS: the
 *         process dies, which is the safe end.
 */
#ifndef HA_FENCE_LEASE_VIEW_H
#define HA_FENCE_LEASE_VIEW_H

#include <stdbool.h>
#include <stdint.h>
#include <time.h>

#include "fence/lease_layout.h"

/*
 * What runs in every statement lies side by side: a page that is touched costs an entry in the
 * processor's table of pages, and in a virtual machine a miss there costs as much as all the rest.
 */
#define LEASE_HOT __attribute__((hot))

enum lease_fault {
    LEASE_LIVE = 0, /* no fault: the lease is live */
    LEASE_NO_PATH,
    LEASE_NO_FILE,
    LEASE_UNREADABLE,
    LEASE_NOT_REGULAR,
    LEASE_FORGEABLE,
    LEASE_BAD_SIZE,
    LEASE_BAD_MAGIC,
    LEASE_BAD_VERSION,
    LEASE_OTHER_BOOT,
    LEASE_OTHER_TIME_NS,
    LEASE_BAD_REIGN,
    LEASE_OTHER_REIGN,
    LEASE_REVOKED,
    LEASE_EXPIRED,
    LEASE_SHORT_FORK,
    LEASE_FAULT_COUNT,
};

struct lease_view {
    const struct lease_layout *at; /* NULL when nothing is mapped */
    uint64_t device;
    uint64_t inode;
};

/* The two deadlines. What follows is inline, because it runs twice in each statement. */
struct lease_words {
    uint64_t boot_ns;
    uint64_t raw_ns;
};

static inline struct lease_words
lease_words_load(const struct lease_layout *page)
{
    struct lease_words words;

    words.boot_ns = __atomic_load_n(&page->valid_until_boot_ns, __ATOMIC_ACQUIRE);
    words.raw_ns = __atomic_load_n(&page->valid_until_raw_ns, __ATOMIC_ACQUIRE);
    /* The clock is read after the words. Both are loads; the kernel's way to the clock keeps its
     * reading behind loads that came before it. */
    __atomic_thread_fence(__ATOMIC_ACQUIRE);
    return words;
}

static inline bool
lease_clock_is_before(clockid_t clock, uint64_t deadline_ns)
{
    struct timespec ts;

    return clock_gettime(clock, &ts) == 0 &&
           (uint64_t)ts.tv_sec * 1000000000 + (uint64_t)ts.tv_nsec < deadline_ns;
}

/* Each clock can run late in its own way (lease_layout.h), so the earlier deadline counts. No clock
 * is before a revoked one. */
static inline bool
lease_words_lie_ahead(struct lease_words words)
{
    return lease_clock_is_before(CLOCK_MONOTONIC_RAW, words.raw_ns) &&
           lease_clock_is_before(CLOCK_BOOTTIME, words.boot_ns);
}

/* A sentence part for messages: "the lease expired". Of LEASE_BAD_VERSION it names the versions of
 * the page that was opened last, and what to do. */
const char *lease_fault_text(enum lease_fault fault);

/*
 * Maps the page at PATH. LEASE_LIVE when it is one to trust (which says nothing about its
 * deadline). The file must be a regular one, no symbolic link, of root or of this process's
 * user, and writable by its owner alone.
 */
enum lease_fault lease_view_open(struct lease_view *view, const char *path);

/*
 * Is the lease live now? `reign` is the only one to obey, 0 for any. Loads the words FIRST and
 * reads the clocks SECOND: a freeze in between then makes it expired, never live.
 */
enum lease_fault lease_view_check(const struct lease_view *view, uint64_t reign);

/* The earlier of "BOOTTIME deadline" and now, in ms until then; 0 when there is no live lease. */
int64_t lease_view_rest_ms(const struct lease_view *view);

/* `fault` is what lease_view_check() has just said. True if the lease has only expired, and so
 * recently that the server may stay. It acknowledges nothing all the same. */
bool lease_view_is_lapse(const struct lease_view *view, enum lease_fault fault);

/* `fault` is as above. True if the lease has only expired, and sessions wait for its renewal. Safe
 * in a signal handler. */
bool lease_view_is_awaited(const struct lease_view *view, enum lease_fault fault);

/* True once for each deadline that has passed, also if its lease was never seen live, and once more
 * when the wait for its renewal has ended; `*last` begins as 0. */
bool lease_view_has_expired_again(const struct lease_view *view, uint64_t *last);

/* True when PATH no longer names the mapped file, or nothing is mapped. */
bool lease_view_is_stale(const struct lease_view *view, const char *path);

void lease_view_close(struct lease_view *view);

#endif
