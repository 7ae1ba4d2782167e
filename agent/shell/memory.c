/*
 * What the disk keeps for the core: the durable record (synced, the core waits
 * for it) and the last applied state (a memory). Both are written in the thread
 * pool, for a slow disk must not cost the primary its lease. Its free space is
 * measured there, too.
 */
#include <sys/statvfs.h>

#include "agent/log/log.h"
#include "agent/shell/agent.h"
#include "agent/shell/http/audit.h"
#include "base/system/beat_timers.h"
#include "store/disk/durable.h"
#include "store/disk/reserve_file.h"

#define SPACE_EVERY_MS 1000

static void
persist_in_pool(void *data)
{
    struct agent *agent = data;

    agent->persist_rc =
        durable_save(fs_posix(), agent->config.state_dir, &agent->persist_record, NULL);
}

static void
persisted(void *data)
{
    struct agent *agent = data;
    struct event e = {.type = EVENT_PERSISTED};

    e.persisted.rc = agent->persist_rc;
    agent_event(agent, &e);
}

void
agent_persist(struct agent *agent, const struct durable *record)
{
    agent->persist_record = *record;
    offload_start(&agent->persist_work, &agent->loop, persist_in_pool, persisted, agent);
}

static void cache_start(struct agent *agent);

static void
cache_in_pool(void *data)
{
    struct agent *agent = data;

    (void)state_cache_save(
        fs_posix(), agent->config.state_dir, &agent->persist_cache, agent->persist_cache_index);
}

static void
cached(void *data)
{
    struct agent *agent = data;

    if (agent->is_cache_due) {
        cache_start(agent);
    }
}

static void
cache_start(struct agent *agent)
{
    agent->is_cache_due = false;
    agent->persist_cache = agent->cache_state;
    agent->persist_cache_index = agent->cache_index;
    offload_start(&agent->cache_work, &agent->loop, cache_in_pool, cached, agent);
}

void
agent_remember_state(struct agent *agent, const struct state *state, uint64_t index)
{
    agent->cache_state = *state;
    agent->cache_index = index;
    agent->is_cache_due = true;
    if (!agent->cache_work.is_running) {
        cache_start(agent);
    }
}

static void
measure_in_pool(void *data)
{
    struct agent *agent = data;
    struct statvfs fs;

    reserve_file_keep();
    agent->space_total_bytes = 0;
    if (statvfs(agent->config.state_dir, &fs) == 0) {
        agent->space_free_bytes = (uint64_t)fs.f_bavail * fs.f_frsize;
        agent->space_total_bytes = (uint64_t)fs.f_blocks * fs.f_frsize;
        agent->has_no_inodes = fs.f_files != 0 && fs.f_favail < SPACE_INODES_LEAST;
    }
}

static void
measured(void *data)
{
    struct agent *agent = data;
    struct event e = {.type = EVENT_STATE_DISK};

    e.state_disk.free_bytes = agent->space_free_bytes;
    e.state_disk.total_bytes = agent->space_total_bytes;
    e.state_disk.has_no_inodes = agent->has_no_inodes;
    cached(agent);
    if (e.state_disk.total_bytes != 0 && !agent->is_ending) {
        agent_event(agent, &e);
    }
}

/* It takes turns with the writing of the state: a disk that hangs gets no further thread of the
 * pool, which has four. */
static void
on_space_timer(uv_timer_t *timer)
{
    struct agent *agent = timer->data;

    audit_watch(agent);
    if (agent->cache_work.is_running || agent->is_ending) {
        return;
    }
    offload_start(&agent->cache_work, &agent->loop, measure_in_pool, measured, agent);
}

void
agent_watch_space(struct agent *agent)
{
    REQUIRE(uv_timer_init(&agent->loop, &agent->space_timer) == 0, "a timer can be made");
    beat_timers_add(&agent->space_timer, on_space_timer);
    agent->space_timer.data = agent;
    (void)uv_timer_start(&agent->space_timer, on_space_timer, SPACE_EVERY_MS, SPACE_EVERY_MS);
}
