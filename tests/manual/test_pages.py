"""The links of all pages have their targets, and a test runs each block that claims so."""

import re
import unittest
from pathlib import Path

from blocks import FENCED, read_blocks

ROOT = Path(__file__).resolve().parents[2]
MANUAL = sorted(ROOT.glob("docs/**/*.md"))
PAGES = [*MANUAL, *ROOT.glob("*.md"), ROOT / "bench/README.md"]
# Number of blocks of commands that no test runs. A new one needs a reason.
NOT_TESTED = 12
PROGRAMS = ("mesostack ", "cargo ", "apt ", "make ", "curl ", "export ", "tar ", "$ ")


def prose(page: Path) -> str:
    return FENCED.sub("", page.read_text(encoding="utf-8"))


def anchors(page: Path) -> set[str]:
    headings = re.findall(r"^#+ (.*)", prose(page), re.MULTILINE)
    named = re.findall(r'<a (?:id|name)="(.*?)"', prose(page))
    return {re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in headings} | set(named)


def links(page: Path) -> list[tuple[Path, str]]:
    """Lists the files and anchors to which the page links."""
    found = re.findall(r"\]\(([^)#:\s]*)(?:#([^)\s]*))?\)", prose(page))
    return [((page.parent / file).resolve() if file else page, anchor) for file, anchor in found]


def text_of(pattern: str) -> str:
    return "".join(file.read_text(encoding="utf-8") for file in ROOT.glob(pattern))


class Pages(unittest.TestCase):
    def assert_none(self, problems: list[str]) -> None:
        if problems:
            self.fail("\n".join(["", *problems]))

    def test_each_link_has_its_target(self) -> None:
        broken = []
        for page in PAGES:
            for file, anchor in links(page):
                if not file.exists() or (anchor and anchor not in anchors(file)):
                    broken.append(f"{page.relative_to(ROOT)}: {file.name}#{anchor}")
        self.assert_none(broken)

    def test_the_index_has_each_page(self) -> None:
        index = ROOT / "docs/README.md"
        listed = {index} | {file for file, _ in links(index)}
        self.assert_none([str(page.relative_to(ROOT)) for page in MANUAL if page not in listed])

    def test_each_block_of_commands_runs_or_says_that_it_does_not(self) -> None:
        real = set(re.findall(r"\bguide ([\w-]+) ([\w-]+)", text_of("tests/real/*/*.sh")))
        on_machines = text_of("crates/mesostack/tests/end_to_end/*.rs")
        without_test = []
        not_tested = []
        for page in PAGES:
            names_on_machines = ["image", "cluster", "use"] if page.stem == "first-cluster" else [""]
            for block in read_blocks(page.read_text(encoding="utf-8")):
                place = f"{page.relative_to(ROOT)}:{block.line}"
                is_right = {
                    "": not block.text.startswith(PROGRAMS),
                    "not-tested": True,
                    "simulator": page in MANUAL,
                    "machines": f'/{page.name}"' in on_machines and block.name in names_on_machines,
                    "real": (page.stem, block.name) in real,
                }
                if not is_right.get(block.test):
                    without_test.append(place)
                if block.test == "not-tested":
                    not_tested.append(place)
        self.assert_none(without_test)
        self.assertEqual(len(not_tested), NOT_TESTED, not_tested)
