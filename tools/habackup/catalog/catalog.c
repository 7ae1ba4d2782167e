#include "tools/habackup/catalog/catalog.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/postgres/wal/pg_wal.h"
#include "base/memory.h"
#include "base/text.h"

#define SEGMENT_DIGITS 24
#define SEGMENT_BYTES_USUAL (16U << 20)
#define SEGMENT_BYTES_MIN (1U << 20)
#define SEGMENT_BYTES_MAX (1U << 30)
#define NAME_LETTERS "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz_-"
#define YEAR_3000_S 32503680000
#define STATUS_OTHER 99

static const json_t *
get(const json_t *object, const char *key, const char *inner)
{
    const json_t *value = json_object_get(object, key);

    return inner == NULL ? value : json_object_get(value, inner);
}

static const char *
text_of(const json_t *value)
{
    return json_is_string(value) ? json_string_value(value) : "";
}

/* Names become parts of paths and of command lines. */
static bool
copy_name(const char *text, char *out, size_t size)
{
    const size_t len = strlen(text);

    (void)snprintf(out, size, "%s", text);
    return len > 0 && len < size && strspn(text, NAME_LETTERS) == len;
}

/* The timeline and the two halves of the number in a segment's name. */
static bool
read_segment_name(const char *text, uint32_t parts[3])
{
    if (strspn(text, "0123456789ABCDEF") != SEGMENT_DIGITS) {
        return false;
    }
    for (size_t i = 0; i < 3; i++) {
        char digits[9] = "";

        memcpy(digits, text + 8 * i, 8);
        parts[i] = (uint32_t)strtoul(digits, NULL, 16);
    }
    return true;
}

/* The repository does not say it, but a position and the name of its segment do; else 0. */
static uint32_t
segment_bytes_of(uint64_t lsn, uint32_t number)
{
    if ((uint32_t)lsn / SEGMENT_BYTES_USUAL == number) {
        return SEGMENT_BYTES_USUAL;
    }
    for (uint32_t bytes = SEGMENT_BYTES_MIN; bytes <= SEGMENT_BYTES_MAX; bytes *= 2) {
        if ((uint32_t)lsn / bytes == number) {
            return bytes;
        }
    }
    return 0;
}

static const char *
archive_of(const json_t *stanza, const json_t *backup)
{
    const json_t *all = json_object_get(stanza, "archive");

    for (size_t i = 0; i < json_array_size(all); i++) {
        const json_t *one = json_array_get(all, i);

        if (json_equal(get(one, "database", NULL), get(backup, "database", NULL))) {
            return text_of(get(one, "id", NULL));
        }
    }
    return "";
}

static bool
is_encrypted(const json_t *stanza)
{
    return text_begins(text_of(get(stanza, "cipher", NULL)), "aes");
}

static bool
read_backup(const json_t *stanza, const json_t *o, struct catalog_backup *b)
{
    const json_t *info = json_object_get(o, "info");
    uint32_t first[3];

    if (!copy_name(text_of(get(o, "label", NULL)), b->label, sizeof b->label) ||
        !copy_name(text_of(get(o, "type", NULL)), b->type, sizeof b->type) ||
        !copy_name(archive_of(stanza, o), b->archive, sizeof b->archive) ||
        !pg_lsn_parse(text_of(get(o, "lsn", "start")), &b->start_lsn) ||
        !pg_lsn_parse(text_of(get(o, "lsn", "stop")), &b->stop_lsn) ||
        !read_segment_name(text_of(get(o, "archive", "start")), first)) {
        return false;
    }
    b->major = (unsigned)strtoul(b->archive, NULL, 10);
    b->timeline = first[0];
    b->segment_bytes = segment_bytes_of(b->start_lsn, first[2]);
    b->start_s = json_integer_value(get(o, "timestamp", "start"));
    b->stop_s = json_integer_value(get(o, "timestamp", "stop"));
    b->data_bytes = (uint64_t)json_integer_value(get(info, "size", NULL));
    b->stored_bytes = (uint64_t)json_integer_value(get(info, "repository", "delta"));
    b->has_blocks = get(o, "annotation", CATALOG_BLOCKS) != NULL;
    b->is_encrypted = is_encrypted(stanza);
    b->has_bad_pages = json_is_true(get(o, "error", NULL));
    return b->segment_bytes != 0 && b->start_lsn <= b->stop_lsn && b->start_s > 0 &&
           b->stop_s > 0 && b->start_s < YEAR_3000_S && b->stop_s < YEAR_3000_S;
}

