/*
 * label.h - the labels of a Swarm's nodes, as deploy/hawser writes them into HA_NODE_LABELS.
 *
 * The text is words of the form ADDRESS/NAME=VALUE with spaces between, or LABELS_NONE. In the
 * document the tag of a label has LABEL_PREFIX before its name, so that a deployment can remove it
 * without touching what an operator has set.
 *
 * Pure.
 */
#ifndef HA_BASE_LABEL_H
#define HA_BASE_LABEL_H

#include "base/err.h"

#define LABELS_NONE "none"
#define LABEL_PREFIX "label."
#define LABEL_PART_MAX 100

struct label {
    char address[LABEL_PART_MAX];
    char name[sizeof LABEL_PREFIX + LABEL_PART_MAX]; /* with LABEL_PREFIX */
    char value[LABEL_PART_MAX];
};

/* Reads the label at *text, and moves on. HA_ENOTFOUND at the end, HA_EINVAL for another word. */
int label_next(const char **text, struct label *out, struct err *err) HA_MUST_CHECK;

#endif
