"""The comparison of the output that a page shows with the output of the command."""

import re

# The texts that differ from run to run, each with the word that replaces it on both sides. Counts have to be equal.
VARYING = [
    (r"\b[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}\b", "<id>"),
    (r"\b\d{4}-\d\d-\d\d([T ]\d\d:\d\d(:\d\d(\.\d+)?)?Z?)?", "<date>"),
    (r"\b\d{8}[-T]\d{4,6}Z?\b", "<date>"),
    # The ports of tasks and of SSH depend on the node. 0.0.0.0/0 and other ports have to be equal.
    (r"\b[1-9]\d*\.\d+\.\d+\.\d+(/\d+|:(3\d{4}|[12]2\d\d)\b)?", "<address>"),
    (r"\b(master|agent)-\d+(:\d+)?", r"\1-<number>"),
    (r"\b\d\d:\d\d(:\d\d)?\b", "<time>"),
    (r"\b[0-9a-f]{8,}\b", "<id>"),
    (r"\b\d+(\.\d+)? (ms|s|min|h|seconds?|minutes?)( \d+ (s|min))?\b", "<duration>"),
    (r"\b\d+(\.\d+)? (bytes|B|[kKMG]i?B)\b", "<size>"),
]


def normal_form(text: str) -> str:
    # Without a terminal, each line of progress begins with the time.
    text = re.sub(r"^\d\d:\d\d:\d\d ", "", text, flags=re.MULTILINE)
    # Errors are wrapped, and have a bar before each further line.
    text = re.sub(r"\n  │ ", " ", text)
    for pattern, word in VARYING:
        text = re.sub(pattern, word, text)
    return "\n".join(" ".join(line.split()) for line in text.splitlines())


def line_pattern(line: str) -> re.Pattern[str]:
    pattern = re.escape(line)
    # A space beside `…` is the end of a word.
    pattern = pattern.replace(r"\ …", r"(?!\w)…").replace(r"…\ ", r"…(?<!\w)")
    return re.compile(f"^{pattern.replace('…', '.*')}$", re.MULTILINE)


def missing_lines(shown: list[str], printed: str) -> list[str]:
    """Lists the shown lines that the command has not printed in this order. `…` stands for any text within a line."""
    printed = normal_form(printed)
    position = 0
    missing = []
    for line in normal_form("\n".join(shown)).splitlines():
        if line in ("", "…"):
            continue
        found = line_pattern(line).search(printed, position)
        if found:
            position = found.end()
        else:
            missing.append(line)
    return missing
