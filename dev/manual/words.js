// Turns text into the terms that the search compares. A question and its answer seldom share a
// word's form, or even the word, so both go through the same three steps: stop words, stems, synonyms.

const STOP_WORDS = new Set(`a about actually after again all also am an and any anything are as at
    be because been before being between but by can cannot certain could did didn do does doesn
    doing don during each else enable ever find fine for from further get gets getting give go
    going good got had happen happens has have having he here how i if in instead into is isn it
    its just know let like ll m make many may me might more most much must my need no not now of
    on once only onto or other our ours out over please possible put re really right s same see
    shall she should so some somebody someone something still such sure t take tell than that the
    their them then there these they this those through to today too try under until up us use
    used using ve very want was way we were what when whenever where whether which while who whole
    why will with won work working works would yesterday you your`
    .split(/\s+/));

// The first word of a row is the manual's own; the others are those of other tools and of daily speech.
const SYNONYMS = `primary master leader
    standby replica slave secondary follower
    node server machine host member vm box
    postgresql postgres pg
    database db
    application app
    setting parameter config configuration configure guc
    role user account
    tls ssl
    certificate cert
    memory ram
    lose lost loss
    dead die died dying
    remove delete decommission
    add extend expand
    change modify edit
    choose pick
    connect connection
    login authenticate authentication
    restore recover recovery
    damage corrupt corruption
    compromise hack breach
    lag behind
    outage downtime
    site datacenter dc region
    network subnet cidr
    large big
    temporary temp
    rate bandwidth throttle
    disk volume storage drive
    upgrade update
    monitor dashboard
    floating virtual vip
    revert undo rollback
    schedule cron
    install installation setup
    replicate replication
    promote promotion
    keep kept retention retain
    write wrote written
    synchronous sync
    asynchronous async
    automatic automatically auto`;

// Each of these would lose a half as a stop word, or mean something else without the other half.
const COMPOUNDS = [
    [/\b(fail|switch)\w* over\b/g, "$1over"],
    [/\bback(ed|ing|s)? up\b/g, "backup"],
    [/\bdata ?cent(er|re)/g, "datacenter"],
    [/\broll back\b/g, "rollback"],
    [/\btoo many\b/g, "toomany"],
];

// Joins the forms of a word: "copies", "copied" and "copying" become "copi".
function stem(word) {
    if (word.length < 4 || /[^a-z]/.test(word)) {
        return word;
    }
    return word.replace(/(?<![su])s$/, "").replace(/(?<=\w{3})(ing|ed)$|(?<=\w{4})ly$/, "")
        .replace(/(?<=\w{3})e$/, "").replace(/y$/, "i").replace(/(?<=\w{2})([^aeiou])\1$/, "$1");
}

const OWN_WORD = new Map(SYNONYMS.split("\n").flatMap((row) => {
    const stems = row.trim().split(" ").map(stem);
    return stems.map((other) => [other, stems[0]]);
}));

const TERMS = new Map(); // word -> term, of each word that was met

function termOf(word) {
    if (!TERMS.has(word)) {
        TERMS.set(word, OWN_WORD.get(stem(word)) ?? stem(word));
    }
    return TERMS.get(word);
}

// A name such as max_connections counts as itself, and as its parts.
function wordsOf(text) {
    const joined = COMPOUNDS.reduce((done, [pattern, word]) => done.replace(pattern, word), text.toLowerCase());
    return (joined.match(/\w+/g) ?? [])
        .flatMap((word) => (word.includes("_") ? [word, ...word.split("_")] : [word]))
        .filter((word) => word !== "" && !STOP_WORDS.has(word));
}

function termsOf(text) {
    return wordsOf(text).map(termOf);
}
