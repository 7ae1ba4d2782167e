#include "fence/ha_fence/activity/private_log.h"

#include "postgres.h"

#include "access/xact.h"
#include "libpq/libpq-be.h"
#include "miscadmin.h"
#include "pgstat.h"
#include "utils/guc.h"
#include "utils/guc_tables.h"
#include "utils/timestamp.h"

#include "fence/refusal_log.h"

#define SLOW_FORMAT "duration: %s ms  " /* the statement follows */

static emit_log_hook_type prev_emit_log = NULL;
/* The agent sets these beside its own values of the two parameters. */
static bool hides_slow_statements = false;
static bool hides_waiting_statements = false;

static GucSource
source_of(const char *name)
{
#if PG_VERSION_NUM >= 160000
    return find_option(name, false, false, ERROR)->source;
#else
    struct config_generic **option = get_guc_variables();

    while (strcmp((*option)->name, name) != 0) {
        option++;
    }
    return (*option)->source;
#endif
}

/* message_id is the format, before it is translated and filled in. */
static bool
is_our_slow_line(const ErrorData *error)
{
    return hides_slow_statements && log_min_duration_sample < 0 && error->message_id != NULL &&
           strncmp(error->message_id, SLOW_FORMAT, strlen(SLOW_FORMAT)) == 0 &&
           source_of("log_min_duration_statement") <= PGC_S_FILE;
}

static bool
is_our_lock_line(const ErrorData *error)
{
    return hides_waiting_statements && error->funcname != NULL &&
           strcmp(error->funcname, "ProcSleep") == 0 && source_of("log_lock_waits") <= PGC_S_FILE;
}

/* The detail has the parameters, and the context has the statements of functions. */
static void
name_client(ErrorData *error, const char *beginning)
{
    char role[REFUSAL_NAME_MAX];
    char database[REFUSAL_NAME_MAX];

    error->message =
        MyProcPort == NULL
            ? pstrdup(beginning)
            : psprintf("%s  role: '%s'  database: '%s'",
                       beginning,
                       refusal_escape(MyProcPort->user_name, role, sizeof role),
                       refusal_escape(MyProcPort->database_name, database, sizeof database));
#if PG_VERSION_NUM >= 140000
    if (pgstat_get_my_query_id() != 0) {
        error->message = psprintf(
            "%s  query ID: " INT64_FORMAT, error->message, (int64)pgstat_get_my_query_id());
    }
#endif
    error->detail = NULL;
    error->context = NULL;
    error->hide_stmt = true;
}

/* The client gets the same record, so only the fields that are for the log may change. */
static void
hide_failed_statement(ErrorData *error)
{
    error->hide_stmt = true;
    if (error->sqlerrcode == ERRCODE_T_R_DEADLOCK_DETECTED) {
        error->detail_log = NULL; /* it has the statements of all sessions in the cycle */
    } else if (error->detail != NULL &&
               ERRCODE_TO_CATEGORY(error->sqlerrcode) == ERRCODE_INTEGRITY_CONSTRAINT_VIOLATION) {
        error->detail_log = pstrdup("The values of the row are not logged.");
    }
}

/* A lost connection is logged with the level LOG, but with the code of an error. */
static void
private_emit_log(ErrorData *error)
{
    if (error->elevel == LOG && is_our_slow_line(error)) {
        const TimestampTz took_us = GetCurrentTimestamp() - GetCurrentStatementStartTimestamp();

        name_client(error, psprintf("duration: %.3f ms", (double)took_us / 1000));
    } else if (error->elevel == LOG && is_our_lock_line(error)) {
        name_client(error, error->message);
    } else if (error->sqlerrcode != ERRCODE_SUCCESSFUL_COMPLETION &&
               source_of("log_min_error_statement") == PGC_S_DEFAULT) {
        hide_failed_statement(error);
    }
    if (prev_emit_log != NULL) {
        prev_emit_log(error);
    }
}

static void
define_switch(const char *name, const char *description, bool *value)
{
    DefineCustomBoolVariable(
        name, description, NULL, value, false, PGC_SIGHUP, GUC_NOT_IN_SAMPLE, NULL, NULL, NULL);
}

void
fence_init_private_log(void)
{
    define_switch("ha_fence.hides_slow_statements",
                  "Logs a slow statement without its text.",
                  &hides_slow_statements);
    define_switch("ha_fence.hides_waiting_statements",
                  "Logs a lock wait without the text of the statement.",
                  &hides_waiting_statements);
    prev_emit_log = emit_log_hook;
    emit_log_hook = private_emit_log;
}
