// Turns a status into a verdict and a list of what needs attention. A level is "good", "busy",
// "warn", "bad" or "unknown"; a notice is {level, text, advice, command, see}.

import { capital, count, listOf, pageOf, prose, sentence } from "./dom.js";

const STATES_AT_REST = ["running", "streaming", "delayed", "voting"];

const entry = (anchor) => `docs/troubleshooting.md#${anchor}`;
const ENTRIES_OF_AGENT = {
    access_problem: entry("the-status-warns-of-logins"),
    audit_problem: entry("audit-not-written"),
    certificate_problem: entry("a-certificate-cannot-be-used-or-expires-soon"),
    hook_problem: entry("a-hook-fails"),
    secrets_fault: entry("a-secret-is-refused-or-has-two-generations"),
    settings_problem: entry("a-setting-is-refused"),
};

// The codes of the agent's advice. Absent members have notices of their own.
const PROBLEMS = {
    no_majority: ["Writes wait", "there-is-no-primary"],
    no_primary: ["Writes wait", "there-is-no-primary"],
    commits_wait: ["Commits wait", "commits-wait"],
    primary_unreachable: ["The primary is cut off", "a-link-or-a-port-is-closed"],
    primary_sick: ["Writes fail", "sick-stuck-or-writes-fail"],
};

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

export function isSick(member) {
    return ![undefined, "well", "unknown"].includes(member.health);
}

// A reader sends its status to the primary and to Raft's leader only.
export function isUnwatched(member) {
    return member.is_watched === false;
}

export function levelOf(member) {
    if (isUnwatched(member)) {
        return "unknown";
    }
    if (!member.is_fresh || isSick(member) || ["crashed", "damaged"].includes(member.state)) {
        return "bad";
    }
    return STATES_AT_REST.includes(member.state) ? "good" : "warn";
}

function hasMajority(status) {
    return status.advice?.code !== "no_majority";
}

// A switchover that has lost one of its two members is an outage like any other.
function isSwitching(status) {
    return hasMajority(status) &&
        [status.reign.holder, status.reign.handover].every((a) => memberAt(status, a)?.is_fresh);
}

function ruleNotice(who, said, level = "warn") {
    return { level, text: `${who}: ${withoutRules(said.why)}`, advice: prose(said.do ?? ""),
        see: said.see ?? entry("another-message") };
}

function governorNotice(status, level) {
    const { is_here: isHere, why, do: advice, see } = status.governor ?? {};
    return isHere && why && { level, text: capital(withNames(status, why)),
        advice: prose(advice ?? ""), see: see ?? entry("another-message") };
}

function memberNotices(status, m) {
    if (isUnwatched(m)) {
        return [];
    }
    if (!m.is_fresh) {
        return [{ level: "bad", text: `${m.name} does not answer`,
            advice: `Check the machine at ${m.address}, its agent and its network.`,
            see: entry("a-member-does-not-answer") }];
    }
    const lacksPrimary = !status.leader && ["replica", "reader"].includes(m.role) &&
        m.state === "not streaming";
    const isAmiss = m.needs_attention || !(STATES_AT_REST.includes(m.state) || lacksPrimary);
    return [
        isAmiss && ruleNotice(m.name, m, levelOf(m) === "bad" ? "bad" : "warn"),
        (status.alerts ?? [])
            .filter((a) => a.address === m.address && !(isAmiss && a.rule === m.rule))
            .map((a) => ({ level: "bad", text: `${a.title}: ${a.name}: ${withoutRules(a.what)}`,
                see: a.see })),
        m.has_local_warnings && !m.is_self && { level: "warn",
            text: `${m.name} warns about its disks or its vacuum`,
            advice: ["Open the page of ", pageOf(status, m), "."], see: entry("disks-and-vacuum") },
        m.settings?.why && ruleNotice(m.name, { ...m.settings, see: entry("a-setting-is-refused") }),
    ];
}

