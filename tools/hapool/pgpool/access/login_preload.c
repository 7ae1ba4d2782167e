/*
 * The login of a client whose line of pool_hba.conf says `password`. Pgpool's request never reaches
 * that client. The library hears its SCRAM proof or its password, and logs in to the servers with
 * the key that follows from it. Pgpool sees servers that ask for nothing.
 *
 * A server judges each new connection. A cached one opens only to the key that it was made with.
 */
#include "tools/hapool/pgpool/preload.h"

#include <openssl/md5.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

#include "fence/gateway_login.h"
#include "fence/pooled_mark.h"
#include "trust/secrets/pooler_login.h"

#define QUESTION_MS 1000 /* then a new connection is tried, which can wait for another primary */

#define QUESTION "SELECT pg_catalog.current_setting('" GATEWAY_OUTDATED_SETTING "', true)"

static const char STAND_IN[] = "p\0\0\0\6\n"; /* no password of pool_passwd begins so */

static struct {
    enum { STEP_DONE = 0, STEP_BEGUN, STEP_PGPOOLS, STEP_OURS } step;
    enum { HEARD_NOTHING = 0, HEARD_PROOF, HEARD_PASSWORD } heard;
    bool is_local;
    bool is_admitted; /* by a server, or as the owner of the cached connections */
    size_t n_pending; /* of STAND_IN */
    struct talk password;
    struct scram exchange;
    struct scram_keys keys;
} login;

/* Whose the cached connections are. */
static struct {
    bool is_ours; /* Pgpool believes that their servers ask for nothing */
    char role[ROLE_MAX];
    char database[ROLE_MAX];        /* another one may have another method */
    struct scram_verifier verifier; /* of the key that the servers have accepted, if any */
} kept;

void
login_forget(void)
{
    OPENSSL_cleanse(&login, sizeof login);
}

void
login_begin(bool is_local)
{
    login_forget();
    login.step = STEP_BEGUN;
    login.is_local = is_local;
}

bool
login_is_ours(void)
{
    return login.step == STEP_OURS;
}

bool
login_is_pgpools(void)
{
    return login.step == STEP_PGPOOLS;
}

/* ---- the client ---- */

static void
tell(enum auth request, const char *text, size_t n)
{
    char body[4 + SCRAM_TEXT_MAX] = {0, 0, 0, (char)request};

    memcpy(body + 4, text, n);
    talk_write(NULL, 'R', body, 4 + n);
}

static void
ask(enum auth request, const char *text, size_t n, struct talk *answer)
{
    frontend_limit_wait(true);
    tell(request, text, n);
    if (talk_read(NULL, answer) != 'p') {
        cache_shut(SHUT_RDWR); /* Pgpool's Terminate would be an error in the server's log */
        exit(EXIT_AND_RESTART);
    }
    frontend_limit_wait(false);
}

static void
require_of_client(bool is_well)
{
    if (!is_well) {
        talk_fail("08P01",
                  "malformed password or SCRAM message, or wrong channel binding. Check that the "
                  "client connects directly to the gateway, and update its driver");
    }
}

static void
hear_password(void)
{
    if (login.heard == HEARD_PROOF || (frontend.ssl == NULL && !login.is_local)) {
        talk_fail("28000",
                  "this role cannot log in with SCRAM, so the gateway requires a TLS connection. "
                  "Add sslmode=require to the client's connection settings");
    }
    if (login.heard == HEARD_NOTHING) {
        (void)(frontend.ssl != NULL && SSL_set_options(frontend.ssl, SSL_OP_CLEANSE_PLAINTEXT));
        ask(AUTH_PASSWORD, "", 0, &login.password);
        (void)(frontend.ssl != NULL && SSL_clear_options(frontend.ssl, SSL_OP_CLEANSE_PLAINTEXT));
        require_of_client(strlen(login.password.body) + 1 == login.password.n);
        login.heard = HEARD_PASSWORD;
    }
}

/* RFC 5929. Returns the size, or 0 where there is no channel to bind. */
static unsigned
hash_certificate(uint8_t *out)
{
    X509 *own = frontend.ssl == NULL ? NULL : SSL_get_certificate(frontend.ssl);
    int kind = NID_undef;
    unsigned n = 0;

    if (own != NULL && X509_get_signature_info(own, &kind, NULL, NULL, NULL) == 1) {
        const bool is_weak = kind == NID_md5 || kind == NID_sha1;
        const EVP_MD *hash = EVP_get_digestbynid(is_weak ? NID_sha256 : kind);

        (void)(hash != NULL && X509_digest(own, hash, out, &n));
    }
    return n;
}

static void
hear_proof(const char *salt)
{
    struct scram_offer offer = {.salt = salt, .nonce = talk_make_nonce()};
    struct scram *x = &login.exchange;
    const char *list;
    struct talk m;

    offer.n_channel = hash_certificate(offer.channel);
    const size_t n = scram_list(&offer, &list);

    ask(AUTH_SASL, list, n, &m);
    require_of_client(scram_challenge(x, &offer, m.body, m.n));
    ask(AUTH_SASL_CONTINUE, x->challenge, strlen(x->challenge), &m);
    require_of_client(scram_take_proof(x, m.body, m.n));
    OPENSSL_cleanse(&m, sizeof m);
    login.heard = HEARD_PROOF;
}

