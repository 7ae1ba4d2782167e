#include "tools/hactl/app/dump_grants.h"

#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "base/memory.h"

/* Minor versions of the format 1.x. */
#define OLDEST 14
#define COMPRESSION_IS_BYTE_SINCE 15
#define RELKIND_SINCE 16
#define NEWEST 16

#define INT_BYTES 4 /* after a byte for the sign */
#define BLOCK_BYTES 65536

struct copy {
    FILE *from;
    FILE *to;
    const char *role;
    bool has_ended;
};

static void
copy_bytes(struct copy *c, void *bytes, size_t size)
{
    const size_t n = fread(bytes, 1, size, c->from);

    c->has_ended |= fwrite(bytes, 1, n, c->to) != size;
}

/* Every negative number is returned as -1. */
static int64_t
copy_int(struct copy *c)
{
    uint8_t b[1 + INT_BYTES] = {0};

    copy_bytes(c, b, sizeof b);
    return c->has_ended || b[0] != 0 ? -1 : b[1] | b[2] << 8 | b[3] << 16 | (int64_t)b[4] << 24;
}

/* Only names are quoted in these statements. */
static void
blank_grants(char *sql, const char *role)
{
    const size_t len = strlen(role);
    char *statement = sql;
    bool is_quoted = false;

    for (char *at = sql; *at != '\0'; at++) {
        is_quoted ^= *at == '"';
        if (*at != ';' || is_quoted) {
            continue;
        }
        if ((size_t)(at - statement) > len + 4 && strncmp(at - len - 4, " TO ", 4) == 0 &&
            strncmp(at - len, role, len) == 0) {
            memset(statement, ' ', (size_t)(at + 1 - statement));
        }
        statement = at + 1;
    }
}

/* Returns NULL for a null string; else to be freed. */
static char *
copy_string(struct copy *c, bool has_grants)
{
    const int64_t len = copy_int(c);

    if (len < 0) {
        return NULL;
    }
    char *text = NULL;
    size_t n = 0;

    /* In a damaged dump, the length is any number. So the text grows only with what is read. */
    for (size_t wanted = 0; text == NULL || (n == wanted && n < (size_t)len);) {
        wanted = (size_t)len - n > BLOCK_BYTES ? n + BLOCK_BYTES : (size_t)len;
        text = MUST(realloc(text, wanted + 1));
        n += fread(text + n, 1, wanted - n, c->from);
    }
    text[n] = '\0';
    if (has_grants) {
        blank_grants(text, c->role);
    }
    c->has_ended |= fwrite(text, 1, n, c->to) != (size_t)len;
    return text;
}

/* `kinds` has an i for each number, and an s for each string. */
static void
copy_fields(struct copy *c, const char *kinds)
{
    for (; *kinds != '\0'; kinds++) {
        if (*kinds == 'i') {
            (void)copy_int(c);
        } else {
            free(copy_string(c, false));
        }
    }
}

static void
copy_entry(struct copy *c, int minor, uint8_t offset_bytes)
{
    uint8_t offset[1 + UINT8_MAX];

    copy_fields(c, "iisss"); /* its ID, whether it has data, two OIDs, its tag */
    char *kind = copy_string(c, false);

    copy_fields(c, "i"); /* its section */
    free(copy_string(
        c, kind != NULL && (strcmp(kind, "ACL") == 0 || strcmp(kind, "DEFAULT ACL") == 0)));
    free(kind);
    /* DROP, COPY, schema, tablespace, access method, relkind, owner, and "with OIDs". */
    copy_fields(c, minor >= RELKIND_SINCE ? "sssssiss" : "sssssss");
    for (char *dependency; (dependency = copy_string(c, false)) != NULL;) {
        free(dependency);
    }
    copy_bytes(c, offset, 1 + (size_t)offset_bytes);
}

static void
copy_contents(struct copy *c)
{
    struct {
        char magic[5];
        uint8_t major, minor, revision, int_bytes, offset_bytes, format;
    } head = {0};
    uint8_t compression;

    copy_bytes(c, &head, sizeof head);
    if (memcmp(head.magic, "PGDMP", sizeof head.magic) != 0 || head.major != 1 ||
        head.minor < OLDEST || head.minor > NEWEST || head.int_bytes != INT_BYTES) {
        return;
    }
    if (head.minor >= COMPRESSION_IS_BYTE_SINCE) {
        copy_bytes(c, &compression, 1);
    } else {
        copy_fields(c, "i");
    }
    copy_fields(c, "iiiiiiisss"); /* the time, the database, and two versions */
    for (int64_t n = copy_int(c); n > 0 && !c->has_ended; n--) {
        copy_entry(c, head.minor, head.offset_bytes);
    }
}

bool
dump_grants_omit(FILE *from, FILE *to, const char *role)
{
    struct copy c = {.from = from, .to = to, .role = role};
    char block[BLOCK_BYTES];

    copy_contents(&c);
    while (!c.has_ended) {
        copy_bytes(&c, block, sizeof block);
    }
    return fflush(to) == 0 && ferror(to) == 0 && ferror(from) == 0;
}
