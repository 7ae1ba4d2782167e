/*
 * The counters of SHOW pool_nodes and SHOW pool_backend_stats, for statements that Pgpool does not
 * see. All children count the servers' answers in shared memory, and add that to Pgpool's rows.
 * On the same way through a row, table_report.h corrects its other values.
 */
#include "tools/hapool/pgpool/preload.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/param.h>

#include "tools/hapool/pgpool/status/table_report.h"

#define SERVERS_MAX 128
#define COLUMNS_MAX 32
#define FIELDS_AT (MESSAGE_HEAD_SIZE + 2) /* after their number */
#define COLUMN_TAIL 18                    /* bytes of a RowDescription's column after its name */

enum column {
    COLUMN_SELECT = 0,
    COLUMN_INSERT,
    COLUMN_UPDATE,
    COLUMN_DELETE,
    COLUMN_OTHER,
    COLUMN_DDL,
    COLUMN_PANIC,
    COLUMN_FATAL,
    COLUMN_ERROR,
    COLUMN_HOSTNAME, /* all above are counters */
    COLUMN_UNKNOWN,
};

static const char *const NAMES[] = {"select_cnt",
                                    "insert_cnt",
                                    "update_cnt",
                                    "delete_cnt",
                                    "other_cnt",
                                    "ddl_cnt",
                                    "panic_cnt",
                                    "fatal_cnt",
                                    "error_cnt",
                                    "hostname"};

/* The first words of command tags. Like Pgpool, the library takes any other command for DDL. */
static const char *const TAGS[COLUMN_DDL] = {
    " SELECT ",
    " INSERT ",
    " UPDATE ",
    " DELETE ",
    (" BEGIN COMMIT ROLLBACK START SAVEPOINT RELEASE SET RESET SHOW CHECKPOINT DEALLOCATE DISCARD"
     " EXPLAIN LISTEN UNLISTEN NOTIFY LOAD LOCK PREPARE VACUUM ANALYZE "),
};

struct counters {
    _Atomic uint64_t address_hash; /* 0 = unused */
    _Atomic uint64_t of[COLUMN_HOSTNAME];
};

static struct counters *all_servers;
static struct counters *own_server;
static enum column columns[COLUMNS_MAX]; /* of the result that Pgpool is writing */
static enum table_field fields[COLUMNS_MAX];

__attribute__((constructor)) static void
begin(void)
{
    all_servers = mmap(NULL,
                       SERVERS_MAX * sizeof *all_servers,
                       PROT_READ | PROT_WRITE,
                       MAP_SHARED | MAP_ANONYMOUS,
                       -1,
                       0);
}

/* A text that is no address stands for the read port's one server, which is a directory. */
static struct counters *
find_counters(const char *host)
{
    uint8_t address[sizeof(struct in6_addr)] = {0};
    uint64_t hash = 1;

    (void)inet_pton(strchr(host, ':') != NULL ? AF_INET6 : AF_INET, host, address);
    for (size_t i = 0; i < sizeof address; i++) {
        hash = hash * 1000003 + address[i];
    }
    for (unsigned i = 0; all_servers != MAP_FAILED && i < SERVERS_MAX; i++) {
        uint64_t found = 0;

        if (atomic_compare_exchange_strong(&all_servers[i].address_hash, &found, hash) ||
            found == hash) {
            return &all_servers[i];
        }
    }
    return NULL;
}

void
counters_choose(int server)
{
    struct sockaddr_storage peer = {0};
    socklen_t len = sizeof peer;
    char host[NI_MAXHOST] = "";

    if (getpeername(server, (struct sockaddr *)&peer, &len) == 0 && peer.ss_family != AF_UNIX) {
        (void)getnameinfo(
            (struct sockaddr *)&peer, len, host, sizeof host, NULL, 0, NI_NUMERICHOST);
    }
    own_server = find_counters(host);
}

static enum column
column_of_tag(const uint8_t *tag)
{
    char word[16] = " ";
    size_t len = 1;
    enum column column = COLUMN_SELECT;

    for (; len < sizeof word - 2 && tag[len - 1] > ' '; len++) {
        word[len] = (char)tag[len - 1];
    }
    word[len] = ' ';
    while (column < COLUMN_DDL && strstr(TAGS[column], word) == NULL) {
        column++;
    }
    return column;
}

/* The field V comes second, and is never translated. */
static enum column
column_of_error(const struct stream *s)
{
    if (memmem(s->start, sizeof s->start, "\0VFATAL", sizeof "\0VFATAL") != NULL) {
        return COLUMN_FATAL;
    }
    return memmem(s->start, sizeof s->start, "\0VPANIC", sizeof "\0VPANIC") != NULL ? COLUMN_PANIC
                                                                                    : COLUMN_ERROR;
}

void
counters_add(const struct stream *answers)
{
    if (own_server != NULL && answers->start[0] == 'C') {
        own_server->of[column_of_tag(answers->start + MESSAGE_HEAD_SIZE)]++;
    } else if (own_server != NULL && answers->start[0] == 'E') {
        own_server->of[column_of_error(answers)]++;
    }
}

static void
note_columns(const uint8_t *message, size_t size)
{
    size_t at = FIELDS_AT;

    for (unsigned i = 0; i < COLUMNS_MAX; i++) {
        const char *name = (const char *)message + MIN(at, size);

        at += strnlen(name, size - MIN(at, size)) + 1 + COLUMN_TAIL;
        fields[i] = at <= size ? table_report_field(name) : FIELD_OTHER;
        columns[i] = at <= size ? COLUMN_SELECT : COLUMN_UNKNOWN;
        while (columns[i] < COLUMN_UNKNOWN && strcmp(name, NAMES[columns[i]]) != 0) {
            columns[i]++;
        }
    }
}

static size_t
amend_row(uint8_t *row, size_t size, size_t room)
{
    const struct counters *counters = NULL;
    struct table_row about = {0};
    size_t at = FIELDS_AT;

    for (unsigned i = 0; i < COLUMNS_MAX && at + 4 <= size; i++) {
        uint8_t *value = row + at + 4;
        size_t len = preload_number_at(row + at);
        char text[TABLE_VALUE_MAX] = "";

        if (len > size - at - 4) { /* NULL, which Pgpool's reports do not have */
            break;
        }
        memcpy(text, value, MIN(len, sizeof text - 1));
        const char *truth = table_report_correct(admission_page(), &about, fields[i], text);

        if (columns[i] == COLUMN_HOSTNAME) {
            counters = find_counters(text);
        } else if (columns[i] < COLUMN_HOSTNAME && counters != NULL) {
            /* With a table, Pgpool counts its resets for node 0, wherever they have run. */
            const unsigned long long seen = about.node != 0 ? 0 : strtoull(text, NULL, 10);

            (void)snprintf(text, sizeof text, "%llu", seen + counters->of[columns[i]]);
            truth = text;
        }
        if (truth != NULL && size + TABLE_VALUE_MAX <= room) {
            const size_t new_len = strnlen(truth, TABLE_VALUE_MAX);

            memmove(value + new_len, value + len, size - at - 4 - len);
            memcpy(value, truth, new_len);
            size = size - len + new_len;
            len = new_len;
            preload_put_number(row + at, len);
            preload_put_number(row + 1, size - 1);
        }
        at += 4 + len;
    }
    return size;
}

size_t
counters_amend(uint8_t *message, size_t size, size_t room)
{
    if (message[0] == 'T') {
        note_columns(message, size);
    }
    return message[0] == 'D' ? amend_row(message, size, room) : size;
}
