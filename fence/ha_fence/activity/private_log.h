/*
 * private_log.h - keeps the texts of statements out of the server's log.
 *
 * Many drivers write the values into the text. So a line about a slow statement or a lock wait has
 * the role and the query ID instead, and an error has no statement. Each of the three kinds is
 * logged as by PostgreSQL itself once the owner has set its parameter.
 */
#ifndef HA_FENCE_PRIVATE_LOG_H
#define HA_FENCE_PRIVATE_LOG_H

void fence_init_private_log(void);

#endif
