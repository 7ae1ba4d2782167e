/*
 * The command line: the table of verbs, the parser and --help. The options are in options.c.
 */
#include "tools/hactl/args.h"

#include <getopt.h>
#include <string.h>

#include "tools/hactl/backup/backup.h"
#include "tools/hactl/common/options.h"
#include "tools/hactl/failover/diverged.h"
#include "tools/hactl/failover/switchover.h"
#include "tools/hactl/gateway/query.h"
#include "tools/hactl/health/doctor.h"
#include "tools/hactl/maintenance/node.h"
#include "tools/hactl/maintenance/reindex.h"
#include "tools/hactl/maintenance/restart.h"
#include "tools/hactl/maintenance/schedule.h"
#include "tools/hactl/membership/ca.h"
#include "tools/hactl/membership/expel.h"
#include "tools/hactl/settings/access.h"
#include "tools/hactl/settings/catalog.h"
#include "tools/hactl/settings/config.h"
#include "tools/hactl/settings/settings.h"
#include "tools/hactl/settings/tags.h"
#include "tools/hactl/site/site.h"
#include "tools/hactl/status/list.h"
#include "tools/hactl/upgrade/upgrade.h"
#include "tools/hactl/verbs.h"

#define HELP_INDENT 22

static const struct verb VERBS[] = {
    /* clang-format off */
    {"leader", "", "print the primary's address; exit 1 and a reason when there is none", "hactl leader", 0, 0, verb_leader},
    {"status", "", "show the members, the declaration, the primary and differences between members", "hactl status --watch", 0, 0, verb_status},
    {"list", "[CLUSTER]", "list the members as patronictl does", "hactl list -f json", 0, 1, verb_list},
    {"doctor", "", "examine the cluster and judge each finding; exit 1 if there is a problem", "hactl doctor", 0, 0, verb_doctor},
    {"members", "", "list the members of the cluster, and whether they answer", "hactl members", 0, 0, verb_members},
    {"topology", "[CLUSTER]", "show which server each standby streams from", "hactl topology", 0, 1, verb_topology},
    {"history", "[CLUSTER]", "list the primaries so far: since when, and why", "hactl history", 0, 1, verb_history},
    {"explain", "[NODE]", "show what each agent, or that of NODE, is doing and why", "hactl explain n2", 0, 1, verb_explain},
    {"declare", "PRIMARY", "declare another primary; repeating the last declaration changes nothing", "hactl declare 10.0.0.12 --wait", 1, 1, verb_declare},
    {"switchover", "[CLUSTER] [TO]", "move the primary to TO, or to the best standby, and wait until it accepts writes", "hactl switchover n2 --at 03:00Z", 0, 2, verb_switchover},
    {"failover", "[TO]", "with --candidate: a switchover, also without a primary; with --force and --dead: make TO the primary without those members", "hactl failover n2 --force --dead n1", 0, 1, verb_failover},
    {"recover", "[NODE]", "continue with NODE without the members that --dead names; a primary on NODE stays", "hactl recover n1 --dead n2", 0, 1, verb_recover},
    {"accept", "NODE", "show what is lost by continuing from the data of NODE; with --force, do it", "hactl accept n3", 1, 1, verb_accept},
    {"demote-cluster", "[CLUSTER]", "stop all writes and follow the other site; with --force, give up the writes that it lacks", "hactl demote-cluster", 0, 1, verb_demote_cluster},
    {"promote-cluster", "[CLUSTER]", "show what is lost if this standby cluster takes writes; with --after or --force, do it", "hactl promote-cluster --after 2:0/3000148", 0, 1, verb_promote_cluster},
    {"plan", "PRIMARY", "show what a switchover to PRIMARY (or pause, resume) would do; change nothing", "hactl plan n2", 1, 1, verb_plan},
    {"settings", "[list|set|unset|edit|show|apply|adopt|history|revert ...]", "list PostgreSQL's settings; or set NAME=VALUE..., unset NAME..., edit, show, apply FILE, adopt, history, revert VERSION", "hactl settings set work_mem=8MB", 0, HACTL_WORDS_MAX, verb_settings},
    {"show-config", "[CLUSTER]", "print the settings under Patroni's names, as YAML", "hactl show-config", 0, 1, verb_show_config},
    {"edit-config", "[CLUSTER]", "change them by options, or in an editor", "hactl edit-config -p work_mem=8MB --force", 0, 1, verb_edit_config},
    {"tags", "[set|unset NODE ...]", "list the tags of the members; or set NODE NAME=VALUE..., unset NODE NAME...", "hactl tags set n3 delay=1h", 0, HACTL_WORDS_MAX, verb_tags},
    {"restart", "[CLUSTER] [NODE...]", "restart PostgreSQL in place, one member at a time; with --pending, each one that needs it", "hactl restart n2", 0, HACTL_WORDS_MAX, verb_restart},
    {"reload", "[CLUSTER] [NODE...]", "make PostgreSQL reload its settings", "hactl reload n2", 0, HACTL_WORDS_MAX, verb_reload},
    {"reinit", "[CLUSTER] NODE...", "replace the data of the standby NODE with a base backup", "hactl reinit n3 --wait", 1, HACTL_WORDS_MAX, verb_reinit},
    {"flush", "[CLUSTER] [NODE...] restart|switchover", "take back what --at has scheduled", "hactl flush switchover", 1, HACTL_WORDS_MAX, verb_flush},
    {"upgrade", "[MAJOR]", "upgrade PostgreSQL to a later major version; without one, show where that stands", "hactl upgrade 17 --check", 0, 1, verb_upgrade},
    {"expel", "NODE", "shut out a member that is in other hands, and remove it", "hactl expel n3", 1, 1, verb_expel},
    {"readmit", "ADDRESS", "let an agent at an expelled address join again", "hactl readmit 10.0.0.13", 1, 1, verb_readmit},
    {"hba", "[add|insert|remove|load ...]", "list your own lines of pg_hba.conf; or add LINE, insert N LINE, remove N, load FILE", "hactl hba add 'host all intern all reject'", 0, HACTL_WORDS_MAX, verb_access},
    {"ident", "[add|insert|remove|load ...]", "the same for pg_ident.conf", "hactl ident add 'staff lena@example.org lena'", 0, HACTL_WORDS_MAX, verb_access},
    {"roles", "[set|unset ...]", "list the declared roles and their state; or set NAME OPTION..., unset NAME", "hactl roles set app login connection_limit=50 member_of=readers password_file=app", 0, HACTL_WORDS_MAX, verb_roles},
    {"databases", "[set|unset ...]", "the same for databases and their extensions", "hactl databases set shop owner=app locale=C.UTF-8 extension=citext", 0, HACTL_WORDS_MAX, verb_databases},
    {"backup", "", "make a backup now, and wait for its end", "hactl backup --full", 0, 0, verb_backup},
    {"backups", "[verify|drill|init|cancel]", "list the backups; or verify files and WAL, drill a restore, init a lost repository, cancel a job", "hactl backups drill", 0, 1, verb_backups},
    {"diverged", "[list|show|discard|open|close] [CASE]", "list the commits that members have kept of rewound data; show, discard or open a case", "hactl diverged show 5d1c09ae", 0, 2, verb_diverged},
    {"guarantee", "", "show what is guaranteed about acknowledged writes now", "hactl guarantee", 0, 0, verb_guarantee},
    {"pause", "[CLUSTER]", "no failover or switchover until resume", "hactl pause", 0, 1, verb_pause},
    {"resume", "[CLUSTER]", "end a pause", "hactl resume", 0, 1, verb_resume},
    {"level", "[hold|release]", "show what all members speak; keep the way back to the version before open, or end it", "hactl level hold", 0, 1, verb_level},
    {"gateway", "", "compare each gateway's view with the cluster; exit 1 while they differ", "hactl gateway", 0, 0, verb_gateway},
    {"dsn", "[CLUSTER]", "print connection parameters of the primary", "psql \"$(hactl dsn) dbname=app\"", 0, 1, verb_dsn},
    {"uri", "", "print one URI that always leads to the primary", "psql \"$(hactl uri)\"", 0, 0, verb_uri},
    {"query", "[CLUSTER]", "run SQL on the primary, or on another member", "hactl query -r replica -c 'SELECT now()'", 0, 1, verb_query},
    {"reindex", "", "after a change of the C library or ICU: build the indexes on text again, in every database", "hactl reindex --dry-run", 0, 0, verb_reindex},
    {"audit", "[NODE]", "list who asked for what, and every forced act, fence and reinit", "hactl audit n2 --json", 0, 1, verb_audit},
    {"events", "", "list what has happened to the cluster, from all agents in one order", "hactl events --tail 20", 0, 0, verb_events},
    {"log", "", "print the newest lines of all agents' logs in one order", "hactl log -f --node n2", 0, 0, verb_log},
    {"ca", "", "print the CA certificates that clients verify the cluster with", "hactl ca > ca.crt", 0, 0, verb_ca},
    {"certificate", "NAME", "print a client certificate for the HTTP port, with its key", "hactl certificate prometheus > client.pem", 1, 1, verb_certificate},
    {"version", "[CLUSTER]", "print the versions of hactl and of the agents", "hactl version", 0, 1, verb_version},
    {"completion", "bash|zsh", "print the script that completes hactl's arguments in that shell", "source <(hactl completion bash)", 1, 1, NULL},
    /* clang-format on */
};

