"""The metrics of the routines' last times. `routines.rs` and the program `repository` write these times to ZooKeeper."""

from .. import znodes
from ..zookeeper import Session

_ROUTINES = ("backup", "watcher", "repository")


def metrics(session: Session) -> dict[str, int]:
    """Returns the Unix time of each routine, which is 0 if none is recorded."""
    return {f"last_{routine}_timestamp_seconds": _last_time(session, routine) for routine in _ROUTINES}


def _last_time(session: Session, routine: str) -> int:
    data, _ = znodes.read(session, f"/marathon/mesostack-last-{routine}") or (b"", 0)
    return int(data) if data.isdigit() else 0
