/*
 * senders.c - a WAL sender does not outlast its peer for long.
 *
 * The default of wal_sender_timeout is short, but not for the consumers of users.
 * The sender of a lost member keeps that member's slot busy, and counts as connected. The same
 * short time would end a consumer that works on a large transaction. The choice is made here,
 * because only the sending server knows whether an operator has given it a value.
 */
#include "postgres.h"

#include "libpq/auth.h"
#include "miscadmin.h"
#include "replication/walsender.h"
#include "utils/guc.h"

#include "fence/ha_fence/ha_fence.h"
#include "fence/ha_fence/lease/standbys.h"
#include "fence/ha_fence/settings/settings.h"

#define SETTING "wal_sender_timeout"

static ClientAuthentication_hook_type prev_authentication = NULL;
static emit_log_hook_type prev_emit_log = NULL;

static bool
is_member(const Port *port)
{
    return !am_db_walsender && port->application_name != NULL &&
           strncmp(port->application_name, MEMBER_SLOT_PREFIX, strlen(MEMBER_SLOT_PREFIX)) == 0;
}

/* Releases before 0.4.0 replaced such a value, so members have never had it. */
static bool
is_of_adopted_file(void)
{
    const char *file = fence_settings_file(SETTING);

    return file != NULL && strstr(file, "/postgresql.agent.conf") == NULL &&
           strstr(file, "/" PG_AUTOCONF_FILENAME) == NULL;
}

/* Every file outranks a dynamic default, also in a sender that runs already. */
static void
senders_authentication(Port *port, int status)
{
    if (prev_authentication != NULL) {
        prev_authentication(port, status);
    }
    if (status == STATUS_OK && am_walsender) {
        fence_standbys_find_fork();
    }
    if (status == STATUS_OK && (!am_walsender || is_member(port))) {
        SetConfigOption(SETTING,
                        "10s",
                        PGC_USERSET,
                        am_walsender && is_of_adopted_file() ? PGC_S_CLIENT
                                                             : PGC_S_DYNAMIC_DEFAULT);
    }
}

/* No timeout covers a sender's last message, which waits for room in the socket. Meanwhile the slot
 * is busy, and a checkpoint that wants to invalidate the slot waits too. A second termination that
 * is pending makes PostgreSQL drop the message instead of waiting. */
static void
senders_emit_log(ErrorData *error)
{
    static bool is_ending = false;

    if (prev_emit_log != NULL) {
        prev_emit_log(error);
    }
    if (am_walsender && error->elevel == FATAL && error->sqlerrcode == ERRCODE_ADMIN_SHUTDOWN &&
        !is_ending) {
        is_ending = true;
        InterruptPending = true;
        ProcDiePending = true;
    }
}

void
fence_init_senders(void)
{
    prev_emit_log = emit_log_hook;
    emit_log_hook = senders_emit_log;
    prev_authentication = ClientAuthentication_hook;
    ClientAuthentication_hook = senders_authentication;
}
