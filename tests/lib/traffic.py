# traffic: counts the bytes and the rounds of a command that a connected person runs.
"""    cost = traffic.measure(net, person, "secret", "list")   # cost.bytes in both directions and with TLS, cost.rounds, cost.out

The command reaches each node through a relay. A relay passes an answer on only while the command sleeps, so everything that the command
sends without waiting counts as one round, however busy the machine is. `rounds` is the highest count of any node, without the TLS handshake."""
import contextlib
import pathlib
import select
import socket
import subprocess
import threading
import time
from typing import NamedTuple

import yaml

import world

CLOSE_NOTIFY_LEN = 24  # a record of TLS 1.3 that is shorter than any request


class Cost(NamedTuple):
    bytes: int
    rounds: int
    out: str


class Relay(threading.Thread):
    """Serves the connections to one node."""

    def __init__(self, address):
        super().__init__(daemon=True)
        self.node, self.listener = (address, world.PORT), socket.create_server((address, 0))
        self.process, self.bytes, self.rounds = None, 0, 0

    def wait_until_asleep(self):
        with contextlib.suppress(OSError):
            while pathlib.Path(f"/proc/{self.process.pid}/stat").read_text().rpartition(") ")[2][0] in "RD":
                time.sleep(0.001)

    def forward(self, command, node):
        flights, has_answered = [], True
        with contextlib.suppress(OSError):
            while True:
                if command not in select.select([command, node], [], [])[0]:
                    self.wait_until_asleep()
                is_request = bool(select.select([command], [], [], 0)[0])
                data = (command if is_request else node).recv(1 << 20)
                if not data:
                    break
                if is_request and has_answered:
                    flights.append(0)
                flights[-1] += len(data) if is_request else 0
                has_answered = not is_request
                self.bytes += len(data)
                (node if is_request else command).sendall(data)
        self.rounds += sum(size > CLOSE_NOTIFY_LEN for size in flights[1:])

    def run(self):
        with contextlib.suppress(OSError):
            while True:
                with self.listener.accept()[0] as command, socket.create_connection(self.node) as node:
                    for one in (command, node):
                        one.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                    self.forward(command, node)

    def stop(self):
        self.listener.shutdown(socket.SHUT_RDWR)
        self.join()
        self.listener.close()


def measure(net, person, *arguments, stdin="", codes=(0,)):
    relays = {node: Relay(net.w.address(node)) for node in net.nodes}
    servers = [{"node": node, "address": "%s:%d" % relay.listener.getsockname()} for node, relay in relays.items()]
    config = person.config.with_name("relayed.yaml")
    config.write_text(yaml.safe_dump(yaml.safe_load(person.config.read_text()) | {"config_servers": servers}, width=1000))
    with subprocess.Popen([world.BIN / "enfilade", *arguments, "--config", config], env=person.env, cwd=person.home, text=True,
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as process:
        for relay in relays.values():
            relay.process = process
            relay.start()
        out, errors = process.communicate(stdin)
    for relay in relays.values():
        relay.stop()
    assert process.returncode in codes, f"enfilade {' '.join(arguments)}: exit {process.returncode}: {errors}"
    return Cost(sum(relay.bytes for relay in relays.values()), max(relay.rounds for relay in relays.values()), out)
