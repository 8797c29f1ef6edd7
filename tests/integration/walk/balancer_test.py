#!/usr/bin/python3
# balancer_test: behind HAProxy, the `network` factor, the limits, the log and the approvers see the workload's own address.
"""The roster names HAProxy's address for n1 and c1. HAProxy calls from .50, which is inside the policy's network; so is .2, and .200
is not."""
import ipaddress
import json
import re
import shutil
import socket
import struct
import subprocess
import unittest

import testnet
import wording
from world import BIN, LONG_S, PORT, execute, read_line, until

HAPROXY = shutil.which("haproxy") or shutil.which("haproxy", path="/usr/sbin")
SIGNATURE = b"\r\n\r\n\0\r\nQUIT\n"
BEHIND = 7601  # the nodes' own port
RULES = """approvers:
  - {{name: on-call, people: [{{key: "{key}"}}]}}
stages:
  - name: gate
    need: 1
    audit: local
    factors:
      any:
        - network: {{cidrs: [{subnet}.0/25]}}
        - all:
            - network: {{cidrs: [{subnet}.130/32]}}
            - approvals: {{count: 1, of: on-call, text: Opens it, within_s: 60}}
"""
BALANCER = """defaults
  mode tcp
  timeout connect 30s
  timeout client 60s
  timeout server 60s
  unique-id-format %ci-%cp
listen stats
  bind {folder}/stats
  mode http
  stats uri /
"""
FRONT = """listen {node}
  bind {address}:7600
  server {node} {address}:7601 source {subnet}.50 send-proxy-v2 proxy-v2-options crc32c,unique-id check inter 200ms fall 100
"""


def header(client):
    packed = ipaddress.ip_address(client).packed
    addresses = packed + bytes(len(packed)) + struct.pack(">HH", 40000, PORT)
    return SIGNATURE + struct.pack(">BBH", 0x21, 0x11 if len(packed) == 4 else 0x21, len(addresses)) + addresses


def balanced_network():
    w = testnet.Network("balancer", 1, chain_lifetime_s=3600, sealed_to=["gate:1:n1"], limits={"connections_per_address": 4}, init=False)
    w.run("document", "key", "--name", "alice", w.dir / "alice.pem")
    key = w.run("approve", "key", "--name", "alice", "--key", w.dir / "alice.pem").out.strip()
    w.init(RULES.format(subnet=w.subnet, key=key))
    settings = BALANCER.format(folder=w.dir)
    for node in ("n1", "c1"):
        w.node_yaml(node).write_text(re.sub(r"(?m)^(listen: .*):7600", rf"\1:{BEHIND}", w.node_yaml(node).read_text()))
        w.configure(node, f"proxy_protocol_from: [{w.subnet}.50, {w.subnet}.56/29]\n")
        settings += FRONT.format(node=node, address=w.address(node), subnet=w.subnet)
    (w.dir / "haproxy.cfg").write_text(settings)
    with open(w.dir / "haproxy.log", "wb") as log:
        balancer = subprocess.Popen([HAPROXY, "-db", "-f", w.dir / "haproxy.cfg"], stdout=log, stderr=log)
    w.cleanups.callback(balancer.wait)
    w.cleanups.callback(balancer.kill)
    w.localnet("start")
    until(lambda: checks(w) == ["L4OK", "L4OK"], 5, "the health checks pass")
    return w


def checks(w):
    """What HAProxy says of its last health check of each node."""
    with socket.socket(socket.AF_UNIX) as line:
        if line.connect_ex(str(w.dir / "stats")) != 0:
            return []
        line.sendall(b"GET /;csv HTTP/1.0\r\n\r\n")
        return re.findall(r"(?m)^(?:n1,n1|c1,c1),.*?,(?:\* )?(L4\w+),", line.makefile().read())


def config_at(w, host):
    """-> the name of a configuration that calls from this host of the subnet"""
    w.config(f"at-{host}").write_text(re.sub(r"(?m)^source:.*\n", "", w.config().read_text()) + f"source: {w.subnet}.{host}\n")
    return f"at-{host}"


