"""A test runs each block of a page that claims so."""

import re
import unittest
from pathlib import Path

from blocks import read_blocks

ROOT = Path(__file__).resolve().parents[2]
MANUAL = sorted(ROOT.glob("docs/**/*.md"))
PAGES = [*MANUAL, *ROOT.glob("*.md"), ROOT / "bench/README.md"]
# Number of blocks of commands that no test runs. A new one needs a reason.
NOT_TESTED = 12
PROGRAMS = ("mesostack ", "cargo ", "apt ", "make ", "curl ", "export ", "tar ", "$ ")


def text_of(pattern: str) -> str:
    return "".join(file.read_text(encoding="utf-8") for file in ROOT.glob(pattern))


class Pages(unittest.TestCase):
    def assert_none(self, problems: list[str]) -> None:
        if problems:
            self.fail("\n".join(["", *problems]))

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
                    "machines": f'{page.parent.name}/{page.name}"' in on_machines and block.name in names_on_machines,
                    "real": page.parent.name == "guides" and (page.stem, block.name) in real,
                }
                if not is_right.get(block.test):
                    without_test.append(place)
                if block.test == "not-tested":
                    not_tested.append(place)
        self.assert_none(without_test)
        self.assertEqual(len(not_tested), NOT_TESTED, not_tested)
