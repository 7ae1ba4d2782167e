#include "fence/ha_fence/gateway/kept_settings.h"

#include "postgres.h"

#include "common/hashfn.h"
#include "lib/stringinfo.h"
#include "utils/builtins.h"
#include "utils/guc.h"

#include "fence/pooled_state.h"

#define IS_SET '='  /* begins the parameter of any value, also of an empty one */
#define IS_LONG '+' /* then a digest of the pieces, so PgBouncer sets it whenever one changes */
#define ESCAPE '%'  /* then two hexadecimal digits */
/* PgBouncer compares values without case, and sends them in the last client's encoding. */
#define PLAIN "abcdefghijklmnopqrstuvwxyz0123456789_-$\", "
#define HINT                                                                                       \
    "Use SET LOCAL or ALTER ROLE ... SET, or connect to the gateway's port with session pooling."

#define FRAME_LEN (1 + 4 + (int)sizeof(POOLED_PREFIX POOLED_SETTING "99") + 1)
#define PIECE_LEN (POOLED_MESSAGE_MAX - FRAME_LEN)
#define VALUE_MAX (POOLED_SETTING_PIECES * PIECE_LEN)
#define HEAD POOLED_SETTING_PIECES

static const char *const NAMES[] = {POOLED_SETTINGS};

/* The parameters of one setting: its pieces, and then the HEAD. */
struct parameters {
    char of[HEAD + 1][PIECE_LEN + 1];
};

static struct parameters reported[lengthof(NAMES)];
static struct parameters taken[lengthof(NAMES)]; /* PgBouncer sets only those that differ */
static bool has_reported = false;

static const char *
encoded(const char *name)
{
    const char *value = GetConfigOptionByName(name, NULL, false);
    const char *usual = GetConfigOptionResetString(name);
    StringInfoData parameter;

    if (usual != NULL && strcmp(value, usual) == 0) {
        return "";
    }
    initStringInfo(&parameter);
    appendStringInfoChar(&parameter, IS_SET);
    for (const char *at = value; *at != 0; at++) {
        if (strchr(PLAIN, *at) != NULL) {
            appendStringInfoChar(&parameter, *at);
        } else {
            appendStringInfo(&parameter, "%c%02x", ESCAPE, (unsigned char)*at);
        }
    }
    return parameter.data;
}

/* The reason, or NULL if the parameter is kept. */
static const char *
why_lost(const char *parameter, bool is_tracked)
{
    if (parameter[0] != 0 && !is_tracked) {
        return "Keeping this setting needs PgBouncer 1.20 or later.";
    }
    return strlen(parameter) > (size_t)VALUE_MAX ? "The value is too long." : NULL;
}

static void
tell_loss(int level, const char *name, const char *why)
{
    ereport(
        level,
        (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
         errmsg("this gateway port cannot keep the setting \"%s\" after the end of the transaction",
                name),
         errdetail("%s", why),
         errhint(HINT)));
}

static struct parameters
cut(const char *whole)
{
    const size_t len = strlen(whole);
    struct parameters p = {0};

    if (len <= PIECE_LEN) {
        snprintf(p.of[HEAD], sizeof p.of[HEAD], "%s", whole);
        return p;
    }
    for (size_t at = 0; at < len; at += PIECE_LEN) {
        snprintf(p.of[at / PIECE_LEN], sizeof p.of[0], "%s", whole + at);
    }
    snprintf(p.of[HEAD],
             sizeof p.of[HEAD],
             "%c%llx",
             IS_LONG,
             (unsigned long long)hash_bytes_extended((const unsigned char *)whole, (int)len, 0));
    return p;
}

static const char *
joined(const struct parameters *p)
{
    StringInfoData whole;

    if (p->of[HEAD][0] != IS_LONG) {
        return p->of[HEAD];
    }
    initStringInfo(&whole);
    for (int piece = 0; piece < HEAD; piece++) {
        appendStringInfoString(&whole, p->of[piece]);
    }
    return whole.data;
}

static void
put_changes(size_t i, const struct parameters *now, void (*put)(const char *, const char *))
{
    for (int piece = 0; piece <= HEAD; piece++) {
        if (!has_reported || strcmp(now->of[piece], reported[i].of[piece]) != 0) {
            put(piece == HEAD ? psprintf(POOLED_SETTING "%zu", i)
                              : psprintf(POOLED_SETTING "%zu%d", i, piece),
                now->of[piece]);
        }
    }
    taken[i] = reported[i] = *now;
}

void
kept_settings_report(void (*put)(const char *name, const char *value))
{
    for (size_t i = 0; i < lengthof(NAMES); i++) {
        const char *parameter = encoded(NAMES[i]);
        const char *why = why_lost(parameter, put != NULL);

        if (why != NULL) {
            tell_loss(NOTICE, NAMES[i], why); /* a warning would also fill the server's log */
            parameter = "";
        }
        if (put != NULL) {
            const struct parameters now = cut(parameter);

            put_changes(i, &now, put);
        }
    }
    has_reported = true;
}

/* NULL stands for the default. */
static const char *
value_of(const char *parameter)
{
    StringInfoData value;

    if (parameter[0] != IS_SET) {
        return NULL;
    }
    initStringInfo(&value);
    for (const char *at = parameter + 1; *at != 0; at++) {
        char byte = *at;

        if (byte == ESCAPE) {
            (void)hex_decode(at + 1, 2, &byte); /* raises an error for a missing digit */
            at += 2;
        }
        appendStringInfoChar(&value, byte);
    }
    return value.data;
}

bool
kept_settings_take(const char *name, const char *value)
{
    if (strncmp(name, POOLED_SETTING, strlen(POOLED_SETTING)) != 0) {
        return false;
    }
    const char *digits = name + strlen(POOLED_SETTING);
    const size_t n_digits = strlen(digits);
    const size_t i = (size_t)(digits[0] - '0');
    const size_t piece = n_digits == 2 ? (size_t)(digits[1] - '0') : HEAD;

    if (i >= lengthof(NAMES) || (n_digits != 1 && piece >= HEAD) || strlen(value) > PIECE_LEN) {
        ereport(ERROR,
                (errcode(ERRCODE_INVALID_PARAMETER_VALUE),
                 errmsg("invalid value for parameter \"" POOLED_PREFIX "%s\"", name)));
    }
    snprintf(taken[i].of[piece], sizeof taken[i].of[piece], "%s", value);
    if (piece == HEAD) {
        const char *wanted = value_of(joined(&taken[i]));

        (void)set_config_option(
            NAMES[i], wanted, PGC_USERSET, PGC_S_SESSION, GUC_ACTION_SET, true, 0, false);
    }
    return true;
}

void
kept_settings_check(bool is_tracked)
{
    for (size_t i = 0; i < lengthof(NAMES); i++) {
        const char *why = why_lost(encoded(NAMES[i]), is_tracked);

        if (why != NULL) {
            tell_loss(ERROR, NAMES[i], why);
        }
    }
}
