/*
 * Reads the rows of variables.def, and has the short functions that they name.
 */
#include "agent/config/config.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "agent/config/config_internal.h"
#include "agent/config/config_site.h"
#include "base/envfile.h"
#include "base/names.h"
#include "base/reserve.h"
#include "base/system/address.h"
#include "base/system/small_file.h"
#include "base/text.h"
#include "store/state/defaults.h"
#include "store/state/pins.h"
#include "store/state/sync.h"
#include "trust/secrets/key.h"

#define SCOPE_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_."
#define COMMON_NAME_MAX 64
#define CAUSES_MAX 360 /* of an error's text; further wrong variables are only named */

/* ---- what a type cannot say ---- */

static int
read_cluster_id(struct config *out, struct err *err)
{
    return config_parse_cluster_id("HA_CLUSTER_ID", out->cluster_id, &out->core.cluster_id, err);
}

static int
read_scope(struct config *out, struct err *err)
{
    const char *variable = config_env("HA_SCOPE") != NULL ? "HA_SCOPE" : "STACK";
    const char *stack = config_env("STACK");

    if (config_parse_text(
            variable, config_env_or_default(variable), out->scope, HA_NAME_MAX, err) != HA_OK) {
        return HA_EINVAL;
    }
    if (out->scope[strspn(out->scope, SCOPE_CHARACTERS)] != '\0') {
        return err_set(err,
                       HA_EINVAL,
                       "%s=%s: invalid name. Use only letters, digits and the characters - _ .",
                       variable,
                       out->scope);
    }
    (void)snprintf(out->stack, sizeof out->stack, "%s", stack != NULL ? stack : out->scope);
    return HA_OK;
}

/* What would only show when data are founded, or copied with all that lies in them. */
static int
check_names(struct config *out, struct err *err)
{
    const size_t len = strlen(out->pgdata);
    const bool is_role = strncmp(out->superuser, "pg_", 3) == 0;

    if (strcmp(out->superuser, out->replication_user) == 0) {
        return err_set(err,
                       HA_EINVAL,
                       "REPLICATION_USER=%s: must differ from POSTGRES_USER. Choose another name "
                       "for the replication role",
                       out->replication_user);
    }
    if (is_role || strncmp(out->replication_user, "pg_", 3) == 0) {
        return err_set(err,
                       HA_EINVAL,
                       "%s=%s: PostgreSQL reserves names that begin with pg_. Choose another name",
                       is_role ? "POSTGRES_USER" : "REPLICATION_USER",
                       is_role ? out->superuser : out->replication_user);
    }
    if (strncmp(out->state_dir, out->pgdata, len) == 0 && strchr("/", out->state_dir[len])) {
        return err_set(err,
                       HA_EINVAL,
                       "PGDATA=%s: HA_STATE_DIR=%s is inside it, so rebuilding the database would "
                       "delete the agent's files. Use two separate directories",
                       out->pgdata,
                       out->state_dir);
    }
    return HA_OK;
}

/* The official image knows it, and it must not be taken for done where it is not. */
static int
refuse_waldir(struct config *out, struct err *err)
{
    const char *waldir = config_env("POSTGRES_INITDB_WALDIR");

    (void)out;
    if (waldir != NULL) {
        return err_set(
            err,
            HA_EINVAL,
            "POSTGRES_INITDB_WALDIR=%s: not supported, because Hawser copies and rebuilds the data "
            "directory together with its WAL. Unset it, and put the whole volume on the fast disk",
            waldir);
    }
    return HA_OK;
}

static int
check_ports(struct config *out, struct err *err)
{
    if (out->port_database == out->port_peer || out->port_database == out->port_http ||
        out->port_peer == out->port_http) {
        return err_set(err,
                       HA_EINVAL,
                       "PORT_DATABASE=%u, HA_PEER_PORT=%u, HA_HTTP_PORT=%u: two of these ports are "
                       "equal. Use three different ports",
                       out->port_database,
                       out->port_peer,
                       out->port_http);
    }
    return HA_OK;
}

