/*
 * intent.h - what the next message of an idle client is, as far as it matters for who gets it.
 *
 * The module is pure. It reads the first words of a simple query, and never a whole statement.
 */
#ifndef HA_HAPOOL_PGPOOL_INTENT_H
#define HA_HAPOOL_PGPOOL_INTENT_H

#include <stddef.h>
#include <stdint.h>

#define INTENT_BYTES_MAX 8192 /* so many bytes of a message always decide */

/* The health check's query. The copying loop replaces the word by one of the same length, so the
 * server's answer shows which way the query took. */
#define PROBE_PARSED "parsed"
#define PROBE_COPIED "copied"
#define PROBE_QUERY(word) "SELECT '" word "' AS hawser_health"

enum intent {
    INTENT_INCOMPLETE = 0, /* more bytes are needed */
    INTENT_TERMINATE,
    INTENT_PGPOOL_COMMAND, /* such as SHOW pool_nodes, alone in its message */
    INTENT_PROBE,
    INTENT_SIMPLE_QUERY, /* which Pgpool may balance */
    INTENT_OTHER,        /* for the session's one server; also whatever is malformed */
};

enum intent intent_of(const uint8_t *bytes, size_t n);

#endif
