#include "agent/postgres/access/pg_hba.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>

#include "agent/postgres/access/access_outside.h"
#include "agent/postgres/access/pg_tls.h"
#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/common/pg_file.h"
#include "agent/postgres/common/pg_log.h"
#include "agent/postgres/common/pg_slot_name.h"
#include "agent/postgres/process/pg_postmaster.h"
#include "agent/postgres/sql/pg_text.h"
#include "agent/postgres/sql/pg_way.h"
#include "fence/member_token.h"
#include "store/state/admission.h"
#include "trust/secrets/loader_login.h"
#include "trust/secrets/pooler_login.h"

#define REPLICATION_DATABASES "replication," PG_USUAL_DATABASE "," PG_SPARE_DATABASE

struct pg_hba {
    size_t n_members;
    char members[HA_MEMBERS_MAX * 2][HA_ADDRESS_MAX];
    struct pg_text token_rules; /* see pg_hba_set_member_keys() */
    bool is_closed;             /* no client is let in: only the agent itself and standbys */
    bool is_superuser_only;
    struct pg_text installer; /* see pg_hba_set_installer() */
    /* The operator's lines, which were judged: see access/pg_access.h. */
    struct pg_text own_hba;
    struct pg_text own_ident;
};

static const char *const LOOPBACK[] = {"127.0.0.1", "::1"};

/* Loopback, then the members; NULL behind the last. */
static const char *
near_address(const struct postgres *pg, size_t i)
{
    if (i < HA_COUNT_OF(LOOPBACK)) {
        return LOOPBACK[i];
    }
    i -= HA_COUNT_OF(LOOPBACK);
    return i < pg->hba->n_members ? pg->hba->members[i] : NULL;
}

/* The same, and before them the other site's servers. */
static const char *
replicating_address(const struct postgres *pg, size_t i)
{
    const size_t n = pg->config.n_other_site;

    return i < n ? pg->config.other_site[i] : near_address(pg, i - n);
}

/* The end of a line that lets somebody in. */
static void
add_address(struct pg_text *text, const char *address)
{
    const char *const width =
        strchr(address, '/') != NULL ? "" : (strchr(address, ':') != NULL ? "/128" : "/32");

    pg_text_add(text, " %s%s scram-sha-256\n", address, width);
}

/* pg_rewind and the agent's questions need SQL in one database. Everything else is rejected ahead
 * of the clients' lines, whose `all` would let replication=database take a base backup. */
static void
add_replication(const struct postgres *pg, const char *role, struct pg_text *text)
{
    const char *const type = pg_tls_ca_file(pg)[0] != '\0' ? "hostssl" : "host";
    const char *address;

    for (size_t i = 0; (address = replicating_address(pg, i)) != NULL; i++) {
        pg_text_add(text, "%s " REPLICATION_DATABASES " ", type);
        pg_text_add_name(text, role);
        add_address(text, address);
    }
    if (pg_tls_ca_file(pg)[0] != '\0' && pg->hba->token_rules.len > 0) {
        pg_text_add(text, "%s", pg->hba->token_rules.data);
    }
    pg_text_add(text, "host all ");
    pg_text_add_name(text, role);
    pg_text_add(text, " all reject\nlocal all ");
    pg_text_add_name(text, role);
    pg_text_add(text, " reject\n");
}

/* The networks are comma-separated; pg_find.c has checked their characters. */
static void
add_clients(const struct postgres *pg, struct pg_text *text)
{
    static const char SEPARATORS[] = ", ";
    const char *const type = pg->config.is_client_tls_required ? "hostssl" : "host";
    const char *networks = pg->config.client_networks;
    const char *address;
    char one[64];

    pg_text_add(text,
                "local all all %s\n",
                pg->config.variables.is_local_trusted ? "trust" : "scram-sha-256");
    if (networks[strspn(networks, SEPARATORS)] == '\0') {
        pg_text_add(text, "%s all all all scram-sha-256\n", type);
        return;
    }
    for (size_t i = 0; (address = near_address(pg, i)) != NULL; i++) {
        pg_text_add(text, "%s all all", type);
        add_address(text, address);
    }
    while (*(networks += strspn(networks, SEPARATORS)) != '\0') {
        const size_t len = strcspn(networks, SEPARATORS);

        (void)snprintf(one, sizeof one, "%.*s", (int)len, networks);
        pg_text_add(text, "%s all all", type);
        add_address(text, one);
        networks += len;
    }
}

static void
add_outside(const struct postgres *pg, struct pg_text *text)
{
    struct pg_text networks = {0};
    const char *address;

    pg_text_add(&networks, "%s", pg->config.client_networks);
    for (size_t i = 0; (address = near_address(pg, i)) != NULL; i++) {
        pg_text_add(&networks, ",%s", address);
    }
    pg_text_add(text, "# Outside HA_CLIENT_NETWORKS:\n");
    access_outside_reject(networks.data, text);
    pg_text_free(&networks);
}

