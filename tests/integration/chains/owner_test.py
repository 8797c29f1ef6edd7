#!/usr/bin/python3
# owner_test: what the owner key alone can do with templates, how an operator finds what is exposed, and whose quota an open uses.
import json
import os
import re
import unittest

import world
from world import BIN, execute, until

HEAD = """enfilade: policy/v1
network: @network@
name: tiers
version: 1
issued: @issued@
expires: @expires@
operations: [unlock, rehearse]
owners: ["@owner:owner@"]
chain_lifetime_s: 86400
"""
SECRET = "open sesame"
MARK = "# shares-bound: template\n"


def stages(gate="{device: enrolled}", first=""):
    return (f"[{first}{{name: gate, need: 1, audit: local, factors: {gate}}}, "
            "{name: final, need: 1, audit: local, factors: {device: enrolled}}]")


def templates(*names, **more):
    return "templates:\n" + "".join(f"  - {{name: {name}, stages: {stages(**more)}}}\n" for name in names)


PLAIN, TIERS = f"stages: {stages()}\n", templates("routine", "guarded", "strict")


class Owned(world.World):
    """n1 serves the gate, n2 the final stage and n3 any stage before the gate."""

    def __init__(self):  # not World's: another network
        self.prepare("owner")
        self.ids, self.version = {}, 1

    def run(self, *arguments, config="client"):
        done = self.enfilade(*arguments, config=config)
        assert done.code == 0, f"{arguments[:2]}: exit {done.code}: {done.err}"
        return done

    def make(self, rules):
        rows = "".join(f'  - {{name: {name}, role: {role}, address: "{self.address(name)}:7600", region: west, operator: op}}\n'
                       for name, role in [(f"n{i}", "hsm, mirror: no") for i in (1, 2, 3)] + [("c1", "config")])
        (self.dir / "spec.yaml").write_text(
            f"enfilade: spec/v1\nnetwork: tiers.example\npolicy: policy.yaml\ndevices: [web-1]\nnodes:\n{rows}")
        (self.dir / "policy.yaml").write_text(HEAD + rules)
        (self.dir / "secret").write_text(SECRET)
        self.run("network", "init", self.net, "--from", self.dir / "spec.yaml", config=None)
        self.policy, self.owner_key = self.net / "config/policy-tiers.note", self.net / "keys/owner-owner.pem"
        self.head = self.policy.read_text().partition("chain_lifetime_s")[0] + "chain_lifetime_s: 86400\n"
        self.plain = re.sub(r"(?m)^(operations:.*\n([ #].*\n)*|deadline_s: .*\n)", "", self.config().read_text())
        self.owner = re.search(r"owner: \"?([^\s\"]+)", self.config().read_text())[1]
        self.localnet("start")

    def name(self, name, operation="unlock"):
        self.ids[name] = os.urandom(16).hex(), operation
        self.config().write_text(self.plain + "hedge_ms: 10000\ndeadline_s: 120\noperations:\n" + "".join(
            f'  - {{name: {each}, operation: {op}, envelope: "{id_}", owner: "{self.owner}"}}\n'
            for each, (id_, op) in self.ids.items()))
        return self.ids[name][0]

    def held(self, name):
        """Where the workload has the envelope that it was given directly."""
        return self.net / f"client/documents/envelope-{self.ids[name][0]}.note"

    def seal(self, name, *options, first=(), operation="unlock"):
        source = () if "--use" in options else ("--in", self.dir / "secret")
        return self.run("seal", "--operation", operation, "--policy", self.policy, "--id", self.ids[name][0], *first,
                        "--stage", "gate:1:n1", "--stage", "final:1:n2", "--owner-key", self.owner_key,
                        "--out", self.held(name), *source, *options)

    def sign_as(self, role, key, path):
        self.run("document", "sign", "--key", key, "--name", f"tiers.example/{role}", path, path, config=None)

    def edit(self, name, change):
        """The owner signs another text."""
        text = self.held(name).read_text().partition("\n\n")[0] + "\n"
        assert change(text) != text
        self.held(name).write_text(change(text))
        self.sign_as("owner/owner", self.owner_key, self.held(name))

    def put_in_force(self, rules):
        self.version += 1
        draft = self.tmp / "policy.note"
        draft.write_text(self.head.replace("version: 1\n", f"version: {self.version}\n") + rules)
        self.sign_as("policy", self.net / "keys/policy.pem", draft)
        self.sign_as("owner/owner", self.owner_key, draft)
        self.run("network", "publish", self.net, draft, config=None)
        self.new_status()

    def new_status(self, *options):
        """The owner has it afterwards, and so has the configuration server."""
        self.run("document", "status", "--network", self.net, *options, config=None)
        note = (self.net / "config/status.note").read_text()
        (self.net / "client/documents/status.note").write_text(note)
        version = int(re.search(r"(?m)^version: (\d+)", note)[1])
        until(lambda: any((d["type"], d["version"]) == ("status", version) for d in self.status()["c1"]["documents"]),
              30, "c1 has the status")

    def ceremony(self, name, *options):
        done = execute([BIN / "enfilade-tokend", "key", "--config", self.net / "nodes/n2/tokend.yaml", "--use", "sign",
                        "--owner", self.owner, "--policy", "tiers", "--id", self.ids[name][0], *options], self.env)
        assert done.code == 0, done.err
        (self.dir / f"{name}.pem").write_text(done.out)
        return done.out

    def signs_under(self, name, template):
        """The owner seals the next generation for this template, and gives it to the workload alone."""
        before = re.search(r"generation: (\d+)", self.held(name).read_text())[1] if self.held(name).exists() else 0
        self.seal(name, "--use", "sign", "--public-key", self.dir / f"{name}.pem", "--weakest", template,
                  "--generation", int(before) + 1)
        if template != "strict":  # else the workload would go on to a stronger one
            self.edit(name, lambda text: only(text, template))
        return self.enfilade("sign", name, "--in", self.dir / "secret")