/* A repository that cannot be read has one stanza with the reason. */
static int
check_status(struct catalog *c, const json_t *stanza, struct err *err)
{
    const json_t *repository = json_array_get(json_object_get(stanza, "repo"), 0);
    const char *why = text_of(get(repository, "status", "message"));

    c->status = (int)json_integer_value(get(stanza, "status", "code"));
    if (c->status == CATALOG_OK || c->status == CATALOG_NO_BACKUP) {
        return HA_OK;
    }
    c->cause = cause_of(why, is_encrypted(stanza));
    if (cause_explain(why, is_encrypted(stanza), err)) {
        return err->code;
    }
    return err_set(err,
                   HA_ENOTFOUND,
                   "the backup repository cannot be read, or has no backups of this cluster: %.*s",
                   (int)strcspn(why, "\n"),
                   why);
}

static const json_t *
find_stanza(struct catalog *c, const json_t *all, const char *cluster, struct err *err)
{
    char names[HA_ERR_TEXT_MAX / 2] = "";

    for (size_t i = 0; i < json_array_size(all); i++) {
        const json_t *one = json_array_get(all, i);
        const char *name = text_of(get(one, "name", NULL));
        const size_t len = strlen(names);

        if (cluster[0] == '\0' ? json_array_size(all) == 1 : strcmp(name, cluster) == 0) {
            return check_status(c, one, err) == HA_OK ? one : NULL;
        }
        (void)snprintf(names + len, sizeof names - len, " %.20s", name);
    }
    if (names[0] == '\0') {
        c->status = CATALOG_MISSING;
        (void)err_set(err,
                      HA_ENOTFOUND,
                      "the backup repository is empty, so there is nothing to restore. Check that "
                      "its location is correct");
    } else {
        (void)err_set(
            err,
            HA_ENOTFOUND,
            "choose the cluster to restore by setting HA_RESTORE_CLUSTER to one of these IDs:%s",
            names);
    }
    return NULL;
}

/* A system identifier may be beyond jansson's integers, so it becomes the text "system". The part
 * that an interrupted trial has left is no cluster's. */
json_t *
catalog_parse_info(const char *info)
{
    static const char KEY[] = "\"system-id\":";
    static const char AS_TEXT[] = "\"system\": \"";
    char *text = MUST(strdup(info));

    for (char *at = text; (at = strstr(at, KEY)) != NULL;) {
        const size_t n = strspn(at + strlen(KEY), "0123456789");

        at = mempcpy(at, AS_TEXT, strlen(AS_TEXT));
        memmove(at, at + 1, n);
        at[n] = '"';
    }
    /* After a wrong passphrase, the message has random bytes, which are not valid JSON. */
    for (char *at = text; *at != '\0'; at++) {
        if (*at < ' ' || *at > '~') {
            *at = ' ';
        }
    }
    json_t *all = json_loads(text, 0, NULL);

    free(text);
    for (size_t i = json_array_size(all); i-- > 0;) {
        if (text_begins(text_of(get(json_array_get(all, i), "name", NULL)), CATALOG_TRIAL)) {
            (void)json_array_remove(all, i);
        }
    }
    return all;
}

/* True if the stanza has one of the `systems`, or `is_own`. Its others are added to them then. */
static bool
join_systems(json_t *systems, const json_t *stanza, bool is_own)
{
    const json_t *db = json_object_get(stanza, "db");
    bool is_related = is_own;

    for (size_t i = 0; i < json_array_size(db); i++) {
        is_related |=
            get(systems, text_of(get(json_array_get(db, i), "system", NULL)), NULL) != NULL;
    }
    for (size_t i = 0; is_related && i < json_array_size(db); i++) {
        (void)json_object_set_new(
            systems, text_of(get(json_array_get(db, i), "system", NULL)), json_true());
    }
    return is_related;
}

