# procedures_test: takes one network through the procedures of deploy/manual/nodes.md. The cases are the steps, in order.
"""The secret needs all four nodes. After each step it opens, the ledgers verify, and each log continues what it was."""
import json
import os
import secrets
import select
import shutil
import subprocess
import termios
import unittest

import yaml

import rosters
import testnet
import wording
import world
from founded import Founded
from story import story

OWN_TOKEN = """enfilade: tokend/v1
network: example.net
module: /usr/lib/softhsm/libsofthsm2.so
softhsm_conf: own.conf
pin_file: own.pin
identity: own.pem
token: own
profile: 1
socket: own.sock
"""


def init_token(env, pin):
    """SoftHSM's tool reads PINs from a terminal: the officer's and the user's, twice each."""
    ours, theirs = os.openpty()
    with subprocess.Popen(["softhsm2-util", "--init-token", "--free", "--label", "own"], env=env,
                          stdin=theirs, stdout=theirs) as tool:
        os.close(theirs)
        said = b""
        for count in range(4):
            while said.count(b"PIN: ") <= count or termios.tcgetattr(ours)[3] & termios.ECHO:
                said += os.read(ours, 1024) if select.select([ours], [], [], 0.02)[0] else b""
            os.write(ours, f"{pin}\n".encode())
    os.close(ours)
    assert tool.returncode == 0, said


def network(name):
    w = Founded(name, tpm=False)
    draft, = (w.home("c1") / "policies").iterdir()
    policy = yaml.safe_load(draft.read_text())
    draft.write_text(yaml.safe_dump(policy | {"stages": [stage | {"need": 2} for stage in policy["stages"][:2]]}, sort_keys=False))
    w.change("grace", "frank")
    w.on("frank", "secret", "put", "shop/db", stdin=testnet.SECRET.encode())
    return w


def admit(w, host, *words):
    """Runs a command that waits for a change, and has that change signed."""
    w.describe_node(w.begin(host, "node", *words))
    w.plan("dave", "--allow-outage")
    w.sign("dave")
    w.finish(host)
    w.settle("dave")


def assert_holds(w, logs):
    """`logs` has each node's log as it was seen last."""
    world.until(lambda: w.on("web-1", "secret", "get", "shop/db", code=None).out == testnet.SECRET, 10, "the secret opens")
    for node in ("n1", "n2", "n3", "n4"):
        was, logs[node] = logs.get(node, ""), w.on("alice", "audit", "show", node, "--from", 0, "--count", 1000).out
        assert logs[node].startswith(was), f"{node}:\n{was}\n{logs[node]}"
    w.on("alice", "audit", "verify")
    w.on("alice", "audit", "evidence")  # a fork is exit code 5


