#!/usr/bin/python3
# shared_walk_test: which secrets share a walk, and that each still has the result that it would have had alone.
"""The program `open_many` prints every visit and result. Each walk needs one share from n3, so its visits count the walks."""
import collections
import contextlib
import json
import re
import shutil
import subprocess
import unittest

import logins
import metered_token
import node_relay
import repair_records
import secret_sets
import wording
import world
import yaml

Opened = collections.namedtuple("Opened", "results visits groups walks")


def parse(out):
    lines = [line.split(" ", 3) for line in out.splitlines()]
    results = {int(line[1]): line[3] if line[2] == "ok" else line[2] for line in lines if line[0] == "done"}
    visits = [line[1:] for line in lines if line[0] == "visit"]
    return Opened([results[i] for i in sorted(results)], visits, [int(line[2]) for line in lines if line[0] == "group"],
                  sum(visit[:2] == ["n3", "ok"] for visit in visits))


def names(prefix, count):
    return [f"shop/{prefix}-{number}" for number in range(count)]


def values(some):
    return [f"{name} 1" for name in some]


class SharedWalk(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.sets = secret_sets.SecretSets("shared-walk", mirrors=True)
        cls.w = cls.sets.w
        cls.addClassCleanup(cls.w.close)
        world.until(lambda: cls.w.enfilade("open", "unlock").code == 0, 20, "the mirrors are connected")

    def open(self, *some, **how):
        done = world.execute(self.sets.open_command(*some, **how), self.w.env, world.LONG_S)
        self.assertEqual(done.code, 0, done.err)
        return parse(done.out)

    def assert_opens(self, some, walks, expected=None, **how):
        opened = self.open(*some, **how)
        self.assertEqual((opened.results, opened.walks), (expected or values(some), walks), opened.visits)
        return opened

    def lagging(self, label, envelopes):
        """Returns the name of a configuration that has these envelopes and no server, so that only members can tell it of changes."""
        home = self.w.dir / label
        shutil.copytree(self.w.served, home / "documents", ignore=shutil.ignore_patterns("*.chain"))
        for number, one in enumerate(envelopes):
            (home / f"documents/own-{number}.note").write_bytes(one.note)
        changes = {"documents": str(home / "documents"), "state": str(home / "state"), "config_servers": []}
        self.w.config(label).write_text(yaml.safe_dump(yaml.safe_load(self.w.config().read_text()) | changes, width=1000))
        return label

    def report(self, secret):
        return [row for row in json.loads(self.w.enfilade("audit", "report", "--json", "--secret", secret).out) if row["outcome"] != "changed"]

    def test_33_secrets_take_two_walks_and_the_audit_shows_each(self):
        some = names("full", 33)
        self.sets.store(*some)
        self.assertEqual(len(self.assert_opens(some, 2).visits), 4)
        for name in (some[0], some[31]):
            row, = world.until(lambda name=name: [row for row in self.report(name) if len(row["entries"]) == 2], 10, f"the walk for {name}")
            self.assertEqual((row["outcome"], row["secret"], row["version"], row["device"]), ("granted", name, 1, "web-1"))

    def test_only_like_secrets_share_a_walk(self):
        kinds = {"plain": {}, "second": {"policy": "second"}, "restore": {"operation": "restore"},
                 "members": {"members": {"gate": (2, ["n2", "n4"]), "final": (1, ["n3"])}}, "unbound": {"is_bound": False}}
        for kind, how in kinds.items():
            self.sets.store(*names(kind, 2), **how)
        some = [f"shop/{kind}-{number}" for number in range(2) for kind in kinds]
        self.assert_opens(some, 6)
        surveyed = self.open(*some, "shop/absent-0", "shop/absent-1", mode="groups")
        self.assertEqual((surveyed.groups, surveyed.visits), ([1, 2, 3, 4, 5, 1, 2, 3, 4, 10, 0, 0], []))
        self.assert_opens(names("plain", 2), 1, mode="groups")

    def test_interleaved_policies_still_fill_their_walks(self):
        first, second = names("odd", 20), names("even", 20)
        self.sets.store(*first)
        self.sets.store(*second, policy="second")
        self.assert_opens([name for pair in zip(first, second) for name in pair], 2)

    def test_missing_repeated_and_older_versions(self):
        a, b, c = names("versions", 3)
        self.sets.store(a, b, c)
        self.sets.store(b, c, version=2)
        some = ["shop/absent", a, f"{b}@1", "shop/absent-too", c, a]
        self.assert_opens(some, 2, ["not-found", f"{a} 1", f"{b} 1", "not-found", f"{c} 2", f"{a} 1"])

    def test_a_workload_without_a_configuration_server_gets_all_envelopes_from_a_node(self):
        some = names("serverless", 10)
        envelopes = self.sets.store(*some)
        self.assert_opens(some, 1, config=self.lagging("holds-none", []))
        self.assert_opens(some[:3], 1, config=self.lagging("holds-first", envelopes[:1]))

    def test_a_member_names_a_newer_version(self):
        some = names("newer", 3)
        config = self.lagging("newer", self.sets.store(*some))
        self.sets.store(some[2], version=2)
        self.assert_opens(some, 1, [*values(some[:2]), f"{some[2]} 2"], config=config)

    def test_a_removed_secret_is_named_and_fails_alone(self):
        some = names("removed", 3)
        config = self.lagging("removed", self.sets.store(*some))
        self.sets.publish(self.sets.record(some[1], removed_below=2))
        opened = self.assert_opens(some, 1, [f"{some[0]} 1", "not-found", f"{some[2]} 1"], config=config)
        self.assertRegex(" ".join(opened.visits[0]), f"^n[12] revoked secret {some[1]}: refused")
        world.until(lambda: self.report(some[1]), 10, "the refusal is in the report")
        self.assertEqual({row["outcome"] for row in self.report(some[1])}, {"refused"})

    def test_members_get_the_envelopes_that_they_lack(self):
        some = names("unpublished", 10)
        held = [collections.namedtuple("Held", "note")(self.sets.seal(name).encode()) for name in some]
        self.assert_opens(some, 1, config=self.lagging("unpublished", held))

    def test_large_values_share_a_walk(self):
        some = names("large", 3)
        self.sets.store(some[0])
        self.sets.store(*some[1:], padding=300000)
        self.assert_opens(some, 1)

    def test_a_share_that_does_not_open_fails_only_its_secret(self):
        a, b, c = some = names("damaged", 3)
        self.sets.store(a, c, policy="second")
        text = self.sets.seal(b, policy="second").partition("\n\n")[0] + "\n"
        self.sets.publish(self.sets.replicas.sign(re.sub(r"\bsealed: [\w+/]+", "sealed: " + "A" * 96, text)))
        self.assert_opens(some, 2, [f"{a} 1", "unavailable", f"{c} 1"])

    def test_a_spent_quota_costs_the_other_secrets_nothing(self):
        for policy, walks in (("once", 1), ("twice", 2)):
            with self.subTest(policy):
                a, b, c = names(policy, 3)
                self.sets.store(a, b, c, policy=policy, members={"gate": (1, ["n1"]), "final": (1, ["n3"])})
                self.assert_opens([b], 1)
                self.assert_opens([a, b, c], walks, [f"{a} 1", "quota", f"{c} 1"])
                self.assert_opens([a, c], 0, ["quota"] * 2)

    def test_a_quota_per_device_counts_secrets(self):
        some = names("three", 5)
        self.sets.store(*some, policy="three")
        self.assert_opens(some, 1, [*values(some[:3]), "quota", "quota"])

    def test_an_alternate_takes_over(self):
        some = names("alternate", 3)
        self.sets.store(*some, policy="second", members={"gate": (2, ["n1", "n2", "n4"]), "final": (1, ["n3"])})
        with self.frozen("n1"):
            config = self.w.config().read_text().replace("hedge_ms: 10000", "hedge_ms: 300")
            self.w.config("hasty").write_text(config)
            self.assert_opens(some, 1, config="hasty")

    @contextlib.contextmanager
    def frozen(self, node):
        pids = [self.w.pid(node)]
        self.w.freeze(pids)
        try:
            yield
        finally:
            self.w.thaw(pids)

    def test_repaired_secrets_share_a_walk_that_learns_of_the_repair(self):
        some = names("repaired", 32)  # more versions than a Begin can name
        config = self.lagging("repaired", envelopes := self.sets.store(*some, members={"gate": (1, ["n1"]), "final": (1, ["n3"])}))
        self.sets.publish(*(self.moved(name, one) for name, one in zip(some, envelopes)))
        for how in ({}, {"config": config}):
            opened = self.assert_opens(some, 1, **how)
            self.assertEqual({visit[0] for visit in opened.visits if visit[1] == "ok"}, {"n3", "n4"})

    def moved(self, name, envelope):
        """The envelope's note, with a record that gives the slot of n1 to n4."""
        e = repair_records.Envelope.of(self.w, envelope, envelope.note, self.sets.frames[name])
        e.move(1, 1, "n4", ["n1"])
        return e.note

    def test_an_approver_sees_all_names_and_answers_once(self):
        """n3's tokend verifies the approval, and two of its workers each release half of the shares."""
        self.w.localnet("stop", "n3")
        meter, config = metered_token.attach(self.w, "n3"), self.w.net / "nodes/n3/tokend.yaml"
        config.write_text(config.read_text().replace("workers: 2", "workers: 3"))
        self.w.localnet("start", "n3")
        self.sets.replicas.await_caught_up()

        some = names("approved", 8)
        self.sets.store(*some, policy="approved")
        key = ("--key", self.w.owner_key)
        with subprocess.Popen(self.sets.open_command(*some), stdout=subprocess.PIPE, text=True, env=self.w.env) as workload:
            try:
                request, = world.until(lambda: json.loads(self.w.enfilade("approve", "--json", *key).out or "[]"), 20, "the request")
                self.assertEqual([one["secret"] for one in (request, *request["other_secrets"])], [self.sets.id_of(name).hex() for name in some])
                shown = self.w.enfilade("approve", *key).out
                for one in request["other_secrets"]:
                    self.assertIn(one.get("secret_name", one["secret"]), shown)
                meter.slow_down(metered_token.Model({"UnwrapKey": 200}, False))
                wrapped = meter.count("WrapKey")
                self.assertEqual(self.w.enfilade("approve", "yes", request["id"], *key).code, 0)
                opened = parse(workload.communicate(timeout=world.LONG_S)[0])
            finally:
                workload.kill()
                meter.slow_down(metered_token.INSTANT)
        self.assertEqual((opened.results, opened.walks), (values(some), 1))
        self.assertEqual(sum(count >= 4 for count in (meter.count("WrapKey") - wrapped).values()), 2)
        row, = world.until(lambda: [row for row in self.report(some[2]) if row["approvers"]], 10, "the report has the approver")
        self.assertEqual([one["signature"] for one in row["approvers"]], ["ok"])

    def test_standing_approvals_walk_alone(self):
        some = names("standing", 2)
        self.sets.store(*some, policy="standing")
        self.assertEqual(self.open(*some, mode="groups").groups, [1, 2])


class LaggingServer(unittest.TestCase):
    def test_secrets_that_the_server_lacks_still_share_a_walk(self):
        sets = secret_sets.SecretSets("shared-lagging")
        w, some = self.enterContext(sets.w), names("lacking", 8)
        sets.store(*some[:2])
        w.localnet("kill", *w.entries)
        relay = node_relay.NodeRelay(w)
        w.localnet("start")
        sets.replicas.await_caught_up()
        relay.cut_from_nodes(*w.entries)
        w.config().write_text(w.config().read_text() + f"source: {relay.source}\n")
        with logins.Line(w, "n1", relay.source) as line:
            line.log_in(sets.replicas.key)
            self.assertEqual(set(line.publish(*map(sets.seal, some[2:]))), {"ok"})
        opened = parse(world.execute(sets.open_command(*some), w.env, world.LONG_S).out)
        self.assertEqual((opened.results, opened.walks), (values(some), 2), opened.visits)


class MissingQuorum(unittest.TestCase):
    def test_it_is_reported_before_the_longer_deadline_of_a_shared_walk(self):
        sets, some = secret_sets.SecretSets("shared-quorum", mirrors=True), names("quorum", 32)
        w = sets.w
        self.addCleanup(w.close)
        sets.store(*some)
        w.config().write_text(re.sub(r"(?m)^deadline_s: .*", "deadline_s: 6", w.config().read_text()))
        w.localnet("kill", "n2", "n4")
        done = w.enfilade("run", *(f"--env=V{i}={name}" for i, name in enumerate(some)), "--config", w.config(), "--", "true", config=None)
        self.assertEqual(done.code, 4)
        self.assertIn(wording.TOO_FEW_COSIGNATURES, done.err)
        self.assertNotIn("within", done.err)  # the word with which a walk reports its deadline


if __name__ == "__main__":
    unittest.main()
