/*
 * changes.h - counts changes of roles and databases, for the pulse page.
 */
#ifndef HA_FENCE_CHANGES_H
#define HA_FENCE_CHANGES_H

void fence_init_changes(void);

#endif
