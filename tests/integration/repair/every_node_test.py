#!/usr/bin/python3
# every_node_test: a network file replaces every HSM node in turn, some of them dead, while a workload opens and no owner key exists.
import json
import re
import shutil
import signal
import unittest

import founded
import repairs
import wording
import world

SECRETS = {f"shop/{name}": f"the value of {name}" for name in ("db", "api", "mail")}
# A node that is removed in a hurry is still running, but its shares are repaired like those of a dead one.
REPLACEMENTS = (("n1", "n6", "living"), ("n2", "n7", "dead"), ("n3", "n8", "hurried"), ("n4", "n9", "dead"), ("n5", "n10", "living"))
STAGES = """repair: allowed
apart: [{stages: [gate, vault], by: operator}]
stages:
  - {name: gate, need: 1, audit: confirmed, factors: {device: enrolled}}
  - {name: vault, need: 2, audit: confirmed, min_operators: 2, factors: {device: enrolled}}
"""


class EveryNode(unittest.TestCase):
    def setUp(self):
        self.w = w = self.enterContext(founded.Founded("every-node", len(REPLACEMENTS), tpm=False))
        (draft,) = (w.home("c1") / "policies").glob("*.yaml")
        draft.write_text(re.sub(r"(?ms)^stages:.*", STAGES, re.sub(r"(?m)^(repair|apart):.*\n", "", draft.read_text())))
        w.change("grace", founded.OWNER)
        for name, value in SECRETS.items():
            w.on(founded.OWNER, "secret", "put", name, stdin=value.encode())
        shutil.rmtree(w.home(founded.OWNER))

    def opener(self, name):
        return lambda: self.assertEqual(self.w.on("web-1", "secret", "get", name).out, SECRETS[name])

    def state(self):
        return [row["state"] for row in json.loads(self.w.on("dave", "change", "list", "--json").out)["changes"]]

    def await_signer(self, reason):
        world.until(lambda: reason in self.w.log("c1", "signer"), 5, f"the signer logs {reason!r}")

    def sign_while_stopped(self, new):
        """The new node starts late, so the signer waits for it first, and must then log that it waits for the repair."""
        self.w.waiting[new].send_signal(signal.SIGSTOP)
        self.w.sign("dave")
        self.await_signer(f"{wording.WAITING_FOR_NEW_NODE} {new} to start")
        self.w.waiting[new].send_signal(signal.SIGCONT)

    def replace(self, old, new, how):
        w = self.w
        if how == "dead":
            w.kill(old)
        w.join(new)
        w.describe("nodes", old)
        planned = json.loads(w.plan("c1").out)
        self.assertEqual((len(planned["secrets"]), planned["outages"]), (1 + len(SECRETS) if how == "dead" else 0, 0))
        for line in planned["secrets"]:
            self.assertRegex(line, "removed and revoked at once|until a repair has rebuilt the missing share")
        self.assertIn(f"gives to the new nodes: {len(SECRETS)}.", planned["repair"][0])
        self.assertEqual("waits until the repair is done" in planned["repair"][1], how != "dead")
        if how == "living":  # its successor has the shares before it leaves
            self.assertNotIn("alone can destroy", " ".join(planned["weaker"]))
        self.assertNotIn("store the secrets again", " ".join(planned["weaker"]))
        self.assertEqual("Until the repair is done" in " ".join(planned["weaker"]), how == "dead")
        shown = w.on("dave", "change", "show", w.planned).out
        self.assertRegex(shown, rf"Add node {new} .* It is the successor of {old}\.")
        if how == "living":
            self.sign_while_stopped(new)
        else:
            w.sign("dave")
        w.finish(new)
        if how == "hurried":
            w.on("c1", "change", "apply", "--skip-repair")

        asked = repairs.report(w.on("dave", "repair", "--json", code=3))
        self.assertEqual((asked["repaired"], asked["needs_consent"]), (0, len(SECRETS)))
        if how == "living":
            self.await_signer(f"to move the shares of {old}")
            self.assertEqual(self.state(), ["applying"])
        consents = re.findall(r"on the host of (\w+): `(.*)`", shown)
        if how == "hurried":
            consents = [(row["node"], row["command"]) for row in asked["consents"]]
        self.assertEqual({node for node, _ in consents}, {row["node"] for row in asked["consents"]})
        for node, command in consents:
            w.node(node, *repairs.consent_words(command)[1:])
        self.assertEqual(repairs.report(w.on("dave", "repair", "--json"))["repaired"], len(SECRETS))
        w.settle()
        w.kill(old)
        shutil.rmtree(w.home(old))

    def test_every_node_is_replaced(self):
        opens = [self.opener(name) for name in SECRETS]
        with repairs.Opener(*opens) as workload:
            for replacement in REPLACEMENTS:
                self.replace(*replacement)
                workload.await_round()
        self.w.kill("c1")
        for _, successor, _ in REPLACEMENTS[:2]:  # each stage tolerates a failure again
            self.w.kill(successor)
            for one in opens:
                one()
            self.w.node(successor, "start")


if __name__ == "__main__":
    unittest.main()
