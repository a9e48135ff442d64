"""The command line."""

import argparse
import json
import logging
import sys
from pathlib import Path

from . import check, drain
from .follow import Follower
from .settings import Settings


def main() -> None:
    parser = argparse.ArgumentParser(prog="follower")
    parser.add_argument("settings", type=Path)
    commands = parser.add_subparsers(dest="command", required=True)
    commands.add_parser("follow", help="keeps routes and names up to date")
    commands.add_parser("check", help="reads a JSON list of definitions, and prints the remarks about their labels by id")
    draining = commands.add_parser("drain", help="takes tasks out, and waits until their connections have ended")
    draining.add_argument("seconds", type=float, help="longest wait")
    draining.add_argument("task_ids", nargs="+", help="ids of tasks, or of pods' instances")
    arguments = parser.parse_args()
    settings = Settings.read(arguments.settings)
    logging.basicConfig(level=logging.INFO, format="%(message)s")
    if arguments.command == "follow":
        Follower(settings).run()
    elif arguments.command == "check":
        print(json.dumps({definition["id"]: check.remarks(definition, settings) for definition in json.load(sys.stdin)}))
    elif not drain.run(settings, arguments.task_ids, arguments.seconds):
        sys.exit(f"connections to the tasks have not ended within {arguments.seconds:g} s")


main()
