/*
 * document_change.h - the next version of the document, as COMMAND_DOCUMENT carries it.
 */
#ifndef HA_STORE_DOCUMENT_CHANGE_H
#define HA_STORE_DOCUMENT_CHANGE_H

#include "store/state/state.h"

#define COMMAND_BYTES_MAX 2048 /* of any command; COMMAND_DOCUMENT takes its document more */
#define COMMAND_WHO_MAX 128

struct document_change {
    uint64_t replaces; /* = document_version */
    uint64_t wall_ms;
    const char *bytes; /* all of the new one, as in struct document */
    size_t len;
    char who[COMMAND_WHO_MAX];
    char note[HA_WHY_MAX];
};

#endif
