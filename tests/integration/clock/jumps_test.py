#!/usr/bin/python3
# jumps_test: the clocks of some or all hosts jump and are corrected, and no secret is lost.
import collections
import concurrent.futures
import contextlib
import json
import re
import shutil
import time
import unittest

import yaml

import founded
import wording
from world import Late, until, within
from enfilade_ref import note, proto, tree

HOUR, DAY = 3600, 86400
SETTLED_S = 310
NODES = ("n1", "n2", "n3", "n4")
SERVERS = ("c1", *NODES)
EVERYBODY = (*SERVERS, *founded.ADMINS, "frank", "web-1")


class Clocks(founded.Certified):
    """Every host and person has a clock of their own. `jump` lets time pass for all of them."""

    def __init__(self):
        self.wrong_s = collections.defaultdict(int)
        super().__init__("clock", fake_clock=True)

    def write_clock(self, who):
        path = self.dir / f"{who}.clock"
        path.touch()
        with open(path, "r+b") as opened:
            opened.write(f"{self.wrong_s[who]} {self.ahead_s}".encode().ljust(32))
        return path

    def env_of(self, who):
        return super().env_of(who) | {"ENFILADE_SHIFT_FILE": str(self.write_clock(who))}

    def jump(self, seconds):
        self.ahead_s += seconds
        for who in EVERYBODY:
            self.write_clock(who)

    def set_wrong(self, hosts, seconds):
        """Returns when their nodes and the signer have noticed."""
        programs = [(host, "node") for host in hosts if host in SERVERS] + [("c1", "signer")] * ("c1" in hosts)
        seen = {program: len(self.log(*program)) for program in programs}
        for who in hosts:
            self.wrong_s[who] = seconds
            self.write_clock(who)
        for host, program in programs:
            words = "jumped" if program == "node" else "\n"
            until(lambda h=host, p=program, w=words: w in self.log(h, p)[seen[h, p]:], 10, f"the {program} of {host} notices")


