"""What mkdocs.yml cannot say: files from outside docs/, stricter checks, and search from a disk."""
import json
import logging
import os
import re
import runpy
from pathlib import Path
from types import SimpleNamespace
from typing import Any

from mkdocs.plugins import event_priority
from mkdocs.structure.files import File

# Their paths in the repository, and in the site.
OUTSIDE = {"README.md": "index.md", "CHANGELOG.md": "changelog.md",
           "CONTRIBUTING.md": "contributing.md", "SECURITY.md": "security-policy.md",
           "agent/ui/page/icon.svg": "icon.svg", "dev/manual/manual.css": "manual.css"}
SEARCH_SCRIPTS = ("words.js", "ranking.js", "search.js")
SOURCES_OF_MAN_PAGES = ("man/", "meson.build")

# A warning fails the build, because mkdocs.yml is strict.
log = logging.getLogger("mkdocs.hawser")
contents: dict[str, str] = {}
names_in_nav: dict[str, str] = {}
HERE = Path(__file__).parent
# MkDocs loads a hook without putting its folder on the path of modules.
passages = SimpleNamespace(**runpy.run_path(str(HERE / "passages.py")))
diagrams = SimpleNamespace(**runpy.run_path(str(HERE / "diagrams.py")))


def on_files(files: Any, config: Any) -> None:
    contents.clear()
    for file in [f for f in files if f.src_uri.startswith(SOURCES_OF_MAN_PAGES)]:
        files.remove(file)
    for source, name in OUTSIDE.items():
        file = File(name, config.docs_dir, config.site_dir, use_directory_urls=False)
        file.abs_src_path = str(Path(config.docs_dir).parent / source)
        files.append(file)


def on_nav(nav: Any, files: Any, **_: Any) -> None:
    listed = {page.file.src_uri for page in nav.pages}
    for file in files.documentation_pages():
        if file.src_uri not in listed:
            log.warning("%s is not in the nav of mkdocs.yml", file.src_uri)


def on_page_markdown(markdown: str, page: Any, files: Any, **_: Any) -> str:
    """Links are written for a git host. One to a file that the site lacks becomes text."""
    names = {file.abs_src_path: file.src_uri for file in files}
    markdown = diagrams.with_drawings(markdown)

    def relink(link: re.Match[str]) -> str:
        mark, text, path, anchor = link.groups()
        target = os.path.normpath(Path(page.file.abs_src_path).parent / path)
        if target in names:
            path = os.path.relpath(names[target], Path(page.file.src_uri).parent)
            return f"{mark}[{text}]({path}{anchor})"
        if mark or not os.path.exists(target):
            log.warning("%s: there is no %s", page.file.src_uri, path)
        return text
    return re.sub(r"(!?)\[([^\]]*)\]\(([^):#\s]+)((?:#[^)]*)?)\)", relink, markdown)


def on_page_content(html: str, page: Any, **_: Any) -> None:
    contents[page.url] = html
    names_in_nav[page.url] = page.title
    for address in re.findall(r' src="((?:\w+:)?//[^"]*)"', html):
        log.warning("%s loads %s from another host", page.file.src_uri, address)


def on_post_page(output: str, **_: Any) -> str:
    """The theme's script must find the search set up, so extra_javascript would come too late."""
    return re.sub(r'(?=<script src="([./]*)assets/javascripts/bundle)',
                  r'<script src="\1search/search_index.js"></script>'
                  r'<script src="\1search/search.js"></script>', output)


def check_anchors() -> None:
    for url, html in contents.items():
        for path, anchor in re.findall(r'href="([^":#]*)#([^"]+)"', html):
            target = os.path.normpath(Path(url).parent / path) if path else url
            if f'id="{anchor}"' not in contents.get(target, ""):
                log.warning("%s: %s has no heading #%s", url, target, anchor)


def write_search_as_script(site: Path) -> None:
    """From a disk, a browser loads scripts, but no JSON."""
    found = list(passages.passages_of(contents))
    for location in passages.written_aliases().keys() - {p["location"] for p in found}:
        log.warning("dev/manual/aliases.txt: there is no %s", location)
    config = json.loads((site / "search/search_index.json").read_text("utf-8"))["config"]
    values = {"__index": {"config": config, "docs": []}, "manualNames": names_in_nav,
              "manualPassages": found}
    (site / "search/search_index.js").write_text(
        "".join(f"var {name} = {json.dumps(value)};\n" for name, value in values.items()), "utf-8")
    (site / "search/search.js").write_text(
        "\n".join((HERE / name).read_text("utf-8") for name in SEARCH_SCRIPTS), "utf-8")


@event_priority(-100)  # after the search plugin has written its index
def on_post_build(config: Any) -> None:
    check_anchors()
    write_search_as_script(Path(config.site_dir))
