// Lets the theme's search work from a disk, and ranks its results for operators. hooks.py writes
// __index and searchWorkerSource.

// This runs in the worker. The theme counts a word in a title a thousand times, so one common word
// there would beat a section that has all words. Guides also come before background pages.
function rankResults(titles) {
    const post = self.postMessage.bind(self);
    const weight = ({ location, terms }) =>
        0.001 ** Object.values(terms).filter((isFound) => !isFound).length *
        (/^(internals|changelog)/.test(location) ? 0.0005 : /^reference/.test(location) ? 0.3 : 1);
    self.postMessage = (message) => {
        const pages = message.data?.items ?? [];
        for (const sections of pages) {
            sections.forEach((section) => section.score *= weight(section));
            sections.sort((a, b) => b.score - a.score);
            // The theme heads each group with its page, also if only a section matches.
            const [location] = sections[0].location.split("#");
            if (!sections.some((section) => section.location === location)) {
                sections.push({ location, title: titles[location], text: "", score: 0, terms: {} });
            }
        }
        pages.sort((a, b) => b[0].score - a[0].score);
        post(message);
    };
}

window.Worker = class extends Worker {
    constructor() {
        const titles = Object.fromEntries(__index.docs.map((entry) => [entry.location, entry.title]));
        const parts = [`(${rankResults})(${JSON.stringify(titles)});\n`, searchWorkerSource];
        super(URL.createObjectURL(new Blob(parts, { type: "text/javascript" })));
    }
};

const STOP_WORDS = /^(an?|and|another|are|can|do|does|for|how|i|in|is|much|my|no|not|of|on|the|to|too|what|with)$/;

// A page's entry has its title in the navigation and its whole text, which would match any words.
// The next entry has the page's heading and introduction.
function narrowPage(entry, i, all) {
    return entry.location.includes("#") ? entry
        : { ...entry, title: `${entry.title} ${all[i + 1]?.title}`, text: all[i + 1]?.text ?? "" };
}

// Only Material 8, of Debian 12, reads this.
window.__search = {
    index: Promise.resolve({ ...__index, docs: __index.docs.map(narrowPage) }),
    // The colon of a pasted message would be an operator, and "change" would not find "changing".
    transform: (query) => (query.toLowerCase().match(/\w+(?:[./]\w+)*/g) ?? [])
        .filter((word) => !STOP_WORDS.test(word))
        .map((word) => word.replace(/(?<=\w{4})(ing|ed|es|e|s)$/, ""))
        .join("* "),
};
