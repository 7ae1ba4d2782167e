#include "fence/ha_fence/gateway/described.h"

#include "postgres.h"

#include "access/xact.h"
#include "catalog/pg_type.h"
#include "commands/prepare.h"
#include "common/hashfn.h"
#include "executor/executor.h"
#include "port/pg_bswap.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/timestamp.h"
#include "utils/tuplestore.h"

#include "fence/pooled_state.h"

/* A number follows, which stands for the text and the declared types while any client has them. */
#define STATEMENT_PREFIX "PGBOUNCER_"

/* An entry is that number, a digest of the parameters, and a digest of the rows, in such digits. */
#define DIGITS "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ-_"
#define DIGIT_BITS 6
#define NUMBER_LEN 4
#define DIGEST_LEN 3
#define ENTRY_LEN (NUMBER_LEN + 2 * DIGEST_LEN)
#define NOT_TOLD "..." /* the digest of parameters that the client has not asked for */
#define FRAME_LEN (1 + 4 + (int)sizeof(POOLED_PREFIX POOLED_DESCRIBED "99") + 1)
#define PART_LEN ((POOLED_MESSAGE_MAX - FRAME_LEN) / ENTRY_LEN * ENTRY_LEN)
#define N_ENTRIES (POOLED_DESCRIBED_PARTS * PART_LEN / ENTRY_LEN)
#define N_KEPT 256 /* as many statements as JDBC caches */

#define COLUMN_NAME 1 /* of pg_prepared_statements */

struct entry {
    char number[NUMBER_LEN];
    char parameters[DIGEST_LEN];
    char rows[DIGEST_LEN];
};

StaticAssertDecl(sizeof(struct entry) == ENTRY_LEN, "a parameter is a run of entries");

/* The first entry is the next to drop out, and zeroes follow the last one. */
static struct entry entries[N_ENTRIES];
static char reported[POOLED_DESCRIBED_PARTS][PART_LEN + 1];
static bool has_reported = false;

static void
put_digits(char *to, size_t n, uint64 number)
{
    for (size_t i = 0; i < n; i++, number >>= DIGIT_BITS) {
        to[i] = DIGITS[number % (1 << DIGIT_BITS)];
    }
}

/* A parameter that is sent for one of these types is right or refused for the others. */
static Oid
family_of(Oid type)
{
    if (type == INT2OID || type == INT4OID) {
        return INT8OID;
    }
    return type == VARCHAROID || type == BPCHAROID ? TEXTOID : type;
}

static uint32
mix(uint32 digest, uint32 value)
{
    return hash_bytes_uint32(digest ^ hash_bytes_uint32(value));
}

/* False for a statement that is not PgBouncer's. */
static bool
entry_of(const PreparedStatement *statement, struct entry *entry)
{
    uint32 parameters = 0;
    uint32 rows = 0;

    if (statement == NULL ||
        strncmp(statement->stmt_name, STATEMENT_PREFIX, strlen(STATEMENT_PREFIX)) != 0) {
        return false;
    }
    const CachedPlanSource *source = statement->plansource;

    for (int i = 0; i < source->num_params; i++) {
        parameters = mix(parameters, family_of(source->param_types[i]));
    }
    for (int i = 0; source->resultDesc != NULL && i < source->resultDesc->natts; i++) {
        const FormData_pg_attribute *column = TupleDescAttr(source->resultDesc, i);
        const char *name = NameStr(column->attname);

        rows = mix(rows, hash_bytes((const unsigned char *)name, (int)strlen(name)));
        rows = mix(mix(rows, column->atttypid), (uint32)column->atttypmod);
    }
    put_digits(entry->number,
               NUMBER_LEN,
               strtoull(statement->stmt_name + strlen(STATEMENT_PREFIX), NULL, 10));
    put_digits(entry->parameters, DIGEST_LEN, parameters);
    put_digits(entry->rows, DIGEST_LEN, rows);
    return true;
}

/* The entry of that number, or else the first free one, or else the end. */
static int
find(const struct entry *wanted)
{
    int at = 0;

    while (at < N_ENTRIES && entries[at].number[0] != 0 &&
           memcmp(entries[at].number, wanted->number, NUMBER_LEN) != 0) {
        at++;
    }
    return at;
}

/* Moving an entry to the end changes many parameters. So an entry stays where it is if N_KEPT
 * other statements could not push it out. */
static void
keep(const struct entry *entry)
{
    const int n_used = find(&(const struct entry){0});
    int at = find(entry);

    if (at == N_ENTRIES || n_used - at > N_ENTRIES - N_KEPT) {
        const int gone = at % N_ENTRIES;

        at = n_used - 1;
        memmove(&entries[gone], &entries[gone + 1], (size_t)(at - gone) * ENTRY_LEN);
    }
    entries[at] = *entry;
}

