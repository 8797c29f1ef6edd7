#!/usr/bin/python3
# many_test: in a network with many applications, readers download only what they need, and verify it as in a small one.
import contextlib
import json
import re
import socket
import ssl
import threading
import unittest

import yaml
from cryptography import x509
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ed25519

import adding
import guest_visits
import logins
import world
from enfilade_ref import wire
from founded import ADMINS, DOMAIN
from many_applications import Applications, with_grants
from root_chain import RootChain
from story import story

KIB = 1024
COUNT = 60 if world.IS_LONG else 24
FIRST_OWNERS = ("carol", "bob", "alice")


def version_of(root):
    return int(re.search(r"(?m)^version: (\d+)$", root)[1])


def roots_for_workload(w, first):
    """Returns the page of roots that c1 sends to web-1."""
    certificate = x509.load_pem_x509_certificate((w.etc("web-1") / "device.pem").read_bytes())
    key = serialization.load_pem_private_key((w.etc("web-1") / "device.key").read_bytes(), None)
    with logins.Line(w, "c1", certificate=(certificate, key)) as line:
        page = line.get("GetDocuments", {"wants": [{"type": "root", "name": f"from-{first}"}]}, "Documents")
    return [one["text"].decode() for one in page["notes"]]


def add_application(w, prefix, workload):
    """The workload is waiting. Afterwards it opens a secret of the new prefix."""
    adding.agree(w, ("bob", "carol"), f"add --team {prefix}=carol,bob --workloads {workload} --for {prefix}", workload)
    w.on("carol", "secret", "put", f"{prefix}db", stdin=b"new")
    assert w.on(workload, "secret", "get", f"{prefix}db").out == "new"


def add_server(w, node):
    """The node is waiting. `agree` ends only when it has started, and has the network's documents."""
    adding.agree(w, ("alice", "bob"), f"add --nodes {node}=alice", node)


def join_server(w, node):
    w.places[node] = ["--region", "central", "--operator", "alice"]
    w.join(node)


