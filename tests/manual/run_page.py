"""Runs blocks of a page of the manual in the current folder, and fails if a command does not print what the page shows."""

import argparse
import re
import shlex
import signal
import subprocess
import sys
from dataclasses import replace
from pathlib import Path
from typing import IO

from blocks import Block, Command, read_blocks, read_commands
from comparison import missing_lines

HERE = Path(__file__).resolve().parent
BLOCK_TIMEOUT = "45m"
# The line's end that the shell prints after each command that has had its expected exit code.
END_OF_COMMAND = "\x1e\n"


class BlockError(Exception):
    """A block that has failed, so that later blocks cannot run."""


def shell_script(commands: list[Command]) -> str:
    lines = [f". {shlex.quote(str(HERE / 'confirming.sh'))}"]
    for command in commands:
        # `set -e` overlooks a failure on the left of `&&`, so each exit code is compared.
        option = "+e" if command.exit_code() else "-e"
        lines += [f"set {option}", command.text, f"[ $? = {command.exit_code()} ] || exit", f"printf '{END_OF_COMMAND}'"]
    return "\n".join(lines)


def read_output(command: Command, output: IO[str]) -> str:
    """Shows and returns what the shell's next command prints."""
    title = command.text.splitlines()[0]
    print(f"$ {title}", flush=True)
    printed = ""
    for line in output:
        text = line.removesuffix(END_OF_COMMAND)
        print(text, end="", flush=True)
        printed += text
        if line.endswith(END_OF_COMMAND):
            return printed
        if command.runs_until_interrupted() and not missing_lines(command.shown, printed):
            return printed
    raise BlockError(f"`{title}` has not exited with {command.exit_code()}")


def run_commands(commands: list[Command]) -> list[str]:
    """Runs the commands in one shell, and lists the shown lines that they have not printed."""
    if any(command.runs_until_interrupted() for command in commands[:-1]):
        raise BlockError("a command that runs until Ctrl-C has to be the last of its block")
    # `timeout` also passes a signal on to all processes of the shell.
    arguments = ["timeout", "--kill-after=2m", BLOCK_TIMEOUT, "bash", "-o", "pipefail", "-uc", shell_script(commands)]
    shell = subprocess.Popen(
        arguments, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, encoding="utf-8", errors="replace"
    )
    assert shell.stdout
    missing = []
    try:
        for command in commands:
            missing += missing_lines(command.shown, read_output(command, shell.stdout))
    finally:
        shell.send_signal(signal.SIGINT)
        shell.wait()
    return missing


def run_block(block: Block) -> list[str]:
    """Does what a reader does with the block, and lists the shown lines that were not printed."""
    if block.language == "console":
        return run_commands(read_commands(block.text))
    if block.language == "sh":
        return run_commands(read_commands(block.text, prompt=""))
    if file := re.match(r"(?:#!.*\n)?# ([\w.-]+\.\w+)\n", block.text):
        Path(file[1]).write_text(block.text, encoding="utf-8")
    elif block.language == "toml":
        subprocess.run([HERE / "add_keys.py"], input=block.text, encoding="utf-8", check=True, timeout=60)
    else:
        raise BlockError("the block has no file: begin it with a comment such as `# web.yaml`")
    return []


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("page", type=Path)
    parser.add_argument("test", choices=["simulator", "machines", "real"], help="the mark of the blocks")
    parser.add_argument("name", nargs="?", help="the name of the blocks; by default, all blocks with the mark run")
    parser.add_argument("--replace", nargs=2, action="append", default=[], metavar=("EXAMPLE", "VALUE"))
    return parser.parse_args()


def main() -> int:
    options = parse_options()
    # The shell is ended after SIGTERM too.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    blocks = read_blocks(options.page.read_text(encoding="utf-8"))
    blocks = [block for block in blocks if block.test == options.test and options.name in (None, block.name)]
    problems = [] if blocks else [f"{options.page}: no block has the mark and the name"]
    for block in blocks:
        place = f"{options.page.name}:{block.line}"
        text = block.text
        for example, value in options.replace:
            text = text.replace(example, value)
        try:
            problems += [f"{place}: shown, but not printed: {line}" for line in run_block(replace(block, text=text))]
        except BlockError as error:
            problems.append(f"{place}: {error}")
            break
    for problem in problems:
        print(problem, file=sys.stderr)
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