/* The first line that matches decides. So whatever the operator's lines must not change is decided
 * before them: for Hawser's roles, and for the clients that the environment keeps out. */
static void
add_own(const struct postgres *pg, struct pg_text *text)
{
    const char *const roles[] = {pg->config.replication_user, PG_SPARE_ROLE};
    const char *networks = pg->config.client_networks;

    for (size_t i = 0; i < HA_COUNT_OF(roles); i++) {
        pg_text_add(text, "host replication ");
        pg_text_add_name(text, roles[i]);
        pg_text_add(text, " all reject\nlocal replication ");
        pg_text_add_name(text, roles[i]);
        pg_text_add(text, " reject\n");
    }
    if (pg->config.is_client_tls_required) {
        pg_text_add(text, "# HA_CLIENT_TLS=required:\nhostnossl all,replication all all reject\n");
    }
    if (networks[strspn(networks, ", ")] != '\0') {
        add_outside(pg, text);
    }
    pg_text_add(text, "# hactl app:\nhostssl sameuser +" LOADER_GROUP " all scram-sha-256\n");
    pg_text_add(text,
                "# Gateways:\nhost all +" POOLER_GROUP " all scram-sha-256\n"
                "local all +" POOLER_GROUP " scram-sha-256\n");
    if (pg->hba->is_superuser_only) {
        pg_text_add(text, "# The restored rules are not in effect yet:\nhostssl all ");
        pg_text_add_name(text, pg->config.superuser);
        pg_text_add(text, " all scram-sha-256\n" PG_HBA_REJECT_ALL);
    } else {
        pg_text_add(text, "%s", pg->hba->own_hba.data);
    }
    pg_text_add(text, "# The default:\n");
}

int
pg_hba_write(struct postgres *pg, struct err *err)
{
    struct pg_text hba = {0};
    struct pg_text ident = {0};
    int rc;

    pg_text_add(&hba, "# Written by the agent; changes are lost.\nlocal all ");
    pg_text_add_name(&hba, pg->config.superuser);
    pg_text_add(&hba,
                " peer map=hawser\nlocal all " PG_SPARE_ROLE
                " peer map=hawser\nhost all " PG_SPARE_ROLE " all reject\n");
    if (pg->hba->installer.len > 0) {
        pg_text_add(&hba, "local all %s peer map=hawser\n", pg->hba->installer.data);
    }
    add_replication(pg, pg->config.replication_user, &hba);
    if (!pg->hba->is_closed && (pg->hba->own_hba.len > 0 || pg->hba->is_superuser_only)) {
        add_own(pg, &hba);
    }
    if (!pg->hba->is_closed) {
        add_clients(pg, &hba);
    }

    pg_text_add(&ident, "# Written by the agent; changes are lost.\nhawser root ");
    pg_text_add_name(&ident, pg->config.superuser);
    pg_text_add(&ident, "\nhawser ");
    pg_text_add_name(&ident, pg->paths.os_user);
    pg_text_add(&ident, " ");
    pg_text_add_name(&ident, pg->config.superuser);
    pg_text_add(&ident, "\nhawser root " PG_SPARE_ROLE "\nhawser ");
    pg_text_add_name(&ident, pg->paths.os_user);
    pg_text_add(&ident, " " PG_SPARE_ROLE "\n");
    if (pg->hba->installer.len > 0) {
        pg_text_add(&ident, "hawser ");
        pg_text_add_name(&ident, pg->paths.os_user);
        pg_text_add(&ident, " %s\n", pg->hba->installer.data);
    }
    if (pg->hba->own_ident.len > 0) {
        pg_text_add(&ident, "%s", pg->hba->own_ident.data);
    }

    rc = pg_file_put(pg, pg->paths.ident, &ident, err);
    if (rc != HA_OK) {
        pg_text_free(&hba);
        return rc;
    }
    return pg_file_put(pg, pg->paths.hba, &hba, err);
}

void
pg_hba_put_in_force(struct postgres *pg)
{
    struct err err = {0};

    if (!pg_postmaster_is_real(pg)) {
        return;
    }
    if (pg_hba_write(pg, &err) != HA_OK) {
        pg_log(pg, LOG_LEVEL_ERROR, "access_files", "%s", err.text);
        return;
    }
    pg_postmaster_reload(pg);
}

void
pg_hba_set_gate(struct postgres *pg, bool is_open)
{
    if (pg->hba->is_closed != !is_open) {
        pg->hba->is_closed = !is_open;
        pg_hba_put_in_force(pg);
    }
}

