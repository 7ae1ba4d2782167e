#include "tools/hactl/settings/patroni_file.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "agent/api/patroni/patroni_keys.h"
#include "base/memory.h"
#include "base/names.h"
#include "tools/hactl/common/editor.h"
#include "tools/hactl/output/yaml_text.h"
#include "tools/hactl/settings/document.h"

#define KEY_MAX 160
#define MODE "synchronous_mode"
#define COUNT "synchronous_node_count"
#define ON "on true yes 1 True"
#define OFF "off false no 0 False"

struct key_note {
    const char *names;
    const char *why;
};

/* clang-format off */
/* The rest of a patroni.yml. */
static const struct key_note KEYS[] = {
    {"etcd etcd3 consul zookeeper exhibitor kubernetes raft namespace", "the agents need no DCS"},
    {"scope name log restapi ctl postgresql.name postgresql.listen postgresql.connect_address "
     "postgresql.data_dir postgresql.bin_dir postgresql.config_dir postgresql.pgpass "
     "postgresql.use_unix_socket*", "names, addresses, paths and the log are set in hawser.env"},
    {"watchdog", "a fence inside PostgreSQL takes its place"},
    {"tags", "they are of one member; see hactl tags"},
    {"pause", "see hactl pause"},
    {"bootstrap.*", "used only to found a cluster; see POSTGRES_INITDB_ARGS, hactl roles, hactl hba"},
    {"postgresql.authentication", "passwords are secrets here; see deploy/hawser secrets"},
    {"postgresql.callbacks postgresql.pre_promote postgresql.before_stop", "see HA_HOOKS"},
    {"postgresql.create_replica_method* postgresql.basebackup* postgresql.wal_* "
     "postgresql.pgbackrest", "see HA_CLONE_FROM and HA_CLONE_RATE"},
    {NULL, "no counterpart in Hawser"},
};

/* PostgreSQL accepts these, and then fills the disk, does not start, or writes into the archive of
 * the old cluster. */
static const struct key_note OF_OLD_MACHINES[] = {
    {"archive_mode archive_command archive_library archive_timeout restore_command",
     "the archive and its programs are the old cluster's; see HA_BACKUP"},
    {"logging_collector log_destination log_directory log_filename log_file_mode log_rotation_* "
     "log_truncate_on_rotation", "the agent passes PostgreSQL's log on; see HA_POSTGRES_LOG"},
    {"ssl_ca_file ssl_crl_* ssl_dh_params_file ssl_passphrase_command krb_server_keyfile "
     "dynamic_library_path extension_control_path",
     "a path of the old machines; set it once every member has the file"},
    {"recovery_min_apply_delay", "it would delay every standby; see the tag delay"},
    {NULL, NULL},
};

/* Times are in milliseconds and sizes in bytes. `unit` is that of a bare number. */
static const struct {
    const char *names;
    double unit, least, most;
    const char *cost;
} COSTS[] = {
    {"HA_LEASE_MS", 1, 0, 2000,
     "writes wait that long after the primary's machine is lost; the default is 2 s"},
    {"HA_MAX_LAG", 1, 16 << 20, 1e30,
     "a failover waits for you if the standbys lag more; the default is 16MB"},
    {"wal_receiver_timeout", 1, 1, 5000,
     "a standby stays that long on a dead connection; the default is 5 s"},
    {"wal_sender_timeout", 1, 1, 10000,
     "a lost standby counts as connected for that long; the default is 10 s"},
    {"max_standby_streaming_delay max_standby_archive_delay", 1, 0, 2500,
     "one query can hold up replay, and all fresh reads on its standby, for that long"},
    {"checkpoint_timeout", 1000, 0, 300000,
     "recovery after a crash takes longer; the default is 5min"},
    {"wal_keep_size", 1 << 20, 0, 512 << 20,
     "each rewind copies that much WAL, which members with slots do not need; the default is 512MB"},
};

