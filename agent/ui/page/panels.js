// The smaller sections: settings, backups, disks and gateways.

import { bytes, count, h } from "./dom.js";
import { outlookRows } from "./outlook.js";

function panel(id, title, ...content) {
    return h("section", { id }, h("h2", title), h("div.card.panel", content));
}

function row(name, ...value) {
    return h("div", h("dt", name), h("dd", value));
}

function declaredRows(status, entries) {
    const pending = status.members
        .flatMap((m) => m.settings?.pending_restart?.split(/[, ]+/) ?? []);
    return entries.filter((entry) => entry.section === "postgres").map((entry) =>
        row([h("code", entry.name), entry.scope !== "all" && ` on ${entry.scope}`],
            pending.includes(entry.name) && h("span.chip.warn", "restart pending"),
            entry.value));
}

// `entries` are those of the document, or null without a signature.
function settings(status, entries) {
    const { failover, sync, lease_ms: lease, max_lag: maxLag } = status.declaration;
    const pending = status.members.filter((m) => m.is_fresh && m.settings?.pending_restart);
    return panel("settings", "Settings",
        h("dl.rows",
            row("Failover", failover === "auto" ? "automatic" : "manual"),
            row("Synchronous commits",
                sync === "off" ? sync : `${sync}, ${count(status.sync.wanted, "standby")}`),
            row("Lease", `${lease} ms`),
            row("Maximum lag for a failover", maxLag > 0 ? bytes(maxLag) : "no limit"),
            declaredRows(status, entries ?? []),
            pending.map((m) => row(`Restart pending on ${m.name}`,
                h("code", m.settings.pending_restart)))),
        status.document_version > 0 && entries === null &&
            h("p.note", "Sign in to see the PostgreSQL settings that you have configured."));
}

function lastGood(result, never) {
    const when = result?.last_good?.slice(0, 19);
    return [when ? `${when}Z` : never, result?.is_good === false &&
        h("p.note", `${result.is_skipped ? "Not enough disk space" : "Failed"}: ${result.text}`)];
}

function backups({ backups: b }) {
    return b !== undefined && panel("backups", "Backups", h("dl.rows",
        row("Last successful backup", lastGood(b.backup, "none yet")),
        b.restorable_from && row("Restorable", `from ${b.restorable_from.slice(0, 19)}Z to ${
            b.restorable_until ? `about ${b.restorable_until.slice(0, 19)}Z` : "now"}`),
        row("Last successful test restore", lastGood(b.drill, "never")),
        b.verify && row("Last verified", lastGood(b.verify, "never")),
        b.job.kind && row("Running", b.job.kind === "drill" ? "test restore" : b.job.kind,
            ` on ${b.job.node ?? "no node yet"}`, jobProgress(b.job))));
}

function jobProgress(job) {
    const phase = job.phase ? `: ${job.phase.replaceAll("_", " ").replace("wal", "WAL")}` : "";
    const percent = Math.min(100, Math.floor(job.done_bytes * 100 / job.total_bytes));
    return job.total_bytes > 0 ? `${phase}, ${percent}%` : phase;
}

function gateways({ expected_gateways: expected, gateways: pgpools }) {
    const rows = expected.length > 0 ? expected.map((g) => row(`${g.kind} on ${g.host}`, g.why))
        : pgpools.map((g) => row(`Pgpool-II ${g.address}`, g.why ?? "not known to this member"));
    return rows.length > 0 && panel("gateways", "Gateways", h("dl.rows", rows));
}

function outlook(status) {
    return status.outlook && panel("outlook", `Disks and vacuum on ${status.agent.node}`,
        h("dl.rows", outlookRows(status.outlook)));
}

export function panels(status, entries) {
    return [settings(status, entries), backups(status), outlook(status), gateways(status)];
}