/* patronictl's verbs that have no counterpart. */
static const struct {
    const char *name;
    const char *why;
} MISSING[] = {
    {"remove", "there is no DCS to remove a cluster from: remove the stack and its volumes"},
};

const struct verb *
args_verb_at(size_t i)
{
    return i < HA_COUNT_OF(VERBS) ? &VERBS[i] : NULL;
}

const struct verb *
args_verb(const char *name)
{
    for (size_t i = 0; i < HA_COUNT_OF(VERBS); i++) {
        if (strcmp(VERBS[i].name, name) == 0) {
            return &VERBS[i];
        }
    }
    return NULL;
}

/* ---- help ---- */

static void
print_entry(const char *left, const char *help, FILE *to)
{
    const bool fits = strlen(left) <= HELP_INDENT;

    (void)fprintf(to,
                  "  %s%s%*s %s\n",
                  left,
                  fits ? "" : "\n  ",
                  HELP_INDENT - (fits ? (int)strlen(left) : 0),
                  "",
                  help);
}

/* Those that only some verbs take, of which `verb` is one; for "" those of all verbs. */
static void
print_options(const char *title, const char *verb, FILE *to)
{
    const struct option_row *row;

    for (size_t i = 0; (row = options_row(i)) != NULL; i++) {
        const char letter[] = {'-', row->letter, ',', ' ', 0};
        char left[80];

        if (row->help == NULL || !options_is_for(row, verb) ||
            (row->verbs == NULL) != (verb[0] == 0)) {
            continue;
        }
        (void)snprintf(left,
                       sizeof left,
                       "%s--%s%s%s",
                       row->letter == 0 ? "" : letter,
                       row->name,
                       row->arg == NULL ? "" : " ",
                       row->arg == NULL ? "" : row->arg);
        (void)fputs(title, to);
        title = "";
        print_entry(left, row->help, to);
    }
}

