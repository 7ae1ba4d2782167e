#include "fence/ha_fence/activity/statistics.h"

#include "postgres.h"

#include "access/htup_details.h"
#include "access/xact.h"
#include "catalog/pg_database.h"
#include "catalog/pg_type.h"
#include "commands/dbcommands.h"
#include "executor/executor.h"
#include "mb/pg_wchar.h"
#include "miscadmin.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/guc.h"
#include "utils/syscache.h"
#include "utils/tuplestore.h"

#include "fence/ha_fence/activity/query_texts.h"

#define EACH_DATABASE_MAX 10
#define LINES_MAX 500
#define TEXT_MAX 1000
#define CHARACTER_MAX 4 /* bytes, in any encoding of a database */

/* The result of version 1.8 of the function, which PostgreSQL 13 and all later versions keep:
 * Oid, Bigint, Text, Float and Numeric. */
#define FUNCTION "pg_stat_statements_1_8"
#define COLUMN_TYPES "OOBTBFFFFFBFFFFFBBBBBBBBBBBFFBBN"
enum column { ROLE = 0, DATABASE = 1, ID = 2, STATEMENT = 3, CALLS = 10, TOTAL_MS = 11, ROWS = 16 };

struct statement {
    Oid role;
    Oid database;
    int64 id;
    int64 calls;
    int64 rows;
    double total_ms;
    char *text; /* its beginning, or NULL */
};

static char *unused_value = NULL;
static char *chosen_name = NULL;
static bool wants_texts = true;

/* The executor describes the column list of a function in FROM in the same way. */
static TupleDesc
describe_columns(void)
{
    static const Oid TYPES[] = {
        ['O'] = OIDOID, ['B'] = INT8OID, ['T'] = TEXTOID, ['F'] = FLOAT8OID, ['N'] = NUMERICOID};
    List *names = NIL;
    List *types = NIL;
    List *modifiers = NIL;
    List *collations = NIL;

    for (const char *type = COLUMN_TYPES; *type != '\0'; type++) {
        names = lappend(names, makeString(psprintf("c%d", list_length(names))));
        types = lappend_oid(types, TYPES[(int)*type]);
        modifiers = lappend_int(modifiers, -1);
        collations = lappend_oid(collations, InvalidOid);
    }
    return BuildDescFromLists(names, types, modifiers, collations);
}

/*
 * The function looks up its result type in pg_proc. It is given the entry of a built-in function
 * that returns SETOF record, so that it takes the caller's columns.
 *
 * It would convert each text to this database's encoding, and fail for the first one that cannot be
 * converted. In a database with the encoding SQL_ASCII, it leaves the texts as they are.
 */
static ReturnSetInfo
call_library(bool with_texts)
{
    const int encoding = GetDatabaseEncoding();
    ReturnSetInfo result = {.type = T_ReturnSetInfo,
                            .econtext = CreateStandaloneExprContext(),
                            .expectedDesc = describe_columns(),
                            .allowedModes = SFRM_Materialize};
    FmgrInfo function = {.fn_oid = F_JSON_TO_RECORDSET, .fn_mcxt = CurrentMemoryContext};
    LOCAL_FCINFO(call, 1);

    function.fn_addr =
        (PGFunction)load_external_function(QUERY_TEXTS_LIBRARY, FUNCTION, true, NULL);
    InitFunctionCallInfoData(*call, &function, 1, InvalidOid, NULL, (Node *)&result);
    call->args[0] = (NullableDatum){.value = BoolGetDatum(with_texts)};
    SetDatabaseEncoding(PG_SQL_ASCII);
    PG_TRY();
    {
        (void)FunctionCallInvoke(call);
    }
    PG_FINALLY();
    {
        SetDatabaseEncoding(encoding);
    }
    PG_END_TRY();
    return result;
}

static int
by_total_time(const void *a, const void *b)
{
    const double first = ((const struct statement *)a)->total_ms;
    const double second = ((const struct statement *)b)->total_ms;

    return (first < second) - (first > second);
}

static char *
copy_beginning(Datum value)
{
    const text *complete = DatumGetTextPP(value);

    return pnstrdup(VARDATA_ANY(complete),
                    Min(VARSIZE_ANY_EXHDR(complete), TEXT_MAX + CHARACTER_MAX));
}

