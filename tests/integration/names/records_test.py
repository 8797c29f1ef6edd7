#!/usr/bin/python3
# records_test: what nodes and workloads do with the owners' records, also when the owner's key is stolen.
"""The records that no command would sign are written here. The policy `brief` has a recovery window of two seconds."""
import contextlib
import json
import os
import shutil
import subprocess
import time
import unittest

import connected
import logins
import many_envelopes
import named_network
import replicas
import testnet
from testnet import DAY, stage, templates
from world import BIN, LONG_S, execute, until

LARGE = 300_000


def network():
    w = testnet.Network("records", mirrors=False, sealed_to=(), limits={"store_gib": 1}, rules=testnet.stages(stage("gate")))
    w.publish(w.sign_policy("recovery_window_s: 2\n" + testnet.stages(stage("gate")), "brief"))
    w.publish(w.sign_policy(templates(routine=[stage("gate")], guarded=[stage("gate"), stage("vault")]), "tiers"))
    holder = w.run("recover", "key", "rita", "--new", "--key", "rita.pem", "--no-passphrase").out
    w.publish(w.sign_policy(testnet.stages(stage("gate")) + f"recovery:\n  need: 1\n  keys:\n{holder}", "recoverable"))
    w.new_status()
    return connected.Connected(network=w)