static const struct {
    const char *name;
    double factor;
} UNITS[] = {
    {"us", 1e-3}, {"ms", 1}, {"s", 1e3}, {"min", 6e4}, {"h", 36e5}, {"d", 864e5},
    {"B", 1}, {"kB", 0x1p10}, {"MB", 0x1p20}, {"GB", 0x1p30}, {"TB", 0x1p40},
};
/* clang-format on */

json_t *
patroni_file_load(const char *path, FILE *err_out)
{
    struct err err = {.text = "allowed: a mapping, as hactl show-config prints it"};
    json_t *value = NULL;
    size_t len = 0;
    char *text = editor_read(path, &len, err_out);

    if (text != NULL &&
        (yaml_text_parse(text, len, &value, &err) != HA_OK || json_object_size(value) == 0)) {
        (void)fprintf(err_out, "hactl: %s: %s\n", path, err.text);
        json_decref(value);
        value = NULL;
    }
    free(text);
    return value;
}

/* -1 if it is no number. */
static double
amount_of(const char *text, double unit)
{
    char *end;
    const double number = strtod(text, &end);

    for (size_t i = 0; i < HA_COUNT_OF(UNITS); i++) {
        if (strcmp(end + strspn(end, " "), UNITS[i].name) == 0) {
            return number * UNITS[i].factor;
        }
    }
    return end != text && *end == '\0' ? number * unit : -1;
}

const char *
patroni_file_cost(const char *name, const char *value)
{
    for (size_t i = 0; i < HA_COUNT_OF(COSTS); i++) {
        const double amount = amount_of(value, COSTS[i].unit);

        if (names_contain(COSTS[i].names, name) &&
            (amount < COSTS[i].least || amount > COSTS[i].most)) {
            return COSTS[i].cost;
        }
    }
    return strcmp(name, "HA_REWIND") == 0 && strcmp(value, "off") == 0
               ? "a primary that has failed copies the whole database before it rejoins"
               : NULL;
}

static const char *
reason_for(const struct key_note *r, const char *name)
{
    while (r->names != NULL && !names_contain(r->names, name)) {
        r++;
    }
    return r->why;
}

static void
leave(const struct patroni_file *f, const char *key, const char *why)
{
    (void)json_object_set_new(f->left_out, key, json_string(why));
}

static void
set_agent(const struct patroni_file *f, const char *key, const char *name, const char *value)
{
    (void)json_object_set_new(f->settings, key, document_change("set", "agent", NULL, name, value));
}

static void
read_parameters(const struct patroni_file *f, json_t *parameters)
{
    const json_t *value;
    const char *key;

    json_object_foreach(parameters, key, value)
    {
        char number[PATRONI_NUMBER_MAX];
        char *name = MUST(strdup(key));

        for (char *c = name; *c != '\0'; c++) {
            *c = (char)tolower((unsigned char)*c);
        }
        const char *text = patroni_value_text(name, value, number);
        const char *why = text == NULL ? "not a single value" : reason_for(OF_OLD_MACHINES, name);

        if (why != NULL) {
            leave(f, name, why);
        } else {
            (void)json_object_set_new(
                f->settings, name, document_change("set", "postgres", NULL, name, text));
        }
        free(name);
    }
}

/* Generators also write their switches in quotes. */
static bool
is_one_of(const char *words, const json_t *value)
{
    char number[PATRONI_NUMBER_MAX];
    const char *text = patroni_value_text("", value, number);

    return text != NULL && names_contain(words, text);
}

