/*
 * Which members and gateways do not run, and Swarm's cause for each.
 */
#include <string.h>

#include "base/names.h"
#include "tools/hactl/common/picture.h"
#include "tools/hadeploy/hadeploy.h"

#define IS(json, path, text) (strcmp(picture_text(json, path), text) == 0)
#define IS_ONE_OF(json, path, list) names_contain(list, picture_text(json, path))

/* A machine that has joined anew is listed twice. A manager's own word may be 0.0.0.0. */
static const json_t *
node_at(const struct swarm *swarm, const char *address)
{
    const json_t *found = NULL;
    const json_t *node;
    size_t i;

    json_array_foreach(swarm->nodes, i, node)
    {
        const char *manager = picture_text(node, "ManagerStatus.Addr");
        const char *host = format(strchr(address, ':') != NULL ? "[%s]:" : "%s:", address);

        if ((IS(node, "Status.Addr", address) || strncmp(manager, host, strlen(host)) == 0) &&
            (found == NULL || IS(node, "Status.State", "ready"))) {
            found = node;
        }
    }
    return found;
}

/* The tasks of one slot, or of a global service on one node. */
struct place {
    const json_t *live;     /* the newest that is to run */
    const json_t *ended[2]; /* the newest two that have ended */
};

static bool
is_newer(const json_t *task, const json_t *other)
{
    return other == NULL ||
           strcmp(picture_text(task, "CreatedAt"), picture_text(other, "CreatedAt")) > 0;
}

static bool
has_failed(const json_t *task)
{
    return IS_ONE_OF(task, "Status.State", "failed rejected complete");
}

static struct place
place_of(const struct swarm *swarm, const json_t *service, int64_t slot, const char *node_id)
{
    struct place p = {0};
    const json_t *task;
    size_t i;

    json_array_foreach(swarm->tasks, i, task)
    {
        if (!IS(task, "ServiceID", picture_text(service, "ID")) ||
            picture_int(task, "Slot") != slot || (slot == 0 && !IS(task, "NodeID", node_id))) {
            continue;
        }
        if (!has_failed(task) && IS_ONE_OF(task, "DesiredState", "running ready")) {
            p.live = is_newer(task, p.live) ? task : p.live;
        } else if (is_newer(task, p.ended[0])) {
            p.ended[1] = p.ended[0];
            p.ended[0] = task;
        } else if (is_newer(task, p.ended[1])) {
            p.ended[1] = task;
        }
    }
    return p;
}

static const char *
said_of(const json_t *task)
{
    const char *error = picture_text(task, "Status.Err");
    char *text = format("%s", *error != '\0' ? error : picture_text(task, "Status.State"));

    for (char *at = text; (at = strpbrk(at, "\r\n\033")) != NULL;) {
        *at = ' ';
    }
    return text;
}

static void
set_cause(struct absence *a, enum absence_kind kind, const char *cause, const char *cure)
{
    a->kind = kind;
    a->cause = cause;
    a->cure = cure;
}

static const json_t *
node_of(const struct swarm *swarm, const json_t *task)
{
    return swarm_find(swarm->nodes, "ID", picture_text(task, "NodeID"));
}

/* A database keeps its ports until its hand-over and its checkpoint are done, and a gateway until
 * its sessions have ended. On a node that is down, a task stays "running" for ever. */
static bool
awaits_previous_task(const struct swarm *swarm, const struct place *p)
{
    return IS(p->live, "Status.State", "pending") && IS(p->ended[0], "Status.State", "running") &&
           IS(node_of(swarm, p->ended[0]), "Status.State", "ready");
}

/* One failure is no verdict: each task fails once when its node reboots. */
static void
judge_place(const struct swarm *swarm, struct absence *a, const struct place *p)
{
    const char *more = "docs/troubleshooting.md#a-task-does-not-start";

    if (IS(p->live, "Status.State", "running")) {
        set_cause(a, ABSENCE_NONE, "", "");
    } else if (awaits_previous_task(swarm, p)) {
        set_cause(a, ABSENCE_COMING, "its previous task is still stopping", "");
    } else if (IS(p->live, "Status.State", "pending") && !IS(p->live, "Status.Err", "")) {
        set_cause(a, ABSENCE_FAILS, format("its task is pending: %s", said_of(p->live)), more);
        a->is_pending = true;
    } else if (IS(p->ended[0], "Status.State", "rejected") &&
               !IS(p->live, "Status.State", "starting")) {
        set_cause(
            a, ABSENCE_REJECTED, format("Swarm rejects its task: %s", said_of(p->ended[0])), more);
    } else if (has_failed(p->ended[0]) && has_failed(p->ended[1]) &&
               !IS(p->ended[0], "Status.State", "rejected")) {
        set_cause(a, ABSENCE_FAILS, format("its task fails: %s", said_of(p->ended[0])), more);
        a->exit_status = picture_int(p->ended[0], "Status.ContainerStatus.ExitCode");
    } else {
        set_cause(a,
                  ABSENCE_COMING,
                  format("Swarm is starting its task%s%s",
                         has_failed(p->ended[0]) ? " again after this error: " : "",
                         has_failed(p->ended[0]) ? said_of(p->ended[0]) : ""),
                  "");
    }
}