size_t
catalog_relatives(const char *info, const char *cluster, struct catalog_name **out)
{
    json_t *all = catalog_parse_info(info);
    json_t *systems = json_object();
    size_t n = 0;

    *out = MUST(calloc(json_array_size(all) + 1, sizeof **out));
    for (size_t i = 0; i < json_array_size(all);) {
        const char *name = text_of(get(json_array_get(all, i), "name", NULL));
        const bool is_own = strcmp(name, cluster) == 0;

        if (join_systems(systems, json_array_get(all, i), is_own)) {
            n += !is_own && copy_name(name, (*out)[n].text, CATALOG_NAME_MAX);
            (void)json_array_remove(all, i);
            i = 0;
        } else {
            i++;
        }
    }
    json_decref(systems);
    json_decref(all);
    return n;
}

size_t
catalog_clusters(const char *info, struct catalog_name **out)
{
    json_t *all = catalog_parse_info(info);
    size_t n = 0;

    *out = MUST(calloc(json_array_size(all) + 1, sizeof **out));
    for (size_t i = 0; i < json_array_size(all); i++) {
        n += copy_name(
            text_of(get(json_array_get(all, i), "name", NULL)), (*out)[n].text, CATALOG_NAME_MAX);
    }
    json_decref(all);
    return n;
}

/* The name is printed, and deploy/hawser reads it as one word. */
static void
read_stack(const json_t *backup, struct catalog *c)
{
    const char *name = text_of(get(backup, "annotation", CATALOG_STACK));
    const size_t len = strspn(name, NAME_LETTERS ".");

    if (len > 0 && len < sizeof c->stack && name[len] == '\0') {
        memcpy(c->stack, name, len + 1);
    }
}

/* initdb puts the Unix time into the upper half of the system identifier. */
static int64_t
initdb_time_of(const json_t *system)
{
    return (int64_t)(strtoull(text_of(get(system, "system", NULL)), NULL, 10) >> 32);
}

int
catalog_read_backups(struct catalog *c, const char *info, const char *cluster, struct err *err)
{
    REQUIRE(err != NULL, "there is a place for the reason");
    c->status = STATUS_OTHER;
    json_t *all = catalog_parse_info(info);
    const json_t *stanza = json_is_array(all) ? find_stanza(c, all, cluster, err) : NULL;
    const json_t *backups = json_object_get(stanza, "backup");
    const json_t *systems = json_object_get(stanza, "db"); /* oldest first */
    const json_t *newest = json_array_get(systems, json_array_size(systems) - 1);
    int rc = stanza != NULL ? HA_OK : json_is_array(all) ? err->code : HA_ECORRUPT;

    c->major = (unsigned)strtoul(text_of(get(newest, "version", NULL)), NULL, 10);
    c->first_major =
        (unsigned)strtoul(text_of(get(json_array_get(systems, 0), "version", NULL)), NULL, 10);
    c->initdb_s = initdb_time_of(json_array_get(systems, 0));
    c->backups = MUST(calloc(json_array_size(backups) + 1, sizeof *c->backups));
    if (rc == HA_OK &&
        !copy_name(text_of(get(stanza, "name", NULL)), c->cluster, CATALOG_NAME_MAX)) {
        rc = HA_ECORRUPT;
    }
    for (size_t i = 0; rc == HA_OK && i < json_array_size(backups); i++) {
        /* One that somebody has made offline has no WAL, and is of no use here. */
        c->n_backups += read_backup(stanza, json_array_get(backups, i), &c->backups[c->n_backups]);
        read_stack(json_array_get(backups, i), c);
    }
    json_decref(all);
    return rc != HA_ECORRUPT
               ? rc
               : err_set(err,
                         rc,
                         "cannot parse the output of pgbackrest info, so the backups cannot be "
                         "listed. Use the pgBackRest version from Hawser's image or from Debian");
}

/* ---- the unencrypted part ---- */

static int
compare_backups(const void *left, const void *right)
{
    const struct catalog_backup *a = left;
    const struct catalog_backup *b = right;

    return a->stop_s < b->stop_s ? -1 : a->stop_s > b->stop_s;
}

