/*
 * confine.h - the kernel keeps a program that restores from writing outside its own directories.
 *
 * WAL names absolute paths: a replayed CREATE TABLESPACE links the copy to the directory that a
 * live server uses. Landlock refuses every write elsewhere, and a seccomp filter keeps that link
 * from being made. Neither needs a capability, and both hold for all descendants.
 */
#ifndef HA_HABACKUP_CONFINE_H
#define HA_HABACKUP_CONFINE_H

#include <stdbool.h>
#include <stddef.h>

#include "base/err.h"
#include "tools/habackup/task.h"

#define CONFINE_DIRS_MAX 128

enum confine_links {
    CONFINE_LINKS_MADE,
    CONFINE_LINKS_REFUSED,
    CONFINE_LINKS_SKIPPED, /* symlink() makes nothing, and reports success */
};

struct confine {
    char dirs[CONFINE_DIRS_MAX][TASK_PATH_MAX];
    size_t n_dirs;
    enum confine_links links;
};

bool confine_has_landlock(void);

int confine_allow(struct confine *c, const char *dir, struct err *err) HA_MUST_CHECK;
bool confine_allows(const struct confine *c, const char *dir);

/* For good. Fails if links are not to be made and the kernel has neither means. */
int confine_self(const struct confine *c, struct err *err) HA_MUST_CHECK;

#endif
