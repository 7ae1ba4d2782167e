/* What the files of the log ask of it, and how it ends: nothing here touches the disk. */
#include <stdio.h>

#include "base/level.h"
#include "store/disk/log_internal.h"

uint64_t
log_first_index(const struct log *log)
{
    return log->marks.first_index;
}

uint64_t
log_last_index(const struct log *log)
{
    return log->marks.first_index + log->marks.n - 1;
}

uint64_t
log_term_of(const struct log *log, uint64_t index)
{
    REQUIRE(index >= log_first_index(log) && index <= log_last_index(log), "the entry is there");
    return log->marks.at[index - log->marks.first_index].term;
}

uint64_t
log_last_term(const struct log *log)
{
    return log->marks.n > 0 ? log->marks.at[log->marks.n - 1].term : log->marks.term_before;
}

void
log_set_level(struct log *log, uint8_t level)
{
    REQUIRE(level_is_spoken(level), "a start reads this form");
    if (level > atomic_load(&log->level)) {
        atomic_store(&log->level, level);
    }
}

bool
log_is_pristine(const struct log *log)
{
    return atomic_load(&log->vote_term) == 0 && !log->has_snapshot && log->marks.n == 0;
}

int
log_check_usable(const struct log *log, struct err *err)
{
    if (log->is_broken) {
        return err_set(err,
                       HA_ECORRUPT,
                       "%s: unusable until a restart, since: %s",
                       log->path,
                       log->why_broken);
    }
    return HA_OK;
}

int
log_break(struct log *log, int rc, const struct err *why)
{
    REQUIRE(rc != HA_OK, "only a failure makes a log unusable");
    if (!log->is_broken) {
        log->is_broken = true;
        (void)snprintf(log->why_broken,
                       sizeof log->why_broken,
                       "%.*s",
                       (int)sizeof log->why_broken - 1,
                       why != NULL ? why->text : err_code_text(rc));
    }
    return rc;
}

bool
log_is_superseded(const struct log *log)
{
    if (!log->has_snapshot) {
        return false;
    }
    if (log_last_index(log) < log->snapshot_index) {
        return true;
    }
    return log->snapshot_index >= log_first_index(log) &&
           log_term_of(log, log->snapshot_index) != log->snapshot_term;
}
