"""The parts that the HTTP servers share."""

import threading
import unittest
from contextlib import closing
from http.client import HTTPConnection

from mesostack_node import http_server
from servers import TIMEOUT


class Greeting(http_server.SilentHandler):
    def do_GET(self) -> None:
        self.send_response_only(200)
        self.send_body("grüezi".encode(), {"Content-Type": "text/plain"})


def ask(clients: list[str] | None) -> tuple[list[tuple[str, str]], str]:
    """Sends a request from 127.0.0.1 to a server for these clients. Returns the headers and the body of the reply."""
    with http_server.Server(("127.0.0.1", 0), Greeting) as server:
        server.clients = clients
        threading.Thread(target=server.handle_request, daemon=True).start()
        with closing(HTTPConnection("127.0.0.1", server.server_address[1], timeout=TIMEOUT)) as connection:
            connection.request("GET", "/")
            reply = connection.getresponse()
            return reply.getheaders(), reply.read().decode()


class Clients(unittest.TestCase):
    def test_a_client_gets_the_headers_and_the_body(self) -> None:
        for clients in (None, ["127.0.0.1"]):
            self.assertEqual(ask(clients), ([("Content-Type", "text/plain"), ("Content-Length", "7")], "grüezi"))

    def test_another_address_gets_no_answer(self) -> None:
        self.assertRaises(ConnectionError, ask, ["127.0.0.2"])
        self.assertRaises(ConnectionError, ask, [])
