#!/usr/bin/python3
# proxy_test: workloads and commands reach the nodes through tinyproxy, and hosts that do not need their proxy work without it.
"""The test runs in a private network namespace, because the environment's proxy is never used for loopback addresses. The nodes and
the proxy are there. The workload's host is a second namespace that reaches the proxy, and the nodes only if a case adds a route."""
import base64
import os
import re
import shutil
import socket
import subprocess
import sys
import threading
import unittest

import testnet
import wording
import yaml
from world import BIN, PORT, denial_ids, execute, read_line, until

TINYPROXY = shutil.which("tinyproxy")
NODES, GATEWAY, HOST, OTHER_HOST = "192.0.2", "198.51.100.1", "198.51.100.2", "198.51.100.3"
PASSWORD = "s3cret-w0rd"
PROXY = f"{GATEWAY}:3128"
URL = f"http://carol:{PASSWORD.replace('-', '%2D')}@{PROXY}/"
SETTINGS = f"Listen {GATEWAY}\nPort 3128\nBind {NODES}.50\nConnectPort {PORT}\nBasicAuth carol {PASSWORD}\nLogLevel Connect\n"
ADMITTED = f"{{network: {{cidrs: [{NODES}.50/32, {HOST}/32]}}}}"


def ip(*lines, prefix=()):
    done = execute([*prefix, "ip", "-batch", "-"], stdin="\n".join(lines).encode())
    assert done.code == 0, done.err


def start(w, arguments, **options):
    process = subprocess.Popen(arguments, **options)
    w.cleanups.callback(process.communicate)
    w.cleanups.callback(process.kill)
    return process


