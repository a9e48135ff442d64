#!/usr/bin/env python3
"""Runs shell commands, and prints an SVG picture of a terminal with the commands and their whole output.

The part `picture` of tests/real makes the README's picture with this script.
"""

import subprocess
import sys
from xml.sax.saxutils import escape

# Sizes in pixels.
FONT, LETTER, LINE, MARGIN = 13, 7.9, 17, 14
COMMAND_SECONDS = 900


def transcript(command: str) -> list[tuple[str, str]]:
    """Runs a command, and returns its lines with their colours. Ends the script if the command fails."""
    ended = subprocess.run(
        ["bash", "-o", "pipefail", "-c", command],
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        timeout=COMMAND_SECONDS,
        check=False,
    )
    if ended.returncode != 0:
        sys.exit(f"no picture was made, since `{command}` has failed:\n{ended.stdout}")
    return [(f"$ {command}", "#7ee787"), *((line, "#e6edf3") for line in ended.stdout.splitlines())]


def picture(lines: list[tuple[str, str]]) -> str:
    width = round(max(len(text) for text, _ in lines) * LETTER) + 2 * MARGIN
    height = len(lines) * LINE + 2 * MARGIN
    rows = "".join(
        f'<text x="{MARGIN}" y="{MARGIN + FONT + at * LINE}" fill="{colour}" xml:space="preserve">{escape(text)}</text>\n'
        for at, (text, colour) in enumerate(lines)
    )
    return (
        f'<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="{height}" viewBox="0 0 {width} {height}" '
        f'font-family="monospace" font-size="{FONT}">\n<rect width="100%" height="100%" rx="6" fill="#161b22"/>\n{rows}</svg>'
    )


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit("usage: terminal_picture.py COMMAND… >FILE.svg")
    print(picture([line for command in sys.argv[1:] for line in transcript(command)]))
