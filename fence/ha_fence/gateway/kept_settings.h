/*
 * kept_settings.h - the settings that a driver makes once, and on which its later answers depend.
 *
 * A parameter is empty while its setting has the role's default. Names are without the prefix.
 */
#ifndef HA_FENCE_KEPT_SETTINGS_H
#define HA_FENCE_KEPT_SETTINGS_H

#include <stdbool.h>

/* Between two transactions: puts the parameters that have changed, and tells the client of each
 * setting that is lost. Without `put`, none is kept. */
void kept_settings_report(void (*put)(const char *name, const char *value));

/* Makes the setting that a parameter stands for. False for the name of another parameter. */
bool kept_settings_take(const char *name, const char *value);

/* Raises an error if a setting would be lost at the end of this transaction. */
void kept_settings_check(bool is_tracked);

#endif
