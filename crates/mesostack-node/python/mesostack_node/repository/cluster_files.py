"""The cluster's own data in a run: an archive that only operators can decrypt, and the kept packages."""

import gzip
import io
import json
import subprocess
import tarfile
from dataclasses import asdict
from pathlib import Path

from ..restic import Restic, StoreError
from ..volume_changes.definitions import Json
from . import folder
from .report import FORMAT, Instance
from .settings import Settings

_ARCHIVE = "cluster.tar.gz.age"
# The end of a snapshot that ZooKeeper has completed.
_SEALED = b"\0\0\0\x01/"
_ENCRYPTING_SECONDS = 600


def save(settings: Settings, restic: Restic, operators: folder.Operators, run: Json, instances: list[Instance]) -> None:
    """`run` has the run's name, its time, and Marathon's answers."""
    own = Path(settings.archive_folder)
    head = {"format": FORMAT, "cluster": settings.cluster, "zone": settings.zone, "facts": settings.facts}
    texts = {"cluster.json": json.dumps(head | run | {"instances": list(map(asdict, instances))}, indent=1).encode()}
    texts |= {name: folder.output_of(script) for name, script in settings.secrets_scripts.items()}
    with subprocess.Popen(operators.encrypting(own / _ARCHIVE), stdin=subprocess.PIPE) as age:
        with (
            gzip.GzipFile("", "wb", 1, age.stdin) as packed,
            tarfile.open(None, "w|", packed, format=tarfile.USTAR_FORMAT) as archive,
        ):
            for name, text in texts.items():
                archive.addfile(_header(name, len(text)), io.BytesIO(text))
            _add_zookeeper(archive, Path(settings.zookeeper_folder))
        age.communicate(timeout=_ENCRYPTING_SECONDS)
    if age.returncode != 0:
        raise StoreError("age has not encrypted the cluster's data")
    packages = [settings.packages_folder] if Path(settings.packages_folder, "SHA256SUMS").exists() else []
    uses = [f"uses={one.copy.snapshot}" for one in instances if one.copy]
    restic.back_up(own, [_ARCHIVE, *packages], ["part=cluster", f"run={run['run']}", *uses])
    (own / _ARCHIVE).unlink()


def _add_zookeeper(archive: tarfile.TarFile, data: Path) -> None:
    """Adds the last complete snapshot, and the logs with all transactions after it. The logs are listed after it was read."""

    def numbered(kind: str) -> list[tuple[int, Path]]:
        return sorted((int(path.suffix[1:], 16), path) for path in data.glob(f"{kind}.[0-9a-f]*"))

    def add(path: Path) -> None:
        with path.open("rb") as file:
            archive.addfile(_header(f"zookeeper/{path.name}", path.stat().st_size), file)

    # ZooKeeper 3.4 begins without a snapshot.
    start, snapshot = max(((number, path) for number, path in numbered("snapshot") if _is_sealed(path)), default=(0, None))
    if snapshot:
        add(snapshot)
    logs = numbered("log")
    # The log before can go on after the snapshot.
    first = max((number for number, _ in logs if number <= start), default=0)
    for number, path in logs:
        if number >= first:
            add(path)


def _is_sealed(snapshot: Path) -> bool:
    with snapshot.open("rb") as file:
        file.seek(max(snapshot.stat().st_size - len(_SEALED), 0))
        return file.read() == _SEALED


def _header(name: str, size: int) -> tarfile.TarInfo:
    header = tarfile.TarInfo(name)
    header.size, header.mode = size, 0o600
    return header
