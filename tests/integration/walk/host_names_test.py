#!/usr/bin/python3
# names: a network whose roster holds host names: nodes, mirrors and workloads find one another by them.
"""Where localhost is ::1 and 127.0.0.1, each node listens on one of them only, so both have to be tried. A name whose address changes:
tests/unit/resolve_test.c."""
import socket
import unittest

from small import NODES, SPEC, Small


def localhost():
    """What it is on this machine; some know it as 127.0.0.1 alone."""
    found = {row[4][0] for row in socket.getaddrinfo("localhost", None, type=socket.SOCK_STREAM)}
    return [f"[{host}]" if ":" in host else host for host in sorted(found)]


def free_ports(count):
    sockets = [socket.socket() for _ in range(count)]
    for one in sockets:
        one.bind(("127.0.0.1", 0))
    ports = [one.getsockname()[1] for one in sockets]
    for one in sockets:
        one.close()
    return ports


def spec_by_name():
    """Each node's numeric address becomes a name, and what it listens on is said apart."""
    text, hosts = SPEC, localhost()
    ports = free_ports(8)
    for i, last in enumerate((11, 12, 13, 18)):
        port, gossip = ports[2 * i:2 * i + 2]
        text = text.replace(f'address: "{{subnet}}.{last}:7600"', f'address: "localhost:{port}", listen: "{hosts[i % len(hosts)]}:{port}"' +
                            (f', gossip: "localhost:{gossip}"' if last != 18 else ""))
    return text


class Names(unittest.TestCase):
    def test_a_network_by_names(self):
        w = Small("names", spec_by_name())
        self.addCleanup(w.close)
        self.assertIn(b"localhost:", (w.net / "config/roster.note").read_bytes())
        w.localnet("start")
        opened = w.enfilade("open", "unlock")  # its policy wants entries that other nodes have confirmed
        self.assertEqual((opened.code, opened.out), (0, "open sesame"), opened.err)
        self.assertEqual(set(w.status()), {*NODES, "c1"})


if __name__ == "__main__":
    unittest.main(verbosity=2)
