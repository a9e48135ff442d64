"""Turns the links between files into links within the site, and reports each link without a target."""

import html
from pathlib import Path
from urllib.parse import quote

from docutils import nodes
from linked_files import show_file
from sphinx.application import Sphinx
from sphinx.util import logging
from targets import Target, is_external, target_of

logger = logging.getLogger(__name__)


def is_page(app: Sphinx, target: Target) -> bool:
    return target.path.endswith(".md") and target.page in app.env.found_docs


def problem_of(app: Sphinx, target: Target) -> str | None:
    if target.path.startswith(("/", "../")) or target.path in (".", ".."):
        return "it leads to no file in the repository: write the path from this page's folder"
    if not Path(app.srcdir, target.path).exists():
        return f"{target.path} does not exist: correct the path, or remove the link"
    if not target.anchor:
        return None
    if not is_page(app, target):
        return f"{target.path} is no page of the site, and has no anchors: remove the anchor"
    anchors = app.env.metadata[target.page].get("myst_slugs", {})
    if target.anchor not in anchors:
        return f"{target.path} has no such heading: use one of #{', #'.join(anchors)}"
    return None


def line_of(link: nodes.reference) -> int:
    """MyST knows only the first line of the paragraph or table, so this looks for the link from there on."""
    block: nodes.Element = link
    while not block.line:
        block = block.parent
    lines = Path(str(block.source)).read_text(encoding="utf-8").splitlines()
    written = f"]({html.unescape(link['refuri'])})"
    return next((number for number, line in enumerate(lines, 1) if number >= block.line and written in line), block.line)


def resolve_links(app: Sphinx, page: nodes.document, name: str) -> None:
    for link in page.findall(nodes.reference):
        target = target_of(link, name)
        if not target:
            continue
        if problem := problem_of(app, target):
            logger.warning(f"the link to {link['refuri']} is broken, since {problem}", location=(name, line_of(link)))
            continue
        shown = target.page if is_page(app, target) else show_file(target.path)
        link["refuri"] = app.builder.get_relative_uri(name, shown) + (f"#{quote(target.anchor)}" if target.anchor else "")
        link["internal"] = True
    for image in page.findall(nodes.image):
        if is_external(image["uri"]):
            logger.warning(f"{image['uri']} would be loaded from a server: put the picture beside the page", location=image)


def setup(app: Sphinx) -> None:
    app.connect("doctree-resolved", resolve_links)
