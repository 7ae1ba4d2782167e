/*
 * session.h - the settings with which the programs that habackup starts log in.
 *
 * They get those of the agent's own sessions (agent/postgres/sql/pg_pins.h), so that no time-out or
 * library that is meant for clients breaks a backup or a drill.
 */
#ifndef HA_HABACKUP_SESSION_H
#define HA_HABACKUP_SESSION_H

/* For a superuser of a server of that major version. */
void session_pin(unsigned major);

/* The major version of those data; 0 = not known. */
unsigned session_major_of(const char *pgdata);

/* For any other role. */
void session_unpin(void);

#endif
