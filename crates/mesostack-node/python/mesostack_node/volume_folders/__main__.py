"""The command line: python3 -m volume_folders SETTINGS. The standard input is a connection."""

import json
import os
import socket
import sys
from pathlib import Path

from .. import typed_json
from . import requests
from .settings import Settings

os.umask(0o077)
requests.answer(typed_json.read(Settings, json.loads(Path(sys.argv[1]).read_text())), socket.socket(fileno=sys.stdin.fileno()))
