/*
 * document.h - the replicated document in a running agent: who follows it, and who judges a change.
 *
 * Each part of the agent that acts on a section has one row in document_consumers.c.
 *
 * Threads: the loop's.
 */
#ifndef HA_SHELL_DOCUMENT_H
#define HA_SHELL_DOCUMENT_H

#include "agent/shell/agent.h"
#include "store/document/document_history.h"

#define DOCUMENT_BIT(section) (1U << (section))

/* Ends a judgement. HA_EINVAL: the change is wrong. HA_EBUSY: this member cannot tell now, and
 * hactl asks the next one. With HA_OK the text is a warning, or "". It is copied, and shown to the
 * operator without its secrets. */
typedef void (*document_verdict)(struct agent *agent, const struct err *verdict);

struct document_consumer {
    unsigned sections; /* DOCUMENT_BIT()s */
    /*
     * Judges a change of one of these sections before it is proposed, also for a dry run; only on a
     * database member, and one change at a time. It must call `verdict` exactly once, before it
     * returns or within ten seconds; both documents stay as they are until then. May be NULL.
     */
    void (*judge)(struct agent *agent,
                  const struct document *before,
                  const struct document *candidate,
                  document_verdict verdict);
    /*
     * Called once at the start with the remembered document, when agent->postgres is open (NULL on
     * a witness) and before the core's first step; then whenever one of these sections has changed
     * or this member has begun or ceased to hold the newest reign. Never inside a step of the core.
     * The document is valid until the loop goes on. May be NULL.
     */
    void (*follow)(struct agent *agent, const struct document *doc, struct document_place place);
};

/* The document in force on this member. The pointer stays; its contents change. */
const struct document *agent_document(const struct agent *agent);

/* The same with its history. */
const struct document_store *agent_document_store(const struct agent *agent);

/* The rows that agent_document_open() was given. */
const struct document_consumer *agent_document_consumers(const struct agent *agent);

/* This member: it is the primary while it holds the newest reign and has not given it up. */
static inline struct document_place
agent_document_place(const struct agent *agent)
{
    const struct state *s = &agent->core.state;

    return (struct document_place){
        .address = agent->config.core.address,
        .is_primary = s->reign != 0 && s->holder == agent->core.durable.id && !s->is_vacant};
}

/* Loads the remembered document. HA_EVERSION: a later program wrote it. */
int agent_document_open(struct agent *agent,
                        const struct document_consumer *consumers,
                        struct err *err) HA_MUST_CHECK;

/* Tells the consumers what they have not heard yet. */
void agent_document_follow(struct agent *agent);

/* consensus_callbacks.on_document: takes it if it is newer than what this member remembers. */
void agent_document_take(void *data, const struct state *state, const struct document_store *store);

#endif
