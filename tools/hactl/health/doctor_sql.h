/*
 * doctor_sql.h - what hactl doctor asks of the primary's PostgreSQL.
 */
#ifndef HA_TOOLS_HACTL_DOCTOR_SQL_H
#define HA_TOOLS_HACTL_DOCTOR_SQL_H

/* Statements to be run as one text. Each row of the result is a verdict, a topic and a sentence. */
extern const char DOCTOR_SQL[];

#endif
