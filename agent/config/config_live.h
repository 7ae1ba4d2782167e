/*
 * config_live.h - the variables that can change while the agent runs: `.live` in variables.def.
 *
 * A value in the document's section `agent` wins over one in HA_SETTINGS_FILE, and that over the
 * environment. All three are read by the parsers of the start, and refused in the same words.
 *
 * Threads: the loop's, but for config_live_read_file().
 */
#ifndef HA_SHELL_CONFIG_LIVE_H
#define HA_SHELL_CONFIG_LIVE_H

#include "agent/config/config.h"
#include "store/document/document.h"

/* After config_from_env(): reads HA_SETTINGS_FILE, and judges it and HA_NODE_LABELS. */
int config_live_begin(struct config *config, struct err *err) HA_MUST_CHECK;

/* For --check: HA_EINVAL names the removed variables of the environment and of that file. */
int config_live_refuse_removed(const struct config *config, struct err *err) HA_MUST_CHECK;

/* Reads a file of NAME=value lines and checks its names. It may wait for a file system. */
int config_live_read_file(const char *path, struct config_file *out, struct err *err) HA_MUST_CHECK;

/*
 * Works out what holds at `place`. `out` gets the `core` of `running` with the new values and its
 * pins, `is_fence_off`, and the other members that can change; the rest of it is zero. `doc` may be
 * NULL.
 */
int config_live_read(const struct config *running,
                     const struct config_file *file,
                     const struct document *doc,
                     struct document_place place,
                     struct config *out,
                     struct err *err) HA_MUST_CHECK;

/*
 * For when config_live_read() has failed with the file in force: the same, but without the declared
 * values that conflict. False if the environment and the file conflict even so.
 */
bool config_live_salvage(const struct config *running,
                         const struct document *doc,
                         struct document_place place,
                         struct config *out);

/* Copies the fields of the variables of one kind. */
void config_live_copy(enum config_live kind, const struct config *from, struct config *to);

/*
 * Judges the sections `agent` and `tag` of a candidate for every member of `deployed` in both
 * roles, with the environment of this one. HA_EINVAL says what is wrong.
 */
int config_live_judge(const struct config *running,
                      const struct declaration *deployed,
                      bool is_sync_suspended,
                      const struct document *before,
                      const struct document *candidate,
                      struct err *err) HA_MUST_CHECK;

/* These add the warnings of spelling_warn() for a file, and for the new entries of a change. */
void config_live_warn_of_file(const struct config_file *file, struct err *warnings);
void config_live_warn_of_change(const struct document *before,
                                const struct document *candidate,
                                struct err *warnings);

/* Adds a warning for each removed variable that the document has. Nothing else reads those. */
void config_live_warn_of_stored(const struct document *doc, struct err *warnings);

#endif
