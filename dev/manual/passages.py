"""Cuts the pages' HTML into the passages that the search ranks: one for each heading."""
import collections
import html
import os
import re
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import TypedDict

ALIASES = Path(__file__).with_name("aliases.txt")
QUESTIONS = "questions.html"
HEADING = re.compile(r'<h([1-3]) id="([^"]*)">(.*?)</h\1>', re.S)
PERMALINK = re.compile(r'<a class="headerlink".*?</a>')
LINK = re.compile(r'<a href="([^":]+)">(.*?)</a>', re.S)
END_OF_LINE = re.compile(r"</(?:p|li|tr|pre|h\d)>")


class Passage(TypedDict):
    location: str
    title: str
    lines: list[str]  # paragraphs, items and rows; a result shows the one that fits best
    aliases: list[str]  # what aliases.txt and the links to this passage call it
    is_question: bool


def plain(markup: str) -> str:
    text = re.sub(r"<[^>]*>", "", PERMALINK.sub("", markup).replace("</td>", " "))
    return " ".join(html.unescape(text).split())


def target_of(url: str, href: str) -> str:
    if href.startswith("#"):
        return url + href
    return os.path.normpath(os.path.join(os.path.dirname(url), href))


def written_aliases() -> dict[str, set[str]]:
    aliases = collections.defaultdict(set)
    for location, phrases in re.findall(r"^([^#\s]\S*): (.*)$", ALIASES.read_text("utf-8"), re.M):
        aliases[location].update(phrases.split("; "))
    return aliases


def passages_of(contents: Mapping[str, str]) -> Iterator[Passage]:
    """A question leads to the target of its answer's link, so that a result saves a click."""
    aliases = collections.defaultdict(set, written_aliases())
    for url, content in contents.items():
        for href, text in LINK.findall(content):
            aliases[target_of(url, href)].add(plain(text))
    for url, content in contents.items():
        parts = HEADING.split(content)[1:]
        for level, anchor, title, body in zip(*(parts[i::4] for i in range(4))):
            location = url if level == "1" else f"{url}#{anchor}"
            link = LINK.search(body) if url == QUESTIONS and level == "3" else None
            lines = [line for line in map(plain, END_OF_LINE.split(body)) if line]
            if lines or aliases[location]:
                yield Passage(location=target_of(url, link[1]) if link else location,
                              title=plain(title), lines=lines, aliases=sorted(aliases[location]),
                              is_question=link is not None)
