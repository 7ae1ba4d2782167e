// What has happened: the agent's events, the changes of settings, and this page's own requests and
// losses of contact. An entry is {at, level, text, detail}.

import { capital, clock, commandName, h, prose } from "./dom.js";

const NOTES_MAX = 200;
const SHOWN_AT_FIRST = 8;
const LEVELS = { error: "bad", warn: "warn" };
const UNDER_WAY = ["switchover_begin", "role_change"];

const notes = [];
let skewMs = 0; // the agent's clock is that much ahead of the browser's

// `at` is by the browser's clock.
export function note(level, text, detail, at = Date.now()) {
    notes.unshift({ at: at + skewMs, level, text, detail });
    notes.splice(NOTES_MAX);
}

// Call it once for each status, when it arrives.
export function compareClocks(status) {
    skewMs = status.wall_ms ? status.wall_ms - Date.now() : skewMs;
}

function eventEntry(e) {
    return { at: e.wall_ms, text: prose(capital(e.text ?? "")),
        level: LEVELS[e.level] ?? (UNDER_WAY.includes(e.event) ? "busy" : "good"),
        detail: e.event };
}

function revisionEntry(r) {
    const names = [...new Set(r.diff.map((entry) => entry.name || entry.section))];
    return { at: r.wall_ms, level: "unknown", text: `Settings, version ${r.version}`,
        detail: `${names.join(", ")}; by ${r.who}` };
}

export function timeline(events, revisions, showsAll) {
    const all = [...notes, ...events.map(eventEntry).reverse(), ...revisions.map(revisionEntry)]
        .sort((a, b) => b.at - a.at);
    const shown = showsAll ? all : all.slice(0, SHOWN_AT_FIRST);
    return [
        h("ol", shown.map((e) => h("li", { "data-level": e.level },
            h("time", clock(e.at)), h("div", h("p", e.text), e.detail && h("p.note", e.detail))))),
        h("div.foot",
            h("p.note", prose("To see the events of all members, run " +
                `\`${commandName()} events\`.`)),
            all.length > SHOWN_AT_FIRST && h("button", { "data-action": "events" },
                showsAll ? "Show fewer" : `Show all ${all.length}`)),
    ];
}