void
args_help(FILE *to)
{
    (void)fprintf(to, "usage: hactl VERB [options]\n\nVerbs:\n");
    for (size_t i = 0; i < HA_COUNT_OF(VERBS); i++) {
        char left[96];

        (void)snprintf(left, sizeof left, "%s %s", VERBS[i].name, VERBS[i].args);
        print_entry(left, VERBS[i].help, to);
    }
    print_options("\nOptions of all verbs (hactl VERB --help has the others):\n", "", to);
    (void)fprintf(to,
                  "\nExit status: 0 yes, 1 no, 2 wrong usage, 3 no agent answers, 4 refused,\n"
                  "5 (status) not ready for a failover.\n");
}

void
args_verb_help(FILE *to, const struct verb *verb)
{
    (void)fprintf(to,
                  "usage: hactl %s%s%s [options]\n\n  %s\n",
                  verb->name,
                  verb->args[0] == 0 ? "" : " ",
                  verb->args,
                  verb->help);
    print_options("\nOptions:\n", verb->name, to);
    (void)fprintf(to, "\nExample: %s\n", verb->example);
}

/* ---- the parser ---- */

/* Options are noted first and taken at the end, because they may stand before their verb. */
struct parser {
    struct option table[OPTIONS_MAX + 1];
    char letters[3 * OPTIONS_MAX + 3];
    struct {
        const char *name;
        const char *text;
    } given[HACTL_WORDS_MAX];
    size_t n_given;
};

/* The row that a letter or a name means to that verb, or NULL. */
static const struct option_row *
find_option(int letter, const char *name, const char *verb)
{
    const struct option_row *row;

    if (letter == 'c' && verb[0] == 0) { /* patronictl -c FILE query -c SQL */
        name = "config-file";
    }
    for (size_t i = 0; (row = options_row(i)) != NULL; i++) {
        if (options_is_for(row, verb) &&
            (name != NULL ? strcmp(row->name, name) == 0 : row->letter == letter)) {
            return row;
        }
    }
    return NULL;
}

/* "-" keeps the order of the arguments, and ":" keeps getopt from printing. */
static void
prepare(struct parser *p, const char *verb)
{
    const struct option_row *row;
    size_t len = (size_t)snprintf(p->letters, sizeof p->letters, "-:%s", verb[0] == 0 ? "c:" : "");

    for (size_t i = 0; (row = options_row(i)) != NULL; i++) {
        const int has_arg = row->arg == NULL     ? no_argument
                            : row->arg[0] == '[' ? optional_argument
                                                 : required_argument;

        p->table[i] = (struct option){.name = row->name, .has_arg = has_arg};
        if (row->letter != 0 && options_is_for(row, verb)) {
            len += (size_t)snprintf(
                p->letters + len, sizeof p->letters - len, "%c%.*s", row->letter, has_arg, "::");
        }
    }
}

