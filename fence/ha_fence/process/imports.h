/*
 * imports.h - the table through which the server calls libc and other libraries.
 *
 * A change affects the server's own code in this process and in its later children, and no library.
 */
#ifndef HA_FENCE_IMPORTS_H
#define HA_FENCE_IMPORTS_H

#include <stdbool.h>

/* NULL if the server does not call that function through the table. */
void **fence_import_find(const char *name);

/* False for NULL, and where the table cannot be written. */
bool fence_import_replace(void **slot, void *function);

#endif
