#!/usr/bin/python3
# layouts_test: a change costs no more beside many other secrets and policies, and a node cannot hide a secret from it.
"""The policy `plain` has one secret. n4 holds no share at first. `change apply` runs the same code as the signer service."""
import json
import unittest

import yaml

import costs
import many_envelopes
import testnet
import world
from connected import Connected
from impostor import Impostor
from story import story

SECRETS, POLICIES = 200, 20
HIDDEN = "ab" * 16


@story
class Layouts(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = testnet.Network("layouts", 4, mirrors=False, devices=("web-1", "web-2"))
        cls.addClassCleanup(cls.w.close)
        cls.copies = many_envelopes.fill(cls.w, 0, 1)
        cls.net = Connected(network=cls.w)
        cls.planner = cls.net.person("policy")
        cls.planner.run("plan", "--export", "network.yaml")
        cls.drafts = cls.planner.home / "policies"

    def publish(self, notes):
        for node in self.net.nodes:
            for at in range(0, len(notes), 50):
                self.net.ask(node, "Publish", {"notes": [{"text": note.encode()} for note in notes[at:at + 50]]}, "Published")

    def add_secrets(self, count):
        self.publish([self.copies.sign(self.copies.text_of(number)) for number in range(count)])

        def stored():
            return {len(self.net.ask(node, "SecretsGet", {}, "Secrets")["versions"]) for node in self.net.nodes}
        world.until(lambda: stored() == {count + 1}, 60, "every node has the secrets")

    def measure(self, who, *arguments):
        """Returns the bytes and the output. The person's documents are up to date before."""
        person = self.net.person(who)
        person.run("change", "list")
        cost, done = costs.execute([world.BIN / "enfilade", *arguments], person.env, seconds=120, cwd=person.home)
        self.assertEqual(done.code, 0, done)
        return cost.bytes, done.out

    def complete(self):
        """Plans, signs and applies the edited files. Returns the bytes of each command."""
        planned, out = self.measure("policy", "plan", "--json", "--sign", "--yes", "--wait", "0")
        change = json.loads(out)["id"]
        return {"plan": planned, "sign": self.measure("owner-dba", "change", "sign", change, "--wait", "0")[0],
                "apply": self.measure("status", "change", "apply", change)[0]}

    def edit(self, name="plain", **values):
        draft = yaml.safe_load((self.drafts / "plain.yaml").read_text())
        (self.drafts / f"{name}.yaml").write_text(yaml.safe_dump(draft | {"name": name} | values, sort_keys=False))

    def without(self, section, name, *options):
        described = yaml.safe_load((self.planner.home / "network.yaml").read_text())
        described[section] = [row for row in described[section] if row["name"] != name]
        (self.planner.home / "without.yaml").write_text(yaml.safe_dump(described, sort_keys=False, width=1000))
        cost, out = self.measure("policy", "plan", "without.yaml", "--allow-removals", "--json", *options)
        return cost, json.loads(out)

    def costs(self, lifetime_s):
        self.edit(chain_lifetime_s=lifetime_s)
        return self.complete() | {"node": self.without("nodes", "n4", "--dry-run")[0]}

    def step_1_other_secrets_and_policies_do_not_double_the_bytes(self):
        self.add_secrets(SECRETS // 100)
        few = self.costs(3600)

        self.add_secrets(SECRETS)
        for number in range(POLICIES):
            self.edit(f"other{number}")
        self.complete()
        many = self.costs(1800)
        print(f"bytes: {few} -> {many}")
        self.assertEqual([command for command in few if many[command] > 2 * few[command]], [])

    def step_2_a_file_has_the_policies_that_its_change_leaves_out(self):
        file = self.planner.home / "change.txt"
        planned = self.without("workloads", "web-2", "--out", file)[1]
        self.assertEqual(len(planned["access"]), POLICIES + 2)

        def shown_without_network():
            return json.loads(self.planner.run("change", "show", file, "--root-hash", self.w.root_hash, "--json").out)
        self.assertEqual(shown_without_network()["access"], planned["access"])

        text, end, _ = file.read_text().partition("end: change\n")
        self.assertNotIn("enfilade: policy/", text)
        file.write_text(text + end)
        self.assertIn(f"lacks {POLICIES + 2} of the policies", "".join(shown_without_network()["access"]))

        self.edit(chain_lifetime_s=900)
        self.complete()
        self.planner.run("change", "list")
        self.assertEqual(json.loads(self.planner.run("change", "show", file, "--json").out)["state"], "outdated")

    def step_3_every_version_of_a_layout_that_closes_is_counted(self):
        kept = (self.drafts / "p0.yaml").read_text()
        self.edit("p0", operations=["other"])
        self.assertEqual(json.loads(self.planner.run("plan", "--dry-run", "--json").out)["outages"], SECRETS)
        (self.drafts / "p0.yaml").write_text(kept)

    def step_4_a_node_that_hides_a_layout_only_makes_the_command_read_every_version(self):
        sealed = self.w.dir / "hidden.note"
        self.w.seal(id_=HIDDEN, to=("gate:1:n1", "final:1:n4"), policy=self.w.served / "policy-p0.note", out=sealed)
        self.publish([sealed.read_text()])
        liar, requests = Impostor(self.w), []
        self.addCleanup(liar.close)
        for node in ("n2", "n4"):  # so that the majority includes the liar
            self.w.localnet("kill", node)

        def hide(request, honest):
            requests.append(request)
            request["in_chunks"] = 0
            return "Secrets", {"versions": [one for one in honest()[1]["versions"] if one["id"].hex() != hidden]}
        liar.lies = {"SecretsGet": hide}

        self.edit("p0", chain_lifetime_s=600)  # this closes nothing
        for hidden in (None, HIDDEN):
            self.planner.run("plan", "--dry-run")
            self.assertTrue(requests[0]["layouts"])
            self.assertEqual(any(request["all_versions"] for request in requests), hidden is not None)
        self.assertRegex("\n".join(self.without("nodes", "n4", "--dry-run")[1]["secrets"]), f"Secret {HIDDEN} of .* closes")


if __name__ == "__main__":
    unittest.main()
