/*
 * catalog_entry.h - the declaration of one role or database, as the document has it.
 *
 * The value of an entry is a list of options with blanks between: `login`, `owner=app`. A value
 * with a blank or a quote is written in double quotes, with its quotes doubled.
 * docs/guide/roles.md
 *
 * Pure. Memory: plain data.
 */
#ifndef HA_POSTGRES_CATALOG_ENTRY_H
#define HA_POSTGRES_CATALOG_ENTRY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "store/document/document.h"

#define CATALOG_NAME_MAX 64 /* PostgreSQL's limit, with the NUL */
#define CATALOG_OPTIONS_MAX 64

enum catalog_key {
    CATALOG_LOGIN = 0,
    CATALOG_SUPERUSER,
    CATALOG_CREATEDB,
    CATALOG_CREATEROLE,
    CATALOG_REPLICATION,
    CATALOG_BYPASSRLS,
    CATALOG_INHERIT,
    CATALOG_MEMBER_OF,
    CATALOG_PASSWORD_FILE,
    CATALOG_VERIFIER,
    CATALOG_CONNECTION_LIMIT,
    CATALOG_OWNER,
    CATALOG_ENCODING,
    CATALOG_LOCALE,
    CATALOG_EXTENSION,
    CATALOG_EXTENSION_SCHEMA,
    CATALOG_KEY_COUNT,
};

#define CATALOG_ATTRIBUTE_COUNT (CATALOG_INHERIT + 1) /* the keys without a value come first */

struct catalog_entry {
    uint8_t section; /* DOCUMENT_ROLE or DOCUMENT_DATABASE */
    char name[CATALOG_NAME_MAX];
    size_t n;
    struct {
        uint8_t key; /* enum catalog_key */
        uint16_t at; /* of its value in `values` */
    } options[CATALOG_OPTIONS_MAX];
    char values[DOCUMENT_VALUE_MAX];
};

/* The roles that the environment names. */
struct catalog_own_roles {
    const char *superuser;
    const char *replication;
};

/* HA_EINVAL with a text that names the option and what is allowed, and never shows a value. */
int catalog_entry_read(const struct document_entry *from,
                       struct catalog_own_roles own,
                       struct catalog_entry *out,
                       struct err *err) HA_MUST_CHECK;

/* The `nth` value of a key, from 0, or NULL. That of an attribute is the option: `nologin`. */
const char *catalog_entry_get(const struct catalog_entry *entry, enum catalog_key key, size_t nth);

#endif
