/*
 * proposer.h - what this member knows of Raft, and proposes to the log: one command at a time.
 */
#ifndef HA_CORE_PROPOSER_H
#define HA_CORE_PROPOSER_H

#include "agent/core/view/view.h"

/* Proposes; false while another proposal is in flight, one failed a moment ago, or the log refused
 * the same: that is said again after 100 ms, and each time later, up to 10 s. */
bool effect_propose(struct core *core, struct effect_list *fx, struct command *command);

/* What an operator's request says to the log: to declare, to pause, to resume, about the level. */
void proposer_command(const struct event *event, struct command *out);

/* Of a copy whose log answers at once: the next command can be proposed now. */
void proposer_skip_waiting(struct core *core);

/* An operator asks for a declaration, a pause or its end: proposed when its turn comes. */
void proposer_on_request(struct core *core, struct effect_list *fx, const struct event *event);

/* Proposes what an operator asked for; false when there is nothing, or it has to wait. */
bool proposer_send_request(struct core *core, struct effect_list *fx);

/* Proposes it for the operator with that token, now or (false) not at all. */
bool proposer_send_now(struct core *core,
                       struct effect_list *fx,
                       struct command *command,
                       uint64_t token);

/* The fate of the proposal with that counter. */
void proposer_on_done(struct core *core, struct effect_list *fx, uint64_t counter, int rc);

/* A number that this member has never used: of a question, or of a proposal. */
uint64_t core_next_seq(struct core *core);

void proposer_on_raft(struct core *core, const struct raft_facts *facts);

/* Raft's servers are being changed, until Raft says otherwise. */
void proposer_changes_servers(struct core *core);

/* Raft is started again: what was known of it is over, and no answer comes any more. */
void proposer_forget(struct core *core);

#endif
