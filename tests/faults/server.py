"""The program of the test's tasks. `PUT /NUMBER` stores a row, `GET /rows` lists the rows, and any other `GET` succeeds."""

import json
import os
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

ROWS = Path("data/rows")
# Four rows fill a block of the disk. So a full disk soon refuses rows, and never takes a part of one.
ROW_BYTES = 1024


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    wbufsize = -1

    def do_GET(self) -> None:
        self.answer(200, [int(row) for row in ROWS.read_text().split()] if self.path == "/rows" else "hello")

    def do_PUT(self) -> None:
        try:
            with ROWS.open("ab", buffering=0) as rows:
                rows.write(self.path[1:].ljust(ROW_BYTES).encode())
                os.fsync(rows)
        except OSError as error:
            self.answer(507, str(error))
        else:
            self.answer(200, "stored")

    def answer(self, status: int, value: object) -> None:
        body = json.dumps(value).encode()
        self.send_response_only(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


if __name__ == "__main__":
    ROWS.parent.mkdir(exist_ok=True)
    ROWS.touch()
    ThreadingHTTPServer.request_queue_size = 128
    ThreadingHTTPServer(("", int(os.environ["PORT0"])), Handler).serve_forever()
