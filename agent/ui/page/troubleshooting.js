// Shows docs/troubleshooting.md, which is built into the agent so that a warning's link needs no
// other server. Markdown libraries produce HTML as a string, which this page's policy forbids.

import { h, prose, show } from "./dom.js";

// The agent has no other page of the manual, so a link to one becomes the name of its file.
function link(text, target) {
    return target.startsWith("#") ? h("a", { href: target }, prose(text))
        : [prose(text), ` (docs/${target.split("#")[0]})`];
}

function inline(text) {
    return text.replaceAll("**", "").split(/(\[[^\]]+\]\([^)]+\))/).map((part, i) =>
        i % 2 === 0 ? prose(part) : link(...part.slice(1, -1).split("](")));
}

function row(line, tag) {
    return h("tr", line.slice(1, -1).split(" | ").map((cell) => h(tag, inline(cell))));
}

// A heading that was renamed keeps its earlier anchors, in lines like this one before it.
const ANCHOR = /^<a id="([\w-]+)"><\/a>$/;

function block(text) {
    const lines = text.split("\n");
    if (lines.every((line) => ANCHOR.test(line))) {
        return lines.map((line) => h("a.anchor", { id: line.match(ANCHOR)[1] }));
    }
    const [, level, title] = text.match(/^(#+) (.*)/) ?? [];
    if (title) {
        const id = title.toLowerCase().replace(/[^\w -]/g, "").replaceAll(" ", "-");
        return h(`h${level.length}`, { id }, prose(title));
    }
    if (text.startsWith("|")) {
        return h("table", row(lines[0], "th"), lines.slice(2).map((line) => row(line, "td")));
    }
    if (/^( {4}|```)/.test(text)) {
        return h("pre", lines.filter((line) => !line.startsWith("```"))
            .map((line) => h("div", h("code", line.replace(/^ {4}/, "")))));
    }
    return text.split(/\n(?=- |\d+\. )/).map((item) => h("p", inline(item.replaceAll("\n", " "))));
}

const source = await (await fetch("troubleshooting.md")).text();
show("manual", source.trim().split(/\n\n+/).map(block));
document.getElementById(location.hash.slice(1))?.scrollIntoView();
