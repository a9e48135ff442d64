"""scripts/site/build.sh with a small manual: what it makes of the Markdown, and what it refuses."""

import re
import subprocess
import tempfile
import unittest
from pathlib import Path

BUILD = Path(__file__).resolve().parents[3] / "scripts/site/build.sh"

INDEX = """# The manual

Begin with [installing](install.md), and then [restore](restore.md).

## Guides

| Data | reference |
| --- | --- |
| [Restore](restore.md) | [keys](keys.md#cluster) |

## More

- [Changes](../CHANGELOG.md)
"""
RESTORE = """# Restore

1. Use --disk, and [`max_agents`](keys.md#mesosmaster-and-max_agents):
   - see [the example](../examples/small.toml), and README.md

   ```console real database
   $ mesostack restore
   ```
"""
KEYS = """# Keys

## [cluster]

| key | meaning |
| --- | --- |
| `max_agents` | most agents |

## [mesos.master] and `max_agents`
"""
MANUAL = {
    "README.md": "# Front\n",
    "CHANGELOG.md": "# Changes\n",
    "docs/README.md": INDEX,
    "docs/install.md": "# Install\n",
    "docs/restore.md": RESTORE,
    "docs/keys.md": KEYS,
    "examples/small.toml": "agents = 3\n",
}


class Build(unittest.TestCase):
    def setUp(self) -> None:
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.source = Path(folder.name, "repository")
        self.site = Path(folder.name, "site")

    def build(self, changed: dict[str, str]) -> subprocess.CompletedProcess[str]:
        for name, text in (MANUAL | changed).items():
            file = self.source / name
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_text(text, encoding="utf-8")
        return subprocess.run([BUILD, self.source, self.site], capture_output=True, text=True, check=False)

    def assert_refused(self, changed: dict[str, str], *messages: str) -> None:
        result = self.build(changed)
        self.assertEqual(result.returncode, 1, result.stderr)
        problems = result.stderr.splitlines()[:-1]
        self.assertEqual(len(problems), len(messages), result.stderr)
        for problem, message in zip(problems, messages, strict=True):
            self.assertIn(message, problem.replace(" WARNING:", ""))
        self.assertFalse(self.site.exists())

    def read(self, name: str) -> str:
        return (self.site / name).read_text(encoding="utf-8")

    def test_a_right_manual_becomes_a_site(self) -> None:
        result = self.build({})
        self.assertEqual(result.returncode, 0, result.stderr)
        page = self.read("docs/restore.html")

        with self.subTest("the navigation has each page once, in the groups of the index"):
            entries = re.findall(r'(?:class="caption-text"|class="toctree-l1[^>]*><a [^>]*)>([^<]*)', page)
            self.assertEqual(
                entries, ["About mesostack", "Install", "Data", "Restore", "Data: reference", "Keys", "More", "Changes"]
            )
        with self.subTest("anchors are those of GitHub"):
            self.assertIn('href="keys.html#mesosmaster-and-max_agents"', page)
            self.assertIn('id="mesosmaster-and-max_agents"', self.read("docs/keys.html"))
        with self.subTest("a list has its inner list and its block, and the text stays as it is"):
            self.assertRegex(page, r"(?s)<ol.*Use --disk.*<ul.*, and README\.md</p>.*highlight-console.*</ol>")
            self.assertNotIn("database", page)
        with self.subTest("a linked file is a page"):
            self.assertIn('href="../files/examples/small.toml.html"', page)
            self.assertIn(">agents<", self.read("files/examples/small.toml.html"))
        with self.subTest("the search leads to the row of a key"):
            self.assertIn('"row-cluster-max_agents","[cluster]: max_agents"', self.read("searchindex.js"))
            self.assertIn('id="row-cluster-max_agents"', self.read("docs/keys.html"))

    def test_each_broken_link_is_named_with_its_line(self) -> None:
        page = "# Install\n\nFirst,\n[a](gone.md).\n\n| a |\n| --- |\n| [b](keys.md#gone) |\n\n[c](#gone)\n\n[d](../gone.toml)\n"
        self.assert_refused(
            {"docs/install.md": page},
            "docs/install.md:4: the link to gone.md is broken, since docs/gone.md does not exist",
            "docs/install.md:8: the link to keys.md#gone is broken, since docs/keys.md has no such heading: use one of #keys,",
            "docs/install.md:10: the link to #gone is broken",
            "docs/install.md:12: the link to ../gone.toml is broken",
        )

    def test_a_page_outside_the_navigation_is_named(self) -> None:
        self.assert_refused(
            {"docs/guides/new.md": "# New\n", "docs/install.md": "# Install\n\n[New](guides/new.md)\n"},
            "docs/guides/new.md: the page is not in the navigation, since docs/README.md has no link to it",
        )

    def test_a_picture_has_to_be_in_the_repository(self) -> None:
        self.assert_refused(
            {"docs/install.md": "# Install\n\n![a](gone.svg)\n\n![b](https://example.org/b.svg)\n"},
            "docs/install.md:3: image file not readable: docs/gone.svg",
            "docs/install.md:5: https://example.org/b.svg would be loaded from a server",
        )

    def test_another_folder_is_not_replaced(self) -> None:
        self.site.mkdir()
        self.assertIn("which is no site", self.build({}).stderr)
        self.assertEqual(list(self.site.iterdir()), [])
