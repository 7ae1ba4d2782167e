/*
 * Goal:   a crash or a power cut after any step of a job leaves whole data, or data that the next
 *         job makes whole; and the loop's thread syncs and renames none of them.
 * Method: a step is a call that changes the disk, or the start of a child. For each N, a forked
 *         agent gets the same image of a disk, and dies before step N. A power cut also drops what
 *         ext4 has not written. The next agent must then find what the job's comment promises.
 *
 * Usage:  test_postgres_steps [PATTERN [all]]. Without `all`, a job is stopped at
 *         every third or seventh step, and only where PGDATA is no mount point.
 */
#include <fcntl.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/postgres/upgrade/pg_upgrade.h"
#include "store/state/upgrade.h"
#include "tests/cluster/integration/pg_fixture.h"

#define A "127.0.0.11"
#define B "127.0.0.12"
#define SHUTDOWN 0x8004587DUL /* as in dev/lab/disks.py */
#define WITHOUT_LOG_FLUSH 2
#define LOOP_MAJOR 7
#define FILES_A_STEP 500 /* of a tree that is removed */
#define STEPS_MAX 1000
#define EXIT_LOOP_WAITED 3
#define CHECKSUM "find . -path './.hawser.*' -prune -o -type f -print | sort | xargs cksum"

static uv_loop_t loop;
static struct node a; /* the source */
static struct node b; /* its disk is the image */
static char volume[300];
static bool is_all;
static bool is_mount_point;
static pid_t agent;
static int agent_status;
static struct upgrade_facts upgrade;

/* --- the forked agent --- */

static atomic_int steps_left; /* 0 = steps are not counted */
static bool is_power_cut;

static dev_t
device_of(const char *path)
{
    struct stat st = {0};

    (void)stat(path, &st);
    return st.st_dev;
}

