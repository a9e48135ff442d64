"""Derives the site's navigation from the links of docs/README.md, and reports each page that is not among them.

Each column of a table is a group, and so is the other text below a heading. A page belongs to the first group that links to it.
The text before the first such heading gets the pages that no group has.
"""

from collections.abc import Iterator

from docutils import nodes
from sphinx import addnodes
from sphinx.application import Sphinx
from sphinx.environment import BuildEnvironment
from sphinx.util import logging
from targets import target_of

# The repository's first page, which leads to the manual.
FRONT_PAGE = "README"

logger = logging.getLogger(__name__)


def parts_of(section: nodes.section) -> Iterator[tuple[str, nodes.Element]]:
    """Lists the section's cells and other parts, each with the caption of its group."""
    for child in section.children:
        if isinstance(child, nodes.section):
            yield from parts_of(child)
        elif isinstance(child, nodes.table):
            head, *rows = [list(row.findall(nodes.entry)) for row in child.findall(nodes.row)]
            subject = head[0].astext()
            captions = [subject, *(f"{subject}: {cell.astext()}" for cell in head[1:])]
            for row in rows:
                yield from zip(captions, row, strict=True)
        elif isinstance(child, nodes.Element):
            yield "" if isinstance(section.parent, nodes.document) else section[0].astext(), child


def groups_of(index: nodes.document, env: BuildEnvironment) -> dict[str, list[str]]:
    """Lists the pages of each caption. The group without a caption is the first."""
    linked: dict[str, list[str]] = {"": [FRONT_PAGE]}
    for caption, part in parts_of(next(index.findall(nodes.section))):
        targets = [target_of(link, env.docname) for link in part.findall(nodes.reference)]
        linked.setdefault(caption, []).extend(target.page for target in targets if target)

    without_group = env.found_docs - {env.docname}
    groups: dict[str, list[str]] = {caption: [] for caption in linked}
    for caption in sorted(linked, key=lambda caption: caption == ""):
        for page in linked[caption]:
            if page in without_group:
                without_group.remove(page)
                groups[caption].append(page)
    return {caption: pages for caption, pages in groups.items() if pages}


def add_navigation(app: Sphinx, page: nodes.document) -> None:
    index = app.config.root_doc
    if app.env.docname != index:
        # Sphinx's own report of a page outside the navigation does not say what to do.
        app.env.metadata[app.env.docname]["orphan"] = True
        return
    groups = groups_of(page, app.env)
    for caption, pages in groups.items():
        entries = [(f"About {app.config.project}" if name == FRONT_PAGE else None, name) for name in pages]
        page += addnodes.toctree(
            parent=index, caption=caption, rawcaption=caption, entries=entries, includefiles=pages, hidden=True, glob=False
        )
    for name in sorted(app.env.found_docs.difference([index], *groups.values())):
        logger.warning(f"the page is not in the navigation, since {index}.md has no link to it: add one there", location=name)


def setup(app: Sphinx) -> None:
    # Sphinx reads the navigation at the priority 500.
    app.connect("doctree-read", add_navigation, priority=200)
