#!/usr/bin/python3
# documents_test: a client among documents that are old, that are another's, or whose secret is too long for it.
"""The nodes are cut off from each other, so that each has only the documents that the test or the workload gives it."""
import concurrent.futures
import os
import re
import unittest

import own_clocks
import wording
import world
import load
from attacker import People, edited, versioned
from enfilade_ref import note, proto
from story import story

SECRET = "the secret of load"
TOO_LONG = 256 * 1024 + 1
AHEAD = os.environ["ENFILADE_AHEAD_LIBRARY"]


@story
class DocumentsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = world.World("documents", start=False, mirrors=False)
        cls.addClassCleanup(cls.w.close)
        cls.people = People(cls.w)
        load.add_operation(cls.w, ["device: enrolled"])
        cls.id = re.search(r"envelope: ([0-9a-f]{32})", cls.w.config("load").read_text())[1]
        cls.two_owners()
        cls.too_long()
        cls.known_to_a_node()
        cls.start()
        (cls.w.dir / "unplug").write_text("peers")

    @classmethod
    def start(cls, *nodes, preload="", env=None):
        unplugged = {"LD_PRELOAD": f"{world.SHIMS / 'libunplug.so'} {preload}", "ENFILADE_UNPLUG": str(cls.w.dir / "unplug")}
        cls.w.localnet("start", *nodes, env=unplugged | (env or {}))

    @classmethod
    def run_tool(cls, *arguments, config="load"):
        done = cls.w.enfilade(*arguments, config=config)
        assert done.code == 0, done.err
        return done.out.strip()

    @classmethod
    def seal(cls, secret, id_, key, *more, folder="config"):
        """Into an envelope that the configuration server has, or who else reads the folder."""
        cls.run_tool(*cls.seal_words(secret, id_, key), "--out", cls.w.net / f"{folder}/envelope-{id_}-{key}.note", *more)

    @classmethod
    def seal_words(cls, secret, id_, key):
        return ("seal", "--operation", "load", "--policy", cls.w.net / "config/policy-load-policy.note", "--id", id_,
                *(word for stage in load.MEMBERS for word in ("--stage", stage)), "--owner-key", cls.w.net / f"keys/{key}.pem",
                "--in", secret)

    @classmethod
    def two_owners(cls):
        """The policy lets another owner seal too, who takes the id of the first one's envelope and a huge generation."""
        path, network = cls.w.net / "config/policy-load-policy.note", cls.people.network
        other = cls.run_tool("document", "vkey", "--key", cls.w.net / "keys/status.pem", "--name", f"{network}/owner/other", config=None)
        text = edited(versioned(note.parse(path.read_bytes())[0], 2), ('owners: [', f'owners: ["{other}", '))
        path.write_bytes(cls.people.sign(text, "policy", "owner-dba"))
        cls.run_tool("document", "status", "--network", cls.w.net, config=None)
        secret = cls.w.tmp / "other.secret"
        secret.write_text("what the other wants to be taken for it")
        cls.seal(secret, cls.id, "status", "--generation", "1000000")

    @classmethod
    def too_long(cls):
        """Another secret of the same operation, that no single call can return."""
        id_, secret, payload = "ab" * 16, cls.w.tmp / "long.secret", cls.w.net / "client/payload"
        secret.write_text("x" * TOO_LONG)
        payload.mkdir(exist_ok=True)
        cls.w.config("long").write_text(cls.w.config("load").read_text().replace(cls.id, id_))
        cls.seal(secret, id_, "owner-dba", "--payload", payload)

    @classmethod
    def known_to_a_node(cls):
        """An envelope that neither the client nor the configuration server has."""
        id_, secret, folder = "cd" * 16, cls.w.tmp / "apart.secret", "nodes/n1/documents"
        secret.write_text("apart")
        cls.w.config("apart").write_text(cls.w.config("load").read_text().replace(cls.id, id_))
        (cls.w.net / folder / "policy-load-policy.note").write_bytes((cls.w.net / "config/policy-load-policy.note").read_bytes())
        cls.seal(secret, id_, "owner-dba", folder=folder)

    def releases(self):
        return sum(row["counters"]["releases"] for row in self.w.status().values() if "releases" in row["counters"])

    def walk_without_cache(self):
        """A workload that has documents does not ask the configuration server first."""
        self.w.config("bare").write_text(re.sub(r"(?m)^(documents|state):.*\n", "", self.w.config("load").read_text()))
        return self.w.walk("load", "bare")

    def step_1_another_owner_takes_the_same_id(self):
        done, _ = self.w.walk("load", "load")
        self.assertEqual((done.code, done.out), (0, SECRET), done.err)

    def step_2_a_secret_that_is_too_long_costs_no_grant(self):
        before = self.releases()
        done, _ = self.w.walk("load", "long")
        self.assertEqual((done.code, done.out), (2, ""), done.err)
        self.assertIn("262145 bytes", done.err)
        self.assertEqual(self.releases(), before)
        opened = self.w.enfilade("open", "load", config="long")
        self.assertEqual((opened.code, len(opened.out)), (0, TOO_LONG), opened.err)

    def step_2_a_secret_that_is_too_long_for_its_envelope(self):
        done = self.w.enfilade(*self.seal_words(self.w.tmp / "long.secret", "ef" * 16, "owner-dba"), config="load")
        self.assertEqual((done.code, done.out), (2, ""), done.err)
        self.assertIn("--payload", done.err)

    def step_2_a_sealing_that_failed_leaves_nothing_behind(self):
        """The same again, with its mistake corrected, succeeds; a payload that was there before stays."""
        payload, out = self.w.tmp / "payload", self.w.tmp / "sealed.note"
        words = (*self.seal_words(self.w.tmp / "long.secret", "ef" * 16, "owner-dba"), "--payload", payload)
        for mistake in (("--out", self.w.tmp / "no/such/folder"), ("--stage", "more:1:n1", "--out", out)):
            self.assertNotEqual(self.w.enfilade(*words, *mistake, config="load").code, 0)
            self.assertFalse(payload.exists(), mistake)
        done = self.w.enfilade(*words, "--out", out, config="load")
        self.assertEqual(done.code, 0, done.err)
        again = self.w.enfilade(*words, "--out", out, config="load")
        self.assertIn("File exists", again.err)
        self.assertTrue(payload.exists())

    def step_3_a_configuration_server_that_lacks_the_envelope(self):
        done, _ = self.w.walk("load", "apart")
        self.assertEqual((done.code, done.out), (0, "apart"), done.err)

    # ---- halts

    def spread(self, status=None):
        """This status, or the one that was just published, is in force everywhere."""
        folders = {node: self.w.net / (f"nodes/{node}/documents" if node != "c1" else "config") for node in [*world.HSM, "c1"]}
        for folder in folders.values() if status else ():
            (folder / "status.note").write_bytes(status)
        self.w.signal_all([self.w.pid(node) for node in folders], world.signal.SIGHUP)
        for node, folder in folders.items():
            line = world.Line(self.w, node)
            world.until(lambda: line.ask_status_document() == (folder / "status.note").read_bytes(), 10, f"{node} has the new status")
            line.close()

    def publish(self, *changes):
        self.run_tool("document", "status", "--network", self.w.net, *changes, config=None)
        self.spread()

    def step_3_halted_and_lifted(self):
        """Who has seen the halt, and not the status that lifted it, takes what follows."""
        self.publish("--halt-network")
        told = self.w.enfilade("network", "status")
        self.assertEqual((told.code, told.out.count(f"{wording.REFUSES_ALL}: the network is halted")), (4, 7), told.out)
        done, _ = self.w.walk("load", "load")
        self.assertEqual((done.code, done.out), (3, ""), done.err)
        self.assertRegex(done.err, "the network is halted$")
        self.publish("--lift-halts")
        self.publish()
        done, _ = self.w.walk("load", "load")
        self.assertEqual((done.code, done.out), (0, SECRET), done.err)
        self.assertEqual(self.w.enfilade("network", "status").code, 0)

    def step_3_a_status_that_runs_out(self):
        """The nodes say it before and when it has happened."""
        self.publish("--expires", "8s")
        version = self.w.document("status")["version"]
        for words in ("expires", "has expired"):
            world.until(lambda: f"the status document, version {version}, {words} at " in self.w.log("n1"), 10, f"n1 says: {words}")
        told = self.w.enfilade("network", "status")
        said = f"{wording.REFUSES_ALL}: the status document, version {version}, {wording.EXPIRED_ISSUE_NEW}"
        self.assertEqual((told.code, told.out.count(said)), (4, 7), told.out)
        self.publish()
        self.assertEqual(self.w.enfilade("network", "status").code, 0)

    def step_3_halted_and_lifted_unseen(self):
        """The status key alone signs what follows the lifting: who has missed it gets it as well, and goes on."""
        text = note.parse((self.w.net / "config/status.note").read_bytes())[0]
        version = int(re.search(rb"\nversion: (\d+)\n", text)[1])
        self.spread(self.people.sign(edited(versioned(text, version + 1), ("halts: []", "halts: [{policy: other}]")), "status"))
        self.assertEqual(self.w.walk("load", "load")[0].code, 0)
        self.spread(self.people.sign(versioned(text, version + 2), "status", "root-a", "root-b"))
        self.spread(self.people.sign(versioned(text, version + 3), "status"))
        done, _ = self.w.walk("load", "load")
        self.assertEqual((done.code, done.out), (0, SECRET), done.err)

    def step_4_a_renewed_envelope(self):
        """Only its dates have moved: nodes that hold the older text take it, and open their shares in it."""
        path = self.w.net / f"config/envelope-{self.id}.note"
        self.run_tool("document", "renew", path, "--key", self.w.net / "keys/owner-dba.pem", config=None)
        renewed = self.run_tool("document", "show", "--hash", path, config=None)
        self.w.localnet("stop", "c1")
        self.start("c1")
        done, report = self.walk_without_cache()
        self.assertEqual((done.code, done.out), (0, SECRET), done.err)
        self.assertIn(f"\nenvelope: {renewed}\n", report["chain"])

    def step_4_run_goes_on_after_a_busy_server_has_used_up_its_deadline(self):
        """A server that starts without its peers answers Busy for 30 seconds. The workloads' deadlines pass during one of their pauses."""
        self.w.localnet("stop", "c1")
        self.start("c1")
        env, advance = own_clocks.advancing(self.w, "workloads")
        env = self.w.env | env | {"ENFILADE_CONFIG": str(self.w.config("bare"))}

        def busy_count():
            return self.w.status()["c1"]["counters"]["busy"]

        with concurrent.futures.ThreadPoolExecutor() as threads:
            before, forms = busy_count(), (["load"], ["--env", "V=load"])  # The second form goes through the library's requests.
            runs = [threads.submit(world.execute, [world.BIN / "enfilade", "run", *form, "--", "true"], env) for form in forms]
            world.until(lambda: busy_count() >= before + 4 * len(runs), 5, "the workloads are told to wait")
            advance(31)
        self.assertEqual([run.result().code for run in runs], [0, 0], [run.result().err for run in runs])

    def step_4_a_configuration_server_that_lags(self):
        """The nodes have a newer status than the only server; it answers, and knows nothing of it."""
        text = note.parse((self.w.net / "config/status.note").read_bytes())[0]
        new = self.people.sign(versioned(text, int(re.search(rb"\nversion: (\d+)\n", text)[1]) + 1), "status")
        for node in world.HSM:
            (self.w.net / f"nodes/{node}/documents/status.note").write_bytes(new)
        self.w.signal_all([self.w.pid(node) for node in world.HSM], world.signal.SIGHUP)
        for node in world.HSM:
            line = world.Line(self.w, node)
            world.until(lambda: line.ask_status_document() == new, 10, f"{node} has the new status")
            line.close()
        done, _ = self.w.walk("load", "load")
        self.assertEqual((done.code, done.out), (0, SECRET), done.err)

    def step_5_nodes_that_lag_two_roots(self):
        """The root keys changed in two steps; only the configuration server knows. Who holds root 1 can judge root 3 by root 2 alone."""
        config, network = self.w.net / "config", self.people.network
        new = [note.seed_key(bytes([n]) * 32, f"{network}/root/{n}") for n in (1, 2)]
        a, b, c = (self.people.signer(f"root-{letter}") for letter in "abc")
        text = edited(versioned(note.parse((config / "root.note").read_bytes())[0], 2),
                      *((note.vkey_text(old[1]), note.vkey_text(key[1])) for old, key in zip((a, c), new)))
        (config / "root-2.note").write_bytes(note.sign(text, a, b, new[0]))
        (config / "root-3.note").write_bytes(note.sign(versioned(text, 3), *new))
        self.w.localnet("stop", "c1")
        self.start("c1")
        done, _ = self.walk_without_cache()
        self.assertEqual((done.code, done.out), (0, SECRET), done.err)

    def step_6_a_policy_that_waits_for_its_status(self):
        """A newer version is published and no status names it yet: the one in force goes on opening."""
        path = self.w.net / "config/policy-load-policy.note"
        self.addCleanup(path.write_bytes, path.read_bytes())
        text = note.parse(path.read_bytes())[0]
        path.write_bytes(self.people.sign(versioned(text, int(re.search(rb"\nversion: (\d+)\n", text)[1]) + 1), "policy", "owner-dba"))
        self.w.localnet("stop", "c1")
        self.start("c1")
        done, _ = self.walk_without_cache()
        self.assertEqual((done.code, done.out), (0, SECRET), done.err)

    # ---- what one node names in its link, and its Challenge did not

    def newer_status(self, by):
        text = note.parse((self.w.net / "nodes/n3/documents/status.note").read_bytes())[0]
        return versioned(text, int(re.search(rb"\nversion: (\d+)\n", text)[1]) + by)

    def walk_with_n1_ahead(self, env):
        self.w.localnet("stop", "n1")
        self.start("n1", preload=AHEAD, env=env)
        try:
            return self.w.walk("load", "load")
        finally:
            self.w.localnet("stop", "n1")
            self.start("n1")

    def step_6_a_status_that_came_after_the_challenge(self):
        """The client fetches it from that node, since the next ones ask for it."""
        (self.w.net / "nodes/n1/documents/status.note").write_bytes(self.people.sign(self.newer_status(1), "status"))
        done, report = self.walk_with_n1_ahead({})
        self.assertEqual((done.code, done.out), (0, SECRET), done.err)
        self.assertEqual(report["failures"], [])

    def step_6_a_roster_that_nobody_has(self):
        """Who names it is left out, and said; its alternate takes its place."""
        done, report = self.walk_with_n1_ahead({"ENFILADE_AHEAD": str((1 << 64) - 1)})
        self.assertEqual((done.code, done.out), (0, SECRET), done.err)
        self.assertEqual([(f["node"], f["code"]) for f in report["failures"]], [("n1", "stale")])
        self.assertIn("roster version 18446744073709551615", report["failures"][0]["detail"])

    def step_7_an_envelope_that_was_replaced_on_the_way(self):
        """The vault's nodes alone know of it: the walk is made anew, and the report shows the second session alone."""
        secret, status = self.w.tmp / "second.secret", self.people.sign(self.newer_status(2), "status")
        secret.write_text("the second secret")
        for node in ("n3", "n4", "n5"):
            folder = self.w.net / "nodes" / node / "documents"
            (folder / "status.note").write_bytes(status)
            (folder / "policy-load-policy.note").write_bytes((self.w.net / "config/policy-load-policy.note").read_bytes())
        self.seal(secret, self.id, "owner-dba", "--generation", "2", folder="nodes/n3/documents")
        note_ = self.w.net / f"nodes/n3/documents/envelope-{self.id}-owner-dba.note"
        for node in ("n4", "n5"):
            (self.w.net / "nodes" / node / "documents" / note_.name).write_bytes(note_.read_bytes())
        self.w.localnet("stop", "n3", "n4", "n5")
        self.start("n3", "n4", "n5")
        done, report = self.w.walk("load", "load")
        self.assertEqual((done.code, done.out), (0, "the second secret"), done.err)
        visits = [v for v in report["walk"]["visits"] if v["result"] == "ok"]
        self.assertEqual({proto.link_read(bytes.fromhex(v["link_body"]))["sid"].hex() for v in visits}, {report["walk"]["sid"]})
        self.assertEqual([v["stage"] for v in visits], [1, 2, 2, 3])


if __name__ == "__main__":
    unittest.main(verbosity=2)
