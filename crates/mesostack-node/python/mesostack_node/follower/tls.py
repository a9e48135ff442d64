"""The certificates that HAProxy serves: their folders, their ends, and the answer to an ACME authority's challenge."""

from contextlib import suppress
from pathlib import Path

from .. import certificates
from .settings import Settings
from .workloads import Json

# The answer to a challenge is its token and the account's thumbprint (RFC 8555, section 8.3).
_CHALLENGE = (
    '    http-request return status 200 content-type text/plain lf-string "%[path,field(-1,/)].{}"'
    " if {{ path -m reg '^/[.]well-known/acme-challenge/[A-Za-z0-9_-]+$' }}\n"
)


def folders(settings: Settings) -> list[Path]:
    if not settings.certificates:
        return []
    ordered = [Path(settings.acme_directory, certificates.ACME_FOLDER)] if settings.acme_directory else []
    return [Path(settings.certificates), *filter(Path.exists, ordered)]


def changed_at(settings: Settings) -> list[int] | None:
    """Returns the times of the last changes. Returns None while a set-up replaces the folder of the delivered certificates."""
    states = [Path(settings.acme_directory, certificates.ACME_FILE)] if settings.acme_directory else []
    with suppress(FileNotFoundError):
        return [path.stat().st_mtime_ns for path in (*folders(settings), *filter(Path.exists, states))]
    return None


def awaits_acme(settings: Settings) -> bool:
    """Returns true on a new master that has not read the other masters' certificates yet."""
    return bool(settings.acme_directory) and not certificates.acme_state(settings.acme_directory).thumbprint


def challenge_rule(settings: Settings) -> str:
    thumbprint = certificates.acme_state(settings.acme_directory).thumbprint
    return _CHALLENGE.format(thumbprint) if thumbprint else ""


def document(settings: Settings) -> Json:
    """Returns the part of the report about certificates."""
    found = [(file, one) for folder in folders(settings) for file, one in certificates.in_folder(folder).items()]
    return {
        "certificates": [
            {"file": file, "name": next(iter(one.names), ""), "ends": one.ends, "warns_from": one.warns_from()}
            for file, one in found
        ],
        "failed_orders": certificates.acme_state(settings.acme_directory).failures,
    }
