"""The code blocks of a page of the manual, and their commands. docs/contributing/manual.md describes the marks."""

import re
import textwrap
from dataclasses import dataclass, field

FENCED = re.compile(r"^( *)```(.*)\n((?:.*\n)*?)\1```$", re.MULTILINE)
HERE_DOCUMENT = re.compile(r"<<'?([A-Z]+)'?")
SHELL_LANGUAGES = ("sh", "console")


@dataclass(frozen=True)
class Block:
    """A code block, with the words of its fence."""

    line: int
    language: str
    # The test that runs the block. It is empty for a block that no test uses.
    test: str
    name: str
    text: str


@dataclass
class Command:
    """A command, and the lines that the page shows as its output."""

    text: str
    shown: list[str] = field(default_factory=list)

    def exit_code(self) -> int:
        found = re.search(r"# .*exits with (\d+)", self.text.splitlines()[-1])
        return int(found[1]) if found else 0

    def runs_until_interrupted(self) -> bool:
        return self.text.endswith("until Ctrl-C")

    def is_complete(self) -> bool:
        document = HERE_DOCUMENT.search(self.text)
        if document:
            return self.text.endswith(f"\n{document[1]}")
        if self.text.startswith("for "):
            return self.text.endswith("done")
        return not self.text.endswith(("\\", "&&", "|"))


def read_blocks(page: str) -> list[Block]:
    blocks = []
    for found in FENCED.finditer(page):
        fence: str = found[2]
        language, test, name, *_ = [*fence.split(), "", "", ""]
        if not test and language in SHELL_LANGUAGES:
            test = "simulator"
        line = page.count("\n", 0, found.start()) + 1
        blocks.append(Block(line=line, language=language, test=test, name=name, text=textwrap.dedent(found[3])))
    return blocks


def read_commands(text: str, prompt: str = "$ ") -> list[Command]:
    """Splits the text of a block. Lines without the prompt are output."""
    commands: list[Command] = []
    for line in text.splitlines():
        if commands and not commands[-1].is_complete():
            commands[-1].text += f"\n{line}"
        elif line and line.startswith(prompt):
            commands.append(Command(line.removeprefix(prompt)))
        elif commands:
            commands[-1].shown.append(line)
        else:
            raise ValueError(f"a console block begins with {line!r}: write `$ ` and a command there")
    return commands
