#!/usr/bin/python3
# deltas_test: a change and a new status do not cost the bytes of a long root and status, and a delta reveals neither to a stranger.
import hashlib
import re
import struct
import unittest

import costs
import founded
import logins
from enfilade_ref import wire
from signed_directly import key_of
from story import story
from world import until

ROOT, STATUS, LITERAL = range(3)
POLICIES = 100
TOPIC = "request/" + "d" * 32


def delta_of(text, *pieces):
    """A piece is bytes, or (source, length, offset)."""
    encoded = (struct.pack(">BI", LITERAL, len(one)) + one if isinstance(one, bytes) else struct.pack(">BII", *one) for one in pieces)
    return b"enfilade: delta/v1\n" + hashlib.sha256(text).digest() + b"".join(encoded)


@story
class Deltas(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        w = cls.w = founded.Administered("deltas")
        cls.addClassCleanup(w.close)
        cls.policy = w.home("c1") / "policies/frank.yaml"

    def status(self, node="c1"):
        with wire.Control(self.w.state(node) / "control") as line:
            return line.ask("GetDocuments", {"wants": [{"type": "status"}]}, "Documents")["notes"][0]["text"]

    def settle(self):
        until(lambda: len({self.status(node) for node in founded.OPERATORS}) == 1, 20, "all nodes have the status")

    def plan_edit(self):
        self.policy.write_text(re.sub(r"(?<=chain_lifetime_s: )\d+", lambda found: str(int(found[0]) - 1), self.policy.read_text()))
        self.w.plan("c1")

    def bytes_of_halt(self):
        return costs.run(self.w, "c1", "halt", "spare")[0].bytes

    def bytes_of_reading(self):
        return costs.run(self.w, "alice", "change", "sign", self.w.planned, "--wait", "0")[0].bytes

    def add_policies(self, names):
        for name in names:
            self.policy.with_stem(name).write_text(self.policy.read_text().replace("name: frank", f"name: {name}"))
        self.w.plan("c1")
        self.w.sign("frank", "alice", "bob")

    def put(self, line, text, *pieces):
        item = {"topic": TOPIC, "body": delta_of(text, *pieces), "hash": hashlib.sha256(text).digest()}
        name, answer = line.ask("ItemPut", {"item": item})
        return logins.error_name(answer["code"]) if name == "Posted" else name

    def bodies(self, line, with_bodies):
        return [item["body"] for item in line.get("ItemsGet", {"prefix": TOPIC, "with_bodies": with_bodies}, "Items")["items"]]

    def step_1_commands_do_not_send_or_receive_the_status_again(self):
        self.add_policies(["spare"])
        self.plan_edit()
        before = {measure: min(measure(), measure()) for measure in (self.bytes_of_halt, self.bytes_of_reading)}
        self.w.sign("frank", "bob")
        self.add_policies(f"p{i:060}" for i in range(POLICIES))
        self.plan_edit()

        # Without deltas, five copies travel. That also happens if a node answers late, so the commands are repeated.
        for measure, count in before.items():
            until(lambda: measure() < count + 2 * len(self.status()), 10, f"{measure.__name__} grows by less than two copies of the status")

    def step_2_a_node_decodes_only_the_text_that_a_delta_names(self):
        self.settle()
        status = self.status()
        whole, text = (STATUS, len(status), 0), status + b"more"
        with logins.Line(self.w, "c1") as line:
            line.log_in(key_of(self.w, "alice"))
            for pieces in ([whole], [whole, b"else"], [(STATUS, len(status), 1), b"more"], [(3, 1, 0)], [whole] * 1000):
                self.assertEqual(self.put(line, text, *pieces), "stale")
            self.assertEqual(self.bodies(line, 1), [])

            self.assertEqual(self.put(line, text, whole, b"more"), "ok")
            self.assertEqual(self.bodies(line, 1), [text])
            self.assertLess(len(self.bodies(line, 2)[0]), 1000)
            self.assertEqual(line.publish(delta_of(status, (ROOT, 10, 0))), ["ok"])  # as if another node had brought it first

    def step_3_a_stranger_gets_no_deltas(self):
        status = self.status()
        with logins.Line(self.w, "c1") as line:
            root = re.search(rb"type: root\n.*\n *hash: (\w+)", status)[1]
            line.get("Introduce", {"root_hash": bytes.fromhex(root.decode())}, "Documents")
            self.assertEqual(self.put(line, status[:999], (STATUS, 999, 0)), "ok")
            self.assertCountEqual(self.bodies(line, 2), [status + b"more", delta_of(status[:999], (STATUS, 999, 0))])


if __name__ == "__main__":
    unittest.main()
