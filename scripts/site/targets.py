"""What a link of a page points to."""

import posixpath
from dataclasses import dataclass
from urllib.parse import unquote, urlsplit

from docutils import nodes


@dataclass(frozen=True)
class Target:
    """A file or folder, by its path from the repository's root, and an anchor that may be empty."""

    path: str
    anchor: str

    @property
    def page(self) -> str:
        """Sphinx's name for the file, if it is a page."""
        return self.path.removesuffix(".md")


def is_external(address: str) -> bool:
    parts = urlsplit(address)
    return bool(parts.scheme or parts.netloc)


def target_of(link: nodes.reference, page: str) -> Target | None:
    """Returns None for a link that leaves the repository, and for one that Sphinx has made."""
    if link.get("internal") or "refuri" not in link or is_external(link["refuri"]):
        return None
    file, _, anchor = unquote(link["refuri"]).partition("#")
    path = posixpath.normpath(posixpath.join(posixpath.dirname(page), file)) if file else f"{page}.md"
    return Target(path, anchor)
