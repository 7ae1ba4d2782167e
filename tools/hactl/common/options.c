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
                       "%s %s: allowed: seconds, more than 0, or a span such as 30m, up to a day",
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
        return err_set(err, HA_EINVAL, "--number %s: allowed: a whole number", text);
    }
    out->has_number = true;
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
    return err_set(err, HA_EINVAL, "--color %s: allowed: auto, always, never", text);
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
    return err_set(err, HA_EINVAL, "--format %s: allowed: pretty, tsv, json, yaml", text);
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
        return err_set(
            err, HA_EINVAL, "--set, --pg: allowed: NAME=VALUE, at most %d times", HACTL_EDITS_MAX);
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
        return err_set(err, HA_EINVAL, "--table: allowed: at most %d times", HACTL_TABLES_MAX);
    }
    out->open.tables[out->open.n_tables++] = text;
    return HA_OK;
}

static int
take_extension(const char *text, struct options *out, struct err *err)
{
    out->app.extensions[out->app.n_extensions++] = text;
    return strpbrk(text, ", ") == NULL
               ? HA_OK
               : err_set(
                     err, HA_EINVAL, "--extension: allowed: one name; repeat the option for more");
}

static int
take_dump_format(const char *text, struct options *out, struct err *err)
{
    out->open.is_custom = strcmp(text, "custom") == 0;
    return out->open.is_custom || strcmp(text, "plain") == 0
               ? HA_OK
               : err_set(err, HA_EINVAL, "--format %s: allowed: plain, custom", text);
}

#define IN(field) offsetof(struct options, field), NULL
#define BY(function) 0, function
#define ALL NULL
#define SOME ""

