#!/usr/bin/python3
# replication_test: a document that one node gets reaches all others, in any order, and also a node that starts without it.
import hashlib
import re
import time
import unittest

import logins
import many_devices
import many_envelopes
import replicas
import status_keys
import testnet
from replicas import text_hash
from story import story
from world import until

MANY = 1300  # more than a page of the feed, and more than a node keeps in memory
RUNNING = ("n1", "n2", "n3", "c1")  # n4 starts in the last case


def date(seconds):
    return time.strftime("%FT%TZ", time.gmtime(time.time() + seconds))


@story
class Replication(unittest.TestCase):
    """The cases build on each other, in the order of their names."""

    @classmethod
    def setUpClass(cls):
        cls.w = w = testnet.Network("replication", nodes=4, sealed_to=("gate:1:n1,n2", "final:1:n4"))
        cls.addClassCleanup(w.close)
        cls.r, cls.published = replicas.Replicas(w), []
        w.localnet("start", *RUNNING)
        cls.r.await_caught_up(*RUNNING)

    def spread(self, node, *notes):
        self.r.publish(node, *notes)
        self.r.await_everywhere(*notes, nodes=RUNNING)
        self.published.extend(notes)

    def generations(self, node, number):
        request = {"owner": logins.public(self.r.key), "id": bytes.fromhex(many_envelopes.name_of(number))}
        return [one["generation"] for one in self.r.secrets(node, **request)]

    def step_1_versions_of_a_secret_in_any_order(self):
        versions = {generation: self.r.envelope(0, generation=generation) for generation in (3, 1, 2)}
        for node, note in zip(("n1", "c1", "n3"), versions.values()):
            self.spread(node, note)
        for node in RUNNING:
            until(lambda: self.generations(node, 0) == [3, 2, 1], 2, f"{node} has stored them")
            self.assertEqual(self.r.fetch(node, "envelope", name=many_envelopes.name_of(0)), [versions[3]])
            self.assertEqual(self.r.fetch(node, "envelope", name=many_envelopes.name_of(0) + "-2"), [versions[2]])
            self.assertEqual(sorted(one["generation"] for one in self.r.secrets(node)), [1, 3], "the newest of each secret")

    def step_2_policies_and_a_signature_that_is_added_later(self):
        text = self.r.next_text("n1", "policy", "plain")
        self.r.publish("n1", self.r.signed(text, "policy"))
        self.r.await_everywhere(self.r.signed(text, "policy"), nodes=RUNNING)
        self.spread("n2", self.r.signed(text, "policy", "owner-dba"))
        self.spread("n3", self.r.signed(self.r.next_text("n3", "policy", "plain"), "policy", "owner-dba"))

    def step_3_roots_and_rosters(self):
        self.published.append(self.r.fetch("n1", "roster")[0])
        for node in ("n1", "n2", "n3"):
            self.spread(node, self.r.signed(self.r.next_text(node, "roster"), "roster"))
        self.spread("n2", self.r.signed(self.r.next_text("n2", "root"), "root-a", "root-b"))

    def step_4_parts_and_steps(self):
        """The halt is lifted by a status that the root role signed too. n3 misses that status, and needs it for the next one."""
        table = many_devices.table(self.w, 600)[1]
        self.w.localnet("stop", "n2", "n3", "c1")  # the command writes into all directories, from which they must not read it
        before = {path: path.read_bytes() for path in self.w.net.glob("**/inventory.note") if "n1" not in path.parts}
        self.w.run("device", "enroll", "many", table, "--network", self.w.net)
        inventory = (self.w.served / "inventory.note").read_text()
        self.assertIn("# more-in-parts", inventory)
        for path, old in before.items():
            path.write_bytes(old)
            for part in path.parent.glob("parts/*"):
                part.unlink()
        self.w.localnet("start", "n2", "n3", "c1")
        until(lambda: self.r.has("n1", inventory), 10, "n1 has read its directory")
        self.r.await_everywhere(inventory, nodes=RUNNING)
        self.published.append(inventory)

        plain = self.r.next_text("n1", "status")
        halted = plain.replace("halts: []\n", "halts:\n  - node: n2\n")
        self.r.publish("n1", self.r.signed(halted, "status"))
        self.r.await_everywhere(self.r.signed(halted, "status"), nodes=RUNNING)
        self.w.localnet("stop", "n3")
        step = self.r.signed(many_devices.next_version_text(plain + "\n"), "status", "root-a", "root-b")
        newest = self.r.signed(many_devices.next_version_text(step), "status")
        self.r.publish("n1", step)
        self.r.publish("n1", newest)
        self.w.localnet("start", "n3")
        self.r.await_everywhere(step, newest, nodes=RUNNING)
        self.published.append(step)

    def step_5_many_envelopes_and_one_that_expires(self):
        brief = self.r.envelope(1, issued=date(-60), expires=date(4))
        self.spread("n1", brief)
        notes = [self.r.envelope(number) for number in range(2, MANY)]
        self.r.publish("n2", *notes)
        self.published.extend(notes[::100])
        for node in RUNNING:
            until(lambda: len(self.r.secrets(node)) == MANY + 1, 20, f"{node} has stored them all")
        self.assertEqual(self.r.fetch("c1", "envelope", *map(text_hash, notes[:64])), notes[:64], "also those that are only on disk")
        until(lambda: date(0) > many_envelopes.field(brief, "expires"), 5, "the brief envelope has expired")

    def step_6_withdrawn_versions_are_left_out(self):
        row = f'withdrawn:\n  - owner: "{logins.public(self.r.key).hex()}"\n    envelope: "{many_envelopes.name_of(0)}"\n' \
              "    least_generation: 3\n"
        self.spread("c1", self.r.signed(self.r.next_text("c1", "status").replace("withdrawn: []\n", row), "status"))
        del self.published[1:3]  # generations 1 and 2
        for node in RUNNING:
            self.assertEqual(self.generations(node, 0), [3])
            self.assertEqual(self.r.fetch(node, "envelope", name=many_envelopes.name_of(0) + "-2"), [])

    def step_7_a_new_node_needs_only_the_root_and_the_roster(self):
        self.w.localnet("stop", "c1")  # it had the only copy of the sealed secret's file
        for file in (self.w.net / "nodes/n4/documents").rglob("*.*"):
            if file.is_file() and file.name not in ("root.note", "roster.note"):
                file.unlink()
        self.w.localnet("start", "n4")
        self.assertEqual(self.r.secrets("n4"), self.r.secrets("n1"), "it is ready only when it has them all")
        until(lambda: all(self.r.has("n4", note) for note in self.published), 5, "n4 has the old versions")
        self.assertFalse(self.r.view("n4")["is_catching_up"])
        self.w.localnet("start", "c1")
        self.assertEqual(self.w.enfilade("open", "unlock").out, testnet.SECRET)

    def step_8_replaced_keys_and_a_status_that_starts_again(self):
        """The status key and the roster key swap their roles. The roster keeps its text, so only its signature is new."""
        w, root = self.w, self.r.next_text("n1", "root")
        status_key, roster_key = (re.search(rf"{w.domain}/{role}\+[^\s\",\]]+", root)[0] for role in ("status", "roster"))
        root = root.replace(status_key, "@").replace(roster_key, status_key).replace("@", roster_key)
        roster = self.r.signed(self.r.fetch("n1", "roster")[0].partition("\n\n")[0] + "\n", "status")
        named = rf"\1 {status_keys.version_of(root)}\n    hash: {hashlib.sha256(root.encode()).hexdigest()}"
        naming_root = re.sub(r"(type: root\n    version:) \d+\n    hash: \w+", named, self.r.next_text("n1", "status"))
        status = self.r.signed(many_envelopes.with_fields(naming_root, version=1), "roster")
        w.localnet("stop", "n3")
        self.r.publish("n1", self.r.signed(root, "root-a", "root-b"), roster, status)
        w.localnet("start", "n3")
        self.r.await_everywhere(roster, status)

    def step_9_a_node_has_what_it_missed_when_it_is_ready(self):
        self.w.localnet("stop", "n1")
        self.r.publish("n2", self.r.envelope(MANY))
        self.w.localnet("start", "n1")
        self.assertTrue(self.r.has("n1", self.r.envelope(MANY)))
        self.r.await_caught_up("n1")
        self.assertEqual(re.findall(r"(\d+) documents were new", self.w.log("n1"))[-1], "1")


class LargeNetwork(unittest.TestCase):
    def test_nodes_that_follow_only_some_others(self):
        """Each node follows four of its ten peers, and needs six to catch up."""
        with testnet.Network("large", nodes=11, config_server=False, mirrors=False) as w:
            w.localnet("start")
            r = replicas.Replicas(w)
            r.await_caught_up()
            w.localnet("stop", "n4", "n5")
            r.publish("n6", r.envelope(0))
            r.await_everywhere(r.envelope(0), nodes=[node for node in w.entries if node not in ("n4", "n5")])


if __name__ == "__main__":
    unittest.main()
