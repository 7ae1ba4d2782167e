/*
 * first_release.h - converts a state directory of the release a9e51624, which had no levels, to
 * level 1. Nothing is left out: the files get today's headers, and the fields that level 1 added
 * get the value for "not said".
 *
 * Blocks: syncs. It runs before the event loop does.
 */
#ifndef HA_STORE_FIRST_RELEASE_H
#define HA_STORE_FIRST_RELEASE_H

#include "store/disk/fs.h"

/*
 * HA_OK: the directory is of that release, and can be converted. HA_ENOTFOUND, without a text: it
 * is not of that release. Writes nothing.
 */
int first_release_check(struct fs *fs, const char *dir, struct err *err) HA_MUST_CHECK;

/* The same, and converts it. A damaged file leaves all as they are. After a crash or a failed write
 * the next call goes on. */
int first_release_convert(struct fs *fs, const char *dir, struct err *err) HA_MUST_CHECK;

#endif
