"""The string literals of C sources, and which of them are messages for people."""
import re
import zlib
from typing import NamedTuple

# Values of JSON keys that clients compare with. They are codes, although they have blanks.
API_VALUES = {"standby leader", "data gone", "disk low", "disk silent", "not streaming",
              "not watched", "creating replica", "initializing new cluster", "commits wait",
              "less than wanted", "as it is", "in archive recovery", "Logs, hooks"}
# `hawser check` and `hawser deploy` have no exit code or JSON for this, and many tests need it.
NO_RESTARTS = "no task restarts"
COMPARISONS = {"strcmp", "strncmp", "strcasecmp", "strncasecmp", "strstr", "strcasestr", "memmem",
               "memcmp", "sscanf", "text_begins"}
# Whatever these get is for people, in every folder.
SAYINGS = re.compile(r"err_(set|prefix|add)|reason_(set|refuse)|api_answer_(error|refuse|plain)|"
                     r"api_reply_busy|effect_(reply_text|log|exit)|log_write(_rule)?|"
                     r"change_(note|fail|confirm)|hapool_say|RULE")
TOKEN = re.compile(r'''//[^\n]*|/\*.*?\*/|'(?:\\.|[^'\\\n])*'|^\#include[^\n]*|'''
                   r'''(?P<literal>"(?:\\.|[^"\\\n])*"(?:\s*"(?:\\.|[^"\\\n])*")*)|'''
                   r'''(?P<open>\w*)\(|(?P<close>\))''', re.S | re.M)
SMALL_WORD = re.compile(r"(?<![\w=-])(the|an?|is|are|has|have|no|not|of|to|and|its?|this|that|"
                        r"for|with|or|be|from|by|was) ")
WORD = re.compile(r"(?<=[ \"])[A-Za-z][a-z]+(?=[ ,.:;\"])")


class Literal(NamedTuple):
    start: int
    end: int
    text: str  # adjacent pieces are joined
    calls: tuple  # the functions whose arguments it is in, the innermost last


def literals(source):
    calls = []
    for token in TOKEN.finditer(source):
        if token["literal"]:
            text = "".join(re.findall(r'"((?:\\.|[^"\\\n])*)"', token["literal"]))
            yield Literal(token.start(), token.end(), text, tuple(filter(None, calls)))
        elif token["open"] is not None:
            calls.append(token["open"])
        elif token["close"] and calls:
            calls.pop()


def is_message(literal, is_all_our_own):
    """`is_all_our_own`: the file has no SQL, and no texts of or for other programs."""
    if " " not in literal.text or literal.text in API_VALUES or COMPARISONS & set(literal.calls):
        return False
    return any(map(SAYINGS.fullmatch, literal.calls[-1:])) or \
        (is_all_our_own and bool(SMALL_WORD.search(literal.text)))


def reword(source, is_all_our_own, seed):
    """(the source with other messages, how many). Each word gets capitals that depend on its place,
    so two copies of a phrase differ afterwards, while lengths and formats stay."""
    def other(word, place):
        bits = zlib.crc32(f"{seed} {place} {word.start()}".encode()) | 2
        return "".join(c.upper() if bits >> i & 1 else c for i, c in enumerate(word[0]))

    messages = [found for found in literals(source) if is_message(found, is_all_our_own)]
    for found in messages:
        new = WORD.sub(lambda word, at=found.start: other(word, at), source[found.start:found.end])
        source = source[:found.start] + new + source[found.end:]
    return source, len(messages)
