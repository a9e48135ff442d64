"""Serves the current folder at $PORT0. After SIGTERM, the server accepts no connection, and finishes its running requests."""

import os
import signal
import threading
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer

with ThreadingHTTPServer(("", int(os.environ["PORT0"])), SimpleHTTPRequestHandler) as server:
    server.daemon_threads = False
    signal.signal(signal.SIGTERM, lambda *_: threading.Thread(target=server.shutdown).start())
    server.serve_forever(poll_interval=0.05)
