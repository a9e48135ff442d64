"""The rules that admit SSH from a sender who has read the machine's user-data. `admission.rs` explains them."""

import hashlib
from pathlib import Path

# The admitted senders change all the time, so they are not in the table whose listing is compared.
_TABLE = "inet mesostack-admission"


def user_data(instances_folder: Path) -> bytes | None:
    """Returns the machine's user-data, if it has a private key. Any other text could be guessed."""
    texts = (path.read_bytes() for path in instances_folder.glob("*/user-data.txt"))
    return next((text for text in texts if b'"ed25519_private":' in text), None)


def rules(text: bytes, period: int, mark: int) -> str:
    """Returns the input of `nft`. Senders stay admitted when the rules are loaded again, as in the set-up that they run."""
    tokens = (hashlib.sha256(b"%b\n%d" % (text.strip(), one)).hexdigest()[:32] for one in (period - 1, period, period + 1))
    admissions = (
        f"add rule {_TABLE} incoming udp dport 22 @th,64,128 0x{one} update @senders {{ ip saddr }} drop\n" for one in tokens
    )
    return f"""table {_TABLE} {{
    set senders {{ type ipv4_addr; flags dynamic,timeout; timeout 30m; size 64; }}
    chain incoming {{ type filter hook prerouting priority mangle - 1; policy accept; }}
}}
flush chain {_TABLE} incoming
{"".join(admissions)}add rule {_TABLE} incoming ip saddr @senders tcp dport 22 meta mark set {mark}
"""
