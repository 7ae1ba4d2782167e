#include "fence/ha_fence/access/read_only.h"

#include "postgres.h"

#include "access/xact.h"
#include "utils/guc.h"

static char *reader_of = NULL;

/* A transaction gets an ID when it first changes a row. */
static void
on_xact(XactEvent event, void *arg)
{
    (void)arg;
    if (reader_of[0] != '\0' &&
        (event == XACT_EVENT_PRE_PREPARE ||
         (event == XACT_EVENT_PRE_COMMIT && TransactionIdIsValid(GetTopTransactionIdIfAny())))) {
        ereport(ERROR,
                (errcode(ERRCODE_READ_ONLY_SQL_TRANSACTION),
                 errmsg("this login is read-only, so its changes were rolled back"),
                 errhint("To change data, log in as the role \"%s\".", reader_of)));
    }
}

void
fence_init_read_only(void)
{
    DefineCustomStringVariable("hawser.reader_of",
                               "The application whose read-only login this role is.",
                               NULL,
                               &reader_of,
                               "",
                               PGC_SUSET,
                               GUC_NOT_IN_SAMPLE | GUC_DISALLOW_IN_FILE,
                               NULL,
                               NULL,
                               NULL);
    RegisterXactCallback(on_xact, NULL);
}