static int
take_word(const char *word, struct options *out, struct err *err)
{
    if (out->verb != NULL && out->n_words == HACTL_WORDS_MAX) {
        return err_set(err, HA_EINVAL, "more than %d arguments", HACTL_WORDS_MAX);
    }
    if (out->verb != NULL) {
        out->words[out->n_words++] = word;
        return HA_OK;
    }
    out->verb = word;
    for (size_t i = 0; i < HA_COUNT_OF(MISSING); i++) {
        if (strcmp(word, MISSING[i].name) == 0) {
            return err_set(err, HA_EINVAL, "%s: %s", word, MISSING[i].why);
        }
    }
    return args_verb(word) != NULL
               ? HA_OK
               : err_set(err, HA_EINVAL, "%s: unknown verb; see hactl --help", word);
}

/* Its value is not shown: that may be a secret. */
static int
refuse_option(int key, const char *argument, const char *verb, struct err *err)
{
    const char letter[] = {'-', (char)optopt, 0};
    const char *name = optopt != 0 ? letter : argument;

    return err_set(err,
                   HA_EINVAL,
                   "%.*s: %s; see hactl %s%s--help",
                   (int)strcspn(name, "="),
                   name,
                   key == ':' ? "this option lacks its argument" : "unknown option",
                   verb,
                   verb[0] == 0 ? "" : " ");
}

static int
read_arguments(struct parser *p, int argc, char **argv, struct options *out, struct err *err)
{
    int rc = HA_OK;

    optind = 0; /* anew, also for the second command line of a test */
    while (rc == HA_OK) {
        const char *verb = out->verb != NULL ? out->verb : "";
        int index = 0;

        prepare(p, verb);
        const int key = getopt_long(argc, argv, p->letters, p->table, &index);
        const struct option_row *row =
            key == 0 ? options_row((size_t)index) : find_option(key, NULL, verb);

        if (key == -1) {
            break;
        }
        if (key == 1) {
            rc = take_word(optarg, out, err);
        } else if (row == NULL) {
            rc = refuse_option(key, argv[optind - 1], verb, err);
        } else if (p->n_given == HA_COUNT_OF(p->given)) {
            rc = err_set(err, HA_EINVAL, "more than %d options", HACTL_WORDS_MAX);
        } else {
            /* getopt takes an optional argument only without a space before it. */
            const bool takes_next = optarg == NULL && row->arg != NULL && optind < argc &&
                                    argv[optind][0] != 0 &&
                                    argv[optind][strspn(argv[optind], "0123456789.")] == 0;

            p->given[p->n_given].name = row->name;
            p->given[p->n_given++].text = takes_next ? argv[optind++] : optarg;
        }
    }
    for (; rc == HA_OK && optind < argc; optind++) { /* behind "--" */
        rc = take_word(argv[optind], out, err);
    }
    return rc;
}

int
args_parse(int argc, char **argv, struct options *out, struct err *err)
{
    static struct parser p;

    memset(&p, 0, sizeof p);
    memset(out, 0, sizeof *out);
    if (read_arguments(&p, argc, argv, out, err) != HA_OK) {
        return HA_EINVAL;
    }
    /* An option that a verb ignored could make it do now what was meant for later. */
    for (size_t i = 0; i < p.n_given; i++) {
        const char *name = out->verb != NULL ? out->verb : "";
        const struct option_row *row = find_option(0, p.given[i].name, name);

        if (row == NULL && out->verb != NULL) {
            return err_set(err,
                           HA_EINVAL,
                           "hactl %s takes no --%s; see hactl %s --help",
                           name,
                           p.given[i].name,
                           name);
        }
        if (row != NULL && options_take(row, p.given[i].text, out, err) != HA_OK) {
            return HA_EINVAL;
        }
    }
    out->verb = out->wants_version ? "version" : out->verb;
    if (out->wants_help) {
        return HA_OK;
    }
    if (out->verb == NULL) {
        return err_set(err, HA_EINVAL, "a verb is missing; see hactl --help");
    }
    const struct verb *verb = args_verb(out->verb);

    if (out->n_words < verb->words_min || out->n_words > verb->words_max) {
        return err_set(err, HA_EINVAL, "usage: hactl %s %s", verb->name, verb->args);
    }
    return HA_OK;
}
