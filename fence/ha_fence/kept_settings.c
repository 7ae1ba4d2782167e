#include "fence/ha_fence/kept_settings.h"

#include "postgres.h"

#include "lib/stringinfo.h"
#include "utils/builtins.h"
#include "utils/guc.h"

#include "fence/pooled_state.h"

#define IS_SET '=' /* begins the parameter of any value, also of an empty one */
#define ESCAPE '%' /* then two hexadecimal digits */
/* PgBouncer compares values without case, and sends them in the last client's encoding. */
#define PLAIN "abcdefghijklmnopqrstuvwxyz0123456789_-$\", "
#define HINT "Use SET LOCAL, ALTER ROLE ... SET, or the gateway's port for sessions."

static const char *const NAMES[] = {POOLED_SETTINGS};

static char reported[lengthof(NAMES)][POOLED_VALUE_MAX + 1];
static bool has_reported = false;

static const char *
parameter_of(const char *name)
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
        return "That needs PgBouncer 1.20.";
    }
    return strlen(parameter) > POOLED_VALUE_MAX ? "The value is too long." : NULL;
}

static void
tell_loss(int level, const char *name, const char *why)
{
    ereport(level,
            (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
             errmsg("this port of the gateway cannot keep \"%s\" beyond the transaction", name),
             errdetail("%s", why),
             errhint(HINT)));
}

void
kept_settings_report(void (*put)(const char *name, const char *value))
{
    for (size_t i = 0; i < lengthof(NAMES); i++) {
        const char *parameter = parameter_of(NAMES[i]);
        const char *why = why_lost(parameter, put != NULL);

        if (why != NULL) {
            tell_loss(NOTICE, NAMES[i], why); /* a warning would also fill the server's log */
            parameter = "";
        }
        if (put != NULL && (!has_reported || strcmp(parameter, reported[i]) != 0)) {
            strlcpy(reported[i], parameter, sizeof reported[i]);
            put(NAMES[i], parameter);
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
    for (size_t i = 0; i < lengthof(NAMES); i++) {
        if (strcmp(name, NAMES[i]) == 0) {
            (void)set_config_option(
                name, value_of(value), PGC_USERSET, PGC_S_SESSION, GUC_ACTION_SET, true, 0, false);
            return true;
        }
    }
    return false;
}

void
kept_settings_check(bool is_tracked)
{
    for (size_t i = 0; i < lengthof(NAMES); i++) {
        const char *why = why_lost(parameter_of(NAMES[i]), is_tracked);

        if (why != NULL) {
            tell_loss(ERROR, NAMES[i], why);
        }
    }
}
