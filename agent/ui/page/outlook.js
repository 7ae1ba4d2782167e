// The disks and the vacuum of the member that serves this page, with their trends.

import { bytes, count, duration, h } from "./dom.js";

const UNKNOWN = "not known";
const HOLDERS = { prepared: "prepared transaction", session: "process" };

function svg(tag, attributes, ...children) {
    const element = document.createElementNS("http://www.w3.org/2000/svg", tag);
    Object.entries(attributes).forEach(([key, value]) => element.setAttribute(key, value));
    element.append(...children);
    return element;
}

function span(seconds) {
    return seconds < 2 * 86400 ? duration(seconds * 1000) : `${Math.floor(seconds / 86400)} days`;
}

// The scale begins at zero, so that a small change looks small.
function trendOf({ trend, trend_step_s: step }, format) {
    if (trend.length < 2) {
        return null;
    }
    const top = Math.max(...trend, 1);
    const points = trend.map((value, i) => [100 * i / (trend.length - 1), 21 - 20 * value / top]);
    return h("p.note", `${format(trend[0])}, ${span(step * (trend.length - 1))} ago `,
        svg("svg", { class: "trend", viewBox: "0 0 100 22", "aria-hidden": true },
            svg("polyline", { points: points.join(" ") })));
}

function disk(d) {
    return [`${bytes(d.free_bytes)} free of ${bytes(d.total_bytes)}`,
        d.full_in_s > 0 && `, full in ${span(d.full_in_s)}`,
        d.table_bytes !== undefined && h("p.note",
            `Tables ${bytes(d.table_bytes)}, WAL ${bytes(d.wal_bytes)}, temporary files ` +
            `${bytes(d.temporary_bytes)}, other ${bytes(d.other_bytes)}`),
        trendOf(d, bytes)];
}

function holder({ holder_kind: kind, holder: name }) {
    return kind && h("p.note", `Vacuum is blocked by ${HOLDERS[kind] ?? kind} `, name);
}

export function outlookRows({ disks, xmin, xids, multixacts }) {
    const age = (n) => `Age ${n}`;
    return [
        ...disks.map((d) => [`Disk: ${d.name}`, disk(d)]),
        ["Oldest xmin",
            xmin && [`${count(xmin.age, "transaction")} old`, holder(xmin), trendOf(xmin, age)]],
        ["Transaction IDs", xids && [`${xids.used_percent}% used`, trendOf(xids, age)]],
        ["Multixact IDs", multixacts && `${multixacts.used_percent}% used`],
    ].map(([name, value]) => h("div", h("dt", name), h("dd", value ?? UNKNOWN)));
}