static int
read_networks(struct config *out, struct err *err)
{
    const char *clients = config_env("HA_CLIENT_NETWORKS");
    const char *http = config_env("HA_HTTP_NETWORKS");

    if (config_parse_networks("HA_CLIENT_NETWORKS",
                              clients == NULL ? "" : clients,
                              out->client_networks,
                              CONFIG_TEXT_MAX,
                              err) != HA_OK) {
        return HA_EINVAL;
    }
    return config_parse_networks(
        "HA_HTTP_NETWORKS", http == NULL ? "" : http, out->http_networks, CONFIG_TEXT_MAX, err);
}

static int
settle_last_mile(struct config *out, struct err *err)
{
    (void)err;
    if (out->core.mile_ms == 0) {
        out->core.mile_bytes = 0;
    } else if (config_env("HA_LAST_MILE") == NULL) {
        out->core.mile_bytes = MILE_BYTES_ANY;
    }
    return HA_OK;
}

static int
check_reads(struct config *out, struct err *err)
{
    /* With the default, the core takes such a standby out of the read address instead. */
    if (out->core.has_fresh_reads && out->is_fence_off && config_env("HA_STANDBY_READS") != NULL) {
        return err_set(err,
                       HA_EINVAL,
                       "HA_STANDBY_READS=fresh cannot be combined with HA_FENCE=off, because a "
                       "former primary could then return outdated data. Set HA_FENCE=on, or use "
                       "HA_STANDBY_READS=any if outdated reads are acceptable");
    }
    return HA_OK;
}

/* Sessions can wait for a renewal only behind the fence, in a server that outlives its lease. */
static int
check_short_lease(struct config *out, struct err *err)
{
    const struct core_config *core = &out->core;
    const uint32_t lease_ms = core->declaration.lease_ms;

    if (core->short_lease_ms >= lease_ms) {
        return err_set(
            err,
            HA_EINVAL,
            "HA_SHORT_LEASE_MS=%u: too long. This timeout for fast failover must be less than "
            "HA_LEASE_MS=%u. Use a lower value, or 0 to turn fast failover off",
            core->short_lease_ms,
            lease_ms);
    }
    if (core->short_lease_ms != 0 && (out->is_fence_off || core->lapse_ms < lease_ms)) {
        return err_set(err,
                       HA_EINVAL,
                       "HA_SHORT_LEASE_MS=%u: with the other settings, every short network delay "
                       "would shut down PostgreSQL. Set it to 0 to turn fast failover off. To keep "
                       "fast failover, use HA_FENCE=on together with HA_LAPSE_MS=%u or more",
                       core->short_lease_ms,
                       lease_ms);
    }
    return HA_OK;
}

static int
check_pause(struct config *out, struct err *err)
{
    if (out->core.pause_ms == 0 && out->core.on_busy == ON_BUSY_CALL_OFF) {
        return err_set(
            err,
            HA_EINVAL,
            "HA_PAUSE=call-off has no effect with HA_PAUSE_MS=0, because Hawser then does not wait "
            "for transactions. Set HA_PAUSE_MS above 0, or use HA_PAUSE=go");
    }
    return HA_OK;
}

static int
read_clone_from(struct config *out, struct err *err)
{
    struct core_config *core = &out->core;
    const char *value = config_env("HA_CLONE_FROM");

    out->backup.plan.is_clone_source = value != NULL && strcmp(value, "backup") == 0;
    core->clone_from[0] = 0;
    if (value == NULL || strcmp(value, "primary") == 0 || strcmp(value, "backup") == 0) {
        return HA_OK;
    }
    if (strcmp(value, "replica") == 0) {
        (void)snprintf(core->clone_from, sizeof core->clone_from, "%s", value);
        return HA_OK;
    }
    return config_parse_address("HA_CLONE_FROM", value, core->clone_from, err);
}