static const struct option_row ROWS[] = {
    /* clang-format off */
    {"json", 'j', NULL, ALL, IN(is_json), "print JSON"},
    {"url", 'u', "URL[,URL]", ALL, IN(url), "agents to ask (default: HA_URL, else PRIMARY_IP, REPLICAS_IP, WITNESS_IPS, READER_IPS and NODE_IP with HA_HTTP_PORT, else 127.0.0.1:8008)"},
    {"timeout", 0, "SECONDS", ALL, BY(take_timeout), "total time to wait (default 60)"},
    {"force", 0, NULL, ALL, IN(is_forced), "do not ask. Required by accept and by failover --dead, which may lose writes, as promote-cluster and demote-cluster then may; declare records a lower --number; restart --at replaces a schedule"},
    {"color", 0, "auto|always|never", ALL, BY(take_color), "when to use colors"},
    {"help", 'h', NULL, ALL, IN(wants_help), "print the list of verbs, or the help of one"},
    {"version", 'V', NULL, ALL, IN(wants_version), "print the version of hactl"},
    {"config-file", 0, "FILE", ALL, IN(config_file), "patronictl's option, also -c before the verb; the file is not read"},

    {"watch", 'w', "[SECONDS]", SOME, BY(take_watch), "repeat, by default every second"},
    {"watch-slowly", 'W', NULL, SOME, BY(take_slow_watch), "repeat every 2 seconds"},
    {"verbose", 'v', NULL, SOME, IN(is_verbose), "also show the agents' own terms: lease, Raft, declaration, reign, level and rule numbers"},
    {"format", 'f', "pretty|tsv|json|yaml", "/table", BY(take_format), "how to print patronictl's table"},
    {"extended", 'e', NULL, SOME, IN(is_extended), "show the columns that are empty, too"},
    {"timestamp", 't', NULL, SOME, IN(has_timestamp), "print the time first"},
    {"follow", 'f', NULL, SOME, IN(is_following), "keep printing new lines"},
    {"node", 0, "NODE", SOME, IN(node), "ask the agent of this member only"},
    {"tail", 0, "N", SOME, IN(tail), "only the last N"},
    {"weakened", 0, "TEXT", SOME, IN(weakened), "record an event policy_weakened instead, as a deployment does"},
    {"postgres", 0, NULL, SOME, IN(with_postgres), "with the last 500 lines of each PostgreSQL; they quote statements and data, so this needs the operator's secret"},

    {"candidate", 0, "NODE", SOME, IN(candidate), "the member that takes over"},
    {"after", 0, "TIMELINE:LSN", SOME, IN(after), "the other site's last record, as its demote-cluster has printed it; it must have been replayed here"},
    {"leader", 0, "NODE", SOME, IN(leader), "only if this member is the primary; also --primary and --master"},
    {"primary", 0, "NODE", SOME, IN(leader), NULL},
    {"master", 0, "NODE", SOME, IN(leader), NULL},
    {"dead", 0, "NODE[,NODE]", SOME, IN(dead), "the members that are permanently lost"},
    {"at", 0, "TIME", SOME, BY(take_at), "the agents do it once, at that time: 2027-01-31T03:00+01:00, 03:00Z, +10min (s, min, h, d) or now; a time without a zone is local; also --scheduled"},
    {"scheduled", 0, "TIME", SOME, BY(take_at), NULL},
    {"wait", 0, NULL, SOME, IN(is_waiting), "wait until it has taken effect: the declared primary accepts writes, all agents that answer know of a pause, or the new data stream (for as long as that takes, unless --timeout is given); a restart and a switchover always wait"},
    {"number", 0, "N", SOME, BY(take_number), "the deploy counter (HA_DECLARATION); a lower number than the recorded one has no effect, but with --force it becomes the recorded one, which is the way back from a number that is too high"},
    {"role", 'r', "primary|replica|any", SOME, IN(role), "only members with this role; leader means primary, and standby means replica"},
    {"pending", 0, NULL, SOME, IN(is_pending), "only the servers whose settings wait for it"},
    {"in-place", 0, NULL, SOME, IN(is_in_place), "with --pending: the primary keeps its role, also with HA_FAILOVER=auto"},
    {"pg-version", 0, "VERSION", SOME, IN(pg_version), "only the servers that are older, such as 15.14"},
    {"any", 0, NULL, SOME, IN(is_any), "only one of them, a standby if possible"},

    {"full", 0, NULL, SOME, IN(is_full), "copy all files, not only those that have changed"},
    {"time", 0, "TIME", SOME, BY(take_time), "2027-01-31T14:29:59+01:00, '14:30 Europe/Madrid', 'yesterday 9:00', '10 minutes ago' or latest; a time without a zone is local"},
    {"idle", 0, "SECONDS", SOME, BY(take_idle), "open: remove the copy after so long without a session (default 3600)"},
    {"table", 0, "NAME", SOME, BY(take_table), "dump: only this table, as NAME or SCHEMA.NAME; may be repeated"},
    {"format", 0, "plain|custom", "/dump", BY(take_dump_format), "dump: SQL for psql (default), or an archive for pg_restore"},

    {"dry-run", 0, NULL, SOME, IN(is_dry_run), "check the change and show it, but do not make it"},
    {"on", 0, "NODE", SOME, IN(on), "for this member only"},
    {"role", 0, "primary|standby", "/scope", IN(role), "for the primary only, or for each standby"},
    {"set", 's', "NAME=VALUE", SOME, BY(take_set), "set a key, such as ttl=4; the value null removes it"},
    {"pg", 'p', "NAME=VALUE", SOME, BY(take_pg), "the same below postgresql.parameters"},
    {"apply", 0, "FILE", SOME, IN(apply_file), "merge this YAML; - is standard input"},
    {"replace", 0, "FILE", SOME, IN(replace_file), "replace everything with this YAML"},
    {"quiet", 'q', NULL, SOME, IN(is_quiet), "do not show the differences"},

    {"check", 0, NULL, SOME, IN(upgrade.is_check), "run all checks while the primary runs, and change nothing"},
    {"hold", 0, NULL, SOME, IN(upgrade.is_hold), "stop after pg_upgrade, while the way back is still open"},
    {"mode", 0, "link|clone|copy", SOME, IN(upgrade.mode), "how pg_upgrade gets the files (default: link, without a standby copy)"},
    {"one-copy", 0, NULL, SOME, IN(upgrade.allows_one_copy), "commit without a standby until one is copied; full standbys remove their old data"},
    {"undo", 0, NULL, SOME, IN(upgrade.is_undo), "go back to the old version, unless the new one may have acknowledged a write"},
    {"finish", 0, NULL, SOME, IN(upgrade.is_finish), "remove the old data on all members"},

    {"undo", 0, NULL, "/app", IN(upgrade.is_undo), "put back the database that was replaced last"},
    {"finish", 0, NULL, "/app", IN(upgrade.is_finish), "drop the replaced databases"},
    {"locale", 0, "NAME", SOME, IN(app.locale), "alter: a locale such as C, or a language such as de-DE"},
    {"extension", 0, "NAME", SOME, BY(take_extension), "alter: create this extension; may be repeated"},
    {"drop-data", 0, NULL, SOME, IN(app.drops_data), "remove: also drop the database and the role"},

    {"member", 'm', "NODE", SOME, IN(member), "this member"},
    {"read-only", 0, NULL, SOME, IN(is_read_only), "prefer a standby"},
    {"command", 'c', "SQL", SOME, IN(query.command), "the statements"},
    {"file", 'f', "FILE", SOME, IN(query.file), "a file with the statements; - is standard input"},
    {"format", 0, "pretty|tsv|json|yaml", "/rows", BY(take_format), "how to print the rows (default tsv)"},
    {"delimiter", 0, "TEXT", SOME, IN(query.delimiter), "between the columns of tsv"},
    {"pinned", 0, NULL, SOME, IN(query.is_pinned), "ignore the role, search_path, time limits and read-only mode that the database has set"},
    {"password", 0, NULL, SOME, IN(query.asks_password), "ask for the role's password"},
    {"user", 'U', "ROLE", SOME, IN(uri.user), "the role (default: POSTGRES_USER, else postgres); query also takes --username"},
    {"username", 0, "ROLE", SOME, IN(uri.user), NULL},
    {"database", 'd', "NAME", SOME, IN(uri.database), "the database (default: POSTGRES_DB, else POSTGRES_USER, else postgres); query and backups also take --dbname"},
    {"dbname", 0, "NAME", SOME, IN(uri.database), NULL},
    {"format", 0, "DRIVER", "/driver", IN(uri.format), "libpq, psycopg, asyncpg, jdbc, npgsql or node; without it, a URI that most drivers read"},
    {"gateway", 0, "HOST:PORT", SOME, IN(uri.gateway), "lead to this gateway instead of the servers; several with commas"},
    {"ca-file", 0, "FILE", SOME, IN(uri.ca_file), "where the client has the output of hactl ca"},
    {"sslmode", 0, "MODE", SOME, IN(uri.sslmode), "as in libpq (default: verify-full with --ca-file, else require)"},
    {"libpq", 0, "MAJOR", SOME, IN(uri.libpq), "the version of the client's libpq (default: that of the servers)"},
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
