"""The command line: python3 -m secret_files SETTINGS"""

import base64
import json
import os
import pwd
import sys
from pathlib import Path

from .. import typed_json
from .settings import Secrets, Settings


def write(path: Path, value: bytes, owner: int) -> None:
    # The folders belong to root, since a user must not replace anything in a folder to which root writes.
    for folder in (path.parent.parent, path.parent):
        folder.mkdir(0o711, exist_ok=True)
    new = path.with_name(".new")
    new.unlink(missing_ok=True)
    with os.fdopen(os.open(new, os.O_WRONLY | os.O_CREAT, 0o400), "wb") as file:
        file.write(value)
        file.flush()
        os.fchown(file.fileno(), owner, -1)
        os.fsync(file.fileno())
    new.replace(path)


os.umask(0)
settings = typed_json.read(Settings, json.loads(Path(sys.argv[1]).read_text()))
# mesostack.toml can have lost a user since a secret was set.
ids = {user.pw_name: user.pw_uid for user in pwd.getpwall()}
secrets = typed_json.read(Secrets, json.loads(Path(settings.secrets_file).read_text()))
for name, values in secrets.by_name.items():
    by_user = {user: value.base64 for value in values for user in value.users}
    for user in ids.keys() & by_user.keys():
        write(Path(settings.folder, user, name), base64.b64decode(by_user[user]), ids[user])
    for path in Path(settings.folder).glob(f"*/{name}"):
        if path.parent.name not in by_user:
            path.unlink()
write(Path(settings.change_file), str(secrets.changes).encode(), os.getuid())
