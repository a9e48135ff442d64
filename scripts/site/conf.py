"""Sphinx's settings for the manual's site. The sources are the repository's Markdown files, in their places."""

import sys
from pathlib import Path

from pygments.lexers.special import TextLexer  # type: ignore[import-untyped]
from sphinx.application import Sphinx

sys.path.insert(0, str(Path(__file__).parent))

project = "mesostack"
extensions = ["myst_parser", "anchors", "navigation", "links", "linked_files", "searchable_rows"]

root_doc = "docs/README"
source_suffix = {".md": "markdown"}
include_patterns = ["*.md", "docs/**.md", "bench/README.md"]
# Sphinx would walk through these folders.
exclude_patterns = [".*", "crates", "dist", "target", "tests"]

# GitHub does not know this syntax. MyST's own mode for GitHub would take a file's name such as README.md for a host name.
myst_disable_syntax = ["myst_block_break", "myst_line_comment", "myst_role", "myst_target"]
myst_heading_anchors = 6
# MyST leaves all links as they are written, and links.py resolves them.
myst_all_links_external = True
# The two hyphens of an option would become a dash.
smartquotes = False
highlight_language = "text"
# A block that the highlighter cannot read, such as TOML with `…`, is shown without colours.
suppress_warnings = ["misc.highlighting_failure"]
show_warning_types = False

html_theme = "furo"
html_title = "mesostack"
html_static_path = ["static"]
html_css_files = ["manual.css"]
templates_path = ["templates"]
html_additional_pages = {"index": "start.html"}
html_search_scorer = str(Path(__file__).with_name("scorer.js"))
html_copy_source = False
html_show_copyright = False
html_use_index = False


def setup(app: Sphinx) -> None:
    # The highlighter does not know these languages of blocks.
    for language in ("cron", "env"):
        app.add_lexer(language, TextLexer)
