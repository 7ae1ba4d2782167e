/*
 * pulse_page.h - the agent's look at the pulse page of its server (see pulse_layout.h).
 *
 * Memory: the caller's struct, with two open files.
 * Errors: making a page can fail. A look cannot: it finds something new, or nothing. Whatever the
 *         file contains is a valid input, for PostgreSQL's user can write to it.
 */
#ifndef HA_FENCE_PULSE_PAGE_H
#define HA_FENCE_PULSE_PAGE_H

#include <stdbool.h>
#include <sys/types.h>

#include "base/err.h"
#include "fence/pulse_layout.h"

struct pulse_page {
    int fd;     /* -1 = there is no page */
    int ask_fd; /* of the pipe beside it */
};

#define PULSE_PAGE_NONE ((struct pulse_page){.fd = -1, .ask_fd = -1})

/*
 * Makes an empty page at PATH for a server that starts next, in place of the one before; `uid` and
 * `gid` are PostgreSQL's. What was open in `page` is closed; it begins as PULSE_PAGE_NONE.
 */
int pulse_page_create(
    struct pulse_page *page, const char *path, uid_t uid, gid_t gid, struct err *err) HA_MUST_CHECK;

/*
 * Fills in the newest beat. False where there is none that is whole: the server has not begun to
 * beat, or something else writes to the file; `out` is as it was then. All texts have an end.
 * One or a few reads from memory.
 */
bool pulse_page_read(const struct pulse_page *page, struct pulse *out);

/*
 * The list of settings that has this length and sum, with a NUL after it; the caller frees it. NULL
 * when the file has another one: the server is writing the next.
 */
char *pulse_page_read_settings(const struct pulse_page *page, uint64_t bytes, uint64_t sum);

/* One setting of such a list. Its texts lie in the list. */
struct pulse_entry {
    const char *name;
    const char *value;
    const char *file; /* that gave the value; "" = none did */
    bool is_pending;
};

/* Walks over any `len` bytes as a list, from *at = 0. False where no whole setting follows. */
bool pulse_page_next_setting(const char *list, size_t len, size_t *at, struct pulse_entry *out);

/* Asks for a beat now instead of within 100 ms. It comes some time later, or never. */
void pulse_page_ask(const struct pulse_page *page, enum pulse_ask ask);

/* The files stay. */
void pulse_page_close(struct pulse_page *page);

/* As lease_page_check_reader(), for the module that writes the pages. */
int pulse_page_check_writer(const char *path, struct err *err) HA_MUST_CHECK;

#endif
