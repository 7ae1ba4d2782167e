/*
 * server.h - the operation that runs on PostgreSQL, and the end of its server.
 */
#ifndef HA_CORE_SERVER_H
#define HA_CORE_SERVER_H

#include "agent/core/view/view.h"

/* So many starts in a row have failed: it is said, and a holder is replaced where that can be. */
#define START_FAILURES_MAX 3

/* The states are those of enum pg_op, and one more: the operation is being ended. */
#define SERVER_ENDING PG_OP_COUNT
extern const struct machine_table SERVER_MACHINE;

/* Notes the progress of the operation in flight: its time begins again with each. */
void server_watch(struct core *core, struct effect_list *fx);

/* The time of that machine's state begins again whenever the checkpointer writes. */
void server_excuse_writing(const struct core *core, struct machine *machine);

/* The same for any progress of the operation in flight. */
void server_excuse_progress(const struct core *core, struct machine *machine);

/* An operation, or a standby on its way to new WAL, has made progress in the last seconds. */
bool server_is_working(const struct core *core);

/* True, with a line in the log, if an agent that stops can wait no longer for its checkpoint. */
bool server_checkpoint_is_overdue(const struct core *core, struct effect_list *fx);

/* Ends the operation in flight, and PostgreSQL with it. A start counts as failed for good. */
void server_give_up(struct core *core, struct effect_list *fx);

/* The same for a start that may still be making progress. `why` goes to the log. */
void server_abandon_start(struct core *core, struct effect_list *fx, const char *why);

/* Begins an operation on PostgreSQL; false while another runs or a kill is under way. */
bool effect_pg(struct core *core, struct effect_list *fx, enum pg_op op, const char *from);

/* Does nothing where no server runs and no operation could have started one. */
void effect_pg_kill(struct core *core, struct effect_list *fx, const char *why);

/* The operation in flight has ended. Failed ones are tried again after a second. */
void server_on_done(struct core *core, struct effect_list *fx, int rc);

/* How a start ended, with what PostgreSQL said of it. */
void server_note_start(struct core *core, int rc, const char *text);

/* No process of it is left. */
void server_on_stopped(struct core *core);

/* Another reign has begun: what failed under the last one counts no more. */
void server_on_reign(struct core *core);

/* The lease page is live again, unless the server that it was revoked for is still being killed. */
void server_page_is_live(struct core *core);

/* It runs as the primary. Its end from now on is a crash, unless it is a stop by plan. */
void server_serves(struct core *core);
void server_stops_by_plan(struct core *core);

/* The checkpoint before a planned stop only shortens it. A server that gives the agent no session,
 * as a full one does, is stopped without; one whose checkpoint fails is not. */
bool server_may_stop_after(const struct core *core, int checkpoint_rc);

#endif