void
catalog_add_plain_part(struct catalog *c, const struct catalog *plain)
{
    const size_t n = plain->n_backups;
    char first[CATALOG_NAME_MAX];

    c->has_plain_part = true;
    if (c->cluster[0] == '\0') {
        memcpy(c->cluster, plain->cluster, sizeof c->cluster);
        memcpy(c->stack, plain->stack, sizeof c->stack);
        c->major = plain->major;
        c->initdb_s = plain->initdb_s;
    }
    if (n > 0 && plain->backups[n - 1].major == c->first_major) {
        memcpy(c->shared_archive, plain->backups[n - 1].archive, sizeof c->shared_archive);
        (void)snprintf(first, sizeof first, "%u-1", c->first_major);
        for (size_t i = 0; i < c->n_backups; i++) {
            if (strcmp(c->backups[i].archive, first) == 0) {
                memcpy(c->backups[i].archive, c->shared_archive, sizeof c->shared_archive);
            }
        }
    }
    c->backups = MUST(realloc(c->backups, (c->n_backups + n + 1) * sizeof *c->backups));
    for (size_t i = 0; i < n; i++) {
        c->backups[c->n_backups] = plain->backups[i];
        c->backups[c->n_backups++].is_in_plain_part = true;
    }
    qsort(c->backups, c->n_backups, sizeof *c->backups, compare_backups);
}

bool
catalog_has_wal_in(const struct catalog *c, bool is_plain_part)
{
    bool has_wal = strcmp(c->archive, c->shared_archive) == 0;

    for (size_t i = 0; i < c->n_backups; i++) {
        has_wal |= c->backups[i].is_in_plain_part == is_plain_part &&
                   strcmp(c->backups[i].archive, c->archive) == 0;
    }
    return has_wal;
}

/* ---- the archive ---- */

static int
compare_segments(const void *left, const void *right)
{
    const struct catalog_segment *a = left;
    const struct catalog_segment *b = right;

    if (a->lsn != b->lsn) {
        return a->lsn < b->lsn ? -1 : 1;
    }
    return a->timeline < b->timeline ? -1 : a->timeline > b->timeline;
}

/* "DIRECTORY/SEGMENT-CHECKSUM.zst", but neither a partial segment nor an upload that was cut. */
static bool
read_path(const char *line, size_t len, uint32_t parts[3])
{
    const char *slash = memrchr(line, '/', len);

    return slash != NULL && read_segment_name(slash + 1, parts) &&
           slash[1 + SEGMENT_DIGITS] == '-' && memcmp(line + len - 4, ".tmp", 4) != 0;
}

void
catalog_read_segments(struct catalog *c, const struct catalog_backup *of, const char *paths)
{
    memcpy(c->archive, of->archive, sizeof c->archive);
    c->segment_bytes = of->segment_bytes;
    /* In the first segment of each 4 GB, position and name fit any size. */
    for (size_t i = 0; i < c->n_backups && c->segment_bytes == SEGMENT_BYTES_USUAL; i++) {
        if (strcmp(c->backups[i].archive, of->archive) == 0) {
            c->segment_bytes = c->backups[i].segment_bytes;
        }
    }
    c->newest_timeline = of->timeline;
    free(c->segments);
    c->n_segments = 0;
    c->segments = MUST(calloc(strlen(paths) / SEGMENT_DIGITS + 1, sizeof *c->segments));
    for (const char *line = paths; *line != '\0'; line += strspn(line, "\n")) {
        const size_t len = strcspn(line, "\n");
        uint32_t parts[3];

        if (read_path(line, len, parts) && parts[1] < UINT32_MAX &&
            parts[2] <= UINT32_MAX / c->segment_bytes) {
            c->segments[c->n_segments++] = (struct catalog_segment){
                parts[0], ((uint64_t)parts[1] << 32) + (uint64_t)parts[2] * c->segment_bytes};
            c->newest_timeline = parts[0] > c->newest_timeline ? parts[0] : c->newest_timeline;
        }
        line += len;
    }
    qsort(c->segments, c->n_segments, sizeof *c->segments, compare_segments);
}

int
catalog_read_history(struct catalog *c, uint32_t timeline, const char *text, struct err *err)
{
    char *rest = MUST(strdup(text));
    int rc = HA_OK;

    for (c->n_history = 0; rc == HA_OK && timeline != 0 && c->n_history < CATALOG_TIMELINES_MAX;) {
        struct pg_history h = {0};
        size_t len = 0;

        rc = rest[0] == '\0' ? HA_OK : pg_history_parse(rest, &h, err);
        c->history[c->n_history++] = (struct catalog_fork){timeline, h.fork_lsn};
        timeline = h.parent;
        rest[timeline != 0 && pg_history_before(rest, timeline, &len) ? len : 0] = '\0';
    }
    free(rest);
    return rc;
}

