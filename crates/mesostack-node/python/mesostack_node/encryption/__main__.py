"""The command line: `encryption serve|unreachable|audit|remove`, in the folder with `settings.json`."""

import hashlib
import json
import logging
import socket
import sys
import threading
import time
from pathlib import Path

from .. import systemd, typed_json
from . import exchange, network, wanted
from .peers import Store
from .wanted import Settings

FOLDER = Path.cwd()


def accept_connections(server: socket.socket, store: Store) -> None:
    while True:
        try:
            threading.Thread(target=exchange.send_list, args=(server.accept()[0], store), daemon=True).start()
        except OSError:
            time.sleep(0.1)


def serve(settings: Settings, store: Store) -> None:
    """Applies each new list, and repairs what others have changed. A failure ends the service, which systemd starts again."""
    applied = store.refresh()
    network.apply(settings, applied.others(settings.address), FOLDER)
    own = settings.address, settings.port
    datagrams = socket.socket(type=socket.SOCK_DGRAM)
    datagrams.bind(own)
    threads = [
        threading.Thread(target=exchange.answer_datagrams, args=(datagrams, store), daemon=True),
        threading.Thread(target=accept_connections, args=(socket.create_server(own, backlog=1024), store), daemon=True),
        threading.Thread(target=exchange.follow, args=(store, *own), daemon=True),
    ]
    for thread in threads:
        thread.start()
    next_check = 0.0
    while all(thread.is_alive() for thread in threads):
        systemd.notify()
        time.sleep(0.25)
        newest = store.refresh()
        reason = None if newest is applied else f"the list of peers {newest.serial} has {len(newest.peers)} nodes"
        is_lost = not (network.DEVICES / wanted.device(settings.generation)).exists()
        if not reason and (is_lost or time.monotonic() > next_check):
            reason = next(network.differences(settings, newest.others(settings.address)), None)
            next_check = time.monotonic() + 3 + len(newest.peers) / 50
        if reason:
            logging.info(reason)
            peers, applied = newest.others(settings.address), newest
            if network.apply(settings, peers, FOLDER):
                # The peers would use their sessions with the lost device for 15 s more.
                exchange.ask(peers, settings.port)
            store.remove_older()
    sys.exit("a thread has ended")


def audit(settings: Settings, store: Store) -> str:
    """Returns two facts: `ok` or the first thing that is wrong, and the digest of the list of peers."""
    found = store.refresh()
    peers = found.others(settings.address)
    problems = list(network.differences(settings, peers))
    if not settings.is_required:
        problems.append("the node accepts unencrypted packets")
    if any(path.stat().st_mode & 0o077 for path in (FOLDER / "keys").iterdir()):
        problems.append("other users than root may read its private key")
    digest = hashlib.sha256(found.text.partition("\n")[2].encode()).hexdigest()
    return f"encryption {problems[0] if problems else 'ok'}\npeers {digest}"


def main() -> None:
    logging.basicConfig(level=logging.INFO, format="%(message)s")
    settings, store = typed_json.read(Settings, json.loads(Path("settings.json").read_text())), Store(FOLDER / "peers")
    match sys.argv[1]:
        case "serve":
            serve(settings, store)
        case "unreachable":
            tried = exchange.peers_to_try(store.refresh(), settings.address)
            answers = exchange.ask(tried, settings.port)
            print(*(peer.name for peer in tried if peer.address not in answers))
        case "audit":
            print(audit(settings, store))
        case "remove":
            network.remove()


try:
    main()
except network.FAILURES as error:
    sys.exit(str(error))
