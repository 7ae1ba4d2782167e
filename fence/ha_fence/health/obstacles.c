/*
 * The canary writes WAL without a session, a transaction ID or a setting, so it sees none of these.
 */
#include "fence/ha_fence/health/obstacles.h"

#include "postgres.h"

#include <unistd.h>

#include "access/transam.h"
#include "access/xact.h"
#include "fmgr.h"
#include "miscadmin.h"
#include "postmaster/postmaster.h"
#include "storage/proc.h"
#include "utils/varlena.h"

#include "fence/ha_fence/ha_fence.h"

#define FULL_FOR_NS UINT64_C(3000000000) /* a shorter rush is not worth a word */
#define LIBDIR "$libdir"

/* Without XidGenLock, which others hold while they write to a disk. */
static bool
is_near_wraparound(void)
{
#if PG_VERSION_NUM >= 170000
    const volatile TransamVariablesData *shared = TransamVariables;
#else
    const volatile VariableCacheData *shared = ShmemVariableCache;
#endif
#if PG_VERSION_NUM >= 140000
    const TransactionId next = (TransactionId)shared->nextXid.value;
#else
    const TransactionId next = (TransactionId)shared->nextFullXid.value;
#endif
    const TransactionId stop = shared->xidStopLimit;

    return TransactionIdIsNormal(stop) && TransactionIdFollowsOrEquals(next, stop);
}

/* Only the places that are reserved for superusers and their like are left. */
static bool
is_full(void)
{
#if PG_VERSION_NUM >= 160000
    int n_free;

    return !HaveNFreeProcs(SuperuserReservedConnections + ReservedConnections + 1, &n_free);
#else
    return !HaveNFreeProcs(ReservedBackends + 1);
#endif
}

static bool
is_file_missing(const char *directory, const char *name)
{
    char path[MAXPGPATH];

    snprintf(path, sizeof path, "%s%s.so", directory, name);
    if (access(path, R_OK) == 0) {
        return false;
    }
    snprintf(path, sizeof path, "%s%s", directory, name);
    return access(path, R_OK) != 0;
}

/* As a session looks for them. A bare name lies in `below` the server's library directory; NULL
 * where another search path leaves that open. */
static bool
is_one_missing(const char *setting, const char *below)
{
    char *copy = pstrdup(setting == NULL ? "" : setting);
    char directory[MAXPGPATH];
    bool is_missing = false;
    List *names = NIL;
    const ListCell *cell;

    snprintf(directory, sizeof directory, "%s%s", pkglib_path, below == NULL ? "" : below);
    if (SplitDirectoriesString(copy, ',', &names)) {
        foreach(cell, names) {
            const char *name = lfirst(cell);

            if (strncmp(name, LIBDIR "/", strlen(LIBDIR "/")) == 0) {
                is_missing |= is_file_missing(pkglib_path, name + strlen(LIBDIR));
            } else if (strchr(name, '/') != NULL) {
                is_missing |= is_file_missing("", name);
            } else if (below != NULL) {
                is_missing |= is_file_missing(directory, name);
            }
        }
    }
    list_free_deep(names);
    pfree(copy);
    return is_missing;
}

/* The disk is asked after a reload, which has read files anyway, and while one is missing. */
static bool
is_library_missing(void)
{
    static uint64_t asked_at_reloads = UINT64_MAX;
    static bool is_missing = false;

    if (is_missing || asked_at_reloads != fence_process_reloads) {
        asked_at_reloads = fence_process_reloads;
        is_missing = is_one_missing(session_preload_libraries_string,
                                    strcmp(Dynamic_library_path, LIBDIR) == 0 ? "/" : NULL) ||
                     is_one_missing(local_preload_libraries_string, "/plugins/");
    }
    return is_missing;
}

enum pulse_obstacle
fence_obstacle_look(uint64_t now_ns)
{
    static uint64_t had_room_ns = 0;

    if (had_room_ns == 0 || !is_full()) {
        had_room_ns = now_ns;
    }
    if (is_library_missing()) {
        return PULSE_OBSTACLE_LIBRARY;
    }
    if (is_near_wraparound()) {
        return PULSE_OBSTACLE_WRAPAROUND;
    }
    if (now_ns - had_room_ns >= FULL_FOR_NS) {
        return PULSE_OBSTACLE_FULL;
    }
    return DefaultXactReadOnly ? PULSE_OBSTACLE_READ_ONLY : PULSE_OBSTACLE_NONE;
}
