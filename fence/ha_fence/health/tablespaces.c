/*
 * The question goes by the pulse page to the agents, and their answer comes back on the lease page.
 * No agent makes the directory: in a container it would lie outside every volume, and be lost.
 */
#include "fence/ha_fence/health/tablespaces.h"

#include "postgres.h"

#include "catalog/pg_tablespace.h"
#include "miscadmin.h"
#include "nodes/parsenodes.h"
#include "storage/ipc.h"
#include "storage/lmgr.h"
#include "utils/guc.h"

#include "fence/ha_fence/ha_fence.h"

#define LOOK_US 20000
#define ANSWER_NS UINT64_C(15000000000)

void
fence_tablespace_tell(struct pulse_directory *out)
{
    out->question = __atomic_load_n(&fence_shared->directory.question, __ATOMIC_ACQUIRE);
    if (out->question != 0) {
        memcpy(out->path, fence_shared->directory.path, sizeof out->path - 1);
    }
}

static void
withdraw(int code, Datum arg)
{
    __atomic_store_n(&fence_shared->directory.question, 0, __ATOMIC_SEQ_CST);
}

/* Without an answer the statement goes on, as it does for a standby that is away. */
static void
ask(const char *path)
{
    const uint64_t began_ns = fence_now_ns();
    const uint32_t question = (uint32_t)(began_ns >> 10) | 1;
    const volatile struct lease_layout *page = fence_page();
    uint64_t answer = 0;

    snprintf(fence_shared->directory.path, PULSE_DIRECTORY_MAX, "%s", path);
    __atomic_store_n(&fence_shared->directory.question, question, __ATOMIC_RELEASE);
    while (answer >> 32 != question) {
        if (fence_now_ns() - began_ns > ANSWER_NS) {
            ereport(
                WARNING,
                (errmsg(
                    "could not check that the directory \"%s\" exists on all standbys, because "
                    "some did not respond. Run \"hactl status\" to see which, and then try again",
                    path)));
            return;
        }
        CHECK_FOR_INTERRUPTS();
        pg_usleep(LOOK_US);
        page = fence_page();
        answer = page != NULL ? page->directory_answer : 0;
    }
    const uint32_t place = (uint32_t)answer - 1;

    if (page != NULL && place < LEASE_ROOMS_MAX) {
        ereport(ERROR,
                (errcode(ERRCODE_UNDEFINED_FILE),
                 errmsg("the standby %.*s has no directory \"%s\" that PostgreSQL's user owns and "
                        "can write to",
                        LEASE_NAME_MAX,
                        (const char *)page->rooms[place].name,
                        path),
                 errhint("Create that directory on every member first. If the members are "
                         "containers, it must be on a volume.")));
    }
}

static bool
is_agent_watching(void)
{
    return GetConfigOption("ha_fence.pulse_file", false, false)[0] != '\0';
}

void
fence_tablespace_check(const Node *statement)
{
    if (!IsA(statement, CreateTableSpaceStmt) || !superuser() || !is_agent_watching() ||
        fence_is_off || !fence_is_active()) {
        return;
    }
    char *path = pstrdup(((const CreateTableSpaceStmt *)statement)->location);

    canonicalize_path(path);
    if (!is_absolute_path(path) || strlen(path) >= PULSE_DIRECTORY_MAX) {
        return;
    }
    LockSharedObject(TableSpaceRelationId, InvalidOid, 0, ExclusiveLock); /* one at a time */
    PG_ENSURE_ERROR_CLEANUP(withdraw, 0);
    {
        ask(path);
    }
    PG_END_ENSURE_ERROR_CLEANUP(withdraw, 0);
    withdraw(0, 0);
}
