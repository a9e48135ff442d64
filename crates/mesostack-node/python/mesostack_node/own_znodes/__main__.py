"""The command line: python3 -m own_znodes SETTINGS PATH [--open]"""

import argparse
import json
import secrets
import sys
from pathlib import Path

from .. import typed_json, znodes, zookeeper
from . import access
from .settings import Settings

settings = typed_json.read(Settings, json.loads(Path(sys.argv[1]).read_text()))
parser = argparse.ArgumentParser(
    prog="mesostack-znode",
    description="Create a znode, and print a new login for it. The login replaces all access rights at and below the znode.",
)
parser.add_argument("path", help="the znode, such as /locks")
parser.add_argument("--open", action="store_true", help="let every task write there, for a program that cannot log in")
arguments = parser.parse_args(sys.argv[2:])
try:
    access.check_path(arguments.path)
except ValueError as error:
    parser.error(str(error))
own_login = zookeeper.read_login(settings.zookeeper_login_file)
if not own_login:
    sys.exit("ZooKeeper's password cannot be read. Use sudo; a cluster without `security.authentication` needs no login")
login = f"{arguments.path[1:]}:{secrets.token_hex(16)}"
try:
    with znodes.session(settings.masters, settings.zookeeper_port, own_login, 30) as session:
        access.give(session, arguments.path, znodes.EVERYONE if arguments.open else access.of_login(login))
except zookeeper.ERRORS as error:
    sys.exit(f"{arguments.path} could not be changed: {error}. Check `mesostack status`, and run the command again")
if not arguments.open:
    print(login)
