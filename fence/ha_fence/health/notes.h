/*
 * notes.h - repeats for the agent what the server's own processes report (fence/note_layout.h).
 */
#ifndef HA_FENCE_NOTES_H
#define HA_FENCE_NOTES_H

#include "fence/note_layout.h"

/* Call it once ha_fence.pulse_file is defined. */
void fence_init_notes(void);

void fence_send_note(enum note_kind kind, const char *text);

#endif
