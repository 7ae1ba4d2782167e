#include "base/system/proc.h"

#include <inttypes.h>
#include <string.h>

#include "base/number.h"
#include "base/system/small_file.h"

bool
proc_stat_read(pid_t pid, struct proc_stat *out)
{
    char text[1024];
    uint64_t major = 0;
    uint64_t kernel = 0;

    *out = (struct proc_stat){0};
    (void)small_file_read(text, sizeof text, "/proc/%d/stat", (int)pid);
    /* "pid (name) state parent ...": the name may hold anything, so look for the last bracket. */
    const char *begin = strchr(text, '(');
    const char *end = strrchr(text, ')');

    if (begin == NULL || end == NULL) {
        return false;
    }
    /* NOLINTNEXTLINE(cert-err34-c): the kernel writes numbers */
    const int n = sscanf(end + 1,
                         " %c %d %*s %*s %*s %*s %*s %" SCNu64 " %*s %" SCNu64 " %*s %" SCNu64
                         " %" SCNu64 " %*s %*s %*s %*s %*s %*s %" SCNu64,
                         &out->state,
                         &out->parent,
                         &out->faults,
                         &major,
                         &out->cpu_ticks,
                         &kernel,
                         &out->start_ticks);

    (void)snprintf(out->name, sizeof out->name, "%.*s", (int)(end - begin - 1), begin + 1);
    out->faults += major;
    out->cpu_ticks += kernel;
    return n >= 2;
}

struct proc_list
proc_list_all(void)
{
    return (struct proc_list){.all = opendir("/proc")};
}

struct proc_list
proc_list_children(pid_t parent)
{
    char path[80];

    (void)snprintf(path, sizeof path, "/proc/%d/task/%d/children", (int)parent, (int)parent);
    return (struct proc_list){.children = fopen(path, "re")};
}

pid_t
proc_list_next(struct proc_list *list)
{
    const struct dirent *entry;
    uint64_t number;
    int child;

    while (list->all != NULL && (entry = readdir(list->all)) != NULL) {
        if (number_parse(entry->d_name, INT32_MAX, &number)) {
            return (pid_t)number;
        }
    }
    /* NOLINTNEXTLINE(cert-err34-c): the kernel writes numbers */
    if (list->children != NULL && fscanf(list->children, "%d", &child) == 1) {
        return child;
    }
    proc_list_close(list);
    return 0;
}

void
proc_list_close(struct proc_list *list)
{
    if (list->all != NULL) {
        (void)closedir(list->all);
    }
    if (list->children != NULL) {
        (void)fclose(list->children);
    }
    *list = (struct proc_list){0};
}