@story
class Many(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = Applications("many", COUNT, secrets=3, first_owners=FIRST_OWNERS)
        cls.addClassCleanup(cls.w.close)

    def step_1_an_open_without_state_downloads_only_the_newest_root(self):
        w = self.w
        for name, value in (("shop/db", "open sesame"), ("app000/s02", "app000/s02")):
            w.forget_state()
            cost, done = w.measure("web-1", "secret", "get", name)
            self.assertEqual(done.out, value)
            self.assertLess(cost.bytes, len(w.newest("root")) + 100 * KIB)

    def step_2_people_still_get_every_root(self):
        with self.w.line() as line:
            page = line.get("GetDocuments", {"wants": [{"type": "root", "name": f"from-{COUNT - 10}"}]}, "Documents")["notes"]
        self.assertEqual([version_of(one["text"].decode()) for one in page], list(range(COUNT - 10, COUNT + 3)))

    def step_3_a_repeated_status_downloads_no_envelope_again(self):
        """The limit is this network's share of 1 MiB for 200 applications."""
        cost, done = self.w.measure("alice", "network", "status", "--json", code=None)
        self.assertEqual([node["documents_state"] for node in json.loads(done.out)["nodes"]], ["current"] * 5)
        self.assertNotIn("it is unknown", done.out)
        self.assertLess(cost.bytes, 1024 * KIB * COUNT // 200)

    def step_4_a_waiting_workload_downloads_only_news(self):
        w = self.w
        self.assertLess(w.measure_waiting("mail-1", lambda: w.enroll("mail-1")), 20 * KIB)
        add_application(w, "mail/", "mail-1")

    def step_5_so_does_one_that_may_read_the_inventory(self):
        """The network lists its key, and it waits until it lists its new TPM too."""
        w = self.w
        w.enroll("bare-1", tpm=False)
        adding.agree(w, ("bob", "carol"), "add --workloads bare-1 --for mail/ --weaker-evidence bare-1", "bare-1")
        self.assertLess(w.measure_waiting("bare-1", lambda: w.enroll("bare-1")), 20 * KIB)
        w.interrupt("bare-1")

    def step_6_so_does_a_waiting_node(self):
        w = self.w
        self.assertLess(w.measure_waiting("c2", lambda: join_server(w, "c2")), 20 * KIB)
        add_server(w, "c2")

    def step_7_an_invitation_gives_no_other_document(self):
        w = self.w
        pinned = yaml.safe_load((w.etc("web-1") / "client.yaml").read_text())["root_hash"]
        roster, anything = {"type": "roster"}, bytes(32)
        with logins.Line(w, "n1") as line:
            line.get("Introduce", {"root_hash": bytes.fromhex(pinned)}, "Documents")
            self.assertEqual(line.get("GetDocuments", {"wants": [roster]}, "Documents")["notes"][0]["text"].decode(), w.newest("roster"))
            for other in ({"type": "inventory"}, {"type": "policy", "name": "app000"}, {"type": "roster", "hash": anything},
                          {"type": "root", "hash": anything}, {"type": "policies"}):
                self.assertEqual(line.ask("GetDocuments", {"wants": [roster, other]})[0], "refused", other)


class Server:
    """Answers every request with these notes. It has no key of the network, which a workload without a roster cannot notice."""

    def __init__(self, w, notes):
        certificate, key = guest_visits.self_signed()
        (w.tmp / "server.pem").write_bytes(certificate.public_bytes(serialization.Encoding.PEM) + key.private_bytes(
            serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()))
        self.context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.context.load_cert_chain(w.tmp / "server.pem")
        self.context.set_alpn_protocols([f"enfilade/{world.CONNECTION_LEVEL}"])
        self.answer = wire.frame("Documents", {"notes": [{"text": one.encode()} for one in notes]})
        self.listener = socket.create_server((f"{w.subnet}.200", 0))
        w.cleanups.callback(self.listener.close)
        threading.Thread(target=self.serve, daemon=True).start()

    def serve(self):
        while self.listener.fileno() >= 0:
            with contextlib.suppress(OSError), self.context.wrap_socket(self.listener.accept()[0], server_side=True) as client:
                while client.recv(65536):
                    client.sendall(self.answer)


@story
class WithheldRoot(unittest.TestCase):
    """Setup's root is version 2, and 3 to 5 add applications. Version 7 gives the root role to another key, and 10 is the newest."""

    @classmethod
    def setUpClass(cls):
        w = cls.w = Applications("withheld", 3, secrets=1)
        cls.addClassCleanup(w.close)
        chain = cls.chain = RootChain(with_grants(w.newest("root")) + "\n", [(f"{DOMAIN}/{who}", w.keys[who]) for who in ADMINS])
        chain.renew(1)
        chain.hand_over(f"{DOMAIN}/successor", ed25519.Ed25519PrivateKey.generate())
        chain.renew(3)
        w.publish(chain.after(5))
        world.until(lambda: w.has_status_of(chain.notes[10]), 60, "the status names the newest root")

    def accepted_from(self, roots):
        """Lets a new pod ask a server that has only these roots. Returns the versions that it has stored, and its error."""
        w = self.w
        config = yaml.safe_load((w.etc("web-1") / "client.yaml").read_text())
        del config["documents"]
        config["config_servers"] = [{"node": "c1", "address": "%s:%d" % Server(w, roots).listener.getsockname()}]
        (w.etc("web-1") / "pod.yaml").write_text(yaml.safe_dump(config, sort_keys=False, width=1000))
        w.forget_state()
        done = w.on("web-1", "secret", "get", "shop/db", "--config", w.etc("web-1") / "pod.yaml", code=None)
        self.assertEqual(done.out, "")
        return sorted(version_of(file.read_text()) for file in (w.etc("web-1") / "client-state").glob("root-*.note")), done.err

    def step_1_a_node_sends_the_root_that_changes_a_role(self):
        self.assertEqual([version_of(root) for root in roots_for_workload(self.w, 3)], [7, 10])
        self.w.forget_state()
        self.assertEqual(self.w.on("web-1", "secret", "get", "shop/db").out, "open sesame")

    def step_2_a_workload_refuses_the_newest_without_it(self):
        notes = self.chain.notes
        self.assertEqual(self.accepted_from([notes[7], notes[10]])[0][-2:], [7, 10])
        stored, error = self.accepted_from([notes[6], notes[8], notes[9], notes[10]])
        self.assertEqual(max(stored), 6)
        self.assertRegex(error, "sent a document that was refused.*0 of")

    def step_3_a_node_also_sends_the_root_that_its_status_names(self):
        w = self.w
        for host in ("c1", "n2"):
            w.kill(host, ["signer"])
        self.chain.renew(2)
        w.publish(self.chain.after(10))
        self.assertEqual([version_of(root) for root in roots_for_workload(w, 3)], [7, 10, 12])


unittest.main()
