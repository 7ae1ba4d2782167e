/*
 * change.h - what the verbs that change something share.
 */
#ifndef HA_TOOLS_HACTL_CHANGE_H
#define HA_TOOLS_HACTL_CHANGE_H

#include "tools/hactl/common/picture.h"

struct change {
    struct context *context;
    int64_t begun_ms;
    int64_t until_ms;
    int64_t
        insists_after;  /* a failover after this reign makes it declare once more; 0 = none does */
    char text[1024];    /* what the last agent said */
    long http_status;   /* and with which status; 0 = it did not answer */
    enum reason reason; /* why it refused, */
    char loss[512];     /* and for REASON_NEEDS_FORCE what the force would lose */
    bool may_take_effect;  /* an agent may have the last request, and has not told its outcome */
    bool is_planned;       /* the primary has served since the command was typed: no consent */
    bool has_ended;        /* after EXIT_NO, nothing goes on by itself */
    bool has_stored_rules; /* its access rules come from another cluster */
    size_t first;          /* the agent that is asked first */
};

/* EXIT_USAGE where there is no secret to sign with. */
enum exit_status change_init(struct change *ch, struct context *c);

/* An operator took some time: the cluster gets all of --timeout again. */
void change_restart_clock(struct change *ch);

/* Without --timeout, the time begins again while that member's work makes progress. */
void change_follow_work(struct change *ch, const json_t *member);

/* True when a deed waits for a yes: at a terminal, and without --force. */
bool change_asks(const struct context *c);

/* Asks, if change_asks(). False, after a message, for any answer but yes within --timeout. */
bool change_confirm(struct change *ch, const char *fmt, ...) HA_PRINTF(2, 3);

/*
 * Before a deed that removes data or a machine. False, after a message with the complete command,
 * if there is neither --force nor a terminal at which change_confirm() can ask.
 */
bool change_may_get_consent(const struct context *c, const char *consequence);

/* Says it to one agent after the other until one took it, or refused it. */
enum exit_status change_post(struct change *ch, const char *path, const json_t *body);

/* The same; its answer goes to `reply`, to be released. */
enum exit_status
change_ask(struct change *ch, const char *path, const json_t *body, json_t **reply);

/* The newest picture, or NULL; with it the answers, to be freed. */
const json_t *change_look(struct change *ch, struct answers *answers, bool is_patient);

/* Waits until `primary` holds a live lease and is open; with `or_any`, until anybody does. */
enum exit_status change_wait_open(struct change *ch, const char *primary, bool or_any);

/* Declares the address `to`, and waits until that member is open. `reign` is the present one. */
enum exit_status change_switch_over(struct change *ch, const char *to, int64_t reign);

/* Says what came of it, and ends the change. */
enum exit_status change_report(struct change *ch, enum exit_status status, const char *done);

/* Prints {"done", ...} for --json, with the agent's reason if one has refused. */
void change_print_json(const struct change *ch, json_t *take_outcome);

/* Sets ch->text, for a later change_report(), and forgets the reason of the text before. */
void change_note(struct change *ch, const char *fmt, ...) HA_PRINTF(2, 3);

/* Both at once, for a failure. */
enum exit_status change_fail(struct change *ch, enum exit_status status, const char *fmt, ...)
    HA_PRINTF(3, 4);

/* The address of a member that is named by address or name; `who` itself when there is none. */
void change_resolve(const json_t *picture, const char *who, char out[64]);

/* hactl declare. `then` runs when the declaration is taken, before any wait for its primary; it
 * reports its own failure. */
enum exit_status change_declare(struct context *c, enum exit_status (*then)(struct change *ch));

/* From now on only the agent of that member is spoken to. */
bool change_speak_to(struct change *ch, const char *who, char address[64]);

/* The URL of the agent at `address`; `answers` are those of change_look(). */
void change_url_of(const struct change *ch,
                   const struct answers *answers,
                   const char *address,
                   char url[HACTL_URL_MAX]);

/* change_look(), after the agents have looked afresh at what a switchover would lose. */
const json_t *change_look_afresh(struct change *ch, struct answers *answers);

/* Before the question of an act that may move the primary: what that would lose, if anything. */
void change_say_risk(struct change *ch);

#endif
