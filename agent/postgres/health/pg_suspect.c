#include "agent/postgres/health/pg_suspect.h"

#include <stdlib.h>
#include <string.h>

#include "agent/postgres/health/pg_page.h"

#define DIGITS "0123456789"
#define DEFAULT_TABLESPACE 1663
#define GLOBAL_TABLESPACE 1664
#define INDEX_BEGINS "index \""
#define INDEX_ENDS "\" contains unexpected zero page at block "

/* Each of these two moves `at` beyond what it has found. */
static bool
take_text(const char **at, const char *text)
{
    const bool is_there = strncmp(*at, text, strlen(text)) == 0;

    *at += is_there ? strlen(text) : 0;
    return is_there;
}

static bool
take_number(const char **at, uint32_t *out)
{
    const size_t len = strspn(*at, DIGITS);
    const unsigned long long value = strtoull(*at, NULL, 10);

    *at += len;
    *out = (uint32_t)value;
    return len > 0 && value <= UINT32_MAX;
}

static bool
take_path(const char **at, struct pg_suspect *s)
{
    s->database = 0;
    s->tablespace = GLOBAL_TABLESPACE;
    if (take_text(at, "global/")) {
        return take_number(at, &s->filenode);
    }
    s->tablespace = DEFAULT_TABLESPACE;
    if (take_text(at, "pg_tblspc/")) {
        if (!take_number(at, &s->tablespace) || !take_text(at, "/PG_")) {
            return false;
        }
        *at += strspn(*at, DIGITS "_");
    } else if (!take_text(at, "base")) {
        return false;
    }
    return take_text(at, "/") && take_number(at, &s->database) && take_text(at, "/") &&
           take_number(at, &s->filenode);
}

/* The first of a range "FIRST..LAST", or else the first number. A translation may put it on either
 * side of the path. */
static bool
find_block(const char *message, const char *path, const char *path_end, uint32_t *out)
{
    const char *at = strstr(message, "..");

    if (at != NULL) {
        while (at > message && strchr(DIGITS, at[-1]) != NULL) {
            at--;
        }
    } else {
        at = message + strcspn(message, DIGITS);
        at = at < path ? at : path_end + strcspn(path_end, DIGITS);
    }
    return take_number(&at, out);
}

static bool
parse_relation(const char *message, struct pg_suspect *s)
{
    const char *path = message;
    const char *end = path;
    uint32_t segment = 0;

    while (!take_path(&end, s)) {
        if (*path == '\0') {
            return false;
        }
        end = ++path;
    }
    if (*end == '_' || end - path >= PG_SUSPECT_NAME_MAX) {
        return false;
    }
    memcpy(s->name, path, (size_t)(end - path));
    if (take_text(&end, ".") && take_number(&end, &segment) &&
        segment > UINT32_MAX / PG_SEGMENT_PAGES) {
        return false;
    }
    if (!find_block(message, path, end, &s->block) && s->kind != NOTE_PAGE_IN_USE) {
        return false;
    }
    /* A base backup counts the blocks of each file. */
    s->block += s->block < PG_SEGMENT_PAGES ? segment * PG_SEGMENT_PAGES : 0;
    return true;
}

static bool
parse_index(const char *message, struct pg_suspect *s)
{
    const char *end = take_text(&message, INDEX_BEGINS) ? strstr(message, INDEX_ENDS) : NULL;

    if (end == NULL || end - message >= PG_SUSPECT_NAME_MAX) {
        return false;
    }
    memcpy(s->name, message, (size_t)(end - message));
    return take_text(&end, INDEX_ENDS) && take_number(&end, &s->block);
}

bool
pg_suspect_parse(const char *note, struct pg_suspect *out)
{
    const char *message = note + (note[0] != '\0');

    *out = (struct pg_suspect){.kind = note[0]};
    if (!take_number(&message, &out->database) || !take_text(&message, " ")) {
        return false;
    }
    switch (out->kind) {
    case NOTE_PAGE:
    case NOTE_PAGE_IN_USE:
    case NOTE_PAGE_NEEDED:
        return parse_relation(message, out);
    case NOTE_INDEX:
        return parse_index(message, out);
    case NOTE_LOGIN:
    case NOTE_CHECKSUM:
        return out->database != 0;
    default:
        return false;
    }
}

bool
pg_suspect_equals(const struct pg_suspect *a, const struct pg_suspect *b)
{
    return a->kind == b->kind && a->database == b->database && a->block == b->block &&
           strcmp(a->name, b->name) == 0;
}
