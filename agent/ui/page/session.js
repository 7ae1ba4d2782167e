// Signed requests, as docs/reference/http-api.md describes them. The role's key lives in this
// module's memory, where WebCrypto lets it sign and lets nobody read it. If `hactl ui` serves the
// page, that command signs the requests, and adds its role to the status.

import { feed } from "./feed.js";

const ROLES = ["operator", "observer"]; // the breakglass secret does not belong in a browser
const GREETING_MS = 5000;
const REQUEST_MS = 30000;

let signer = null; // {role, key, id}

// Anybody on the path could change a page that came over plain HTTP, and read what is typed in.
export const isPossible = location.protocol === "https:";

export function isRelayed() {
    return Boolean(feed.status?.relay_role);
}

export function role() {
    return feed.status?.relay_role ?? signer?.role ?? null;
}

function encode(text) {
    return new TextEncoder().encode(text);
}

function hex(buffer) {
    return [...new Uint8Array(buffer)].map((b) => b.toString(16).padStart(2, "0")).join("");
}

function newNonce() {
    return hex(crypto.getRandomValues(new Uint8Array(16)));
}

async function mac(key, ...lines) {
    return hex(await crypto.subtle.sign("HMAC", key, encode(lines.join("\n"))));
}

async function signerOf(name, secret) {
    const material = await crypto.subtle.importKey("raw", encode(secret), "HKDF", false,
        ["deriveKey"]);
    const key = await crypto.subtle.deriveKey(
        { name: "HKDF", hash: "SHA-256", salt: new Uint8Array(32),
            info: encode(`hawser http v2\0${name}`) },
        material, { name: "HMAC", hash: "SHA-256", length: 256 }, false, ["sign"]);
    return { role: name, key, id: (await mac(key, "id", "")).slice(0, 16) };
}

// The agent's greeting, and the one of the signers whose key it proves to have.
async function greet(signers) {
    const nonce = newNonce();
    const answer = await fetch(`hawser/ca?nonce=${nonce}&key=${signers.map((s) => s.id)}`,
        { signal: AbortSignal.timeout(GREETING_MS) }).catch(() => null);
    if (!answer?.ok) {
        throw new Error("The Hawser agent does not respond, so the request was not sent.");
    }
    const said = await answer.json();
    const known = signers.find((s) => s.id === said.key);
    if (!known ||
        said.proof !== await mac(known.key, "greeting", nonce, said.to, said.time, said.ca)) {
        throw new Error("This is neither the operator secret nor the observer secret.");
    }
    return [said, known];
}

// Rejects with a sentence for the user.
export async function signIn(secret) {
    [, signer] = await greet(await Promise.all(ROLES.map((name) => signerOf(name, secret))));
    feed.sign = (path) => signedHeaders("GET", path, "");
}

export function signOut() {
    signer = null;
    feed.sign = null;
}

async function signedHeaders(method, path, body) {
    const [{ to, time }, { key, id }] = await greet([signer]);
    const nonce = newNonce();
    const signature = await mac(key, "request", to, method, `/hawser/${path}`, time, nonce, body);
    return { Authorization: `Hawser k=${id},to=${to},t=${time},n=${nonce},h=${signature}` };
}

// A GET, or with `content` a POST, of a path below /hawser. Resolves to the JSON of the answer, and
// rejects with a sentence for the user.
export async function request(path, content) {
    const [method, body] = content ? ["POST", JSON.stringify(content)] : ["GET", ""];
    const answer = await fetch(`hawser/${path}`, {
        method,
        body: body || undefined,
        headers: isRelayed() ? {} : await signedHeaders(method, path, body),
        referrerPolicy: "strict-origin", // with no-referrer, a browser may send "Origin: null"
        signal: AbortSignal.timeout(REQUEST_MS),
    }).catch(() => null);
    const said = await answer?.json().catch(() => null);
    if (!said || answer.status === 504) {
        throw new Error("The request timed out, but it may still take effect.");
    }
    if (!answer.ok) {
        throw new Error(`Refused: ${said.text}.`);
    }
    return said;
}