def only(text, template):
    """An envelope without its other templates."""
    text = re.sub(rf"  - name: (?!{template}\n)\w+\n    key: .*\n", "", text)
    return re.sub(rf"  - name: \w+\n    template: (?!{template}\n)\w+\n(    .*\n)*", "", text)


def weaken(text):
    return text.replace("guarded", "routine")


class Case(unittest.TestCase):
    RULES = PLAIN

    @classmethod
    def setUpClass(cls):
        cls.w = Owned()
        cls.addClassCleanup(cls.w.close)
        cls.w.make(cls.RULES)

    def opens(self, name):
        done = self.w.enfilade("open", name)
        self.assertEqual((done.code, done.out), (0, SECRET), done.err)

    def stays_closed(self, name, words="n1: "):
        done = self.w.enfilade("open", name)
        self.assertEqual(done.out, "")
        self.assertNotEqual(done.code, 0)
        self.assertIn(words, done.err)

    def unprotected(self):
        return {key.get("id", key["key_id"]) for key in self.w.status()["n2"]["unprotected_keys"]}

    def refuses(self, name, template):
        done = self.w.signs_under(name, template)
        self.assertEqual(done.code, 3, done.err)
        self.assertRegex(done.err, r"stage final: .*n2: .*policy")


class LevelThree(Case):
    RULES = TIERS

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.w.new_status("--level", "3")

    def test_an_edited_envelope_does_not_open(self):
        self.w.name("honest")
        self.assertNotIn("warning", self.w.seal("honest", "--weakest", "guarded").err)
        self.opens("honest")
        edits = {"renamed": lambda text: weaken(only(text, "guarded")),
                 "unmarked": lambda text: weaken(only(text, "guarded")).replace(MARK, ""),
                 "exchanged": lambda text: re.sub("guarded|strict", lambda m: "strict" if m[0] == "guarded" else "guarded", text)}
        for name, change in edits.items():
            with self.subTest(name):
                self.w.name(name)
                self.w.seal(name, "--weakest", "guarded")
                self.w.edit(name, change)
                self.stays_closed(name)

    def test_reseal_warns_of_a_weaker_template_that_it_could_not_open(self):
        def add_routine(text):
            text = only(text, "guarded")
            head, stages_ = text.split("stages:\n")
            entry = re.search(r"  - name: guarded\n    key: .*\n", head)[0]
            return head.replace(entry, weaken(entry) + entry) + "stages:\n" + weaken(stages_).replace("node: n1", "node: gone") + stages_
        self.w.name("forged")
        self.w.seal("forged", "--weakest", "guarded")
        self.w.edit("forged", add_routine)
        said = self.w.run("reseal", "--owner-key", self.w.owner_key, "--out", self.w.dir / "forged", self.w.held("forged")).err
        self.assertIn("opened under template guarded, and is also sealed for the weaker routine", said)

    def test_approvers_cannot_be_shown_another_operation(self):
        self.w.name("relabelled", "rehearse")
        self.w.seal("relabelled", "--weakest", "guarded")
        self.w.edit("relabelled", lambda text: text.replace("operation: unlock", "operation: rehearse"))
        self.stays_closed("relabelled")

    def test_a_renewed_envelope_stays_bound(self):
        self.w.name("renewed")
        self.w.seal("renewed", "--weakest", "guarded", "--expires", "2d")
        before, copy = self.w.held("renewed").read_text(), self.w.net / "config/envelope-renewed.note"
        copy.write_text(before)
        self.w.run("document", "renew", copy, "--key", self.w.owner_key, config=None)
        self.w.held("renewed").write_text(copy.read_text())
        self.assertNotEqual(copy.read_text(), before)
        self.assertIn(MARK, copy.read_text())
        self.opens("renewed")

    def test_a_key_is_used_under_its_weakest_template_and_stronger_ones(self):
        id_ = self.w.name("new-key")
        self.w.ceremony("new-key", "--weakest", "guarded")
        for template in ("guarded", "strict"):
            self.assertEqual(self.w.signs_under("new-key", template).code, 0)
        self.refuses("new-key", "routine")
        self.assertNotIn(id_, self.unprotected())

    def test_a_key_that_exists_is_protected_while_its_node_serves(self):
        id_ = self.w.name("old-key")
        public = self.w.ceremony("old-key")
        self.assertIn("whose envelope no node of this host has, is not protected at n2", self.w.run("network", "status").out)
        self.assertEqual(self.w.signs_under("old-key", "routine").code, 0)
        until(lambda: id_ in self.unprotected(), 10, "n2 has stored the envelope")
        self.assertRegex(self.w.run("network", "status").out, rf"key to sign of envelope {id_} .*owner/owner\) is not protected at n2")
        self.assertEqual(self.w.ceremony("old-key", "--weakest", "guarded"), public)
        self.refuses("old-key", "routine")
        self.assertEqual(self.w.ceremony("old-key"), public)
        self.refuses("old-key", "routine")
        self.assertEqual(self.w.signs_under("old-key", "guarded").code, 0)
        self.assertEqual(self.unprotected(), set())


