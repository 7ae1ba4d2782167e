#include "agent/shell/membership/cluster_file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "agent/config/variable.h"
#include "base/system/small_file.h"

#define TEXT_MAX 64

static int
read_file(struct config *c, struct err *err)
{
    char text[TEXT_MAX];
    char id[TEXT_MAX];

    if (small_file_read(text, sizeof text, "%s", c->cluster_file) < 0) {
        return errno == ENOENT
                   ? HA_OK
                   : err_set(
                         err, HA_EIO, "HA_CLUSTER_FILE=%s: %s", c->cluster_file, strerror(errno));
    }
    (void)snprintf(id, sizeof id, "%.*s", (int)strcspn(text, "\n"), text);
    if (config_parse_cluster_id("", id, &c->core.cluster_id, NULL) != HA_OK) {
        return err_set(err,
                       HA_EINVAL,
                       "HA_CLUSTER_FILE=%s: the file does not begin with a cluster ID. Copy the "
                       "file from another member, or remove it if you are creating a new cluster",
                       c->cluster_file);
    }
    c->core.may_start_over = true;
    return HA_OK;
}

int
cluster_file_load(struct config *c, const struct durable *durable, struct err *err)
{
    const uint64_t wanted = c->core.cluster_id;

    if (wanted != 0 && durable->cluster_id != 0 && durable->cluster_id != wanted) {
        return err_set(err,
                       HA_EREFUSED,
                       "HA_CLUSTER_ID=%s, but HA_STATE_DIR belongs to another cluster, %016llx. "
                       "Mount this node's own volume or an empty one, or correct HA_CLUSTER_ID",
                       c->cluster_id,
                       (unsigned long long)durable->cluster_id);
    }
    /* A restore is an operator's order to replace the cluster. */
    if (wanted != 0 || durable->cluster_id != 0 || c->backup.restore_from[0] != 0) {
        return HA_OK;
    }
    return c->cluster_file[0] != 0 ? read_file(c, err) : HA_OK;
}

/* The members of one Compose project share the file, hence the lock. */
static void
write_in_pool(void *data)
{
    const struct agent *agent = data;
    const char *path = agent->config.cluster_file;
    const char *name = strrchr(path, '/') + 1;
    char parent[CONFIG_PATH_MAX];
    char text[TEXT_MAX];
    char there[TEXT_MAX];

    (void)snprintf(text, sizeof text, "%016llx\n", (unsigned long long)agent->cluster_file_id);
    if (small_file_read(there, sizeof there, "%s", path) > 0 && strcmp(there, text) == 0) {
        return;
    }
    (void)snprintf(parent, sizeof parent, "%.*s", (int)(name - path), path);
    const struct small_file file = {.data = text, .len = strlen(text), .is_synced = true};
    const int dir = open(parent, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    if (dir < 0 || flock(dir, LOCK_EX) != 0 || !small_file_replace(dir, name, &file)) {
        log_write(LOG_LEVEL_WARN,
                  "cluster_file",
                  "cannot write HA_CLUSTER_FILE=%s: %s. If this node loses its data, it could "
                  "create a second cluster. Make that file writable for the agent",
                  path,
                  strerror(errno));
    }
    if (dir >= 0) {
        (void)close(dir);
    }
}

static void
written(void *data)
{
    (void)data;
}

void
cluster_file_follow(struct agent *agent)
{
    if (agent->config.cluster_file[0] != 0 && agent->cluster_file_id == 0 &&
        agent->core.state.cluster_id != 0) {
        agent->cluster_file_id = agent->core.state.cluster_id;
        offload_start(&agent->cluster_file_work, &agent->loop, write_in_pool, written, agent);
    }
}
