// Follows the status of the agent that served the page, and knows how old the last one is.

const STALE_MS = 3000; // the agent sends a line every second
const POLL_MS = 1000;
const POLLS = 10; // between two attempts to get a stream

export const feed = {
    status: null, // the last one received
    at: Date.now(), // when it was current, by this browser's clock
    fault: null, // why the last request failed; null after a success
    isPolling: false,
    sign: null, // after a sign-in: resolves to the headers that get a page with its details
};

// The absolute value makes a clock that was set back a reason for doubt, too.
export function ageMs() {
    return Math.abs(Date.now() - feed.at);
}

export function isLive() {
    return feed.status !== null && feed.fault === null && ageMs() < STALE_MS;
}

function pause(ms) {
    return new Promise((resolve) => setTimeout(resolve, ms));
}

function accept(status, at) {
    if (!Array.isArray(status.members) || status.leader === undefined ||
        !["agent", "declaration", "reign", "raft", "readiness", "sync"].every((k) => status[k])) {
        throw new SyntaxError("not a status");
    }
    Object.assign(feed, { status, at, fault: null });
}

class Refusal extends Error {}

async function refusalOf(answer) {
    const body = await answer.json().catch(() => null);
    return new Refusal(`it responds with HTTP status ${answer.status}` +
        (body?.text ? `: ${body.text}` : ""));
}

async function* linesOf(answer) {
    const reader = answer.body.pipeThrough(new TextDecoderStream()).getReader();
    let rest = "";
    for (let part = await reader.read(); !part.done; part = await reader.read()) {
        const lines = (rest + part.value).split("\n");
        rest = lines.pop();
        yield* lines;
    }
}

// Without them, the page still gets the status.
function headersFor(path) {
    return feed.sign?.(path).catch(() => ({}));
}

// Reads one stream to its end. Returns false if it brought nothing: the agent has no place for
// another watcher, or a proxy holds the lines back.
async function stream(onChange) {
    const abort = new AbortController();
    let timer = setTimeout(() => abort.abort(), STALE_MS / 2);
    let startedAt = Infinity; // of the agent, by this browser's clock and the fastest line
    try {
        const { sign } = feed;
        const headers = await headersFor("watch");
        const answer = await fetch("hawser/watch", { headers, signal: abort.signal });
        for await (const line of answer.ok ? linesOf(answer) : []) {
            if (feed.sign !== sign) {
                break; // a sign-in or a sign-out needs another stream
            }
            const status = JSON.parse(line);
            // A line that was held up on its way is as old as the agent's uptime says.
            startedAt = Math.min(startedAt, Date.now() - status.agent.uptime_ms);
            accept(status, startedAt + status.agent.uptime_ms);
            feed.isPolling = false;
            onChange();
            clearTimeout(timer);
            timer = setTimeout(() => abort.abort(), STALE_MS - ageMs());
        }
    } catch {
        // The next request shows whether the agent is gone.
    }
    clearTimeout(timer);
    abort.abort();
    return startedAt !== Infinity;
}

async function poll(onChange) {
    const askedAt = Date.now();
    try {
        const headers = await headersFor("status");
        const answer = await fetch("hawser/status",
            { headers, signal: AbortSignal.timeout(STALE_MS) });
        if (!answer.ok) {
            throw await refusalOf(answer);
        }
        accept(await answer.json(), askedAt);
        feed.isPolling = true;
    } catch (error) {
        feed.fault = error instanceof Refusal ? error.message
            : error instanceof SyntaxError ? "its response is not valid" : "it does not respond";
    }
    onChange();
}

// Never returns. onChange() is called for each status and each failure.
export async function follow(onChange) {
    for (;;) {
        const openedAt = Date.now();
        if (await stream(onChange)) {
            if (Date.now() - openedAt < POLL_MS) {
                await pause(POLL_MS); // it broke at once, and this loop must not spin
            }
            continue;
        }
        for (let n = 0; n < POLLS; n++) {
            await poll(onChange);
            await pause(POLL_MS);
            if (feed.fault !== null) {
                break;
            }
        }
    }
}
