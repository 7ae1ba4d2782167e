/*
 * reason.h - the stable code of a refusal, as SQLSTATE is PostgreSQL's. reasons.def has the table.
 *
 * Programs decide by the reason, and only people read the sentence beside it.
 */
#ifndef HA_BASE_REASON_H
#define HA_BASE_REASON_H

#include "base/err.h"

enum reason {
    REASON_NONE = 0,
#define REASON(name, code, meaning) name,
#include "base/reasons.def"
#undef REASON
    REASON_COUNT,
};

/* What clients see; "" for REASON_NONE. */
const char *reason_code(enum reason reason);

/* REASON_NONE for a code that this version does not know. */
enum reason reason_from_code(const char *code);

/* The reason that `err` names, or else the general one of its error code. */
enum reason reason_of(const struct err *err);

/* err_set() with a reason. */
int reason_set(struct err *err, int code, enum reason reason, const char *fmt, ...) HA_PRINTF(4, 5);

/* The same with HA_EREFUSED: the same request would be refused again. */
#define reason_refuse(err, ...) reason_set((err), HA_EREFUSED, __VA_ARGS__)

#endif