static int
read_statement_reserve(struct config *out, struct err *err)
{
    static const struct config_variable SIZE = {.name = "HA_STATEMENT_RESERVE",
                                                .type = VARIABLE_BYTES};
    const struct variable_field field = {.size = sizeof(uint64_t)};
    const char *value = config_env_or_default(SIZE.name);
    const bool is_auto = strcmp(value, "auto") == 0;
    uint64_t bytes = 0;

    if (!is_auto && strcmp(value, "off") != 0 &&
        (variable_read(&SIZE, value, &bytes, field, NULL, err) != HA_OK ||
         (bytes != 0 && bytes < 128U << 20))) {
        return err_set(err,
                       HA_EINVAL,
                       "%s=%s: invalid size. Use auto, off, or a whole number with MB or GB that "
                       "is at least 128MB",
                       SIZE.name,
                       value);
    }
    out->core.statement_reserve = is_auto ? RESERVE_AUTO : (int32_t)(bytes >> 20);
    return HA_OK;
}

static int
check_sync_count(struct config *out, struct err *err)
{
    const struct declaration *d = &out->core.declaration;

    if (d->sync == SYNC_OFF && d->sync_count != 0 && config_env("HA_SYNC") != NULL) {
        return err_set(
            err,
            HA_EINVAL,
            "HA_SYNC_COUNT=%u: it has no effect with HA_SYNC=off, because commits then wait for no "
            "standby. Set HA_SYNC to on, quorum or strict, or unset HA_SYNC_COUNT",
            d->sync_count);
    }
    return HA_OK;
}

/* No address: that is the common name of an agent's own certificate. */
static int
check_common_names(const char *variable, const char *at, struct err *err)
{
    char address[HA_ADDRESS_MAX];
    char name[COMMON_NAME_MAX + 1];

    for (size_t len; (len = names_next(&at)) > 0; at += len) {
        (void)snprintf(name, sizeof name, "%.*s", (int)len, at);
        if (strspn(name, SCOPE_CHARACTERS "@") != len || address_normalise(name, address)) {
            return err_set(err,
                           HA_EINVAL,
                           "%s: %s is not a valid name for a client certificate. Use 1 to 64 "
                           "letters, digits and -_.@, but not an IP address",
                           variable,
                           name);
        }
    }
    return HA_OK;
}

static int
check_http_names(struct config *out, struct err *err)
{
    const int rc = check_common_names("HA_HTTP_OBSERVERS", out->http_names.observers, err);

    return rc != HA_OK ? rc
                       : check_common_names("HA_HTTP_OPERATORS", out->http_names.operators, err);
}

/* agent/events judges the URLs. */
static int
read_notify(struct config *out, struct err *err)
{
    const char *value = config_env("HA_NOTIFY");
    const char *path = config_notify_file();
    char *text = out->notify_text;
    struct err fault = {0};

    if (value != NULL && path != NULL) {
        return err_set(
            err, HA_EINVAL, "HA_NOTIFY and HA_NOTIFY_FILE are both set. Remove one of them");
    }
    const ssize_t len =
        path != NULL
            ? small_file_read(text, sizeof out->notify_text, "%s", path)
            : (ssize_t)text_copy(text, sizeof out->notify_text, value != NULL ? value : "");

    if (len < 0) {
        (void)err_set(&fault, HA_EIO, "cannot be read: %s", strerror(errno));
    } else if ((size_t)len + 1 == sizeof out->notify_text) {
        (void)err_set(&fault, HA_ETOOBIG, "too long. Use less than 10 kB of notification URLs");
    } else if (envfile_clean(text, (size_t)len, &fault) == HA_OK && path != NULL &&
               text[strspn(text, " \t\n")] == 0) {
        (void)err_set(&fault,
                      HA_EINVAL,
                      "empty, so Hawser could not send notifications. Write one URL on each line");
    }
    if (fault.code != HA_OK) {
        text[0] = 0;
        (void)err_prefix(&fault, path != NULL ? "HA_NOTIFY_FILE" : "HA_NOTIFY");
        (void)text_copy(out->notify_fault, sizeof out->notify_fault, fault.text);
    }
    return HA_OK;
}

