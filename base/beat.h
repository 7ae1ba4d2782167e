/*
 * beat.h - the common pace of a cluster at rest (decision 52).
 *
 * What an idle agent costs is the number of times that it wakes up. So all that it does regularly
 * is done in one beat, together with its status message.
 */
#ifndef HA_BASE_BEAT_H
#define HA_BASE_BEAT_H

#define BEAT_EVERY_MS 250 /* two for each renewal of the default lease */
#define BEAT_LATE_MS 30   /* who waits for a beat does without it when it is this late */

#endif
