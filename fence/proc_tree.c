#include "fence/proc_tree.h"

#include <signal.h>
#include <stdbool.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/system/proc.h"

struct proc {
    pid_t pid;
    pid_t parent;
    bool is_below;
    bool is_zombie;
};

struct proc_table {
    struct proc *at;
    size_t n;
    size_t size;
};

static void
list_add(struct proc_table *list, const struct proc *proc)
{
    if (list->n == list->size) {
        const size_t size = list->size == 0 ? 256 : list->size * 2;
        struct proc *at = realloc(list->at, size * sizeof *at);

        if (at == NULL) {
            return; /* the caller repeats; what is killed first makes room */
        }
        list->at = at;
        list->size = size;
    }
    list->at[list->n++] = *proc;
}

static void
list_read(struct proc_table *list)
{
    struct proc_list all = proc_list_all();
    struct proc_stat st;

    for (pid_t pid; (pid = proc_list_next(&all)) != 0;) {
        if (proc_stat_read(pid, &st)) {
            const bool is_zombie = st.state == 'Z' || st.state == 'X';

            list_add(list, &(struct proc){.pid = pid, .parent = st.parent, .is_zombie = is_zombie});
        }
    }
}

static bool
list_is_below(const struct proc_table *list, pid_t root, pid_t pid)
{
    if (pid == root) {
        return true;
    }
    for (size_t i = 0; i < list->n; i++) {
        if (list->at[i].pid == pid) {
            return list->at[i].is_below;
        }
    }
    return false;
}

/* Until nothing changes: children may stand before their parents in the list. */
static void
list_mark(struct proc_table *list, pid_t root)
{
    bool has_changed = true;

    while (has_changed) {
        has_changed = false;
        for (size_t i = 0; i < list->n; i++) {
            struct proc *proc = &list->at[i];

            if (!proc->is_below && list_is_below(list, root, proc->parent)) {
                proc->is_below = true;
                has_changed = true;
            }
        }
    }
}

size_t
proc_tree_kill(pid_t root, pid_t spare)
{
    struct proc_table list = {0};
    size_t killed = 0;

    list_read(&list);
    list_mark(&list, root);
    for (size_t i = 0; i < list.n; i++) {
        const struct proc *proc = &list.at[i];

        if (proc->is_below && !proc->is_zombie && proc->pid != spare && proc->pid != root &&
            kill(proc->pid, SIGKILL) == 0) {
            killed++;
        }
    }
    free(list.at);
    return killed;
}

void
proc_tree_signal_children(pid_t parent, int signum)
{
    struct proc_table list = {0};

    list_read(&list);
    for (size_t i = 0; i < list.n; i++) {
        if (list.at[i].parent == parent && list.at[i].pid != getpid()) {
            (void)kill(list.at[i].pid, signum);
        }
    }
    free(list.at);
}
