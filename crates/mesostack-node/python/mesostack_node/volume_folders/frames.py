"""The messages of a copy. Each has a list in JSON, data, and a checksum of both, since TCP's checksum has only 16 bits.

| message | meaning |
| --- | --- |
| `enter NAME` | creates a folder unless it exists, and makes it the present folder |
| `leave ATTRIBUTES` | gives the present folder its attributes, and returns to its parent |
| `remove NAME` | removes a file or a folder |
| `open NAME`, `data OFFSET`, `close SIZE ATTRIBUTES` | write to a regular file, which is created unless it exists |
| `symlink NAME TARGET ATTRIBUTES`, `special NAME DEVICE ATTRIBUTES` | create the other kinds of files |
| `link NAME PATH` | makes this name a hard link to an earlier file |
| `end TOKEN IS_WHOLE` | ends the pass. The next pass can continue the copy if it names this token |
"""

import json
import os
import struct
import zlib
from dataclasses import dataclass
from typing import Any, BinaryIO

_HEADER = struct.Struct("!III")
FOLDER_FLAGS = os.O_RDONLY | os.O_DIRECTORY | os.O_NOFOLLOW


@dataclass(frozen=True)
class Attributes:
    mode: int
    user: int
    group: int
    accessed_ns: int
    modified_ns: int
    # The values of the extended attributes, in hexadecimal digits. They include access lists.
    extended: dict[str, str]


def write(stream: BinaryIO, message: list[Any], data: bytes | memoryview = b"") -> None:
    text = json.dumps(message).encode()
    stream.write(_HEADER.pack(len(text), len(data), zlib.crc32(data, zlib.crc32(text))) + text)
    stream.write(data)


def read(stream: BinaryIO) -> tuple[list[Any], bytes]:
    text_length, data_length, checksum = _HEADER.unpack(_exactly(stream, _HEADER.size))
    text = _exactly(stream, text_length)
    data = _exactly(stream, data_length)
    if zlib.crc32(data, zlib.crc32(text)) != checksum:
        raise ConnectionError("the network has changed the data")
    return json.loads(text), data


def _exactly(stream: BinaryIO, length: int) -> bytes:
    data = stream.read(length)
    if len(data) < length:
        raise ConnectionError("the other agent has closed the connection")
    return data
