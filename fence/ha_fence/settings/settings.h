/*
 * settings.h - the list of settings behind the pulse page (see fence/pulse_layout.h).
 */
#ifndef HA_FENCE_SETTINGS_H
#define HA_FENCE_SETTINGS_H

#include <stdbool.h>

struct pulse;

/* Writes the list if there was a reload since the last call, and names it in the beat. */
void fence_settings_tell(int page_fd, struct pulse *p);

/* The file that has given this process its value of a setting; NULL if no file has. */
const char *fence_settings_file(const char *name);

/* True if this session has used the name of a custom setting that a new session would not know. */
bool fence_settings_has_own_name(void);

#endif
