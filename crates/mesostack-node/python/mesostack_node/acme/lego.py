"""The account's key, and an order with the ACME client lego."""

import base64
import hashlib
import json
import re
import shutil
import subprocess
import tempfile
from functools import cache
from pathlib import Path
from urllib.parse import urlsplit

from .. import certificates
from .settings import Settings

# An order has to end before another master may begin the next one.
_TIMEOUT = 90


class OrderError(Exception):
    """An order that has failed."""

    pass


def is_installed() -> bool:
    return shutil.which("lego") is not None


def new_account_key() -> bytes:
    return subprocess.check_output(["openssl", "ecparam", "-name", "prime256v1", "-genkey", "-noout"])


@cache
def thumbprint(key: bytes) -> str:
    """Returns the digest of the public key, as RFC 7638 defines it."""

    def encoded(data: bytes) -> str:
        return base64.urlsafe_b64encode(data).decode().rstrip("=")

    point = subprocess.check_output(["openssl", "pkey", "-pubout", "-outform", "DER"], input=key)[-64:]
    fields = {"crv": "P-256", "kty": "EC", "x": encoded(point[:32]), "y": encoded(point[32:])}
    return encoded(hashlib.sha256(json.dumps(fields, separators=(",", ":")).encode()).digest())


def order(settings: Settings, key: bytes, name: str) -> str:
    """Returns a new certificate with its chain and its key. lego's file for the challenge is not used."""
    with tempfile.TemporaryDirectory() as folder:
        server = urlsplit(settings.directory).netloc.replace(":", "_")
        key_file = Path(folder, "accounts", server, settings.mail, "keys", f"{settings.mail}.key")
        key_file.parent.mkdir(parents=True)
        key_file.write_bytes(key)
        options = {"server": settings.directory, "email": settings.mail, "domains": name, "path": folder, "http.webroot": folder}
        command = ["lego", *(f"--{option}={value}" for option, value in options.items()), "--accept-tos", "--http", "run"]
        try:
            # The stream to which lego logs depends on its version.
            ended = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=_TIMEOUT, check=False)
        except subprocess.TimeoutExpired:
            raise OrderError(f"the order has not ended within {_TIMEOUT} s") from None
        pem = "".join(path.read_text() for end in ("crt", "key") for path in Path(folder).glob(f"certificates/{name}.{end}"))
        if ended.returncode and re.search(rb"External Account Binding|externalAccountRequired", ended.stdout):
            raise OrderError(
                "the authority requires an external account binding, which mesostack does not support. "
                "Choose another authority, or put the certificates into `ingress.certificates`"
            )
        if ended.returncode or not certificates.parse(pem):
            lines = ended.stdout.decode(errors="replace").strip().splitlines() or ["lego has made no certificate"]
            raise OrderError(re.sub(r"^[0-9/]+ [0-9:]+ ", "", lines[-1])[:500])
        return pem
