#!/usr/bin/python3
# many_envelopes_test: a network serves more envelopes than it holds in memory. Usage: many_envelopes_test.py ENVELOPES POLICIES
import json
import os
import pathlib
import re
import shutil
import sys
import time
import unittest

import many_envelopes
import testnet
import wording
import world
from enfilade_ref import proto, wire

ENVELOPES, POLICIES = int(sys.argv.pop(1)), int(sys.argv.pop(1))
FILLED = ("c1", "n3")  # every walk needs n3
WITHDRAWN = 70
BRIEF = 7  # envelopes that end tomorrow
RESEALED, FRAIL = (f"f{i:031x}" for i in range(2))


class Envelopes(unittest.TestCase):
    """One story: each step builds on the one before."""

    def setUp(self):
        self.w = testnet.Network("scale", fake_clock=True)
        self.addCleanup(self.w.close)
        self.file = next(self.w.net.glob("config/envelope-*.note"))
        self.text = self.file.read_text().partition("\n\n")[0] + "\n"
        self.sign = testnet.signer(self.w.net / "keys/owner-dba.pem", "year.example/owner/dba")
        self.bulk = self.w.net / "config/envelopes"
        self.bulk.mkdir()
        (self.w.net / "nodes/n3/documents/envelopes").symlink_to(self.bulk)

    def copy(self, name, generation=1, old="", new=""):
        """Well signed, but its shares are another envelope's."""
        text = re.sub(r"\nid: \w+", f"\nid: {name}", self.text).replace("generation: 1\n", f"generation: {generation}\n")
        self.assertIn(old, text)
        return self.sign(text.replace(old, new))

    def publish(self, name, note):
        (self.bulk / ".new").write_text(note)
        (self.bulk / ".new").rename(self.bulk / f"{name}.note")

    def logged(self, words, seconds=10):
        for node in FILLED:
            world.until(lambda node=node: re.search(words, self.w.log(node)), seconds, f"{node} logs '{words}'")

    def served(self, node, name):
        line = world.Line(self.w, node)
        try:
            line.socket.sendall(wire.frame("GetDocuments", {"wants": [{"type": "envelope", "name": name}]}))
            answer = line.read(int.from_bytes(line.read(4), "big"))
        finally:
            line.close()
        return [note["text"].decode() for note in proto.unpack("Documents", answer[1:])["notes"]]

    def await_served(self, *names):
        """A node gets an envelope from its folder or from another node, whichever is faster."""
        world.until(lambda: all(self.served(node, name) for node in FILLED for name in names), 20, f"both serve {names}")

    def accepted(self):
        rows = self.w.status()
        return {node: rows[node]["counters"]["documents"] for node in FILLED}

    def opens(self):
        for file in self.w.net.glob("client/**/envelope-*.note"):  # it must come from the server
            file.unlink()
        world.until(lambda: self.w.enfilade("open", "unlock").out == "open sesame", 10, "the secret opens")

    def make_policies(self):
        text, _, signatures = (self.w.net / "config/policy-plain.note").read_text().partition("\n\n")
        name = next(word for word in signatures.split() if "/policy" in word)
        sign = testnet.signer(self.w.net / "keys/policy.pem", name)
        for i in range(POLICIES):
            for folder in ("config", "nodes/n3/documents"):
                (self.w.net / folder / f"policy-p{i}.note").write_text(sign(text.replace("name: plain", f"name: p{i}") + "\n"))
        self.w.run("document", "status", "--network", self.w.net)

    def fill(self):
        self.publish("resealed-2", self.copy(RESEALED, 2))
        self.publish("frail", self.copy(FRAIL, 1, "node: n3", "node: gone"))
        issued, expires = (time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + days * testnet.DAY)) for days in (-9, 0.9))
        for i in range(BRIEF):
            self.publish(f"brief-{i}", self.copy(f"e{i:031x}", 1, re.search(r"issued: .*\nexpires: .*", self.text)[0],
                                                 f"issued: {issued}\nexpires: {expires}"))
        self.w.localnet("start")
        self.opens()
        self.await_served(RESEALED, FRAIL, *(f"e{i:031x}" for i in range(BRIEF)))
        began, before = time.monotonic(), self.accepted()
        staged = self.w.dir / "staged"
        staged.mkdir()
        for i in range(ENVELOPES):
            (staged / f"e{i}.note").write_text(self.copy(f"a{i:031x}", 1, "policy: plain", f"policy: p{i % POLICIES}"))
        self.bulk.rename(self.w.dir / "few")  # the first ones are in the stores alone from now on
        staged.rename(self.bulk)
        world.until(lambda: all(count >= before[node] + ENVELOPES for node, count in self.accepted().items()), 20 + ENVELOPES // 100,
                    "both have all envelopes")
        print(f"{ENVELOPES} envelopes signed and taken in {time.monotonic() - began:.0f} s", flush=True)

    def cost(self, node, when):
        proc = pathlib.Path(f"/proc/{self.w.pid(node)}")
        ticks = sum(int(n) for n in (proc / "stat").read_text().rpartition(")")[2].split()[11:13])
        kib = {key: int(value) for key, value in re.findall(r"(VmRSS|RssAnon):\s+(\d+)", (proc / "status").read_text())}
        print(f"{node} {when}: {ticks / os.sysconf('SC_CLK_TCK'):.2f} s of processor time, {kib['VmRSS'] // 1024} MiB resident, "
              f"{kib['RssAnon'] // 1024} MiB of it no file's", flush=True)

    def restart(self):
        self.publish("last", self.copy("b" * 32))
        self.await_served("b" * 32)
        for node in FILLED:
            self.w.localnet("stop", node)
            self.w.localnet("start", node)
            self.cost(node, "when ready")
            self.assertEqual([d for d in self.w.status()[node]["documents"] if d["type"] == "envelope"], [])

    def check_recall(self):
        before = self.w.status()["n3"]["counters"]["documents"]
        self.opens()
        self.assertEqual(self.w.status()["n3"]["counters"]["documents"], before, "n3 took its own envelope for a new one")
        for i in range(0, ENVELOPES, ENVELOPES // 4):
            self.assertEqual(self.served("c1", f"a{i:031x}"), [(self.bulk / f"e{i}.note").read_text()])

    def check_policies(self):
        """n1 fetches them all. A workload that has them all in its folder judges the one that it needs."""
        def policies():
            return {d["name"] for d in self.w.status()["n1"]["documents"] if d["type"] == "policy"}
        world.until(lambda: len(policies()) == POLICIES + 1, 30, "n1 has every policy")
        for file in self.w.net.glob("config/policy-p[0-9]*.note"):
            (self.w.net / "client/documents" / file.name).write_bytes(file.read_bytes())
        self.opens()
        self.assertEqual([file.name for file in self.w.net.glob("client/state/policy-*")], ["policy-plain.note"])

    def check_margins(self):
        done = self.w.enfilade("network", "status", "--envelopes", "--json")
        worst = json.loads(done.out)[0]
        self.assertEqual((done.code, worst["id"], worst["lacks"], worst["lost"]), (4, FRAIL, 1, ["gone"]))
        self.assertIn("only its 1024 worst", done.err)
        world.until(lambda: wording.ONE_FAILURE_TOO_MANY in self.w.enfilade("network", "status").out, 10,
                    "the census knows it")

    def check_generations(self):
        self.publish("rival", self.copy("a" + "0" * 30 + "1", 1, "operation: unlock", "operation: other"))
        self.logged(f"another envelope of version 1 {wording.ACCEPTED_EARLIER}", 30)
        self.publish("resealed-1", self.copy(RESEALED, 1))
        for node in FILLED:
            world.until(lambda node=node: any((d["name"], d["version"]) == (RESEALED, 1) for d in self.w.status()[node]["documents"]),
                        30, f"{node} takes the older generation")
            self.assertIn((RESEALED, 2), [(d["name"], d["version"]) for d in self.w.status()[node]["documents"]])
            self.assertEqual(self.served(node, RESEALED), [self.copy(RESEALED, 2)])

    def check_reseal(self):
        out = self.w.tmp / "resealed"
        self.w.run("reseal", "--config", self.w.config(), "--owner-key", self.w.net / "keys/owner-dba.pem", "--out", out, "--all", self.file)
        second = next(out.glob("*.note"))
        self.publish("second", second.read_text())
        name = re.search(r"\nid: (\w+)", self.text)[1]
        world.until(lambda: self.served("c1", name) == [second.read_text()], 30, "c1 hands out generation 2")
        self.opens()

    def check_unasked(self):
        """With --newest a server is asked about the first alone: it has a newer generation of the last."""
        files = [self.w.tmp / name for name in ("first.note", "last.note")]
        files[0].write_text(self.copy("b" * 32))
        files[1].write_text(self.copy(RESEALED, 1))
        for options, generation in ((["--newest"], 1), ([], 2)):
            done = self.w.enfilade("reseal", "--owner-key", self.w.net / "keys/owner-dba.pem", "--out", self.w.tmp, "--json", *options, *files)
            self.assertEqual([json.loads(line).get("generation") for line in done.out.splitlines()], [1, generation], done.out)

    def check_endings(self):
        """Of envelopes that are in the stores alone."""
        def endings():
            return [[(e["type"], e["version"]) for e in row["endings"] if "envelope" in e["type"]] for row in map(self.w.status().get, FILLED)]
        world.until(lambda: endings() == 2 * [4 * [("envelope", 1)] + [("envelope-more", BRIEF - 4)]], 10, "both know what ends")
        self.assertIn(f"{BRIEF - 4} more envelopes expire, the first at", self.w.enfilade("network", "status").out)

    def check_names(self):
        """For an auditor who has the envelope in the folder of envelopes alone: n3 tells only the first 1,024 of its own."""
        copied, last = many_envelopes.Copies(self.w), "f" * 32
        copied.policy_text = copied.policy_text.replace("[unlock]", "[unlock, other]")  # else the policy would tell
        copied.policies = POLICIES * [None]
        copied.add_policies(1)
        copied.seal_real(last, POLICIES)
        world.until(lambda: self.w.enfilade("open", "unlock", config=last).code == 0, 10, "the last of all opens")
        documents = self.w.tmp / "audited"
        shutil.copytree(self.w.net / "config", documents, ignore=shutil.ignore_patterns("envelope*"))
        (documents / "envelopes").symlink_to(self.bulk)
        text = re.sub(r"(?m)^documents: .*", f"documents: {documents}", re.sub(r"(?m)^state: .*\n", "", self.w.config().read_text()))
        text = re.sub(r"(?m)^  - .node: n[12], control.*\n", "", text)
        self.w.config("auditor").write_text(re.sub(r"envelope: \w+", "envelope: " + "0" * 32, text))
        report = json.loads(self.w.enfilade("audit", "report", "--json", config="auditor").out)
        self.assertEqual({walk.get("operation") for walk in report if walk["outcome"] == "granted"}, {"unlock"})

    def check_withdrawal(self):
        """The status stops the older generations from being served, and deletes none."""
        self.publish("resealed-2", self.copy(RESEALED, 2))
        for i in range(WITHDRAWN):
            self.publish(f"next-{i}", self.copy(f"a{i:031x}", 2))
        self.w.run("document", "status", "--network", self.w.net, "--withdraw-older")
        world.until(lambda: self.served("c1", RESEALED + "-1") == [], 20, "the first generation is withdrawn")
        self.assertEqual(self.served("c1", RESEALED), [self.copy(RESEALED, 2)])
        self.assertEqual(self.served("c1", f"a{WITHDRAWN:031x}"), [(self.bulk / f"e{WITHDRAWN}.note").read_text()])
        self.opens()

    def check_renewal(self):
        """Of those that end, the one that was renewed loses its old text, and no other."""
        name, renewed = f"e{0:031x}", self.copy(f"e{0:031x}")
        self.publish("renewed", renewed)
        for node in FILLED:
            world.until(lambda node=node: self.served(node, name) == [renewed], 20, f"{node} has the renewed one")
        self.w.jump(2 * testnet.DAY)
        self.w.new_status()
        self.w.jump(testnet.DAY)  # a node deletes only after it has run for three days
        self.logged("deleted 1 renewed envelopes", 20)
        self.assertEqual(self.served("c1", name), [renewed])
        world.until(lambda: f"{BRIEF - 5} more envelopes have expired" in self.w.enfilade("network", "status").out, 10, "the others are over")

    def test_story(self):
        self.make_policies()
        self.fill()
        self.restart()
        self.check_recall()
        self.check_policies()
        self.check_margins()
        self.check_endings()
        self.check_generations()
        self.check_unasked()
        self.check_reseal()
        self.check_names()
        self.check_withdrawal()
        self.check_renewal()
        for node in FILLED:
            self.cost(node, "at the end")


if __name__ == "__main__":
    unittest.main()