class SharedToken(Case):
    """As with an HSM, n2's workers and the command use one token, and no copies of its folder."""
    RULES = TIERS

    def test_a_key_is_protected_at_once_also_at_level_2(self):
        w, config = self.w, self.w.net / "nodes/n2/tokend.yaml"
        line = re.search(r"(?m)^softhsm_conf: *(\S+).*\n", config.read_text())
        w.localnet("kill", "n2")
        config.write_text(config.read_text().replace(line[0], ""))
        w.env["SOFTHSM2_CONF"] = str(config.parent / line[1].strip("\"'"))
        w.localnet("start", "n2")
        w.name("key")
        w.ceremony("key")
        self.assertEqual(w.signs_under("key", "routine").code, 0)
        self.assertEqual(len(self.unprotected()), 1)
        w.ceremony("key", "--weakest", "guarded")
        self.refuses("key", "routine")
        self.assertEqual(w.signs_under("key", "guarded").code, 0)
        self.assertEqual(self.unprotected(), set())


class Upgraded(Case):
    """Of level 2, where envelopes are sealed as release 0.2 did."""

    def exposed(self):
        return {(e["id"], e["generation"], e["newest_generation"]) for e in self.w.status()["c1"]["exposed_envelopes"]}

    def reseal(self):
        done = self.w.run("reseal", "--owner-key", self.w.owner_key, "--out", self.w.dir / "resealed", "--json", self.w.net / "config")
        return {row["id"]: row["outcome"] for row in map(json.loads, done.out.splitlines())}, done.err

    def test_exposed_envelopes_are_named_until_they_are_resealed_and_withdrawn(self):
        w = self.w
        w.new_status("--level", "2")
        w.put_in_force(TIERS)
        strong, weak = w.name("strong"), w.name("weak")
        self.assertIn("warning: this envelope is exposed", w.seal("strong", "--weakest", "guarded").err)
        self.assertNotIn("warning", w.seal("weak", "--weakest", "routine").err)
        self.assertNotIn(MARK, w.held("strong").read_text())
        w.run("network", "publish", w.net, w.held("strong"), w.held("weak"), config=None)
        until(lambda: self.exposed() == {(strong, 1, 1)}, 30, "c1 names the exposed envelope")
        self.opens("strong")
        said = w.run("network", "status").out
        self.assertEqual(re.findall(r"envelope (\w+) .*owner (\S+)\) is exposed\n", said), [(strong, "tiers.example/owner/owner")])
        listed = json.loads(w.run("network", "status", "--envelopes", "--json").out)
        self.assertEqual({row["id"]: row["exposed"] for row in listed}, {strong: True, weak: False})
        outcomes, said = self.reseal()
        self.assertEqual(outcomes, {strong: "unchanged", weak: "unchanged"})
        self.assertIn("Raise the network to level 3", said)

        w.new_status("--level", "3")
        self.opens("strong")
        outcomes, said = self.reseal()
        self.assertEqual(outcomes, {strong: "resealed", weak: "unchanged"})
        self.assertIn("--withdraw-older", said)
        w.run("network", "publish", w.net, *(w.dir / "resealed").glob("*.note"), config=None)
        until(lambda: self.exposed() == {(strong, 1, 2)}, 30, "c1 has the successor")
        w.localnet("kill", "c1")
        w.localnet("start", "c1")
        self.assertIn("is exposed until it is withdrawn", w.run("network", "status").out)
        w.new_status("--withdraw-older")
        self.opens("strong")
        self.assertNotIn("exposed", w.run("network", "status").out)


