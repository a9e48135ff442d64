"""The command line: python3 -m scheduler SETTINGS [answer | ticket | restored]"""

import json
import os
import pwd
import socket
import sys
from pathlib import Path

from .. import typed_json
from . import rounds, server, ticket_server
from .settings import Settings

master = rounds.Master(typed_json.read(Settings, json.loads(Path(sys.argv[1]).read_text())))


def accepted_connection() -> socket.socket:
    """Returns systemd's connection, and gives up root: the passwords are read, and a request needs no root."""
    nobody = pwd.getpwnam("nobody")
    os.setgroups([])
    os.setgid(nobody.pw_gid)
    os.setuid(nobody.pw_uid)
    return socket.socket(fileno=sys.stdin.fileno())


match sys.argv[2:]:
    case ["answer"]:
        if started := server.answer(master, accepted_connection()):
            rounds.until_next_minute(master, started)
    case ["ticket"]:
        ticket_server.answer(master, accepted_connection())
    case ["restored"]:
        rounds.revoke_restored(master)
    case _:
        rounds.until_next_minute(master, None)
