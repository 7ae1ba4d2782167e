/*
 * pg_ask.h - a look at the server over SQL, where no pulse page tells.
 *
 * That is: no module is loaded, or it has written nothing. What is answered has the form of a beat.
 */
#ifndef HA_POSTGRES_PG_ASK_H
#define HA_POSTGRES_PG_ASK_H

struct pg_answer;
struct pulse;

/* One statement, with one row. */
const char *pg_ask_question(void);

/* All fields but those of the module: beats, times, processes, canary. The names are cut where they
 * are longer. */
void pg_ask_read(const struct pg_answer *answer, struct pulse *out);

#endif
