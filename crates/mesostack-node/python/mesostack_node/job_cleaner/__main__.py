"""The command line: python3 -m job_cleaner SETTINGS [answer | restored]"""

import json
import os
import pwd
import socket
import sys
from pathlib import Path

from .. import typed_json
from . import rounds, server
from .settings import Settings

master = rounds.Master(typed_json.read(Settings, json.loads(Path(sys.argv[1]).read_text())))

match sys.argv[2:]:
    case ["answer"]:
        # The passwords are read, and a user's request needs no root.
        nobody = pwd.getpwnam("nobody")
        os.setgroups([])
        os.setgid(nobody.pw_gid)
        os.setuid(nobody.pw_uid)
        if started := server.answer(master, socket.socket(fileno=sys.stdin.fileno())):
            rounds.until_next_minute(master, started)
    case ["restored"]:
        rounds.revoke_restored(master)
    case _:
        rounds.until_next_minute(master, None)