static bool
is_stopped_for_update(const json_t *service)
{
    EACH(constraint, below(service, "Spec.TaskTemplate.Placement.Constraints")) {
        if (json_is_string(constraint) && same(json_string_value(constraint), STOPPED_CONSTRAINT)) {
            return true;
        }
    }
    return false;
}

static struct absence
judge_member(const struct swarm *swarm, const char *role, const char *address)
{
    const json_t *node = node_at(swarm, address);
    const char *name = node != NULL ? picture_text(node, "Description.Hostname") : address;
    const struct place p = place_of(swarm, swarm_service(swarm, role), 0, picture_text(node, "ID"));
    const char *label = picture_text(node, format("Spec.Labels.%s", role));
    const bool is_witness = strcmp(role, "witness") == 0;
    struct absence a = {.who = format("the %s on %s", role, name), .address = address};

    a.is_database = !is_witness;
    if (node == NULL) {
        set_cause(&a, ABSENCE_LOST, "no node of the Swarm has that address", "");
    } else if (!IS(node, "Status.State", "ready")) {
        set_cause(
            &a, ABSENCE_LOST, format("the node is %s", picture_text(node, "Status.State")), "");
    } else if (p.live == NULL && !IS(node, "Spec.Availability", "active")) {
        set_cause(&a,
                  ABSENCE_HELD,
                  format("the node's availability is %s", picture_text(node, "Spec.Availability")),
                  format("docker node update --availability active %s", name));
    } else if (is_witness ? strcasecmp(label, "true") != 0 : strcasecmp(label, "false") == 0) {
        set_cause(&a,
                  ABSENCE_HELD,
                  format("the node's label '%s' does not allow the task to run there", role),
                  format("docker node update --label-add %s=true %s", role, name));
    } else if (is_stopped_for_update(swarm_service(swarm, role))) {
        set_cause(&a, ABSENCE_STOPPED, "an unfinished update has stopped it", "Repeat the update.");
    } else {
        judge_place(swarm, &a, &p);
    }
    return a;
}

size_t
absent_members(const struct swarm *swarm, struct absence out[ABSENCES_MAX])
{
    const json_t *spec = json_object_get(swarm_service(swarm, "database"), "Spec");
    const json_t *labels = json_object_get(spec, "Labels");
    const json_t *variables = facts_of_swarm(spec, NULL);
    size_t n = 0;

    if (json_array_size(swarm->nodes) == 0 || swarm->tasks == NULL) {
        return 0;
    }
    EACH_IN(list, split("PRIMARY_IP REPLICAS_IP READER_IPS WITNESS_IPS")) {
        const char *role = strcmp(list, "WITNESS_IPS") == 0 ? "witness" : "database";
        const char *label = format("hawser.%s", list);
        const char *addresses = json_object_get(labels, label) != NULL ? text_of(labels, label)
                                                                       : text_of(variables, list);

        EACH_IN(address, split(addresses)) {
            if (n == ABSENCES_MAX) {
                return n;
            }
            /* Another stack may run the witness. */
            out[n] = swarm_service(swarm, role) != NULL
                         ? judge_member(swarm, role, address)
                         : (struct absence){.who = format("the witness %s", address),
                                            .address = address};
            out[n++].is_voter = strcmp(list, "READER_IPS") != 0;
        }
    }
    return n;
}

static bool
lacks_a_node(const struct swarm *swarm)
{
    for (size_t i = 0; i < json_array_size(swarm->nodes); i++) {
        const json_t *node = json_array_get(swarm->nodes, i);

        if (!IS(node, "Status.State", "ready") || !IS(node, "Spec.Availability", "active")) {
            return true;
        }
    }
    return false;
}

static const char *
node_name(const struct swarm *swarm, const json_t *task)
{
    return picture_text(node_of(swarm, task), "Description.Hostname");
}

