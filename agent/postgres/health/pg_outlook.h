/*
 * pg_outlook.h - keeps this member's outlook up to date: when disks and server are measured.
 *
 * That is once a minute at rest, and every ten seconds under writes or while a warning stands.
 */
#ifndef HA_POSTGRES_PG_OUTLOOK_H
#define HA_POSTGRES_PG_OUTLOOK_H

struct err;
struct outlook;
struct postgres;

void pg_outlook_open(struct postgres *pg);
void pg_outlook_start(struct postgres *pg);
void pg_outlook_stop(struct postgres *pg);
void pg_outlook_close(struct postgres *pg);

/* The data are replaced, or become those of a standby. */
void pg_outlook_forget_server(struct postgres *pg);

/* Borrowed from `pg`. */
const struct outlook *pg_outlook_get(const struct postgres *pg);

#endif
