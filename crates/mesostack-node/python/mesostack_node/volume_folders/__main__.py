"""The command line: python3 -m volume_folders SETTINGS [clean-up]. Without that word, the standard input is a connection."""

import json
import os
import socket
import sys
from pathlib import Path

from .. import typed_json
from . import requests, saving
from .settings import Settings

os.umask(0o077)
settings = typed_json.read(Settings, json.loads(Path(sys.argv[1]).read_text()))
if sys.argv[2:] == ["clean-up"]:
    saving.clean_up(settings)
else:
    requests.answer(settings, socket.socket(fileno=sys.stdin.fileno()))
