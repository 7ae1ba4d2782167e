#include "tools/hactl/common/options.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <time.h>

#include "base/names.h"
#include "base/number.h"
#include "base/system/timestamp.h"
#include "base/units.h"

#define DAY_S 86400

static int
parse_seconds(const char *option, const char *text, int64_t *out_ms, struct err *err)
{
    char *end = NULL;
    uint64_t span_s = 0;
    const bool is_span = units_parse(UNITS_SECONDS, text, &span_s);
    const double seconds = is_span ? (double)span_s : strtod(text, &end);

    if ((!is_span && *end != 0) || !(seconds >= 0.001) || seconds > DAY_S) {
        return err_set(err,
                       HA_EINVAL,
                       "%s %s: expected a number of seconds greater than 0, or a duration such as "
                       "30m, of at most one day",
                       option,
                       text);
    }
    *out_ms = (int64_t)(seconds * 1000);
    return HA_OK;
}

static int
take_timeout(const char *text, struct options *out, struct err *err)
{
    return parse_seconds("--timeout", text, &out->timeout_ms, err);
}

static int
take_watch(const char *text, struct options *out, struct err *err)
{
    return parse_seconds("--watch", text == NULL ? "1" : text, &out->watch_ms, err);
}

static int
take_slow_watch(const char *text, struct options *out, struct err *err)
{
    (void)text;
    return take_watch("2", out, err);
}

static int
take_number(const char *text, struct options *out, struct err *err)
{
    if (!number_parse(text, INT64_MAX, &out->number)) {
        return err_set(err, HA_EINVAL, "--number %s: expected a whole number", text);
    }
    out->has_number = true;
    return HA_OK;
}

static int
take_port(const char *text, struct options *out, struct err *err)
{
    uint64_t port = 0;

    if (!number_parse(text, UINT16_MAX, &port) || port == 0) {
        return err_set(err, HA_EINVAL, "--port %s: expected a number from 1 to 65535", text);
    }
    out->port = (uint16_t)port;
    return HA_OK;
}

static int
take_color(const char *text, struct options *out, struct err *err)
{
    static const char *const words[] = {"auto", "always", "never"};

    for (size_t i = 0; i < HA_COUNT_OF(words); i++) {
        if (strcmp(text, words[i]) == 0) {
            out->color = (uint8_t)i;
            return HA_OK;
        }
    }
    return err_set(err, HA_EINVAL, "--color %s: expected auto, always or never", text);
}

static int
take_format(const char *text, struct options *out, struct err *err)
{
    static const char *const words[] = {[FORMAT_PRETTY] = "pretty",
                                        [FORMAT_TSV] = "tsv",
                                        [FORMAT_JSON] = "json",
                                        [FORMAT_YAML] = "yaml"};

    for (size_t i = FORMAT_PRETTY; i < HA_COUNT_OF(words); i++) {
        if (strcmp(strcmp(text, "yml") == 0 ? "yaml" : text, words[i]) == 0) {
            out->format = (uint8_t)i;
            return HA_OK;
        }
    }
    return err_set(err, HA_EINVAL, "--format %s: expected pretty, tsv, json or yaml", text);
}

static int
read_time(const char *option,
          const char *text,
          enum typed_side side,
          struct options *out,
          struct err *err)
{
    struct err why = {0};

    return typed_time_read(text, side, (int64_t)time(NULL), &out->typed_time, &why) == HA_OK
               ? HA_OK
               : err_set(err, HA_EINVAL, "%s %.60s: %s", option, text, why.text);
}

static int
take_at(const char *text, struct options *out, struct err *err)
{
    const int rc = read_time("--at", text, TYPED_FUTURE, out, err);

    /* 0 would mean at once. */
    out->at_s = strcasecmp(text, "now") == 0 ? 0 : MAX(out->typed_time.at_s, 1);
    return rc;
}

