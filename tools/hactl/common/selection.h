/*
 * selection.h - the members that a command line means: by name, by --role, or all of a cluster.
 *
 * As with patronictl, the name of the cluster may come before those of members.
 */
#ifndef HA_TOOLS_HACTL_SELECTION_H
#define HA_TOOLS_HACTL_SELECTION_H

#include "tools/hactl/common/change.h"

struct selected {
    char name[64];
    char address[64];
    char url[HACTL_URL_MAX]; /* of its agent */
};

struct selection {
    size_t n;
    struct selected at[HACTL_AGENTS_MAX]; /* the primary is the last */
    bool is_whole;                        /* neither a name nor --role has narrowed it */
    char names[256];                      /* "n2, n3" */
};

/* 1 when the first of `n_words` arguments is the cluster's name, else 0. */
int selection_skip_cluster(const struct options *o, int n_words, const json_t *picture);

/* What --role asks for: "primary", "replica", or NULL for any. */
const char *selection_role(const struct options *o);

/* Writes into ch->text that `who` names nothing. */
void selection_refuse(struct change *ch, const json_t *picture, const char *who);

/*
 * Asks the agents, and selects by the first `n_words` arguments and --role. Without a name, members
 * that do not answer are left out with a warning, unless `keeps_silent`. It has reported a failure.
 */
enum exit_status
selection_make(struct change *ch, int n_words, bool keeps_silent, struct selection *out);

/* From now on only the agent of that member is spoken to. */
void selection_speak_to(struct change *ch, const struct selected *member);

/* The one member that --member or --role names, by default the primary; or NULL and why. */
const json_t *selection_one(const struct options *o, const json_t *picture, struct err *err);

#endif
