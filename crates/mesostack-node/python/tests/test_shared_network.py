"""The machines of the nodes in a shared network."""

import tempfile
import unittest
from pathlib import Path

from mesostack_node.encryption.peers import PeerList
from mesostack_node.shared_network import admission, machines

KEY = "a" * 43 + "="


def listed(*ends: str) -> PeerList:
    lines = (f"agent-{number} 172.16.0.{number} 1:{KEY}{end}\n" for number, end in enumerate(ends, start=1))
    return PeerList.parse("7\n" + "".join(lines))


class Machines(unittest.TestCase):
    def test_each_node_leads_to_its_machine(self) -> None:
        found = machines.of_nodes(listed(" machine=192.0.2.9", " machine=192.0.2.4"))
        self.assertEqual(
            machines.elements("inet t", found),
            "add element inet t machines { 172.16.0.1 : 192.0.2.9, 172.16.0.2 : 192.0.2.4 }\n"
            "add element inet t machine_addresses { 192.0.2.4, 192.0.2.9 }\n",
        )

    def test_only_an_address_reaches_the_firewall(self) -> None:
        found = machines.of_nodes(listed("", " machine=192.0.2.0/24", " machine=192.0.2.1};flush", " machine=192.0.2.4"))
        self.assertEqual(found, {"172.16.0.4": "192.0.2.4"})

    def test_a_list_without_machines_adds_nothing(self) -> None:
        self.assertEqual(machines.elements("inet t", machines.of_nodes(listed())), "")


class Admission(unittest.TestCase):
    def test_only_user_data_with_a_private_key_make_a_token(self) -> None:
        with tempfile.TemporaryDirectory() as folder:
            for name, text, is_taken in (("a", b"#cloud-config\n", False), ("b", b'{"ed25519_private":"x"}', True)):
                Path(folder, name).mkdir()
                Path(folder, name, "user-data.txt").write_bytes(text)
                self.assertEqual(admission.user_data(Path(folder)), text if is_taken else None)

    def test_a_token_is_accepted_only_around_its_period(self) -> None:
        accepted = [
            period for period in range(1, 6) if "0x385cd2c94644f4725982c2bb6a1119c5" in admission.rules(b"text\n", period, 1)
        ]
        self.assertEqual(accepted, [1, 2, 3])
