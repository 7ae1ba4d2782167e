/*
 * api.h - what the HTTP port answers: the core's picture, rendered.
 *
 * A pure function of the picture: no SQL, no socket, nothing waits. The paths that
 * Patroni has keep its shapes and its status codes, so that gateways, probes and
 * monitors that know Patroni work unchanged; what is ours lies below /hawser. A
 * request that changes something becomes an event for the core; its answer comes
 * with EFFECT_REPLY. docs/reference/http-api.md lists all of it.
 *
 * Clock:  passed in.
 * Memory: an answer owns its text until api_answer_free().
 */
#ifndef HA_NET_API_H
#define HA_NET_API_H

#include <stdbool.h>
#include <stdint.h>

#include "agent/core/core.h"
#include "agent/core/failover/plan.h"
#include "agent/core/failover/readiness.h"
#include "agent/core/io/rules.h"
#include "agent/core/replication/candidate.h"
#include "agent/core/replication/max_lag.h"
#include "agent/core/view/tags.h"
#include "agent/net/http/http.h"
#include "base/mono.h"

struct api_board;
struct api_figures;
struct document;
struct outlook;
struct server_fit;

/* What has become of the declared access, roles and databases on this member. */
struct api_declared {
    const struct clear_text_roles *clear_text; /* may be NULL */
    /* The version of the document that the problems are about; 0 while that is not known. */
    uint64_t access_version;
    uint64_t catalog_version;
    const char *access_problem;              /* NULL = none */
    const struct document *catalog_problems; /* their values are the reasons; may be NULL */
};

/* What this member's PostgreSQL says of itself beyond the core's facts; 0 = not known. */
struct api_server {
    uint64_t started_us;  /* Unix time */
    uint64_t replayed_us; /* of the last commit that it replayed */
    uint32_t version;     /* server_version_num */
    bool has_restore_command;
    bool has_pulse; /* it runs, and writes a pulse page */
    uint64_t pulse_age_us;
    uint64_t n_refused; /* by the fence, over all servers that this agent has started */
    uint64_t n_cut;
    uint64_t n_read_waits; /* fresh reads, since the newest server was started */
    uint64_t read_waits_us;
    uint64_t n_reads_refused;
};

/* HA_HOOKS and HA_WEBHOOK_URL on this member. */
struct api_hooks {
    const char *problem; /* NULL = none */
    uint64_t n_failures;
    uint64_t n_waiting; /* events */
};

struct api_copy {
    uint64_t done_bytes;
    uint64_t total_bytes; /* 0 = nothing is being copied */
    uint64_t rate;        /* bytes a second */
    const char *phase;    /* NULL = no job runs on this member */
};

/* This member's WAL waits for a repository that fails. */
struct api_archive_stall {
    const char *repository; /* NULL = it does not */
    const char *cause;      /* a sentence that names the repository; "" = not known */
    uint64_t rate;          /* bytes of WAL a second */
};

/* Both texts are NULL without HAWSER_FIREWALL=on. */
struct api_firewall {
    const char *problem; /* why this machine's rules may be missing; NULL = they are loaded */
    const char *refused; /* the recent callers, for people to read */
    bool is_undecided;   /* HAWSER_FIREWALL_UNDECIDED */
};

#define API_HIDDEN "(shown after a login)"

/* What is rendered, at one moment. */
struct api_view {
    bool is_public;        /* see agent/api/status/api_public.h */
    bool has_hidden_names; /* `core` is a copy without them */
    const struct core *core;
    struct mono now; /* may be later than the core's last event */
    uint64_t wall_ms;
    uint32_t authorities; /* api_certificate_authorities() */
    uint16_t port_database;
    uint16_t port_http;
    bool needs_tls;               /* on that port */
    const char *scope;            /* HA_SCOPE; NULL = hawser */
    const char *command_name;     /* HAWSER_COMMAND; NULL or "" = hactl */
    const char *replication_user; /* may be NULL */
    struct api_server server;
    unsigned secrets_rotating; /* SECRET_BIT()s */
    const char *secrets_fault; /* why the files' secrets are not in force; NULL = they are */
    uint64_t log_queued;
    uint64_t log_lost;
    uint64_t raft_appended; /* indexes in Raft's log */
    uint64_t raft_committed;
    unsigned n_waiting;                /* requests that wait for their answer */
    const struct api_figures *figures; /* may be NULL */
    const struct http_server *http;    /* for its counters; may be NULL */
    uint64_t certificate_expiry_s;     /* wall clock; 0 = there is none */
    const char *audit_problem;         /* NULL = none */
    const char *certificate_problem;   /* NULL = none */
    const char *restart_waits;         /* why hawser-node does not restart it; NULL = none */
    const char *restore_failure;       /* "" = none so far; NULL without HA_RESTORE_FROM */
    const char *restore_phase;         /* a PHASE_* code; set if restore_failure is */
    struct api_copy backup_copy;       /* of the job that runs on this member */
    const char *backups_open_at;       /* the time of a copy on this member; NULL = none */
    const char *missing_passphrase;    /* see struct config_backup; NULL or "" = none */
    struct api_archive_stall stall;
    struct api_declared declared;
    struct api_hooks hooks;
    struct api_firewall firewall;
    const char *settings_problem;    /* why the agent leaves out a setting; NULL = it does not */
    const struct document *document; /* for the tags and /config; may be NULL */
    const struct outlook *outlook;   /* NULL on a witness */
    const struct server_fit *fit;    /* the same */
    const struct api_board *board;   /* may be NULL */
};

struct api_answer {
    struct http_answer http; /* its body points into `memory` */
    char *memory;
};

/* True for a request that changes something: it must be signed (http_auth_check()). */
bool api_is_change(const struct http_request *request);

/* Answers a request that changes nothing. */
void
api_handle(const struct api_view *view, const struct http_request *request, struct api_answer *out);

/*
 * Turns a signed request into an event for the core, its token left 0. False when it cannot be
 * one; `refusal` is the answer then.
 */
bool api_parse_request(const struct api_view *view,
                       const struct http_request *request,
                       struct event *out,
                       struct api_answer *refusal) HA_MUST_CHECK;

/* POST /hawser/plan, signed: what would come of a request. Nothing is changed. */
void
api_plan(const struct api_view *view, const struct http_request *request, struct api_answer *out);

/* The answer to a request that came to an end so (EFFECT_REPLY, http_auth_check()). */
void api_reply(const struct err *outcome, struct api_answer *out);

void api_answer_free(struct api_answer *answer);

#endif
