"""The cluster's folder in the store, and the copy of its key for the operators."""

import hashlib
import hmac
import json
import subprocess
from pathlib import Path

from .. import typed_json, zookeeper
from ..restic import Access, Restic, Store, StoreError
from .report import Report
from .settings import Settings

_SCRIPT_SECONDS = 120


def read_store(settings: Settings) -> Store:
    return typed_json.read(Store, json.loads(Path(settings.changes.store_file).read_text()))


def own_access(settings: Settings) -> Access:
    login = zookeeper.read_login(settings.changes.zookeeper_login_file)
    if not login:
        raise StoreError("the cluster has no passwords yet: run `mesostack apply --secure`")
    key = hmac.new(login, b"repository", "sha256").hexdigest()
    return Access(read_store(settings), f"{settings.cluster}-{_digest(key)}", key)


def output_of(script: str) -> bytes:
    done = subprocess.run(["bash", "-c", script], stdin=subprocess.DEVNULL, capture_output=True, timeout=_SCRIPT_SECONDS)
    if done.returncode != 0:
        raise StoreError(f"a master cannot read its own data ({done.stderr.decode(errors='replace').strip()[-200:]})")
    return done.stdout


class Operators:
    """The keys with which operators can log in to this master."""

    def __init__(self, settings: Settings) -> None:
        lines = [line.split() for line in output_of(settings.operators_script).decode(errors="replace").splitlines()]
        keys = {" ".join(words[:2]) for words in lines if words[:1] in (["ssh-ed25519"], ["ssh-rsa"])}
        self._recipients = [f"--recipient={key}" for key in sorted(keys) if _can_encrypt_to(key)]
        if not self._recipients:
            raise StoreError("no operator has an SSH key of the type Ed25519 or RSA, so nobody could decrypt a copy")
        self.digest = _digest(" ".join(self._recipients))

    def encrypting(self, target: Path) -> list[str]:
        """Returns the command that writes its input to a file."""
        return ["age", *self._recipients, f"--output={target}"]


def share_key(settings: Settings, access: Access, known: Report, operators: Operators) -> None:
    """Stores the folder's key for the operators, unless the store has it for exactly these operators."""
    keys = Restic(Access(access.store, settings.keys_folder, settings.keys_password))
    if any(
        (one.tag("folder"), one.tag("operators")) == (access.folder, operators.digest) for one in keys.snapshots_after_creation()
    ):
        return
    own = Path(settings.archive_folder)
    subprocess.run(operators.encrypting(own / "key.age"), input=access.key.encode(), check=True, timeout=_SCRIPT_SECONDS)
    tags = {"cluster": settings.cluster, "folder": access.folder, "operators": operators.digest}
    tags |= {"follows": known.follows or "", "begins": "restore" if known.is_restored else ""}
    keys.back_up(own, ["key.age"], [f"{name}={value}" for name, value in tags.items() if value], "--force")


def _can_encrypt_to(key: str) -> bool:
    try:
        return (
            subprocess.run(["age", f"--recipient={key}"], input=b"", capture_output=True, timeout=_SCRIPT_SECONDS).returncode == 0
        )
    except FileNotFoundError:
        raise StoreError("the masters' image lacks age: run `mesostack image build` and `mesostack upgrade`") from None


def _digest(text: str) -> str:
    return hashlib.sha256(text.encode()).hexdigest()[:8]
