/*
 * Goal:   no settings, of a foreign copy or of the environment, harm the agent that reads them.
 * Method: the bytes are POSTGRESQL_CONF, postgresql.conf, postgresql.auto.conf and the arguments of
 *         initdb. Their includes are kept inside the directory.
 */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/settings/pg_adopt.h"
#include "agent/postgres/settings/pg_declared.h"
#include "agent/postgres/settings/pg_initdb_args.h"
#include "agent/postgres/settings/pg_owned.h"
#include "agent/postgres/settings/pg_syntax.h"
#include "agent/postgres/sql/pg_text.h"
#include "tests/unit/fuzz/fuzz.h"
#include "tests/unit/fuzz/scratch.h"

static void
count_line(void *data, int level, const char *event, const char *text)
{
    (void)level;
    (void)event;
    (void)text;
    ++*(unsigned *)data;
}

static void
read_files(struct postgres *pg, const char *text, size_t len)
{
    static unsigned n_lines;
    struct pg_text libraries = {0};

    (void)scratch_file("postgresql.conf", text, len);
    pg->config.pgdata = scratch_file("postgresql.auto.conf", text, len);
    pg->config.fence_library = "ha_fence";
    pg->config.uid = getuid();
    pg->config.gid = getgid();
    pg->config.callbacks = (struct postgres_callbacks){.data = &n_lines, .on_log = count_line};
    pg_adopt_read(pg);
    pg_adopt_add_libraries(pg, &libraries);
    pg_text_free(&libraries);
    REQUIRE(pg_owned_scrub(pg, pg->config.pgdata, NULL) == HA_OK, "any file can be scrubbed");
    n_lines = 0;
    REQUIRE(pg_owned_scrub(pg, pg->config.pgdata, NULL) == HA_OK && n_lines == 0, "in one go");
}

/* What is written for PostgreSQL is read again as the same settings. */
static void
read_as_file(const char *text)
{
    static struct pg_user_conf conf;
    static struct pg_user_conf again;
    struct pg_text written = {0};

    if (pg_syntax_parse(text, true, &conf, NULL) == HA_OK && conf.n > 0) {
        pg_user_conf_write(&conf, NULL, &written);
        REQUIRE(pg_syntax_parse(written.data, true, &again, NULL) == HA_OK &&
                    pg_user_conf_equals(&conf, &again),
                "no value ends its line");
    }
    pg_text_free(&written);
    pg_user_conf_free(&again);
    pg_user_conf_free(&conf);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    static struct postgres pg;
    char *text = scratch_text(data, len);
    const char *words[16];
    struct err err = {0};

    if (pg.n_states == 0) {
        pg_adopt_init(&pg);
        pg_declared_init(&pg);
        pg_owned_init(&pg);
    }
    if (pg_syntax_split(text, pg.user_conf, &err) != HA_OK) {
        memset(pg.user_conf, 0, sizeof *pg.user_conf);
    }
    for (size_t i = 0; i < pg.user_conf->n; i++) {
        REQUIRE(!pg_user_conf_is_owned(pg.user_conf->settings[i].name), "no owned setting passes");
    }
    if (strchr(text, '/') == NULL && strstr(text, "..") == NULL) {
        read_files(&pg, text, len);
    }
    pg_user_conf_free(pg.user_conf);
    read_as_file(text);
    REQUIRE(pg_initdb_words(text, words, HA_COUNT_OF(words), &err) <= (int)HA_COUNT_OF(words),
            "the words fit");
    free(text);
    return 0;
}
