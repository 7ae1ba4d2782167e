#include "tools/hapool/tls_files.h"

#include <string.h>

#include "base/system/clock.h"
#include "base/text.h"
#include "tools/hapool/agents/page.h"
#include "tools/hapool/env.h"
#include "tools/hapool/out.h"
#include "trust/authority.h"
#include "trust/files.h"

#define RENEW_MS (TRUST_DAY_S * 1000)
#define AGAIN_MS 1000
#define NAMES_MS 60000

static const char *
env_or(const char *name, const char *fallback)
{
    const char *value = env_get(name);

    return value == NULL ? fallback : value;
}

static const char *
names(void)
{
    return env_or("HA_GATEWAY_NAMES", env_or("HA_GATEWAY", "pgpool"));
}

int
tls_files_read(struct tls_files *t, struct err *err)
{
    const struct trust_files files = {.prefix = "HA_TLS",
                                      .cert = env_or("HA_TLS_CERT_FILE", ""),
                                      .key = env_or("HA_TLS_KEY_FILE", ""),
                                      .ca = env_or("HA_TLS_CA_FILE", "")};
    const uint64_t stamp = trust_files_stamp(&files);
    struct trust_material next = {0};
    struct err why = {0};
    int rc;

    if (trust_names_check(names(), TRUST_GATEWAY, &why) != HA_OK) {
        return err_set(err, HA_EINVAL, "HA_GATEWAY_NAMES: %s", why.text);
    }
    if ((files.cert[0] != 0) != (files.key[0] != 0) || (files.cert[0] != 0 && files.ca[0] == 0)) {
        return err_set(err,
                       HA_EINVAL,
                       "%s is not set. Set all of HA_TLS_CERT_FILE, HA_TLS_KEY_FILE and "
                       "HA_TLS_CA_FILE, or only HA_TLS_CA_FILE, or none of them",
                       files.cert[0] == 0  ? "HA_TLS_CERT_FILE"
                       : files.key[0] == 0 ? "HA_TLS_KEY_FILE"
                                           : "HA_TLS_CA_FILE");
    }
    if (files.ca[0] == 0 || (t->own.cas != NULL && stamp == t->own_stamp)) {
        return HA_OK;
    }
    if ((rc = trust_files_load(&files, time(NULL), &next, err)) == HA_OK) {
        trust_material_free(&t->own);
        t->own = next;
        t->own_stamp = stamp;
        t->is_own_written = false;
    }
    return rc;
}

static int
put(const char *dir,
    const char *name,
    const struct trust_material *m,
    unsigned part,
    struct err *err)
{
    char *pem = trust_material_pem(m, part);
    struct out o;
    int rc = out_open(&o, dir, name, err);

    REQUIRE(pem != NULL, "there is memory for a certificate");
    if (rc == HA_OK) {
        (void)fputs(pem, o.f);
        rc = out_close(&o, err);
    }
    trust_text_free(pem);
    return rc;
}

static int
put_all(struct tls_files *t, const char *dir, const struct trust_material *m, struct err *err)
{
    int rc = put(dir, "ca.crt", t->own.cas != NULL ? &t->own : m, TRUST_PEM_CAS, err);

    if (rc == HA_OK && m->cert != NULL &&
        (rc = put(dir, "gateway.key", m, TRUST_PEM_KEY, err)) == HA_OK &&
        (rc = put(dir, "gateway.crt", m, TRUST_PEM_CERT, err)) == HA_OK) {
        t->is_complete = true;
    }
    return rc;
}

static int
put_issued(struct tls_files *t, const char *dir, const struct call_result *result, struct err *err)
{
    const char *cert = text_of(result->json, "certificate");
    const char *ca = text_of(result->json, "ca");
    STACK_OF(X509) *certs = trust_certs_parse(cert, strlen(cert));
    const struct trust_material m = {.cert = sk_X509_value(certs, 0),
                                     .key = t->made.key,
                                     .cas = trust_certs_parse(ca, strlen(ca))};
    int rc;

    if (result->status != 200) {
        rc = err_set(err,
                     HA_EFAILED,
                     "cannot get a TLS certificate from the agent: %s. The gateway tries again "
                     "automatically. If this continues, run: hactl doctor",
                     hapool_agents_trouble(result));
    } else if (m.cert == NULL || m.cas == NULL || X509_check_private_key(m.cert, m.key) != 1) {
        rc = err_set(err,
                     HA_EFAILED,
                     "the agent did not return a certificate for this gateway's key. The gateway "
                     "tries again automatically. If this continues, run: hactl doctor");
    } else {
        rc = put_all(t, dir, &m, err);
    }
    sk_X509_pop_free(certs, X509_free);
    sk_X509_pop_free(m.cas, X509_free);
    return rc;
}

/* During a deployment, the agents may get a new name later than the gateway. So it asks again, but
 * replaces its files only if it then gets other names. */
static bool
take_answer(struct tls_files *t, const char *dir, int64_t now, struct err *err)
{
    const struct call_result *result = call_result(t->call);
    const char *refused = text_of(result->json, "refused_names");
    const bool is_needed = now >= t->renew_at || strcmp(refused, t->refused) != 0;
    const bool is_written = is_needed && put_issued(t, dir, result, err) == HA_OK;

    if (is_written) {
        (void)text_copy(t->refused, sizeof t->refused, refused);
        t->renew_at = now + RENEW_MS;
    }
    if (is_written && refused[0] != 0) {
        (void)err_set(
            err,
            HA_EREFUSED,
            "clients cannot verify this gateway by these names, because the agents do not "
            "have them in HA_GATEWAY_NAMES: %.200s",
            refused);
    }
    t->ask_at = is_needed && !is_written ? now + AGAIN_MS : now;
    t->names_at = now + NAMES_MS;
    return is_written;
}

static void
ask(struct tls_files *t, struct hapool_agents *agents)
{
    char *public_key;

    if (t->made.key == NULL) {
        t->made.key = trust_key_new();
    }
    public_key = trust_material_pem(&t->made, TRUST_PEM_PUBLIC_KEY);
    t->call =
        hapool_agents_post(agents,
                           "/hawser/certificate",
                           json_pack("{s:s,s:s}", "public_key", public_key, "names", names()));
    trust_text_free(public_key);
}

bool
tls_files_keep(struct tls_files *t,
               const struct hapool_config *config,
               struct hapool_agents *agents,
               const struct hapool_fact *fact)
{
    const int64_t now = clock_ms();
    struct err err = {0};
    bool is_written = false;

    if (t->own.cas != NULL && !t->is_own_written) {
        is_written = put_all(t, config->run_dir, &t->own, &err) == HA_OK;
        t->is_own_written = is_written;
    } else if (t->call != NULL && call_result(t->call) != NULL) {
        is_written = take_answer(t, config->run_dir, now, &err);
        call_end(t->call);
        t->call = NULL;
    } else if (t->call == NULL && t->own.cert == NULL && fact->reign != 0 && now >= t->ask_at &&
               (now >= t->renew_at || fact->authorities != t->authorities ||
                (t->refused[0] != 0 && now >= t->names_at))) {
        t->renew_at = fact->authorities != t->authorities ? now : t->renew_at;
        t->authorities = fact->authorities;
        ask(t, agents);
    }
    if (err.text[0] != 0 && strcmp(err.text, t->said.text) != 0) {
        hapool_say("certificate", "%s", err.text);
        t->said = err;
    }
    return is_written;
}
