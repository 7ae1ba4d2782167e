/*
 * The findings of this member's outlook: its disks, and what holds back vacuum or WAL.
 */
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "agent/api/api_json.h"
#include "agent/api/findings/finders.h"
#include "agent/core/io/outlook.h"
#include "base/command_name.h"
#include "base/reserve.h"

#define SENTENCES_MAX 1200

/* An operator pastes the commands as a superuser, into a database where an application may have
 * functions and operators with PostgreSQL's names. So each name has its schema, or PINNED leads. */
#define PINNED "SET search_path = pg_catalog; "
#define MONTH_S (UINT64_C(31) * 86400)

struct words {
    char text[32];
};

static struct words
size_of(uint64_t bytes)
{
    const bool is_large = bytes >> 30 >= 10;
    struct words out;

    (void)snprintf(out.text,
                   sizeof out.text,
                   "%" PRIu64 " %s",
                   bytes >> (is_large ? 30 : 20),
                   is_large ? "GB" : "MB");
    return out;
}

static struct words
time_of(uint64_t seconds)
{
    static const struct {
        uint64_t seconds;
        const char *name;
    } UNITS[] = {{86400, "days"}, {3600, "h"}, {60, "min"}, {1, "s"}};
    struct words out;
    size_t i = 0;

    while (i + 1 < HA_COUNT_OF(UNITS) && seconds < 2 * UNITS[i].seconds) {
        i++;
    }
    (void)snprintf(
        out.text, sizeof out.text, "%" PRIu64 " %s", seconds / UNITS[i].seconds, UNITS[i].name);
    return out;
}

/* A finding whose sentences are still being put together. */
struct draft {
    char what[SENTENCES_MAX];
    char to_do[SENTENCES_MAX];
    char command[SENTENCES_MAX];
    json_t *facts;
};

static void HA_PRINTF(2, 3) say(char text[SENTENCES_MAX], const char *fmt, ...)
{
    const size_t len = strlen(text);
    va_list args;

    va_start(args, fmt);
    (void)vsnprintf(text + len, SENTENCES_MAX - len, named_format(fmt), args);
    va_end(args);
}

/* `item` may be NULL. */
static json_t *
finish(const struct finder *f, struct draft *w, const char *item)
{
    json_t *finding = finding_warn(f, f->picture->core->config.address, RULE_NONE, "%s", w->what);

    /* The database's owner also chooses the role and the time limits of each session there. */
    if (w->command[0] != 0) {
        say(w->command, " --pinned");
        say(w->to_do, " `%s`", w->command);
    }
    finding_advise(finding, w->to_do, w->command);
    if (item != NULL) {
        finding_set_item(finding, item);
    }
    (void)json_object_update(finding_facts(finding), w->facts);
    json_decref(w->facts);
    return finding;
}

/* The commands go to the primary, so what a former one knew would mislead. */
static bool
has_lost_role(const struct core *core)
{
    return core->state.is_opened && core->state.holder != core->durable.id;
}

static const struct outlook_server *
server_of(const struct finder *f)
{
    static const struct outlook_server NONE = {0};
    const struct outlook *outlook = f->picture->view->outlook;

    return outlook == NULL || (outlook->server.is_outdated && has_lost_role(f->picture->core))
               ? &NONE
               : &outlook->server;
}

static void
finish_of_server(const struct finder *f, struct draft *w, const char *item)
{
    const struct outlook_server *server = server_of(f);

    if (server->is_outdated) {
        put_u64(w->facts, "measured_ago_s", server->measured_ago_s);
        say(w->what, " (last measured %s ago)", time_of(server->measured_ago_s).text);
    }
    (void)finish(f, w, item);
}

static void
advise_on_slot(struct draft *w, const char *name, bool is_active)
{
    if (is_active) {
        say(w->to_do,
            "The program that reads the slot is connected, but is too slow. Check that program's "
            "log and restart it, or pause large imports.");
        return;
    }
    say(w->to_do,
        "Start the program that reads the slot, such as a subscriber or Debezium. If you no longer "
        "need the slot's changes, drop the slot:");
    (void)snprintf(w->command,
                   sizeof w->command,
                   UNNAMED("hactl query -c \"SELECT pg_catalog.pg_drop_replication_slot('%s')\""),
                   name);
}