size_t
absent_gateways(const struct swarm *swarm, const char *name, struct absence out[ABSENCES_MAX])
{
    const json_t *service = swarm_service(swarm, name);
    json_t *judged = json_object();
    bool has_one = false;
    const json_t *task;
    size_t n = 0;
    size_t i;

    json_array_foreach(swarm->tasks, i, task)
    {
        const int64_t slot = picture_int(task, "Slot");
        const char *node_id = picture_text(task, "NodeID");
        const char *key = slot != 0 ? format("%lld", (long long)slot) : node_id;

        if (service == NULL || !IS(task, "ServiceID", picture_text(service, "ID")) ||
            !IS_ONE_OF(task, "DesiredState", "running ready") || n == ABSENCES_MAX) {
            continue;
        }
        has_one |= IS(task, "Status.State", "running");
        if (json_object_get(judged, key) == NULL) {
            const struct place p = place_of(swarm, service, slot, node_id);
            const bool is_pending = IS(p.live, "Status.State", "pending");
            const char *node = is_pending ? "" : node_name(swarm, p.ended[0]);

            (void)json_object_set(judged, key, json_true());
            out[n] = (struct absence){
                .who = format("a gateway %s%s%s", name, *node != '\0' ? " on " : "", node)};
            judge_place(swarm, &out[n++], &p);
        }
    }
    /* A gateway may wait for a node that is away, as long as another gateway serves. */
    for (i = 0; i < n && has_one && lacks_a_node(swarm); i++) {
        out[i].kind = out[i].is_pending ? ABSENCE_LOST : out[i].kind;
    }
    return n;
}

static void
tell_absences(const struct absence *all, size_t n)
{
    for (const struct absence *a = all; a < all + n; a++) {
        const char *line = format("%s is not running: %s", a->who, a->cause);

        if (a->kind == ABSENCE_NONE) {
            continue;
        }
        TELL("swarm %s=%s",
             a->kind == ABSENCE_COMING ? "coming"
             : a->kind == ABSENCE_LOST ? "lost"
                                       : "blocked",
             line);
        if (a->is_pending && a->kind == ABSENCE_FAILS) {
            TELL("swarm pending=%s", a->who);
        }
        if (a->address != NULL && a->kind != ABSENCE_LOST) {
            TELL("swarm explains=%s", a->address);
        }
        TELL("swarm warning=Warning: %s%s%s",
             line,
             *a->cure == '\0'                                        ? ""
             : a->kind == ABSENCE_HELD || a->kind == ABSENCE_STOPPED ? "\n  What to do: "
                                                                     : "\n  See ",
             a->cure);
    }
}

/* The task with which the newest update of a service has failed. */
static void
tell_failure(const struct swarm *swarm, const json_t *service)
{
    const json_t *newest = NULL;
    const json_t *task;
    size_t i;

    json_array_foreach(swarm->tasks, i, task)
    {
        if (IS(task, "ServiceID", picture_text(service, "ID")) && has_failed(task) &&
            is_newer(task, newest)) {
            newest = task;
        }
    }
    if (newest != NULL) {
        const char *name = picture_text(service, "Spec.Name");

        TELL("swarm failure.%s=on %s: %s", name, node_name(swarm, newest), said_of(newest));
        if (IS(newest, "Status.State", "failed")) {
            TELL("swarm log.%s=%s", name, picture_text(newest, "ID"));
        }
    }
}

/* The agents report only on their own machines, but the routing mesh has ports on every node. */
static void
tell_firewall_gaps(const struct swarm *swarm, const json_t *service)
{
    const json_t *facts = facts_of_swarm(below(service, "Spec"), NULL);

    EACH(node, *text_of(facts, "HAWSER_FIREWALL_NODES") != '\0' ? swarm->nodes : NULL) {
        const char *name = picture_text(node, "Description.Hostname");
        const char *address = address_of(swarm, name);
        bool is_running = false;

        if (!IS(node, "Status.State", "ready")) {
            continue;
        }
        EACH(task, swarm->tasks) {
            is_running |= IS(task, "ServiceID", picture_text(service, "ID")) &&
                          IS(task, "NodeID", picture_text(node, "ID")) &&
                          IS(task, "Status.State", "running");
        }
        if (!is_running) {
            TELL("swarm warning=Warning: the firewall service is not running on %s, so Hawser's "
                 "ports may be open there\n  See "
                 "docs/troubleshooting.md#the-firewall-rules-are-missing",
                 name);
        }
        if (!list_has(split(text_of(facts, "HAWSER_FIREWALL_NODES")), address)) {
            TELL("swarm warning=Warning: the firewall does not know the node %s (%s) yet, so "
                 "gateways and clients there cannot reach the databases\n  What to do: On a "
                 "manager that runs a database, run `hawser distribute`, then `hawser deploy`.",
                 name,
                 address);
        }
    }
}

void
tell_tasks(const struct swarm *swarm)
{
    struct absence all[ABSENCES_MAX];

    tell_absences(all, absent_members(swarm, all));
    EACH_IN(name, split(GATEWAYS)) {
        tell_absences(all, absent_gateways(swarm, name, all));
    }
    tell_firewall_gaps(swarm, swarm_service(swarm, "firewall"));
    for (size_t i = 0; i < json_array_size(swarm->services); i++) {
        tell_failure(swarm, json_array_get(swarm->services, i));
    }
}
