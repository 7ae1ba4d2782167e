#include "tools/habackup/bootstrap/apart.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/path.h"
#include "base/reader_key.h"
#include "base/try.h"
#include "tools/habackup/process/process.h"

#define COMMENT_OUT "s/^[[:space:]]*([a-z0-9_.]*_command|archive_library)[[:space:]=]/#&/I"

static const char FORGET_SQL[] =
    "UPDATE pg_authid SET rolpassword = NULL WHERE oid IN (SELECT setrole FROM pg_db_role_setting,"
    " unnest(setconfig) setting WHERE setting LIKE 'hawser.reader_of=%');"
    "DROP ROLE IF EXISTS " READER_KEY_ROLE "; SELECT 1";

bool
apart_is_needed(const struct recovery *r)
{
    return r->catalog->stack[0] != '\0' && strcmp(r->catalog->stack, r->task->stack) != 0;
}

int
apart_forget_readers(const struct recovery *r, struct err *err)
{
    char *answer = NULL;
    const int rc = recovery_ask(r, "template1", FORGET_SQL, &answer, err);

    free(answer);
    return rc;
}

int
apart_disable_commands(const struct recovery *r, struct err *err)
{
    static const char *const FILES[] = {"postgresql.conf", "postgresql.auto.conf"};

    for (size_t i = 0; i < HA_COUNT_OF(FILES); i++) {
        char path[2 * TASK_PATH_MAX];

        (void)PATH_FORMAT(path, "%s/%s", r->data, FILES[i]);
        if (access(path, F_OK) == 0) {
            TRY(process_run(
                (const char *const[]){"sed", "-i", "-E", COMMENT_OUT, path, NULL}, NULL, err));
        }
    }
    return HA_OK;
}
