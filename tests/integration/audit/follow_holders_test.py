#!/usr/bin/python3
# follow_holders_test: the feed gets the names from other nodes if their author lies, is down, was restored or has left.
import contextlib
import shutil
import subprocess
import unittest

import control_proxy
import copies
import following
import world
from enfilade_ref import proto
from following import AUDITOR, once, select
from story import story
from world import until

HSM_NODES = ("n1", "n2", "n3", "n4")
SINCE = ("--since", "1h")
DIGEST = "ab" * 32


def rename(answer):
    for row in answer["salts"]:
        if row["salt"] and row["details"]:
            row["details"] = proto.pack("EntryDetails", proto.unpack("EntryDetails", row["details"]) | {"device": "web-9"})


def omit_inputs(answer):
    for row in answer["salts"]:
        row["input"] = b""


def omit_all(answer):
    answer["salts"] = []


@story
class Holders(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = w = cls.enterClassContext(following.AuditedTwoStages("follow-holders", tpm=False))
        w.on("frank", "secret", "put", "shop/key", "--token-key", w.node("n3", "key", "shop/key", "--policy", "frank").out.strip())
        subprocess.run([world.BIN / "enfilade", "sign", "shop/key", "--digest", DIGEST], env=w.env_of("web-1"), stdout=subprocess.DEVNULL, check=True)
        cls.grant, = select(once(w, *SINCE), event="grant", stage=1)
        cls.author = cls.grant["node"]
        cls.others = [node for node in HSM_NODES if node != cls.author]
        copies.settle(w, HSM_NODES)

    def holds_names(self, node):
        rows = copies.ask(self.w, node, "SaltsGet", {"from": self.grant["index"], "with_details": 3, "author": self.author})["salts"]
        return any(row["index"] == self.grant["index"] for row in rows)

    def through(self, changes, *options, code):
        """Runs the feed with a proxy in front of each of these nodes. It asks them before the others."""
        usual = self.w.home(AUDITOR) / ".config/enfilade/client.yaml"
        config = usual.with_name("proxied.yaml")
        with contextlib.ExitStack() as stack:
            paths = {node: stack.enter_context(control_proxy.serving(self.w, node, change)) for node, change in changes.items()}
            config.write_text(usual.read_text() + "nodes:\n" + "".join(f"  - {{node: {node}, control: {path}}}\n" for node, path in paths.items()))
            return once(self.w, *options, "--config", config, code=code)

    def editing(self, node, edit):
        return {node: control_proxy.editing(control_proxy.SALTS, "Salts", edit)}

    def named(self, events, suffix=""):
        """Returns the event of the grant, which must have all its names."""
        event, = select(events, id=self.grant["id"] + suffix)
        self.assertEqual([event.get(key) for key in ("secret", "workload", "input")], ["shop/key", "web-1", DIGEST])
        return event

    def step_1_an_author_that_lies_or_withholds_hides_nothing(self):
        self.assertNotIn("supplied_by", self.grant)
        until(lambda: all(map(self.holds_names, self.others)), 60, "the mirrors have the names")

        events = self.through(self.editing(self.author, rename), *SINCE, code=5)
        self.assertEqual(self.named(events)["supplied_by"], self.others[:1])
        self.assertEqual({one["holder"] for one in select(events, event="altered")}, {self.author})
        self.assertEqual(self.named(self.through(self.editing(self.author, omit_all), *SINCE, code=0))["supplied_by"], self.others[:1])

    def step_2_an_author_that_gives_no_answer_is_read_again(self):
        silent = {self.author: lambda question, answer: None if question[0] == control_proxy.SALTS_GET else answer}
        events = self.through(silent, *SINCE, "--cursor", "silent", code=4)
        self.named(events, "/provisional")
        self.assertEqual({one["cause"] for one in select(events, event="gap")}, {"unreachable"})
        self.assertNotIn("supplied_by", self.named(once(self.w, "--cursor", "silent")))

    def step_3_a_holder_that_lies_is_named(self):
        self.w.node(self.author, "backup", "--plaintext", self.w.dir / "keys")
        self.w.kill(self.author)
        liar, honest, _ = self.others
        events = self.through(self.editing(liar, rename), *SINCE, code=5)
        self.assertEqual(self.named(events, "/provisional")["supplied_by"], [honest])
        self.assertEqual({one["holder"] for one in select(events, event="altered")}, {liar})
        self.assertEqual(select(events, workload="web-9"), [])
        self.named(self.through(self.editing(liar, omit_inputs), *SINCE, code=4), "/provisional")

    def step_4_a_restored_authors_grants_have_their_names(self):
        w = self.w
        shutil.rmtree(w.etc(self.author))
        w.describe_node(w.begin(self.author, "node", "restore", w.dir / "keys", "--address", f"{w.address('n21')}:{world.PORT}"))
        w.change("alice", "bob")
        copies.settle(w, HSM_NODES)
        self.assertIn(self.named(once(w, *SINCE))["supplied_by"][0], self.others)

    def step_5_the_events_of_an_author_that_has_left_are_final(self):
        w, cursor = self.w, ("--cursor", "left")
        w.kill(self.author)
        following.fill(w, self.author, 2)
        w.node(self.author, "start")
        copies.settle(w, HSM_NODES)
        w.kill(self.author)
        self.named(once(w, *SINCE, *cursor, code=4), "/provisional")

        w.describe("nodes", self.author)
        w.plan("c1", "--allow-removals")
        w.sign("alice", "bob", is_forced=True)
        w.settle()

        # The node that is down could have the names of the other two grants.
        w.kill(self.others[-1])
        events = once(w, *cursor, code=4)
        self.assertNotIn("provisional", self.named(events))
        self.assertEqual(select(events, cause="unnamed") + select(events, policy_hash=following.FILLED_POLICY), [])

        w.node(self.others[-1], "start")
        w.settle()
        events = once(w, *cursor, code=4)
        unnamed = select(events, policy_hash=following.FILLED_POLICY, provisional=None)
        self.assertEqual(len(unnamed), 2)
        self.assertEqual([(one["cause"], one["index"]) for one in select(events, event="gap")], [("unnamed", unnamed[0]["index"])])
        self.assertEqual(select(once(w, *cursor), node=self.author), [])


if __name__ == "__main__":
    unittest.main(verbosity=2)
