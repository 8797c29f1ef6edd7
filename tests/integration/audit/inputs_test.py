#!/usr/bin/python3
# inputs_test: an auditor can tell what a token key signed or decrypted, without having to trust the node.
"""The auditor works on the host of n3, which has the keys, and has only the network's first documents."""
import base64
import hashlib
import json
import os
import re
import shutil
import unittest

import control_proxy
import testnet
import wording
import world
from browser import Browser
from enfilade_ref import proto
from world import BIN, execute

MESSAGES = (b"release 1.4\n", b"release 1.5\n")
DIGESTS = [hashlib.sha256(message).hexdigest() for message in MESSAGES]
NEVER = hashlib.sha256(b"never signed").hexdigest()


def succeed(*arguments):
    done = execute(arguments, w.env)
    assert done.code == 0, done
    return done.out


def make_key(use):
    """Under the name `use` in client.yaml."""
    id_, text = os.urandom(16).hex(), w.config().read_text()
    owner = re.search(r"owner: \"?([^\s\"]+)", text)[1]
    (w.tmp / "key.pem").write_text(succeed(BIN / "enfilade-tokend", "key", "--config", w.net / "nodes/n3/tokend.yaml", "--use", use,
                                           "--owner", owner, "--policy", "plain", "--id", id_))
    w.config(use).write_text(re.sub(r"envelope: \w{32}", f"envelope: {id_}", text))
    w.run("seal", "--config", w.config(use), "--operation", "unlock", "--policy", w.net / "config/policy-plain.note", "--id", id_,
          "--stage", "gate:1:n1", "--stage", "final:1:n3", "--owner-key", w.net / "keys/owner-dba.pem", "--use", use,
          "--public-key", w.tmp / "key.pem", "--out", w.net / f"client/documents/envelope-{id_}.note")


def walk(verb, config, *more):
    done = world.patiently(lambda: w.enfilade(verb, "unlock", *more, config=config), lambda done: wording.TOO_FEW_COSIGNATURES in done.err)
    assert done.code == 0, done


def setUpModule():
    global w, browser
    w = testnet.Network("inputs")
    unittest.addModuleCleanup(w.close)
    shutil.copytree(w.net / "nodes/n3/documents", w.dir / "first-day")
    w.localnet("start")
    for use in ("sign", "decrypt"):
        make_key(use)
    walk("open", "client")
    walk("open", "sign")
    for number, message in enumerate(MESSAGES):
        (w.tmp / f"message-{number}").write_bytes(message)
        walk("sign", "sign", "--in", w.tmp / f"message-{number}")
    (w.tmp / "mail.jwk").write_text(w.run("decrypt", "unlock", "--jwk", "--config", w.config("decrypt")).out)
    for name in ("read.jwe", "unread.jwe"):
        succeed("jose", "jwe", "enc", "--compact", "--key", w.tmp / "mail.jwk", "--input", '{"protected": {"enc": "A256GCM"}}',
                "--detached", w.tmp / "message-0", "--output", w.tmp / name)
    walk("decrypt", "decrypt", "--in", w.tmp / "read.jwe")
    world.until(lambda: all(len(row["entries"]) >= 2 for node in ("n1", "n3") for row in rows("report", node=node)), 10, "the logs spread")
    browser = Browser(w.tmp / "browser", w.env)
    unittest.addModuleCleanup(browser.close)


def audit(*words, code=0, node="n3", socket=None):
    config, pin = w.tmp / "operator.yaml", re.search(r"root_hash: \w+", w.config().read_text())[0]
    config.write_text(f"enfilade: client/v1\nnetwork: {testnet.DOMAIN}\nroot: {w.net}/config/root.note\n{pin}\ndocuments: {w.dir}/first-day\n"
                      f"nodes: [{{node: {node}, control: {socket or w.state(node) / 'control'}}}]\n")
    done = w.enfilade("audit", *words, "--config", config, config=None)
    assert code in (None, done.code), done
    return done


def rows(*words, **options):
    return [row for row in json.loads(audit(*words, "--json", **options).out) if row["outcome"] != "refused"]


def sender_of(path):
    def decode(text):
        return base64.urlsafe_b64decode(text + "==")
    key = json.loads(decode(path.read_text().partition(".")[0]))["epk"]
    return (b"\x04" + decode(key["x"]) + decode(key["y"])).hex()


def changing_inputs(change):
    """change(the KeyInputs of one answer, by digest)"""
    def edit(answer):
        salts = {digest: salt for salt in answer["salts"] for digest in DIGESTS if digest.encode() in salt["input"]}
        inputs = {digest: proto.unpack("KeyInput", salt["input"]) for digest, salt in salts.items()}
        if len(inputs) == len(DIGESTS):
            change(inputs)
        for digest, salt in salts.items():
            salt["input"] = proto.pack("KeyInput", inputs[digest])
    return control_proxy.serving(w, "n3", control_proxy.editing(control_proxy.SALTS, "Salts", edit))


