/*
 * err.h - error codes and the text that goes with one.
 *
 * Functions that can fail return int: 0, or one of the negative HA_E* codes
 * below. Where a person will want to know more, they take a `struct err`: the
 * leaf writes the text, each caller may prefix it, the edge prints it once.
 *
 * Memory: a struct err is plain data; nothing is allocated.
 */
#ifndef HA_BASE_ERR_H
#define HA_BASE_ERR_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/require.h"

/* code, text */
#define HA_ERR_LIST(X)                                                                             \
    X(HA_EINVAL, -1, "invalid argument or input")                                                  \
    X(HA_EIO, -2, "input/output error")                                                            \
    X(HA_ENOSPC, -3, "no space left on device")                                                    \
    X(HA_ECORRUPT, -4, "damaged data")                                                             \
    X(HA_ENOTFOUND, -5, "not found")                                                               \
    X(HA_EBUSY, -6, "busy")                                                                        \
    X(HA_ETIMEOUT, -7, "timed out")                                                                \
    X(HA_EREFUSED, -8, "refused")                                                                  \
    X(HA_ENOTLEADER, -9, "not the Raft leader")                                                    \
    X(HA_EUNKNOWN, -10, "outcome unknown")                                                         \
    X(HA_EUNREACHABLE, -11, "unreachable")                                                         \
    X(HA_EAUTH, -12, "authentication failed")                                                      \
    X(HA_ETOOBIG, -13, "too big")                                                                  \
    X(HA_EEXIST, -14, "exists already")                                                            \
    X(HA_ENOMEM, -15, "out of memory")                                                             \
    X(HA_EVERSION, -16, "unsupported version")                                                     \
    X(HA_ECANCELED, -17, "canceled")                                                               \
    X(HA_EFAILED, -18, "failed")

#define HA_ERR_ENUM(name, value, text) name = (value),
enum ha_error { HA_OK = 0, HA_ERR_LIST(HA_ERR_ENUM) };
#undef HA_ERR_ENUM

#define HA_ERR_TEXT_MAX 512

#define HA_ERR_PARTS_MAX 16

/* A piece of the text that a client needs by itself. The reason says what it is (reasons.def). */
struct err_part {
    uint16_t number; /* of the line or the option that is wrong */
    uint16_t at;     /* the cause, or the loss */
    uint16_t len;    /* 0 = the text had no room for it */
};

struct err {
    int code;                   /* HA_OK or an HA_E* */
    char text[HA_ERR_TEXT_MAX]; /* a sentence for a person, never a secret */
    uint8_t reason;             /* enum reason (reason.h); 0 = the code says all */
    uint16_t n_parts;           /* it also counts those that `parts` has no room for */
    struct err_part parts[HA_ERR_PARTS_MAX];
};

/* The constant text of a code; "unknown error" for one that is not in the list. */
const char *err_code_text(int code);

/* Sets code and text, returns `code`: `return err_set(...)` reads well. `err` may be NULL. */
int err_set(struct err *err, int code, const char *fmt, ...) HA_PRINTF(3, 4);

/* Puts "prefix: " before the text that is there; returns err->code. `err` may be NULL. */
int err_prefix(struct err *err, const char *fmt, ...) HA_PRINTF(2, 3);

/*
 * Adds "place: cause" to the faults of one input, which begin as a zeroed `err`. Places with one
 * cause share it, and when room is short only the place is added. Returns HA_EINVAL.
 */
int err_add(struct err *err, const char *cause, const char *place_fmt, ...) HA_PRINTF(3, 4);

/* Notes a part: `piece`, if the text has it. `err` may be NULL. */
void err_add_part(struct err *err, unsigned number, const char *piece);

/* False if there is no such part, or the text had no room for it. */
bool err_part_text(const struct err *err, size_t i, char out[HA_ERR_TEXT_MAX]);

#endif
