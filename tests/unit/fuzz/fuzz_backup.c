/*
 * Goal:   nothing that a repository says ends habackup, and no record of backups ends an agent.
 * Method: the bytes are three texts with a ~ between them: pgBackRest's info, the paths of the
 *         archive, and a history file. The first is also each entry of the record.
 */
#include <stdlib.h>
#include <string.h>

#include "agent/api/backup/backup_pages.h"
#include "agent/core/backup/backup_step.h"
#include "tests/unit/fuzz/fuzz.h"
#include "tests/unit/fuzz/scratch.h"
#include "tools/habackup/catalog/catalog.h"

static void
read_repository(const char *info, const char *paths, const char *history)
{
    static struct catalog c;
    struct err err = {0};

    if (catalog_read_backups(&c, info, "", &err) == HA_OK && c.n_backups > 0) {
        catalog_read_segments(&c, &c.backups[0], paths);
        const struct catalog_backup *b =
            catalog_read_history(&c, c.newest_timeline, history, &err) == HA_OK
                ? catalog_choose(&c, CATALOG_LATEST)
                : NULL;

        REQUIRE(b == NULL || catalog_walk(&c, b, 0).n_segments <= c.n_segments,
                "no segment counts twice");
    }
    catalog_free(&c);
}

static void
read_record(const char *value)
{
    static const char *const NAMES[] = {
        "scheduled backups", "scheduled backups: job", "scheduled backups: backup"};
    static struct document doc;
    const struct api_view view = {.document = &doc, .wall_ms = 1800000000000};
    struct backup_problem problems[BACKUP_PROBLEMS_MAX];
    struct backup_record record;

    doc.len = 0;
    for (size_t i = 0; i < HA_COUNT_OF(NAMES); i++) {
        const struct document_entry entry = {DOCUMENT_TAG, DOCUMENT_SCOPE_ALL, NAMES[i], value};

        if (document_set(&doc, &entry, NULL) != HA_OK) {
            return;
        }
    }
    (void)backup_problems(&view, problems);
    backup_record_read(&doc, &record);
    backup_finish(&record, BACKUP_FAILED, "n", value, 1800000000);
    (void)backup_ask(&record, BACKUP_FULL, NULL);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    char *text = scratch_text(data, len);
    char *rest = text;
    const char *info = strsep(&rest, "~");
    const char *paths = strsep(&rest, "~");

    read_repository(info, paths == NULL ? "" : paths, rest == NULL ? "" : rest);
    read_record(info);
    free(text);
    return 0;
}