class Inputs(unittest.TestCase):
    def test_the_report_tells_each_use(self):
        truth = [("decrypt", sender_of(w.tmp / "read.jwe")), ("sign", DIGESTS[1]), ("sign", DIGESTS[0]), ("open", None), ("open", None)]
        self.assertEqual([(row.get("use"), row.get("input")) for row in rows("report")], truth)
        self.assertEqual([row["input"] for row in rows("report", "--use", "sign")], DIGESTS[::-1])
        audit("report", "--json", "--use", "signature", code=2)

    def test_the_page(self):
        audit("report", "--out", w.tmp / "page.html")
        browser.open((w.tmp / "page.html").as_uri())
        browser.picture("inputs", height=1300)
        for words in (f"Signed the digest {DIGESTS[0]}", f"Decrypted with the sender's key {sender_of(w.tmp / 'read.jwe')}"):
            self.assertIn(words, browser.text(".list"))
        browser.run("[...document.getElementById('use').options].find(option => option.text.startsWith('sign (')).selected = true")
        self.assertEqual(re.findall(r"Signed|Decrypted", browser.text(".list")), ["Signed", "Signed"])

    def test_lookup(self):
        self.assertRegex(audit("lookup", w.tmp / "message-0").out, r"^\S+Z  sign  granted  workload web-1, operation unlock, .* n3:\d+\n    ")
        self.assertIn(f"digest: {DIGESTS[0]}", audit("lookup", w.tmp / "message-0").out)
        self.assertIn("an ordinary secret leaves no digest", audit("lookup", "--digest", NEVER, code=3).err)
        self.assertEqual([row["input"] for row in rows("lookup", "--digest", DIGESTS[1])], [DIGESTS[1]])
        self.assertEqual([row["use"] for row in rows("lookup", w.tmp / "read.jwe")], ["decrypt"])
        for words in (["--digest", NEVER], [w.tmp / "unread.jwe"]):
            self.assertEqual(audit("lookup", *words, code=3).out, "")
        for words in ([], ["--digest", "abc"], [w.tmp / "absent"], [w.tmp], [w.tmp / "message-0", "--digest", NEVER]):
            audit("lookup", *words, code=2)

    def test_an_earlier_stage_can_tell_too(self):
        self.assertEqual(len(rows("lookup", "--digest", DIGESTS[0], node="n1")), 1)

    def test_a_mirror_can_tell_too(self):
        world.until(lambda: audit("lookup", "--digest", DIGESTS[0], node="n2", code=None).code == 0, 10, "n2 has copied the input")

    def test_a_host_without_the_salts_does_not_say_never(self):
        with control_proxy.serving(w, "n3", control_proxy.editing(control_proxy.SALTS, "Salts", lambda m: m.update(salts=[]))) as socket:
            self.assertIn("is not known here", audit("lookup", "--digest", DIGESTS[0], socket=socket, code=4).err)
            self.assertEqual([row["outcome"] for row in rows("report", "--use", "sign", socket=socket, code=4)], ["missing"])

    def test_a_node_that_withholds_inputs_does_not_get_a_never(self):
        with control_proxy.serving(w, "n3", control_proxy.editing(control_proxy.SALTS, "Salts",
                                                                  lambda m: [s.update(input=b"") for s in m["salts"]])) as socket:
            audit("lookup", "--digest", DIGESTS[0], code=4, socket=socket)
            self.assertEqual([row.get("use") for row in rows("report", socket=socket)], [None, None, None, None, "open"])

    def test_a_false_input_is_noticed(self):
        def other_digest(inputs):
            inputs[DIGESTS[0]]["chain"] = inputs[DIGESTS[0]]["chain"].replace(DIGESTS[0].encode(), NEVER.encode())

        def other_walk(inputs):
            inputs[DIGESTS[0]] = inputs[DIGESTS[1]]

        def other_nonce(inputs):
            inputs[DIGESTS[0]]["client_nonce"] = bytes(32)

        def other_link(inputs):
            link = proto.unpack("LinkBody", inputs[DIGESTS[0]]["link_body"])
            inputs[DIGESTS[0]]["link_body"] = proto.pack("LinkBody", {**link, "issued_ms": link["issued_ms"] + 1})

        for change in (other_digest, other_walk, other_nonce, other_link):
            with self.subTest(change.__name__), changing_inputs(change) as socket:
                false = rows("report", "--out", w.tmp / "false.html", code=5, socket=socket)[2]
                self.assertEqual((false.get("false_input"), false.get("input"), false.get("use")), (True, None, None))
                self.assertIn("FALSE INPUT", (w.tmp / "false.html").read_text())
                self.assertEqual(audit("lookup", "--digest", NEVER, code=5, socket=socket).out, "")


class Stored(unittest.TestCase):
    """Runs after Inputs, and erases the salts of n1."""

    def test_inputs_are_erased_with_the_salts(self):
        needles = {"digest": DIGESTS[0].encode()}
        w.localnet("stop", "n1")
        self.assertTrue(world.files_find(w.state("n1"), needles))
        succeed(BIN / "enfilade-node", "erase-salts", "--config", w.node_yaml("n1"), "--below", 1000)
        self.assertEqual(world.files_find(w.state("n1"), needles), [])


if __name__ == "__main__":
    unittest.main(verbosity=2)
