#include "tools/hactl/settings/patroni_file.h"

#include <stdlib.h>
#include <string.h>

#include "agent/api/patroni/patroni_keys.h"
#include "base/command_name.h"
#include "base/conf_line.h"
#include "base/memory.h"
#include "base/names.h"
#include "tools/hactl/common/picture.h"
#include "tools/hactl/settings/document.h"

#define KEY_MAX 160
#define MODE "synchronous_mode"
#define COUNT "synchronous_node_count"
#define STANDBYS "synchronous_standby_names"

struct key_note {
    const char *names;
    const char *why;
};

/* clang-format off */
/* The rest of a patroni.yml. */
static const struct key_note KEYS[] = {
    {"etcd etcd3 consul zookeeper exhibitor kubernetes raft namespace",
     "Hawser needs no external configuration store (DCS)"},
    {"restapi", "to control access to Hawser's API, use HA_HTTP_NETWORKS, "
     "HA_HTTP_CLIENT_CERT and the secrets of the roles"},
    {"scope name log ctl postgresql.name postgresql.listen postgresql.connect_address "
     "postgresql.data_dir postgresql.bin_dir postgresql.config_dir postgresql.pgpass "
     "postgresql.use_unix_socket*", "names, addresses, paths and the log are set in hawser.env"},
    {"watchdog",
     "Hawser needs no watchdog, because a module in PostgreSQL blocks writes on an old primary"},
    {"tags", NAMED_LATER("tags apply to a single member; set them with hactl tags")},
    {"pause", NAMED_LATER("to disable failover, run hactl pause instead")},
    {"bootstrap.*", NAMED_LATER("used only to create a cluster; see POSTGRES_INITDB_ARGS and hactl roles")},
    {"postgresql.authentication", NAMED_LATER("Hawser stores passwords as secrets; see deploy/hawser secrets")},
    {"postgresql.callbacks postgresql.pre_promote postgresql.before_stop",
     "to run your own scripts on cluster events, set HA_HOOKS instead"},
    {"postgresql.create_replica_method* postgresql.basebackup* postgresql.wal_* "
     "postgresql.pgbackrest",
     "to choose how standbys copy their data, set HA_CLONE_FROM and HA_CLONE_RATE instead"},
    {NULL, "Hawser has no equivalent setting"},
};

/* PostgreSQL accepts these, and then fills the disk, does not start, or writes into the archive of
 * the old cluster. */
static const struct key_note OF_OLD_MACHINES[] = {
    {"archive_mode archive_command archive_library archive_timeout restore_command",
     "these refer to the old cluster's WAL archive; to configure backups, set HA_BACKUP"},
    {"logging_collector log_destination log_directory log_filename log_file_mode log_rotation_* "
     "log_truncate_on_rotation", "Hawser collects PostgreSQL's log itself; see HA_POSTGRES_LOG"},
    {"ssl_ca_file ssl_crl_* ssl_dh_params_file ssl_passphrase_command krb_server_keyfile "
     "dynamic_library_path extension_control_path stats_temp_directory",
     "this is a path on the old machines; set it after you have copied the file to every member"},
    {"recovery_min_apply_delay",
     "this would delay every standby; to delay one standby, use the tag delay"},
    {NULL, NULL},
};

/* Times are in milliseconds and sizes in bytes. `unit` is that of a bare number. */
static const struct {
    const char *names;
    double unit, least, most;
    const char *cost;
} COSTS[] = {
    {"HA_LEASE_MS", 1, 0, 2000,
     "writes are interrupted for that long if the primary's machine fails; the default is 2 s"},
    {"HA_MAX_LAG", 1, 16 << 20, 1e30,
     "if the standbys lag by more than this, a failover needs your confirmation;"
     " the default is 16MB"},
    {"wal_receiver_timeout", 1, 1, 5000,
     "a standby takes that long to notice a broken connection; the default is 5 s"},
    {"wal_sender_timeout", 1, 1, 10000,
     "a failed standby still counts as connected for that long; the default is 10 s"},
    {"max_standby_streaming_delay max_standby_archive_delay", 1, 0, 2500,
     "one query on a standby can delay replication, and all up-to-date reads there, for that long"},
    {"checkpoint_timeout", 1000, 0, 300000,
     "recovery after a crash takes longer; the default is 5min"},
    {"wal_keep_size", 1 << 20, 0, 512 << 20,
     "rewinding an old primary copies that much WAL, and Hawser's standbys do not need it"
     " because they use replication slots; the default is 512MB"},
};

static const struct {
    const char *name;
    double factor;
} UNITS[] = {
    {"us", 1e-3}, {"ms", 1}, {"s", 1e3}, {"min", 6e4}, {"h", 36e5}, {"d", 864e5},
    {"B", 1}, {"kB", 0x1p10}, {"MB", 0x1p20}, {"GB", 0x1p30}, {"TB", 0x1p40},
};
/* clang-format on */

