// Draws the page whenever the status or the session changes, and dispatches its buttons.

import * as actions from "./actions.js";
import { activity, loadActivity } from "./activity.js";
import { clock, commandName, duration, h, helpLink, listOf, pageOf, prose, show } from "./dom.js";
import { ageMs, feed, follow, isLive } from "./feed.js";
import { headline, notices, promises } from "./words.js";
import { panels } from "./panels.js";
import * as session from "./session.js";
import { compareClocks, note, timeline } from "./timeline.js";
import { topology } from "./topology.js";

const CHECK_MS = 250; // how often the age of the status is looked at
const RETRY_MS = 5000;
const EVENTS_POLL_MS = 3000; // only the stream says when there is a new event

let previous = null; // the status that compareClocks() has seen last
let wasLive = null;
let showsAllEvents = false;

// Something that is fetched again when its key changes, such as the events with each new one.
function fetched(load) {
    let [key, value, failedAt] = [null, null, null];
    return (wanted) => {
        const isDue = wanted !== key || (failedAt !== null && Date.now() - failedAt > RETRY_MS);
        if (wanted === null) {
            [key, value] = [null, null];
        } else if (isDue && isLive()) {
            [key, failedAt] = [wanted, null];
            load().then((loaded) => {
                value = key === wanted ? loaded : value;
            }, () => {
                [value, failedAt] = [null, Date.now()];
            }).then(draw);
        }
        return value;
    };
}

const events = fetched(async () => (session.role() ? await session.request("events")
    : await (await fetch("hawser/events")).json()).records);
const entries = fetched(async () => (await session.request("document")).entries);
const revisions = fetched(async () => (await session.request("document/history")).history);

function showVerdict([level, title, text, line], found = []) {
    document.body.dataset.level = level;
    document.title = `${title} \u00b7 Hawser`;
    const addsTitle = line && !line.startsWith(title);
    show("verdict", h("div", h("h1", line || title),
        h("p", addsTitle ? `${title}: ${text}` : text)));
    show("notices", found.map((n) => h("li", { "data-level": n.level },
        n.text && h("p.what", n.text),
        n.advice && h("p.note", n.advice), n.command && h("pre", h("code", n.command)),
        n.see && helpLink(n.see), n.origin && h("p.note", n.origin))));
}

function showUnknown(why) {
    const { status } = feed;
    const others = (status?.members ?? []).filter((m) => m.address !== status.agent.address);
    showVerdict(["unknown", "Not known", why], [{
        level: "unknown",
        text: status ? `The information below is from ${clock(feed.at)}, and may be outdated`
            : "No status has arrived yet",
        advice: [session.isRelayed()
            ? "Check that the command in your terminal, and its SSH tunnel, are still running. "
            : others.length > 0 &&
            ["Open the page of ", listOf(others.map((m) => pageOf(status, m)), "or"), ". "],
        prose(`To ask all agents, run \`${commandName()} status\`. ` +
            "This page keeps trying to reconnect.")],
    }]);
    show("promises");
}

function showHeader() {
    const { status } = feed;
    const node = status?.agent.node ?? "";
    show("cluster", status?.scope ?? status?.cluster_id);
    show("feed", isLive()
        ? h("span", { "data-level": "good" }, `${feed.isPolling ? "Polling" : "Live from"} ${node}`)
        : h("span", { "data-level": "bad" },
            status ? `No update for ${duration(ageMs())}` : "Offline"));
    if (session.isRelayed()) {
        show("session", `Signed in (${session.role()})`);
    } else if (!session.isPossible) {
        show("session", status && h("a", { href: location.href.replace(/^http:/, "https:") },
            "Sign in over HTTPS"));
    } else {
        show("session", h("button", { "data-action": session.role() ? "signOut" : "signIn" },
            session.role() ? `Sign out (${session.role()})` : "Sign in"));
    }
}

function showFacts(status) {
    const version = session.role() && status.document_version > 0 ? status.document_version : null;
    show("cluster-actions", actions.mayOperate() &&
        h("button", { "data-action": status.is_paused ? "resume" : "pause" },
            status.is_paused ? "Resume failover" : "Pause failover"));
    show("topology", topology(status, actions.maySwitch()));
    const newest = status.newest_event ?? Math.floor(Date.now() / EVENTS_POLL_MS);
    show("timeline", timeline(events(`${newest} ${session.role()}`) ?? [],
        revisions(version) ?? [], showsAllEvents));
    show("panels", panels(status, entries(version)));
    show("activity", activity(status));
    show("footer", `Reported by ${status.agent.node} (${status.agent.address}) \u00b7 ` +
        `Hawser ${status.agent.version}`);
}

function drawStatus(status) {
    if (wasLive !== null && wasLive !== isLive()) {
        note("unknown",
            `This page ${wasLive ? "lost" : "regained"} contact with ${status.agent.node}`);
    }
    wasLive = isLive();
    if (status !== previous) {
        compareClocks(status);
        previous = status;
    }
    showFacts(status);
    if (!wasLive) {
        showUnknown(`This page gets no updates from the Hawser agent on ${status.agent.node}` +
            `${feed.fault ? `: ${feed.fault}` : ""}. The database itself may still be working.`);
        return;
    }
    const { level, title, text } = status.verdict;
    showVerdict([level, title, text, headline(status)], notices(status));
    show("promises", promises(status).map(([asked, level, answer, text]) =>
        h("div", h("dt", asked),
            h("dd", h("strong", { "data-level": level }, answer), h("p", text)))));
}

function draw() {
    try {
        document.getElementById("facts").hidden = feed.status === null;
        showHeader();
        if (feed.status) {
            drawStatus(feed.status);
        } else {
            showUnknown(`Waiting for the agent${feed.fault ? `: ${feed.fault}` : ""}.`);
        }
    } catch (error) {
        // The last verdict must not stay on the screen as if it were current.
        console.error(error);
        showUnknown("This page cannot read the agent's status. Reload it.");
    }
}

const BUTTONS = {
    activity: () => loadActivity().then(draw),
    cancel: (button) => button.closest("dialog").close(),
    events: () => {
        showsAllEvents = !showsAllEvents;
    },
    pause: actions.askPause,
    resume: actions.askResume,
    signIn: actions.askSecret,
    signOut: session.signOut,
    switchover: (button) => actions.askSwitchover(button.dataset.address),
};

document.addEventListener("click", (event) => {
    const button = event.target.closest("button[data-action]");
    if (button) {
        BUTTONS[button.dataset.action](button);
        draw();
    }
});
document.addEventListener("visibilitychange", draw); // timers are slow in a hidden tab
setInterval(() => isLive() || draw(), CHECK_MS);
actions.listen(draw);
draw();
follow(draw);
