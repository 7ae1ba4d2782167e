// The section "Activity": what `hactl activity` shows. It is loaded only on request, because each
// request opens a session in every database.

import { count, duration, h, pageOf } from "./dom.js";
import * as session from "./session.js";

const ROWS_SHOWN = 10;
const INDENT_MAX = 6;

let loaded = null; // {servers} or {fault}
let isLoading = false;

export async function loadActivity() {
    isLoading = true;
    loaded = await session.request("activity").catch((error) => ({ fault: error.message }));
    isLoading = false;
}

function span(ms) {
    return ms < 10000 ? `${Math.round(ms)} ms` : duration(ms);
}

function client(row) {
    return `role ${row.role ?? row.type}, database ${row.database}` +
        (row.application ? `, application "${row.application}"` : "");
}

function statement(row, label) {
    return row.query && h("p.note", label, h("code", row.query));
}

function command(row, purpose) {
    const line = row.shown_command ?? row.command;
    return line && [h("p.note", purpose), h("pre", h("code", line))];
}

// The agent shortens a very long list, and counts the rows that it omits.
function list(rows, draw, omitted = 0) {
    const more = Math.max(rows.length - ROWS_SHOWN, 0) + omitted;
    return [h("ul", rows.slice(0, ROWS_SHOWN).map((row) => h("li", draw(row)))),
        more > 0 && h("p.note", `and ${more} more`)];
}

function section(title, rows, draw, omitted) {
    return [h("h4", title), rows.length > 0 ? list(rows, draw, omitted) : h("p.note", "None")];
}

function limit(l) {
    const allowed = l.limit === null ? "" : ` of ${l.limit}`;
    return [`${l.name ? `${l.kind} ${l.name}` : "in total"}: ${l.used}${allowed} `,
        l.is_reached && h("span.chip.warn", "limit reached"),
        l.kind !== "server" && l.holders.slice(0, 3).map((holder) => h("p.note",
            `${holder.count} ${holder.state} for up to ${duration(holder.longest_s * 1000)}: `,
            client(holder)))];
}

function process(s) {
    const name = s.type === "prepared" ? `transaction "${s.gid}"` : `process ${s.pid}`;
    const state = s.depth > 0 ? `waiting for a lock (${s.wait})` : s.state;
    return h(`div.depth-${Math.min(s.depth ?? 0, INDENT_MAX)}`, s.type === "startup"
        ? "The replay of a transaction of the primary"
        : [name, " (", client(s), `): ${state} for ${duration(s.state_s * 1000)}`,
            s.transaction_s > s.state_s + 1 &&
                `, transaction open for ${duration(s.transaction_s * 1000)}`,
            statement(s, s.state !== "active" && "Last statement: ")]);
}

function purposeOfEnding(s) {
    return s.type === "prepared" ? "To roll it back, unless another system has committed its part:"
        : `To end process ${s.pid} and roll back its transaction:`;
}

function queue(q) {
    return [list(q.sessions, process, q.omitted?.sessions),
        command(q, purposeOfEnding(q.sessions[0]))];
}

function running(s) {
    return [process(s), s.transaction_s >= 10 && command(s, purposeOfEnding(s))];
}

function total(s) {
    return [`${span(s.total_ms)} in ${count(s.calls, "call")}, ` +
        `${span(s.total_ms / Math.max(s.calls, 1))} each (`, client(s), ")",
    statement(s) || h("p.note", `Query ID ${s.query_id}`)];
}

function statistics(s) {
    const since = Number.isInteger(s.statistics_reset_ago_s)
        ? `Hawser reset the statistics ${duration(s.statistics_reset_ago_s * 1000)} ago`
        : "PostgreSQL started";
    return [section(`Statements that took most time since ${since}`, s.statements, total,
        s.omitted?.statements),
    s.are_texts_too_large && h("p.note", "The texts of the statements are not shown, because " +
        "together they take more than 20 MB.")];
}

function unread(u) {
    return `Could not read the ${u.what}` +
        `${u.database ? ` of the database ${u.database}` : ""}: ${u.why}`;
}

function table(t) {
    return [`${t.schema}.${t.table} (database ${t.database}): `,
        `${t.dead_rows} dead and ${t.live_rows} live rows`,
        t.is_autovacuum_off && "; autovacuum is off for this table",
        command(t, "To vacuum it, which does not block the application:")];
}

function server(s) {
    if (s.error) {
        return h("h3", `${s.name}: its activity is not known: ${s.error}`);
    }
    const limits = s.connections.filter((l) =>
        l.kind === "server" || (l.used > 0 && (l.kind === "role" || l.limit !== null)));
    return [h("h3", `${s.name} (${s.is_primary ? "primary" : "standby"})`),
        section("Connections", limits, limit),
        section("Blocked sessions, below the one that blocks them", s.queues, queue,
            s.omitted?.queues),
        section("Longest running statements and transactions", s.running, running,
            s.omitted?.running),
        s.has_statistics && statistics(s),
        s.is_primary &&
            section("Tables whose vacuum is overdue", s.tables, table, s.omitted?.tables),
        s.unread.length > 0 && list(s.unread, unread, s.omitted?.unread),
        command({ command: s.shown_enable_command ?? s.enable_command },
            "To record which statements take the most time, " +
            "run this command, which restarts the servers one at a time:")];
}

// An agent knows only its own server. `hactl ui` asks all of them.
function otherPages(status) {
    const others = status.members.filter((m) => m.address !== status.agent.address);
    return !session.isRelayed() && others.length > 0 && h("p.note",
        "Each member's page shows the activity of its own server: ",
        others.map((m, i) => [i > 0 && ", ", pageOf(status, m)]));
}

export function activity(status) {
    if (session.role() !== "operator") {
        loaded = null;
        return h("p.note", "Sign in with the operator secret to see connections, locks and slow " +
            "statements.");
    }
    return [h("button", { "data-action": "activity", "aria-busy": isLoading },
        loaded ? "Refresh activity" : "Show activity"),
    loaded?.fault && h("p.fault", loaded.fault), loaded?.servers?.map(server), otherPages(status)];
}
