/*
 * document_consumers.h - the parts of the agent that act on a section of the document.
 */
#ifndef HA_SHELL_DOCUMENT_CONSUMERS_H
#define HA_SHELL_DOCUMENT_CONSUMERS_H

#include "agent/shell/settings/document.h"

/* In the order in which they judge and follow. The last row has no sections. */
extern const struct document_consumer DOCUMENT_CONSUMERS[];

#endif