/* agent/events judges the URL and the key. */
static int
read_webhook(struct config *out, struct err *err)
{
    if (config_secret_text("HA_WEBHOOK_SECRET", &out->webhook_secret, err) != HA_OK) {
        return HA_EINVAL;
    }
    if (envfile_mark(out->webhook_secret.bytes) > 0) {
        config_warn(out,
                    "HA_WEBHOOK_SECRET_FILE begins with an invisible byte order mark, which counts "
                    "as part of the key. Save the file without it, or include it in the key that "
                    "your webhook server uses");
    }
    /* A URL often contains a token, so no message quotes it. */
    if (config_text("HA_WEBHOOK_URL", "", out->webhook_url, sizeof out->webhook_url, err) !=
        HA_OK) {
        return err_set(err,
                       HA_EINVAL,
                       "HA_WEBHOOK_URL: too long. Use a URL of less than %zu characters",
                       sizeof out->webhook_url);
    }
    if (out->webhook_url[0] == 0 && out->webhook_secret.len > 0 &&
        config_env("HA_NOTIFY") == NULL && config_notify_file() == NULL) {
        return err_set(err,
                       HA_EINVAL,
                       "HA_WEBHOOK_SECRET has no effect without HA_WEBHOOK_URL. Set the URL too, "
                       "or remove the secret");
    }
    if (out->webhook_url[0] != 0 && out->webhook_secret.len == 0) {
        config_warn(
            out,
            "requests to HA_WEBHOOK_URL are not signed, because HA_WEBHOOK_SECRET is not set, so "
            "your server cannot verify that they come from Hawser. To sign them, set that secret");
    }
    return HA_OK;
}

static int
read_members(struct config *out, struct err *err)
{
    return config_read_members(out, out->ask, err);
}

/* The kind of this member is known by now, and a witness reads none of these rows. */
static int
read_backup(struct config *out, struct err *err)
{
    if (out->core.kind != MEMBER_DATABASE) {
        return HA_OK;
    }
    return config_read_rows(ROWS_OF_DATABASE, out, err) == HA_OK ? config_read_backup(out, err)
                                                                 : HA_EINVAL;
}

/* ---- the table ---- */

#define FIELD(member) .field = VARIABLE_FIELD(struct config, member)
#define GATEWAY_FIELD(member) .gateway_field = {.size = 0}
#define THEN(function) .then = (function)
#define BY(function) .by = (function)
const struct config_variable CONFIG_VARIABLES[] = {
#include "agent/config/variables.def"
    {.name = NULL},
};

const struct config_variable *
config_variables(size_t *n)
{
    *n = HA_COUNT_OF(CONFIG_VARIABLES) - 1;
    return CONFIG_VARIABLES;
}

static bool
is_among(const struct config_variable *v, enum config_rows which)
{
    return which == ROWS_LIVE ? v->live != LIVE_NEVER
                              : !v->is_other && v->is_of_database == (which == ROWS_OF_DATABASE);
}

/* Runs each THEN(), or each BY(), once: at the first row that names it. */
static int
run_functions(enum config_rows which, bool is_by, struct config *out, struct err *err)
{
    config_read_fn done[HA_COUNT_OF(CONFIG_VARIABLES)];
    size_t n = 0;
    int rc = HA_OK;

    for (const struct config_variable *v = CONFIG_VARIABLES; rc == HA_OK && v->name != NULL; v++) {
        const config_read_fn function = is_by ? v->by : v->then;
        bool is_due = function != NULL && is_among(v, which);

        for (size_t i = 0; i < n; i++) {
            is_due = is_due && done[i] != function;
        }
        if (is_due) {
            done[n++] = function;
            rc = function(out, err);
        }
    }
    return rc;
}

int
config_read_rows(enum config_rows which, struct config *out, struct err *err)
{
    struct err faults = {0};
    struct err fault;

    for (const struct config_variable *v = CONFIG_VARIABLES; v->name != NULL; v++) {
        if (v->type == VARIABLE_UNTYPED || !is_among(v, which) ||
            config_read_value(v->name, out, &fault) == HA_OK) {
            continue;
        }
        const size_t len = strlen(faults.text);
        const bool fits = len == 0 || len + strlen(fault.text) < CAUSES_MAX;

        faults.code = HA_EINVAL;
        (void)snprintf(faults.text + len,
                       sizeof faults.text - len,
                       "%s%s",
                       len == 0 ? "" : "; also ",
                       fits ? fault.text : v->name);
    }
    return faults.code == HA_OK ? run_functions(which, false, out, err)
                                : err_set(err, HA_EINVAL, "%s", faults.text);
}

