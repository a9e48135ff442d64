"""The certificates of the ingress, as OpenSSL reads them, and the results that the program `acme` gives the follower."""

import json
import re
import ssl
import subprocess
from contextlib import suppress
from dataclasses import dataclass, field
from functools import lru_cache
from pathlib import Path

from . import typed_json

# The folder with the certificates, and the file with an `AcmeState`, in the state directory of `acme`.
ACME_FOLDER, ACME_FILE = "certificates", "state.json"
_WARNING_SECONDS = 30 * 86_400


@dataclass(frozen=True)
class Certificate:
    # Host names, which can begin with `*.`.
    names: tuple[str, ...]
    # Unix times.
    begins: int
    ends: int

    def warns_from(self) -> int:
        return self.ends - min(_WARNING_SECONDS, (self.ends - self.begins) // 6)

    def covers(self, host: str) -> bool:
        return host in self.names or f"*.{host.partition('.')[2]}" in self.names


@dataclass(frozen=True)
class AcmeState:
    # Digest of the account's public key, with which each master answers the authority's challenges.
    thumbprint: str | None = None
    # The reason for each host name whose last order has failed.
    failures: dict[str, str] = field(default_factory=dict)


@lru_cache(maxsize=1024)
def parse(pem: str) -> Certificate | None:
    """Reads the first certificate of a text, if it has one."""
    command = ["openssl", "x509", "-noout", "-dates", "-ext", "subjectAltName"]
    text = subprocess.run(command, input=pem, capture_output=True, text=True, errors="replace", check=False).stdout
    times = list(map(ssl.cert_time_to_seconds, re.findall(r"^not\w+=(.*GMT)$", text, re.MULTILINE)))
    return Certificate(tuple(re.findall(r"dns:([a-z0-9.*_-]+)", text.lower())), times[0], times[1]) if times[1:] else None


def in_folder(folder: Path) -> dict[str, Certificate]:
    """Reads the certificates of a folder, by the names of their files without `.pem`."""
    found = {}
    for path in sorted(folder.glob("*.pem")):
        with suppress(OSError):
            if certificate := parse(path.read_text(errors="replace")):
                found[path.stem] = certificate
    return found


def acme_state(directory: str | None) -> AcmeState:
    with suppress(OSError, *typed_json.ERRORS):
        if directory:
            return typed_json.read(AcmeState, json.loads(Path(directory, ACME_FILE).read_text()))
    return AcmeState()
