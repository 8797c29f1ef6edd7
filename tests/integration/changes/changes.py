# changes: helpers for the tests of `enfilade plan` and `enfilade change`.
import copy
import json
import unittest

import yaml

from founded import Founded

VALUE = "open sesame"


def add_narrow_policy(w):
    """Gives the first stage to n1 and n2 and the second to n3 and n4, and adds the policy `narrow`, whose first stage has only n1.
    Neither allows repair."""
    directory = w.home("c1") / "policies"
    policy = yaml.safe_load((directory / "frank.yaml").read_text())
    policy.pop("repair", None)
    first, second = policy["stages"]
    for name, regions in (("frank", ["r1", "r2"]), ("narrow", ["r1"])):
        stages = [first | {"regions": regions}, second | {"regions": ["r3", "r4"]}]
        (directory / f"{name}.yaml").write_text(yaml.safe_dump(policy | {"name": name, "stages": stages}, sort_keys=False))


class Case(unittest.TestCase):
    """One founded network with the secret shop/db, shared by the cases of a class. They run in the order of their names."""

    @classmethod
    def setUpClass(cls):
        cls.w = Founded("changes")
        cls.addClassCleanup(cls.w.close)
        cls.w.on("frank", "secret", "put", "shop/db", stdin=VALUE.encode())

    def planned(self, *options, who="c1"):
        """Plans the network file, and returns the result."""
        return json.loads(self.w.plan(who, *options).out)

    def preview(self, edit, code=0):
        """The result of --dry-run for an edited copy of the network file."""
        kept = self.w.described
        self.w.described = copy.deepcopy(kept)
        try:
            edit(self.w.described)
            done = self.w.plan("c1", "--dry-run", code=code)
        finally:
            self.w.described = kept
        return json.loads(done.out) if code == 0 else done.err

    def states(self):
        return {change["id"]: change["state"] for change in json.loads(self.w.on("c1", "change", "list", "--all", "--json").out)["changes"]}

    def opens(self, workload="web-1", name="shop/db"):
        done = self.w.on(workload, "secret", "get", name, code=None)
        self.assertIn(done.code, (0, 3), done.err)
        return done.out == VALUE

    def assert_opens(self, workload="web-1"):
        self.assertEqual(self.w.on(workload, "secret", "get", "shop/db").out, VALUE)

    def edit_policy(self, edit, name="frank"):
        path = self.w.home("c1") / "policies" / f"{name}.yaml"
        draft = yaml.safe_load(path.read_text())
        edit(draft)
        path.write_text(yaml.safe_dump(draft, sort_keys=False))

    def says(self, change, section, text):
        self.assertTrue(any(text in line for line in change[section]), f"{text!r} is not in {section}: {change[section]}")

    def assert_signers(self, change, **wanted):
        found = {need["role"].replace(" ", "_"): (need["threshold"], [holder["name"] for holder in need["holders"]]) for need in change["signers"]}
        self.assertEqual(found, wanted)

    def assert_unchanged(self):
        self.assertEqual(self.planned()["state"], "unchanged")
