"""Every message that the troubleshooting page quotes is one that the product can print.

A reader searches that page for the words on the screen, so an outdated quotation hides its entry.
In a quotation, "..." stands for a value. The words around it must be in one string of the source.
"""
import re
import subprocess

from statements import ROOT, read
from wording import literals

PAGE = "docs/troubleshooting.md"
PRODUCT = ["agent", "base", "store", "trust", "fence", "deploy", "container", "tools/client",
           "tools/hactl", "tools/hapool", "tools/habackup", "tools/hadeploy", "tools/hafirewall"]
# Commands, SQL, settings and paths are not messages.
NOT_A_MESSAGE = re.compile(
    r"(hactl|(deploy/)?hawser|docker|systemctl|timedatectl|psql|man|chown|du|install|ip|ln|rm) .*|"
    r"(ALTER|CONNECTION|CREATE|DROP|SELECT|SET) .*|\w+ ?=.*|\S*[_./-]\S*[^:]|[a-z\d]+")
OF_OTHER_PROGRAMS = {
    # PostgreSQL
    "no pg_hba.conf entry", "... SSL off", "SSL off", "in a read-only transaction",
    "error response during SSL exchange", "prepared statement ... does not exist",
    "too many connections for role", 'directory "..." does not exist',
    "could not locate required checkpoint record",
    # Pgpool-II
    "or password does not exist in backend", "backend response with kind 'E'",
    "unable to get session context", "not accepting any new connections",
    "Sorry, too many clients already",
    # PgBouncer
    "SASL authentication failed", "no such user", "bouncer config error", "SSL required",
    "unsupported startup parameter", "server login has been failing",
    # Docker
    "Down", "port is already allocated", "No such image", "bind source path",
    "creating vxlan interface: file exists",
}


def product_strings():
    """The string literals of C files, and the lines of scripts except their comments."""
    paths = subprocess.run(["git", "ls-files", *PRODUCT], cwd=ROOT, check=True,
                           stdout=subprocess.PIPE, text=True).stdout.split()
    for path in paths:
        if path.endswith((".c", ".h", ".def")):
            yield from (found.text.replace('\\"', '"') for found in literals(read(path)))
        elif path.endswith((".sh", ".js", "/hawser")):
            yield from re.findall(r"^ *(?!#|//)\S.*", read(path), re.M)


def check_quoted_messages():
    printed = "\n".join(product_strings())
    quotes = [" ".join(quote.split()) for quote in re.findall(r"`([^`]+)`", read(PAGE))]
    for quote in dict.fromkeys(quotes):
        if quote in OF_OTHER_PROGRAMS or NOT_A_MESSAGE.fullmatch(quote):
            continue
        pieces = [re.escape(piece.strip()) for piece in quote.split("...") if piece.strip()]
        if not re.search(".*".join(pieces), printed):
            yield f"{PAGE}: no message of the product contains `{quote}`"
    yield from (f"quoted.py: {PAGE} does not quote `{quote}`"
                for quote in sorted(OF_OTHER_PROGRAMS - set(quotes)))
