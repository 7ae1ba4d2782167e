#include "agent/postgres/settings/pg_machine.h"

#include <errno.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/statvfs.h>
#include <unistd.h>
#include <uv.h>

#include "base/system/small_file.h"

#define GROUPS "/sys/fs/cgroup"
#define GROUPS_V1 GROUPS "/memory"

/* UINT64_MAX = there is no limit; 0 = it is unreadable. */
static uint64_t
read_limit(const char *root, const char *group, const char *name)
{
    char path[2 * PATH_MAX];
    char text[32] = "";
    char *end;

    (void)snprintf(path, sizeof path, "%s%s/%s", root, group, name);
    FILE *file = fopen(path, "re");

    if (file == NULL) {
        return errno == ENOENT ? UINT64_MAX : 0;
    }
    (void)!fgets(text, sizeof text, file);
    (void)fclose(file);
    text[strcspn(text, "\n")] = '\0';
    const uint64_t bytes = strtoull(text, &end, 10);

    return strcmp(text, "max") == 0 ? UINT64_MAX : *end == '\0' ? bytes : 0;
}

/* Version 1 tells the lowest limit of all groups above, also of those that a container cannot see.
 * UINT64_MAX = there is none. */
static uint64_t
read_limit_above(const char *group)
{
    static const char MARK[] = "\nhierarchical_memory_limit ";
    char text[4096] = "\n";

    (void)small_file_read(text + 1, sizeof text - 1, GROUPS_V1 "%s/memory.stat", group);
    const char *at = strstr(text, MARK);
    const uint64_t bytes = at == NULL ? 0 : strtoull(at + strlen(MARK), NULL, 10);

    return bytes == 0 ? UINT64_MAX : bytes;
}

/* The path in the line of /proc/self/cgroup that has `mark`; "" where there is none. */
static void
find_group(const char *mark, char group[PATH_MAX])
{
    FILE *file = fopen("/proc/self/cgroup", "re");
    char line[PATH_MAX];

    group[0] = '\0';
    if (file == NULL) {
        return;
    }
    while (fgets(line, sizeof line, file) != NULL) {
        const char *at = strstr(line, mark);

        if (at != NULL) {
            at += strlen(mark);
            (void)snprintf(group, PATH_MAX, "%.*s", (int)strcspn(at, "\n"), at);
        }
    }
    (void)fclose(file);
}

/* uv_get_constrained_memory() misses the limit of a group further up, such as a slice of systemd,
 * and does not tell an unreadable limit from none. A container has its own group at the root. */
uint64_t
pg_machine_memory_mb(void)
{
    const bool is_v1 = access(GROUPS_V1 "/memory.limit_in_bytes", F_OK) == 0;
    uint64_t bytes = uv_get_total_memory();
    char group[PATH_MAX];

    if (!is_v1 && access(GROUPS "/cgroup.controllers", F_OK) != 0 &&
        access(GROUPS "/memory.max", F_OK) != 0) {
        return 0;
    }
    find_group(is_v1 ? ":memory:" : "0::", group);
    for (char *end = strchr(group, '\0'); end != NULL; end = strrchr(group, '/')) {
        *end = '\0';
        const uint64_t hard = is_v1 ? read_limit(GROUPS_V1, group, "memory.limit_in_bytes")
                                    : read_limit(GROUPS, group, "memory.max");
        const uint64_t other =
            is_v1 ? read_limit_above(group) : read_limit(GROUPS, group, "memory.high");

        bytes = MIN(bytes, hard);
        bytes = MIN(bytes, other);
    }
    return bytes >> 20;
}

uint64_t
pg_machine_disk_mb(const char *path)
{
    struct statvfs fs;

    return statvfs(path, &fs) == 0 ? (uint64_t)fs.f_blocks * fs.f_frsize >> 20 : 0;
}
