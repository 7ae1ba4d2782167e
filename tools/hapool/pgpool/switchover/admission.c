#include "tools/hapool/pgpool/switchover/admission.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/path.h"
#include "base/system/clock.h"

static void
set_bell(struct admission *a, bool rings)
{
    char byte = 0;

    if (rings != a->is_ringing &&
        (rings ? write(a->bell, &byte, 1) : read(a->bell, &byte, 1)) == 1) {
        a->is_ringing = rings;
    }
}

static void
ring_if_open(struct admission *a)
{
    set_bell(a, a->page->is_stopping || !(a->is_held || a->page->is_closed));
}

int
admission_open(
    struct admission *a, const char *dir, unsigned n_children, unsigned wait_ms, struct err *err)
{
    const unsigned n_slots =
        2 * n_children; /* a replaced child may outlive its successor's start */
    const size_t size = sizeof *a->page + n_slots * sizeof a->page->slots[0];
    char path[HAPOOL_PATH_MAX + 32];
    void *page = MAP_FAILED;

    (void)PATH_FORMAT(path, "%s/" ADMISSION_FILE ADMISSION_BELL, dir);
    (void)unlink(path);
    if (mkfifo(path, 0600) != 0 || (a->bell = open(path, O_RDWR | O_NONBLOCK | O_CLOEXEC)) < 0) {
        return err_set(err,
                       HA_EIO,
                       "HAPOOL_RUN_DIR: %s: %s. The gateway must be able to write to that "
                       "directory, so check its permissions and free space",
                       path,
                       strerror(errno));
    }
    (void)PATH_FORMAT(path, "%s/" ADMISSION_FILE, dir);
    (void)unlink(path);
    const int fd = open(path, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);

    /* A write to a page for which the file system has no room would be a SIGBUS. */
    if (fd >= 0 && (errno = posix_fallocate(fd, 0, (off_t)size)) == 0) {
        page = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    }
    const int why = errno;

    if (fd >= 0) {
        (void)close(fd);
    }
    if (page == MAP_FAILED) {
        return err_set(err,
                       HA_EIO,
                       "HAPOOL_RUN_DIR: %s: %s. The gateway must be able to write to that "
                       "directory, so check its permissions and free space",
                       path,
                       strerror(why));
    }
    a->page = page;
    a->page->n_slots = n_slots;
    a->page->wait_ms = wait_ms;
    ring_if_open(a);
    return HA_OK;
}

/* The bell falls silent before a login has to wait, or that wait would spin. */
void
admission_close(struct admission *a, const char *reason)
{
    if (reason != NULL && strcmp(reason, a->page->reason) != 0) {
        (void)snprintf(a->page->reason, sizeof a->page->reason, "%s", reason);
    }
    if (reason != NULL) {
        set_bell(a, a->page->is_stopping);
    }
    a->page->is_closed = reason != NULL;
    ring_if_open(a);
}

void
admission_hold(struct admission *a, int64_t until)
{
    a->is_held = true;
    ring_if_open(a);
    a->page->held_until = until;
}

void
admission_release(struct admission *a)
{
    if (a->is_held) {
        a->is_held = false;
        a->page->held_until = clock_ms();
        ring_if_open(a);
    }
}

void
admission_stop(struct admission *a)
{
    a->page->is_stopping = true;
    ring_if_open(a);
}

/* Those of `nodes` that the slot's session is on. A child that was killed has left its slot. */
static uint32_t
find_session(const struct admission *a, struct session_slot *slot, uint32_t nodes)
{
    int32_t pid = slot->pid;

    if (pid == 0 || nodes == 0 || slot->state == SESSION_HELD) {
        return 0;
    }
    if (kill(pid, 0) != 0 && errno == ESRCH) {
        (void)atomic_compare_exchange_strong(&slot->pid, &pid, 0);
        return 0;
    }
    return nodes == ADMISSION_ALL || a->nodes_of == NULL ? nodes : nodes & a->nodes_of(pid);
}

uint32_t
admission_end_sessions(struct admission *a, uint32_t nodes)
{
    const int64_t now = clock_ms();
    uint32_t used = 0;

    for (unsigned i = 0; i < a->page->n_slots; i++) {
        struct session_slot *slot = &a->page->slots[i];
        const uint32_t on = find_session(a, slot, nodes);
        const int32_t pid = slot->pid;
        bool is_due = false;

        if (on != 0) {
            slot->ending_since = slot->ending_since != 0 ? slot->ending_since : now;
            is_due = slot->state == SESSION_IDLE && session_slot_is_due(slot, true, now);
        } else if (slot->ending_since != 0) {
            slot->ending_since = 0;
            is_due = slot->state == SESSION_BUSY; /* it may be keeping requests back */
        }
        if (is_due && pid > 0) {
            (void)kill(pid, ADMISSION_SIGNAL);
        }
        used |= slot->state == SESSION_STREAMING ? 0 : on;
    }
    return used;
}

unsigned
admission_count_sessions(const struct admission *a)
{
    unsigned n = 0;

    for (unsigned i = 0; i < a->page->n_slots; i++) {
        n += find_session(a, &a->page->slots[i], ADMISSION_ALL) != 0;
    }
    return n;
}

int64_t
admission_oldest(const struct admission *a, uint32_t nodes)
{
    int64_t oldest = 0;

    for (unsigned i = 0; i < a->page->n_slots; i++) {
        struct session_slot *slot = &a->page->slots[i];
        const bool is_busy = slot->state == SESSION_BUSY;
        const int64_t since = slot->since;

        if (is_busy && (oldest == 0 || since < oldest) && find_session(a, slot, nodes) != 0) {
            oldest = since;
        }
    }
    return oldest;
}

bool
admission_read(const char *dir, struct admission_page *out)
{
    char path[HAPOOL_PATH_MAX + 32];

    (void)PATH_FORMAT(path, "%s/" ADMISSION_FILE, dir);
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    const bool is_read = fd >= 0 && read(fd, out, sizeof *out) == (ssize_t)sizeof *out;

    if (fd >= 0) {
        (void)close(fd);
    }
    return is_read;
}
