#include "tools/hapool/copies.h"

#include <openssl/crypto.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "base/system/clock.h"
#include "base/text.h"
#include "tools/hapool/pgpool/access/scram.h"
#include "tools/hapool/pgpool/access/users.h"

#define TURN_MS 20
#define ROUNDS_MAX 100000 /* a role chooses its own count, and must not stall the loop */
#define NAMES_MAX 128
#define MORE ", ..."

/* By the place in users_listed(): what was compared last. */
static struct comparison {
    struct user user;
    struct scram_verifier verifier;
    bool is_refused;
} compared[USERS_MAX];

static struct {
    PGresult *rows; /* NULL = no comparison is under way */
    int next;
    char names[NAMES_MAX];
} pass;

static char refused[NAMES_MAX];

char *
copies_add_query(PGconn *conn, const char *question)
{
    const struct users *users = users_listed();
    char *text = NULL;
    size_t len;
    FILE *f = MUST(open_memstream(&text, &len));

    (void)fputs(question, f);
    if (users->n > 0) {
        (void)fputs("; SELECT usename, passwd FROM pg_catalog.unnest(ARRAY[NULL", f);
        for (unsigned i = 0; i < users->n; i++) {
            char *name = PQescapeLiteral(conn, users->at[i].name, strlen(users->at[i].name));

            (void)fprintf(f, ", %s", name != NULL ? name : "NULL");
            PQfreemem(name);
        }
        (void)fputs("]::pg_catalog.name[]) r, pg_catalog." POOLER_LOOKUP "(r)", f);
    }
    (void)fclose(f);
    return MUST(text);
}

void
copies_take(PGresult *take_result)
{
    PQclear(pass.rows);
    pass.rows = take_result;
    pass.next = 0;
    pass.names[0] = 0;
}

static bool
is_refused(const char *role, const char *rolpassword)
{
    const struct users *users = users_listed();
    struct scram_verifier verifier = {0};
    struct scram_keys keys;
    unsigned i = 0;

    while (i < users->n && strcmp(users->at[i].name, role) != 0) {
        i++;
    }
    if (i == users->n || !scram_read_verifier(rolpassword, &verifier) ||
        strtol(rolpassword + strlen(SCRAM_NAME "$"), NULL, 10) > ROUNDS_MAX) {
        return false;
    }
    struct comparison *last = &compared[i];

    if (memcmp(&last->user, &users->at[i], sizeof last->user) != 0 ||
        memcmp(&last->verifier, &verifier, sizeof verifier) != 0) {
        last->user = users->at[i];
        last->verifier = verifier;
        last->is_refused = scram_derive(last->user.password, verifier.salt, &keys) &&
                           memcmp(keys.verifier.stored, verifier.stored, SCRAM_KEY) != 0;
        OPENSSL_cleanse(&keys, sizeof keys);
    }
    return last->is_refused;
}

/* False if the list is full. */
static bool
add_name(const char *role)
{
    const size_t len = strlen(pass.names);
    const bool fits = len + strlen(", ") + strlen(role) + sizeof MORE <= NAMES_MAX;

    (void)snprintf(
        pass.names + len, NAMES_MAX - len, "%s%s", fits && len > 0 ? ", " : "", fits ? role : MORE);
    return fits;
}

void
copies_compare(void)
{
    const int64_t until = clock_ms() + TURN_MS;

    if (pass.rows == NULL) {
        return;
    }
    for (; pass.next < PQntuples(pass.rows); pass.next++) {
        const char *role = PQgetvalue(pass.rows, pass.next, 0);

        if (clock_ms() >= until) {
            return;
        }
        if (is_refused(role, PQgetvalue(pass.rows, pass.next, 1)) && !add_name(role)) {
            break;
        }
    }
    memcpy(refused, pass.names, sizeof refused);
    text_make_printable(refused);
    copies_take(NULL);
}

const char *
copies_refused(void)
{
    return users_listed()->n > 0 ? refused : "";
}
