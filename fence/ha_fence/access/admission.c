/*
 * admission.c - the checks of a login that a server would not make for a gateway's client.
 *
 * PgBouncer gives a new client a connection that logged in long ago. So with each look-up of a
 * verifier it asks whether that role could log in now, and PostgreSQL's own matching of pg_hba.conf
 * answers. The question is a setting, because a C function would tie the catalog to this module.
 *
 * A gateway always reaches the server over TLS. If its client has no TLS, the rules must also admit
 * the same connection without it.
 */
#include "fence/ha_fence/access/admission.h"

#include "postgres.h"

#include <sys/stat.h>

#include "access/htup_details.h"
#include "access/xact.h"
#include "catalog/pg_database.h"
#include "libpq/auth.h"
#include "libpq/hba.h"
#include "mb/pg_wchar.h"
#include "miscadmin.h"
#include "utils/acl.h"
#include "utils/guc.h"
#include "utils/inval.h"
#include "utils/memutils.h"
#include "utils/syscache.h"
#include "utils/timestamp.h"

#include "fence/gateway_login.h"
#include "fence/ha_fence/access/clear_text.h"
#include "fence/ha_fence/access/gateway_role.h"
#include "trust/secrets/pooler_login.h"

static ClientAuthentication_hook_type prev_authentication = NULL;
static ClientAuthentication_hook_type before_tls_check = NULL;
static char *asked_login = NULL;

/* The postmaster's memory, with the parsed rules. Only the sessions of a gateway's role keep it. */
static MemoryContext rules_context = NULL;
static TimestampTz rules_loaded_at = 0;

/* The rule that this connection would match with that role. */
static const HbaLine *
matching_rule(char *role, bool has_tls)
{
    Port port = *MyProcPort;

    port.user_name = role;
    port.ssl_in_use = has_tls;
    hba_getauthmethod(&port);
    return port.hba;
}

/* A gateway has checked a password, and can prove nothing else about its client. */
static bool
takes_scram(const HbaLine *rule)
{
    return rule->clientcert == clientCertOff &&
           (rule->auth_method == uaSCRAM || rule->auth_method == uaMD5 ||
            rule->auth_method == uaTrust);
}

/* The server applies only the method of the rule with TLS, which must not stand in for another. */
static bool
needs_tls(char *role)
{
    const HbaLine *plain = matching_rule(role, false);
    const UserAuth method = plain->auth_method;

    if (takes_scram(plain) || method == uaPassword) {
        return false;
    }
    return method == uaReject || method == uaImplicitReject ||
           method != matching_rule(role, true)->auth_method;
}

/* A `hostnossl` rule is the owner's explicit consent to clear text. */
static bool
allows_clear_text(char *role)
{
    return fence_is_gateway_role(role) || matching_rule(role, false)->conntype == ctHostNoSSL ||
           fence_clear_text_is_allowed(role);
}

/* Beside a broken file of settings, a reload takes pg_hba.conf and leaves PgReloadTime alone. */
int64_t
fence_rules_changed_at(void)
{
    struct stat rules;

    if (stat(HbaFileName, &rules) != 0) {
        return GetCurrentTimestamp();
    }
    const TimestampTz written_at =
        time_t_to_timestamptz(rules.st_mtim.tv_sec) + rules.st_mtim.tv_nsec / 1000;

    return Max(written_at, PgReloadTime);
}

/* As in the postmaster, the old rules stay if the file is wrong. */
static void
reload_rules(void)
{
    const TimestampTz changed_at = fence_rules_changed_at();

    if (rules_loaded_at != changed_at) {
        PostmasterContext = rules_context;
        (void)load_hba();
        PostmasterContext = NULL;
        rules_loaded_at = changed_at;
    }
}

static bool
rules_admit(char *role, bool is_plain)
{
    reload_rules();
    if (takes_scram(matching_rule(role, true)) && !(is_plain && needs_tls(role))) {
        return !is_plain || allows_clear_text(role);
    }
    /* A server that the agent has closed has no rule for any client. Gateways are about to leave
     * it, and their clients must not be told that a role is unknown. */
    return matching_rule(MyProcPort->user_name, true)->auth_method == uaImplicitReject;
}