/* Templates spell out `synchronous_mode: false`, which must not end a guarantee of this cluster. */
static void
read_sync(const struct patroni_file *f, json_t *config, const char *sync)
{
    static const char *const RISING[] = {"off", "on", "strict", "quorum"};
    const json_t *mode = json_object_get(config, MODE);
    const json_t *count = json_object_get(config, COUNT);
    const size_t wanted = is_one_of("quorum", mode)                                ? 3
                          : !is_one_of(ON, mode)                                   ? 0
                          : is_one_of(ON, json_object_get(config, MODE "_strict")) ? 2
                                                                                   : 1;
    size_t had = HA_COUNT_OF(RISING) - 1;

    while (had > 0 && strcmp(RISING[had], sync) != 0) {
        had--;
    }
    if (wanted > had) {
        set_agent(f, MODE, "HA_SYNC", RISING[wanted]);
    } else if (mode != NULL) {
        leave(f,
              MODE,
              wanted == 0 && !is_one_of(OFF, mode) ? "allowed: true, false, quorum"
              : wanted == had                      ? "HA_SYNC says the same"
                                                   : "HA_SYNC promises more, and stays");
    }
    if (wanted == 0 && json_object_get(config, MODE "_strict") != NULL) {
        leave(f, MODE "_strict", "no effect without " MODE);
    }
    if (count != NULL && (wanted == 0 || is_one_of("1", count))) {
        leave(f, COUNT, wanted == 0 ? "no effect without " MODE : "HA_SYNC_COUNT is at least 1");
        (void)json_object_del(config, COUNT);
    }
    (void)json_object_del(config, MODE);
    (void)json_object_del(config, MODE "_strict");
}

static void
read_number(const struct patroni_file *f, const struct patroni_number *n, const json_t *value)
{
    char number[PATRONI_NUMBER_MAX];
    const char *text = patroni_value_text("", value, number);
    const double unit = strstr(n->key, "ttl") != NULL ? 1000 : 1;
    const double amount = text == NULL ? -1 : amount_of(text, unit) / unit;

    if (amount >= (double)n->least && amount < 1e15) {
        (void)snprintf(number, sizeof number, "%lld", patroni_number_value(n, (json_int_t)amount));
        set_agent(f, n->key, n->variable, number);
    } else {
        leave(f, n->key, "allowed: a number above 0");
    }
}

static void
read_key(const struct patroni_file *f, const char *key, json_t *value)
{
    for (size_t i = 0; i < HA_COUNT_OF(PATRONI_NUMBERS); i++) {
        if (strcmp(PATRONI_NUMBERS[i].key, key) == 0) {
            read_number(f, &PATRONI_NUMBERS[i], value);
            return;
        }
    }
    if (names_contain("postgresql.parameters postgresql.recovery_conf", key) &&
        json_is_object(value)) {
        read_parameters(f, value);
    } else if (names_contain("postgresql.pg_hba postgresql.pg_ident", key)) {
        (void)json_object_set(f->lines, strchr(key, '_') + 1, value);
    } else if (strcmp(key, "postgresql.use_pg_rewind") == 0 && is_one_of(ON " " OFF, value)) {
        set_agent(f, key, "HA_REWIND", is_one_of(ON, value) ? "on" : "off");
    } else {
        const char *why = reason_for(KEYS, key);

        for (size_t i = 0; i < HA_COUNT_OF(PATRONI_FIXED); i++) {
            why = strcmp(PATRONI_FIXED[i].key, key) == 0 ? PATRONI_FIXED[i].why : why;
        }
        leave(f, key, why);
    }
}

/* A template leaves keys without a value behind. */
static void
read_keys(const struct patroni_file *f, const char *prefix, json_t *object)
{
    const char *name;
    json_t *value;

    json_object_foreach(object, name, value)
    {
        char key[KEY_MAX];

        (void)snprintf(key, sizeof key, "%s%s", prefix, name);
        if (!json_is_null(value) &&
            !(json_is_object(value) && names_contain("postgresql bootstrap bootstrap.dcs", key))) {
            read_key(f, key, value);
        }
    }
}

/* As in Patroni, a member's own section comes after the one for the cluster. */
void
patroni_file_read(json_t *config, const char *sync, const struct patroni_file *out)
{
    json_t *bootstrap = json_object_get(config, "bootstrap");
    json_t *const parts[] = {json_object_get(bootstrap, "dcs"), config};

    for (size_t i = 0; i < HA_COUNT_OF(parts); i++) {
        read_sync(out, parts[i], sync);
        read_keys(out, "", parts[i]);
        read_keys(out, "postgresql.", json_object_get(parts[i], "postgresql"));
    }
    read_keys(out, "bootstrap.", bootstrap);
}
