#include "agent/postgres/pg_hba.h"

#include <stdio.h>
#include <string.h>

#include "agent/postgres/pg_file.h"
#include "agent/postgres/pg_log.h"
#include "agent/postgres/pg_postmaster.h"
#include "agent/postgres/pg_state.h"
#include "agent/postgres/pg_text.h"
#include "agent/postgres/pg_way.h"

static void
add_hba_line(struct pg_text *text, const char *database, const char *user, const char *address)
{
    const char *const width =
        strchr(address, '/') != NULL ? "" : (strchr(address, ':') != NULL ? "/128" : "/32");

    pg_text_add(text, "host %s ", database);
    if (user != NULL) {
        pg_text_add_name(text, user);
    } else {
        pg_text_add(text, "all");
    }
    pg_text_add(text, " %s%s scram-sha-256\n", address, width);
}

/* Client networks, comma-separated; pg_find.c has checked their characters. */
static void
add_networks(struct pg_text *text, const char *networks)
{
    static const char SEPARATORS[] = ", ";
    char one[64];

    if (networks[strspn(networks, SEPARATORS)] == '\0') {
        pg_text_add(text, "host all all all scram-sha-256\n");
        return;
    }
    while (*(networks += strspn(networks, SEPARATORS)) != '\0') {
        const size_t len = strcspn(networks, SEPARATORS);

        (void)snprintf(one, sizeof one, "%.*s", (int)len, networks);
        add_hba_line(text, "all", NULL, one);
        networks += len;
    }
}

int
pg_hba_write(struct postgres *pg, struct err *err)
{
    static const char *const LOOPBACK[] = {"127.0.0.1", "::1"};
    const char *const repl = pg->config.replication_user;
    const bool is_open = !pg->hba.is_closed;
    struct pg_text hba = {0};
    struct pg_text ident = {0};
    int rc;

    pg_text_add(&hba, "# Written by the agent; changes are lost.\nlocal all ");
    pg_text_add_name(&hba, pg->config.superuser);
    pg_text_add(&hba,
                " peer map=hawser\nlocal all " PG_SPARE_ROLE
                " peer map=hawser\nhost all " PG_SPARE_ROLE " all reject\n");
    if (is_open) {
        pg_text_add(&hba, "local all all scram-sha-256\n");
    }
    for (size_t i = 0; i < HA_COUNT_OF(LOOPBACK); i++) {
        add_hba_line(&hba, "replication", repl, LOOPBACK[i]);
        add_hba_line(&hba, "all", is_open ? NULL : repl, LOOPBACK[i]);
    }
    for (size_t i = 0; i < pg->hba.n_members; i++) {
        add_hba_line(&hba, "replication", repl, pg->hba.members[i]);
        add_hba_line(&hba, "all", is_open ? NULL : repl, pg->hba.members[i]);
    }
    if (is_open) {
        add_networks(&hba, pg->config.client_networks);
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

    rc = pg_file_put(pg, pg->paths.ident, &ident, err);
    if (rc != HA_OK) {
        pg_text_free(&hba);
        return rc;
    }
    return pg_file_put(pg, pg->paths.hba, &hba, err);
}

/* In a running server; else they are written when it starts. */
static void
put_in_force(struct postgres *pg)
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
    if (pg->hba.is_closed != !is_open) {
        pg->hba.is_closed = !is_open;
        put_in_force(pg);
    }
}

void
pg_hba_set_members(struct postgres *pg, const char *const addresses[], size_t n)
{
    char members[HA_COUNT_OF(pg->hba.members)][HA_ADDRESS_MAX];

    memset(members, 0, sizeof members);
    n = n < HA_COUNT_OF(members) ? n : HA_COUNT_OF(members);
    for (size_t i = 0; i < n; i++) {
        (void)snprintf(members[i], sizeof members[i], "%s", addresses[i]);
    }
    if (n != pg->hba.n_members || memcmp(members, pg->hba.members, sizeof members) != 0) {
        memcpy(pg->hba.members, members, sizeof members);
        pg->hba.n_members = n;
        put_in_force(pg);
    }
}
