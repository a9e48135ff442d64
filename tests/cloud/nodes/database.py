"""The test's application: SQLite behind HTTP. PUT /ROW adds a row, GET / lists the rows, and both need the secret."""

import os
import sqlite3
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

SECRET = Path("/etc/task-secrets/db/password").read_text().strip()
DATABASE = sqlite3.connect(Path(os.environ["FOLDER"]) / "rows.db", isolation_level=None)


class Handler(BaseHTTPRequestHandler):
    timeout = 60

    def do_GET(self) -> None:
        if self.headers["Authorization"] != f"Bearer {SECRET}":
            self.send_error(403)
            return
        if self.command == "PUT":
            DATABASE.execute("insert or ignore into entries values (?)", [self.path[1:]])
        body = "".join(f"{row}\n" for (row,) in DATABASE.execute("select name from entries order by rowid")).encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_PUT = do_GET


# A snapshot shows the disk as after a power failure, so the journal's deletion has to reach the disk too.
DATABASE.execute("pragma synchronous = extra")
DATABASE.execute("create table if not exists entries (name unique)")
HTTPServer(("", int(os.environ["PORT0"])), Handler).serve_forever()