/* The members are known last of all. */
static int
check_sync(struct core_config *core, struct err *err)
{
    struct declaration *d = &core->declaration;
    const struct member_counts counts = defaults_count(NULL, d);
    const unsigned n_databases = counts.n_databases;

    /* A count needs a mode, so it chooses the one that its members would have by default. */
    if (d->sync_count != 0 && d->sync == SYNC_OFF) {
        d->sync = defaults_sync(counts) == SYNC_QUORUM ? SYNC_QUORUM : SYNC_ON;
        core->unset &= (uint8_t)~PINS_OF_SYNC;
    }
    /* The survivor of a forced recovery may be listed alone, and must be able to restart. Such a
     * file founds no cluster, and leaves HA_SYNC as the cluster has it. */
    if (core->is_joining && d->sync >= SYNC_QUORUM && n_databases < 2) {
        *d = sync_suspended(d);
        core->unset |= PINS_OF_SYNC;
    }
    if (d->sync_count != 0 && d->sync_count >= n_databases) {
        return err_set(err,
                       HA_EINVAL,
                       "HA_SYNC_COUNT=%u: too high, because the cluster does not have that many "
                       "standbys to confirm each commit. Use a value that is less than the number "
                       "of database members, which is %u",
                       d->sync_count,
                       n_databases);
    }
    if (d->sync >= SYNC_QUORUM && n_databases < 2) {
        return err_set(err,
                       HA_EINVAL,
                       "HA_SYNC=%s needs a standby to confirm each commit, but none is listed. Add "
                       "a standby to REPLICAS_IP, or set HA_SYNC to off or on",
                       sync_mode_text(d->sync));
    }
    return HA_OK;
}

/* What the core needs of the environment itself, whatever is declared later. */
static void
note_environment(struct config *out)
{
    for (unsigned pin = 0; pin < PIN_COUNT; pin++) {
        out->core.unset |= config_env(pin_variable(pin)) == NULL ? PIN_BIT(pin) : 0;
    }
    /* A mode without a count asks for the safe count, and no value says that. */
    if ((out->core.unset & PIN_BIT(PIN_SYNC)) == 0) {
        out->core.unset &= (uint8_t)~PINS_OF_SYNC;
    }
    out->core.is_unfenced = out->is_fence_off;
}

static int
read_all(struct config *out, struct err *err)
{
    int rc;

    if ((rc = config_read_rows(ROWS_OF_ALL, out, err)) != HA_OK ||
        (rc = run_functions(ROWS_OF_ALL, true, out, err)) != HA_OK) {
        return rc;
    }
    note_environment(out);
    config_env_warn_of_values(out);
    if ((rc = check_sync(&out->core, err)) != HA_OK) {
        return rc;
    }
    const char *fault = declaration_fault(&out->core.declaration);
    return fault == NULL ? HA_OK
                         : err_set(err, HA_EINVAL, "invalid environment variables: %s", fault);
}

int
config_from_env(struct config *out, config_self_fn ask, struct err *err)
{
    int rc;

    memset(out, 0, sizeof *out);
    out->ask = ask;
    rc = config_env_check_names(err);
    if (rc == HA_OK) {
        rc = read_all(out, err);
    }
    config_env_clean();
    if (rc != HA_OK) {
        config_wipe(out);
    }
    return rc;
}

int
config_http_from_env(struct config *out, struct err *err)
{
    static const char *const NEEDED[] = {
        "PORT_DATABASE", "HA_PEER_PORT", "HA_HTTP_PORT", "HA_RUN_DIR"};

    memset(out, 0, sizeof *out);
    for (size_t i = 0; i < HA_COUNT_OF(NEEDED); i++) {
        if (config_read_value(NEEDED[i], out, err) != HA_OK) {
            return HA_EINVAL;
        }
    }
    if (check_ports(out, err) != HA_OK) {
        return HA_EINVAL;
    }
    if (config_read_members(out, NULL, NULL) != HA_OK) {
        out->core.address[0] = 0; /* it listens on all, then */
    }
    return config_read_listen(out, err);
}

void
config_wipe(struct config *config)
{
    secrets_wipe(&config->secrets);
    key_wipe(&config->webhook_secret, sizeof config->webhook_secret);
}
