// What an operator can do here. Every change is a question first.

import { h, show } from "./dom.js";
import { feed, isLive } from "./feed.js";
import { nameAt, withNames } from "./words.js";
import * as session from "./session.js";
import { note } from "./timeline.js";

const question = document.getElementById("question");
const signInDialog = document.getElementById("sign-in");
const secret = document.getElementById("secret");

let asked = null; // {verb, path, content, isStillPossible}

export function mayOperate() {
    return session.role() === "operator" && isLive();
}

export function maySwitch() {
    return mayOperate() && Boolean(feed.status.leader) && !feed.status.is_paused &&
        !feed.status.reign.handover;
}

function open(dialog) {
    dialog.querySelector(".fault").textContent = "";
    dialog.showModal();
}

// The dialog stays open, with the reason, if `work` fails.
function onSubmit(dialog, work, onDone) {
    let isBusy = false;
    dialog.addEventListener("submit", async (event) => {
        event.preventDefault();
        if (isBusy) {
            return;
        }
        isBusy = true;
        dialog.querySelector(".fault").textContent = "";
        try {
            await work();
            dialog.close();
        } catch (error) {
            dialog.querySelector(".fault").textContent = error.message;
            if (!dialog.open) {
                note("warn", "A request failed", error.message);
            }
        }
        isBusy = false;
        onDone();
    });
}

function ask(title, text, what) {
    asked = what;
    show("question-title", title);
    show("question-text", text);
    show("confirm", what.verb);
    open(question);
}

function planOf(status, plan) {
    return [
        h("ol", plan.steps.map((step) => h("li", withNames(status, step)))),
        h("dl.rows", [["Outage", plan.outage], ["At risk", plan.risk], ["Waits for", plan.waits]]
            .map(([name, value]) => value && h("div", h("dt", name),
                h("dd", withNames(status, value))))),
    ];
}

export async function askSwitchover(address) {
    const { status } = feed;
    const [from, to] = [nameAt(status, status.leader), nameAt(status, address)];
    const content = { primary: address, anew: true };
    const text = h("p", `${from} shuts down cleanly, and ${to} becomes the primary after it has ` +
        "received all changes. Writes stop for a moment, and connections to the old primary " +
        "are closed.");
    const what = { verb: `Switch over to ${to}`, path: "declare", content,
        // Without that primary, the same request would be a failover, which nobody agreed to.
        isStillPossible: () => maySwitch() && feed.status.reign.reign === status.reign.reign };
    ask(`Make ${to} the primary?`, text.cloneNode(true), what);
    // Only Raft's leader makes plans.
    const plan = status.raft.is_ready &&
        await session.request("plan", { request: "declare", ...content }).catch(() => null);
    if (plan && asked === what) {
        show("question-text", text, planOf(status, plan));
    }
}

export function askPause() {
    ask("Pause failover and switchover?",
        h("p", "Until you resume, no standby is promoted, even if the primary fails."),
        { verb: "Pause", path: "pause", content: {}, isStillPossible: mayOperate });
}

export function askResume() {
    ask("Resume failover and switchover?",
        h("p", "If the primary is down, or you have chosen another primary, Hawser may promote " +
            "a standby immediately."),
        { verb: "Resume", path: "resume", content: {}, isStillPossible: mayOperate });
}

export function askSecret() {
    open(signInDialog);
}

// onDone() is called after each attempt.
export function listen(onDone) {
    signInDialog.addEventListener("close", () => {
        secret.value = "";
    });
    onSubmit(signInDialog, () => session.signIn(secret.value), onDone);
    onSubmit(question, async () => {
        const { verb, path, content, isStillPossible } = asked;
        if (!isStillPossible()) {
            throw new Error("The request was not sent, because the cluster has changed or is " +
                "unreachable.");
        }
        const sentAt = Date.now();
        await session.request(path, content);
        note("busy", `Your request: ${verb}`, null, sentAt);
    }, onDone);
}
