/*
 * A child's side of admission_page.h. Pgpool's main process maps the page, and its children inherit
 * that. Without the variable, the page is a private one that keeps nobody out.
 */
#include "tools/hapool/pgpool/preload.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#define LOOK_MS 1000 /* the bell says nothing of a deadline that has moved */

static struct admission_page unshared;
static struct admission_page *page = &unshared;
static int bell = -1;
static struct session_slot *own; /* NULL = this process has no session that hapool counts */

static void
interrupt(int number)
{
    (void)number;
}

__attribute__((constructor)) static void
begin(void)
{
    const char *path = getenv(ADMISSION_VARIABLE);
    const int fd = path == NULL ? -1 : open(path, O_RDWR | O_CLOEXEC);
    char bell_path[PATH_MAX];
    struct stat file;

    if (fd < 0) {
        return;
    }
    void *mapped =
        fstat(fd, &file) != 0
            ? MAP_FAILED
            : mmap(NULL, (size_t)file.st_size, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);

    (void)close(fd);
    (void)snprintf(bell_path, sizeof bell_path, "%s" ADMISSION_BELL, path);
    bell = open(bell_path, O_RDWR | O_NONBLOCK | O_CLOEXEC);
    if (mapped == MAP_FAILED || bell < 0) {
        perror("hapool: " ADMISSION_VARIABLE);
        _exit(EXIT_FAILURE);
    }
    page = mapped;
    (void)sigaction(ADMISSION_SIGNAL,
                    &(struct sigaction){.sa_handler = interrupt, .sa_flags = SA_RESTART},
                    NULL);
}

__attribute__((destructor)) void
admission_leave(void)
{
    if (own != NULL) {
        own->state = SESSION_HELD;
        own->pid = 0;
        own = NULL;
    }
}

int
admission_bell(void)
{
    return bell;
}

bool
admission_is_closed(void)
{
    return page->is_closed;
}

int64_t
admission_held_until(void)
{
    return page->held_until;
}

/* The time of a hold does not count against HA_WAIT_MS. */
static int64_t
deadline(int64_t came_at)
{
    const int64_t held_until = page->held_until;

    return page->is_closed ? MAX(came_at, held_until) + page->wait_ms : held_until;
}

int
admission_backlog_ms(int64_t came_at)
{
    const bool is_shut = !page->is_stopping && (page->is_closed || page->uses_backlog);
    const int64_t left = is_shut ? deadline(came_at) - preload_now_ms() : 0;

    return (int)MAX(0, MIN(left, LOOK_MS));
}

/* The second round takes the slot of a child that was killed. */
static void
take_slot(void)
{
    const int32_t self = getpid();

    for (uint32_t i = 0; own == NULL && i < 2 * page->n_slots; i++) {
        /* The loop does not run for zero. NOLINTNEXTLINE(clang-analyzer-core.DivideZero) */
        struct session_slot *slot = &page->slots[i % page->n_slots];
        int32_t pid = slot->pid;
        const bool is_free =
            pid == 0 || (i >= page->n_slots && kill(pid, 0) != 0 && errno == ESRCH);

        if (is_free && atomic_compare_exchange_strong(&slot->pid, &pid, self)) {
            own = slot;
            own->ending_since = 0;
        }
    }
}

const char *
admission_await(int64_t came_at)
{
    struct pollfd ringing = {.fd = bell, .events = POLLIN};

    take_slot();
    for (;;) {
        admission_note(SESSION_LOGIN);
        const int64_t now = preload_now_ms();

        if (!page->is_stopping && !page->is_closed && now >= page->held_until) {
            return NULL;
        }
        admission_note(SESSION_HELD);
        const int64_t left = deadline(came_at) - now;

        if (page->is_stopping) {
            return "the gateway is shutting down";
        }
        if (page->is_closed && now >= deadline(came_at)) {
            return page->reason;
        }
        (void)poll(&ringing, 1, (int)MAX(0, MIN(left, LOOK_MS)));
    }
}

void
admission_note(enum session_state state)
{
    if (own != NULL && own->state != state) {
        admission_note_commit();
        own->state = state;
    }
}

void
admission_note_commit(void)
{
    if (own != NULL) {
        atomic_store_explicit(&own->since, preload_now_ms(), memory_order_relaxed);
    }
}

bool
admission_is_due(bool is_pausing)
{
    return own != NULL && own->ending_since != 0 &&
           session_slot_is_due(own, is_pausing, preload_now_ms());
}