static int
add_edit(const char *text, bool is_parameter, struct options *out, struct err *err)
{
    if (strchr(text, '=') == NULL || text[0] == '=' || out->n_edits == HACTL_EDITS_MAX) {
        return err_set(err,
                       HA_EINVAL,
                       "each --set and --pg needs a value of the form NAME=VALUE, and you can give "
                       "at most %d of them in one command",
                       HACTL_EDITS_MAX);
    }
    out->edits[out->n_edits++] = (struct config_edit){text, is_parameter};
    return HA_OK;
}

static int
take_set(const char *text, struct options *out, struct err *err)
{
    return add_edit(text, false, out, err);
}

static int
take_pg(const char *text, struct options *out, struct err *err)
{
    return add_edit(text, true, out, err);
}

static int
take_time(const char *text, struct options *out, struct err *err)
{
    const bool is_latest = strcasecmp(text, "latest") == 0;
    int64_t at_s = 0;

    /* The agent repeats a time with its zone as it was given. */
    out->open.time = is_latest                                         ? "latest"
                     : timestamp_parse(text, &at_s) == TIMESTAMP_ZONED ? text
                                                                       : out->typed_time.exact;
    out->typed_time = (struct typed_time){.spoken = "the latest commit"};
    return is_latest ? HA_OK : read_time("--time", text, TYPED_PAST, out, err);
}

static int
take_idle(const char *text, struct options *out, struct err *err)
{
    return parse_seconds("--idle", text, &out->open.idle_ms, err);
}

static int
take_table(const char *text, struct options *out, struct err *err)
{
    if (out->open.n_tables == HACTL_TABLES_MAX) {
        return err_set(err,
                       HA_EINVAL,
                       "--table can be given at most %d times. To dump more tables, run the "
                       "command several times",
                       HACTL_TABLES_MAX);
    }
    out->open.tables[out->open.n_tables++] = text;
    return HA_OK;
}

static int
take_extension(const char *text, struct options *out, struct err *err)
{
    out->app.extensions[out->app.n_extensions++] = text;
    return strpbrk(text, ", ") == NULL ? HA_OK
                                       : err_set(err,
                                                 HA_EINVAL,
                                                 "--extension expects one name. To create several "
                                                 "extensions, repeat the option");
}

static int
take_dump_format(const char *text, struct options *out, struct err *err)
{
    out->open.is_custom = strcmp(text, "custom") == 0;
    return out->open.is_custom || strcmp(text, "plain") == 0
               ? HA_OK
               : err_set(err, HA_EINVAL, "--format %s: expected plain or custom", text);
}

#define IN(field) offsetof(struct options, field), NULL
#define BY(function) 0, function
#define ALL NULL
#define SOME ""

