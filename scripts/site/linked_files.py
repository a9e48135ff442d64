"""Shows the linked files that are not Markdown, such as examples, as pages. A browser would only offer to save them."""

import html
from collections.abc import Iterator
from pathlib import Path

from sphinx.application import Sphinx
from sphinx.highlighting import PygmentsBridge

LANGUAGES = {".json": "json", ".py": "python", ".rs": "rust", ".tf": "terraform", ".toml": "toml", ".yaml": "yaml"}

# The path of each linked file or folder, by the name of its page.
paths: dict[str, str] = {}


def show_file(path: str) -> str:
    """Adds a page for the file or folder, and returns the page's name."""
    paths[f"files/{path}"] = path
    return f"files/{path}"


def content_of(file: Path) -> str:
    try:
        text = file.read_text(encoding="utf-8")
    except UnicodeDecodeError:
        return "<p>This file is not text. The repository has it.</p>"
    return PygmentsBridge().highlight_block(text, LANGUAGES.get(file.suffix, "text"), force=True)


def body_of(path: Path) -> str:
    if path.is_file():
        return content_of(path)
    files = sorted(file for file in path.iterdir() if file.is_file())
    return "".join(f"<h2>{html.escape(file.name)}</h2>{content_of(file)}" for file in files)


def pages(app: Sphinx) -> Iterator[tuple[str, dict[str, str], str]]:
    for name, path in sorted(paths.items()):
        title = html.escape(path)
        yield name, {"title": title, "body": f"<h1>{title}</h1>{body_of(Path(app.srcdir, path))}"}, "page.html"


def setup(app: Sphinx) -> None:
    app.connect("html-collect-pages", pages)