/* Where no server judges the proof. `verifier` must be the role's present one. */
static void
require_proof(const struct scram_verifier *verifier)
{
    char text[ROLE_MAX + 64];

    if (login.heard != HEARD_PROOF || !scram_recover(&login.exchange, verifier, &login.keys)) {
        (void)snprintf(
            text, sizeof text, "password authentication failed for user \"%s\"", startup_role());
        talk_fail("28P01", text);
    }
}

/* ---- a new connection ---- */

/* A rule with `trust` has matched the gateway's address, which says nothing about the client. */
static void
check_trusted(SSL *server)
{
    struct scram_verifier verifier;

    lookup_verifier(server, &verifier);
    if (login.heard == HEARD_NOTHING && verifier.salt[0] != 0) {
        hear_proof(verifier.salt);
    }
    require_proof(&verifier);
}

/* Without a key, the server gets a wrong proof, and so refuses and logs in its own words. */
static void
answer_scram(SSL *server)
{
    struct scram x;
    const char *salt = talk_begin_scram(server, &x);
    const uint64_t n_lookups = verifier_count_lookups();

    if (login.heard == HEARD_NOTHING) {
        hear_proof(salt);
    }
    /* A proof for another salt does not show that the password is wrong. */
    talk_require(login.heard != HEARD_PROOF || strcmp(scram_salt(&login.exchange), salt) == 0);
    if (strcmp(login.keys.verifier.salt, salt) != 0) {
        (void)(login.heard == HEARD_PROOF
                   ? verifier_recover(server, &login.exchange, n_lookups, &login.keys)
                   : scram_derive(login.password.body, salt, &login.keys));
    }
    talk_end_scram(server, &x, &login.keys);
}

/* Replaces `text` with the hexadecimal MD5 of it and of `more`. */
static void
md5(char *text, const char *more, size_t n)
{
    const size_t len = strlen(text);
    uint8_t digest[MD5_DIGEST_LENGTH];

    memcpy(text + len, more, n);
    talk_require(EVP_Digest(text, len + n, digest, NULL, EVP_md5(), NULL) == 1);
    for (size_t i = 0; i < sizeof digest; i++) {
        (void)snprintf(text + 2 * i, 3, "%02x", digest[i]);
    }
}

/* For the rules md5, password, ldap, pam and radius. */
static void
answer_password(SSL *server, enum auth request, struct talk *m)
{
    char text[3 + TALK_MAX + sizeof kept.role] = "md5";
    const char *answer = request == AUTH_MD5 ? text : login.password.body;

    hear_password();
    if (request == AUTH_MD5) {
        memcpy(text + 3, login.password.body, login.password.n);
        md5(text + 3, kept.role, strlen(kept.role));
        md5(text + 3, m->body + 4, 4);
    }
    talk_write(server, 'p', answer, strlen(answer) + 1);
    OPENSSL_cleanse(text, sizeof text);
    talk_require(talk_read_request(server, m) == AUTH_OK);
}

void
login_note_connection(void)
{
    OPENSSL_cleanse(&kept, sizeof kept);
    login.is_admitted = false;
}

void
login_at_server(SSL *server)
{
    struct talk m;
    const enum auth request = talk_read_request(server, &m);

    kept.is_ours = true;
    (void)snprintf(kept.role, sizeof kept.role, "%s", startup_role());
    (void)snprintf(kept.database, sizeof kept.database, "%s", startup_database());
    if (request == AUTH_SASL) {
        answer_scram(server);
        kept.verifier = login.keys.verifier;
    } else if (request == AUTH_PASSWORD || request == AUTH_MD5) {
        answer_password(server, request, &m);
    } else if (request != AUTH_OK) {
        talk_fail(
            "28000",
            "pg_hba.conf requires an authentication method that the gateway does not support. Use "
            "scram-sha-256 for this role, or connect directly to the database server");
    } else if (login.heard != HEARD_PASSWORD) {
        check_trusted(server);
    }
    login.is_admitted = true;
}

/* ---- a cached connection ---- */

static bool
is_session_current(SSL *server, const char *question)
{
    struct talk m;

    talk_write(server, 'Q', question, strlen(question) + 1);
    return talk_read_result(server, "TCN", &m) && strcmp(m.body, "off") == 0;
}

/* After false, an answer may be half read, so the cache must be dropped. */
static bool
ask_each_server(const char *question)
{
    sigset_t closing;
    sigset_t before;

    (void)sigemptyset(&closing);
    (void)sigaddset(&closing, SIGUSR1); /* Pgpool's handler frees an idle connection */
    (void)sigprocmask(SIG_BLOCK, &closing, &before);
    bool is_well = !cache_is_empty() && cache_ms_left() > 0;

    talk_limit(QUESTION_MS);
    for (unsigned i = 0; is_well && cache_server(i) != NULL; i++) {
        is_well = is_session_current(cache_server(i), question);
    }
    talk_limit(0);
    (void)sigprocmask(SIG_SETMASK, &before, NULL);
    return is_well;
}

