/*
 * notes.h - repeats for the agent what the server's own processes report (fence/note_layout.h).
 */
#ifndef HA_FENCE_NOTES_H
#define HA_FENCE_NOTES_H

/* Call it once ha_fence.pulse_file is defined. */
void fence_init_notes(void);

#endif
