#include "agent/postgres/process/pg_judge_run.h"

#include <stdlib.h>

#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/process/pg_child.h"

int
pg_judge_run(const struct postgres *pg,
             const char *const argv[],
             int input,
             unsigned limit_ms,
             char *said,
             size_t size)
{
    static const char *const ENGLISH[] = {"LANGUAGE=en", NULL};
    char **env = pg_child_env(ENGLISH, false);
    const struct program program = {
        .argv = argv, .env = env, .input = input, .uid = pg->config.uid, .gid = pg->config.gid};

    said[0] = '\0';
    const int status = program_run(&program, limit_ms, said, size);

    free(env);
    return status;
}

int
pg_judge_ask(const struct postgres *pg, const char *const argv[], char *said, size_t size)
{
    return pg_judge_run(pg, argv, PROGRAM_NO_INPUT, PG_JUDGE_LIMIT_MS, said, size);
}
