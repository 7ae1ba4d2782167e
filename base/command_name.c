#include "base/command_name.h"

#include <stdbool.h>
#include <string.h>

#include "base/text.h"

#define HACTL "hactl"
#define SCRIPT "deploy/hawser"
#define LOWER "abcdefghijklmnopqrstuvwxyz"
#define ENTRIES_MAX 2048

static char name[COMMAND_NAME_MAX]; /* "" = hactl */
static bool is_script;

/* An entry is the character that the name has doubled, then the literal, then the result. Worker
 * threads also write messages. If two of them add the same literal, one entry is never found. */
static char pool[512 * 1024];
static size_t pool_used;
static const char *_Atomic entries[ENTRIES_MAX];
static _Atomic size_t n_entries;

void
command_name_set(const char *text)
{
    for (size_t i = 0; i < n_entries && i < ENTRIES_MAX; i++) {
        entries[i] = NULL;
    }
    n_entries = 0;
    pool_used = 0;
    (void)text_copy(name, sizeof name, text != NULL && strlen(text) < sizeof name ? text : "");
    is_script = strstr(name, "hawser") != NULL && strstr(name, HACTL) == NULL;
}

const char *
command_name(void)
{
    return name[0] != '\0' ? name : HACTL;
}

static bool
is_one_of(char c, const char *set)
{
    return c != '\0' && strchr(set, c) != NULL;
}

static bool
begins_command(const char *at, const char *program)
{
    const size_t len = strlen(program);

    return text_begins(at, program) && at[len] == ' ' && is_one_of(at[len + 1], LOWER "-%");
}

/* Returns what replaces the `*len` bytes at `at`, or NULL. "The hactl" means the program itself. */
static const char *
replacement(const char *literal, const char *at, size_t *len)
{
    const bool follows_value = at - literal >= 2 && text_begins(at - 2, "%s");

    if ((at > literal && is_one_of(at[-1], LOWER "/._-") && !follows_value) ||
        (at - literal >= 4 && text_begins(at - 4, "the") && at[-1] == ' ')) {
        return NULL;
    }
    if (is_script && begins_command(at, SCRIPT)) {
        *len = strlen(SCRIPT);
        return name;
    }
    *len = strlen(HACTL);
    if (is_script && text_begins(at, HACTL ":")) {
        return "hawser";
    }
    return begins_command(at, HACTL) ? name : NULL;
}

static void
put(char *out, size_t *size, char c)
{
    if (out != NULL) {
        out[*size] = c;
    }
    (*size)++;
}

/* Returns the size of the result with its NUL. With NULL for `out`, it only measures. */
static size_t
write_named(const char *literal, char doubled, char *out)
{
    size_t size = 0;

    for (const char *at = literal; *at != '\0';) {
        size_t len = 0;
        const char *instead = replacement(literal, at, &len);

        if (instead == NULL) {
            put(out, &size, *at++);
            continue;
        }
        for (at += len; *instead != '\0'; instead++) {
            put(out, &size, *instead);
            if (*instead == doubled) {
                put(out, &size, doubled);
            }
        }
    }
    put(out, &size, '\0');
    return size;
}

static const char *
look_up(const char *literal, char doubled)
{
    if (name[0] == '\0' || (strstr(literal, HACTL) == NULL && strstr(literal, SCRIPT) == NULL)) {
        return literal;
    }
    const size_t key_size = 1 + strlen(literal) + 1;

    for (size_t i = 0; i < n_entries && i < ENTRIES_MAX; i++) {
        const char *entry = entries[i];

        if (entry != NULL && entry[0] == doubled && strcmp(entry + 1, literal) == 0) {
            return entry + key_size;
        }
    }
    const size_t size = key_size + write_named(literal, doubled, NULL);
    const size_t end = __atomic_add_fetch(&pool_used, size, __ATOMIC_SEQ_CST);
    const size_t slot = n_entries++;

    if (end > sizeof pool || slot >= ENTRIES_MAX) {
        return literal;
    }
    char *entry = pool + end - size;

    entry[0] = doubled;
    (void)text_copy(entry + 1, key_size - 1, literal);
    (void)write_named(literal, doubled, entry + key_size);
    entries[slot] = entry;
    return entry + key_size;
}

const char *
named_text(const char *literal)
{
    return look_up(literal, '\0');
}

const char *
named_format(const char *literal)
{
    return look_up(literal, '%');
}

const char *
named_sql(const char *literal)
{
    return look_up(literal, '\'');
}