/* The servers may still close the connections afterwards. */
static bool
is_cache_current(void)
{
    return ask_each_server(KEPT_MARK QUESTION);
}

/* The same question without the mark, after which the servers leave the connections open. */
static bool
claim_cache(void)
{
    return ask_each_server(QUESTION);
}

/* Unlike a SELECT, a SHOW does not wait for the replay on a standby. */
bool
login_release_cache(void)
{
    return ask_each_server(KEPT_MARK "SHOW " GATEWAY_OUTDATED_SETTING);
}

/* Without the first question, the owner of a new password would get the old salt. The second one
 * covers the time that the client has taken. */
static bool
owns_cache(void)
{
    if (kept.verifier.salt[0] == 0 || strcmp(kept.role, startup_role()) != 0 ||
        strcmp(kept.database, startup_database()) != 0) {
        return false;
    }
    if (login.heard == HEARD_NOTHING) {
        if (!is_cache_current()) {
            return false;
        }
        hear_proof(kept.verifier.salt);
        const bool is_still_current = claim_cache();

        if (is_still_current) {
            require_proof(&kept.verifier);
        }
        return is_still_current;
    }
    return claim_cache() && scram_derive(login.password.body, kept.verifier.salt, &login.keys) &&
           CRYPTO_memcmp(login.keys.verifier.stored, kept.verifier.stored, SCRAM_KEY) == 0;
}

/* Should Pgpool not close the connections, they can carry no session all the same. */
static void
drop_cache(void)
{
    cache_expire();
    cache_close_if_expired();
    cache_shut(SHUT_RDWR);
}

/* ---- Pgpool ---- */

static void
take_over(void)
{
    /* No server gives out the verifier of a gateway's own role. */
    const bool is_gateway = strncmp(startup_role(), POOLER_GROUP, strlen(POOLER_GROUP)) == 0;

    if (login.is_local || is_gateway) {
        hear_password();
    }
    login.is_admitted = owns_cache();
    if (!login.is_admitted) {
        drop_cache();
    }
    login.step = STEP_OURS;
    login.n_pending = sizeof STAND_IN;
}

/* The one way from STEP_OURS into a session. */
static void
admit(void)
{
    char text[SCRAM_TEXT_MAX];

    talk_require(login.is_admitted);
    if (login.heard == HEARD_PROOF) {
        scram_sign(&login.exchange, &login.keys, text);
        tell(AUTH_SASL_FINAL, text, strlen(text));
    }
    login_forget();
}

/* Pgpool refuses the client, or challenges a role of pool_passwd. It sends the last message of that
 * exchange before it looks at its cache. */
static void
follow_pgpool(const uint8_t *bytes, size_t n)
{
    const bool is_request = bytes[0] == 'R' && n >= MESSAGE_HEAD_SIZE + 4;
    const size_t request = is_request ? preload_number_at(bytes + MESSAGE_HEAD_SIZE) : AUTH_OK;
    const bool is_asking = request == AUTH_SASL || request == AUTH_SASL_CONTINUE;

    talk_require(login.step != STEP_BEGUN || request == AUTH_SASL || bytes[0] == 'E');
    if (kept.is_ours || (request == AUTH_SASL_FINAL && !claim_cache())) {
        drop_cache();
    }
    frontend_limit_wait(is_asking);
    login.step = is_asking ? STEP_PGPOOLS : STEP_DONE;
}

size_t
login_take_write(const uint8_t *bytes, size_t n)
{
    static const uint8_t ASKS[] = {'R', 0, 0, 0, 8, 0, 0, 0, AUTH_PASSWORD};
    static const uint8_t ADMITS[] = {'R', 0, 0, 0, 8, 0, 0, 0, AUTH_OK};

    if (login.step == STEP_DONE || n == 0) {
        return 0;
    }
    if (login.step == STEP_BEGUN && n == sizeof ASKS && memcmp(bytes, ASKS, n) == 0) {
        take_over();
        return n;
    }
    if (login.step != STEP_OURS) {
        follow_pgpool(bytes, n);
    } else if (bytes[0] == 'E') {
        frontend_write(bytes, n);
        exit(EXIT_AND_RESTART);
    } else {
        talk_require(n >= sizeof ADMITS && memcmp(bytes, ADMITS, sizeof ADMITS) == 0);
        admit();
    }
    return 0;
}

size_t
login_pending(void)
{
    return login.n_pending;
}

size_t
login_read_answer(void *buf, size_t n)
{
    n = MIN(n, login.n_pending);
    memcpy(buf, STAND_IN + sizeof STAND_IN - login.n_pending, n);
    login.n_pending -= n;
    return n;
}
