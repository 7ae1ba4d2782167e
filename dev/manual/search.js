// Answers the theme's search box from ranking.js, in the place of the theme's own worker. That worker
// knows no stems, counts a word of a title a thousand times, and cannot be loaded from a disk.
// hooks.py writes manualPassages and manualNames. Material 8 and 9 use the same messages.

const [SETUP, READY, QUERY, RESULT] = [0, 1, 2, 3];
const PAGES_SHOWN = 20;
const WORDS_BEFORE_MATCH = 12;

// The theme takes titles and texts as HTML.
function marked(text, terms) {
    return text.replace(/\w+|[&<>]/g, (word) => {
        if (!/\w/.test(word)) {
            return `&#${word.charCodeAt(0)};`;
        }
        return termsOf(word).some((term) => terms.includes(term)) ? `<mark>${word}</mark>` : word;
    });
}

// The line with the most terms. The theme cuts a long one, so it begins near the first match.
function teaser({ lines, is_question }, terms) {
    const matches = (text) => new Set(termsOf(text).filter((term) => terms.includes(term))).size;
    const line = lines.reduce((best, next) => (matches(next) > matches(best) ? next : best), lines[0] ?? "");
    const words = line.split(" ");
    const from = is_question ? 0 : Math.max(0, words.findIndex(matches) - WORDS_BEFORE_MATCH);
    return (from > 0 ? "… " : "") + marked(words.slice(from, from + 60).join(" "), terms);
}

// The theme wants a list for each page, with exactly one entry that has no anchor.
function resultsByPage(hits, terms) {
    const pages = [...new Set(hits.map(({ passage }) => pageOf(passage)))].slice(0, PAGES_SHOWN);
    return pages.map((page) => {
        const entries = hits.filter(({ passage }) => pageOf(passage) === page).map(({ passage, score }) => ({
            location: passage.location + (passage.is_question && passage.location === page ? "#" : ""),
            title: marked(passage.title, terms),
            text: teaser(passage, terms),
            score,
            terms: {},
        }));
        const heading = { location: page, title: marked(manualNames[page], terms), text: "", score: 0, terms: {} };
        return entries.some(({ location }) => location === page) ? entries : [...entries, heading];
    });
}

window.Worker = class extends EventTarget {
    postMessage({ type, data }) {
        if (type === SETUP) {
            this.answer({ type: READY });
        } else if (type === QUERY) {
            this.ranking ??= new Ranking(manualPassages, manualNames); // most visits search nothing
            const terms = this.ranking.termsOfQuery(data);
            this.answer({ type: RESULT, data: { items: resultsByPage(this.ranking.search(terms), terms) } });
        }
    }

    answer(data) {
        setTimeout(() => this.dispatchEvent(new MessageEvent("message", { data })));
    }
};

// Material 8 reads this, and Material 9 reads __index.
window.__search = { index: Promise.resolve(__index), transform: (query) => query };
