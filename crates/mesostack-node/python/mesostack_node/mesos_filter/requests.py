"""The requests of one connection. Mesos gets each in the form that this module writes, and never the bytes of the sender."""

import re
from asyncio import IncompleteReadError, StreamReader, StreamWriter
from collections.abc import AsyncIterator
from dataclasses import dataclass

# Only the bodies that the rules read have this limit.
MAX_BODY_BYTES = 16 << 20
_PIECE_BYTES = 1 << 16
_FIRST_LINE = re.compile(r"(GET|HEAD|POST) (/[!-~]*) (HTTP/1\.[01])")
_HEADER = re.compile(r"([A-Za-z0-9_-]+):([ -~\t]*)")
_LENGTH = re.compile(r"[0-9]{1,15}")
_CHUNK_SIZE = re.compile(rb"[0-9A-Fa-f]{1,15}\r\n")
# The beginning of the user agent by which Mesos recognises a message without the header `Libprocess-From`.
_OF_MESSAGE = "libprocess/"


@dataclass(frozen=True)
class Head:
    method: str
    path: str
    version: str
    # The values by their names in lower case, without those that give the length of the body.
    headers: dict[str, str]
    # The length of the body, or None if it comes in chunks.
    length: int | None

    @property
    def origin(self) -> str | None:
        """The process that a message names as its sender. None for an ordinary request, which Mesos lets log in."""
        agent = self.headers.get("user-agent", "")
        of_agent = agent.removeprefix(_OF_MESSAGE) if agent.startswith(_OF_MESSAGE) else None
        return self.headers.get("libprocess-from", of_agent)

    def encoded(self, length: int | None) -> bytes:
        framing = "transfer-encoding: chunked" if length is None else f"content-length: {length}"
        lines = [f"{name}: {value}" for name, value in self.headers.items()]
        return "\r\n".join([f"{self.method} {self.path} {self.version}", *lines, framing, "", ""]).encode()


def parse_head(data: bytes) -> Head:
    """Reads the lines before a body, with their empty line. Raises ValueError for all that a parser could read in two ways."""
    first, *lines = data.decode("ascii").removesuffix("\r\n\r\n").split("\r\n")
    start = _FIRST_LINE.fullmatch(first)
    if start is None:
        raise ValueError("its first line is not that of GET, HEAD or POST")
    headers: dict[str, str] = {}
    for line in lines:
        header = _HEADER.fullmatch(line)
        if header is None:
            raise ValueError("a header has characters that are not allowed")
        headers[header[1].lower()] = header[2].strip()
    # After this header, old versions of Mesos' parser take the body for the next request.
    headers.pop("upgrade", None)
    length, coding = headers.pop("content-length", None), headers.pop("transfer-encoding", None)
    if coding is None and _LENGTH.fullmatch(length or "0"):
        return Head(start[1], start[2], start[3], headers, int(length or "0"))
    if coding == "chunked" and length is None:
        return Head(start[1], start[2], start[3], headers, None)
    raise ValueError("the length of its body is not clear")


async def next_head(reader: StreamReader) -> Head | None:
    """Returns None at the end of the connection. An executor can be silent for as long as its task runs."""
    try:
        return parse_head(await reader.readuntil(b"\r\n\r\n"))
    except IncompleteReadError:
        return None


async def whole_body(head: Head, reader: StreamReader) -> bytes:
    body = bytearray()
    async for piece in _pieces(head, reader):
        body += piece
        if len(body) > MAX_BODY_BYTES:
            raise ValueError(f"its body has more than {MAX_BODY_BYTES} bytes")
    return bytes(body)


async def pass_on(head: Head, reader: StreamReader, writer: StreamWriter) -> None:
    """Writes a request while its body arrives."""
    is_chunked = head.length is None
    writer.write(head.encoded(head.length))
    async for piece in _pieces(head, reader):
        writer.write(b"%x\r\n%b\r\n" % (len(piece), piece) if is_chunked else piece)
        await writer.drain()
    if is_chunked:
        writer.write(b"0\r\n\r\n")


async def _pieces(head: Head, reader: StreamReader) -> AsyncIterator[bytes]:
    async for left in _sizes(head, reader):
        while left > 0:
            piece = await reader.readexactly(min(left, _PIECE_BYTES))
            left -= len(piece)
            yield piece


async def _sizes(head: Head, reader: StreamReader) -> AsyncIterator[int]:
    """Yields the size of each part of a body. The caller reads that part before it asks for the next size."""
    if head.length is not None:
        yield head.length
        return
    while True:
        line = await reader.readuntil(b"\r\n")
        if not _CHUNK_SIZE.fullmatch(line):
            raise ValueError("a chunk has no size")
        size = int(line, 16)
        yield size
        if await reader.readexactly(2) != b"\r\n":
            raise ValueError("a chunk is longer than its size")
        if size == 0:
            return
