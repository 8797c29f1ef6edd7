# internet: puts name servers, NAT and firewalls between the machines of a setup_page.Network.
"""All of it lives in the test's own namespaces. The servers run in the test's process, at addresses of the machines' bridge."""
import json
import re
import socket
import struct
import subprocess
import threading

import machines
import setup_page
from world import until

WORKING, SILENT, FAILING = "10.0.0.2", "10.0.0.3", "10.0.0.4"  # the name servers
PUBLIC = "203.0.113"  # a machine's public address ends like its own
TABLE = """add table ip site
add chain ip site translate { type nat hook output priority -100; }
add chain ip site firewall { type filter hook output priority 0; }
"""


def in_background(function, *arguments):
    threading.Thread(target=function, args=arguments, daemon=True).start()


def with_names(page):
    return re.sub(r"(?m)^(# on (\w+)\n.* --address) \S+", r"\1 \2.example.net --listen 0.0.0.0", page)


class NameServer:
    """answer(name) returns an address, or None for a failure of the server. Without it, the server is silent."""

    def __init__(self, address, answer=None):
        machines.ip("address", "add", f"{address}/24", "dev", "main")
        self.socket, self.answer, self.query_count = socket.socket(type=socket.SOCK_DGRAM), answer, 0
        self.socket.bind((address, 53))
        in_background(self.serve)

    def serve(self):
        while True:
            query, sender = self.socket.recvfrom(512)
            self.query_count += 1
            if self.answer:
                self.socket.sendto(self.reply(query), sender)

    def reply(self, query):
        question = query[12:query.index(0, 12) + 5]
        address = self.answer(question[1:1 + question[0]].decode())
        has_record = address is not None and question[-4:-2] == b"\0\1"
        record = struct.pack(">HHHIH", 0xc00c, 1, 1, 0, 4) + socket.inet_aton(address) if has_record else b""
        return query[:2] + struct.pack(">5H", 0x8180 if address else 0x8182, 1, has_record, 0, 0) + question + record


class Answering:
    """A server that gives every connection these bytes, as a load balancer without a backend does."""

    def __init__(self, answer):
        self.listener, self.answer, self.connection_count = socket.create_server((WORKING, 0)), answer, 0
        self.address = f"{WORKING}:{self.listener.getsockname()[1]}"
        in_background(self.serve)

    def serve(self):
        while True:
            in_background(self.greet, self.listener.accept()[0])
            self.connection_count += 1

    def greet(self, connection):
        with connection:
            try:
                connection.recv(4096)
                connection.sendall(self.answer)
                while connection.recv(4096):
                    pass
            except ConnectionError:
                pass


class Network(setup_page.Network):
    """With `has_nat`, names stand for public addresses, and no machine reaches its own. `blocked` has pairs of nodes that never reach each other's
    port 7700. `name_servers` is what every machine gets."""

    def __init__(self, page=setup_page.PAGE, has_nat=False, name_servers=(WORKING,), blocked=()):
        self.has_nat, self.name_servers, self.blocked, self.servers = has_nat, name_servers, blocked, {}
        super().__init__(page)

    def address_of(self, name):
        return f"{PUBLIC}.{self[name].number}" if self.has_nat else self[name].address

    def add(self, name, number):
        if not self.servers:
            machines.ip("link", "set", "main", "address", "02:00:00:00:01:00")  # otherwise it changes when a machine boots
            self.servers = {WORKING: NameServer(WORKING, lambda host: self.address_of(host) if host in self.machines else None),
                            SILENT: NameServer(SILENT), FAILING: NameServer(FAILING, lambda _: None)}
        machine = super().add(name, 10 + int(name[1:]) if re.fullmatch(r"n\d", name) else number)
        self.use_name_servers(name, *self.name_servers)
        self.nft(name, TABLE)
        if self.has_nat:
            machine.run(f"ip route add {PUBLIC}.0/24 dev eth0")
            others = ", ".join(f"{PUBLIC}.{other} : 10.0.0.{other}" for other in range(10, 255) if other != machine.number)
            self.nft(name, f"add rule ip site translate dnat to ip daddr map {{ {others} }}\n"
                           f"add rule ip site firewall ip daddr {PUBLIC}.{machine.number} drop")
        for pair in self.blocked:
            if name in pair:
                self.block(name, pair[pair[0] == name], "drop")
        return machine

    def nft(self, name, rules):
        subprocess.run(["nsenter", "--target", str(self[name].init), "--net", "nft", "-f", "-"], input=rules.encode() + b"\n", check=True)

    def use_name_servers(self, name, *addresses):
        self[name].run("rm -f /etc/resolv.conf; cat >/etc/resolv.conf", stdin="".join(f"nameserver {a}\n" for a in addresses).encode())

    def block(self, name, other, how="reject with tcp reset"):
        """The first node no longer reaches the other's port for nodes."""
        self.nft(name, f"add rule ip site firewall ip daddr 10.0.0.{10 + int(other[1:])} tcp dport 7700 {how}")

    def refuse_nodes(self, name):
        self.nft(name, "add rule ip site firewall tcp dport 7600 reject with tcp reset")

    def put_in_front_of_nodes(self, name, server):
        """This machine's new connections reach that server instead, and its open ones are reset."""
        self.nft(name, f"add rule ip site translate tcp dport 7600 dnat to {server.address}")
        self.refuse_nodes(name)

    def open_up(self, name):
        self.nft(name, "flush table ip site")

    def stop(self, node):
        """Its peers notice that at once."""
        self[node].run("pid=$(pidof enfilade-node); kill -KILL $pid; while test -e /proc/$pid/fd/1; do sleep 0.05; done")

    def report(self, person="alice"):
        return json.loads(self.do(person, "network status --json", code=None, seconds=90).out)

    def await_mirrors(self, expected):
        """Returns the report in which these nodes have so many connected mirrors."""
        reports = []

        def has_settled():
            reports.append(self.report())
            rows = {row["node"]: row for row in reports[-1]["nodes"]}
            return all(rows[node].get("mirrors_connected") == rows[node].get("mirrors_cosigning") == count for node, count in expected.items())

        until(lambda: has_settled() or threading.Event().wait(1), 60, f"the nodes have these mirrors: {expected}")
        return reports[-1]
