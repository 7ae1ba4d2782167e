/*
 * clear_text.h - the roles that have tried to log in to this member's PostgreSQL without TLS.
 *
 * They are only reported. No rule acts on them.
 */
#ifndef HA_CORE_CLEAR_TEXT_H
#define HA_CORE_CLEAR_TEXT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define CLEAR_TEXT_ROLES_MAX 16

struct clear_text_role {
    uint32_t oid;
    bool is_refused; /* otherwise it is exempt, and has logged in */
    uint64_t seen_ms;
    char name[128]; /* printable ASCII */
};

struct clear_text_roles {
    size_t n;
    struct clear_text_role at[CLEAR_TEXT_ROLES_MAX];
};

#endif
