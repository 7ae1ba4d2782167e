/*
 * One command line, from its words to its exit status.
 */
#include <string.h>

#include "tools/hactl/args.h"
#include "tools/hactl/common/environment.h"
#include "tools/hactl/common/nearest.h"
#include "tools/hactl/common/picture.h"
#include "tools/hactl/verbs.h"

/* Beside the table of args.c, which help and completion read. */
static enum exit_status (*const FUNCTIONS[])(struct context *context) = {
#define GROUP(title) NULL,
#define VERB(function, ...) function,
#include "tools/hactl/verbs.def"
#undef VERB
#undef GROUP
};

static enum exit_status
call(const struct verb *verb, struct context *c)
{
    return FUNCTIONS[verb - args_verb_at(0)](c);
}

/* For a verb whose only argument is patronictl's name of the cluster. A script that names another
 * cluster must not change this one. */
static enum exit_status
check_cluster(struct context *c)
{
    struct answers answers;

    const json_t *best = picture_ask(c, &answers);
    enum exit_status status = best == NULL ? EXIT_UNREACHABLE : EXIT_YES;

    if (best != NULL && strcmp(picture_text(best, "scope"), c->options.words[0]) != 0) {
        named_fprintf(c->err,
                      "hactl: connected to the cluster %s, not to %s. To contact another cluster, "
                      "use --url\n",
                      picture_word(best, "scope"),
                      c->options.words[0]);
        status = EXIT_REFUSED;
    }
    answers_free(&answers);
    c->options.n_words = 0;
    return status;
}

/* Once; or with --watch again and again, until --timeout if that is given. */
static enum exit_status
run_verb(struct context *c, const struct verb *verb)
{
    const struct options *o = &c->options;
    const bool is_screen = o->format <= FORMAT_PRETTY && strcmp(verb->name, "query") != 0;
    const int64_t begun = client_now_ms();
    enum exit_status status = call(verb, c);

    while (o->watch_ms > 0 && status != EXIT_USAGE &&
           (o->timeout_ms == 0 || client_now_ms() - begun < o->timeout_ms)) {
        (void)fflush(c->out);
        client_sleep_ms(o->watch_ms);
        (void)fputs(!is_screen ? "" : c->has_color ? "\x1b[H\x1b[2J" : "\n", c->out);
        status = call(verb, c);
    }
    return status;
}

static enum exit_status
ask_agents(struct context *c, const struct verb *verb)
{
    struct err err = {0};
    enum exit_status status = EXIT_USAGE;

    if (environment_agents(c->options.url, &c->agents, &err) != HA_OK) {
        named_fprintf(c->err, "hactl: %s\n", err.text);
        return EXIT_USAGE;
    }
    if (c->options.config_file != NULL) {
        named_fprintf(
            c->err,
            "hactl: warning: hactl does not read the configuration file %s. It contacts %s%s\n",
            c->options.config_file,
            c->agents.urls[0],
            c->agents.n > 1 ? " and other agents (to change that, set HA_URL or use --url)"
                            : " (to change that, set HA_URL or use --url)");
    }
    c->has_color = environment_wants_color(c->options.color, c->out);
    if (client_open(&c->agents, c->err, &err) == HA_OK) {
        const bool has_cluster = c->options.n_words == 1 && strcmp(verb->args, "[CLUSTER]") == 0;

        status = has_cluster ? check_cluster(c) : EXIT_YES;
        status = status == EXIT_YES ? run_verb(c, verb) : status;
    } else {
        named_fprintf(c->err, "hactl: %s\n", err.text);
    }
    client_close(&c->agents);
    return status;
}

/* After a verb has refused its words: those that it knows are in lower case in its usage. */
static void
offer_word(const struct context *c, const struct verb *verb)
{
    struct nearest nearest = {.typed = c->options.words[0]};
    char usage[96];
    char *rest = NULL;

    (void)snprintf(usage, sizeof usage, "%s", verb->args);
    for (const char *word = strtok_r(usage, "[|] ", &rest); word != NULL;
         word = strtok_r(NULL, "[|] ", &rest)) {
        if (word[0] >= 'a' && word[0] <= 'z') {
            nearest_offer(&nearest, word);
        }
    }
    const char *hint = nearest_hint(&nearest, "");

    if (hint[0] != 0) {
        named_fprintf(
            c->err, "hactl: %s %s: unknown subcommand%s\n", verb->name, nearest.typed, hint);
    }
}

static void
offer_quotes(const struct context *c)
{
    if (c->options.quoted_time[0] != '\0') {
        named_fprintf(c->err,
                      "hactl: if the time has several words, put it in quotes: %s\n",
                      c->options.quoted_time);
    }
}

static enum exit_status
run_parsed(struct context *c)
{
    const struct verb *verb = args_verb(c->options.verb);
    const bool asks_nobody = verb == args_verb("help") || verb == args_verb("completion");
    const enum exit_status status = asks_nobody ? call(verb, c) : ask_agents(c, verb);

    if (status == EXIT_USAGE && c->options.n_words > 0) {
        offer_word(c, verb);
    }
    if (status == EXIT_USAGE || (status == EXIT_REFUSED && c->options.is_time_split)) {
        offer_quotes(c);
    }
    json_decref(c->last_seen);
    return status;
}

enum exit_status
hactl_run(int argc, char **argv, FILE *out, FILE *err_out)
{
    static struct context c;
    struct err err = {0};
    enum exit_status status = EXIT_USAGE;

    memset(&c, 0, sizeof c);
    c.argv = argv + 1;
    c.out = out;
    c.err = err_out;
    command_name_set(environment_or("HACTL_AS", NULL));
    if (args_parse(argc, argv, &c.options, &err) == HA_OK) {
        c.advice = c.options.is_json ? c.err : c.out;
        status = run_parsed(&c);
    } else {
        named_fprintf(c.err, "hactl: %s\n", err.text);
        offer_quotes(&c);
    }
    return status;
}