@unittest.skipUnless(HAPROXY, "haproxy is not installed")
class BehindHaproxy(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.world = balanced_network()
        cls.addClassCleanup(cls.world.close)

    def connect(self, source, port=BEHIND, first=b""):
        line = socket.create_connection((f"{self.world.subnet}.11", port), LONG_S, (f"{self.world.subnet}.{source}", 0))
        self.addCleanup(line.close)
        line.sendall(first)
        return line

    def is_logged(self, words):
        until(lambda: words in self.world.log("n1"), 5, f"n1 logs '{words}'")

    def test_network_factor(self):
        world = self.world
        inside, outside = (world.enfilade("open", "unlock", config=config_at(world, host)) for host in (2, 200))
        self.assertEqual((inside.code, inside.out), (0, "open sesame"), inside.err)
        self.assertEqual((outside.code, outside.out), (3, ""), outside.err)
        denial = world.explain(re.findall(r"denial=([0-9a-f]{32})", world.log("n1"))[-1])
        self.assertEqual((denial["code"], denial["address"]), ("network", f"{world.subnet}.200"))

    def test_approvers_card(self):
        world, key = self.world, ("--key", self.world.dir / "alice.pem")
        with subprocess.Popen([BIN / "enfilade", "open", "unlock", "--config", world.config(config_at(world, 130))], env=world.env,
                              stdout=subprocess.PIPE, stderr=subprocess.PIPE) as workload:
            self.addCleanup(workload.kill)
            self.assertIn("waits for on-call", read_line(workload, errors=True))
            matter, = until(lambda: json.loads(world.enfilade("approve", "--json", *key).out), 5, "the request is shown")
            self.assertEqual(matter["from"], f"{world.subnet}.130")
            self.assertEqual(world.enfilade("approve", "yes", matter["id"], *key).code, 0)
            self.assertEqual(workload.communicate(timeout=LONG_S)[0], b"open sesame")

    def test_limits_count_each_client(self):
        for _ in range(5):
            self.connect(77, PORT)
        self.is_logged(f"connection from {self.world.subnet}.77 closed: {wording.TOO_MANY_CONNECTIONS}")
        done = self.world.enfilade("open", "unlock", config=config_at(self.world, 3))
        self.assertEqual(done.code, 0, done.err)

    def test_health_checks_leave_no_line(self):
        self.assertEqual(self.connect(57, first=SIGNATURE + b"\x20\x00\x00\x00").recv(1), b"")
        self.assertEqual(checks(self.world), ["L4OK", "L4OK"])
        self.assertNotRegex(self.world.log("n1"), rf"from {self.world.subnet}\.(50|57) ")

    def test_listed_address_must_send_the_header(self):
        self.connect(58, first=b"\x16\x03\x01")
        self.is_logged(f"from {self.world.subnet}.58 closed: no PROXY protocol version 2 header")
        self.assertEqual(self.connect(59, first=header("192.0.2.7")[:20]).recv(1), b"")
        self.is_logged(f"from {self.world.subnet}.59 closed: no PROXY header arrived in time")

    def test_ipv6_client(self):
        self.connect(60, first=header("2001:db8::7") + b"GET / HTTP/1.0\r\n\r\n")
        self.is_logged("connection from 2001:db8::7 closed")

    def test_unlisted_address_is_not_believed(self):
        self.connect(201, first=header("192.0.2.9"))
        self.is_logged(f"connection from {self.world.subnet}.201 closed")
        self.assertNotIn("192.0.2.9", self.world.log("n1"))

    def test_wrong_settings(self):
        path = self.world.net / "nodes/c1/wrong.yaml"
        for value, words in (("0.0.0.0/0", "any client could claim any address"), ('"::/0"', "any client could"), ("lb.example", "numeric"),
                             ('"10.0.0.5:7600"', "without a port"), ("10.0.0.5/24", "like 10.1.0.0/28")):
            path.write_text(re.sub(r"(?m)^(proxy_protocol_from:).*", rf"\1 [{value}]", path.with_name("node.yaml").read_text()))
            done = execute([BIN / "enfilade-node", "check", "--config", path], self.world.env)
            self.assertEqual((done.code, words in done.err), (2, True), done.err)


if __name__ == "__main__":
    unittest.main()
