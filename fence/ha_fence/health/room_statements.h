/*
 * room_statements.h - follows statements and transactions for the reserve.
 */
#ifndef HA_FENCE_ROOM_STATEMENTS_H
#define HA_FENCE_ROOM_STATEMENTS_H

void fence_init_room_statements(void);

#endif
