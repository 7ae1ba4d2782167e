#include "fence/ha_fence/access/clear_text.h"

#include "postgres.h"

#include <sys/mman.h>

#include "access/htup_details.h"
#include "catalog/pg_auth_members.h"
#include "postmaster/postmaster.h"
#include "utils/acl.h"
#include "utils/catcache.h"
#include "utils/syscache.h"

#include "fence/ha_fence/ha_fence.h"
#include "fence/ha_fence/health/notes.h"
#include "fence/refusal_log.h"
#include "trust/secrets/without_tls.h"

#define N_RECENT 256
#define NOTE_EVERY_NS (10 * UINT64_C(1000000000))

/* Shared by all processes, by the role's OID. A race costs at most one note too many. */
static struct recent_note {
    Oid role;
    enum note_kind kind;
    uint64_t sent_ns;
} *recent = NULL;

static bool
is_direct_member(Oid role, Oid group)
{
    CatCList *groups = SearchSysCacheList1(AUTHMEMMEMROLE, ObjectIdGetDatum(role));
    bool is_member = false;

    for (int i = 0; i < groups->n_members; i++) {
        is_member |= ((Form_pg_auth_members)GETSTRUCT(&groups->members[i]->tuple))->roleid == group;
    }
    ReleaseSysCacheList(groups);
    return is_member;
}

/* An application that connects for each request must not fill the agent's pipe. */
static void
tell_agent(enum note_kind kind, Oid role, const char *name)
{
    struct recent_note *last = &recent[role % N_RECENT];
    const uint64_t now_ns = fence_now_ns();
    char escaped[REFUSAL_NAME_MAX];

    if (last->role != role || last->kind != kind || now_ns - last->sent_ns >= NOTE_EVERY_NS) {
        *last = (struct recent_note){role, kind, now_ns};
        fence_send_note(kind,
                        psprintf("%u %s", role, refusal_escape(name, escaped, sizeof escaped)));
    }
}

bool
fence_clear_text_is_allowed(const char *role)
{
    const Oid group = get_role_oid(WITHOUT_TLS_GROUP, true);
    const Oid oid = get_role_oid(role, true);

    if (!EnableSSL || !OidIsValid(group) || !OidIsValid(oid)) {
        return true;
    }
    const bool is_exempt = is_direct_member(oid, group);

    tell_agent(is_exempt ? NOTE_CLEAR_TEXT : NOTE_CLEAR_TEXT_REFUSED, oid, role);
    return is_exempt;
}

void
fence_clear_text_refuse(const char *role)
{
    ereport(
        FATAL,
        (errcode(ERRCODE_INVALID_AUTHORIZATION_SPECIFICATION),
         errmsg("the role \"%s\" must connect with TLS (SSL), but this client does not use it",
                role),
         errhint("Turn on TLS in the client, for example with the variable PGSSLMODE=require. "
                 "If the client cannot use TLS, exempt the role with: %s app alter ROLE --no-tls",
                 fence_reader_command())));
}

void
fence_init_clear_text(void)
{
    recent = mmap(
        NULL, N_RECENT * sizeof *recent, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (recent == MAP_FAILED) {
        ereport(FATAL,
                (errmsg("ha_fence: cannot map shared memory: %m. PostgreSQL cannot start until "
                        "more memory is available")));
    }
}