/* PostgreSQL has no other way to a list of them than the function of its view. */
static List *
list_prepared(void)
{
    ReturnSetInfo result = {.type = T_ReturnSetInfo,
                            .econtext = CreateStandaloneExprContext(),
                            .allowedModes = SFRM_Materialize};
    List *statements = NIL;
    FmgrInfo function;
    LOCAL_FCINFO(call, 0);

    fmgr_info(F_PG_PREPARED_STATEMENT, &function);
    InitFunctionCallInfoData(*call, &function, 0, InvalidOid, NULL, (Node *)&result);
    (void)FunctionCallInvoke(call);
    TupleTableSlot *row = MakeSingleTupleTableSlot(result.setDesc, &TTSOpsMinimalTuple);

    while (tuplestore_gettupleslot(result.setResult, true, false, row)) {
        bool is_null;
        const char *name = TextDatumGetCString(slot_getattr(row, COLUMN_NAME, &is_null));

        statements = lappend(statements, FetchPreparedStatement(name, true));
    }
    ExecDropSingleTupleTableSlot(row);
    tuplestore_end(result.setResult);
    FreeExprContext(result.econtext, true);
    return statements;
}

/* The body is a count of 16 bits, and then the OIDs. */
static bool
has_parameters(const CachedPlanSource *source, const char *body, size_t len)
{
    bool is_same = len == sizeof(uint16) + (size_t)source->num_params * sizeof(Oid);

    for (int i = 0; is_same && i < source->num_params; i++) {
        const uint32 type = pg_hton32(source->param_types[i]);

        is_same = memcmp(body + sizeof(uint16) + (size_t)i * sizeof type, &type, sizeof type) == 0;
    }
    return is_same;
}

/* No hook names the statement of a Describe. After the reset, PgBouncer always parses it just
 * before; otherwise each statement with these parameters counts as described. */
void
described_note_statement(bool is_just_parsed, const char *body, size_t len)
{
    List *statements = IsTransactionState() ? list_prepared() : NIL;
    TimestampTz newest = 0;
    struct entry entry;

    for (int i = 0; is_just_parsed && i < list_length(statements); i++) {
        newest = Max(newest, ((PreparedStatement *)list_nth(statements, i))->prepare_time);
    }
    for (int i = 0; i < list_length(statements); i++) {
        const PreparedStatement *statement = list_nth(statements, i);

        if (statement->prepare_time >= newest && has_parameters(statement->plansource, body, len) &&
            entry_of(statement, &entry)) {
            keep(&entry);
        }
    }
}

/* asyncpg, JDBC and postgres.js prepare again by themselves if the error has this routine. */
static void
refuse(const char *what)
{
    if (errstart(ERROR, TEXTDOMAIN)) {
        (void)errcode(ERRCODE_FEATURE_NOT_SUPPORTED);
        (void)errmsg("cached plan must not change %s", what);
        errfinish(__FILE__, __LINE__, "RevalidateCachedQuery");
    }
}

void
described_check(const char *statement, bool are_rows_described)
{
    struct entry now;

    if (!entry_of(FetchPreparedStatement(statement, false), &now)) {
        return;
    }
    const int at = find(&now);
    const struct entry *told = at < N_ENTRIES && entries[at].number[0] != 0 ? &entries[at] : NULL;

    if (told == NULL || memcmp(told->parameters, NOT_TOLD, DIGEST_LEN) == 0) {
        memcpy(now.parameters, NOT_TOLD, DIGEST_LEN);
    }
    if (told != NULL && !are_rows_described && memcmp(told->rows, now.rows, DIGEST_LEN) != 0) {
        refuse("result type");
    }
    if (told != NULL && memcmp(told->parameters, now.parameters, DIGEST_LEN) != 0) {
        refuse("parameter types");
    }
    if (told != NULL || are_rows_described) {
        keep(&now);
    }
}

static char *
part_at(int part)
{
    return (char *)entries + (size_t)part * PART_LEN;
}

void
described_report(void (*put)(const char *name, const char *value))
{
    for (int i = 0; i < POOLED_DESCRIBED_PARTS; i++) {
        if (!has_reported || memcmp(reported[i], part_at(i), PART_LEN) != 0) {
            memcpy(reported[i], part_at(i), PART_LEN);
            put(psprintf(POOLED_DESCRIBED "%d", i), reported[i]);
        }
    }
    has_reported = true;
}

bool
described_take(const char *name, const char *value)
{
    if (strncmp(name, POOLED_DESCRIBED, strlen(POOLED_DESCRIBED)) != 0) {
        return false;
    }
    const unsigned long part = strtoul(name + strlen(POOLED_DESCRIBED), NULL, 10);
    const size_t len = strlen(value);

    if (part >= POOLED_DESCRIBED_PARTS || len > PART_LEN || len % ENTRY_LEN != 0 ||
        strspn(value, DIGITS NOT_TOLD) != len) {
        ereport(ERROR,
                (errcode(ERRCODE_INVALID_PARAMETER_VALUE),
                 errmsg("invalid value for parameter \"" POOLED_PREFIX "%s\"", name)));
    }
    memset(part_at((int)part), 0, PART_LEN);
    memcpy(part_at((int)part), value, len);
    return true;
}

void
described_forget(void)
{
    memset(entries, 0, sizeof entries);
}
