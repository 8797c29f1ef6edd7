#!/usr/bin/python3
# fleet_test: `plan` enrols thousands of workloads, and a command costs about as much as with a hundredth of them.
"""With ENFILADE_LONG=ON, 20,000 workloads post requests and are planned. Otherwise most of 5,000 come from a table."""
import concurrent.futures
import contextlib
import hashlib
import itertools
import json
import os
import re
import unittest

import yaml

import costs
import logins
import many_devices
import world
from changes import VALUE, Case
from founded import DOMAIN, Founded
from signed_directly import key_of, newest
from story import story

LONG = os.environ.get("ENFILADE_LONG") == "ON"
COUNT, BATCH = (20000, 1000) if LONG else (5000, 40)
NODES = ("c1", "n1", "n2", "n3")
SENDERS = ("alice", "bob", "carol", "dave", "grace")


class Counted(Founded):
    def prepare(self, name):
        super().prepare(name)
        self.uncounted = self.env
        self.env = costs.counting(self.env, self.home("counts"))

    def connect_holders(self):
        super().connect_holders()
        self.described |= {"admit_enrolled_keys": True, "device_cas": []}


@story
class Fleet(Case):
    @classmethod
    def setUpClass(cls):
        cls.w = Counted("fleet", 3, tpm=False)
        cls.addClassCleanup(cls.w.close)
        cls.w.env = cls.w.uncounted
        cls.w.on("frank", "secret", "put", "shop/db", stdin=VALUE.encode())
        cls.names, cls.measured, cls.numbers = [], [], itertools.count()

    def write_file(self, new=()):
        """`new` has names and fingerprints. PyYAML would take seconds for the list."""
        described = {key: value for key, value in self.w.described.items() if value and key != "workloads"}
        rows = [json.dumps(row) for row in self.w.described["workloads"]] + [f"{{name: {name}}}" for name in self.names]
        rows += [f'{{name: {name}, fingerprint: "{fingerprint}"}}' for name, fingerprint in new]
        text = yaml.safe_dump(described, width=1000) + "workloads:\n" + "".join(f"- {row}\n" for row in rows)
        (self.w.home("c1") / "network.yaml").write_text(text)

    def ask_all(self, name, questions):
        """Every majority has one of these two nodes. Several holders share the questions because of their rate limits."""
        def ask(node, who):
            with logins.Line(self.w, node) as line:
                line.log_in(key_of(self.w, who))
                for question in questions[SENDERS.index(who)::len(SENDERS)]:
                    self.assertFalse(line.get(name, question, "Posted").get("code"))

        with concurrent.futures.ThreadPoolExecutor(2 * len(SENDERS)) as pool:
            list(pool.map(ask, *zip(*itertools.product(NODES[:2], SENDERS))))

    @contextlib.contextmanager
    def requested(self, count):
        """The requests are deleted afterwards, as if they had expired."""
        names = [f"app-{next(self.numbers)}" for _ in range(count)]
        items, fingerprints = zip(*(many_devices.request_of(DOMAIN, name) for name in names))
        self.ask_all("ItemPut", [{"item": item} for item in items])
        self.write_file(zip(names, fingerprints))
        yield
        self.ask_all("ItemDelete", [{"topic": item["topic"], "hash": hashlib.sha256(item["body"]).digest()} for item in items])
        self.names += names

    def apply(self, *holders, options=()):
        self.w.sign(*holders, change=json.loads(self.w.on("c1", "plan", *options, "--json", seconds=600).out)["id"])
        self.w.settle(holders[0])

    def grow_to(self, count):
        while LONG and len(self.names) < count:
            with self.requested(min(BATCH, count - len(self.names))):
                self.apply("erin")
        if not LONG:
            names, table = [f"host-{count}-{number}" for number in range(len(self.names), count)], self.w.dir / "table"
            table.write_text("".join(f"{name} {os.urandom(96).hex(' ', 32)}\n" for name in names))  # with a TPM
            self.w.on("erin", "device", "enroll", "many", table)
            self.w.on("c1", "document", "status")
            self.names += names

    def await_finished(self):
        """Commands download a change until the signer has marked it."""
        def are_marked(node):
            with logins.Line(self.w, node) as line:
                line.log_in(key_of(self.w, "dave"))
                topics = {item["topic"] for item in line.get("ItemsGet", {"prefix": "change/"}, "Items").get("items", [])}
            return all(f"{topic}/finished" in topics for topic in topics if topic.count("/") == 1)
        world.until(lambda: all(map(are_marked, NODES)), 60, "the signer marks the changes as finished")

    def services(self):
        w = self.w
        return {"signer": costs.so_far(w.home("counts"), w.pid("c1", "signer")), "nodes": costs.so_far(w.home("counts"), *map(w.pid, NODES))}

    def measure_change(self, what, *holders):
        """The first holder's signature is measured without the wait for the signer."""
        w, found = self.w, {}
        for who in ("c1", *holders):
            w.on(who, "change", "list")
        before = self.services()
        found["plan"], done = costs.run(w, "c1", "plan", "--json")
        change = json.loads(done.out)["id"]
        found["sign"], _ = costs.run(w, holders[0], "change", "sign", change, "--wait", "0")
        w.sign(*holders[1:], change=change)
        w.settle(holders[0])
        self.await_finished()
        found |= {name: cost.since(before[name]) for name, cost in self.services().items()}
        return {(name, what): cost for name, cost in found.items()}

    def measure(self):
        w, name = self.w, f"web-{len(self.names)}"
        self.await_finished()
        w.enroll(name, tpm=False)
        self.write_file()
        found = self.measure_change("a workload", "erin")

        draft = w.home("c1") / "policies/frank.yaml"
        draft.write_text(re.sub(r'\["?web-1"?', f"[web-1, {name}", draft.read_text()))
        found |= self.measure_change("a policy", "grace", "frank")
        self.assert_opens(name)

        found["put", ""], _ = costs.run(w, "frank", "secret", "put", "shop/db", stdin=VALUE.encode())
        found["revoke", ""], _ = costs.run(w, "c1", "revoke", self.names.pop(0))

        w.join("n4")
        self.write_file()
        found["plan", "a node"], done = costs.run(w, "c1", "plan", "--json")
        found["show", "a node"], _ = costs.run(w, "frank", "change", "show", json.loads(done.out)["id"])
        w.on("dave", "change", "cancel", json.loads(done.out)["id"])
        w.interrupt("n4")
        w.describe("nodes", "n4")
        self.measured.append(found)

    def step_1_a_hundred_times_as_many_workloads_cost_at_most_twice_the_bytes(self):
        for count in (COUNT // 100, COUNT):
            self.grow_to(count)
            self.measure()

        small, large = self.measured
        for key in small:
            print(f"{' '.join(key):20} {small[key].bytes:9} {large[key].bytes:9} bytes {small[key].cpu_s:7.3f} {large[key].cpu_s:7.3f} s")
        for key in small:
            if key[0] not in ("signer", "nodes"):  # these also poll, so their bytes depend on the time
                self.assertLess(large[key].bytes, 2 * small[key].bytes, key)

    def step_2_a_change_carries_only_its_rows(self):
        with self.requested(BATCH):
            change = json.loads(self.w.on("c1", "plan", "--json", seconds=600).out)["id"]
            with logins.Line(self.w, "c1") as line:
                line.log_in(key_of(self.w, "dave"))
                items = line.get("ItemsGet", {"prefix": f"change/{change}", "with_bodies": 1}, "Items")["items"]
            self.assertEqual(len(re.findall(rb"(?m)^[0-9a-f]{64} (?:app|host)", b"".join(item["body"] for item in items))), BATCH)
            self.w.sign("erin", change=change)
            self.w.settle("erin")
        self.write_file()
        self.w.on("c1", "plan", "--check")

    def step_3_a_holder_without_a_network_signs_only_the_true_rows(self):
        w, file, edited = self.w, self.w.dir / "one.change", self.w.dir / "edited.change"
        with self.requested(1):
            w.on("c1", "plan", "--out", file)
            text = file.read_text()
            root = re.findall(r"type: root\n.*\n +hash: \"?(\w+)", text)[0]
            offline = ("--root-hash", root, "--key", w.home("erin") / ".config/enfilade/key.pem", "--yes")

            head, line, rows = text.partition("new-rows: ")
            edited.write_text(head + line + rows.replace(" app-", " abc-", 1))
            self.assertIn("other workloads than it lists", w.on("offline", "change", "sign", edited, *offline, code=None).err)
            w.on("offline", "change", "sign", file, *offline)
            w.on("c1", "change", "send", file)
            w.settle("erin")

    def step_4_the_messages_at_the_limits_lead_on(self):
        w, file = self.w, self.w.home("c1") / "network.yaml"
        self.assertIn("copy `workloads` from `enfilade plan --export`", w.plan("c1", "--dry-run", code=2).err)
        file.write_text(w.on("c1", "plan", "--export").out)
        w.on("c1", "plan", "--check")
        if LONG:
            self.write_file((f"more-{number}", "0" * 32) for number in range(50000))
            self.assertIn("lists at most 50000. Move those", w.on("c1", "plan", code=2).err)

    def step_5_a_damaged_part_is_fetched_again_once_it_is_deleted(self):
        w = self.w
        listed = w.on("erin", "device", "list").out
        inventory, = w.home("erin").rglob("inventory.note")
        index = inventory.parent / "parts" / (re.search(r"more-in-parts: (\w+)", inventory.read_text())[1] + ".part")
        part = index.with_stem(index.read_text().split()[-1])
        part.write_text("damaged")
        self.assertIn(f"{part.name} was modified: delete it", w.on("erin", "device", "list", code=None).err)
        for file in (part, index):
            file.unlink()
            self.assertEqual(w.on("erin", "device", "list").out, listed)
            self.assertTrue(file.exists())

    def step_6_one_change_drops_revoked_workloads_from_the_parts(self):
        w, gone = self.w, self.names[-2 * BATCH:]
        del self.names[-2 * BATCH:]
        (w.dir / "gone").write_text("\n".join(gone))
        w.on("c1", "document", "status", "--revoke-devices", w.dir / "gone")
        self.apply("alice", "bob", "erin", options=("--drop-revoked", "*"))
        self.assertNotRegex(w.on("erin", "device", "list").out, f"{gone[0]}|{gone[-1]}|dropped")
        self.assertNotRegex(newest(w, "c1", "status"), "kind: device|more-in-parts")
        self.assert_opens()


if __name__ == "__main__":
    unittest.main()
