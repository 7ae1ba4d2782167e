/*
 * copies.h - finds the passwords of pool_passwd that the servers would refuse.
 *
 * The probe's login fetches the roles' verifiers, so no login has to fail first. A role that is
 * unknown or locked has none, and counts as locked out on purpose.
 *
 * Clock: clock_ms().
 */
#ifndef HA_HAPOOL_COPIES_H
#define HA_HAPOOL_COPIES_H

#include <libpq-fe.h>
#include <stddef.h>

/* `question`, and a second statement if there are copies. The caller frees the text. */
char *copies_add_query(PGconn *conn, const char *question);

/* Takes the result of that statement. */
void copies_take(PGresult *take_result);

/* In each turn of the loop. Hashing is slow on purpose, so a turn compares only a few copies. */
void copies_compare(void);

/* The roles that the last complete comparison has found, with commas between them; or "". */
const char *copies_refused(void);

#endif