class ChangingPolicy(Case):
    def test_a_secret_does_not_move_into_a_template_that_comes_later(self):
        w = self.w
        w.new_status("--level", "3")
        w.name("early")
        w.seal("early")
        w.put_in_force(TIERS)
        w.edit("early", lambda text: re.sub(r"(  - name: \w+\n)", r"\1    template: routine\n", text).replace(
            "stages:\n", f"templates:\n  - name: routine\n    key: {'A' * 54}==\nstages:\n"))
        self.stays_closed("early")


class Quotas(Case):
    RULES = TIERS

    def test_a_quota_belongs_to_its_template_and_stage(self):
        w, gate = self.w, "{quota: {count: 2, window_s: 31622400, per: policy}}"
        w.put_in_force(templates("routine", "guarded", gate=gate))
        for name in ("routine", "guarded"):
            w.name(name)
            w.seal(name, "--weakest", name)
            self.opens(name)
            self.opens(name)
        self.stays_closed("guarded", "quota")
        w.put_in_force(templates("routine", "guarded", gate=gate, first="{name: porch, need: 1, audit: local, factors: {device: enrolled}}, "))
        w.seal("guarded", "--weakest", "guarded", "--generation", 2, first=("--stage", "porch:1:n3"))
        self.stays_closed("guarded", "quota")


if __name__ == "__main__":
    unittest.main()
