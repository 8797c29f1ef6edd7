#!/usr/bin/python3
# follower_test: the follower fails if advice does harm that it has not named, or leads nowhere.
import json
import unittest
from unittest import mock

import follower
from follower import CLOSED, Follower, Harmed, Stuck, cures
from world import Result

SIGNED = "\nSigned as alice.\n"


class Scripted:
    """A network with one machine. `enfilade act` gives the secrets the tolerances in `effect`, and prints `output`.
    `enfilade cure` also ends the finding."""

    def __init__(self, effect=None, output="", errors=None, finding=""):
        self.tolerances = {"shop/db": 2, "mail/smtp": 2}
        self.effect, self.output, self.errors, self.finding = effect or {}, output, errors or {}, finding
        self.machines, self.messages, self.process = {"alice": self}, {}, mock.Mock(poll=lambda: None)
        self.people = Follower(self, {name: ("alice", "value") for name in self.tolerances})

    def __getitem__(self, _):
        return self

    def notice(self, result):
        return result

    def opens(self, _, name):
        return Result(0, "value" * (self.tolerances[name] != CLOSED), "", 0)

    def run(self, command, **_):
        if command == "enfilade network status --json":
            rows = [{"name": name, "policy": f"of-{name[:4]}", "generation": 2, "bears": max(bears, 0)} for name, bears in self.tolerances.items()]
            findings = [{"name": "node-unreachable", "text": self.finding}] * bool(self.finding)
            return Result(0, json.dumps({"secrets": rows, "nodes": [{"node": "n1", "state": "serving"}], "findings": findings}), "", 0)
        if command == "enfilade network status":
            return Result(0, self.finding, "", 0)
        if command in self.errors:
            return Result(4, "", self.errors[command], 0)
        self.tolerances |= self.effect
        self.finding *= command != "enfilade cure"
        return Result(0, self.output, "", 0)


@mock.patch.object(follower, "SETTLE_S", 0)
class Checks(unittest.TestCase):
    def is_excused(self, tolerance, advice="Run `enfilade act`.", output=""):
        net = Scripted({"shop/db": tolerance}, output)
        try:
            net.people.follow("alice", advice)
        except Harmed:
            return False
        self.assertEqual(net.tolerances["shop/db"], tolerance)
        return True

    def test_advice_excuses_what_it_names(self):
        for what in ("shop/db", "the secrets of shop/*", "the secrets of policy of-shop", "all secrets"):
            with self.subTest(what):
                self.assertTrue(self.is_excused(CLOSED, f"Run `enfilade act`, which closes {what}."))
                self.assertFalse(self.is_excused(1, f"Run `enfilade act`, which closes {what}."))
        self.assertTrue(self.is_excused(CLOSED, "policy of-shop has a fault. Run `enfilade act`. That is final. It closes the policy's secrets."))
        self.assertTrue(self.is_excused(0, "Run `enfilade act`, which may leave secrets without a spare node."))

    def test_advice_excuses_nothing_else(self):
        for advice in ("Run `enfilade act`.",
                       "Run `enfilade act`, which closes mail/smtp, shop/db2 and the secrets of shop/eu/ and of policy of-mail.",
                       "Run `enfilade act`, which closes every secret of mail/.",
                       "Run `enfilade act`, which closes the earlier versions of shop/db.",
                       "Run `enfilade act`, which may leave secrets without a spare node.",
                       "shop/db has a fault. Run `enfilade act`, which closes a connection.",
                       "policy of-mail has a fault. Run `enfilade act`. It closes the policy's secrets.",
                       "Run `enfilade act`. Otherwise run `enfilade other`, which closes shop/db."):
            with self.subTest(advice):
                self.assertFalse(self.is_excused(CLOSED, advice))

    def test_descriptions(self):
        closes = "Secret shop/db of carol closes: too few nodes (version 2)."
        weakens = "Secret shop/db of carol tolerates 1 node failures instead of 2, until its owner reseals it (version 2)."
        several = "Each of these secrets tolerates 1 node failures instead of 2, until its owner reseals it: {}."
        for tolerance, output, is_excused in (
                (CLOSED, closes + SIGNED, True),
                (1, weakens + SIGNED, True),
                (1, weakens.replace("version 2", "versions 3, 2") + SIGNED, True),
                (1, several.format("shop/api of carol (version 1), shop/db of carol (versions 2, 1)") + SIGNED, True),
                (1, several.format("shop/api of carol (version 2), shop/db of carol (version 1)") + SIGNED, False),
                (CLOSED, "alice can no longer open shop/*." + SIGNED, True),
                (CLOSED, "web-2 can no longer open shop/*." + SIGNED, False),
                (1, "Until n5 serves, all secrets may tolerate fewer node failures." + SIGNED, True),
                (1, "Until n1 serves, all secrets may tolerate fewer node failures." + SIGNED, False),
                (0, weakens + SIGNED, False),
                (CLOSED, weakens + SIGNED, False),
                (CLOSED, SIGNED + closes, False),
                (CLOSED, closes.replace("version 2", "version 1") + SIGNED, False),
                (CLOSED, "Secret mail/smtp of carol closes: policy of-shop lacks nodes (version 2)." + SIGNED, False),
                (CLOSED, "Policy of-shop: the failure of one node closes its secrets." + SIGNED, False)):
            with self.subTest(output, tolerance=tolerance):
                self.assertEqual(self.is_excused(tolerance, output=output), is_excused)

    def test_each_secret_needs_its_own_excuse(self):
        with self.assertRaisesRegex(Harmed, r"nothing said so: \{'mail/smtp': 'from 2 to -1'\}"):
            Scripted({"shop/db": CLOSED, "mail/smtp": CLOSED}).people.follow("alice", "Run `enfilade act`, which closes shop/db.")

    def test_a_circle(self):
        with self.assertRaisesRegex(Stuck, "in a circle"):
            Scripted(errors={"enfilade restore": "First run `enfilade act`."}).people.finish("alice", "enfilade restore")

    def test_errors_that_name_each_other(self):
        errors = {"enfilade one": "First run `enfilade two`.", "enfilade two": "First run `enfilade one`."}
        with self.assertRaisesRegex(Stuck, "no advice makes"):
            Scripted(errors=errors).people.finish("alice", "enfilade one")

    def test_a_finding_that_stays(self):
        with self.assertRaisesRegex(Stuck, "the finding stays"):
            Scripted(finding="warning: a fault; run `enfilade act`").people.clear("a fault")

    def test_a_test_must_cure_what_it_names(self):
        def cure(_):
            Scripted(finding="warning: a fault; run `enfilade cure`").people.clear("a fault")

        cures("node-unreachable")(cure)(self)
        for name, test in (("node-refusing", cure), ("node-unreachable", lambda _: None)):
            with self.subTest(name), self.assertRaisesRegex(AssertionError, "have not cured"):
                cures(name)(test)(self)


if __name__ == "__main__":
    unittest.main()
