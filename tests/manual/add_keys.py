#!/usr/bin/python3
"""Adds the keys on standard input to mesostack.toml, as the reader of a guide does. Needs Debian's python3-tomlkit."""

import sys
from pathlib import Path
from typing import Any

import tomlkit


def add(table: dict[str, Any], keys: dict[str, Any]) -> None:
    for key, value in keys.items():
        if isinstance(value, dict) and isinstance(table.get(key), dict):
            add(table[key], value)
        else:
            table[key] = value


if __name__ == "__main__":
    file = Path("mesostack.toml")
    document = tomlkit.parse(file.read_text())
    add(document, tomlkit.parse(sys.stdin.read()))
    file.write_text(tomlkit.dumps(document))