static bool
database_admits(Oid role)
{
    HeapTuple row = SearchSysCache1(DATABASEOID, ObjectIdGetDatum(MyDatabaseId));

    if (!HeapTupleIsValid(row)) {
        return false;
    }
    const FormData_pg_database *database = (Form_pg_database)GETSTRUCT(row);
    const bool is_open =
        database->datallowconn && (database->datconnlimit != 0 || superuser_arg(role));

    ReleaseSysCache(row);
#if PG_VERSION_NUM >= 160000
    return is_open &&
           object_aclcheck(DatabaseRelationId, MyDatabaseId, role, ACL_CONNECT) == ACLCHECK_OK;
#else
    return is_open && pg_database_aclcheck(MyDatabaseId, role, ACL_CONNECT) == ACLCHECK_OK;
#endif
}

/* The look-up itself checks the role's own attributes. */
static const char *
show_login(void)
{
    if (rules_context == NULL || !IsTransactionState()) {
        return "";
    }
    AcceptInvalidationMessages(); /* a standby may have waited for replay in this statement */
    const bool is_plain = asked_login[0] == GATEWAY_PLAIN_BYTE;
    const char *whole = asked_login + is_plain;
    char *name = pnstrdup(whole, pg_mbcliplen(whole, (int)strlen(whole), NAMEDATALEN - 1));
    const Oid role = get_role_oid(name, true);

    /* The gateway's query strips such bytes, and would look up another role than this one. */
    if (name[0] == GATEWAY_PLAIN_BYTE) {
        return "";
    }
    return OidIsValid(role) && database_admits(role) && rules_admit(name, is_plain) ? name : "";
}

static bool
has_parameter(const Port *port, const char *name)
{
    for (int i = 0; i < list_length(port->guc_options); i += 2) {
        if (strcmp(list_nth(port->guc_options, i), name) == 0) {
            return true;
        }
    }
    return false;
}

bool
fence_is_gateway_lookup(void)
{
    return fence_is_gateway_role(MyProcPort->user_name) &&
           has_parameter(MyProcPort, GATEWAY_LOOKUP_SETTING);
}

static void
admission_authentication(Port *port, int status)
{
    if (prev_authentication != NULL) {
        prev_authentication(port, status);
    }
    if (status != STATUS_OK) {
        return;
    }
    if (has_parameter(port, GATEWAY_PLAIN_SETTING) && needs_tls(port->user_name)) {
        ereport(
            FATAL,
            (errcode(ERRCODE_INVALID_AUTHORIZATION_SPECIFICATION),
             errmsg(
                 "pg_hba.conf requires TLS, but the client connected to the gateway without TLS"),
             errhint(
                 "Turn on TLS in the client, for example with the variable PGSSLMODE=require.")));
    }
    if (fence_is_gateway_role(port->user_name)) {
        rules_context = PostmasterContext;
        rules_loaded_at = PgReloadTime;
        PostmasterContext = NULL; /* or PostgreSQL would free it after the login */
    }
}

static bool
is_clear_text(Port *port)
{
#ifdef ENABLE_GSS
    if (port->gss != NULL && be_gssapi_get_enc(port)) {
        return false;
    }
#endif
    return has_parameter(port, GATEWAY_PLAIN_SETTING) ||
           (!port->ssl_in_use && port->raddr.addr.ss_family != AF_UNIX);
}

static void
check_tls(Port *port, int status)
{
    if (before_tls_check != NULL) {
        before_tls_check(port, status);
    }
    if (status == STATUS_OK && is_clear_text(port) && !allows_clear_text(port->user_name)) {
        fence_clear_text_refuse(port->user_name);
    }
}

void
fence_init_tls_check(void)
{
    fence_init_clear_text();
    before_tls_check = ClientAuthentication_hook;
    ClientAuthentication_hook = check_tls;
}

void
fence_init_admission(void)
{
    DefineCustomStringVariable(GATEWAY_LOGIN_SETTING,
                               "The role whose login a gateway is checking.",
                               NULL,
                               &asked_login,
                               "",
                               PGC_USERSET,
                               GUC_NO_SHOW_ALL | GUC_NOT_IN_SAMPLE | GUC_DISALLOW_IN_FILE,
                               NULL,
                               NULL,
                               show_login);
    prev_authentication = ClientAuthentication_hook;
    ClientAuthentication_hook = admission_authentication;
}
