/*
 * pooling.h - keeps PgBouncer's pooling from giving a client a wrong answer.
 */
#ifndef HA_FENCE_POOLING_H
#define HA_FENCE_POOLING_H

#include <stdbool.h>

void fence_init_pooling(void);

/* PgBouncer takes this connection back from its client after each transaction. */
bool fence_is_lent_by_transaction(void);

#endif
