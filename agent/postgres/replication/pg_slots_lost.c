#include "agent/postgres/replication/pg_slots_lost.h"

#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/common/pg_file.h"
#include "agent/postgres/common/pg_report.h"
#include "agent/postgres/replication/pg_slots_file.h"
#include "agent/postgres/settings/pg_user_conf.h"
#include "agent/postgres/sql/pg_text.h"

#define SHOWN_S 86400
#define GIVEN_UP " given-up"
#define PATH_MAX_HERE (PG_PATH_MAX + PG_SLOT_NAME_MAX + 16)

static void
list_path(const struct postgres *pg, char out[PATH_MAX_HERE])
{
    (void)snprintf(out, PATH_MAX_HERE, "%s/slots.lost", pg->config.state_dir);
}

/* lost->n if it is not among them. */
static size_t
index_of(const struct lost_slots *lost, const char *name)
{
    size_t i = 0;

    while (i < lost->n && strcmp(lost->at[i].name, name) != 0) {
        i++;
    }
    return i;
}

static void
add(struct lost_slots *lost, const char *name, int64_t since_s, bool is_given_up)
{
    const size_t i = index_of(lost, name);

    if (i < USER_SLOTS_MAX && user_slot_is_name(name)) {
        (void)snprintf(lost->at[i].name, sizeof lost->at[i].name, "%s", name);
        lost->at[i].since_s = since_s;
        lost->at[i].is_given_up = is_given_up;
        lost->at[i].is_going = false;
        lost->n += i == lost->n;
    }
}

/* Lines of "TIME NAME", and of "TIME NAME given-up", which earlier releases skip. */
static void
load(const struct postgres *pg, struct lost_slots *lost)
{
    char path[PATH_MAX_HERE];
    char *text = NULL;

    list_path(pg, path);
    if (!lost->is_loaded && pg_file_read(path, &text, NULL) == HA_OK) {
        for (char *rest = text, *line; (line = strtok_r(rest, "\n", &rest)) != NULL;) {
            const int64_t since_s = strtoll(line, &line, 10);
            char *mark = strstr(line, GIVEN_UP);

            if (mark != NULL) {
                *mark = '\0';
            }
            add(lost, line[0] == ' ' ? line + 1 : "", since_s, mark != NULL);
        }
        free(text);
    }
    lost->is_loaded = true;
}

static void
save(struct postgres *pg, const struct lost_slots *lost)
{
    char path[PATH_MAX_HERE];
    struct pg_text text = {0};

    list_path(pg, path);
    pg_text_add(&text, "%s", "");
    for (size_t i = 0; i < lost->n; i++) {
        pg_text_add(&text,
                    "%lld %s%s\n",
                    (long long)lost->at[i].since_s,
                    lost->at[i].name,
                    lost->at[i].is_given_up ? GIVEN_UP : "");
    }
    pg_file_write_later(pg, path, &text);
}

void
lost_slots_suspect(struct postgres *pg, struct lost_slots *lost, const char *name)
{
    load(pg, lost);
    add(lost, name, 0, false);
    save(pg, lost);
}

bool
lost_slots_was_given_up(const struct lost_slots *lost, const char *name)
{
    const size_t i = index_of(lost, name);

    return i < lost->n && lost->at[i].is_given_up;
}

bool
lost_slots_give_up(struct postgres *pg, struct lost_slots *lost, const char *name)
{
    load(pg, lost);
    const bool is_first = !lost_slots_was_given_up(lost, name);

    if (is_first) {
        add(lost, name, 0, true);
        save(pg, lost);
    }
    if (index_of(lost, name) < lost->n) {
        lost->at[index_of(lost, name)].is_going = true;
    }
    return is_first;
}

void
lost_slots_settle(struct lost_slots *lost)
{
    for (size_t i = 0; i < lost->n; i++) {
        lost->at[i].is_going = false;
    }
}

void
lost_slots_suspect_own(struct postgres *pg,
                       struct lost_slots *lost,
                       const struct known_slots *known)
{
    char path[PATH_MAX_HERE];

    (void)snprintf(path, sizeof path, "%s/pg_replslot", pg->config.pgdata);
    DIR *dir = opendir(path);

    for (const struct dirent *e; dir != NULL && (e = readdir(dir)) != NULL;) {
        struct slot_file slot;

        if (user_slot_is_name(e->d_name) && strncmp(e->d_name, "hawser_", strlen("hawser_")) != 0 &&
            user_slot_find(known->at, known->n, e->d_name) == NULL &&
            slot_file_read(pg->config.pgdata, e->d_name, &slot) && slot.is_persistent) {
            lost_slots_suspect(pg, lost, e->d_name);
        }
    }
    if (dir != NULL) {
        (void)closedir(dir);
    }
}

/* On this server, or on the primary as it was last asked. */
static bool
exists(const struct postgres *pg, const struct known_slots *known, const char *name)
{
    char path[PATH_MAX_HERE];

    (void)snprintf(path, sizeof path, "%s/pg_replslot/%s", pg->config.pgdata, name);
    return user_slot_find(known->at, known->n, name) != NULL || access(path, F_OK) == 0;
}

static bool
is_usable_here(const struct postgres *pg, const char *name)
{
    struct slot_file slot;

    return slot_file_read(pg->config.pgdata, name, &slot) && slot.is_persistent &&
           !slot.is_invalidated;
}

static void
report(struct postgres *pg, const struct pg_lost_slots *lost)
{
    struct pg_facts f;

    if (pg->facts.lost_slots.n != lost->n || pg->facts.lost_slots.n_news != lost->n_news) {
        memcpy(&f, &pg->facts, sizeof f);
        f.lost_slots = *lost;
        pg_report_take(pg, &f);
        pg_report_tell(pg);
    }
}

void
lost_slots_care(struct postgres *pg, struct lost_slots *lost, const struct known_slots *known)
{
    struct pg_lost_slots facts;
    bool has_news = false;
    size_t n = 0;

    load(pg, lost);
    memset(&facts, 0, sizeof facts);
    for (size_t i = 0; i < lost->n; i++) {
        const char *name = lost->at[i].name;
        const int64_t since_s = lost->at[i].since_s;
        const bool is_given_up = lost->at[i].is_given_up;
        const bool is_back = is_given_up
                                 ? since_s != 0 && !lost->at[i].is_going && is_usable_here(pg, name)
                                 : exists(pg, known, name);

        if (is_back || (since_s != 0 && time(NULL) - since_s >= SHOWN_S)) {
            continue;
        }
        if (since_s == 0) {
            lost->at[i].since_s = time(NULL);
            pg_user_conf_list_name(facts.newest, sizeof facts.newest, name);
            lost->is_news_given_up = is_given_up && (!has_news || lost->is_news_given_up);
            has_news = true;
        }
        facts.are_given_up = is_given_up && (n == 0 || facts.are_given_up);
        pg_user_conf_list_name(facts.names, sizeof facts.names, name);
        lost->at[n++] = lost->at[i];
    }
    if (has_news || n != lost->n) {
        lost->n = n;
        save(pg, lost);
    }
    if (has_news) {
        memcpy(lost->news, facts.newest, sizeof lost->news);
        lost->n_news++;
    }
    memcpy(facts.newest, lost->news, sizeof facts.newest);
    facts.is_newest_given_up = lost->is_news_given_up;
    facts.n_news = lost->n_news;
    facts.n = (uint32_t)n;
    report(pg, &facts);
}
