"""The lists of WireGuard's peers, and what a node makes of them."""

import socket
import tempfile
import threading
import unittest
from pathlib import Path
from unittest import mock

from mesostack_node.encryption import exchange, network, wanted
from mesostack_node.encryption.peers import Peer, PeerList, Store
from mesostack_node.encryption.wanted import Settings


def key(letter: str) -> str:
    return letter * 43 + "="


LINES = f"agent-1 10.0.0.101 1:{key('a')} 2:{key('b')}\nagent-2 10.0.0.102 1:{key('c')}\nmaster-1 10.0.0.11 2:{key('d')}\n"
PEERS = PeerList.parse(f"7\n{LINES}")


class Devices(unittest.TestCase):
    def test_wg_does_not_run_before_the_socket_of_wireguard_go_listens(self) -> None:
        with tempfile.TemporaryDirectory() as folder, socket.socket(socket.AF_UNIX) as server:
            server.bind(f"{folder}/test-device.sock")
            threading.Timer(0.2, server.listen).start()
            with mock.patch.object(network, "run") as run, mock.patch.object(network, "SOCKETS", Path(folder)):
                network.create_device("test-device")
            self.assertNotIn("wg", [call.args[0].split()[0] for call in run.call_args_list])
            self.assertTrue(server.getsockopt(socket.SOL_SOCKET, socket.SO_ACCEPTCONN))


class Lists(unittest.TestCase):
    def test_a_text_that_could_become_another_command_is_refused(self) -> None:
        for text in (LINES, f"7\n{LINES}"[:-1], f"7\n{LINES}}}; flush ruleset\n", f"7\n{LINES.replace('.101', '.1.1')}"):
            with self.assertRaises(ValueError, msg=text):
                PeerList.parse(text)

    def test_a_late_or_damaged_list_does_not_replace_the_newest(self) -> None:
        with tempfile.TemporaryDirectory() as folder:
            store = Store(Path(folder))
            store.add(PEERS)
            self.assertEqual(store.refresh(), PEERS)
            store.add(PeerList.parse("6\n"))
            Path(folder, "8").write_text("8\nagent-1")
            with self.assertLogs(level="WARNING"):
                self.assertEqual(store.refresh(), PEERS)
            store.remove_older()
            self.assertEqual(sorted(path.name for path in Path(folder).iterdir()), ["7", "8"])

    def test_a_list_is_fetched_only_as_a_whole(self) -> None:
        store, master = Store(Path()), Peer("master-1", "127.0.0.1", {})
        store.newest = PEERS
        with socket.create_server((master.address, 0)) as server:

            def serve() -> None:
                exchange.send_list(server.accept()[0], store)
                with server.accept()[0] as connection:
                    connection.sendall(PEERS.text.encode())

            threading.Thread(target=serve, daemon=True).start()
            self.assertEqual(exchange.fetch(master, server.getsockname()[1]), PEERS)
            self.assertRaises(ValueError, exchange.fetch, master, server.getsockname()[1])

    def test_each_pair_of_a_small_cluster_is_tried_from_one_side(self) -> None:
        tried = {one.name: [peer.name for peer in exchange.peers_to_try(PEERS, one.address)] for one in PEERS.peers}
        self.assertEqual(tried, {"agent-1": ["master-1", "agent-2"], "agent-2": ["master-1"], "master-1": []})


class Phases(unittest.TestCase):
    def settings(self, generation: int = 1, *, is_used: bool = True, is_required: bool = True) -> Settings:
        return Settings("10.0.0.11", 506, [1, 2], generation, is_used, is_required)

    def test_only_the_lists_pass_through_the_tunnel_until_it_is_used(self) -> None:
        accepted, used = (wanted.routing_rules(self.settings(is_used=is_used)) for is_used in (False, True))
        self.assertEqual(used.items() - accepted.items(), {(max(used), "lookup 5060")})
        self.assertTrue(all("506 " in rule for rule in accepted.values() if rule.endswith("lookup 5060")))

    def test_a_peer_without_the_used_key_has_no_route_and_stays_blocked(self) -> None:
        peers = PEERS.others("10.0.0.11")
        self.assertEqual(wanted.routes(self.settings(2), peers), {"10.0.0.101": "mesostack-wg0"})
        self.assertNotIn("10.0.0.102", wanted.configuration(self.settings(2), 2, key("p"), peers))
        self.assertIn("{ 10.0.0.101, 10.0.0.102 }", wanted.filter_rules(self.settings(2), peers))

    def test_unencrypted_packets_are_dropped_only_when_encryption_is_required(self) -> None:
        rules = [wanted.filter_rules(self.settings(is_required=is_required), []) for is_required in (False, True)]
        self.assertEqual(["counter drop" in text for text in rules], [False, True])