double
patroni_file_amount(const char *text, double unit)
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
        const double amount = patroni_file_amount(value, COSTS[i].unit);

        if (names_contain(COSTS[i].names, name) &&
            (amount < COSTS[i].least || amount > COSTS[i].most)) {
            return COSTS[i].cost;
        }
    }
    return strcmp(name, "HA_REWIND") == 0 && strcmp(value, "off") == 0
               ? "after a failover, the old primary must copy the whole database before it rejoins"
               : NULL;
}

static const char *
reason_for(const struct key_note *r, const char *name)
{
    while (r->names != NULL && !names_contain(r->names, name)) {
        r++;
    }
    return named_text(r->why);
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

        conf_line_fold(name);
        const char *text = patroni_value_text(name, value, number);
        const char *why = text == NULL ? "the value is a list or a map, not a single value"
                                       : reason_for(OF_OLD_MACHINES, name);

        if (why != NULL) {
            leave(f, name, why);
        } else {
            (void)json_object_set_new(
                f->settings, name, document_change("set", "postgres", NULL, name, text));
        }
        free(name);
    }
}

enum { SYNC_OFF, SYNC_ON, SYNC_STRICT, SYNC_QUORUM };
static const char *const SYNC_WORDS[] = {"off", "on", "strict", "quorum"};

/* What the cluster has, with what the file has raised so far. */
struct guarantee {
    size_t mode;
    double count;
    bool is_patronis; /* the file has synchronous_mode */
};

static size_t
mode_of(const json_t *mode, const json_t *strict)
{
    if (patroni_is_quorum(mode)) {
        return SYNC_QUORUM;
    }
    return !json_is_true(mode) ? SYNC_OFF : json_is_true(strict) ? SYNC_STRICT : SYNC_ON;
}

/* A count that stays in `config` is taken with the other numbers. */
static void
read_count(const struct patroni_file *f, json_t *config, size_t mode, struct guarantee *had)
{
    char number[PATRONI_NUMBER_MAX];
    const char *text = patroni_value_text("", json_object_get(config, COUNT), number);
    const double count = text == NULL ? -1 : patroni_file_amount(text, 1);

    if (text != NULL && (mode == SYNC_OFF || (count >= 1 && count <= had->count))) {
        leave(f,
              COUNT,
              mode == SYNC_OFF ? "no effect without " MODE
                               : "HA_SYNC_COUNT is already at least as high");
        (void)json_object_del(config, COUNT);
    } else if (count > had->count) {
        had->count = count;
    }
}

/* Templates spell out `synchronous_mode: false`, which must not end a guarantee of this cluster. */
static void
read_sync(const struct patroni_file *f, json_t *config, struct guarantee *had)
{
    const json_t *mode = patroni_switch(json_object_get(config, MODE));
    const json_t *strict = patroni_switch(json_object_get(config, MODE "_strict"));
    const size_t wanted = mode_of(mode, strict);

    if (wanted > had->mode) {
        set_agent(f, MODE, "HA_SYNC", SYNC_WORDS[wanted]);
        had->mode = wanted;
    } else if (mode != NULL && json_object_get(f->settings, MODE) == NULL) {
        leave(f,
              MODE,
              wanted == SYNC_OFF && !json_is_false(mode) ? "the value must be true, false or quorum"
              : wanted == had->mode
                  ? "HA_SYNC already has the equivalent value"
                  : "the current HA_SYNC gives stronger protection, so it is kept");
    }
    if (strict != NULL && (wanted == SYNC_OFF || !json_is_boolean(strict))) {
        leave(f,
              MODE "_strict",
              wanted == SYNC_OFF ? "no effect without " MODE : "the value must be true or false");
    }
    had->is_patronis |= wanted != SYNC_OFF;
    read_count(f, config, wanted, had);
    (void)json_object_del(config, MODE);
    (void)json_object_del(config, MODE "_strict");
}

/* PostgreSQL by itself waits for these standbys for ever. The list is "[ANY|FIRST] N (names)", or
 * only names. */
static void
read_standby_names(const struct patroni_file *f, const struct guarantee *had)
{
    const char *names = picture_text(json_object_get(f->settings, STANDBYS), "value");
    const char *list = strchr(names, '(');
    const char *digits = names + strcspn(names, "0123456789\"");
    const long count = list != NULL && digits < list ? strtol(digits, NULL, 10) : 1;
    char number[PATRONI_NUMBER_MAX];

    if (names[strspn(names, " ")] == '\0' || had->is_patronis) {
        return;
    }
    if (had->mode < SYNC_STRICT) {
        set_agent(f, "HA_SYNC", "HA_SYNC", SYNC_WORDS[SYNC_STRICT]);
    }
    if ((double)count > had->count) {
        (void)snprintf(number, sizeof number, "%ld", count);
        set_agent(f, "HA_SYNC_COUNT", "HA_SYNC_COUNT", number);
    }
    leave(f, STANDBYS, "replaced by HA_SYNC and HA_SYNC_COUNT");
    (void)json_object_del(f->settings, STANDBYS);
}

