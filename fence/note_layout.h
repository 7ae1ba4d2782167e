/*
 * note_layout.h - notes: the messages of a server's own processes that its agent acts on.
 *
 * Clients choose much of PostgreSQL's log, and with some prefixes the beginning of a line. So
 * ha_fence, which knows the process that reports, repeats these messages in a pipe beside the pulse
 * page. A note is one line, written at once: a byte of enum note_kind, then a text. The agent
 * ignores a kind that it does not know, and the module drops a note that nobody can take.
 */
#ifndef HA_FENCE_NOTE_LAYOUT_H
#define HA_FENCE_NOTE_LAYOUT_H

#define NOTE_PIPE_SUFFIX ".notes"
#define NOTE_MAX 1024 /* with its line feed; less than PIPE_BUF */

enum note_kind {
    NOTE_LOADED = 'L',   /* the module is loaded; no client can have connected yet */
    NOTE_TLS_KEPT = 'T', /* a reload has left the TLS settings as they were */
    NOTE_RECEIVER = 'R', /* the message with which a WAL receiver ends */
    NOTE_FATAL = 'F',    /* the same of a process that the server cannot run without */
    NOTE_KILLED = 'K',   /* the postmaster says that a signal has ended a process */

    /* Logins without TLS. The text is the role's OID, a blank, and its name (refusal_escape()). */
    NOTE_CLEAR_TEXT = 'A', /* the role is exempt */
    NOTE_CLEAR_TEXT_REFUSED = 'X',

    /* Hints of damage. The text is the OID of the session's database, a blank, and the message. */
    NOTE_PAGE = 'P',        /* a page is invalid, or cannot be read */
    NOTE_PAGE_IN_USE = 'U', /* a file cannot be opened, or a page must not be empty */
    NOTE_PAGE_NEEDED = 'N', /* something points to a page beyond the end of its relation */
    NOTE_INDEX = 'I',       /* an index has an empty page */
    NOTE_CHECKSUM = 'C',    /* some page has a wrong checksum; a function may catch the error */
    NOTE_LOGIN = 'D',       /* a session cannot begin in its database */
};

#endif
