"""Agents, alert rules and notifications of earlier releases link into the manual."""
import re
import subprocess

import entries
from statements import ROOT

RELEASES = ("c2818c85", "d04ca5df", "5979ed81", "4d05eeec")  # earlier ones link to no section
SHIPPED = ("agent", "base", "deploy", "debian", "fence", "tools/ha*")
HAS_LINK = r"\.(md|html)#|MANUAL_LI|entry\(|^FINDING\("


def links_of(commit):
    """The (page, anchor) pairs in the programs and deployment files of a release."""
    command = ["git", "grep", "-hIE", "-A1", HAS_LINK, commit, "--", *SHIPPED]
    text = subprocess.check_output(command, cwd=ROOT, text=True)
    anchors = re.findall(entries.LINK, text)
    anchors += [anchor for _, anchor in re.findall(entries.KIND, text)]
    return {*re.findall(r"\b(docs/[\w/-]+\.md)#([\w-]+)", text),
            *((entries.PAGE, anchor) for anchor in anchors)}


def check_released_links(anchors_of):
    links = {link: commit for commit in RELEASES for link in links_of(commit)}
    for page in sorted({page for page, _ in links}):
        present = anchors_of(page)
        yield from (f'{page}: release {commit} links to #{anchor}; add <a id="{anchor}"></a>'
                    for (linked, anchor), commit in links.items()
                    if linked == page and anchor not in present)