static const struct option_row ROWS[] = {
    /* clang-format off */
    {"json", 'j', NULL, ALL, IN(is_json), "Print the output as JSON."},
    {"url", 'u', "URL[,URL]", ALL, IN(url), "The URLs of the Hawser agents to contact. The default is HA_URL. Without that variable, hactl uses the addresses in PRIMARY_IP, REPLICAS_IP, WITNESS_IPS, READER_IPS and NODE_IP with the port HA_HTTP_PORT, or 127.0.0.1:8008 if none is set."},
    {"timeout", 0, "SECONDS", ALL, BY(take_timeout), "The maximum total time to wait (default: 60)."},
    {"force", 0, NULL, ALL, IN(is_forced), "Do not ask for confirmation. In a script, `members remove`, `members replace`, `expel` and `diverged discard` need this option. It is always required by `accept` and `failover --dead`, which can lose data, and it allows `promote-cluster` and `demote-cluster` to lose data. It also lets `declare` record a lower `--number`, and lets `restart --at` replace a scheduled restart."},
    {"color", 0, "auto|always|never", ALL, BY(take_color), "When to use colors in the output."},
    {"help", 'h', NULL, ALL, IN(wants_help), "List all commands, or show the help of one command."},
    {"version", 'V', NULL, ALL, IN(wants_version), "Print the version of hactl."},
    {"config-file", 0, "FILE", ALL, IN(config_file), "Accepted for compatibility with patronictl (also as -c before the command). The file is not read."},

    {"watch", 'w', "[SECONDS]", SOME, BY(take_watch), "Refresh the output at this interval (default: every second)."},
    {"watch-slowly", 'W', NULL, SOME, BY(take_slow_watch), "Refresh the output every 2 seconds."},
    {"verbose", 'v', NULL, SOME, IN(is_verbose), "Also show internal details for debugging, such as the state of the Raft consensus, the protocol version and rule numbers."},
    {"format", 'f', "pretty|tsv|json|yaml", "/table", BY(take_format), "The output format of the table, as in patronictl."},
    {"extended", 'e', NULL, SOME, IN(is_extended), "Also show the columns that are empty."},
    {"timestamp", 't', NULL, SOME, IN(has_timestamp), "Print the current time before the table."},
    {"follow", 'f', NULL, SOME, IN(is_following), "Keep printing new log lines as they arrive."},
    {"node", 0, "NODE", SOME, IN(node), "Send the request only to this machine."},
    {"tail", 0, "N", SOME, IN(tail), "Show only the last N entries."},
    {"port", 0, "PORT", SOME, BY(take_port), "Listen on this port of 127.0.0.1 (default: a random free port)."},
    {"weakened", 0, "TEXT", SOME, IN(weakened), "Instead of listing events, record a policy_weakened event with this text. The deployment script uses this option when a change reduces the cluster's protection."},
    {"postgres", 0, NULL, SOME, IN(with_postgres), "Also show the last 500 lines of each PostgreSQL log. These logs can contain SQL statements and data, so this option needs the operator secret (HA_OPERATOR_SECRET_FILE)."},

    {"candidate", 0, "NODE", SOME, IN(candidate), "The machine that should become the primary."},
    {"after", 0, "TIMELINE:LSN", SOME, IN(after), "The position of the other site's last change, as printed there by `hactl demote-cluster`. This cluster must have applied that change before it is promoted."},
    {"leader", 0, "NODE", SOME, IN(leader), "Continue only if this machine is the current primary. The options --primary and --master mean the same."},
    {"primary", 0, "NODE", SOME, IN(leader), NULL},
    {"master", 0, "NODE", SOME, IN(leader), NULL},
    {"dead", 0, "NODE[,NODE]", SOME, IN(dead), "The machines that are permanently lost."},
    {"at", 0, "TIME", SOME, BY(take_at), "Schedule the action to run once at this time, such as 2027-01-31T03:00+01:00, 03:00Z, +10min (the units are s, min, h and d) or now. A time without a time zone is local time. The option --scheduled means the same."},
    {"scheduled", 0, "TIME", SOME, BY(take_at), NULL},
    {"wait", 0, NULL, SOME, IN(is_waiting), "Wait until the change has taken effect, for example until the new primary accepts writes, or until all reachable machines have applied a pause. When a standby is rebuilt, wait until it is replicating, with no limit unless you set --timeout. The `restart` and `switchover` commands always wait."},
    {"number", 0, "N", SOME, BY(take_number), "A counter that increases with each deployment (HA_DECLARATION). Hawser ignores a request whose number is lower than the recorded one. If the recorded number is too high by mistake, add --force to replace it with this one."},
    {"role", 'r', "primary|replica|any", SOME, IN(role), "Select only the servers with this role. You can also write `leader` for `primary`, and `standby` for `replica`."},
    {"pending", 0, NULL, SOME, IN(is_pending), "Restart only the servers that need a restart to apply changed settings."},
    {"in-place", 0, NULL, SOME, IN(is_in_place), "With --pending, restart the primary instead of moving its role to a standby, even with HA_FAILOVER=auto."},
    {"pg-version", 0, "VERSION", SOME, IN(pg_version), "Restart only the servers that run a PostgreSQL version older than this one, such as 15.14."},
    {"any", 0, NULL, SOME, IN(is_any), "Restart only one of the selected servers, preferably a standby."},

    {"full", 0, NULL, SOME, IN(is_full), "Copy all files, not only those that have changed."},
    {"time", 0, "TIME", SOME, BY(take_time), "The point in time to restore, such as 2027-01-31T14:29:59+01:00, '14:30 Europe/Madrid', 'yesterday 9:00', '10 minutes ago' or latest. A time without a time zone is local time."},
    {"idle", 0, "SECONDS", SOME, BY(take_idle), "For `backups open`: delete the temporary copy after it has had no connections for this long (default: 3600)."},
    {"table", 0, "NAME", SOME, BY(take_table), "For `backups dump`: dump only this table, given as NAME or SCHEMA.NAME. You can repeat this option."},
    {"format", 0, "plain|custom", "/dump", BY(take_dump_format), "For `backups dump`: write SQL for psql (plain, the default), or an archive for pg_restore (custom)."},

    {"dry-run", 0, NULL, SOME, IN(is_dry_run), "Check and show the change, but do not apply it."},
    {"on", 0, "NODE", SOME, IN(on), "Apply the setting only to this machine."},
    {"role", 0, "primary|standby", "/scope", IN(role), "Apply the setting only to the primary, or only to the standbys."},
    {"set", 's', "NAME=VALUE", SOME, BY(take_set), "Set a configuration key, such as ttl=4. The value null removes the key."},
    {"pg", 'p', "NAME=VALUE", SOME, BY(take_pg), "Set a PostgreSQL parameter, such as work_mem=8MB. This is short for --set postgresql.parameters.NAME=VALUE."},
    {"apply", 0, "FILE", SOME, IN(apply_file), "Merge this YAML file into the configuration. Use - for standard input."},
    {"replace", 0, "FILE", SOME, IN(replace_file), "Replace the whole configuration with this YAML file."},
    {"quiet", 'q', NULL, SOME, IN(is_quiet), "Do not show the differences."},

    {"check", 0, NULL, SOME, IN(upgrade.is_check), "Run all checks while the primary keeps running, and change nothing."},
    {"hold", 0, NULL, SOME, IN(upgrade.is_hold), "Stop after pg_upgrade, while you can still return to the old version."},
    {"mode", 0, "link|clone|copy", SOME, IN(upgrade.mode), "How pg_upgrade transfers the data files. The default is link, or copy if the cluster has no standby."},
    {"one-copy", 0, NULL, SOME, IN(upgrade.allows_one_copy), "Let applications write before a standby has copied the upgraded data. Those commits are lost if the primary's disk fails in the meantime. A standby that lacks disk space also deletes its old data first."},
    {"undo", 0, NULL, SOME, IN(upgrade.is_undo), "Return to the old version. This is refused if the new version might already have accepted a write."},
    {"finish", 0, NULL, SOME, IN(upgrade.is_finish), "Delete the old version's data on all machines."},

    {"undo", 0, NULL, "/app", IN(upgrade.is_undo), "For `app restore`: switch back to the database that was replaced most recently."},
    {"finish", 0, NULL, "/app", IN(upgrade.is_finish), "For `app restore`: drop the replaced databases that were kept."},
    {"locale", 0, "NAME", SOME, IN(app.locale), "For `app alter`: the new locale of the database, such as C, or a language such as de-DE."},
    {"extension", 0, "NAME", SOME, BY(take_extension), "For `app alter`: create this extension. You can repeat this option."},
    {"connection-limit", 0, "N", SOME, IN(app.connection_limit), "For `app add`: the maximum number of connections of a new role (default: no limit). For `app url`: that of the read-only login (default: 30)."},
    {"read-only", 0, NULL, "/app", IN(is_read_only), "For `app url`: create the read-only login, if it does not exist yet."},
    {"new", 0, NULL, SOME, IN(app.renews_password), "For `app url`: change the password of the read-only login."},
    {"allow-errors", 0, NULL, SOME, IN(app.allows_errors), "For `app load`, `app restore` and `app alter --locale`: use the new database even if some statements failed."},
    {"database", 0, "NAME", "/app", IN(app.dumped_database), "For `app load`: the database to take from the output of `pg_dumpall` (default: the application's name)."},
    {"owner", 0, "ROLE", SOME, IN(app.owner), "For `app load`: the role that gets the objects whose owner cannot be kept (default: the application's role)."},
    {"no-tls", 0, NULL, SOME, IN(app.forgoes_tls), "For `app add` and `app alter`: let the role connect without TLS."},
    {"tls", 0, NULL, SOME, IN(app.demands_tls), "For `app alter`: require TLS from the role again."},
    {"drop-data", 0, NULL, SOME, IN(app.drops_data), "For `app remove`: also drop the database and its role."},

    {"was-lenient", 0, NULL, SOME, IN(was_lenient), "The running gateways do not have HA_GATEWAY_LOGINS=strict."},
    {"was-listed", 0, NULL, SOME, IN(was_listed), "The running Pgpool-II gateways do not have PGPOOL_SCRAM=all."},

    {"member", 'm', "NODE", SOME, IN(member), "Use the server on this machine."},
    {"read-only", 0, NULL, SOME, IN(is_read_only), "Prefer a standby to the primary."},
    {"command", 'c', "SQL", SOME, IN(query.command), "The SQL statements to run."},
    {"file", 'f', "FILE", SOME, IN(query.file), "Read the SQL statements from this file. Use - for standard input."},
    {"format", 0, "pretty|tsv|json|yaml", "/rows", BY(take_format), "The output format of the rows (default: tsv)."},
    {"delimiter", 0, "TEXT", SOME, IN(query.delimiter), "The text that separates the columns in the tsv format."},
    {"pinned", 0, NULL, SOME, IN(query.is_pinned), "Use fixed session settings. Defaults that were set for the database (role, search_path, timeouts and read-only mode) then cannot affect your statements."},
    {"password", 0, NULL, SOME, IN(query.asks_password), "Prompt for the role's password."},
    {"user", 'U', "ROLE", SOME, IN(uri.user), "The PostgreSQL role to log in as (default: POSTGRES_USER, or postgres if that is not set). The `query` command also accepts --username."},
    {"username", 0, "ROLE", SOME, IN(uri.user), NULL},
    {"database", 'd', "NAME", SOME, IN(uri.database), "The database to use (default: POSTGRES_DB, then POSTGRES_USER, then postgres). The `query` and `backups` commands also accept --dbname."},
    {"dbname", 0, "NAME", SOME, IN(uri.database), NULL},
    {"format", 0, "DRIVER", "/driver", IN(uri.format), "Format the output for this driver: libpq, psycopg, asyncpg, jdbc, npgsql or node. By default, hactl prints a URI that most drivers accept."},
    {"gateway", 0, "HOST:PORT", SOME, IN(uri.gateway), "Connect through this proxy instead of directly to the servers. Separate several proxies with commas."},
    {"ca-file", 0, "FILE", SOME, IN(uri.ca_file), "The path, on the client's machine, of the CA file that you saved from `hactl ca`."},
    {"sslmode", 0, "MODE", SOME, IN(uri.sslmode), "The TLS mode, as in libpq (default: verify-full with --ca-file, and require without it)."},
    {"libpq", 0, "MAJOR", SOME, IN(uri.libpq), "The major version of the client's libpq (default: the version of the servers)."},
    /* clang-format on */
};

_Static_assert(HA_COUNT_OF(ROWS) <= OPTIONS_MAX, "the parser has room for all");

const struct option_row *
options_row(size_t i)
{
    return i < HA_COUNT_OF(ROWS) ? &ROWS[i] : NULL;
}

bool
options_is_for(const struct option_row *row, const struct verb *verb)
{
    char wanted[64];

    if (row->variant == ALL || verb == NULL) {
        return row->variant == ALL;
    }
    (void)snprintf(wanted, sizeof wanted, "%s%s", row->name, row->variant);
    return names_contain(verb->options, wanted);
}

int
options_take(const struct option_row *row, const char *text, struct options *out, struct err *err)
{
    static const bool YES = true;
    char *const field = (char *)out + row->offset;

    if (row->take != NULL) {
        return row->take(text, out, err);
    }
    if (row->arg == NULL) {
        memcpy(field, &YES, sizeof YES);
    } else {
        memcpy(field, &text, sizeof text);
    }
    return HA_OK;
}
