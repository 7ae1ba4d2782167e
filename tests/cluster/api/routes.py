"""The rows of routes.def, and a request to each as each caller."""
import base64
import collections
import contextlib
import http.client
import re
import ssl

import polling
import signing
from asking import ca_file, page
from clusters import labs
from harness import ROOT, check, read

Route = collections.namedtuple("Route", "method path role")
ENDLESS = ("/hawser/watch", "/hawser/stream")


def table():
    text = read(f"{ROOT}/trust/requests/routes.def")
    rows = re.findall(r'^[A-Z]+\((\w+), "/?(.*?)", (\w+),', text, re.M)
    check(len(rows) == len(re.findall(r"^\w", text, re.M)) > 40, "a row is not understood")
    return [Route(method, "/" + path.replace("*", "other"), role.lower())
            for method, path, role in rows]


def credentials(node, caller, route, body):
    """`caller` is "nobody", or "signed", "forged" or "basic" and a role."""
    how, _, role = caller.partition(" ")
    if how == "nobody":
        return {}
    secret = node.lab.secret("cluster" if role == "anyone" or how == "forged" else role)
    if how == "basic":
        return {"Authorization": "Basic " + base64.b64encode(f"{role}:{secret}".encode()).decode()}
    line = signing.header(node, role, route.method, route.path, body, secret=secret,
                          greeting=page(node, "/hawser/ca"))
    return dict([line.split(": ")])


def ask(node, caller, route):
    """(status, headers and body). No route takes the body of a change, so nothing changes."""
    body = "" if route.method in ("GET", "HEAD", "OPTIONS") else "["
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.load_verify_locations(ca_file(node))

    def attempt():
        connection = http.client.HTTPSConnection(node.ip, 8008, timeout=30, context=context)
        try:
            with contextlib.closing(connection):
                with polling.inside(f"{node.lab.prefix}-sw"):
                    connection.connect()
                connection.request(route.method, route.path, body or None,
                                   credentials(node, caller, route, body))
                with connection.getresponse() as answer:
                    text = answer.readline() if route.path in ENDLESS else answer.read()
                    return answer.status, f"{answer.headers}{text.decode(errors='replace')}"
        except OSError as error:  # an address has a budget of connections
            raise labs.NoAnswer(repr(error)) from error
    return labs.wait_for(f"an answer to {route}", attempt)
