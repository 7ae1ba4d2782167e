/*
 * hactl.h - what the verbs of hactl share.
 *
 * hactl asks agents over HTTP and tells what they say. It asks all that it knows at once and
 * believes the one that has seen the newest reign: an agent that is cut off knows an older one.
 *
 * Memory: one context for the life of the process.
 */
#ifndef HA_TOOLS_HACTL_H
#define HA_TOOLS_HACTL_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include "base/command_name.h"
#include "base/err.h"
#include "tools/hactl/common/typed_time.h"

#define HACTL_AGENTS_MAX 41 /* all members, and the voters once more */
#define HACTL_URL_MAX 96
#define HACTL_WORDS_MAX 256
#define HACTL_EDITS_MAX 64
#define HACTL_TABLES_MAX 64
#define VERIFIER_FILE "verifier_file=" /* a word of `hactl roles set` */

enum exit_status {
    EXIT_YES = 0,
    EXIT_NO = 1,
    EXIT_USAGE = 2,
    EXIT_UNREACHABLE = 3,
    EXIT_REFUSED = 4,
    EXIT_NOT_READY = 5,   /* there is a primary, and its loss would not end well */
    EXIT_WRITES_FAIL = 6, /* all that is well, and yet applications cannot write */
};

enum color_choice { COLOR_AUTO = 0, COLOR_ALWAYS, COLOR_NEVER };

enum row_format { FORMAT_UNSAID = 0, FORMAT_PRETTY, FORMAT_TSV, FORMAT_JSON, FORMAT_YAML };

/* As on the command line; NULL = not given. */
struct uri_options {
    const char *format;
    const char *user;
    const char *database;
    const char *ca_file;
    const char *sslmode;
    const char *libpq;
    const char *gateway;
};

struct query_options {
    const char *command;
    const char *file;
    const char *delimiter;
    bool asks_password;
    bool is_pinned;
    const char *more_pins; /* options of the login that follow those, or NULL */
};

struct upgrade_options {
    const char *mode;
    bool is_check;
    bool is_hold;
    bool allows_one_copy;
    bool is_undo;
    bool is_finish;
};

/* Of hactl backups open and dump. */
struct open_options {
    const char *time;
    int64_t idle_ms; /* 0 = the agent's own */
    const char *tables[HACTL_TABLES_MAX];
    int n_tables;
    bool is_custom;
};

struct app_options {
    const char *locale;
    const char *extensions[HACTL_WORDS_MAX]; /* the parser takes no more options */
    int n_extensions;
    const char *connection_limit;
    const char *owner;
    const char *dumped_database;
    bool drops_data;
    bool renews_password;
    bool allows_errors;
    bool forgoes_tls;
    bool demands_tls;
};

/* NAME=VALUE of edit-config. */
struct config_edit {
    const char *text;
    bool is_parameter; /* --pg, not --set */
};

/* The table of options.c fills it; a text that was not given is NULL. */
struct options {
    const char *verb;
    const char *words[HACTL_WORDS_MAX];
    int n_words;
    const char *url; /* --url, or NULL */
    bool is_json;
    bool is_waiting;
    bool is_pending;
    bool is_full;
    bool is_in_place;
    bool is_any;
    bool is_extended;
    bool has_timestamp;
    bool is_quiet;
    bool is_verbose;
    bool is_read_only;
    bool was_lenient;
    bool was_listed;
    bool is_forced;
    const char *dead; /* --dead, or NULL */
    bool is_dry_run;
    const char *on;   /* --on, or NULL */
    const char *role; /* --role, or NULL */
    const char *node; /* --node, or NULL */
    const char *tail; /* --tail, or NULL */
    const char *weakened;
    bool is_following;
    bool with_postgres;
    const char *member;
    const char *candidate;
    const char *after; /* TIMELINE:LSN */
    const char *leader;
    const char *pg_version;
    const char *config_file;
    const char *apply_file;
    const char *replace_file;
    struct config_edit edits[HACTL_EDITS_MAX];
    int n_edits;
    bool wants_help;
    bool wants_version;
    uint8_t format;               /* enum row_format */
    uint8_t color;                /* enum color_choice */
    int64_t timeout_ms;           /* 0 = the verb's own */
    int64_t watch_ms;             /* 0 = once */
    int64_t at_s;                 /* Unix time; 0 = now */
    struct typed_time typed_time; /* of --at or --time */
    char quoted_time[128];        /* that option with the words after it, in quotes; or "" */
    bool is_time_split;           /* those words look like a part of the time */
    uint16_t port;                /* 0 = any */
    bool has_number;
    uint64_t number;
    struct uri_options uri;
    struct query_options query;
    struct upgrade_options upgrade;
    struct open_options open;
    struct app_options app;
};

struct agents {
    size_t n;
    char urls[HACTL_AGENTS_MAX][HACTL_URL_MAX]; /* https://host:port */
    struct client *client;                      /* client.h */
};

struct context {
    char **argv; /* as it was typed, without the program's name; it ends with NULL */
    struct options options;
    struct agents agents;
    bool has_color;
    const char *password; /* that the operator has typed, or NULL */
    json_t *last_seen;    /* the picture at a change's last look, or NULL; it has the names */
    FILE *out;
    FILE *err;
    FILE *advice; /* `out`, or `err` if `out` is JSON */
};

/* An entry of verbs.def, which explains the fields. Of a GROUP, only `group` is set. */
struct verb {
    const char *group;
    const char *name;
    const char *args;
    int words_min;
    int words_max;
    const char *summary;
    const char *options;
    const char *example;
    const char *description;
};

/* The whole of hactl: `argv` as main() has it, texts to `out` and `err`. */
enum exit_status hactl_run(int argc, char **argv, FILE *out, FILE *err);

#endif
