/*
 * pooling.h - keeps PgBouncer's pooling from giving a client a wrong answer.
 */
#ifndef HA_FENCE_POOLING_H
#define HA_FENCE_POOLING_H

void fence_init_pooling(void);

#endif
