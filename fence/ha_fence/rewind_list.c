/*
 * rewind_list.c - pg_rewind is not shown the WAL segments that its target has no use for.
 *
 * pg_rewind copies all of pg_wal. If its session sets hawser.has_wal to "FIRST-END", two names of
 * segments, its list of files lacks those from FIRST up to END, without END, and those that are
 * prepared for WAL which is not written yet. A query that is not recognized gets all rows.
 */
#include "fence/ha_fence/rewind_list.h"

#include "postgres.h"

#include "access/xlog.h"
#include "access/xlog_internal.h"
#include "catalog/pg_type.h"
#include "executor/executor.h"
#include "utils/builtins.h"
#include "utils/guc.h"

#define LIST_QUERY "WITH RECURSIVE files (path, filename, size, isdir) AS ("
/* Not under ha_fence: a module that does not know a setting of its own refuses the session. */
#define SETTING "hawser.has_wal"

#if PG_VERSION_NUM >= 180000
#define RUN_PARAMETERS QueryDesc *query, ScanDirection direction, uint64 count
#define RUN_ARGUMENTS query, direction, count
#else
#define RUN_PARAMETERS QueryDesc *query, ScanDirection direction, uint64 count, bool is_once
#define RUN_ARGUMENTS query, direction, count, is_once
#endif

struct sieve {
    DestReceiver receiver;
    DestReceiver *client;
    const char *range;
};

static ExecutorRun_hook_type prev_executor_run = NULL;

static bool
is_needless(const char *path, const char *range)
{
    const char *name = strncmp(path, XLOGDIR "/", sizeof XLOGDIR) == 0 ? path + sizeof XLOGDIR : "";
    TimeLineID timeline;
    XLogSegNo segment;

    if (!IsXLogFileName(name)) {
        return false;
    }
    if (strncmp(name, range, XLOG_FNAME_LEN) >= 0 && strcmp(name, range + XLOG_FNAME_LEN + 1) < 0) {
        return true;
    }
    XLogFromFileName(name, &timeline, &segment, wal_segment_size);
    return !RecoveryInProgress() && segment > GetXLogInsertRecPtr() / (uint64)wal_segment_size;
}

static bool
sieve_receive(TupleTableSlot *slot, DestReceiver *self)
{
    const struct sieve *sieve = (const struct sieve *)self;
    bool is_null;
    const Datum first = slot_getattr(slot, 1, &is_null);
    char *path = is_null ? pstrdup("") : TextDatumGetCString(first);
    const bool is_left_out = is_needless(path, sieve->range);

    pfree(path);
    return is_left_out || sieve->client->receiveSlot(slot, sieve->client);
}

static void
sieve_startup(DestReceiver *self, int operation, TupleDesc columns)
{
    DestReceiver *client = ((struct sieve *)self)->client;

    client->rStartup(client, operation, columns);
}

static void
sieve_shutdown(DestReceiver *self)
{
    DestReceiver *client = ((struct sieve *)self)->client;

    client->rShutdown(client);
}

static bool
is_list(const QueryDesc *query)
{
    return query->sourceText != NULL &&
           strncmp(query->sourceText, LIST_QUERY, strlen(LIST_QUERY)) == 0 &&
           query->tupDesc->natts > 0 && TupleDescAttr(query->tupDesc, 0)->atttypid == TEXTOID;
}

static void
run_with_sieve(RUN_PARAMETERS)
{
    const char *range = GetConfigOption(SETTING, true, false);
    DestReceiver *const client = query->dest;

    if (range != NULL && strlen(range) == 2 * XLOG_FNAME_LEN + 1 && is_list(query)) {
        struct sieve *sieve = palloc(sizeof *sieve);

        *sieve = (struct sieve){.receiver = {.receiveSlot = sieve_receive,
                                             .rStartup = sieve_startup,
                                             .rShutdown = sieve_shutdown,
                                             .mydest = client->mydest},
                                .client = client,
                                .range = pstrdup(range)};
        query->dest = &sieve->receiver;
    }
    (prev_executor_run != NULL ? prev_executor_run : standard_ExecutorRun)(RUN_ARGUMENTS);
    query->dest = client;
}

void
fence_shorten_rewind_list(void)
{
    prev_executor_run = ExecutorRun_hook;
    ExecutorRun_hook = run_with_sieve;
}