void
pg_hba_set_superuser_only(struct postgres *pg, bool is_on)
{
    if (pg->hba->is_superuser_only != is_on) {
        pg->hba->is_superuser_only = is_on;
        pg_hba_put_in_force(pg);
    }
}

bool
pg_hba_is_superuser_only(const struct postgres *pg)
{
    return pg->hba->is_superuser_only;
}

void
pg_hba_set_members(struct postgres *pg, const char *const addresses[], size_t n)
{
    char members[HA_COUNT_OF(pg->hba->members)][HA_ADDRESS_MAX];

    memset(members, 0, sizeof members);
    n = n < HA_COUNT_OF(members) ? n : HA_COUNT_OF(members);
    for (size_t i = 0; i < n; i++) {
        (void)snprintf(members[i], sizeof members[i], "%s", addresses[i]);
    }
    if (n != pg->hba->n_members || memcmp(members, pg->hba->members, sizeof members) != 0) {
        memcpy(pg->hba->members, members, sizeof members);
        pg->hba->n_members = n;
        pg_hba_put_in_force(pg);
    }
}

static bool
replace_text(struct pg_text *have, struct pg_text *take_text)
{
    const bool is_same =
        have->len == take_text->len && (have->len == 0 || strcmp(have->data, take_text->data) == 0);

    pg_text_free(have);
    *have = *take_text;
    *take_text = (struct pg_text){0};
    return !is_same;
}

static void
add_expelled(const struct postgres *pg, const char *address, struct pg_text *text)
{
    const bool is_v6 = strchr(address, ':') != NULL;
    struct in6_addr parsed;

    if (inet_pton(is_v6 ? AF_INET6 : AF_INET, address, &parsed) == 1) {
        pg_text_add(text, "hostssl " REPLICATION_DATABASES " ");
        pg_text_add_name(text, pg->config.replication_user);
        pg_text_add(text, " %s/%d reject\n", address, is_v6 ? 128 : 32);
    }
}

/* Only ha_fence enforces the comment. Without the module, the rule would admit any client that has
 * the password. */
void
pg_hba_set_member_keys(struct postgres *pg, const struct state *state)
{
    struct pg_text rules = {0};

    if (pg->config.fence_library[0] == '\0') {
        return;
    }
    for (size_t i = 0; i < HA_EXPELLED_MAX; i++) {
        add_expelled(pg, state->expelled[i], &rules);
    }
    pg_text_add(&rules, "hostssl " REPLICATION_DATABASES " ");
    pg_text_add_name(&rules, pg->config.replication_user);
    pg_text_add(&rules, " all scram-sha-256 " MEMBER_TOKEN_COMMENT "%s", pg->config.self);
    for (const struct member *m = state->members; m < state->members + state_slots(state); m++) {
        if (m->id == 0 || m->kind == MEMBER_WITNESS || !member_key_is_set(&m->key) ||
            admission_is_expelled(state, m->address)) {
            continue;
        }
        for (size_t i = 0; i < sizeof m->key.bytes; i++) {
            pg_text_add(&rules, "%s%02x", i == 0 ? " " : "", m->key.bytes[i]);
        }
    }
    pg_text_add(&rules, "\n");
    if (replace_text(&pg->hba->token_rules, &rules)) {
        pg_hba_put_in_force(pg);
    }
}

bool
pg_hba_set_own(struct postgres *pg, struct pg_text *take_hba, struct pg_text *take_ident)
{
    const bool is_hba_new = replace_text(&pg->hba->own_hba, take_hba);
    const bool is_new = replace_text(&pg->hba->own_ident, take_ident) || is_hba_new;

    if (is_new) {
        pg_hba_put_in_force(pg);
    }
    return is_new;
}

void
pg_hba_set_installer(struct postgres *pg, const char *role)
{
    struct pg_text name = {0};

    if (role[0] != '\0' && strcmp(role, pg->config.superuser) != 0 && strchr(role, '\n') == NULL) {
        pg_text_add_name(&name, role);
    }
    if (replace_text(&pg->hba->installer, &name)) {
        pg_hba_put_in_force(pg);
    }
}

void
pg_hba_free(struct postgres *pg)
{
    pg_text_free(&pg->hba->installer);
    pg_text_free(&pg->hba->token_rules);
    pg_text_free(&pg->hba->own_hba);
    pg_text_free(&pg->hba->own_ident);
}

const char *
pg_hba_member_named(const struct postgres *pg, const char *name)
{
    char slot[PG_SLOT_NAME_MAX];

    for (size_t i = 0; i < pg->hba->n_members; i++) {
        pg_slot_name(pg->hba->members[i], slot);
        if (strcmp(slot, name) == 0) {
            return pg->hba->members[i];
        }
    }
    return NULL;
}

void
pg_hba_init(struct postgres *pg)
{
    pg->hba = pg_parts_new_state(pg, sizeof *pg->hba);
}