class Jumps(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = Clocks()
        cls.addClassCleanup(cls.w.close)
        cls.w.on("frank", "secret", "put", "shop/db", stdin=b"open sesame")

    def setUp(self):
        self.seen = {node: len(self.w.log(node)) for node in SERVERS}

    def get(self, name="shop/db"):
        return self.w.on("web-1", "secret", "get", name, code=None)

    def assert_opens(self, name="shop/db", value="open sesame"):
        try:
            until(lambda: self.get(name).out == value, 10, f"{name} opens")
        except Late:
            self.fail(self.get(name).err + self.status().out)

    def status(self, *options):
        return self.w.on("alice", "network", "status", *options, code=None)

    def assert_all_serve(self):
        try:
            until(lambda: wording.ALL_FIVE_SERVE in self.status().out, 10, "all nodes serve")
        except Late:
            self.fail(f"{self.status()}\n{self.w.log('c1', 'signer')[-1500:]}\n{self.w.log('n1')[-1500:]}")
        self.assert_opens()

    def remove(self, name):
        self.w.on("frank", "secret", "put", name, stdin=b"removed")
        self.w.on("frank", "secret", "rm", name, "--yes")

    def assert_restorable(self, name):
        self.w.on("frank", "secret", "restore", name)
        self.assert_opens(name, "removed")

    def entries(self, node):
        return json.loads(self.w.on(node, "audit", "show", node, "--from", 0, "--count", 10000, "--json").out)

    def resets(self, node):
        return [entry for entry in self.entries(node) if entry["type"] == "clock"]

    def settle(self, hosts, seconds):
        """The signer may have been in the middle of a poll, and begin to count only after the first five minutes."""
        def signer_is_active():
            self.w.jump(SETTLED_S)
            with contextlib.suppress(Late):
                return "c1" not in hosts or within(lambda: wording.SIGNER_ACTIVE in self.w.log("c1", "signer")[seen:], 3, "")
        self.w.set_wrong(hosts, seconds)
        self.status()  # A node logs a jump just before it begins to count, and answers a connection only afterwards.
        seen = len(self.w.log("c1", "signer"))
        until(signer_is_active, 10, "the signer believes its clock")

    def reset_clock(self):
        self.w.planned = json.loads(self.w.on("alice", "plan", "--reset-clock", "--sign", "--yes", "--json").out)["id"]
        self.w.sign("bob")
        self.assert_all_serve()

    def changes(self):
        return {change["id"]: change["state"] for change in json.loads(self.w.on("alice", "change", "list", "--all", "--json").out)["changes"]}

    def apply(self, *options, signers=("bob",)):
        """Plans a change, and returns its id when it has been applied."""
        self.w.planned = json.loads(self.w.on("alice", "plan", *options, "--sign", "--yes", "--json").out)["id"]
        self.w.sign(*signers)
        until(lambda: self.changes()[self.w.planned] == "applied", 10, f"{options} is applied")
        return self.w.planned

    def cached(self, host, kind):
        """Returns the fields of the newest document of this kind that the host has."""
        texts = [path.read_bytes() for path in self.w.home(host).rglob("*.note")]
        found = [yaml.safe_load(text.split(b"\n\n")[0]) for text in texts if text.startswith(f"enfilade: {kind}/".encode())]
        return max(found, key=lambda document: document["version"])

    def test_revoke_and_halt_work_during_a_jump(self):
        w = self.w
        for hosts, seconds, command, lift in ((EVERYBODY, 3650 * DAY, ("revoke", "web-1"), ("--lift-revocation", "web-1")),
                                              (EVERYBODY, -20 * HOUR, ("halt", "network"), ("--lift-halt", "network")),
                                              (SERVERS, 600, ("revoke", "n4"), ("--lift-revocation", "n4"))):
            with self.subTest(seconds=seconds):
                self.status()
                before = self.cached("alice", "status")
                w.set_wrong(hosts, seconds)
                done = w.on("c1", *command, "--json", code=None)
                renewal = w.on("c1", "document", "status", code=None)
                w.kill("c1", ["signer"])  # the revocation must be in force without it
                w.wrong_s.clear()
                w.jump(0)
                until(lambda: f"{wording.REFUSES_ALL}: {wording.SYSTEM_CLOCK}" not in self.status().out, 10, "the nodes trust their clocks")
                after, refused, status = self.cached("alice", "status"), self.get(), self.status().out
                w.node("c1", "start")

                self.assertEqual(done.code, 0, done.err)
                self.assertNotEqual(renewal.code, 0)
                self.assertEqual((after["version"], after["issued"], after["expires"]),
                                 (json.loads(done.out)["status"], before["issued"], before["expires"]))
                self.assertIn({"web-1": "revoked", "network": "halted", "n4": "n4 is revoked"}[command[1]], refused.err + status)
                self.assertEqual(refused.code == 0, command[1] == "n4")
                self.apply(*lift)
                self.assert_all_serve()

    def test_a_halt_does_not_accept_a_certificate_that_has_surely_expired(self):
        self.settle(["n2"], -31 * DAY)
        until(lambda: "its certificate is not valid now" in self.status().out, 10, "n2 has renewed its certificate")
        self.assertIn("n2: its certificate expired before", self.w.on("c1", "halt", "node/n2", code=4).err)
        self.settle(["n2"], 0)
        self.apply("--lift-halt", "node/n2")
        self.assert_all_serve()

    def test_a_short_jump_leaves_no_trace(self):
        w = self.w
        self.remove("shop/short")
        for hosts, seconds in ((SERVERS, 31 * DAY), (("c1", "n1", "n2"), 20 * HOUR), (EVERYBODY, 3650 * DAY), (SERVERS, -3650 * DAY)):
            with self.subTest(hosts=hosts, seconds=seconds):
                before = w.log("c1", "signer").count(wording.RENEWED_STATUS)
                w.set_wrong(hosts, seconds)
                self.assertNotEqual(self.get().code, 0)
                w.jump(10)
                self.status()
                w.set_wrong(hosts, 0)
                self.assertEqual(w.log("c1", "signer").count(wording.RENEWED_STATUS), before)
                self.assert_all_serve()
        self.assert_restorable("shop/short")

    def test_a_restore_succeeds_as_soon_as_the_clocks_are_right(self):
        """For a moment after a jump, the nodes still remember that their mirrors' clocks were wrong."""
        w = self.w
        for attempt in range(4):
            name = f"shop/soon-{attempt}"
            self.remove(name)
            w.set_wrong(SERVERS, 31 * DAY)
            w.jump(20)  # the nodes ask each other how they are
            self.status()
            w.wrong_s.clear()
            w.jump(0)
            self.assert_restorable(name)
            self.assert_all_serve()

    def test_messages_name_the_host_whose_clock_is_wrong(self):
        w = self.w
        w.set_wrong(["n2"], 31 * DAY)
        self.assertIn("n2 has a clock that jumped", self.status().out)
        local = w.on("n2", "network", "status", "--local", code=4).out
        self.assertIn(wording.REFUSES_ALL, local)
        self.assertNotIn("network tolerates", local)
        w.set_wrong(["n2"], 0)

        w.set_wrong(["alice"], 600)
        self.assertRegex(self.status().out, "each of c1.* 10 minutes behind this machine's: .*either this machine's clock is wrong or all of theirs")
        w.set_wrong(["alice"], 0)

        w.set_wrong(SERVERS, 31 * DAY)
        status = self.status().out
        self.assertRegex(status, "each of c1.* has a clock that jumped")
        self.assertEqual((status.count("has a clock"), status.count("this machine's")), (1, 0), status)
        w.set_wrong(SERVERS, 0)

        w.set_wrong(NODES, 31 * DAY)
        self.assertIn(wording.NODE_CLOCK_WRONG, self.get().err)
        w.set_wrong(NODES, 0)
        self.assert_all_serve()

        w.set_wrong(EVERYBODY, 20 * HOUR)
        self.assertIn("has jumped in the last five minutes", self.status().err)
        w.set_wrong(EVERYBODY, 0)
        self.assert_all_serve()

    def test_messages_name_a_node_that_has_booted_years_ahead(self):
        w = self.w
        w.kill("n2")
        w.wrong_s["n2"] = 3650 * DAY
        with concurrent.futures.ThreadPoolExecutor() as pool:
            started = pool.submit(w.node, "n2", "start")  # it returns when the node serves
            try:
                until(lambda: re.search("n2 .*its clock differs", self.status().out), 3, "the status names the clock")
                self.assert_opens()
            finally:
                w.wrong_s["n2"] = 0
                w.write_clock("n2")
            started.result()
        self.assert_all_serve()

    def test_documents_and_changes_that_are_dated_ahead(self):
        w = self.w
        self.apply("--renew", "--expires", "400d", signers=("bob", "frank"))
        self.settle(EVERYBODY, 380 * DAY)
        until(lambda: "waiting" in self.changes().values(), 10, "the signer proposes the renewal")
        proposed, = [change for change, state in self.changes().items() if state == "waiting"]
        self.settle(EVERYBODY, 0)
        self.reset_clock()
        self.assertEqual(self.changes()[proposed], "outdated")

        self.settle(EVERYBODY, 3300 * DAY)  # the policy is due then too
        applied = [self.apply("--renew", signers=("bob", "frank"))]
        self.settle(EVERYBODY, 0)
        applied.append(self.apply("--reset-clock"))
        self.assert_all_serve()
        self.assertIn("run `enfilade plan --renew --sign`", self.status().out)

        applied.append(self.apply("--renew", signers=("bob", "frank")))
        self.assertNotIn("was ahead", self.status().out)
        self.assertLess(self.cached("alice", "policy")["issued"].timestamp(), time.time() + w.ahead_s + HOUR)
        self.assertEqual([self.changes()[change] for change in applied], ["applied"] * 3)
        self.apply("--renew", "--expires", "never", signers=("bob", "frank"))  # for the other cases
        self.assert_opens()

    def test_messages_name_the_clock_when_a_majority_has_believed_it(self):
        majority = ("c1", "n1", "n2")
        self.settle(majority, 31 * DAY)
        until(lambda: "when it last renewed it" in self.w.on("alice", "change", "list", code=None).err, 10, "their certificates are dated ahead")
        self.assertIn("set the clock that is wrong, and wait five minutes", self.w.on("alice", "change", "list", code=3).err)
        status = self.status().out
        self.assertRegex(status, r"n1.* its clock differs from this machine's")
        self.assertNotIn("firewall", status)

        self.settle(majority, 0)
        until(lambda: self.w.on("alice", "change", "list", code=None).code == 0, 10, "their certificates are valid")
        self.reset_clock()

    def test_a_day_of_a_wrong_clock_deletes_nothing_and_is_undone(self):
        w = self.w
        self.let_pass(4)  # having run for long before the jump must not count
        self.remove("shop/long")
        earlier = len(self.resets("n1"))
        self.settle(EVERYBODY, 31 * DAY)
        self.assert_all_serve()
        w.on("frank", "secret", "put", "shop/meanwhile", stdin=b"dated ahead")
        self.let_pass(1)
        self.assertEqual([node for node in SERVERS if "owners had removed" in w.log(node)[self.seen[node]:]], [])

        self.settle(EVERYBODY, 0)
        until(lambda: "plan --reset-clock" in self.status().out, 10, "the status names the remedy")
        self.assertNotEqual(self.get().code, 0)
        self.reset_clock()
        self.assert_restorable("shop/long")
        self.assert_opens("shop/meanwhile", "dated ahead")

        w.kill("n3")  # it fetches its log from the mirrors, and must know that it has used the reset
        shutil.rmtree(w.state("n3") / "store")
        w.node("n3", "start")
        self.assert_all_serve()
        for node in NODES:
            entries = self.entries(node)
            falls = [entry["type"] for before, entry in zip(entries, entries[1:]) if entry["time_ms"] < before["time_ms"]]
            self.assertEqual((set(falls), [entry["count"] for entry in self.resets(node)]), ({"clock"}, list(range(1, earlier + 2))))
        until(lambda: w.on("alice", "audit", "verify", code=None).code == 0, 10, "all copies verify")

        w.on("n1", "audit", "export", "n1", "exported")
        key, = [node["log"] for node in self.cached("alice", "roster")["nodes"] if node["name"] == "n1"]
        read = tree.Export(str(w.home("n1") / "exported"), note.vkey_read(key)).parsed
        self.assertEqual([entry["count"] for entry in read if proto.ENTRY_TYPES[entry["type"]] == "CLOCK"], list(range(1, earlier + 2)))

    def test_a_workload_that_was_enrolled_meanwhile_is_reported_until_it_has_a_new_certificate(self):
        w, told = self.w, f"{wording.CERTIFICATE_REFUSED}: it is not valid yet"
        self.settle(EVERYBODY, 31 * DAY)
        self.assert_all_serve()
        shutil.rmtree(w.etc("web-1"))  # the machine is rebuilt
        w.enroll("web-1")
        w.change("alice", "bob")
        self.assert_opens()

        self.settle(EVERYBODY, 0)
        w.sign("bob", change=json.loads(w.on("alice", "plan", "--reset-clock", "--sign", "--yes", "--json").out)["id"])
        until(lambda: wording.ALL_FIVE_SERVE in self.status().out, 10, "all nodes serve")

        w.kill("c1", ("node",))  # only the other nodes compare a refusal with the last grant, which is dated ahead
        self.assertNotEqual(self.get().code, 0)
        until(lambda: told in self.status().out, 10, "the status reports it")
        self.assertRaises(Late, within, lambda: told not in self.status().out, 3, "the earlier grant ends the report")
        w.node("c1", "start")
        until(lambda: wording.ALL_FIVE_SERVE in self.status().out, 10, "c1 is back")

        w.sign("bob", change=json.loads(w.on("alice", "plan", "--renew", "--sign", "--yes", "--json").out)["id"])
        w.enroll("web-1")
        w.on("alice", "device", "certify", "web-1")
        w.finish("web-1")
        self.assert_all_serve()
        until(lambda: told not in self.status().out, 10, "the report ends")

    def test_a_reset_counts_once_and_needs_the_root_role(self):
        w = self.w
        self.settle(["n1"], 5 * HOUR)
        self.stamp("n1")
        self.assertRegex(self.status().out, "n1 has a clock .*correct that node's clock")
        self.assertIn("the clocks of n1 and", w.on("alice", "plan", "--reset-clock", code=3).err)
        self.settle(["n1"], 0)
        self.reset_clock()
        used = self.resets("n1")

        self.settle(["n1"], 5 * HOUR)
        self.stamp("n1")
        self.settle(["n1"], 0)
        w.node("n1", "stop")
        w.node("n1", "start")
        w.on("c1", "document", "status")
        w.planned = json.loads(w.on("alice", "plan", "--reset-clock", "--sign", "--yes", "--json").out)["id"]
        until(lambda: f"n1 {wording.REFUSES_ALL}" in self.status().out, 10, "n1 is bound by its log")
        self.assertEqual(self.resets("n1"), used)

        w.sign("bob")
        self.assert_all_serve()
        self.assertEqual(len(self.resets("n1")), len(used) + 1)

    def test_a_removed_secret_is_deleted_after_its_window(self):
        self.remove("shop/gone")
        self.w.jump(30 * DAY)
        self.let_pass(1)
        for node in SERVERS:
            until(lambda node=node: "owners had removed" in self.w.log(node)[self.seen[node]:], 10, f"{node} deletes it")

    def stamp(self, node):
        """Has the node write an entry by its clock, which is ahead."""
        def is_ahead():
            self.get()
            return self.entries(node)[-1]["time_ms"] > (time.time() + self.w.ahead_s + HOUR) * 1000
        until(is_ahead, 10, f"the log of {node} is ahead")

    def let_pass(self, days):
        """The signer may poll before the nodes have renewed their certificates, and then logs no similar error for a minute."""
        self.w.jump(days * DAY)
        self.assert_all_serve()
        until(lambda: "not signing" not in self.w.log("c1", "signer").rpartition(wording.SIGNER_ACTIVE)[2], 10, "the signer is active")


if __name__ == "__main__":
    unittest.main(verbosity=2)
