# monitored: sets up a small network whose nodes serve metrics. Every walk begins at n1 and ends at n2.
import contextlib
import http.client
import os
import re
import shutil
import signal
import socket

import testnet
import world

PORT = 7800
HSM = ("n1", "n2", "n3", "n4")


def network():
    w = testnet.Network("watch", len(HSM), sealed_to=("gate:1:n1", "final:1:n2"), fake_clock=True)
    for node in (*HSM, "c1"):
        where = "unix:metrics" if node == "c1" else f"{w.address(node)}:{PORT}"
        w.configure(node, f"metrics_listen: {where}\n")
    w.cleanups.callback(thaw_all, w)
    return w


def thaw_all(w):
    """A case that failed may have left processes stopped."""
    for pid in w.processes():
        with contextlib.suppress(ProcessLookupError):
            w.thaw([pid])


def make_token_removable(w):
    """Puts tests/lib/shims/pkcs11_quirks.c before n1's module. -> the file that removes the token while it exists"""
    config = w.net / "nodes/n1/tokend.yaml"
    text = config.read_text()
    module = re.search(r"/\S+\.so", text)[0]
    (w.tmp / "inner.so").symlink_to(module)
    shutil.copy(os.environ["ENFILADE_QUIRKS_MODULE"], w.tmp / "module.so")
    config.write_text(text.replace(module, str(w.tmp / "module.so")) + "accept: [MODIFIABLE]\nlog_accept: [MODIFIABLE]\n")
    return w.tmp / "removed"


def publish_status(w, *options):
    w.run("document", "status", "--network", w.net, *options)
    os.kill(w.pid("n1"), signal.SIGHUP)


class Metrics:
    """Reads the nodes' HTTP endpoints."""

    def __init__(self, w):
        self.w, self.socket_path = w, w.net / "nodes/c1/metrics"

    @contextlib.contextmanager
    def connect(self, node="n1", port=PORT):
        with socket.socket(socket.AF_UNIX if node == "c1" else socket.AF_INET) as line:
            line.settimeout(world.LONG_S)
            line.connect(str(self.socket_path) if node == "c1" else (self.w.address(node), port))
            yield line

    def ask(self, *pieces, node="n1"):
        """-> (status, body)"""
        with self.connect(node) as line, http.client.HTTPResponse(line) as answer:
            for piece in pieces:
                line.sendall(piece)
            answer.begin()
            return answer.status, answer.read().decode()

    def get(self, path, node="n1"):
        return self.ask(f"GET {path} HTTP/1.1\r\nHost: localhost\r\n\r\n".encode(), node=node)

    def page(self, node="n1"):
        """{series without its prefix: value}, with Prometheus's `up`"""
        try:
            text = self.get("/metrics", node)[1]
        except ConnectionRefusedError:
            return {"up": 0}
        rows = (line.split() for line in text.splitlines() if not line.startswith("#"))
        return {"up": 1} | {series.removeprefix("enfilade_"): float(value) for series, value in rows}

    def shows(self, condition, node="n1"):
        """Waits for a page that meets it. -> that page"""
        def look():
            with contextlib.suppress(KeyError):
                page = self.page(node)
                return condition(page) and page
        try:
            return world.until(look, 20, f"{node} shows it")
        except world.Late as late:
            raise AssertionError(f"{self.get('/metrics', node)[1]}{self.w.log(node)}") from late

    def settled(self, node="n1"):
        """Waits until all is well. -> the page"""
        return self.shows(lambda page: page["ready"] and page['peers{state="connected"}'] == 3 and not any(
            value for series, value in page.items() if series.startswith(("mirror_lag", "log_unconfirmed"))), node)
