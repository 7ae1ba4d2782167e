#include "fence/ha_fence/activity/query_texts.h"

#include "postgres.h"

#include <sys/mman.h>
#include <sys/stat.h>

#include "fmgr.h"
#include "miscadmin.h"
#include "utils/guc.h"

#include "fence/ha_fence/ha_fence.h"

#define TEXTS_FILE "pg_stat_tmp/pgss_query_texts.stat"
#define TEXTS_MAX_MB 20
#define NS_PER_S UINT64_C(1000000000)
#define EVERY_NS (5 * NS_PER_S)

static bool resets_statistics = false;
static uint64_t *reset_ns = NULL; /* in shared memory; 0 = never */

bool
fence_query_texts_are_recorded(void)
{
    return strstr(shared_preload_libraries_string, QUERY_TEXTS_LIBRARY) != NULL;
}

bool
fence_query_texts_are_too_large(void)
{
    struct stat file;

    return stat(TEXTS_FILE, &file) == 0 && file.st_size > (off_t)TEXTS_MAX_MB * 1024 * 1024;
}

/* Three zeros select all roles, databases and statements. The function needs no database. */
static void
reset_all(void)
{
    const PGFunction reset = (PGFunction)load_external_function(
        QUERY_TEXTS_LIBRARY, "pg_stat_statements_reset_1_7", true, NULL);

    (void)DirectFunctionCall3(
        reset, ObjectIdGetDatum(InvalidOid), ObjectIdGetDatum(InvalidOid), Int64GetDatum(0));
}

void
fence_query_texts_limit(void)
{
    static uint64_t looked_ns = 0;
    const uint64_t now_ns = fence_now_ns();

    if (!resets_statistics || now_ns - looked_ns < EVERY_NS) {
        return;
    }
    looked_ns = now_ns;
    if (fence_query_texts_are_recorded() && fence_query_texts_are_too_large()) {
        __atomic_store_n(reset_ns, now_ns, __ATOMIC_SEQ_CST);
        reset_all();
        ereport(LOG,
                (errmsg("ha_fence: reset the query statistics, because the texts of their "
                        "statements took more than %d MB",
                        TEXTS_MAX_MB)));
    }
}

int64_t
fence_query_texts_reset_ago_s(void)
{
    const uint64_t at_ns = __atomic_load_n(reset_ns, __ATOMIC_SEQ_CST);

    return at_ns == 0 ? -1 : (int64_t)((fence_now_ns() - at_ns) / NS_PER_S);
}

void
fence_init_query_texts(void)
{
    reset_ns =
        mmap(NULL, sizeof *reset_ns, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (reset_ns == MAP_FAILED) {
        ereport(FATAL,
                (errmsg("ha_fence: cannot map shared memory: %m. PostgreSQL cannot start until "
                        "more memory is available")));
    }
    DefineCustomBoolVariable("ha_fence.resets_statistics",
                             "Resets pg_stat_statements when its query texts become too large.",
                             NULL,
                             &resets_statistics,
                             false,
                             PGC_SIGHUP,
                             GUC_NO_SHOW_ALL | GUC_NOT_IN_SAMPLE,
                             NULL,
                             NULL,
                             NULL);
}