def start_host(w):
    """Returns the words that run a command on the workload's host."""
    holder = start(w, ["unshare", "--net", "sh", "-c", "echo ready; exec cat"], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
    assert read_line(holder) == "ready"
    inside = ["nsenter", f"--net=/proc/{holder.pid}/ns/net"]
    ip(f"link add outer type veth peer name inner netns {holder.pid}", f"address add {GATEWAY}/24 dev outer", "link set outer up")
    ip("link set lo up", f"address add {HOST}/24 dev inner", f"address add {OTHER_HOST}/24 dev inner", "link set inner up",
       "neighbour add 198.51.100.9 lladdr 02:00:00:00:00:09 dev inner", prefix=inside)
    return inside


def start_proxy(w):
    """Only the proxy can resolve the name c1.test."""
    (w.dir / "hosts").write_text(f"{w.address('c1')} c1.test\n")
    (w.dir / "tinyproxy.conf").write_text(f'{SETTINGS}LogFile "{w.dir}/tinyproxy.log"\n')
    start(w, ["unshare", "--mount", "sh", "-ec", 'mount --bind hosts /etc/hosts; exec "$0" -d -c tinyproxy.conf', TINYPROXY], cwd=w.dir)

    def listens():
        with socket.socket() as probe:
            return probe.connect_ex((GATEWAY, 3128)) == 0
    until(listens, 5, "tinyproxy listens")


@unittest.skipUnless(TINYPROXY, "tinyproxy is not installed")
class ThroughTinyproxy(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        ip("link set lo up", *(f"address add {NODES}.{host}/32 dev lo" for host in (11, 12, 13, 18, 50)))
        cls.w = w = testnet.Network("proxy", subnet=NODES, mirrors=False, rules=testnet.gate_and_final(gate=ADMITTED))
        cls.addClassCleanup(w.close)
        cls.inside = start_host(w)
        start_proxy(w)
        w.localnet("start", env={"https_proxy": URL})
        cls.invitation = w.run("invite", config="client").out.strip()

    def setUp(self):
        self.home = self.w.dir / self.id().rpartition(".")[2]
        self.home.mkdir()
        self.seen = len(self.tunnels(0))

    def tunnels(self, since=None):
        return re.findall(r"CONNECT (\S+) HTTP", (self.w.dir / "tinyproxy.log").read_text())[self.seen if since is None else since:]

    def route(self, via):
        ip(f"route add {NODES}.0/24 via {via}", prefix=self.inside)
        self.addCleanup(ip, f"route del {NODES}.0/24", prefix=self.inside)

    def run_on_host(self, *arguments, env=None, code=0, stdin=None):
        done = execute([*self.inside, BIN / "enfilade", *arguments], self.w.env | {"HOME": str(self.home), "USER": "dba"} | (env or {}), stdin=stdin)
        self.assertEqual(done.code, code, done.err)
        for secret in ("s3cret", "carol", base64.b64encode(f"carol:{PASSWORD}".encode()).decode()):
            self.assertNotIn(secret, done.out[:1000] + done.err)
        return done

    def config(self, **keys):
        """The workload starts from the root alone."""
        config = yaml.load(self.w.config().read_text(), yaml.BaseLoader)
        config = {key: value for key, value in config.items() if key not in ("documents", "state", "source")}
        config["config_servers"] = [{"node": "c1", "address": f"{self.w.address('c1')}:{PORT}"}]
        self.w.config(self.home.name).write_text(yaml.safe_dump(config | keys, width=1000))
        return self.w.config(self.home.name)

    def open(self, env=None, code=0, **keys):
        done = self.run_on_host("open", "unlock", "--config", self.config(**keys), env=env, code=code)
        self.assertEqual(done.out, "" if code else testnet.SECRET)
        return done

    def fake_proxy(self, response):
        """Returns the URL of a proxy that gives this response to everybody. With None it stays silent."""
        listener = socket.create_server((GATEWAY, 0))
        self.addCleanup(listener.close)
        self.addCleanup(listener.shutdown, socket.SHUT_RDWR)

        def serve():
            try:
                while True:
                    with listener.accept()[0] as line:
                        line.recv(4096)
                        line.sendall(response)
            except OSError:
                pass
        if response is not None:
            threading.Thread(target=serve, daemon=True).start()
        return f"http://carol:{PASSWORD}@{GATEWAY}:{listener.getsockname()[1]}"

    def test_the_environment_names_the_proxy(self):
        for variable in ("https_proxy", "HTTPS_PROXY"):
            self.open({variable: URL})
        self.assertEqual(set(self.tunnels()), {f"{self.w.address(node)}:{PORT}" for node in ("c1", "n1", "n3")})

    def test_a_firewall_drops_direct_connections(self):
        self.route("198.51.100.9")
        self.open({"https_proxy": URL})

    def test_the_proxy_resolves_names(self):
        self.open({"https_proxy": URL}, config_servers=[{"node": "c1", "address": f"c1.test:{PORT}"}])
        self.assertIn(f"c1.test:{PORT}", self.tunnels())

    def test_the_key_wins_over_the_environment(self):
        self.open({"https_proxy": self.fake_proxy(None), "no_proxy": "*"}, proxy=URL)

    def test_none_and_no_proxy_switch_it_off(self):
        self.open({"https_proxy": URL}, 4, proxy="none", deadline_s=1)
        self.open({"https_proxy": URL, "no_proxy": f"example.org, {NODES}.0/24"}, 4, deadline_s=1)
        self.assertEqual(self.tunnels(), [])

    def test_a_host_that_reaches_the_nodes_does_not_depend_on_the_proxy(self):
        self.route(GATEWAY)
        for url in (self.fake_proxy(None), self.fake_proxy(b"HTTP/1.1 403 No\r\n\r\n"), f"{GATEWAY}:1", "socks5://proxy.test", "%"):
            self.open({"https_proxy": url})

    def test_the_network_factor_sees_the_proxy_only_if_it_is_used(self):
        self.route(GATEWAY)
        refused = self.open({"https_proxy": URL}, 3, source=OTHER_HOST)
        self.assertEqual(self.w.explain(denial_ids(refused.err)[0])["address"], OTHER_HOST)
        self.open(source=OTHER_HOST, proxy=URL)

    def test_errors_name_the_proxy_and_its_status(self):
        wrong = f"http://carol:s3cret-guess@{PROXY}"
        self.assertRegex(self.open(code=4, proxy=wrong).err, f"{wording.THROUGH_PROXY} {PROXY}: status 40[17]: it needs a valid user name")
        self.assertRegex(self.open({"https_proxy": wrong}, 4, deadline_s=2).err, f"unreachable; cannot reach .* proxy {PROXY}: status 40[17]")
        closed_port = [{"node": "c1", "address": f"{self.w.address('c1')}:22"}]
        self.assertIn("status 403: it must allow CONNECT", self.open(code=4, proxy=URL, config_servers=closed_port).err)
        self.assertIn("https_proxy was not used: only", self.open({"https_proxy": f"socks5://carol:{PASSWORD}@a"}, 4, deadline_s=2).err)
        self.assertRegex(self.open(code=2, proxy=f"http://carol:{PASSWORD}").err, r"line \d+: proxy: the URL must have the form")

    def test_a_hostile_proxy(self):
        for response, words in ((b"HTTP/1.1 502 \x1b[2J" + PASSWORD.encode() + b"\r\n\r\n", "status 502: it could not reach"),
                                (b"HTTP/1.1 200 OK\r\n" + b"A: b\r\n" * 3000, "longer than 16384 bytes"),
                                (b"HTTP/1.1 200 OK\r\n\r\nextra", "data after its response"), (b"SSH-2.0-x\r\n", "not HTTP/1"),
                                (b"", "closed the connection without a response")):
            self.assertIn(words, self.open(code=4, proxy=self.fake_proxy(response)).err)

    def test_commands_and_payloads(self):
        env, value = {"https_proxy": URL}, "large value " * 30000
        self.run_on_host("connect", self.invitation, "--key", self.w.owner_key, env=env)
        self.run_on_host("secret", "put", "shop/large", env=env, stdin=value.encode())
        got = self.run_on_host("secret", "get", "shop/large", "--config", self.config(proxy=URL, owners=[{"owner": self.w.owner}]))
        self.assertTrue(got.out == value)

    def test_nodes_never_use_the_proxy(self):
        """They were started with https_proxy, and keep dialling a node that is down."""
        self.w.localnet("kill", "n2", "n3")
        self.w.localnet("start", "n3", env={"https_proxy": URL})
        self.addCleanup(self.w.localnet, "start", "n2")
        self.assertEqual(self.tunnels(), [])


if __name__ == "__main__":
    if "PROXY_TEST_INSIDE" not in os.environ:
        user = [] if os.geteuid() == 0 else ["--map-root-user"]
        os.execvpe("unshare", ["unshare", *user, "--net", sys.executable, *sys.argv], os.environ | {"PROXY_TEST_INSIDE": "1"})
    unittest.main(verbosity=2)
