"""Gives each heading the anchor that it has on GitHub, so that one link works in both places."""

from docutils import nodes
from sphinx.application import Sphinx


def use_anchors_of_github(_app: Sphinx, page: nodes.document) -> None:
    for section in page.findall(nodes.section):
        section["ids"] = [section["slug"]]


def setup(app: Sphinx) -> None:
    # Sphinx reads the anchors for a page's table of contents at the priority 500.
    app.connect("doctree-read", use_anchors_of_github, priority=100)
