#include "fence/ha_fence/health/hints.h"

#include "miscadmin.h"

/* The first row that fits counts. */
static const struct {
    const char *file;
    const char *words; /* of the format, before it is translated; "" = any */
    int state;         /* 0 = any */
    enum note_kind kind;
} HINTS[] = {
    {"bufmgr.c", "", ERRCODE_DATA_CORRUPTED, NOTE_PAGE},
    {"bufpage.c", "page verification failed", 0, NOTE_CHECKSUM},
    {"md.c", "", ERRCODE_DATA_CORRUPTED, NOTE_PAGE_NEEDED},
    {"md.c", "(target block", 0, NOTE_PAGE_NEEDED},
    {"md.c", "could not read block", 0, NOTE_PAGE},
    {"md.c", "could not open file", 0, NOTE_PAGE_IN_USE},
    {"basebackup.c", "checksum verification failed in file", 0, NOTE_PAGE},
    {"basebackup.c", "could not open file", 0, NOTE_PAGE_IN_USE},
    {"nbtpage.c", "unexpected zero page", 0, NOTE_INDEX},
    {"gistutil.c", "unexpected zero page", 0, NOTE_INDEX},
    {"hashutil.c", "unexpected zero page", 0, NOTE_INDEX},
};

static bool
is_named(const char *name, const char *wanted)
{
    return name != NULL && strcmp(name, wanted) == 0;
}

/* CheckMyDatabase() refuses for privileges, limits and locales. */
static bool
ends_login(const ErrorData *report)
{
    return report->elevel == FATAL && IsInitProcessingMode() && OidIsValid(MyDatabaseId) &&
           !is_named(report->funcname, "CheckMyDatabase");
}

bool
fence_hint_of(const ErrorData *report, enum note_kind *kind)
{
    const int category = ERRCODE_TO_CATEGORY(report->sqlerrcode);
    const char *format = report->message_id != NULL ? report->message_id : "";

    if (report->elevel < LOG || category == ERRCODE_INSUFFICIENT_RESOURCES ||
        category == ERRCODE_OPERATOR_INTERVENTION) {
        return false;
    }
    for (size_t i = 0; i < lengthof(HINTS); i++) {
        if (is_named(report->filename, HINTS[i].file) && strstr(format, HINTS[i].words) != NULL &&
            (HINTS[i].state == 0 || HINTS[i].state == report->sqlerrcode)) {
            *kind = HINTS[i].kind;
            return true;
        }
    }
    *kind = NOTE_LOGIN;
    return ends_login(report);
}
