// The agent's verdict and findings in the page's words. A level is "good", "busy", "warn", "bad"
// or "unknown"; a notice is {level, text, advice, command, see}.

import { clock, commandName, listOf, pageOf, prose, sentence } from "./dom.js";

const STATES_AT_REST = ["running", "streaming", "delayed", "voting"];

export function memberAt(status, address) {
    return status.members.find((m) => m.address === address);
}

export function nameAt(status, address) {
    return memberAt(status, address)?.name ?? address;
}

// One of the agent's sentences, with the members' names in the place of their addresses.
export function withNames(status, text) {
    return status.members
        .reduce((rest, m) => rest.replaceAll(`${m.address} (${m.name})`, m.address), text)
        .replace(/[0-9a-f:.]*[0-9a-f]/g, (address) => nameAt(status, address));
}

// `hactl explain` has the numbers.
export function withoutRules(text) {
    return text.replace(/ \(rule \d+\)/g, "");
}

// The values of `health` that do not explain themselves.
export const HEALTH = {
    "data gone": "data directory missing", hung: "not responding", "disk low": "disk nearly full",
    "disk silent": "disk not responding", "read-only": "disk is read-only",
};

export function isSick(member) {
    return ![undefined, "well", "unknown"].includes(member.health);
}

// A reader sends its status to the primary and to Raft's leader only.
export function isUnwatched(member) {
    return member.is_watched === false;
}

// PostgreSQL reports "streaming" until its connection times out, even if its source has died.
export function hasLostSource(status, member) {
    const source = member.is_fresh && member.is_streaming && memberAt(status, member.upstream);
    return Boolean(source) && !status.leader && !source.is_fresh && !isUnwatched(source);
}

export function levelOf(status, member) {
    if (isUnwatched(member)) {
        return "unknown";
    }
    if (!member.is_fresh || isSick(member) || ["crashed", "damaged"].includes(member.state)) {
        return "bad";
    }
    return STATES_AT_REST.includes(member.state) && !hasLostSource(status, member)
        ? "good" : "warn";
}

function hasMajority(status) {
    return status.advice?.code !== "no_majority";
}

// Other agents may know more than this one: those that it cannot reach, or Raft's leader.
function secondOpinion(status) {
    const { absent } = status.advice;
    const governor = !status.governor.is_here && memberAt(status, status.raft.leader);
    if (!hasMajority(status)) {
        return ["This machine may be cut off while the others still work. Check the page of ",
            listOf(absent.map((address) => pageOf(status, memberAt(status, address))), "and"),
            prose(`, or run \`${commandName()} status\`. `)];
    }
    return !status.leader && governor &&
        ["For details, open the page of ", pageOf(status, governor), ". "];
}

function isHeadline({ verdict }, finding) {
    return finding.id === verdict.finding && (verdict.level === "bad" || Boolean(verdict.line));
}

// The command gets a line of its own. The text is left out if the headline already shows it.
function noticeOf(status, finding) {
    const { do: toDo = "", risk } = finding;
    const command = finding.shown_command ?? finding.command;
    const named = (text) => finding.is_quoting ? text : withNames(status, text);
    const lead = command ? toDo.replace(`\`${command}\``, "").replace(command, "") : toDo;
    return {
        level: finding.muted_until ? "unknown" : finding.severity === "warning" ? "warn" : "bad",
        text: isHeadline(status, finding) ? null : withoutRules(named(finding.text)),
        advice: [finding.has_advice && [secondOpinion(status), `${sentence(named(risk))} `],
            lead && prose(lead)],
        origin: [`(${finding.severity}: ${finding.code}, since ${clock(finding.since_ms)}`,
            finding.last_known && `; as of ${clock(Date.parse(finding.last_known))}`,
            finding.muted_until && `; muted until ${finding.muted_until.slice(0, 16)}Z`, ")"],
        command,
        see: finding.see,
    };
}

// The first line of `hactl status`. A switchover or a founding has only its title.
export function headline(status) {
    const { verdict } = status;
    const stop = verdict.level === "bad" && status.findings.find((f) => f.id === verdict.finding);
    const line = verdict.line ?? (stop && (stop.has_advice ? "" : "Writes fail: ") + stop.text);
    return line && withoutRules(withNames(status, line));
}

// Notes and the readiness for a failover are among the promises.
export function notices(status) {
    const isShown = (f) => f.severity !== "note" && !f.is_unready && !f.cause &&
        !(status.verdict.level === "busy" && f.is_planned);
    return status.findings.filter(isShown).map((finding) => noticeOf(status, finding));
}

// The agent's sentence follows the label "Last test restore", which the tile does not have.
function backupText({ verdict }) {
    return verdict.backup.replace(/^none, because /, "").replace(/^none /, "no test restore ")
        .replace(/^backups /, "Backups ");
}

// With notification channels, the agent's sentence is only the list of their names.
function notificationText({ receivers = [], verdict }) {
    if (receivers.length === 0) {
        return verdict.told;
    }
    return receivers.every((receiver) => receiver.is_heartbeat)
        ? "Only a heartbeat monitor is configured. See docs/guide/notifications.md"
        : `Hawser sends notifications through ${verdict.told}`;
}

// What the verdict leaves open: [question, level, short answer, the agent's sentence].
export function promises(status) {
    const { readiness, sync, verdict } = status;
    const noteOf = (asked, code, yes, no, text) => status.findings.some((f) => f.code === code)
        ? [asked, "unknown", no, sentence(text)] : [asked, "good", yes, sentence(text)];
    const isHeld = sync.count > 0 && !sync.is_overridden;
    const isChosen = sync.mode === "off" && !sync.is_overridden;
    const failover = !readiness.is_ready ? ["warn", "Not ready"]
        : readiness.needs_operator ? ["unknown", "Manual"] : ["good", "Ready"];
    return [
        (status.leader || status.verdict.level === "busy") &&
        ["Failover", ...failover, sentence(withoutRules(readiness.text))],
        hasMajority(status) && // a forced recovery is outside the guarantee
        ["Committed data", isHeld ? "good" : isChosen ? "unknown" : "warn",
            isHeld ? "Protected" : "Not fully protected",
            sentence(withNames(status, sync.guarantee))],
        hasMajority(status) &&
        noteOf("Backups", "no_backups", "Enabled", "Off", backupText(status)),
        hasMajority(status) &&
        noteOf("Notifications", "nobody_is_told", "On", "Off", notificationText(status)),
    ].filter(Boolean);
}