class Records(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.net = network()
        cls.addClassCleanup(cls.net.close)
        cls.w, cls.owner = cls.net.w, cls.net.person("owner-dba")
        cls.config = named_network.workload(cls.w, "web")
        cls.key = logins.key_of(cls.w, "owner-dba")

    # ---- commands

    def put(self, name, value, *options, policy="plain"):
        value = value if isinstance(value, bytes) else value.encode()
        version = json.loads(self.owner.run("secret", "put", name, "--json", "--policy", policy, *options, stdin=value).out)["version"]
        until(lambda: all(version in self.stored(node, name)[0] for node in self.net.nodes), 20, "every node has it")
        return version

    def get(self, name, *options, config=None):
        return execute([BIN / "enfilade", "secret", "get", name, "--config", config or self.config, *options], self.w.env, LONG_S)

    def workload_with(self, label, envelope, **changes):
        """Returns a workload that can start a walk for this envelope without asking a server."""
        documents = [self.net.document("n1", type_) for type_ in ("roster", "inventory", "status")] + [self.net.document("n1", "policy", "plain")]
        return named_network.workload(self.w, label, [*documents, envelope], **changes)

    def assert_value(self, name, value, *options, **how):
        done = self.get(name, *options, **how)
        self.assertEqual((done.code, done.out), (0, value), done.err)

    @contextlib.contextmanager
    def running(self, *words):
        process = subprocess.Popen([BIN / "enfilade", *map(str, words)], env=self.w.env, stderr=subprocess.DEVNULL, umask=0o022)
        try:
            yield process
        finally:
            process.terminate()
            process.wait(LONG_S)

    @contextlib.contextmanager
    def stopped(self, node, loses_disk=False):
        self.w.localnet("stop", node)
        try:
            if loses_disk:
                shutil.rmtree(self.w.state(node) / "store")
                shutil.rmtree(self.w.state(node) / "payloads", ignore_errors=True)
            yield
        finally:
            self.w.localnet("start", node)
            self.net.wait_until_caught_up(node)

    # ---- single nodes

    def line(self, node):
        line = logins.Line(self.w, node)
        line.log_in(self.key)
        return line

    def secret(self, name):
        return {"owner": logins.public(self.key), "id": bytes.fromhex(named_network.id_of(self.w, name))}

    def listed(self, node, name):
        with self.line(node) as line:
            return line.get("SecretsGet", self.secret(name) | {"all_versions": 1}, "Secrets")

    def stored(self, node, name):
        """Returns the stored generations, and the number of the record."""
        page = self.listed(node, name)
        return sorted({one["generation"] for one in page["versions"]}), max((one["generation"] for one in page["records"]), default=0)

    def await_stored(self, name, generations, number):
        for node in self.net.nodes:
            until(lambda: self.stored(node, name) == (generations, number), 20, f"{node} has versions {generations} and record {number}")

    def envelope(self, name, generation):
        wanted = next(one for one in self.listed("n1", name)["versions"] if one["generation"] == generation)
        with self.line("n1") as line:
            return line.get("GetDocuments", {"wants": [{"type": "envelope", "hash": wanted["hash"]}]}, "Documents")["notes"][0]["text"].decode()

    def record(self, name, number, signers=("owner",), issued="2001-01-01T00:00:00Z", **keys):
        secret = self.secret(name)
        text = (f"enfilade: record/v1\nnetwork: {self.w.domain}\nid: {secret['id'].hex()}\nowner: {secret['owner'].hex()}\nname: {name}\n"
                f"number: {number}\nissued: {issued}\n" + "".join(f"{key}: {value}\n" for key, value in keys.items()))
        keys_of = {"owner": (self.w.owner_key, "owner"), "policy": (self.w.key_file("policy"), f"{self.w.domain}/policy"),
                   "status": (self.w.key_file("status"), "owner")}
        return text + "\n" + "".join(testnet.signer(*keys_of[signer])(text).partition("\n\n")[2] for signer in signers)

    def resigned(self, envelope, **fields):
        text = many_envelopes.with_fields(envelope.partition("\n\n")[0] + "\n", **fields)
        return testnet.signer(self.w.owner_key, f"{self.w.domain}/owner/dba")(text)

    def publish(self, note, node="n1"):
        with self.line(node) as line:
            return line.publish(note)[0]

    def reserve(self, node, name, version, fence=0):
        with self.line(node) as line:
            request = self.secret(name) | {"version": version, "attempt": os.urandom(16), "root_version": 99, "roster_version": 99, "fence": fence}
            return logins.error_name(line.get("Reserve", request, "Reserved")["code"])

    def payloads(self):
        return sum(len(list((self.w.state(node) / "payloads").glob("*"))) for node in self.net.nodes)

    def await_sweep(self):
        """Returns once every node has deleted a secret that was removed after all others."""
        name = f"shop/sweep-{os.urandom(4).hex()}"
        self.put(name, "x", policy="brief")
        self.assertEqual(self.publish(self.record(name, 2, removed_below=2)), "ok")
        self.await_stored(name, [], 2)

    # ---- records

    def test_only_the_newest_record_of_the_owner_counts(self):
        name = "shop/order"
        self.put(name, "one")
        self.assertEqual(self.publish(self.record(name, 2, ["status"], removed_below=2)), "signature")
        removal = self.record(name, 2, removed_below=2)
        self.assertEqual(self.publish(removal), "ok")
        self.await_stored(name, [1], 2)
        done = self.get(name)
        self.assertEqual((done.code, self.get(name, "--version", "1").code), (2, 3))
        self.assertIn(f"`enfilade secret restore {name}`", done.err)

        self.assertEqual(self.publish(self.record(name, 3), "n2"), "ok")
        self.await_stored(name, [1], 3)
        with self.stopped("n1"):
            pass
        self.assertEqual([self.publish(removal, node) for node in self.net.nodes], ["stale"] * 4)
        self.assert_value(name, "one")

    def test_nodes_choose_the_same_of_two_records_with_one_number(self):
        name = "shop/twins"
        self.put(name, "one")
        self.assertEqual(self.publish(self.record(name, 2), "n1"), "ok")
        self.assertEqual(self.publish(self.record(name, 2, removed_below=2), "n2"), "ok")
        until(lambda: not any(self.net.ask(node, "SecretsGet", self.secret(name), "Secrets")["versions"] for node in self.net.nodes), 20,
              "the record that closes more has won everywhere")
        self.assertNotEqual(self.publish(self.record(name, 2, issued="2002-01-01T00:00:00Z")), "ok")

    def test_a_removed_envelope_is_not_served_or_opened(self):
        name = "shop/unserved"
        self.put(name, "one")
        envelope = self.envelope(name, 1)
        said = self.owner.run("secret", "rm", name, "--yes").out + self.owner.run("secret", "history", name).out
        self.await_stored(name, [1], 2)
        said += self.owner.run("secret", "rm", name, "--yes", code=2).err + self.get(name).err + self.get(name, "--version", "1").err
        self.assertIn("has removed version 1", said)
        self.assertNotRegex(said, "withdrawn|up to|below")
        device = self.w.net / "devices/web-1"
        with logins.Line(self.w, "n1", certificate=replicas.load_pair(device / "device.pem", device / "device.key")) as line:
            wants = [{"type": "envelope", "name": self.secret(name)["id"].hex() + suffix} for suffix in ("", "-1")]
            wants.append({"type": "envelope", "hash": self.listed("n1", name)["versions"][0]["hash"]})
            self.assertEqual(line.get("GetDocuments", {"wants": wants}, "Documents")["notes"], [])
        warm = self.workload_with("warm", envelope)
        self.assertEqual(self.get(name, config=warm).code, 2)

        # A workload that opens an envelope by its id asks for no record at first, so a node must deny it before it gets any share.
        operation = {"name": "unlock", "envelope": self.secret(name)["id"].hex(), "owner": self.w.owner}
        by_id = self.workload_with("by-id", envelope, config_servers=[], operations=[operation])
        done = self.w.run("open", "unlock", "--config", by_id, code=None)
        self.assertEqual((done.code, done.out), (3, ""))
        self.assertIn("denial", done.err)

    # ---- deletion

    def test_the_envelope_and_its_large_value_are_deleted_after_the_window(self):
        before = self.payloads()
        self.put("shop/brief", os.urandom(LARGE), policy="brief")
        envelope = self.envelope("shop/brief", 1)
        self.assertGreater(self.payloads(), before)
        self.owner.run("secret", "rm", "shop/brief", "--yes")
        self.await_stored("shop/brief", [], 2)
        until(lambda: self.payloads() == before, 20, "the large value is deleted")
        self.assertEqual(self.publish(envelope), "stale")
        self.assertEqual(self.put("shop/brief", "again", policy="brief"), 3)

    def test_the_thief_of_the_key_cannot_delete_or_block_the_restore(self):
        name, value = "shop/victim", os.urandom(LARGE // 2).hex()
        self.put(name, value)
        original = self.envelope(name, 1)
        now, soon = (time.strftime("%FT%TZ", time.gmtime(time.time() + ahead_s)) for ahead_s in (1, 90))
        self.assertEqual(self.publish(self.resigned(original, issued=now, expires=soon)), "ok")
        self.assertEqual(self.publish(self.resigned(original, generation=2, policy="brief")), "ok", "it names the same large value")
        self.assertEqual(self.publish(self.record(name, 3, removed_below=3, destroy="now")), "threshold")

        limit = 2**62 + int(time.time() * 1000)
        self.assertEqual(self.publish(self.resigned(original, generation=2**63 - 1)), "full")
        self.assertEqual(self.publish(self.record(name, 2**63 - 1, removed_below=3)), "full")
        self.assertEqual(self.reserve("n1", name, 2**63 - 1), "full")
        self.assertEqual(self.publish(self.record(name, limit, removed_below=limit, undo_removed_below=limit)), "ok")
        self.await_stored(name, [1], limit)
        self.await_sweep()
        for one in self.listed("n2", name)["versions"]:
            self.assertAlmostEqual(one["delete_ms"] / 1000, time.time() + 30 * DAY, delta=600, msg="the record's date does not count")

        with self.stopped("c1", loses_disk=True):
            pass
        self.assertEqual(self.stored("c1", name), ([1], limit), "a new node copies what can still be restored")
        self.owner.run("secret", "restore", name, "--from", "1")
        later = time.strftime("%FT%TZ", time.gmtime(time.time() + 2))
        self.assertEqual(self.publish(self.resigned(original, issued=later)), "ok", "the owner undoes the short expiry")
        until(lambda: self.get(name).out == value, 20, "the value is back")

    def test_a_node_that_was_away_learns_what_the_policy_role_has_signed(self):
        weak, gone = "shop/weak", "shop/destroyed"
        self.put(weak, "weak", policy="tiers")
        self.put(weak, "strong", "--weakest", "guarded", "--earlier", "keep", policy="tiers")
        self.put(gone, "x")
        self.assertEqual(self.publish(self.record(weak, 3, withdrawn_below=2)), "ok")
        self.assertEqual(self.publish(self.record(weak, 4)), "threshold", "the envelopes show that version 1 is weaker")
        self.assertEqual(self.publish(self.record(weak, 4, withdrawn_below=2, locked_below=2)), "ok")
        self.await_stored(weak, [1, 2], 4)
        with self.stopped("n3"):
            self.assertEqual(self.publish(self.record(weak, 5, withdrawn_below=2)), "threshold", "only the policy role lowers the lock")
            for note in (self.record(weak, 5, ["owner", "policy"]), self.record(weak, 6),
                         self.record(gone, 2, ["owner", "policy"], removed_below=2, destroy="now"), self.record(gone, 3, removed_below=2)):
                self.assertEqual([self.publish(note, node) for node in ("n1", "n2", "c1")][0], "ok")
        self.await_stored(weak, [1, 2], 6)
        self.await_stored(gone, [], 3)
        self.assert_value(weak, "weak", "--version", "1")

    def test_a_secret_in_files_is_removed_and_restored(self):
        w = self.w
        envelope, record = w.served / f"envelope-{w.secrets['unlock'].id}.note", w.served / "record-unlock.note"
        w.seal(to=["gate:1:n1,n2"], policy=w.served / "policy-plain.note")
        until(lambda: w.enfilade("open", "unlock").code == 0, 20, "it opens")
        w.run("document", "record", envelope, "--key", w.key_file("status"), "--out", record, "--remove", code=5)
        for option, code in (("--remove", 3), ("--restore", 0)):
            w.run("document", "record", envelope, "--key", w.owner_key, "--out", record, option)
            until(lambda: w.enfilade("open", "unlock").code == code, 20, f"{option} has taken effect")
        moved = shutil.move(record, w.dir)
        said = w.run("document", "record", envelope, "--key", w.owner_key, "--out", moved, "--remove", "--destroy").out
        self.assertIn("The policy role must sign it too", said)
        self.assertIn("policy role", self.owner.run("network", "publish", moved, code=5).err)
        w.sign(moved, "policy")
        self.owner.run("network", "publish", moved)
        wanted = {"owner": logins.public(self.key), "id": bytes.fromhex(w.secrets["unlock"].id), "all_versions": 1}
        with self.line("n2") as line:
            until(lambda: not line.get("SecretsGet", wanted, "Secrets")["versions"], 20, "it is deleted")

    # ---- the fence

    def test_a_fence_refuses_lower_numbers(self):
        name = "shop/fence"
        self.put(name, "one")
        first = self.envelope(name, 1)
        self.assertEqual(self.reserve("n1", name, 5, fence=1), "ok")
        self.assertEqual([self.publish(self.record(name, 4)), self.publish(self.resigned(first, generation=2))], ["stale", "ok"])
        self.assertEqual(self.reserve("n1", name, 6, fence=2), "ok")
        late = self.resigned(first, generation=3)
        resealed = self.resigned(first.replace("\nissued: ", "\n# value-of: 1\nissued: "), generation=4)
        self.assertEqual([self.publish(note) for note in (late, resealed, first)], ["stale", "ok", "ok"])
        self.assertEqual(self.stored("n1", name), ([1, 2, 4], 0))
        self.assertEqual(self.publish(late, "n2"), "ok")
        self.await_stored(name, [1, 2, 3, 4], 0)
        self.assertEqual(self.publish(late), "busy", "it came by the feed after the fence")

    # ---- workloads

    def agent_config(self, label, name):
        config = named_network.workload(self.w, label)
        path = config.parent / "agent.yaml"
        path.write_text(f"enfilade: agent/v1\nsockets: run\nsecrets:\n  - {{name: {name}, users: [{os.getuid()}]}}\n")
        return path

    def from_agent(self, config, name):
        done = self.w.run("agent", "get", name, "--sockets", config.parent / "run", code=None)
        return done.out if done.code == 0 else None

    def test_workloads_follow_a_rollback(self):
        name = "shop/rollback"
        for value in ("one", "two"):
            self.put(name, value)
        warm = self.workload_with("rolled", self.envelope(name, 2))
        alone = self.workload_with("alone", self.envelope(name, 2), config_servers=[])
        agent, seen = self.agent_config("agent", name), self.w.dir / "seen"
        seen.touch()
        watch = ["run", "--file", f"VALUE={name}", "--config", self.config, "--on-change", "restart", "--check-every", "1s", "--",
                 "sh", "-c", f"cat $VALUE >>{seen}; exec sleep 600"]
        with self.running("agent", "--config", agent), self.running(*watch):
            until(lambda: self.from_agent(agent, name) == "two", 20, "the agent answers")
            until(lambda: seen.read_text() == "two", 20, "the command runs")
            self.owner.run("secret", "rollback", name, "1")
            self.await_stored(name, [1, 2], 3)

            until(lambda: seen.read_text() == "twoone", 20, "the command is restarted with the earlier value")
            self.assertEqual(self.from_agent(agent, name), "one")
            for config in (self.config, warm, alone):
                self.assert_value(name, "one", config=config)
            self.assert_value(name, "two", "--version", "2")

            self.put(name, "four")
            until(lambda: seen.read_text() == "twoonefour", 20, "a later value ends the rollback")
            self.assertEqual(self.from_agent(agent, name), "four")

    def test_a_late_reseal_does_not_replace_a_newer_value(self):
        name = "shop/late"
        self.put(name, "one")
        self.put(name, "two")
        stale = named_network.sealed(self.w, name, 3, "one", members=["gate:1:n1,n2"])
        stale = self.resigned(stale.replace("\nissued: ", "\n# value-of: 1\nissued: "))
        self.assertEqual(self.publish(stale), "ok")
        self.await_stored(name, [1, 2, 3], 0)
        warm = self.workload_with("late", stale)
        for config in (self.config, warm):
            self.assert_value(name, "two", config=config)
        self.assert_value(name, "one", "--version", "3")

        self.assertIn(f"Version 3 of {name} has the value of version 1.", self.owner.run("secret", "history", name).out)
        self.owner.run("secret", "withdraw", name, "--before", "2")
        self.assertIn("resealed copy of a removed value", self.get(name, "--version", "3").err)
        self.assert_value(name, "two")
        self.owner.run("secret", "restore", name)
        self.assert_value(name, "one", "--version", "3")

    def test_an_export_follows_the_records(self):
        name, directory = "shop/exported", self.w.dir / "export"
        for value in ("one", "two"):
            self.put(name, value, policy="recoverable")
        self.owner.run("recover", "export", directory, code=None)
        self.owner.run("secret", "rollback", name, "1")
        self.owner.run("recover", "export", directory, code=None)
        self.owner.run("recover", "request", directory, "--secret", name, "--reason", "a drill", "--out", "request")
        self.assertRegex((self.owner.home / "request/request.txt").read_text(), r"generation: 1\n")
        self.owner.run("secret", "rm", name, "--yes")
        self.owner.run("recover", "export", directory, code=None)
        self.owner.run("recover", "request", directory, "--secret", name, "--reason", "a drill", "--out", "second", code=2)


if __name__ == "__main__":
    unittest.main()
