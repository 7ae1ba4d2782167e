/*
 * try.h - for slow work that reads in the order in which it happens.
 */
#ifndef HA_BASE_TRY_H
#define HA_BASE_TRY_H

#include "base/err.h"

/* Returns the code of a call that fails. */
#define TRY(call)                                                                                  \
    do {                                                                                           \
        const int try_rc = (call);                                                                 \
        if (try_rc != HA_OK) {                                                                     \
            return try_rc;                                                                         \
        }                                                                                          \
    } while (0)

#endif
