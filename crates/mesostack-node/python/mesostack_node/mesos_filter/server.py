"""The connections: each one of a task gets its own connection to Mesos, and both end together."""

import asyncio
import socket
import subprocess
from asyncio import IncompleteReadError, LimitOverrunError, StreamReader, StreamWriter
from collections import Counter
from contextlib import closing, suppress
from functools import cache, partial

from .. import systemd
from . import executors, requests, rules, senders
from .rules import Peer
from .senders import Sender
from .settings import Settings

# The limit keeps one user from taking all files of the process. An executor has one or two connections.
_MAX_CONNECTIONS_OF_SENDER = 4096
_CONNECT_SECONDS = 30
_REFUSAL_SECONDS = 0.5
_BACKLOG = 4096
# Linux forgets the redirection of a connection without packets, by default after five days. An executor can be silent for longer.
_KEEPALIVE_SECONDS = 60


async def serve(settings: Settings) -> None:
    open_by = Counter[Sender]()
    # The event loop does not keep a task alive whose sender has closed its connection.
    running = set[asyncio.Task[None]]()

    def accept(reader: StreamReader, writer: StreamWriter) -> None:
        task = asyncio.create_task(_accept(settings, open_by, reader, writer))
        running.add(task)
        task.add_done_callback(running.discard)

    server = await asyncio.start_server(accept, "0.0.0.0", settings.port, backlog=_BACKLOG)
    systemd.notify()
    await server.serve_forever()


async def _accept(settings: Settings, open_by: Counter[Sender], reader: StreamReader, writer: StreamWriter) -> None:
    with closing(writer), suppress(OSError, asyncio.TimeoutError):
        own, other = writer.get_extra_info("sockname"), writer.get_extra_info("peername")
        connection = writer.get_extra_info("socket")
        connection.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
        for pause in (socket.TCP_KEEPIDLE, socket.TCP_KEEPINTVL):
            connection.setsockopt(socket.IPPROTO_TCP, pause, _KEEPALIVE_SECONDS)
        target = senders.target_of(connection)
        if target == own or other is None:
            return
        sender = senders.sender_of(own, other)
        if open_by[sender] >= _MAX_CONNECTIONS_OF_SENDER:
            print(f"refused a connection of {sender}, which has {open_by[sender]} already", flush=True)
            return
        open_by[sender] += 1
        try:
            await relay(reader, writer, target, peer_of(sender, target, settings))
        except ConnectionRefusedError:
            # A pod's executor takes this connection for a success, and would make the next one without a pause.
            await asyncio.sleep(_REFUSAL_SECONDS)
        finally:
            open_by[sender] -= 1


def peer_of(sender: Sender, target: tuple[str, int], settings: Settings) -> Peer:
    """Returns the answers of this agent for one connection."""
    is_to_agent = target == (settings.address, settings.agent_port)
    # A scheduler's mapped port lasts as long as its container, and so longer than its connection.
    mapped_ports = cache(senders.mapped_ports)
    last_own: tuple[str, int] | None = None

    def has_port(address: str, port: int) -> bool:
        nonlocal last_own
        if not is_to_agent and port in mapped_ports():
            return mapped_ports()[port] == sender
        # A task can listen at the agent's port while the agent restarts.
        if port == settings.agent_port:
            return False
        listeners = senders.listeners(address, port)
        if listeners == {sender}:
            last_own = (address, port)
        # A process can have ended before its last message is read.
        return listeners <= {sender} and last_own == (address, port)

    is_true = partial(executors.is_true, sender=sender, settings=settings)
    return Peer(sender, is_to_agent, settings.address, has_port, is_true)


async def relay(reader: StreamReader, writer: StreamWriter, target: tuple[str, int], peer: Peer) -> None:
    """Passes requests and replies until Mesos closes its connection, or until a request is refused."""
    replies, to_mesos = await asyncio.wait_for(asyncio.open_connection(*target), _CONNECT_SECONDS)
    passing = asyncio.create_task(_pass_requests(reader, writer, to_mesos, peer))
    try:
        while reply := await replies.read(1 << 16):
            # The sender of a single message does not wait for the reply, and its next messages may still be unread.
            if not writer.is_closing():
                writer.write(reply)
                with suppress(ConnectionError):
                    await writer.drain()
    finally:
        passing.cancel()
        to_mesos.close()


async def _pass_requests(reader: StreamReader, writer: StreamWriter, to_mesos: StreamWriter, peer: Peer) -> None:
    """Ends with the end of the requests to Mesos, upon which Mesos closes the connection."""
    path = ""
    try:
        while head := await requests.next_head(reader):
            path = head.path
            if await asyncio.to_thread(rules.reads_body, head, peer):
                body = await requests.whole_body(head, reader)
                await asyncio.to_thread(rules.check_body, head, body, peer)
                to_mesos.write(head.encoded(len(body)) + body)
            else:
                await requests.pass_on(head, reader, to_mesos)
            await to_mesos.drain()
            path = ""
    except (ValueError, LimitOverrunError, subprocess.SubprocessError) as reason:
        text = f"refused the request {path[:200]} of {peer.sender}: {reason}"
        print(text, flush=True)
        body = f"mesostack's service mesos-filter {text}\n".encode()
        writer.write(b"HTTP/1.1 403 Forbidden\r\nConnection: close\r\nContent-Length: %d\r\n\r\n%b" % (len(body), body))
        writer.close()
    except (OSError, IncompleteReadError):
        pass
    finally:
        with suppress(OSError):
            to_mesos.write_eof()