@story
class Procedures(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w, cls.logs = cls.enterClassContext(network("procedures")), {}
        assert_holds(cls.w, cls.logs)

    def tearDown(self):
        assert_holds(self.w, self.logs)

    def refuses(self, host, words, code, why):
        self.assertIn(why, self.w.node(host, *words, code=code).err)

    def result(self, host, *words):
        return json.loads(self.w.node(host, *words, "--json").out)

    def without_waiting(self):
        return self.w.invitation, "--wait", 0

    def join(self, name, like, *options):
        return "join", name, *self.without_waiting(), *self.w.place(like), *options

    def step_1_a_node_moves_with_its_log(self):
        w, moved = self.w, self.w.dir / "n1.moved"

        def salts(host):
            return world.execute([world.BIN / "enfilade-node", "export-salts", "--config", w.etc(host) / "node.yaml"]).out
        w.node("n1", "stop")
        with open(w.etc("n1") / "node.yaml", "a", encoding="utf-8") as file:
            file.write("limits:\n  denial_days: 7")
        before = salts("n1")
        self.assertEqual(self.result("n1", "move", "--plaintext", moved)["state"], "moved")
        self.refuses("n1", ["start"], 2, "a move has disabled")
        self.refuses("n1", self.join("n1", "n1"), 2, "a move has disabled")

        restore = "restore", moved, w.invitation, "--address", w.address("n11")
        self.assertEqual(self.result("n1b", *restore, "--wait", 0)["state"], "pending")
        self.assertIn("denial_days: 7", (w.etc("n1b") / "node.yaml").read_text())
        self.assertTrue(salts("n1b") == before != "")
        admit(w, "n1b", *restore)

    def step_2_an_outdated_store_is_never_used(self):
        w = self.w
        w.node("n1b", "stop")
        self.assertEqual(self.result("n1c", "restore", w.dir / "n1.moved", *self.without_waiting())["state"], "pending")
        self.assertFalse((w.state("n1c") / "store").exists())
        w.node("n1b", "start")

    def step_3_join_can_be_repeated_and_refuses_mistakes(self):
        w = self.w
        self.refuses("n5", ["join", "n5", *self.without_waiting(), "--address", "n5.test", "--region", "r5", "--operator", "op5"], 2, "--listen")
        self.refuses("n5", self.join("n5", "n5", "--existing"), 2, "tokend.yaml")
        self.refuses("n5", self.join("n2", "n5"), 2, "new name")
        self.assertEqual(list(w.etc("n5").iterdir()), [])
        self.assertEqual(*(self.result("n5", *self.join("n5", "n5"))["fingerprint"] for _ in range(2)))
        self.refuses("n5", self.join("n9", "n5"), 2, wording.ONE_NODE_PER_HOST)

    def step_4_keys_rotate_under_the_same_name(self):
        w = self.w
        self.assertEqual(self.result("n2", "backup", "--plaintext", w.dir / "n2.saved")["state"], "saved")
        self.refuses("n2", ["rotate", "log"], 2, "n2 needs a new name")
        self.assertEqual(self.result("n2", "rotate", "pin")["state"], "rotated")
        self.assertNotEqual((w.etc("n2") / "pin").read_bytes(), (w.dir / "n2.saved/pin").read_bytes())

        for key, other in (("mirror", "identity"), ("identity", "mirror")):
            first = w.begin("n2", "node", "rotate", key)["fingerprint"]
            w.interrupt("n2")
            self.refuses("n2", ["rotate", other], 2, "is not finished")
            admit(w, "n2", "rotate", key)
            self.assertIn({"name": "n2", "fingerprint": first}, w.described["nodes"])

    def step_5_an_old_backup_is_restored_and_the_old_copy_is_shut_out(self):
        w, saved = self.w, self.w.dir / "n2.saved"
        restore = "restore", saved, w.invitation, "--address", w.address("n12")
        self.refuses("n2", ["backup", "--plaintext", saved], 2, "holds a finished backup")
        self.refuses("n3", ["restore", saved], 2, "never overwrites a node")
        shutil.copytree(saved, w.dir / "n2.cut")
        (w.dir / "n2.cut/tokens.tar").write_bytes(b"")
        self.refuses("n2b", ["restore", w.dir / "n2.cut"], 5, "is damaged")
        self.refuses("n2b", restore, 4, f"n2 {wording.STILL_ANSWERS}")
        w.kill("n2")
        w.node("n3", "stop")
        self.refuses("n2b", restore, 4, "mirror n3 does not answer")
        w.node("n3", "start")

        self.assertEqual(*(self.result("n2b", *restore, "--wait", 0)["fingerprint"] for _ in range(2)))
        mirror = (w.etc("n2b") / "pending.entry").read_text().split("mirror: ")[1]
        self.assertNotIn(mirror.encode(), (saved / "documents.tar").read_bytes(), "a retired key")
        admit(w, "n2b", *restore)
        self.refuses("n2", ["start"], 2, "this copy must stay off")

    def step_6_a_node_joins_with_a_token_that_its_operator_has_made(self):
        w, etc, pin = self.w, self.w.etc("n6"), secrets.token_hex(8)
        (etc / "own").mkdir(parents=True)
        (etc / "own.conf").write_text(f"directories.tokendir = {etc}/own\n")
        (etc / "own.pin").touch(0o600)
        (etc / "own.pin").write_text(pin)
        init_token(w.env | {"SOFTHSM2_CONF": str(etc / "own.conf")}, pin)
        for more, why in (("node: n9\ntag_profile: 2", "must say"), ("node: n6", "tag_profile: 2")):
            (etc / "tokend.yaml").write_text(OWN_TOKEN + more)
            self.refuses("n6", self.join("n6", "n6", "--existing"), 2, why)

        (etc / "tokend.yaml").write_text(f"{OWN_TOKEN}node: n6\ntag_profile: 2", newline="\r\n")
        admit(w, "n6", "join", "n6", w.invitation, *w.place("n6"), "--existing")
        self.assertEqual(self.result("n6", "start")["state"], "serving")


class NotConnected(unittest.TestCase):
    """The hosts get their documents as files, as in deploy/manual/guides/air-gapped.md."""

    def setUp(self):
        self.w = self.enterContext(testnet.Network("files", 1, mirrors=False, rules=testnet.stages(testnet.stage("gate")), sealed_to=["gate:1:n1"]))

    def node(self, host, *words, code=0):
        return self.w.run("node", *words, "--dir", rosters.host(self.w, host), code=code)

    def test_a_node_without_mirrors_is_restored(self):
        w, documents = self.w, ("--documents", self.w.served)
        w.localnet("start")
        self.assertIn("n1 is running", self.node("n1", "move", "--plaintext", "moved", code=4).err)
        self.node("n1", "backup", "--plaintext", "saved")
        w.localnet("stop")
        shutil.rmtree(rosters.host(w, "n1"))

        self.assertIn("no node mirrors the log of n1", self.node("n1", "restore", "saved", *documents, code=2).err)
        self.node("n1", "restore", "saved", *documents, "--lose-log", code=None)
        self.assertIn("the roster lacks", self.node("n1", "start", *documents, code=4).err)
        rosters.publish(w, rosters.with_entry(rosters.text(w), "n1", (rosters.host(w, "n1") / "pending.entry").read_text()))
        self.node("n1", "start", *documents)
        w.localnet("start")
        self.assertEqual(w.run("open", "unlock", config="client").out, testnet.SECRET)

    def test_a_configuration_server_moves_and_skips_a_forged_roster(self):
        w, documents, roster = self.w, ("--documents", self.w.dir / "carried"), (self.w.served / "roster.note").read_bytes()
        shutil.copytree(w.served, w.dir / "carried")
        self.node("c1", "move", "--plaintext", "moved")
        self.node("c1b", "restore", "moved", *documents)
        (w.dir / "carried/roster.note").write_bytes(roster.replace(b"region: west", b"region: evil"))
        self.assertIn("skipped", self.node("c1b", "start", *documents).err)
        self.assertEqual((rosters.host(w, "c1b") / "documents/roster.note").read_bytes(), roster)
        w.localnet("start")
        self.assertEqual(w.run("open", "unlock", config="client").out, testnet.SECRET)


if __name__ == "__main__":
    unittest.main(verbosity=2)
