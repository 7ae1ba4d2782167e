"""Signed requests, written from docs/reference/http-api.md alone, for tests that cannot use hactl.

    header(node, "pooler", "GET", "/hawser/stream")       a line for curl -H
    request(node, "operator", "POST", "/hawser/pause")    (status, body)
"""
import hmac
import json
import os

from waiting import NoAnswer, stretch


def hkdf(secret, label, context=""):
    extracted = hmac.digest(bytes(32), secret.encode(), "sha256")
    return hmac.digest(extracted, f"{label}\0{context}\1".encode(), "sha256")


def mac(key, *lines):
    return hmac.digest(key, "\n".join(map(str, lines)).encode(), "sha256").hex()


def key_of(role, secret):
    """The key and its id."""
    key = hkdf(secret, "hawser http v2", role)
    return key, mac(key, "id", "")[:16]


def send(node, method, target, body="", line=None):
    """(status, body). `line` is a header; the agent's certificate is not verified."""
    done = node.lab.client(
        "curl", "-sSk", "--path-as-is", "-m", f"{30 * stretch():.0f}", "-X", method,
        "--cacert", os.devnull,  # reading the system's CAs would take longer than all the rest
        "-w", "\n%{http_code}", *(["-H", line] if line else []),
        *(["--data-binary", body] if method != "GET" else []),
        f"https://{node.ip}:8008{target}", check=False)
    if done.returncode != 0:
        raise NoAnswer(f"the agent of {node.name} does not answer: {done.stderr}")
    text, _, status = done.stdout.rpartition("\n")
    return int(status), text


def greeting(node):
    return json.loads(send(node, "GET", "/hawser/ca")[1])


def header(node, role, method, target, body="", **forged):
    """`forged` may have another `secret` or `to`, and `ahead`, in seconds. A `greeting`
    there saves a request."""
    said = forged.get("greeting") or greeting(node)
    key, key_id = key_of(role, forged.get("secret") or node.lab.secret(role))
    to, time = forged.get("to", said["to"]), said["time"] + forged.get("ahead", 0)
    nonce = os.urandom(16).hex()
    return (f"Authorization: Hawser k={key_id},to={to},t={time},n={nonce},"
            f"h={mac(key, 'request', to, method, target, time, nonce, body)}")


def request(node, role, method, target, body="", **forged):
    return send(node, method, target, body, header(node, role, method, target, body, **forged))
