/*
 * encrypted_folder.h - where a cluster's backups go after their encryption was turned on.
 *
 * pgBackRest cannot encrypt an existing repository. So HA_BACKUP gets this folder appended, and
 * the folder above it keeps the earlier backups until they expire (tools/habackup/backup/plain.h).
 */
#ifndef HA_BASE_ENCRYPTED_FOLDER_H
#define HA_BASE_ENCRYPTED_FOLDER_H

#include <string.h>

#define ENCRYPTED_FOLDER "hawser-encrypted"

/* The length of `place` without that folder; its whole length if it does not end with it. */
static inline size_t
encrypted_folder_offset(const char *place)
{
    const char *last = strrchr(place, '/');

    return last != NULL && strcmp(last + 1, ENCRYPTED_FOLDER) == 0 ? (size_t)(last - place)
                                                                   : strlen(place);
}

#endif
