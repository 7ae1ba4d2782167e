#include "base/reason.h"

#include <stdarg.h>
#include <string.h>

#include "base/command_name.h"
#include "base/text.h"

static const char *const CODES[REASON_COUNT] = {
    [REASON_NONE] = "",
#define REASON(name, code, meaning) [name] = (code),
#include "base/reasons.def"
#undef REASON
};

const char *
reason_code(enum reason reason)
{
    REQUIRE(reason < REASON_COUNT, "a reason is a row of reasons.def");
    return CODES[reason];
}

enum reason
reason_from_code(const char *code)
{
    unsigned reason = REASON_COUNT - 1;

    while (reason != REASON_NONE && strcmp(CODES[reason], code) != 0) {
        reason--;
    }
    return (enum reason)reason;
}

enum reason
reason_of(const struct err *err)
{
    if (err->code == HA_OK) {
        return REASON_NONE;
    }
    if (err->reason != REASON_NONE) {
        return (enum reason)err->reason;
    }
    switch (err->code) {
    case HA_EINVAL:
        return REASON_INVALID;
    case HA_EAUTH:
        return REASON_UNAUTHENTICATED;
    case HA_EREFUSED:
    case HA_EEXIST:
        return REASON_REFUSED;
    case HA_EBUSY:
    case HA_EUNREACHABLE:
        return REASON_BUSY;
    case HA_ENOTLEADER:
        return REASON_NOT_RAFT_LEADER;
    case HA_EUNKNOWN:
    case HA_ETIMEOUT:
        return REASON_OUTCOME_UNKNOWN;
    case HA_ECANCELED:
        return REASON_CANCELED;
    default:
        return REASON_FAILED;
    }
}

int
reason_set(struct err *err, int code, enum reason reason, const char *fmt, ...)
{
    if (err != NULL) {
        va_list args;

        err->code = code;
        err->reason = (uint8_t)reason;
        err->n_parts = 0;
        va_start(args, fmt);
        text_vformat(err->text, sizeof err->text, named_format(fmt), args);
        va_end(args);
    }
    return code;
}
