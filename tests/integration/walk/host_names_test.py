#!/usr/bin/python3
# host_names_test: nodes, mirrors and workloads find one another when the roster has host names.
"""Where localhost is ::1 and 127.0.0.1, each node listens on one of them only, so both have to be tried. A name whose address changes:
tests/unit/resolve_test.c."""
import socket
import unittest

from testnet import NODES, Network


def localhost():
    """What it is on this machine; some know it as 127.0.0.1 alone."""
    found = {row[4][0] for row in socket.getaddrinfo("localhost", None, type=socket.SOCK_STREAM)}
    return [f"[{host}]" if ":" in host else host for host in sorted(found)]


def entries_by_name(ports):
    """Each node gets a host name as its address, and a separate numeric address to listen on."""
    hosts, entries = localhost(), {}
    for i, node in enumerate((*NODES, "c1")):
        port, gossip = ports[2 * i:2 * i + 2]
        entries[node] = {"address": f"localhost:{port}", "listen": f"{hosts[i % len(hosts)]}:{port}"}
        if node != "c1":
            entries[node]["gossip"] = f"localhost:{gossip}"
    return entries


class Names(unittest.TestCase):
    def test_a_network_by_names(self):
        w = Network("names", fake_clock=True, init=False)
        self.addCleanup(w.close)
        for node, entry in entries_by_name(w.localhost_ports()).items():
            w.entries[node] |= entry
        w.init()
        self.assertIn(b"localhost:", (w.net / "config/roster.note").read_bytes())
        w.localnet("start")
        opened = w.enfilade("open", "unlock")  # its policy wants entries that other nodes have confirmed
        self.assertEqual((opened.code, opened.out), (0, "open sesame"), opened.err)
        self.assertEqual(set(w.status()), {*NODES, "c1"})


if __name__ == "__main__":
    unittest.main(verbosity=2)
