/*
 * Signals to the agent. PostgreSQL ends with the agent, so only what means to stop it may end it:
 * all others that would by default are caught, and the log says who was not obeyed.
 */
#include <signal.h>
#include <string.h>

#include "agent/log/log.h"
#include "agent/postgres/settings/pg_declared.h"
#include "agent/shell/agent.h"
#include "agent/shell/http/audit.h"
#include "agent/shell/settings/declared.h"
#include "agent/shell/settings/tuning.h"

enum meaning {
    MEANS_STRAY = 0, /* caught, and told */
    MEANS_STOP,
    MEANS_RELOAD,
    MEANS_NOTHING, /* ignored without a word: our own writes cause them */
    MEANS_DEFAULT, /* a fault of the program, or harmless by default, or not to be caught */
};

static enum meaning
meaning_of(int number)
{
    switch (number) {
    case SIGTERM:
    case SIGINT:
        return MEANS_STOP;
    case SIGHUP:
        return MEANS_RELOAD;
    case SIGPIPE:
    case SIGXFSZ:
    case SIGTTIN:
    case SIGTTOU:
        return MEANS_NOTHING;
    case SIGKILL:
    case SIGSTOP:
    case SIGCONT:
    case SIGCHLD:
    case SIGURG:
    case SIGWINCH:
    case SIGSEGV:
    case SIGBUS:
    case SIGILL:
    case SIGFPE:
    case SIGABRT:
    case SIGTRAP:
    case SIGSYS:
        return MEANS_DEFAULT;
    default:
        /* The C library's own lie between the others and the real-time ones. */
        return number < 32 || number >= SIGRTMIN ? MEANS_STRAY : MEANS_DEFAULT;
    }
}

static void
reload(struct agent *agent)
{
    struct event e = {.type = EVENT_REQUEST};

    e.request.type = REQUEST_RELOAD;
    e.request.token = AGENT_TOKEN_SIGNAL;
    agent_event(agent, &e);
}

static void
on_signal(uv_signal_t *handle, int number)
{
    struct agent *agent = handle->data;
    const struct event stop = {.type = EVENT_STOP, .stop.takes_turn = number == SIGTERM};

    switch (meaning_of(number)) {
    case MEANS_STOP:
        log_write(LOG_LEVEL_INFO, "signal", "stop requested (%s)", strsignal(number));
        audit_act(agent, "process", "signal", "stop", "received");
        agent_event(agent, &stop);
        break;
    case MEANS_RELOAD:
        audit_act(agent, "process", "signal", "reload", "received");
        agent_read_secrets(agent);
        agent_declared_reload(agent);
        if (agent->postgres != NULL) { /* also while no server runs that could reload */
            pg_declared_read_file(agent->postgres);
        }
        tuning_read_file(agent);
        reload(agent);
        break;
    case MEANS_STRAY:
    case MEANS_NOTHING:
    case MEANS_DEFAULT:
    default:
        log_write(LOG_LEVEL_WARN,
                  "signal",
                  "signal %d (%s) is ignored; SIGTERM stops the agent and its PostgreSQL, SIGHUP "
                  "makes PostgreSQL reload its settings",
                  number,
                  strsignal(number));
        break;
    }
}

void
agent_signal_reply(int rc, const char *text)
{
    if (rc == HA_OK) {
        log_write(LOG_LEVEL_INFO,
                  "reload",
                  "SIGHUP: PostgreSQL reloads its settings; changed environment variables need a "
                  "restart of the agent");
    } else {
        log_write(LOG_LEVEL_WARN, "reload", "SIGHUP: nothing was reloaded: %s", text);
    }
}

void
agent_signals_ignore(void)
{
    for (int n = 1; n <= SIGRTMAX; n++) {
        const enum meaning meaning = meaning_of(n);

        if (meaning != MEANS_STOP && meaning != MEANS_DEFAULT) {
            (void)signal(n, SIG_IGN);
        }
    }
}

void
agent_signals_open(struct agent *agent)
{
    for (int n = 1; n <= SIGRTMAX && n <= AGENT_SIGNALS_MAX; n++) {
        const enum meaning meaning = meaning_of(n);
        uv_signal_t *handle = &agent->signals[n - 1];
        int rc;

        if (meaning == MEANS_NOTHING || meaning == MEANS_DEFAULT) {
            continue;
        }
        REQUIRE(uv_signal_init(&agent->loop, handle) == 0, "a signal can be watched");
        handle->data = agent;
        rc = uv_signal_start(handle, on_signal, n);
        /* One that a debugger keeps for itself stays ignored. */
        REQUIRE(rc == 0 || meaning == MEANS_STRAY, "a signal can be watched");
    }
}
