"""The site that `make site` has built loads only its own files, by addresses that also work without a server."""

import re
import unittest
from pathlib import Path

SITE = Path(__file__).resolve().parents[3] / "target/site"

IN_TAGS = r"""<(?!a\b)\w+\b[^<>]*?\s(?:src|srcset|href|xlink:href|data|poster|action)=["']([^"']*)"""
IN_STYLES = r"""(?:url\(|@import\s+(?=["']))["']?([^"')]*)"""
# An address in a string. Comments name licences and sources by their addresses, and XML names its namespaces so.
IN_SCRIPTS = r"""["'`]((?:https?:)?//(?!www\.w3\.org/)\w[^"'`]*)"""
PATTERNS = {".html": [IN_TAGS], ".svg": [IN_TAGS, IN_STYLES], ".css": [IN_STYLES], ".js": [IN_SCRIPTS]}


def loaded_by(file: Path) -> list[str]:
    patterns = [] if file.name == "searchindex.js" else PATTERNS.get(file.suffix, [])
    return [address for pattern in patterns for address in re.findall(pattern, file.read_text(encoding="utf-8"))]


def is_in_site(address: str, file: Path) -> bool:
    if address.startswith(("data:", "#")):
        return True
    loaded = (file.parent / re.split("[?#]", address)[0]).resolve()
    return loaded.is_file() and loaded.is_relative_to(SITE.resolve())


class Offline(unittest.TestCase):
    def test_each_loaded_file_is_in_the_site(self) -> None:
        self.assertTrue(SITE.is_dir(), "the site is not built: run `make site`")
        self.assertIn("searchindex.js", loaded_by(SITE / "search.html"))
        outside = [
            f"{file.relative_to(SITE)} loads {address}"
            for file in sorted(SITE.rglob("*.*"))
            for address in loaded_by(file)
            if not is_in_site(address, file)
        ]
        self.assertEqual(outside, [])
