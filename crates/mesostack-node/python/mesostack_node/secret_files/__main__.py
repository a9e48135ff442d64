"""The command line: python3 -m secret_files SETTINGS"""

import base64
import json
import os
import pwd
import sys
from pathlib import Path

from .. import typed_json, user_files
from ..user_files import Secrets
from .settings import Settings

settings = typed_json.read(Settings, json.loads(Path(sys.argv[1]).read_text()))
folder = Path(settings.folder)
# mesostack.toml can have lost a user since a secret was set.
ids = {user.pw_name: user.pw_uid for user in pwd.getpwall()}
secrets = typed_json.read(Secrets, json.loads(Path(settings.secrets_file).read_text()))
with user_files.locked(folder):
    for name, values in secrets.by_name.items():
        by_user = {user: value.base64 for value in values for user in value.users}
        of_teams = {path.parent.name for path in Path(settings.team_folder).glob(f"*/{name}")}
        for user in (ids.keys() & by_user.keys()) - of_teams:
            user_files.write(folder / user / name, base64.b64decode(by_user[user]), ids[user])
        for path in folder.glob(f"*/{name}"):
            if path.parent.name not in by_user.keys() | of_teams:
                path.unlink()
user_files.write(Path(settings.change_file), str(secrets.changes).encode(), os.getuid())
