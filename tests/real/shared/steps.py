"""The steps of the parts that run on a node: steps.py ZOOKEEPER_ADDRESS STEP [ARGUMENT…]"""

import json
import os
import re
import secrets
import struct
import subprocess
import sys
import time
from base64 import b64encode
from collections import Counter
from collections.abc import Iterable, Iterator
from contextlib import suppress
from itertools import islice
from pathlib import Path

from mesostack_node import tickets, znodes, zookeeper
from mesostack_node.upkeep import renewal
from mesostack_node.upkeep.old_versions import ROOT_GROUP
from mesostack_node.zookeeper import Session, buffer

STATE = "/marathon/state"
GET_ACL = 6
NO_RIGHT = -102
STARTED = time.time()


def data_of(session: Session, path: str) -> bytes:
    found = znodes.read(session, path)
    assert found, path
    return found[0]


def below(session: Session, path: str, depth: int) -> list[str]:
    if depth == 0:
        return [path]
    return [node for name in znodes.children(session, path) for node in below(session, f"{path}/{name}", depth - 1)]


def create_all(session: Session, nodes: Iterable[tuple[str, bytes]]) -> None:
    """Creates nodes with the access rights of Marathon's nodes."""
    rights = session.ask(GET_ACL, buffer(ROOT_GROUP.encode())).body[:-68]
    requests = (buffer(path.encode()) + buffer(data) + rights + struct.pack(">i", 0) for path, data in nodes)
    while batch := list(islice(requests, 500)):
        errors = {reply.error for reply in session.ask_all(zookeeper.CREATE, batch)}
        assert errors == {0}, errors


def earlier_version(seconds: int) -> str:
    return time.strftime(f"%Y-%m-%dT%H:%M:%S.{secrets.randbelow(1000):03}Z", time.gmtime(STARTED - 86_400 - seconds))


def add_versions(session: Session, count: int) -> None:
    """Copies the present root group."""
    data = data_of(session, ROOT_GROUP)
    create_all(session, ((f"{ROOT_GROUP}/{earlier_version(30 * number)}", data) for number in range(count)))


def add_runs(session: Session, count: int) -> None:
    """Copies what a real run has left: two versions of the root group, its definition, and its ticket."""
    real = next(path for path in below(session, f"{STATE}/apps", 3) if "-run-" in path)
    definition = data_of(session, real)
    bucket, _, name = real.rpartition("/")[0].rpartition("/")

    def nodes() -> Iterator[tuple[str, bytes]]:
        for number in range(count):
            parent = f"{bucket}/{name[:-8]}{number:08x}"
            yield parent, b""
            yield f"{parent}/{earlier_version(60 * number)}", definition
            yield f"{tickets.ROOT}/{int(time.time()) - 60 * number}-{secrets.token_hex(16)}", b"copy"

    create_all(session, nodes())
    add_versions(session, 2 * count)


def add_sandboxes(count: int) -> None:
    """Copies the sandbox and the agent's records of an ended run."""
    work = Path("/var/lib/mesos/agent")
    ended = next(work.glob("meta/slaves/*-S*/frameworks/*/executors/*-run-*/runs/latest/executor.sentinel")).parents[2]
    origin, _, rest = ended.name.partition("-run-")
    for real in (ended, work / ended.relative_to(work / "meta")):
        for number in range(count):
            subprocess.run(["cp", "-a", real, real.with_name(f"{origin}-run-{number:08x}{rest[8:]}")], check=True)


def record(session: Session) -> None:
    """Prints marathon-nodes.json of the nodes' tests. A removed definition has no data."""
    paths = [ROOT_GROUP, *below(session, f"{STATE}/instance", 2), *below(session, f"{STATE}/deployment", 2)]
    definitions = [path for category in ("apps", "pods") for path in below(session, f"{STATE}/{category}", 3)]
    parents = {path.rpartition("/")[0] for path in definitions}
    names = sorted(path.rpartition("/")[2] for path in parents if data_of(session, path))
    recorded = {
        "names": names,
        "definitions": sorted(path.removeprefix(f"{STATE}/") for path in definitions if path.split("/")[-2] in names),
        "nodes": {path.removeprefix(f"{STATE}/"): b64encode(data_of(session, path)).decode() for path in paths},
    }
    print(json.dumps(recorded, indent=1))


def shorten_certificates(days: int) -> None:
    """Lets the certificates of the gateway and the ingress end soon."""
    settings = json.loads(Path("/etc/mesostack/upkeep/settings.json").read_text())["renewal"]
    stored = json.loads(Path(settings["secrets_file"]).read_text())["authority"]
    authority = renewal._Authority(stored["certificate"], stored["private_key"])
    for path in map(Path, (settings["gateway"]["certificate_file"], settings["ingress_certificate_file"])):
        old = path.read_text()
        new = renewal._signed_again(old, authority, time.time() - 86_400, time.time() + days * 86_400)
        renewal._replace(path, old.replace(re.findall(renewal._CERTIFICATE, old)[0], new))
    subprocess.run(["systemctl", "reload", settings["gateway"]["unit"]], check=True)


def try_without_login(servers: list[str], stop_file: Path) -> None:
    """Lists Marathon's data at each server until the file exists. Prints the numbers of answered and of refused requests."""
    errors: Counter[int] = Counter()
    while not stop_file.exists():
        for server in servers:
            with suppress(*zookeeper.ERRORS), znodes.session([server], 2181, b"", 10) as session:
                errors[session.ask(zookeeper.GET_CHILDREN, buffer(STATE.encode()) + b"\0").error] += 1
        time.sleep(0.2)
    print(errors[0], errors[NO_RIGHT])


def in_zookeeper(session: Session, step: list[str]) -> None:
    match step:
        case ["count"]:
            print(znodes.stats(session, [ROOT_GROUP])[0].children)
        case ["add-versions", count]:
            add_versions(session, int(count))
        case ["add-runs", count]:
            add_runs(session, int(count))
        case ["record"]:
            record(session)
        case ["create", path]:
            znodes.create(session, path, b"", znodes.EVERYONE)
        case _:
            sys.exit(f"there is no step {step}")


def main() -> None:
    match sys.argv[2:]:
        case ["add-sandboxes", count]:
            add_sandboxes(int(count))
        case ["shorten-certificates", days]:
            shorten_certificates(int(days))
        case ["try-without-login", stop_file, *servers]:
            try_without_login(servers, Path(stop_file))
        case step:
            # Only root on a master can read the file.
            login = os.environ.get("LOGIN", "").encode() or zookeeper.read_login("/etc/mesostack/mesos-zookeeper")
            with znodes.session([sys.argv[1]], 2181, login, 40) as session:
                session.connection.settimeout(120)
                in_zookeeper(session, step)


main()