/* ---- questions ---- */

bool
catalog_is_ancestor(const struct catalog *c, const struct catalog_backup *backup)
{
    for (size_t i = 0; i < c->n_history && strcmp(backup->archive, c->archive) == 0; i++) {
        if (c->history[i].timeline == backup->timeline) {
            return i == 0 || backup->stop_lsn <= c->history[i - 1].lsn;
        }
    }
    return false;
}

static bool
is_before(const struct catalog_backup *b, struct catalog_target target)
{
    return b->stop_s < target.before_s && b->stop_lsn <= target.lsn;
}

const struct catalog_backup *
catalog_before(const struct catalog *c, struct catalog_target target)
{
    for (size_t i = c->n_backups; i-- > 0;) {
        if (is_before(&c->backups[i], target)) {
            return &c->backups[i];
        }
    }
    return NULL;
}

const struct catalog_backup *
catalog_first_of(const struct catalog *c, unsigned major)
{
    for (size_t i = 0; i < c->n_backups; i++) {
        if (c->backups[i].major >= major) {
            return &c->backups[i];
        }
    }
    return NULL;
}

const struct catalog_backup *
catalog_choose(const struct catalog *c, struct catalog_target target)
{
    for (size_t i = c->n_backups; i-- > 0;) {
        const struct catalog_backup *b = &c->backups[i];

        if (is_before(b, target) && !(target.needs_good_pages && b->has_bad_pages) &&
            catalog_is_ancestor(c, b)) {
            return b;
        }
    }
    return NULL;
}

/* The segment in which a timeline begins is the new timeline's: it has a copy of the start. */
static uint32_t
timeline_at(const struct catalog *c, uint64_t segment_lsn)
{
    for (size_t i = 0; i < c->n_history; i++) {
        if (c->history[i].lsn - c->history[i].lsn % c->segment_bytes <= segment_lsn) {
            return c->history[i].timeline;
        }
    }
    return 0;
}

const struct catalog_segment *
catalog_last_segment(const struct catalog *c, uint32_t timeline)
{
    for (size_t i = c->n_segments; i-- > 0;) {
        if (c->segments[i].timeline == timeline) {
            return &c->segments[i];
        }
    }
    return NULL;
}

void
catalog_name_before(const struct catalog *c, uint64_t end_lsn, char out[CATALOG_NAME_MAX])
{
    const uint64_t lsn = end_lsn - c->segment_bytes;

    catalog_segment_name(c, timeline_at(c, lsn), lsn, out);
}

bool
catalog_is_in_history(const struct catalog *c, const struct catalog_segment *segment)
{
    return segment->timeline == timeline_at(c, segment->lsn);
}

void
catalog_segment_name(const struct catalog *c,
                     uint32_t timeline,
                     uint64_t lsn,
                     char out[CATALOG_NAME_MAX])
{
    (void)snprintf(out,
                   CATALOG_NAME_MAX,
                   "%08X%08X%08X",
                   (unsigned)timeline,
                   (unsigned)(lsn >> 32),
                   (unsigned)((uint32_t)lsn / c->segment_bytes));
}

struct catalog_walk
catalog_walk(const struct catalog *c, const struct catalog_backup *from, uint64_t until_lsn)
{
    struct catalog_walk walk = {.end_lsn = from->start_lsn - from->start_lsn % c->segment_bytes};

    for (size_t i = 0; i < c->n_segments && !walk.has_hole; i++) {
        const struct catalog_segment *s = &c->segments[i];

        if (s->lsn < walk.end_lsn || !catalog_is_in_history(c, s)) {
            continue;
        }
        walk.has_hole = s->lsn > walk.end_lsn;
        if (!walk.has_hole) {
            walk.n_segments++;
            walk.end_lsn += c->segment_bytes;
        }
    }
    walk.has_hole = walk.has_hole || walk.end_lsn < from->stop_lsn ||
                    walk.end_lsn < until_lsn - until_lsn % c->segment_bytes;
    catalog_segment_name(c, timeline_at(c, walk.end_lsn), walk.end_lsn, walk.missing);
    return walk;
}

void
catalog_free(struct catalog *c)
{
    free(c->backups);
    free(c->segments);
    memset(c, 0, sizeof *c);
}
