// Ranks the passages of passages.py for a query, by BM25: a rare term counts more than a common one,
// and a term that a passage lacks costs nothing. So the filling words of a sentence do no harm.

const SATURATION = 1.2; // BM25's k1
const LENGTH_EFFECT = 0.75; // BM25's b
// A passage's score is the sum of these. Its names are its heading and each of its aliases.
const WEIGHTS = { text: 1, bestName: 1.2, page: 0.3, pageNames: 0.5 };
const PAIR_WEIGHT = 0.3; // of two terms in a row, as in a pasted message
// Operators want the guides first.
const PLACES = [[/^(internals|changelog|contributing|security-policy)/, 0.5], [/^(reference|performance|index)/, 0.75]];

function withPairs(terms) {
    return [...terms, ...terms.slice(1).map((term, i) => `${terms[i]} ${term}`)];
}

// Texts, each as the list of its terms.
class Collection {
    constructor(texts) {
        this.counts = new Map(); // term -> (number of the text -> how often it has the term)
        this.lengths = texts.map((terms) => terms.length);
        this.meanLength = this.lengths.reduce((a, b) => a + b) / texts.length;
        texts.forEach((terms, i) => terms.forEach((term) => {
            const counts = this.counts.get(term) ?? this.counts.set(term, new Map()).get(term);
            counts.set(i, (counts.get(i) ?? 0) + 1);
        }));
    }

    size(term) {
        return this.counts.get(term)?.size ?? 0;
    }

    // The root keeps one chance word of a sentence, such as "yesterday", from deciding alone.
    rarity(term) {
        return Math.sqrt(Math.log((this.lengths.length + 1) / (this.size(term) + 0.5)));
    }

    scores(weightedTerms) {
        const scores = this.lengths.map(() => 0);
        for (const [term, weight] of weightedTerms) {
            for (const [i, count] of this.counts.get(term) ?? []) {
                const length = 1 - LENGTH_EFFECT + LENGTH_EFFECT * this.lengths[i] / this.meanLength;
                scores[i] += weight * count / (count + SATURATION * length);
            }
        }
        return scores;
    }
}

function pageOf(passage) {
    return passage.location.split("#")[0];
}

class Ranking {
    // `titles` has what the navigation calls each page.
    constructor(passages, titles) {
        const eachName = passages.map((p) => [p.title, ...p.aliases].map(termsOf));
        const names = eachName.map((lists) => lists.flat());
        const texts = passages.map((p) => [p.title, ...p.lines].flatMap(termsOf));
        const pages = [...new Set(passages.map(pageOf))];
        this.passages = passages;
        this.pageNumbers = passages.map((p) => pages.indexOf(pageOf(p)));
        this.ownerOfName = eachName.flatMap((lists, i) => lists.map(() => i));
        const byPage = (lists) => pages.map((page, n) =>
            termsOf(titles[page]).concat(...lists.filter((_, i) => this.pageNumbers[i] === n)));
        this.text = new Collection(texts.map((terms, i) => withPairs(terms).concat(names[i])));
        this.bestName = new Collection(eachName.flat());
        this.page = new Collection(byPage(texts));
        this.pageNames = new Collection(byPage(names));
    }

    // The last word may be half typed. If the manual lacks it, the commonest completion stands in.
    termsOfQuery(query) {
        const terms = termsOf(query);
        const last = terms.at(-1);
        if (last !== undefined && this.text.size(last) === 0 && /\w$/.test(query)) {
            const fitting = [...TERMS].filter(([word]) => word.startsWith(last)).map(([, term]) => term);
            terms[terms.length - 1] = fitting.sort((a, b) => this.text.size(b) - this.text.size(a))[0] ?? last;
        }
        return terms;
    }

    // -> [{passage, score}], the best first
    search(terms) {
        const weighted = new Map(withPairs(terms).map((term) =>
            [term, this.text.rarity(term) * (term.includes(" ") ? PAIR_WEIGHT : 1)]));
        const [text, eachName, page, pageNames] = Object.entries(WEIGHTS)
            .map(([name, weight]) => this[name].scores(weighted).map((score) => weight * score));
        const bestName = text.map(() => 0);
        this.ownerOfName.forEach((owner, n) => bestName[owner] = Math.max(bestName[owner], eachName[n]));
        return this.passages.flatMap((passage, i) => {
            const place = PLACES.find(([pattern]) => pattern.test(passage.location))?.[1] ?? 1;
            const own = text[i] + bestName[i];
            const around = page[this.pageNumbers[i]] + pageNames[this.pageNumbers[i]];
            return own > 0 ? [{ passage, score: place * (own + around) }] : [];
        }).sort((a, b) => b.score - a.score);
    }
}
