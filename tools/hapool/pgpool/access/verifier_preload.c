/*
 * The verifiers that turn a client's proof into its key, in memory that all children share. They
 * admit nobody, because a server judges that key. So an old one does no harm, and a server is asked
 * only when a proof does not fit.
 *
 * Look-ups take turns, and each one answers all logins of its role that were challenged before it
 * began. So neither a pool's first logins nor a crowd with a wrong password floods the server.
 */
#include "tools/hapool/pgpool/preload.h"

#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>

#define KNOWN_MAX 1024
#define TURN_S 2 /* a look-up at a lost server delays the others no longer than this */

struct entry {
    char role[ROLE_MAX];
    uint64_t lookup; /* its number, from 1 */
    struct scram_verifier verifier;
};

static struct shared {
    pthread_mutex_t turn;
    _Atomic uint64_t n_lookups;
    pthread_mutex_t table; /* guards what follows */
    uint64_t n_added;
    struct entry entries[KNOWN_MAX];
} * known;

__attribute__((constructor)) static void
begin(void)
{
    pthread_mutexattr_t kind;

    known = mmap(NULL, sizeof *known, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (known == MAP_FAILED || pthread_mutexattr_init(&kind) != 0 ||
        pthread_mutexattr_setpshared(&kind, PTHREAD_PROCESS_SHARED) != 0 ||
        pthread_mutexattr_setrobust(&kind, PTHREAD_MUTEX_ROBUST) != 0 ||
        pthread_mutex_init(&known->turn, &kind) != 0 ||
        pthread_mutex_init(&known->table, &kind) != 0) {
        abort();
    }
}

static void
lock_table(void)
{
    if (pthread_mutex_lock(&known->table) == EOWNERDEAD) {
        known->n_added = 0; /* an entry may be half written */
        (void)pthread_mutex_consistent(&known->table);
    }
}

/* KNOWN_MAX if the role has no entry. */
static unsigned
find_entry(void)
{
    for (unsigned i = 0; i < known->n_added && i < KNOWN_MAX; i++) {
        if (strcmp(known->entries[i].role, startup_role()) == 0) {
            return i;
        }
    }
    return KNOWN_MAX;
}

static struct entry
recall(void)
{
    lock_table();
    const unsigned at = find_entry();
    const struct entry copy = at != KNOWN_MAX ? known->entries[at] : (struct entry){0};

    (void)pthread_mutex_unlock(&known->table);
    return copy;
}

static struct entry
look_up(SSL *server)
{
    struct entry entry = {.lookup = ++known->n_lookups};

    (void)snprintf(entry.role, sizeof entry.role, "%s", startup_role());
    lookup_verifier(server, &entry.verifier);
    lock_table();
    const unsigned at = find_entry();

    known->entries[at != KNOWN_MAX ? at : known->n_added++ % KNOWN_MAX] = entry;
    (void)pthread_mutex_unlock(&known->table);
    return entry;
}

/* A child whose look-up fails exits during its turn. */
static bool
await_turn(void)
{
    struct timespec until;

    (void)clock_gettime(CLOCK_MONOTONIC, &until);
    until.tv_sec += TURN_S;
    const int rc = pthread_mutex_clocklock(&known->turn, CLOCK_MONOTONIC, &until);

    return rc == 0 || (rc == EOWNERDEAD && pthread_mutex_consistent(&known->turn) == 0);
}

uint64_t
verifier_count_lookups(void)
{
    return known->n_lookups;
}

bool
verifier_recover(SSL *server, const struct scram *x, uint64_t n_earlier, struct scram_keys *keys)
{
    struct entry entry = recall();

    if (scram_recover(x, &entry.verifier, keys)) {
        return true;
    }
    const bool has_turn = await_turn();

    entry = recall();
    if (entry.lookup <= n_earlier && !scram_recover(x, &entry.verifier, keys)) {
        entry = look_up(server);
    }
    if (has_turn) {
        (void)pthread_mutex_unlock(&known->turn);
    }
    /* Otherwise the password was set since the challenge, and perhaps to the same text. */
    talk_require(entry.verifier.salt[0] == 0 || strcmp(entry.verifier.salt, scram_salt(x)) == 0);
    return scram_recover(x, &entry.verifier, keys);
}
