#include "agent/postgres/server/pg_notes.h"

#include <stdio.h>
#include <string.h>

#include "agent/postgres/access/pg_clear_text.h"
#include "agent/postgres/access/pg_tls.h"
#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/common/pg_log.h"
#include "agent/postgres/common/pg_report.h"
#include "agent/postgres/health/pg_damage.h"
#include "agent/postgres/log/pg_record.h"
#include "agent/postgres/server/pg_pipe.h"
#include "base/text.h"
#include "fence/note_layout.h"

#define SHORT_RUN_MS 15000
#define SHORT_RUNS 2 /* in a row are no accident */

struct pg_notes {
    unsigned n_short_runs;
    bool is_open;
    struct pg_reader reader;
    /* Of the newest server. */
    bool has_module;
    uint64_t answered_ms; /* for the first time; 0 = not yet */
    char first_fatal[NOTE_MAX];
    char last_killed[NOTE_MAX];
};

static void
on_receiver_ended(struct postgres *pg, const char *message)
{
    const char *refusal = pg_record_stream_refusal(message);

    if (pg->postmaster.child == NULL || !pg->facts.is_in_recovery) {
        return;
    }
    if (refusal != NULL) {
        pg_report_stream_refusal(pg, refusal);
    } else if (!pg->facts.misses_wal && pg_record_says_wal_is_gone(message)) {
        pg_report_misses_wal(pg);
    }
}

static void
on_note(void *data, const char *line)
{
    struct postgres *pg = data;
    struct pg_notes *notes = pg->notes;
    const char *text = line + 1;

    switch (line[0]) {
    case NOTE_LOADED:
        notes->has_module = true;
        break;
    case NOTE_TLS_KEPT:
        pg_tls_on_failed_reload(pg);
        break;
    case NOTE_RECEIVER:
        on_receiver_ended(pg, text);
        break;
    case NOTE_FATAL:
        if (notes->first_fatal[0] == '\0') {
            (void)snprintf(notes->first_fatal, sizeof notes->first_fatal, "%s", text);
        }
        break;
    case NOTE_CLEAR_TEXT:
    case NOTE_CLEAR_TEXT_REFUSED:
        pg_clear_text_take_note(pg, line);
        break;
    case NOTE_KILLED:
        (void)snprintf(notes->last_killed, sizeof notes->last_killed, "%s", text);
        break;
    default:
        pg_damage_take_note(pg, line);
        break;
    }
}

void
pg_notes_why_ended(const struct postgres *pg, char *out, size_t size)
{
    const struct pg_notes *notes = pg->notes;

    if (!notes->has_module && pg->look.n == 0) {
        pg_log_tail(pg, out, size); /* a server loads the module before it listens */
    } else if (notes->first_fatal[0] != '\0') {
        (void)snprintf(out, size, "FATAL:  %s", notes->first_fatal);
    } else {
        (void)snprintf(
            out, size, "%s", notes->last_killed[0] != '\0' ? notes->last_killed : "see its log");
    }
}

static void
report_ending(struct postgres *pg, const char *why)
{
    struct pg_facts f;

    memcpy(&f, &pg->facts, sizeof f);
    memset(f.keeps_ending, 0, sizeof f.keeps_ending);
    (void)text_copy(f.keeps_ending, sizeof f.keeps_ending, why);
    text_make_printable(f.keeps_ending);
    pg_report_take(pg, &f);
    pg_report_tell(pg);
}

/* A start that fails is told as that, so the first of the row must have answered. */
void
pg_notes_on_end(struct postgres *pg)
{
    struct pg_notes *notes = pg->notes;

    if (notes->first_fatal[0] != '\0' && (notes->answered_ms != 0 || notes->n_short_runs != 0) &&
        ++notes->n_short_runs >= SHORT_RUNS) {
        report_ending(pg, notes->first_fatal);
    }
}

void
pg_notes_on_look(struct postgres *pg)
{
    struct pg_notes *notes = pg->notes;
    const uint64_t now = uv_now(pg->config.loop);

    if (notes->answered_ms == 0) {
        notes->answered_ms = now;
    }
    if (notes->n_short_runs != 0 && now - notes->answered_ms >= SHORT_RUN_MS) {
        notes->n_short_runs = 0;
        report_ending(pg, "");
    }
}

void
pg_notes_start(struct postgres *pg)
{
    pg->notes->answered_ms = 0;
    pg->notes->has_module = false;
    pg->notes->first_fatal[0] = '\0';
    pg->notes->last_killed[0] = '\0';
}

int
pg_notes_open(struct postgres *pg, struct err *err)
{
    const struct pg_reader_spec spec = {.data = pg, .on_line = on_note};
    char path[PG_PATH_MAX + sizeof NOTE_PIPE_SUFFIX];

    pg->notes = pg_parts_new_state(pg, sizeof *pg->notes);
    if (pg->config.pulse_path[0] == '\0') {
        return HA_OK;
    }
    (void)snprintf(path, sizeof path, "%s" NOTE_PIPE_SUFFIX, pg->config.pulse_path);
    const int rc = pg_pipe_open(pg, path, &spec, &pg->notes->reader, err);

    pg->notes->is_open = rc == HA_OK;
    return rc;
}

void
pg_notes_close(struct postgres *pg)
{
    if (pg->notes != NULL && pg->notes->is_open) {
        pg->notes->is_open = false;
        pg_pipe_close(pg, &pg->notes->reader);
    }
}