static _Noreturn void
die(int status)
{
    const int fd = open(volume, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    const uint32_t how = WITHOUT_LOG_FLUSH;

    /* Any other file system would be one of the host's. */
    if (is_power_cut &&
        (major(device_of(volume)) != LOOP_MAJOR || device_of(volume) == device_of(b.root) ||
         ioctl(fd, SHUTDOWN, &how) != 0)) {
        abort();
    }
    if (status == SIGKILL) {
        (void)kill(getpid(), SIGKILL);
    }
    _exit(status);
}

static void
step(void)
{
    if (steps_left > 0 && --steps_left == 0) {
        die(SIGKILL);
    }
}

static bool
is_on_loop(void)
{
    return steps_left > 0 && gettid() == getpid();
}

static void
slow_step(void)
{
    if (is_on_loop()) {
        _exit(EXIT_LOOP_WAITED);
    }
    step();
}

static void
job_step(void)
{
    if (!is_on_loop()) {
        step();
    }
}

static void
file_step(void)
{
    static atomic_uint n;

    if (steps_left > 0 && !is_on_loop() && ++n % FILES_A_STEP == 0) {
        step();
    }
}

/* The linker puts these in the place of the C library's. */
#define WRAP(before, name, parameters, arguments)                                                  \
    int __real_##name parameters;                                                                  \
    int __wrap_##name parameters;                                                                  \
    int __wrap_##name parameters                                                                   \
    {                                                                                              \
        before();                                                                                  \
        return __real_##name arguments;                                                            \
    }

/* clang-format off */
WRAP(slow_step, fsync, (int fd), (fd))
WRAP(slow_step, rename, (const char *from, const char *to), (from, to))
WRAP(slow_step, rmdir, (const char *path), (path))
WRAP(slow_step, symlink, (const char *target, const char *path), (target, path))
WRAP(job_step, renameat, (int d1, const char *from, int d2, const char *to), (d1, from, d2, to))
WRAP(job_step, mkdir, (const char *path, mode_t mode), (path, mode))
WRAP(file_step, unlinkat, (int dir, const char *path, int flags), (dir, path, flags))
WRAP(step, fork, (void), ())
/* clang-format on */

/* --- the disk --- */

static void
mount_disk(void)
{
    shell_run("mount -o loop %s/disk %s", b.root, volume);
    if (is_mount_point) {
        assert_int_equal(mount(b.pgdata, b.pgdata, NULL, MS_BIND, NULL), 0);
    }
}

static bool
is_unmounted(struct node *node)
{
    (void)umount2(node->pgdata, UMOUNT_NOFOLLOW);
    (void)umount(volume); /* it is busy until the last killed child has ended */
    return device_of(volume) == device_of(node->root);
}

static void
unmount_disk(void)
{
    node_wait(&b, is_unmounted, "the disk to be free");
}

/* What the disk holds now is what each run begins with. */
static void
save_image(void)
{
    unmount_disk();
    shell_run("mv %s/disk %s/image", b.root, b.root);
}

static void
on_upgrade(void *data, const struct upgrade_facts *facts)
{
    struct node *node = data;

    upgrade = *facts;
    node->rc = facts->rc;
    node->is_done = true;
}

static int
set_up(void **state)
{
    (void)state;
    (void)uv_loop_init(&loop);
    node_init(&a, &loop, A);
    node_init(&b, &loop, B);
    (void)snprintf(volume, sizeof volume, "%s/v", b.root);
    (void)snprintf(b.state_dir, sizeof b.state_dir, "%s/state", volume);
    a.config.guardian = b.config.guardian = getenv("HAGUARD");
    a.config.extra_conf = "fsync=off|max_connections=30|shared_buffers=16MB|wal_keep_size=1GB";
    b.config.extra_conf = "max_connections=30|shared_buffers=16MB|wal_keep_size=1GB";
    b.config.initdb_args = "--wal-segsize=1";
    b.config.callbacks.on_upgrade = on_upgrade;
    is_mount_point = false;
    return 0;
}

static void
make_disk(void)
{
    if (access("/dev/loop-control", W_OK) != 0) {
        skip();
    }
    shell_run("cd %s && truncate -s 1G disk && mkfs.ext4 -q -J size=4 disk", b.root);
    mount_disk();
}

static int
tear_down(void **state)
{
    (void)state;
    if (a.pg != NULL) {
        node_close(&a);
    }
    if (b.pg != NULL) {
        node_close(&b);
    }
    (void)umount2(volume, MNT_DETACH);
    node_remove(&a);
    node_remove(&b);
    return uv_loop_close(&loop);
}

/* --- every step --- */

struct job {
    void (*begin)(void);
    /* With the next agent open. `has_ended`: the job had told of its success before the fault. */
    void (*check)(bool has_ended);
    int stride;
};

static _Noreturn void
be_agent(const struct job *job, int n)
{
    uv_loop_t own;

    (void)uv_loop_init(&own);
    b.loop = b.config.loop = &own;
    b.config.inherit_fds[0] = agent_lock(&b);
    b.config.n_inherit_fds = 1;
    node_open(&b);
    b.is_done = false;
    steps_left = n;
    job->begin();
    while (!b.is_done) {
        (void)uv_run(&own, UV_RUN_ONCE);
    }
    if (b.rc != HA_OK) {
        (void)fprintf(stderr, "%s\n%s", b.text, b.log);
    }
    die(b.rc != HA_OK);
}

static bool
agent_is_gone(struct node *node)
{
    (void)node;
    agent = agent > 0 && waitpid(agent, &agent_status, WNOHANG) == agent ? 0 : agent;
    return agent == 0;
}

/* False when the job has fewer steps. */
static bool
stop_before(const struct job *job, int n)
{
    print_message("# %s before step %d\n", is_power_cut ? "power cut" : "crash", n);
    shell_run("cd %s && rm -f disk && cp --sparse=always image disk", b.root);
    mount_disk();
    agent = fork();
    if (agent == 0) {
        be_agent(job, n);
    }
    node_wait(&b, agent_is_gone, "the agent's end");
    const bool has_ended = WIFEXITED(agent_status);

    if (has_ended && WEXITSTATUS(agent_status) == EXIT_LOOP_WAITED) {
        fail_msg("the loop's thread has waited for the disk");
    }
    assert_int_equal(agent_status, has_ended ? 0 : SIGKILL);
    agent_wait_lock(&b);
    if (is_power_cut) {
        unmount_disk();
        mount_disk();
    }
    b.log[b.log_len = 0] = '\0';
    node_open(&b);
    job->check(has_ended);
    node_close(&b);
    unmount_disk();
    return !has_ended;
}

static void
stop_at_each_step(struct job job)
{
    for (int layout = 0; layout < (is_all ? 2 : 1); layout++) {
        is_mount_point = layout == 1;
        for (int fault = 0; fault < 2; fault++) {
            const int stride = is_all ? 1 : job.stride;
            int n = 1 + fault * (stride / 2);

            is_power_cut = fault == 1;
            while (stop_before(&job, n)) {
                n += stride;
                assert_true(n < STEPS_MAX);
            }
            assert_true(n > 5); /* else the linker has not wrapped the calls */
        }
    }
}

/* The directory has the files that it had when their checksums were saved under that name. */
static void
assert_whole(const char *dir, const char *name)
{
    shell_run("cd %s && " CHECKSUM " | cmp - %s/%s", dir, b.root, name);
}

static const char *
side_data(const char *name)
{
    static char path[400];

    (void)snprintf(path,
                   sizeof path,
                   is_mount_point ? "%s/.hawser.%s/pgsql_tmp.data" : "%s.%s/data",
                   b.pgdata,
                   name);
    return path;
}

static void
assert_rows(const char *wanted)
{
    char sum[32];

    node_sql(&b, "SELECT sum(i) FROM rows", sum, sizeof sum);
    assert_string_equal(sum, wanted);
}

/* --- initdb --- */

static void
begin_initdb(void)
{
    node_begin(&b, PG_OP_INITDB, NULL);
}

/* No data, or data on which all scripts have run. */
static void
check_initdb(bool has_ended)
{
    if (b.facts.data == PG_DATA_EMPTY && !has_ended) {
        node_run_ok(&b, PG_OP_INITDB, NULL);
    }
    assert_int_equal(b.facts.data, PG_DATA_PRIMARY);
    node_run_ok(&b, PG_OP_START_PRIMARY, NULL);
    assert_rows("500500");
}

static void
initdb_leaves_no_data_or_whole_ones(void **state)
{
    static char scripts[300];

    (void)state;
    make_disk();
    (void)snprintf(scripts, sizeof scripts, "%s/scripts", b.root);
    shell_run(
        "mkdir %s && cd %s && echo 'CREATE TABLE rows (i int)' >1.sql &&"
        " echo 'INSERT INTO rows SELECT generate_series(1, 1000)' >2.sql && chmod -R a+rX . &&"
        " install -d -o postgres -m 700 %s",
        scripts,
        scripts,
        b.pgdata);
    b.config.init_scripts = scripts;
    save_image();
    stop_at_each_step((struct job){begin_initdb, check_initdb, 7});
}

/* --- rewind and base backup --- */

static bool
streams_newest(struct node *node)
{
    return node->facts.is_streaming && node->facts.timeline == a.facts.timeline;
}

static bool
has_replayed(struct node *node)
{
    return node->facts.is_streaming && node->facts.replay_lsn >= b.facts.lsn;
}

static bool
is_a_source(struct node *node)
{
    return node_has_logged(node, LOG_LEVEL_DEBUG, "rewind_source");
}

/* b was the primary, and has crashed with a commit that a, its successor, never got. */
static void
diverge(void)
{
    make_disk();
    node_open(&b);
    node_run_ok(&b, PG_OP_INITDB, NULL);
    node_run_ok(&b, PG_OP_START_PRIMARY, NULL);
    node_sql(&b, "CREATE TABLE rows AS SELECT generate_series(1, 1000) AS i", NULL, 0);
    node_open(&a);
    node_run_ok(&a, PG_OP_CLONE, B);
    node_run_ok(&a, PG_OP_START_STANDBY, B);
    node_wait(&a, has_replayed, "streaming");
    node_run_ok(&a, PG_OP_FOLLOW, "");
    node_sql(&b, "UPDATE rows SET i = 0", NULL, 0);
    node_close(&b);
    node_run_ok(&a, PG_OP_PROMOTE, NULL);
    node_wait(&a, is_a_source, "the rights for pg_rewind");
    node_sql(&a, "CHECKPOINT", NULL, 0);
    b.config.backup_program = getenv("HABACKUP");
    b.config.variables.diverged = PG_DIVERGED_WAL;
    b.config.variables.diverged_max = 1 << 30;
    shell_run("cd %s && " CHECKSUM " >%s/old", b.pgdata, b.root);
    save_image();
}

/* The lost commit is kept before anything else happens to the data. */
static void
assert_commit_is_kept(void)
{
    if (b.facts.data != PG_DATA_PRIMARY &&
        (b.facts.diverged.n_commits == 0 || b.facts.diverged.n_unsaved != 0)) {
        fail_msg("the diverged commit is not kept\n%s", b.log);
    }
}

static void
assert_joins(void)
{
    assert_int_equal(b.facts.data, PG_DATA_STANDBY);
    assert_commit_is_kept();
    node_run_ok(&b, PG_OP_START_STANDBY, A);
    node_wait(&b, streams_newest, "streaming the newest timeline");
    assert_rows("500500");
}

static void
begin_rewind(void)
{
    node_begin(&b, PG_OP_REWIND, A);
}

/* Data that can still be rewound, rewound ones, or torn ones that only a copy replaces. */
static void
check_rewind(bool has_ended)
{
    assert_commit_is_kept();
    if (b.facts.data == PG_DATA_PRIMARY && !has_ended) {
        node_run_ok(&b, PG_OP_REWIND, A);
    } else if (b.facts.data == PG_DATA_TORN && !has_ended) {
        assert_int_equal(node_run(&b, PG_OP_START_STANDBY, A), HA_EREFUSED);
        node_run_ok(&b, PG_OP_CLONE, A);
    }
    assert_joins();
}

static void
a_rewind_leaves_whole_data_or_starts_none(void **state)
{
    (void)state;
    diverge();
    stop_at_each_step((struct job){begin_rewind, check_rewind, 7});
}

static void
begin_clone(void)
{
    node_begin(&b, PG_OP_CLONE, A);
}

/* The old data are untouched: in their place, or kept beside a whole copy. */
static void
check_clone(bool has_ended)
{
    assert_commit_is_kept();
    if (b.facts.data == PG_DATA_PRIMARY && !has_ended) {
        assert_whole(b.pgdata, "old");
        node_run_ok(&b, PG_OP_CLONE, A);
    }
    assert_true(b.facts.has_old);
    assert_whole(side_data("old"), "old");
    assert_joins();
}

static void
a_base_backup_leaves_the_old_data_or_both(void **state)
{
    (void)state;
    diverge();
    stop_at_each_step((struct job){begin_clone, check_clone, 7});
}

/* --- the moves of a major upgrade --- */

static uint8_t upgrade_job;

static void
begin_upgrade(void)
{
    b.is_done = false;
    pg_upgrade_order(b.pg, &(struct upgrade_order){.job = upgrade_job, .number = 1});
}

/* The core orders the job again for as long as a stage is on the disk, or old data in PGDATA. */
static void
check_upgrade(bool has_ended)
{
    upgrade.disk = pg_upgrade_disk(b.pg);
    if (!has_ended && (upgrade.disk.stage != STAGE_NONE || upgrade.disk.old_number == 0)) {
        begin_upgrade();
        node_wait(&b, node_is_done, "the end of the job");
        assert_int_equal(b.rc, HA_OK);
    }
    assert_int_equal(upgrade.disk.stage, STAGE_NONE);
    assert_int_equal(upgrade.disk.old_number, 1);
    assert_whole(side_data("before-upgrade"), "old");
    if (upgrade_job == JOB_MOVE) {
        assert_whole(b.pgdata, "new");
    }
    assert_int_equal(b.facts.data, upgrade_job == JOB_MOVE ? PG_DATA_PRIMARY : PG_DATA_EMPTY);
}

/* Only the directories matter here, so the data are little more than a control file. */
static void
make_small_data(void)
{
    make_disk();
    node_open(&b);
    node_run_ok(&b, PG_OP_INITDB, NULL);
    node_close(&b);
    shell_run("cd %s && rm -r base pg_*/ global/[0-9]* && " CHECKSUM " >%s/old", b.pgdata, b.root);
}

static void
converted_data_take_the_place_of_the_old_ones(void **state)
{
    (void)state;
    make_small_data();
    /* The stage lies in both places, and each layout ignores the other's. */
    shell_run("set -e; cd %s; install -d -o postgres -m 700 data.upgrade; cd data.upgrade;"
              " echo making >hawser-side-directory; echo 1 converted >stage; cp -a ../data data;"
              " echo '# new' >>data/postgresql.conf; cp -a . ../data/.hawser.upgrade;"
              " cd data; " CHECKSUM " >%s/new",
              volume,
              b.root);
    save_image();
    upgrade_job = JOB_MOVE;
    stop_at_each_step((struct job){begin_upgrade, check_upgrade, 3});
}

static void
a_standby_sets_its_old_data_aside(void **state)
{
    (void)state;
    make_small_data();
    save_image();
    upgrade_job = JOB_SET_ASIDE;
    stop_at_each_step((struct job){begin_upgrade, check_upgrade, 3});
}

int
main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(
            converted_data_take_the_place_of_the_old_ones, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_standby_sets_its_old_data_aside, set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            a_rewind_leaves_whole_data_or_starts_none, set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            a_base_backup_leaves_the_old_data_or_both, set_up, tear_down),
        cmocka_unit_test_setup_teardown(initdb_leaves_no_data_or_whole_ones, set_up, tear_down),
    };

    is_all = argc > 2;
    if (argc > 1) {
        cmocka_set_test_filter(argv[1]);
    }
    fixture_isolate_to_mount();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
