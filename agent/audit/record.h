/*
 * record.h - one record of the audit: who, what, when, and what came of it.
 *
 * On disk and over HTTP it is one line of JSON, in printable ASCII. docs/guide/security.md
 */
#ifndef HA_AUDIT_RECORD_H
#define HA_AUDIT_RECORD_H

#include <stddef.h>
#include <stdint.h>

#define AUDIT_LINE_MAX 1600 /* of a record whose every character needs an escape */

/* Texts that are empty are left out. */
struct audit_record {
    uint64_t number;  /* counts up on each node, also across restarts */
    uint64_t answers; /* the number of the request whose outcome this is, or 0 */
    uint64_t wall_ms;
    const char *kind; /* a constant word */
    const char *who;  /* a constant word: a role, "stranger", "signal" or "agent" */
    char key[17];
    char certificate[65];
    char address[48];
    char what[320];
    char outcome[240];
};

struct json_t;

/* Members of a line: a text in printable ASCII, unless it is empty; and "time", in UTC. */
void audit_put_text(struct json_t *object, const char *key, const char *text);
void audit_put_time(struct json_t *object, uint64_t wall_ms);

/* Sets `what`. A body of JSON loses its padding, which could push the rest out of sight. */
void audit_record_set_request(struct audit_record *record,
                              const char *method,
                              const char *path,
                              const char *body);

/* The line, without its end, from malloc(). */
char *audit_record_encode(const struct audit_record *record);

/* The number of the record in a line from a file; 0 when the line is damaged. */
uint64_t audit_record_number(const char *line, size_t len);

#endif