// Each agent knows these of itself only.
function agentNotices({ agent }) {
    const texts = Object.entries(agent)
        .filter(([key, value]) => /_(problem|fault)$/.test(key) && value)
        .map(([key, value]) => [`${key.replaceAll("_", " ")}: ${value}`, ENTRIES_OF_AGENT[key]]);
    const catalog = (agent.catalog_problems ?? [])
        .map((p) => [`${p.section} "${p.name}" is not as declared: ${p.why}`,
            entry("a-role-or-database-is-not-as-declared")]);
    return [...texts, ...catalog]
        .map(([text, see]) => ({ level: "warn", text: `${agent.node}: ${text}`, see }));
}

// Other agents may know more than this one: those that it cannot reach, or Raft's leader.
function secondOpinion(status) {
    const { absent } = status.advice;
    const governor = !status.governor.is_here && memberAt(status, status.raft.leader);
    if (!hasMajority(status)) {
        return ["It may be cut off while the others go on: look at ",
            listOf(absent.map((address) => pageOf(status, memberAt(status, address))), "and"),
            prose(", or type `hactl status`. ")];
    }
    return !status.leader && governor &&
        ["For details, open the page of ", pageOf(status, governor), ". "];
}

// The risk comes before the command, which gets a line of its own.
function adviceNotice(status) {
    const { code, why, risk, do: toDo, command } = status.advice;
    const [title, anchor] = PROBLEMS[code];
    const lead = command && toDo.endsWith(command) ? toDo.slice(0, -command.length) : `${toDo}.`;
    return {
        level: "bad",
        text: `${title}: ${withoutRules(withNames(status, why))}`,
        advice: [secondOpinion(status), `${withNames(status, risk)}. `, lead],
        command,
        see: entry(anchor),
    };
}

function switchoverNotice(status) {
    const { primary, failover, generation, acted_generation: acted } = status.declaration;
    if (primary === status.leader || (failover === "auto" && generation === acted)) {
        return null;
    }
    return governorNotice(status, "warn") ||
        { level: "warn", text: `A switchover to ${nameAt(status, primary)} is due`,
            advice: prose("If this lasts, `hactl explain` says what it waits for."),
            see: entry("a-stop-restart-or-switchover-waits") };
}

function clusterNotice(status) {
    if (isSwitching(status)) {
        return null;
    }
    if (status.advice?.code in PROBLEMS) {
        return adviceNotice(status);
    }
    return status.leader && switchoverNotice(status);
}

// Drift that a member's rule explains has its notice already.
function driftNotice(status) {
    const names = (status.drift ?? []).filter((d) => {
        const m = memberAt(status, d.address);
        return !d.rule || ![m?.rule, m?.settings?.rule].includes(d.rule);
    }).map((d) => d.name);
    return names.length > 0 && { level: "warn",
        text: `Warnings about ${[...new Set(names)].join(", ")}`, advice: "See the list below." };
}

// Only Raft's leader knows who serves; the others know how many there are.
function gatewaysNotice({ gateways = [], members }) {
    const serving = gateways.filter((g) => g.is_serving !== false).length;
    if (gateways.length > 0 && serving === 0) {
        return { level: "bad", text: "No Pgpool-II serves", command: "hactl gateway",
            see: entry("a-gateway-that-serves-nobody") };
    }
    return serving === 1 && members.length > 1 && { level: "warn",
        text: "Only one Pgpool-II serves, and its clients depend on its node",
        command: "hactl gateway",
        see: entry("a-gateway-that-serves-nobody") };
}

