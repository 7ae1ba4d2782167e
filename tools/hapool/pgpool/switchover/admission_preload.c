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
static struct session_slot *taken; /* NULL = this process has had no login */
static struct session_slot *own;   /* that slot, while it has a session that hapool counts */

/* The last connection to a server of the table. Pgpool may have closed it since. */
static volatile struct {
    uint32_t node; /* 0 = there was none */
    int fd;
    ino_t inode;
} joined;

bool
admission_is_astray(void)
{
    return joined.node != 0 && joined.node != table_server(&page->table);
}

/* Wherever this process waits for a former server, it then sees that connection end. */
static void
interrupt(int number)
{
    const int why = errno;

    (void)number;
    if (admission_is_astray() && preload_inode(joined.fd) == joined.inode) {
        (void)shutdown(joined.fd, SHUT_RDWR);
    }
    errno = why;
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

void
admission_leave(void)
{
    admission_note(SESSION_HELD);
    own = NULL;
}

__attribute__((destructor)) static void
end(void)
{
    admission_leave();
    if (taken != NULL) {
        taken->pid = 0;
    }
}

int
admission_bell(void)
{
    return bell;
}

struct admission_page *
admission_page(void)
{
    return page;
}

/* The time of a hold does not count against HA_WAIT_MS. */
int64_t
admission_wait_ends(int64_t came_at)
{
    const int64_t held_until = page->held_until;

    return MAX(came_at, held_until) + page->wait_ms;
}

static int64_t
deadline(int64_t came_at)
{
    return page->is_closed ? admission_wait_ends(came_at) : page->held_until;
}

int
admission_backlog_ms(int64_t came_at)
{
    const bool is_shut = page->uses_backlog && !page->is_stopping;
    const int64_t left = is_shut ? deadline(came_at) - preload_now_ms() : 0;

    return (int)MAX(0, MIN(left, LOOK_MS));
}

/* The second round takes the slot of a child that was killed. */
static void
take_slot(void)
{
    const int32_t self = getpid();

    for (uint32_t i = 0; taken == NULL && i < 2 * page->n_slots; i++) {
        /* The loop does not run for zero. NOLINTNEXTLINE(clang-analyzer-core.DivideZero) */
        struct session_slot *slot = &page->slots[i % page->n_slots];
        int32_t pid = slot->pid;
        const bool is_free =
            pid == 0 || (i >= page->n_slots && kill(pid, 0) != 0 && errno == ESRCH);

        if (is_free && atomic_compare_exchange_strong(&slot->pid, &pid, self)) {
            taken = slot;
            taken->state = SESSION_HELD;
            taken->joined = 0;
        }
    }
}

/* The health check's child needs the signal too, and so a slot. */
void
admission_join(int fd, uint32_t node)
{
    take_slot();
    joined.node = 0;
    joined.fd = fd;
    joined.inode = preload_inode(fd);
    joined.node = node;
    if (taken != NULL) {
        taken->joined = node;
    }
}

short
admission_poll(int client, int fd, short events, int ms)
{
    struct pollfd fds[] = {{.fd = client, .events = POLLRDHUP}, {.fd = fd, .events = events}};

    if (poll(fds, 2, ms) > 0 && fds[0].revents != 0) {
        exit(EXIT_AND_RESTART);
    }
    return fds[1].revents;
}

const char *
admission_await(int client, int64_t came_at)
{
    take_slot();
    if (own == NULL && taken != NULL) {
        own = taken;
        own->ending_since = 0;
    }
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
        (void)admission_poll(client, bell, POLLIN, (int)MAX(0, MIN(left, LOOK_MS)));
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
