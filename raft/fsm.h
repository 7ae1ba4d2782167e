/*
 * fsm.h - libraft's state machine interface over store/commands/apply.h.
 *
 * A command that apply rejects is an entry without effect, with the same answer on every member.
 * One that cannot be read would be that on this member alone: it and all behind it are left out, no
 * snapshot is made any more, and the owner must stop.
 */
#ifndef HA_RAFT_FSM_H
#define HA_RAFT_FSM_H

#include <raft.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "store/document/document_history.h"
#include "store/state/state.h"

struct fsm {
    struct raft_fsm raft; /* what raft_init() gets */
    struct state state;
    int answer;        /* of the last command; raft_apply's result points here */
    bool is_changed;   /* since the owner last cleared it */
    struct err err;    /* a command or a snapshot could not be read */
    uint64_t n_unread; /* commands from that one on, which libraft counts as applied */
    void *data;
    /* May be NULL. */
    void (*on_apply)(void *data, const void *bytes, size_t len, int rc);
    size_t applied_bytes; /* of the commands since the last snapshot */
    /* Of state.document_version. It stands last, so that its unused pages are never touched. */
    struct document_store document;
};

void fsm_init(struct fsm *fsm);

/* What is asserted of the state after each command must hold of the one that they begin with:
 * HA_ECORRUPT. HA_EVERSION: of a level that this program does not speak.
 * Its document is checked, but not kept. */
int fsm_read_snapshot(struct state *state, const void *bytes, size_t len, struct err *err)
    HA_MUST_CHECK;

#endif