static void
name_prepared(struct draft *w, const struct outlook_holder *h)
{
    say(w->what, "the prepared transaction %" PRIu64, h->xid);
    say(w->to_do, "Let the application that prepared the transaction finish it. ");
    if (h->name[0] != 0 && h->database[0] != 0) {
        say(w->to_do,
            "If you are sure that it was not committed in any other system, roll it back:");
        (void)snprintf(w->command,
                       sizeof w->command,
                       UNNAMED("hactl query -d %s -c \"ROLLBACK PREPARED '%s'\""),
                       h->database,
                       h->name);
    } else {
        say(w->to_do,
            "To finish it yourself with COMMIT PREPARED or ROLLBACK PREPARED, look up its name:");
        (void)snprintf(w->command,
                       sizeof w->command,
                       UNNAMED("hactl query -c \"TABLE pg_catalog.pg_prepared_xacts\""));
    }
}

/* The command spares a session that has gone on to another transaction meanwhile. */
static void
name_session(struct draft *w, const struct outlook_holder *h, const char *address)
{
    say(w->what, "the session with process ID %s", h->name);
    say(w->to_do,
        "Wait until the session's transaction finishes. Or end the session, which rolls the "
        "transaction back:");
    (void)snprintf(w->command,
                   sizeof w->command,
                   UNNAMED("hactl query -m %s -c \"" PINNED
                           "SELECT pg_terminate_backend(pid) FROM pg_stat_activity "
                           "WHERE pid = %s AND '%" PRIu64 "' IN (backend_xid, backend_xmin)\""),
                   address,
                   h->name,
                   h->xid);
}

/* A member's slot and application_name are "hawser_" and its address, with underscores. */
static const struct picture_member *
member_of_slot(const struct picture *p, const char *slot)
{
    for (size_t i = 0; i < p->n; i++) {
        char name[OUTLOOK_NAME_MAX];

        (void)snprintf(name, sizeof name, "hawser_%s", p->members[i].address);
        for (char *at = name; (at = strpbrk(at, ".:")) != NULL;) {
            *at = '_';
        }
        if (strcmp(name, slot) == 0) {
            return &p->members[i];
        }
    }
    return NULL;
}

static void
name_standby(struct draft *w, const struct outlook_holder *h, const struct picture *p)
{
    const struct picture_member *m = member_of_slot(p, h->name);

    say(w->what, "the standby %s", m != NULL ? m->name : h->name);
    say(w->to_do,
        "%s",
        h->is_active ? "End the oldest transaction on that standby." : "Start that standby.");
    if (m != NULL && h->is_active) {
        say(w->to_do, " To find that transaction, run:");
        (void)snprintf(
            w->command,
            sizeof w->command,
            UNNAMED(
                "hactl query -m %s -c \"SELECT pid, xact_start FROM pg_catalog.pg_stat_activity "
                "WHERE backend_xmin IS NOT NULL ORDER BY 2\""),
            m->address);
    }
}

static void
add_holder(const struct finder *f, enum outlook_holder_kind kind)
{
    static const char *const KINDS[OUTLOOK_HOLDER_KINDS] = OUTLOOK_HOLDER_NAMES;
    const struct outlook_holder *h = &server_of(f)->holders[kind];

    if (!h->is_warned) {
        return;
    }
    struct draft *w = &(struct draft){.facts = json_object()};

    put_text(w->facts, "holder_kind", KINDS[kind]);
    put_text_or_null(w->facts, "holder", h->name);
    put_u64(w->facts, "age", h->age);
    if (kind == OUTLOOK_PREPARED) {
        name_prepared(w, h);
    } else if (kind == OUTLOOK_SESSION) {
        name_session(w, h, f->picture->core->config.address);
    } else if (kind == OUTLOOK_SLOT) {
        say(w->what, "the replication slot %s", h->name);
        advise_on_slot(w, h->name, h->is_active);
    } else {
        name_standby(w, h, f->picture);
    }
    say(w->what,
        " prevents vacuum from removing deleted rows, so tables grow; it is %" PRIu64
        " transactions behind",
        h->age);
    if (h->held_s > 0) {
        say(w->what, ", and has blocked vacuum for at least %s", time_of(h->held_s).text);
    }
    finish_of_server(f, w, KINDS[kind]); /* the oldest session changes, and is one finding */
}

