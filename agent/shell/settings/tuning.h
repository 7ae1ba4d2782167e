/*
 * tuning.h - this member's tags and the agent's own settings change while it runs.
 *
 * They come from the document, and from HA_SETTINGS_FILE at SIGHUP: config_live.h, config_tags.h.
 * Where the settings cannot be read together, the former ones stay, and the status says why.
 *
 * Threads: the loop's; the file is read in the thread pool.
 */
#ifndef HA_SHELL_TUNING_H
#define HA_SHELL_TUNING_H

#include "agent/shell/settings/document.h"

/* The consumer of the sections `tag` and `agent`. */
void tuning_judge(struct agent *agent,
                  const struct document *before,
                  const struct document *candidate,
                  document_verdict verdict);
void tuning_follow(struct agent *agent, const struct document *doc, struct document_place place);

/* Reads HA_SETTINGS_FILE again, if there is one, and puts it in force unless it has a fault. */
void tuning_read_file(struct agent *agent);

/* Gives the core its settings: after they have changed, or agent->promotion.is_aside has. */
void tuning_tell_core(struct agent *agent);

#endif
