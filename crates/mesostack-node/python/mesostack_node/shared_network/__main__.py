"""The command line: `shared_network SETTINGS`."""

import json
import logging
import subprocess
import sys
import time
from pathlib import Path

from .. import files, systemd, typed_json
from ..encryption.peers import Store
from . import admission, machines
from .settings import Settings

# The device with the node's address. It is a bridge without ports, since every node's kernel has that type.
DEVICE = "mesostack-own"
DEVICES = Path("/sys/class/net")
# Seconds between two looks for a new list, and between two checks of the table and the device.
LIST_INTERVAL = 0.1
CHECK_INTERVAL = 3


def run(command: str, text: str = "", *, check: bool = True) -> str:
    """Runs a command with this input. No word of the command has a space."""
    timeout = 100 if systemd.is_overloaded() else 10
    done = subprocess.run(command.split(), input=text, capture_output=True, text=True, timeout=timeout)
    if check and done.returncode:
        raise OSError(f"`{command}` failed: {done.stderr.strip()}")
    return done.stdout


def provide_address(address: str) -> None:
    """Gives the node its address. The device gets the MTU of the machine's network, from which WireGuard takes its own MTU."""
    if address in run(f"ip -4 address show up dev {DEVICE}", check=False).replace("/", " ").split():
        return
    routes = json.loads(run("ip -json -4 route show default"))
    if not routes:
        raise OSError("the machine has no default route yet")
    mtu = (DEVICES / routes[0]["dev"] / "mtu").read_text().strip()
    creation = "" if (DEVICES / DEVICE).exists() else f"link add {DEVICE} type bridge\n"
    run("ip -batch -", f"{creation}address replace {address}/32 dev {DEVICE}\nlink set {DEVICE} up mtu {mtu}\n")


def provide_admission(settings: Settings, period: int) -> None:
    """Loads the rules for an operator whose address has changed. The node works without them."""
    try:
        if text := admission.user_data(Path(settings.instances_folder)):
            run("nft -f /dev/stdin", admission.rules(text, period, settings.admission_mark))
    except OSError as error:
        logging.warning("the API keys are no way back to this node: %s", str(error).partition("\n")[0])


def serve(settings: Settings) -> None:
    """Loads the rules with the machines of each new list, and again if others have changed the table."""
    store = Store(Path(settings.peers_folder))
    listing = f"nft list table {settings.table}"
    applied, loaded, next_check = None, "", 0.0
    admitted_period = None
    while True:
        newest = store.refresh()
        is_due = time.monotonic() > next_check
        if newest is not applied or (is_due and run(listing, check=False) != loaded):
            found = machines.of_nodes(newest)
            run("nft -f /dev/stdin", Path(settings.rules_file).read_text() + machines.elements(settings.table, found))
            # Whoever has removed that table can have removed the other one too.
            admitted_period = None
            applied, loaded = newest, run(listing)
            files.write(Path(settings.loaded_file), loaded)
            logging.info("the rules are loaded, with %d machines from the list of peers %d", len(found), newest.serial)
        period = int(time.time()) // settings.token_seconds
        if period != admitted_period:
            provide_admission(settings, period)
            admitted_period = period
        if is_due:
            provide_address(settings.address)
            systemd.notify()
            next_check = time.monotonic() + CHECK_INTERVAL + len(newest.peers) / 50
        time.sleep(LIST_INTERVAL)


logging.basicConfig(level=logging.INFO, format="%(message)s")
try:
    serve(typed_json.read(Settings, json.loads(Path(sys.argv[1]).read_text())))
except (OSError, subprocess.SubprocessError) as error:
    sys.exit(str(error))
