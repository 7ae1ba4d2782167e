#include "fence/ha_fence/health/notes.h"

#include "fence/ha_fence/health/hints.h"
#include "postgres.h"

#include <fcntl.h>
#include <unistd.h>

#include "miscadmin.h"

#include "fence/ha_fence/ha_fence.h"

static emit_log_hook_type prev_emit_log = NULL;

/* The pipe is open only for a moment, so no session inherits it. A message's further lines are
 * libpq's advice. */
void
fence_send_note(enum note_kind kind, const char *text)
{
    const int saved_errno = errno;
    const int text_len = (int)Min(strcspn(text, "\n"), NOTE_MAX - 3);
    char path[MAXPGPATH + sizeof NOTE_PIPE_SUFFIX];
    char note[NOTE_MAX];
    int fd;

    if (fence_pulse_file[0] == '\0') {
        return;
    }
    snprintf(note, sizeof note, "%c%.*s\n", (char)kind, text_len, text);
    snprintf(path, sizeof path, "%s" NOTE_PIPE_SUFFIX, fence_pulse_file);
    fd = open(path, O_WRONLY | O_NOFOLLOW | O_CLOEXEC | O_NONBLOCK);
    if (fd >= 0) {
        (void)!write(fd, note, strlen(note));
        (void)close(fd);
    }
    errno = saved_errno;
}

/* None of these runs a user's code, as autovacuum and background workers do. */
static bool
is_vital_process(void)
{
    return !IsUnderPostmaster || MyBackendType == B_STARTUP || MyBackendType == B_CHECKPOINTER ||
           MyBackendType == B_BG_WRITER || MyBackendType == B_WAL_WRITER;
}

/* message_id is the format, before it is translated and filled in. */
static bool
postmaster_says(const ErrorData *report, const char *format)
{
    return !IsUnderPostmaster && report->message_id != NULL &&
           strcmp(report->message_id, format) == 0;
}

/* DETAIL and CONTEXT are left out, because they quote statements and WAL records. */
static void
note_report(ErrorData *report)
{
    const char *message = report->message != NULL ? report->message : "";
    enum note_kind hint;

    if (report->elevel >= FATAL && MyBackendType == B_WAL_RECEIVER) {
        fence_send_note(NOTE_RECEIVER, message);
    } else if (report->elevel >= FATAL && is_vital_process()) {
        fence_send_note(NOTE_FATAL, message);
    } else if (postmaster_says(report, "SSL configuration was not reloaded")) {
        fence_send_note(NOTE_TLS_KEPT, "");
    } else if (postmaster_says(report, "%s (PID %d) was terminated by signal %d: %s")) {
        fence_send_note(NOTE_KILLED, message);
    }
    if (fence_hint_of(report, &hint)) {
        char text[NOTE_MAX];

        snprintf(text, sizeof text, "%u %s", MyDatabaseId, message);
        fence_send_note(hint, text);
    }
    if (prev_emit_log != NULL) {
        prev_emit_log(report);
    }
}

void
fence_init_notes(void)
{
    if (fence_pulse_file[0] != '\0') {
        prev_emit_log = emit_log_hook;
        emit_log_hook = note_report;
        fence_send_note(NOTE_LOADED, "");
    }
}
