/*
 * owned.c - refuses ALTER SYSTEM SET, which changes only one server, and names the command that
 * changes all of them.
 *
 * PostgreSQL's own allow_alter_system exists only from 17 on, and would refuse RESET too. Like that
 * one, this is no barrier for a superuser, so the agent still watches postgresql.auto.conf. The
 * server that runs the init scripts has no ha_fence.owned, and refuses nothing.
 */
#include "postgres.h"

#include "lib/stringinfo.h"
#include "parser/scansup.h"
#include "tcop/utility.h"
#include "utils/guc.h"

#include "fence/ha_fence/ha_fence.h"

#define PLAIN "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-.,:/@+="

static const char NOT_ALLOWED[] = "ALTER SYSTEM SET is not allowed, because it changes only this "
                                  "server, and a switchover or failover would undo the change";

static char *owned = NULL;
static char *reader_command = NULL;
static ProcessUtility_hook_type prev_process_utility = NULL;
static emit_log_hook_type prev_emit_log = NULL;

static bool
is_owned(const char *name)
{
    for (const char *at = owned + strspn(owned, " "); *at != '\0'; at += strspn(at, " ")) {
        const size_t len = strcspn(at, " ");

        if (at[len - 1] == '*' ? pg_strncasecmp(name, at, len - 1) == 0
                               : strlen(name) == len && pg_strncasecmp(name, at, len) == 0) {
            return true;
        }
        at += len;
    }
    return false;
}

/* In single quotes; `escaped` stands for each one inside. The module cannot link base/quote.c,
 * whose quote_identifier() would replace PostgreSQL's. */
static const char *
enclose(const char *text, const char *escaped)
{
    StringInfoData out;

    initStringInfo(&out);
    appendStringInfoChar(&out, '\'');
    for (; *text != '\0'; text++) {
        if (*text == '\'') {
            appendStringInfoString(&out, escaped);
        } else {
            appendStringInfoChar(&out, *text);
        }
    }
    appendStringInfoChar(&out, '\'');
    return out.data;
}

/* NAME=VALUE as one word for a shell, with the value that ALTER SYSTEM would have stored. hactl
 * removes single quotes around a value, so a value that has them gets another pair. */
static const char *
assignment_of(VariableSetStmt *set)
{
    const char *value = ExtractSetVariableArgs(set);
    const char *word = psprintf("%s=%s",
                                downcase_identifier(set->name, strlen(set->name), false, false),
                                value[0] == '\'' ? enclose(value, "''") : value);

    return word[strspn(word, PLAIN)] == '\0' ? word : enclose(word, "'\\''");
}

/* The value can be a secret, so only the client gets the statement and the hint. */
static void
refuse(VariableSetStmt *set)
{
    if (is_owned(set->name)) {
        ereport(ERROR,
                (errcode(ERRCODE_CANT_CHANGE_RUNTIME_PARAM),
                 errmsg("parameter \"%s\" is managed by Hawser's agent, so ALTER SYSTEM cannot "
                        "change it",
                        set->name),
                 errhidestmt(true)));
    }
    ereport(LOG_SERVER_ONLY,
            (errmsg("ha_fence: refused ALTER SYSTEM SET %s", set->name),
             errhidestmt(true),
             errhidecontext(true)));
    const char *assignment = assignment_of(set);

    ereport(ERROR,
            (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
             errmsg(NOT_ALLOWED),
             errhint("To change the setting on every server, run: %s settings set %s",
                     reader_command,
                     assignment)));
}

static void
owned_emit_log(ErrorData *report)
{
    if (report->message_id == NOT_ALLOWED) {
        report->output_to_server = false;
    } else if (prev_emit_log != NULL) {
        prev_emit_log(report);
    }
}

static void
owned_process_utility(PlannedStmt *stmt,
                      const char *text,
#if PG_VERSION_NUM >= 140000
                      bool is_read_only_tree,
#endif
                      ProcessUtilityContext context,
                      ParamListInfo params,
                      QueryEnvironment *env,
                      DestReceiver *dest,
                      QueryCompletion *completion)
{
    const ProcessUtility_hook_type next =
        prev_process_utility != NULL ? prev_process_utility : standard_ProcessUtility;

    if (IsA(stmt->utilityStmt, AlterSystemStmt) && owned[0] != '\0') {
        VariableSetStmt *set = ((const AlterSystemStmt *)stmt->utilityStmt)->setstmt;

        if (set->kind == VAR_SET_VALUE) {
            refuse(set);
        }
    }
#if PG_VERSION_NUM >= 140000
    next(stmt, text, is_read_only_tree, context, params, env, dest, completion);
#else
    next(stmt, text, context, params, env, dest, completion);
#endif
}

const char *
fence_reader_command(void)
{
    return reader_command;
}

void
fence_init_owned(void)
{
    DefineCustomStringVariable("ha_fence.owned",
                               "Settings that only the Hawser agent may set.",
                               "Names separated by spaces. A name that ends in * is a prefix. "
                               "Unless the list is empty, ALTER SYSTEM SET is refused.",
                               &owned,
                               "",
                               PGC_SUSET,
                               GUC_NOT_IN_SAMPLE,
                               NULL,
                               NULL,
                               NULL);
    DefineCustomStringVariable("ha_fence.command_name",
                               "The command with which users change the cluster's settings.",
                               NULL,
                               &reader_command,
                               "hactl",
                               PGC_SIGHUP,
                               GUC_NOT_IN_SAMPLE,
                               NULL,
                               NULL,
                               NULL);
    prev_process_utility = ProcessUtility_hook;
    ProcessUtility_hook = owned_process_utility;
    prev_emit_log = emit_log_hook;
    emit_log_hook = owned_emit_log;
}
