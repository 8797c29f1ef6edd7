#!/usr/bin/python3
# finished_test: commands do not download the changes that are finished, and can still show them.
import json
import re
import unittest

import costs
import founded
from enfilade_ref import wire
from world import until

COMMANDS = {"put": ("frank", "secret", "put", "shop/db"), "status": ("alice", "network", "status"),
            "plan": ("alice", "plan", "--renew", "--dry-run")}


class Finished(unittest.TestCase):
    def setUp(self):
        self.w = self.enterContext(founded.Administered("finished"))

    def listed(self):
        with wire.Control(self.w.state("c1") / "control") as line:
            items = line.ask("ItemsGet", {"prefix": "change/", "without_finished": 1}, "Items")["items"]
        return {item["topic"].split("/")[1] for item in items} - {"lost"}  # the short notes of changes that have lost

    def measure(self):
        """The first run of each command also fetches the new documents."""
        return {name: [costs.run(self.w, *command, stdin=b"x", code=None)[0].bytes for _ in range(2)][1] for name, command in COMMANDS.items()}

    def plan_edit(self):
        policy = self.w.home("c1") / "policies/frank.yaml"
        policy.write_text(re.sub(r"(?<=chain_lifetime_s: )\d+", lambda found: str(int(found[0]) - 1), policy.read_text()))
        self.w.plan("c1")
        return self.w.planned

    def test_commands_cost_the_same_after_many_changes(self):
        w = self.w
        until(lambda: not self.listed(), 10, "the signer marks the first change")
        before = self.measure()

        states = {self.plan_edit(): "outdated" for _ in range(6)}
        cancelled = w.planned
        w.on("alice", "change", "cancel", cancelled)
        states[self.plan_edit()] = "applied"
        until(lambda: self.listed() == set(states), 10, "c1 has exactly the planned changes")
        w.sign("frank", "alice", "bob")
        until(lambda: not self.listed(), 10, "the signer marks the applied change and those that it has outdated")

        w.kill("c1", ["signer"])
        states[self.plan_edit()] = "applied"
        for who in ("frank", "alice", "bob"):
            w.on(who, "change", "sign", w.planned, "--wait", "0")
        for _ in range(2):
            w.on("c1", "change", "apply", w.planned)

        after = self.measure()
        print(f"bytes before: {before}, after {len(states)} changes: {after}")
        for name in COMMANDS:
            self.assertLess(after[name], 2 * before[name], name)

        shown = {change["id"]: change["state"] for change in json.loads(w.on("alice", "change", "list", "--all", "--json").out)["changes"]}
        self.assertLessEqual(states.items(), shown.items())
        self.assertEqual(json.loads(w.on("alice", "change", "show", cancelled, "--json").out)["ending"], "cancelled")
        self.assertIn(f"{cancelled}  cancelled", w.on("alice", "change", "list", "--all").out)
        for change in list(states)[-3:]:
            self.assertEqual(json.loads(w.on("alice", "change", "show", change, "--json").out)["state"], states[change])


if __name__ == "__main__":
    unittest.main()