static void
read_number(const struct patroni_file *f, const struct patroni_number *n, const json_t *value)
{
    char number[PATRONI_NUMBER_MAX];
    const char *text = patroni_value_text("", value, number);
    const double unit = strstr(n->key, "ttl") != NULL ? 1000 : 1;
    const double amount = text == NULL ? -1 : patroni_file_amount(text, unit) / unit;

    if (amount >= (double)n->least && amount < 1e15) {
        (void)snprintf(number, sizeof number, "%lld", patroni_number_value(n, (json_int_t)amount));
        set_agent(f, n->key, n->variable, number);
    } else {
        leave(f, n->key, "the value must be a number above 0");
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
    } else if (strcmp(key, "postgresql.use_pg_rewind") == 0) {
        const json_t *rewind = patroni_switch(value);

        if (json_is_boolean(rewind)) {
            set_agent(f, key, "HA_REWIND", json_is_true(rewind) ? "on" : "off");
        } else {
            leave(f, key, "the value must be true or false");
        }
    } else {
        const char *why = reason_for(KEYS, key);

        for (size_t i = 0; i < HA_COUNT_OF(PATRONI_FIXED); i++) {
            why = strcmp(PATRONI_FIXED[i].key, key) == 0 ? named_text(PATRONI_FIXED[i].why) : why;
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

/* As in Patroni, the first place that has rules counts alone. Takes the lists out of `config`. */
static void
read_rules(struct patroni_file *f, json_t *config, const char *section, const char *key)
{
    json_t *bootstrap = json_object_get(config, "bootstrap");
    json_t *own = json_object_get(config, "postgresql");
    const bool is_hba = strcmp(section, "hba") == 0;
    const bool is_of_member = bootstrap != NULL || json_object_get(config, "scope") != NULL ||
                              json_object_get(config, "name") != NULL ||
                              json_object_get(own, "data_dir") != NULL;
    const struct {
        json_t *object;
        const char *name;
        enum patroni_place place;
    } places[] = {
        {own, "postgresql", is_of_member ? PATRONI_OF_MEMBER : PATRONI_OF_CLUSTER},
        {json_object_get(json_object_get(bootstrap, "dcs"), "postgresql"),
         "bootstrap.dcs.postgresql",
         PATRONI_OF_DCS},
        {is_hba ? bootstrap : NULL, "bootstrap", PATRONI_OF_BOOTSTRAP},
    };
    const char *why = NULL;
    char name[KEY_MAX];

    (void)snprintf(name, sizeof name, "%s_file", section);
    if (json_object_get(json_object_get(own, "parameters"), name) != NULL ||
        json_object_get(json_object_get(places[1].object, "parameters"), name) != NULL) {
        why = "Patroni ignores this list, because a parameter specifies another file";
    }
    for (size_t i = 0; i < HA_COUNT_OF(places); i++) {
        json_t *list = json_object_get(places[i].object, key);
        const bool has_rules =
            json_is_array(list) ? json_array_size(list) > 0 : list != NULL && !json_is_null(list);

        if (has_rules && why != NULL) {
            (void)snprintf(name, sizeof name, "%s.%s", places[i].name, key);
            leave(f, name, why);
        } else if (has_rules) {
            (void)json_object_set(f->lines, section, list);
            f->hba_place = is_hba ? places[i].place : f->hba_place;
            why = "Patroni ignores this list, because another list takes precedence";
        }
        (void)json_object_del(places[i].object, key);
    }
}

/* As in Patroni, a member's own section comes after the one for the cluster. */
void
patroni_file_read(json_t *config, const json_t *declaration, struct patroni_file *out)
{
    json_t *bootstrap = json_object_get(config, "bootstrap");
    json_t *const parts[] = {json_object_get(bootstrap, "dcs"), config};
    const int64_t count = picture_int(declaration, "sync_count");
    struct guarantee had = {.mode = SYNC_QUORUM, .count = count > 1 ? (double)count : 1};

    while (had.mode > 0 && strcmp(SYNC_WORDS[had.mode], picture_text(declaration, "sync")) != 0) {
        had.mode--;
    }
    read_rules(out, config, "hba", "pg_hba");
    read_rules(out, config, "ident", "pg_ident");
    for (size_t i = 0; i < HA_COUNT_OF(parts); i++) {
        read_sync(out, parts[i], &had);
        read_keys(out, "", parts[i]);
        read_keys(out, "postgresql.", json_object_get(parts[i], "postgresql"));
    }
    read_keys(out, "bootstrap.", bootstrap);
    read_standby_names(out, &had);
}
