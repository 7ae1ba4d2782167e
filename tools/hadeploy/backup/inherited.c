/*
 * A stack that was restored from another stack's backups does not use that stack's receivers.
 *
 * The config STACK_copy has the name of the original stack, and then a sum of each inherited
 * VARIABLE=value (deploy/lib/clusters.sh). The owner's file stays as it is, because the original
 * may use the same file, and because it may be copied again.
 */
#include "tools/hadeploy/deployment.h"

void
inherited_ignore(const struct deployment *d)
{
    const struct list record = split(record_of(d, "copy"));
    struct list ignored = {0};

    EACH_IN(name, split("NOTIFY_SECRET HA_WEBHOOK_URL HA_HOOKS")) {
        if (list_has(record, sum_of(format("%s=%s", name, env_get(name)), "", 0))) {
            list_add(&ignored, name);
            env_export(name, "");
        }
    }
    if (ignored.n == 0) {
        return;
    }
    /* The agent refuses a key with which it has nothing to sign. */
    if (!env_is_set("NOTIFY_SECRET") && !env_is_set("HA_WEBHOOK_URL")) {
        env_export("WEBHOOK_SECRET", "");
    }
    if (request.decision == DECIDE_DEPLOY || request.decision == DECIDE_CHECK) {
        TELL("note this stack is a copy of the stack %s, so it ignores the inherited %s, and does "
             "not use the notification channels, the heartbeat or the hooks of that stack. To give "
             "the copy its own, set other values. If the copy replaces the original, "
             "run `docker config rm %s`, then deploy again",
             list_item(record, 0),
             list_join(ignored, " and "),
             of_stack("copy"));
    }
}
