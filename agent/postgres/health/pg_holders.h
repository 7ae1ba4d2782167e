/*
 * pg_holders.h - asks the server who holds back vacuum and WAL, and how old its databases are.
 */
#ifndef HA_POSTGRES_PG_HOLDERS_H
#define HA_POSTGRES_PG_HOLDERS_H

#include "agent/core/io/outlook.h"

struct pg_answer;

const char *pg_holders_question(bool is_primary);

/* Fills in the measurements of `out`, and none of its verdicts. */
void pg_holders_read(const struct pg_answer *answer, struct outlook_server *out);

#endif
