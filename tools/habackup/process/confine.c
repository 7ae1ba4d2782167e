#include "tools/habackup/process/confine.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/filter.h>
#include <linux/landlock.h>
#include <linux/seccomp.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#define ACCESS_TRUNCATE (1ULL << 14) /* Debian 12's headers lack it */
#define REFER_SINCE 2                /* version of Landlock */
#define TRUNCATE_SINCE 3

#ifdef SYS_symlink
#define OLD_SYMLINK SYS_symlink
#else
#define OLD_SYMLINK SYS_symlinkat /* arm64 has only this one */
#endif

static long
landlock_version(void)
{
    return syscall(SYS_landlock_create_ruleset, NULL, 0, LANDLOCK_CREATE_RULESET_VERSION);
}

bool
confine_has_landlock(void)
{
    return landlock_version() > 0;
}

bool
confine_allows(const struct confine *c, const char *dir)
{
    for (size_t i = 0; i < c->n_dirs; i++) {
        if (strcmp(c->dirs[i], dir) == 0) {
            return true;
        }
    }
    return false;
}

int
confine_allow(struct confine *c, const char *dir, struct err *err)
{
    if (c->n_dirs == CONFINE_DIRS_MAX) {
        return err_set(err,
                       HA_EREFUSED,
                       "the backup has too many tablespaces to be restored here: a restore can "
                       "write to at most %d directories",
                       CONFINE_DIRS_MAX);
    }
    (void)snprintf(c->dirs[c->n_dirs++], sizeof c->dirs[0], "%s", dir);
    return HA_OK;
}

static bool
add_rule(int rules, const char *path, uint64_t access)
{
    const int fd = open(path, O_PATH | O_CLOEXEC);
    const struct landlock_path_beneath_attr rule = {.allowed_access = access, .parent_fd = fd};

    if (fd < 0) {
        return false;
    }
    const long rc = syscall(SYS_landlock_add_rule, rules, LANDLOCK_RULE_PATH_BENEATH, &rule, 0);

    (void)close(fd);
    return rc == 0;
}

static int
restrict_writes(const struct confine *c, struct err *err)
{
    const long version = landlock_version();
    const uint64_t of_files =
        LANDLOCK_ACCESS_FS_WRITE_FILE | (version >= TRUNCATE_SINCE ? ACCESS_TRUNCATE : 0);
    const uint64_t all = of_files | LANDLOCK_ACCESS_FS_REMOVE_DIR | LANDLOCK_ACCESS_FS_REMOVE_FILE |
                         LANDLOCK_ACCESS_FS_MAKE_CHAR | LANDLOCK_ACCESS_FS_MAKE_DIR |
                         LANDLOCK_ACCESS_FS_MAKE_REG | LANDLOCK_ACCESS_FS_MAKE_SOCK |
                         LANDLOCK_ACCESS_FS_MAKE_FIFO | LANDLOCK_ACCESS_FS_MAKE_BLOCK |
                         LANDLOCK_ACCESS_FS_MAKE_SYM |
                         (version >= REFER_SINCE ? LANDLOCK_ACCESS_FS_REFER : 0);
    const struct landlock_ruleset_attr handled = {.handled_access_fs = all};
    const int rules = (int)syscall(SYS_landlock_create_ruleset, &handled, sizeof handled, 0);
    const char *at = "/dev/null";
    bool is_done = rules >= 0 && add_rule(rules, at, of_files);

    for (size_t i = 0; is_done && i < c->n_dirs; i++) {
        at = c->dirs[i];
        is_done = add_rule(rules, at, all);
    }
    const int rc = is_done && syscall(SYS_landlock_restrict_self, rules, 0) == 0
                       ? HA_OK
                       : err_set(err, HA_EFAILED, "Landlock: %s: %s", at, strerror(errno));

    if (rules >= 0) {
        (void)close(rules);
    }
    return rc;
}

static bool
filter_links(enum confine_links links)
{
    struct sock_filter code[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_symlinkat, 2, 0),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, OLD_SYMLINK, 1, 0),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
        BPF_STMT(BPF_RET | BPF_K,
                 SECCOMP_RET_ERRNO | (links == CONFINE_LINKS_SKIPPED ? 0U : (unsigned)EPERM)),
    };
    const struct sock_fprog program = {.len = HA_COUNT_OF(code), .filter = code};

    return prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program) == 0;
}

int
confine_self(const struct confine *c, struct err *err)
{
    if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0) {
        return err_set(err,
                       HA_EFAILED,
                       "the restore was refused, because it cannot be isolated from the live data "
                       "(no_new_privs: %s). Use Docker's default seccomp profile",
                       strerror(errno));
    }
    const bool is_safe = c->links == CONFINE_LINKS_MADE || filter_links(c->links);

    if (confine_has_landlock()) {
        return restrict_writes(c, err);
    }
    return is_safe ? HA_OK
                   : err_set(err,
                             HA_EREFUSED,
                             "the restore was refused because this kernel has neither Landlock nor "
                             "seccomp. Without one of them, replaying WAL could overwrite live "
                             "data. Use a machine with a standard Linux kernel");
}