static struct statement *
read_statements(bool with_texts, size_t *n)
{
    const Oid chosen_role = get_role_oid(chosen_name, true);
    const Oid chosen_database = get_database_oid(chosen_name, true);
    const ReturnSetInfo result = call_library(with_texts);
    TupleTableSlot *row = MakeSingleTupleTableSlot(result.setDesc, &TTSOpsMinimalTuple);
    struct statement *all = palloc((tuplestore_tuple_count(result.setResult) + 1) * sizeof *all);

    for (*n = 0; tuplestore_gettupleslot(result.setResult, true, false, row);) {
        slot_getallattrs(row);
        const Datum *values = row->tts_values;
        struct statement s = {.role = DatumGetObjectId(values[ROLE]),
                              .database = DatumGetObjectId(values[DATABASE]),
                              .id = DatumGetInt64(values[ID]),
                              .calls = DatumGetInt64(values[CALLS]),
                              .rows = DatumGetInt64(values[ROWS]),
                              .total_ms = DatumGetFloat8(values[TOTAL_MS])};

        char id[32];

        snprintf(id, sizeof id, INT64_FORMAT, s.id);
        if (chosen_name[0] == '\0' || s.role == chosen_role || s.database == chosen_database ||
            strcmp(id, chosen_name) == 0) {
            s.text = row->tts_isnull[STATEMENT] ? NULL : copy_beginning(values[STATEMENT]);
            all[(*n)++] = s;
        }
    }
    ExecDropSingleTupleTableSlot(row);
    tuplestore_end(result.setResult);
    qsort(all, *n, sizeof *all, by_total_time);
    return all;
}

static void
add_field(StringInfo out, const char *text, char end)
{
    for (; text != NULL && *text != '\0'; text++) {
        appendStringInfoChar(out, *text == '\t' || *text == '\n' ? ' ' : *text);
    }
    appendStringInfoChar(out, end);
}

/* A long text is cut before a character, not inside one. */
static const char *
shorten(const char *text, int encoding)
{
    const int len = text == NULL ? 0 : (int)strlen(text);

    return len <= TEXT_MAX
               ? text
               : psprintf("%s...",
                          pnstrdup(text, pg_encoding_mbcliplen(encoding, text, len, TEXT_MAX)));
}

/* Returns false if the statement's database has been dropped. */
static bool
add_line(StringInfo out, const struct statement *s)
{
    HeapTuple tuple = SearchSysCache1(DATABASEOID, ObjectIdGetDatum(s->database));

    if (!HeapTupleIsValid(tuple)) {
        return false;
    }
    const FormData_pg_database *database = (Form_pg_database)GETSTRUCT(tuple);

    add_field(out, GetDatabaseEncodingName(), '\t');
    add_field(out, NameStr(database->datname), '\t');
    add_field(out, GetUserNameFromId(s->role, true), '\t');
    appendStringInfo(out,
                     INT64_FORMAT "\t%.0f\t" INT64_FORMAT "\t" INT64_FORMAT "\t",
                     s->calls,
                     s->total_ms,
                     s->rows,
                     s->id);
    add_field(out, pg_encoding_to_char(database->encoding), '\t');
    add_field(out, shorten(s->text, database->encoding), '\n');
    ReleaseSysCache(tuple);
    return true;
}

static const char *
show_top_statements(void)
{
    Oid listed[LINES_MAX];
    StringInfoData out;
    size_t n_listed = 0;
    size_t n = 0;

    if (!IsTransactionState() || !superuser() || !fence_query_texts_are_recorded()) {
        return "";
    }
    const bool is_too_large = fence_query_texts_are_too_large();
    const struct statement *all = read_statements(wants_texts && !is_too_large, &n);

    initStringInfo(&out);
    appendStringInfo(&out,
                     "%c\t" INT64_FORMAT "\n",
                     is_too_large ? 't' : 'f',
                     (int64)fence_query_texts_reset_ago_s());
    for (const struct statement *s = all; s < all + n && n_listed < LINES_MAX; s++) {
        size_t n_same = 0;

        for (size_t i = 0; i < n_listed; i++) {
            n_same += listed[i] == s->database;
        }
        if (n_same < EACH_DATABASE_MAX && add_line(&out, s)) {
            listed[n_listed++] = s->database;
        }
    }
    return out.data;
}

void
fence_init_statistics(void)
{
    DefineCustomStringVariable("ha_fence.top_statements",
                               "The statements that have taken the most time.",
                               NULL,
                               &unused_value,
                               "",
                               PGC_INTERNAL,
                               GUC_NO_SHOW_ALL | GUC_NOT_IN_SAMPLE | GUC_DISALLOW_IN_FILE,
                               NULL,
                               NULL,
                               show_top_statements);
    DefineCustomStringVariable("ha_fence.top_statements_of",
                               "Limits ha_fence.top_statements to one database, role or query ID.",
                               NULL,
                               &chosen_name,
                               "",
                               PGC_SUSET,
                               GUC_NO_SHOW_ALL | GUC_NOT_IN_SAMPLE | GUC_DISALLOW_IN_FILE,
                               NULL,
                               NULL,
                               NULL);
    DefineCustomBoolVariable("ha_fence.top_statements_texts",
                             "Includes the texts of the statements in ha_fence.top_statements.",
                             NULL,
                             &wants_texts,
                             true,
                             PGC_SUSET,
                             GUC_NO_SHOW_ALL | GUC_NOT_IN_SAMPLE | GUC_DISALLOW_IN_FILE,
                             NULL,
                             NULL,
                             NULL);
    fence_init_query_texts();
}
