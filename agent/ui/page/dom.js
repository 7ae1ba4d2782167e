// Builds elements and formats values. Text from the network only ever becomes a text node.

import { feed } from "./feed.js";

// Control characters and those that reverse the direction of writing could disguise a text.
const UNPRINTABLE = /[\u0000-\u001f\u007f-\u009f\u061c\u200e\u200f\u202a-\u202e\u2066-\u2069]/g;

function textNode(text) {
    return document.createTextNode(String(text).replace(UNPRINTABLE, "\ufffd"));
}

// The command that the reader runs in place of hactl.
export function commandName() {
    return feed.status?.command_name ?? "hactl";
}

function nodesOf(children) {
    return children.flat(Infinity)
        .filter((child) => child || child === 0)
        .map((child) => child instanceof Node ? child : textNode(child));
}

// h("a.link", {href}, "text", element, [more]). Children that are null, false or "" are left out.
export function h(name, ...children) {
    const [tag, ...classes] = name.split(".");
    const element = document.createElement(tag);
    if (classes.length > 0) {
        element.className = classes.join(" ");
    }
    if (children[0]?.constructor === Object) {
        for (const [key, value] of Object.entries(children.shift())) {
            element.setAttribute(key, value);
        }
    }
    element.append(...nodesOf(children));
    return element;
}

function update(old, fresh) {
    if (old.nodeName !== fresh.nodeName) {
        old.replaceWith(fresh);
    } else if (old.nodeType === Node.TEXT_NODE) {
        if (old.data !== fresh.data) {
            old.data = fresh.data;
        }
    } else {
        for (const name of old.getAttributeNames().filter((n) => !fresh.hasAttribute(n))) {
            old.removeAttribute(name);
        }
        for (const { name, value } of fresh.attributes) {
            if (old.getAttribute(name) !== value) {
                old.setAttribute(name, value);
            }
        }
        updateChildren(old, [...fresh.childNodes]);
    }
}

function updateChildren(parent, fresh) {
    const old = [...parent.childNodes];
    fresh.forEach((node, i) => i < old.length ? update(old[i], node) : parent.append(node));
    old.slice(fresh.length).forEach((node) => node.remove());
}

// Makes these the children of an element, and touches only what differs. The page is drawn every
// second, and the focus, a selection and a screen reader's position have to survive that.
export function show(id, ...children) {
    updateChildren(document.getElementById(id), nodesOf(children));
}

// One of the agent's sentences, in which `backquotes` mark what to type.
export function prose(text) {
    return String(text).split("`").map((part, i) => i % 2 === 1 ? h("code", part) : part);
}

// A sentence of the agent may begin with a node's name, which must keep its case.
const OPENINGS = new RegExp("^(a|acknowledged|after|an|asynchronous|commits|every|if|members|no|" +
    "nobody|none|not|only|ready|replication|synchronous|the|there|waiting|without|writes|your)" +
    "[ :,]");

export function capital(text) {
    return OPENINGS.test(text) ? text[0].toUpperCase() + text.slice(1) : text;
}

export function sentence(text) {
    return capital(text).replace(/\.?$/, ".");
}

export function count(n, noun) {
    return `${n} ${noun}${n === 1 ? "" : "s"}`;
}

export function bytes(n) {
    const units = ["B", "kB", "MB", "GB", "TB"];
    const power = Math.min(Math.floor(Math.log2(Math.max(n, 1)) / 10), units.length - 1);
    const value = n / 1024 ** power;
    return `${value.toFixed(power > 0 && value < 100 ? 1 : 0)} ${units[power]}`;
}

export function duration(ms) {
    const s = Math.floor(ms / 1000);
    return s < 120 ? `${s} s`
        : s < 7200 ? `${Math.floor(s / 60)} min` : `${Math.floor(s / 3600)} h`;
}

// The local time, with the date unless it is today.
export function clock(ms) {
    const when = new Date(ms);
    const time = when.toTimeString().slice(0, 8);
    return when.toDateString() === new Date().toDateString()
        ? time : `${when.toLocaleDateString()} ${time}`;
}

// A link to the page of another member's agent. It is only the member's name if the address is not
// an IP address, or if the browser reaches the cluster only through `hactl ui`.
export function pageOf(status, member) {
    if (status.relay_role || !/^[0-9a-f.:]+$/i.test(member.address)) {
        return member.name;
    }
    const host = member.address.includes(":") ? `[${member.address}]` : member.address;
    const href = `${location.protocol}//${host}:${Number(status.port_http)}/ui`;
    return h("a", { href }, member.name);
}

// A link to this agent's copy of the manual's entry. A new tab keeps the operator signed in.
export function helpLink(see) {
    const href = `ui/troubleshooting.html#${see.split("#")[1]}`;
    return h("p.note", h("a", { href, target: "_blank" }, "Troubleshooting"));
}

// ["a", ", ", "b", " or ", "c"]
export function listOf(items, last) {
    return items.map((item, i) => [i > 0 && (i < items.length - 1 ? ", " : ` ${last} `), item]);
}
