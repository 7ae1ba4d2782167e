/*
 * refusals.c - most of PostgreSQL's refusals name no address, and some no role. log_line_prefix
 * could add both, but it is the user's, and would put a client's text before the severity.
 */
#include "fence/ha_fence/access/refusals.h"

#include "postgres.h"

#include <sys/mman.h>

#include "libpq/auth.h"
#include "miscadmin.h"

#include "fence/ha_fence/ha_fence.h"
#include "fence/refusal_log.h"

static ClientAuthentication_hook_type prev_authentication = NULL;
static emit_log_hook_type prev_emit_log = NULL;
static struct refusal_rate *rate = NULL; /* shared by all processes */

static int64_t
now_ms(void)
{
    return (int64_t)(fence_now_ns() / 1000000);
}

/* A server that is starting or stopping has not judged the login. */
static bool
is_refusal(const ErrorData *error)
{
    return error->elevel == FATAL && IsInitProcessingMode() && MyProcPort != NULL &&
           MyProcPort->user_name != NULL && MyProcPort->database_name != NULL &&
           MyProcPort->raddr.addr.ss_family != AF_UNIX &&
           ERRCODE_TO_CATEGORY(error->sqlerrcode) != ERRCODE_OPERATOR_INTERVENTION;
}

/* The detail for the log is not sent to the client. */
static void
describe(ErrorData *error)
{
    const char *detail = error->detail_log != NULL ? error->detail_log : error->detail;
    const uint32_t n_left_out = refusal_rate_report(rate, now_ms());
    char role[REFUSAL_NAME_MAX];
    char database[REFUSAL_NAME_MAX];

    error->detail_log =
        psprintf(REFUSAL_FORMAT "%s%s",
                 MyProcPort->remote_host,
                 refusal_escape(MyProcPort->user_name, role, sizeof role),
                 refusal_escape(MyProcPort->database_name, database, sizeof database),
                 detail != NULL ? "\n" : "",
                 detail != NULL ? detail : "");
    if (n_left_out > 0) {
        error->detail_log = psprintf("%s\n" REFUSALS_LEFT_OUT, error->detail_log, n_left_out);
    }
}

static void
refusals_emit_log(ErrorData *error)
{
    if (is_refusal(error)) {
        if (refusal_rate_admit(rate, now_ms())) {
            describe(error);
        } else {
            error->output_to_server = false;
        }
    }
    if (prev_emit_log != NULL) {
        prev_emit_log(error);
    }
}

/* The next login reports the end of a flood, because the fence's worker must never wait for the
 * log. At this stage a warning is not sent to the client. */
static void
refusals_authentication(Port *port, int status)
{
    const uint32_t n = refusal_rate_report(rate, now_ms());

    if (n > 0) {
        ereport(WARNING, (errmsg("ha_fence: " REFUSALS_LEFT_OUT, n)));
    }
    if (prev_authentication != NULL) {
        prev_authentication(port, status);
    }
}

void
fence_init_refusals(void)
{
    rate = mmap(NULL, sizeof *rate, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (rate == MAP_FAILED) {
        ereport(FATAL,
                (errmsg("ha_fence: cannot map shared memory: %m. PostgreSQL cannot start until "
                        "more memory is available")));
    }
    prev_authentication = ClientAuthentication_hook;
    ClientAuthentication_hook = refusals_authentication;
    prev_emit_log = emit_log_hook;
    emit_log_hook = refusals_emit_log;
}