export function notices(status) {
    const pending = status.members.filter((m) => m.is_fresh && m.settings?.pending_restart);
    return [
        clusterNotice(status),
        status.is_paused && { level: "warn", text: "Failover and switchover are paused",
            command: "hactl resume",
            see: entry("paused") },
        status.leader && !status.raft.leader && { level: "warn",
            text: "No agent can choose another primary now",
            see: entry("members-do-not-find-each-other") },
        status.members.map((m) => memberNotices(status, m)),
        agentNotices(status),
        gatewaysNotice(status),
        (status.gateways ?? []).map((g) => g.is_full && { level: "warn",
            text: `Pgpool-II ${g.address} is full: all ${g.max_sessions} sessions are in use`,
            see: entry("too-many-clients") }),
        (status.gateways ?? []).map((g) => g.is_interpreting && { level: "warn",
            text: `Pgpool-II ${g.address} interprets each session's messages, so writes can be lost`,
            see: entry("a-gateway-can-lose-writes") }),
        (status.gateways ?? []).map((g) => g.is_right === false &&
            ruleNotice(`Gateway ${g.address}`, { ...g, see: entry("a-gateway-that-serves-nobody") })),
        pending.length > 0 && { level: "warn",
            text: `A restart is pending on ${pending.map((m) => m.name).join(", ")}`,
            command: "hactl restart --pending",
            see: entry("pending-restart") },
        driftNotice(status),
    ].flat(3).filter(Boolean);
}

function verdictWithoutPrimary(status) {
    const holder = memberAt(status, status.holder);
    if (!status.cluster_id) {
        return ["warn", "No cluster yet", "The members have not founded it yet."];
    }
    if (!hasMajority(status)) {
        return ["bad", "No majority", `${status.agent.node} sees no server that accepts writes.`];
    }
    return ["bad", "No primary", holder?.is_fresh
        ? `${holder.name} is to be the primary, and does not accept writes yet.`
        : "No server accepts writes."];
}

// [level, title, sentence]. "good" is the last case: anything unusual comes first.
export function verdict(status, found) {
    const primary = nameAt(status, status.leader);
    if (isSwitching(status)) {
        return ["busy", "Switching over", `${nameAt(status, status.reign.holder)} hands over to ` +
            `${nameAt(status, status.reign.handover)}; writes stop for a moment.`];
    }
    if (status.site?.standby_leader) {
        return [found.length > 0 ? "warn" : "good", "Standby cluster",
            `${nameAt(status, status.site.standby_leader)} follows the other site; ` +
            "no server here accepts writes."];
    }
    if (!status.leader) {
        return verdictWithoutPrimary(status);
    }
    if (status.sync.is_closed || status.sync.commits === "commits wait") {
        return ["bad", "Writes wait", `${primary} is the primary, and waits for its standbys.`];
    }
    if (status.readiness.is_ready !== true) {
        return ["warn", "Not ready",
            `${primary} is the primary, but a failover would not work now.`];
    }
    if (found.length > 0) {
        return ["warn", "Needs attention", `${primary} is the primary.`];
    }
    const n = status.members.filter((m) => m.is_streaming).length;
    return ["good", "Healthy", `${primary} accepts writes, and ${count(n, "standby")} ` +
        `${n === 1 ? "streams" : "stream"}.`];
}

// What the verdict leaves open: [question, level, short answer, the agent's sentence].
export function promises(status) {
    const { readiness, sync } = status;
    const isHeld = sync.count > 0 && !sync.is_overridden;
    const isChosen = sync.mode === "off" && !sync.is_overridden;
    const failover = !readiness.is_ready ? ["warn", "Not ready"]
        : readiness.needs_operator ? ["unknown", "It waits for you"] : ["good", "Ready"];
    return [
        (status.leader || isSwitching(status)) &&
        ["If the primary failed now", ...failover, sentence(withoutRules(readiness.text))],
        hasMajority(status) && // a forced recovery is outside the guarantee
        ["Acknowledged writes", isHeld ? "good" : isChosen ? "unknown" : "warn",
            isHeld ? "Guaranteed" : "Not guaranteed", sentence(withNames(status, sync.guarantee))],
    ].filter(Boolean);
}