static void
add_counter(const struct finder *f, const char *noun, const struct outlook_counter *c)
{
    if (!c->is_warned) {
        return;
    }
    struct draft *w = &(struct draft){.facts = json_object()};

    put_text_or_null(w->facts, "database", c->database);
    put_u64(w->facts, "age", c->age);
    say(w->what,
        "%" PRIu64 "%% of the %s IDs are used; PostgreSQL stops accepting writes shortly before "
        "they run out (wraparound)",
        c->age * 100 / OUTLOOK_WRAPAROUND_AGE,
        noun);
    say(w->to_do,
        "Run `hactl doctor`. If it shows something that blocks vacuum, such as an old transaction, "
        "end that first. Then vacuum the database with the oldest IDs%s",
        c->database[0] != 0 ? ":" : ".");
    if (c->database[0] != 0) {
        (void)snprintf(
            w->command, sizeof w->command, UNNAMED("hactl query -d %s -c VACUUM"), c->database);
    }
    finish_of_server(f, w, NULL);
}

static void
add_slot(const struct finder *f, const struct outlook_wal *slot)
{
    if (!slot->is_warned) {
        return;
    }
    struct draft *w = &(struct draft){.facts = json_object()};

    put_text(w->facts, "holder", slot->name);
    put_u64(w->facts, "bytes", slot->bytes);
    say(w->what,
        "the replication slot %s makes PostgreSQL keep %s of WAL (write-ahead log) on the disk",
        slot->name,
        size_of(slot->bytes).text);
    const struct picture_member *standby = member_of_slot(f->picture, slot->waits_for);

    say(w->to_do,
        server_of(f)->gives_up_slots ? "Hawser will discard the slot just before the disk is full. "
                                     : "The slot can fill the disk, unless you allow Hawser to "
                                       "discard it with hawser.give_up_slots=on. ");
    if (standby != NULL) {
        say(w->to_do,
            "The program that reads the slot is waiting for the standby %s, which is lagging. "
            "Check the disk, load and network of that machine. To see what it is doing, run `hactl "
            "explain`.",
            standby->name);
    } else {
        advise_on_slot(w, slot->name, slot->is_active);
    }
    finish_of_server(f, w, slot->name);
}

static void
say_time_left(struct draft *w, uint64_t seconds)
{
    if (seconds != 0) {
        put_u64(w->facts, "full_in_s", seconds);
        say(w->what, "; at this rate, the disk will be full in %s", time_of(seconds).text);
    }
}

/* Each member keeps the WAL that waits, so the fullest disk counts. */
static uint64_t
room_for_wal(const struct picture *p)
{
    const struct core *core = p->core;
    const uint64_t reserve =
        reserve_bytes(core->config.statement_reserve, core->health.host.total_bytes);
    uint64_t bytes = core->health.host.free_bytes;

    EACH_MEMBER(m, p)
    {
        if (m->is_fresh && m->kind == MEMBER_DATABASE && m->status.disk_free != 0 &&
            m->status.disk_free < bytes) {
            bytes = m->status.disk_free;
        }
    }
    return bytes > reserve ? bytes - reserve : 0;
}

void
find_failing_repository(const struct finder *f)
{
    const struct api_archive_stall *stall = &f->picture->view->stall;
    char what[SENTENCES_MAX] = "WAL archiving fails, because ";

    if (stall->repository == NULL) {
        return;
    }
    const uint64_t left_s = room_for_wal(f->picture) / (stall->rate + 1);

    if (stall->cause[0] != '\0') {
        say(what, "%.300s", stall->cause);
    } else {
        say(what, "the backup storage %s does not respond, or is too slow", stall->repository);
    }
    say(what,
        "; at this rate, the database disks will be full in %s",
        left_s > MONTH_S ? "more than a month" : time_of(left_s).text);
    json_t *finding = finding_warn(f, f->picture->core->config.address, RULE_NONE, "%s", what);

    put_u64(finding_facts(finding), "full_in_s", left_s);
    finding_advise(
        finding,
        named_text(
            "Repair the backup storage (HA_BACKUP): start it, mount it, or correct its "
            "permissions. Archiving then catches up automatically. If the storage is full, enlarge "
            "it, or lower HA_BACKUP_KEEP and run `hactl backup`. If the database disks would fill "
            "up first, `hactl backups drop-wal --force` discards the WAL that is not archived yet. "
            "You then cannot restore to any time between the failure and the next backup."),
        NULL);
}

