#!/usr/bin/python3
# round_trips_test: a workload walks from its stored documents without returning an old value, and replaces dead connections.
"""A relay in front of every node counts the workload's flights, holds them, or drops its connections."""
import re
import shutil
import subprocess
import unittest

import logins
import testnet
import yaml
from enfilade_ref import walk
from node_relay import NodeRelay
from replicas import Replicas, text_hash
from warm_walks import Coprocess
from world import BIN, LONG_S, PROGRAMS, chain_with, patiently, until


def logged_in(w, node, source):
    line = logins.Line(w, node, source)
    line.log_in(logins.key_of(w, w.owner_role))
    return line


class Case(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = w = testnet.Network("trips", mirrors=False)
        cls.addClassCleanup(w.close)
        cls.relay, cls.replicas = NodeRelay(w), Replicas(w)
        cls.replicas.line = lambda node: logged_in(w, node, cls.relay.source)
        cls.generation, cls.value = 1, testnet.SECRET
        w.localnet("start")
        cls.replicas.await_caught_up()

    def setUp(self):
        self.addCleanup(self.relay.hold, lambda link: False)
        self.relay.links.clear()

    def workload(self, documents=None, opens=True, **more):
        """Returns the name of a configuration that has its own state directory, and only these documents."""
        name = self.id().rpartition(".")[2]
        home = self.w.dir / name
        (home / "documents").mkdir(parents=True)
        for document in documents or ():
            shutil.copy(self.w.served / document, home / "documents")
        config = yaml.load(self.w.config().read_text(), yaml.BaseLoader)
        config |= {"documents": str(home / "documents"), "state": str(home / "state"), "source": self.relay.source, "hedge_ms": 10000,
                   "config_servers": [{"node": "c1", "address": f"{self.w.address('c1')}:7600"}], **more}
        self.w.config(name).write_text(yaml.safe_dump(config, width=1000))
        if opens:
            self.assert_opens(name)
            self.first, = self.relay.to("c1")
            until(lambda: self.first.is_closed, 5, "the relay has seen the whole connection")
            self.relay.links.clear()
        return name

    def assert_opens(self, config):
        done = self.w.enfilade("open", "unlock", config=config)
        self.assertEqual((done.code, done.out), (0, self.value), done.err)

    def start_open(self, config):
        process = subprocess.Popen([BIN / "enfilade", "open", "unlock", "--config", self.w.config(config)], env=self.w.env, text=True,
                                   stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        self.addCleanup(process.communicate)
        self.addCleanup(process.kill)
        return process

    def seal_next(self, nodes):
        """Writes the next generation into the configuration server's directory, and waits until these nodes have it."""
        type(self).generation += 1
        type(self).value = f"generation {self.generation}"
        self.w.seal(secret=self.value, generation=self.generation)
        note = min(self.w.served.glob("envelope-*.note")).read_text()
        until(lambda: all(self.replicas.has(node, note) for node in nodes), 10, "the new generation has arrived")

    def isolate_server(self):
        """The other nodes can no longer copy its documents."""
        self.addCleanup(self.relay.cut_from_nodes)
        self.relay.cut_from_nodes("c1")

    def hold_until_server_is_asked(self, then=lambda link: False):
        """Members get nothing before the workload has finished its handshake with the server."""
        self.relay.hold(lambda link: then(link) if link.node == "c1" else not any(one.flights > 1 for one in self.relay.to("c1")))

    def open_with_late_answer(self, config):
        """The server gets its request only after the last stage has granted its own."""
        before = self.w.status()["n3"]["counters"]["releases"]
        self.hold_until_server_is_asked(lambda link: link.flights > 1)
        process = self.start_open(config)
        until(lambda: self.w.status()["n3"]["counters"]["releases"] > before, 10, "the walk has reached its end")
        self.relay.hold(lambda link: False)
        out, err = process.communicate(timeout=LONG_S)
        return process.returncode, out, err


class RoundTrips(Case):
    def test_with_a_roster_one_request_brings_everything(self):
        self.workload(["roster.note"])
        self.assertLessEqual(self.first.flights, 3)  # the last one only closes the connection

    def test_with_only_a_root_one_connection_brings_everything(self):
        self.workload()
        self.assertLessEqual(self.first.flights, 4)

    def test_a_server_that_the_new_roster_does_not_identify_is_not_asked_again(self):
        config = self.workload(opens=False, config_servers=[{"node": "n2", "address": f"{self.w.address('c1')}:7600"}])
        self.assert_opens(config)  # from the nodes
        self.assertLessEqual(max(link.flights for link in self.relay.to("c1")), 3)
        self.assertEqual(len(self.relay.to("c1")), 2)

    def test_stored_documents_are_not_sent_again(self):
        config = self.workload()
        self.hold_until_server_is_asked()
        self.assert_opens(config)
        signed = sum(path.stat().st_size for path in self.w.served.glob("*.note") if path.name != "root.note")
        self.assertLess(self.relay.to("c1")[0].received, 2500, f"the documents have {signed} bytes")
        self.assertGreater(self.first.received, signed)

    def test_hints_leave_out_only_the_same_note_and_add_only_policies(self):
        envelope, = self.replicas.fetch("c1", "envelope", name=self.w.secrets["unlock"].id)
        policy, = self.replicas.fetch("c1", "policy", name="plain")

        def answer(*hints):
            with self.replicas.line("c1") as line:
                wants = [{"type": "envelope", "name": self.w.secrets["unlock"].id}, *hints]
                return [note["text"].decode() for note in line.get("GetDocuments", {"wants": wants}, "Documents")["notes"]]

        def held(note, lines=None):
            signatures = "".join(note.partition("\n\n")[2].splitlines(True)[:lines])
            return {"type": "held", "hash": walk.held_digest(text_hash(note), f"\n{signatures}".encode())}
        policies = {"type": "policies"}
        self.assertEqual(answer(held(envelope), policies), [])
        self.assertEqual(answer(held(policy), policies), [envelope])
        self.assertEqual(answer(held(policy, lines=1), policies), [envelope, policy])  # the client lacks the owner's signature
        self.assertEqual(answer(*[policies, {"type": "held"}, {"type": "held", "hash": b"short"}] * 21), [envelope, policy])

    def test_a_silent_server_is_not_waited_for(self):
        """A workload that waited for c1 to time out would go on to ask n2, which no walk needs here."""
        config = self.workload(config_servers=[{"node": node, "address": f"{self.w.address(node)}:7600"} for node in ("c1", "n2")])
        self.relay.hold(lambda link: link.node == "c1")

        def dialled():
            self.relay.links.clear()
            self.assert_opens(config)
            return {link.node for link in self.relay.links}
        self.assertEqual(patiently(dialled, lambda nodes: "n2" in nodes), {"c1", "n1", "n3"})

    def test_members_name_a_newer_generation(self):
        config = self.workload()
        self.seal_next(self.w.entries)
        self.relay.links.clear()
        self.relay.hold(lambda link: link.node == "c1")
        self.assert_opens(config)

    def test_a_running_program_opens_after_its_connections_were_dropped(self):
        program = Coprocess([PROGRAMS / "warm_walks", self.w.config(self.workload()), "unlock"], self.w.env)
        self.addCleanup(program.close)
        self.assertEqual(program.ask(1), "done")
        for _ in range(2):
            self.relay.drop_connections()
            kept = self.relay.to("n3")[-1]
            sent = kept.sent
            self.assertEqual(program.ask(1), "done")
            self.assertLess(kept.sent - sent, 100, "the last stage's connection is closed, and not tried with a Begin")

    def test_the_servers_chain_is_remembered(self):
        config = self.workload()
        text = chain_with(self.w.run("chain", "generate", "--operation", "unlock", config="client").out.encode(), ("n2", "n3"))
        (self.w.served / "unlock.chain").write_bytes(text)
        until(lambda: self.replicas.fetch("c1", "chain", name="unlock"), 10, "the server has the chain")
        self.relay.links.clear()
        self.hold_until_server_is_asked()
        self.assert_opens(config)
        self.relay.links.clear()
        self.relay.hold(lambda link: link.node == "c1")
        self.assert_opens(config)
        self.assertEqual({link.node for link in self.relay.links} - {"c1"}, {"n2", "n3"})


class Halted(Case):
    """It has a network of its own, which stays halted."""

    def test_a_generation_and_a_halt_that_only_the_server_has(self):
        config = self.workload()
        self.isolate_server()
        self.seal_next(["c1"])
        self.relay.links.clear()
        code, out, err = self.open_with_late_answer(config)
        self.assertEqual((code, out), (0, self.value), err)

        status = self.replicas.next_text("c1", "status")
        halting = re.sub(r"(?m)^halts:( \[\])?\n", "", status) + "halts:\n  - policy: plain\n"
        self.replicas.publish("c1", self.replicas.signed(halting, "status"))
        self.relay.links.clear()
        code, out, err = self.open_with_late_answer(config)
        self.assertEqual((code != 0, out, "halted" in err), (True, "", True), err)


if __name__ == "__main__":
    unittest.main(verbosity=2)
