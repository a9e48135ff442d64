"""The command line: python3 -m acme SETTINGS"""

import json
import logging
import sys
from pathlib import Path

from .. import typed_json
from .keeper import Keeper
from .settings import Settings

logging.basicConfig(level=logging.INFO, format="%(message)s")
Keeper(typed_json.read(Settings, json.loads(Path(sys.argv[1]).read_text()))).run()