void
find_unarchived_wal(const struct finder *f)
{
    const struct outlook_server *server = server_of(f);

    if (!server->unarchived.is_warned) {
        return;
    }
    struct draft *w = &(struct draft){.facts = json_object()};

    put_u64(w->facts, "bytes", server->unarchived.bytes);
    say(w->what,
        "%s of changes (WAL) have not been copied to the backup storage yet; the oldest file has "
        "waited for %s",
        size_of(server->unarchived.bytes).text,
        time_of(server->unarchived_s).text);
    say_time_left(w, server->is_outdated ? 0 : server->archive_left_s);
    say(w->to_do,
        "Check that the backup storage (HA_BACKUP, or the target of your archive_command) is "
        "reachable and has free space. To see any errors, run `hactl log --postgres`. Archiving "
        "catches up automatically when the storage works. Never delete files in pg_wal. To see the "
        "last success and failure, run:");
    (void)snprintf(w->command,
                   sizeof w->command,
                   UNNAMED("hactl query -c \"TABLE pg_catalog.pg_stat_archiver\""));
    finish_of_server(f, w, NULL);
}

static void
say_bytes(struct draft *w, const struct outlook_disk *disk)
{
    const struct outlook_content *content = &disk->content;

    say(w->what,
        "the %s disk is running out of space: %s of %s is free",
        disk->room.name,
        size_of(disk->room.free_bytes).text,
        size_of(disk->room.total_bytes).text);
    if (content->is_known) {
        say(w->what,
            " (tables %s, WAL %s, temporary files %s, other files %s)",
            size_of(content->table_bytes).text,
            size_of(content->wal_bytes).text,
            size_of(content->temporary_bytes).text,
            size_of(content->other_bytes).text);
    }
    say_time_left(w, disk->full_in_s);
    say(w->to_do,
        "Enlarge the disk, or free space on it. Never delete files in PostgreSQL's data directory "
        "(PGDATA) manually.");
}

static void
say_inodes(struct draft *w, const struct outlook_disk *disk)
{
    put_u64(w->facts, "free_inodes", disk->room.free_inodes);
    say(w->what,
        "%sthe %s disk has only %" PRIu64 " of %" PRIu64
        " inodes free, and each new file needs one",
        disk->lacks_bytes ? "; " : "",
        disk->room.name,
        disk->room.free_inodes,
        disk->room.total_inodes);
    say(w->to_do,
        "%sDelete files that you do not need from that disk, but none in PostgreSQL's data "
        "directory (PGDATA). To find the directories with the most files, run `du --inodes -x`.",
        disk->lacks_bytes ? " " : "");
}

static void
add_disk(const struct finder *f, const struct outlook_disk *disk)
{
    if (!disk->is_warned) {
        return;
    }
    struct draft *w = &(struct draft){.facts = json_object()};

    put_text(w->facts, "disk", disk->room.name);
    put_u64(w->facts, "free_bytes", disk->room.free_bytes);
    if (disk->lacks_bytes) {
        say_bytes(w, disk);
    }
    if (disk->lacks_bytes && f->picture->core->config.statement_reserve == 0) {
        say(w->to_do,
            " If you set HA_STATEMENT_RESERVE=auto, a statement that would fill the disk fails "
            "before it can stop all other writes.");
    }
    if (disk->lacks_inodes) {
        say_inodes(w, disk);
    }
    finding_blame(finish(f, w, disk->room.name), disk->lacks_inodes ? NULL : FINDING_CLUSTER);
}

void
find_xmin_holders(const struct finder *f)
{
    for (enum outlook_holder_kind kind = 0; kind < OUTLOOK_HOLDER_KINDS; kind++) {
        add_holder(f, kind);
    }
}

void
find_old_xids(const struct finder *f)
{
    add_counter(f, "transaction", &server_of(f)->xids);
}

void
find_old_multixacts(const struct finder *f)
{
    add_counter(f, "multixact", &server_of(f)->multixacts);
}

void
find_slots_keeping_wal(const struct finder *f)
{
    for (size_t i = 0; i < server_of(f)->n_slots; i++) {
        add_slot(f, &server_of(f)->slots[i]);
    }
}

void
find_filling_disks(const struct finder *f)
{
    const struct outlook *outlook = f->picture->view->outlook;

    for (size_t i = 0; outlook != NULL && i < outlook->n_disks; i++) {
        add_disk(f, &outlook->disks[i]);
    }
}
