#!/usr/bin/python3
# owner_test: what the owner key alone can do with templates, how an operator finds what is exposed, and whose quota an open uses.
import json
import os
import re
import time
import unittest

import logins
import tiers
from enfilade_ref import envelope, note
from testnet import DAY, SECRET
from tiers import MARK, PLAIN, TIERS, templates
from world import until


def edit(w, name, change):
    """The owner signs a changed text of the envelope."""
    file = w.client_envelope(name)
    text = file.read_text().partition("\n\n")[0] + "\n"
    assert change(text) != text
    file.write_text(change(text))
    w.sign(file, w.owner_role)


def ceremony(w, name, *options):
    done = w.token_key("n2", w.secrets[name].id, "sign", *options)
    assert done.code == 0, done.err
    (w.dir / f"{name}.pem").write_text(done.out)
    return done.out


def signs_under(w, name, template):
    """The owner seals the next generation for this template, and gives it to the workload alone."""
    before = re.search(r"generation: (\d+)", w.client_envelope(name).read_text())[1] if w.client_envelope(name).exists() else 0
    tiers.seal(w, name, "--use", "sign", "--public-key", w.dir / f"{name}.pem", "--weakest", template,
               "--generation", int(before) + 1)
    if template != "strict":  # else the workload would go on to a stronger one
        edit(w, name, lambda text: only(text, template))
    return w.enfilade("sign", name, "--in", w.dir / "spec.yaml")


def only(text, template):
    """An envelope without its other templates."""
    text = re.sub(rf"  - name: (?!{template}\n)\w+\n    key: .*\n", "", text)
    return re.sub(rf"  - name: \w+\n    template: (?!{template}\n)\w+\n(    .*\n)*", "", text)


def seal_unbound(w, name, *names_of_templates):
    nodes = {node["name"]: node for node in w.document("roster")["nodes"]}
    stages = [{"name": stage, "template": template, "need": 1,
               "members": [{"slot": 1, "node": node, "profile": nodes[node]["profile"], "seal": nodes[node]["seal"]}]}
              for template in names_of_templates for stage, node in (("gate", "n1"), ("final", "n2"))]
    owner, now_ms = (logins.key_of(w, w.owner_role), note.vkey_read(w.owner)), int(time.time()) * 1000
    made, _ = envelope.make(os.urandom, w.domain, owner, w.document("policy-tiers"), "unlock", bytes.fromhex(w.secrets[name].id), 1, stages,
                            SECRET.encode(), now_ms - 1000, now_ms + 1000 * DAY)
    w.client_envelope(name).write_bytes(made)


def weaken(text):
    return text.replace("guarded", "routine")


class Case(unittest.TestCase):
    RULES = PLAIN

    @classmethod
    def setUpClass(cls):
        cls.w = tiers.network(cls.RULES)
        cls.addClassCleanup(cls.w.close)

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
        done = signs_under(self.w, name, template)
        self.assertEqual(done.code, 3, done.err)
        self.assertRegex(done.err, r"stage final: .*n2: .*policy")


class BoundShares(Case):
    RULES = TIERS

    def test_an_edited_envelope_does_not_open(self):
        self.w.add_secret("honest", "unlock")
        self.assertNotIn("warning", tiers.seal(self.w, "honest", "--weakest", "guarded").err)
        self.opens("honest")
        edits = {"renamed": lambda text: weaken(only(text, "guarded")),
                 "unmarked": lambda text: weaken(only(text, "guarded")).replace(MARK, ""),
                 "exchanged": lambda text: re.sub("guarded|strict", lambda m: "strict" if m[0] == "guarded" else "guarded", text)}
        for name, change in edits.items():
            with self.subTest(name):
                self.w.add_secret(name, "unlock")
                tiers.seal(self.w, name, "--weakest", "guarded")
                edit(self.w, name, change)
                self.stays_closed(name)

    def test_reseal_warns_of_a_weaker_template_that_it_could_not_open(self):
        def add_routine(text):
            text = only(text, "guarded")
            head, stages_ = text.split("stages:\n")
            entry = re.search(r"  - name: guarded\n    key: .*\n", head)[0]
            return head.replace(entry, weaken(entry) + entry) + "stages:\n" + weaken(stages_).replace("node: n1", "node: gone") + stages_
        self.w.add_secret("forged", "unlock")
        tiers.seal(self.w, "forged", "--weakest", "guarded")
        edit(self.w, "forged", add_routine)
        said = self.w.run("reseal", "--owner-key", self.w.owner_key, "--out", self.w.dir / "forged", self.w.client_envelope("forged"),
                          config="client").err
        self.assertIn("opened under template guarded, and is also sealed for the weaker routine", said)

    def test_approvers_cannot_be_shown_another_operation(self):
        self.w.add_secret("relabelled", "rehearse")
        tiers.seal(self.w, "relabelled", "--weakest", "guarded")
        edit(self.w, "relabelled", lambda text: text.replace("operation: unlock", "operation: rehearse"))
        self.stays_closed("relabelled")

    def test_a_renewed_envelope_stays_bound(self):
        self.w.add_secret("renewed", "unlock")
        tiers.seal(self.w, "renewed", "--weakest", "guarded", "--expires", "2d")
        before, copy = self.w.client_envelope("renewed").read_text(), self.w.net / "config/envelope-renewed.note"
        copy.write_text(before)
        self.w.run("document", "renew", copy, "--key", self.w.owner_key)
        self.w.client_envelope("renewed").write_text(copy.read_text())
        self.assertNotEqual(copy.read_text(), before)
        self.assertIn(MARK, copy.read_text())
        self.opens("renewed")

    def test_a_key_is_used_under_its_weakest_template_and_stronger_ones(self):
        id_ = self.w.add_secret("new-key", "unlock")
        ceremony(self.w, "new-key", "--weakest", "guarded")
        for template in ("guarded", "strict"):
            self.assertEqual(signs_under(self.w, "new-key", template).code, 0)
        self.refuses("new-key", "routine")
        self.assertNotIn(id_, self.unprotected())

    def test_a_key_that_exists_is_protected_while_its_node_serves(self):
        id_ = self.w.add_secret("old-key", "unlock")
        public = ceremony(self.w, "old-key")
        self.assertIn("whose envelope no node of this host has, is not protected at n2", self.w.run("network", "status", config="client").out)
        self.assertEqual(signs_under(self.w, "old-key", "routine").code, 0)
        until(lambda: id_ in self.unprotected(), 10, "n2 has stored the envelope")
        self.assertRegex(self.w.run("network", "status", config="client").out,
                         rf"key to sign of envelope {id_} .*owner/owner\) is not protected at n2")
        self.assertEqual(ceremony(self.w, "old-key", "--weakest", "guarded"), public)
        self.refuses("old-key", "routine")
        self.assertEqual(ceremony(self.w, "old-key"), public)
        self.refuses("old-key", "routine")
        self.assertEqual(signs_under(self.w, "old-key", "guarded").code, 0)
        self.assertEqual(self.unprotected(), set())


class SharedToken(Case):
    """As with an HSM, n2's workers and the command use one token, and no copies of its folder."""
    RULES = TIERS

    def test_a_key_is_protected_at_once(self):
        w, config = self.w, self.w.net / "nodes/n2/tokend.yaml"
        line = re.search(r"(?m)^softhsm_conf: *(\S+).*\n", config.read_text())
        w.localnet("kill", "n2")
        config.write_text(config.read_text().replace(line[0], ""))
        w.env["SOFTHSM2_CONF"] = str(config.parent / line[1].strip("\"'"))
        w.localnet("start", "n2")
        w.add_secret("key", "unlock")
        ceremony(w, "key")
        self.assertEqual(signs_under(w, "key", "routine").code, 0)
        self.assertEqual(len(self.unprotected()), 1)
        ceremony(w, "key", "--weakest", "guarded")
        self.refuses("key", "routine")
        self.assertEqual(signs_under(w, "key", "guarded").code, 0)
        self.assertEqual(self.unprotected(), set())


class UnboundShares(Case):
    """The envelopes of release 0.2 do not bind their shares to a template."""
    RULES = TIERS

    def exposed(self):
        return {(e["id"], e["generation"], e["newest_generation"]) for e in self.w.status()["c1"]["exposed_envelopes"]}

    def reseal(self):
        done = self.w.run("reseal", "--owner-key", self.w.owner_key, "--out", self.w.dir / "resealed", "--json", self.w.net / "config",
                          config="client")
        return {row["id"]: row["outcome"] for row in map(json.loads, done.out.splitlines())}, done.err

    def test_exposed_envelopes_are_named_until_they_are_resealed_and_withdrawn(self):
        w = self.w
        strong, weak = w.add_secret("strong", "unlock"), w.add_secret("weak", "unlock")
        seal_unbound(w, "strong", "guarded", "strict")
        seal_unbound(w, "weak", "routine", "guarded", "strict")
        w.run("network", "publish", w.net, w.client_envelope("strong"), w.client_envelope("weak"))
        until(lambda: self.exposed() == {(strong, 1, 1)}, 30, "c1 names the exposed envelope")
        self.opens("strong")
        said = w.run("network", "status", config="client").out
        self.assertEqual(re.findall(r"envelope (\w+) .*owner (\S+)\) is exposed\n", said), [(strong, "tiers.example/owner/owner")])
        listed = json.loads(w.run("network", "status", "--envelopes", "--json", config="client").out)
        self.assertEqual({row["id"]: row["exposed"] for row in listed}, {strong: True, weak: False})

        outcomes, said = self.reseal()
        self.assertEqual(outcomes, {strong: "resealed", weak: "unchanged"})
        self.assertIn("--withdraw-older", said)
        w.run("network", "publish", w.net, *(w.dir / "resealed").glob("*.note"))
        until(lambda: self.exposed() == {(strong, 1, 2)}, 30, "c1 has the successor")
        w.localnet("kill", "c1")
        w.localnet("start", "c1")
        self.assertIn("is exposed until it is withdrawn", w.run("network", "status", config="client").out)
        tiers.new_status(w, "--withdraw-older")
        self.opens("strong")
        self.assertNotIn("exposed", w.run("network", "status", config="client").out)


class ChangingPolicy(Case):
    def test_a_secret_does_not_move_into_a_template_that_comes_later(self):
        w = self.w
        w.add_secret("early", "unlock")
        tiers.seal(w, "early")
        tiers.activate(w, TIERS)
        edit(w, "early", lambda text: re.sub(r"(  - name: \w+\n)", r"\1    template: routine\n", text).replace(
            "stages:\n", f"templates:\n  - name: routine\n    key: {'A' * 54}==\nstages:\n"))
        self.stays_closed("early")


class Quotas(Case):
    RULES = TIERS

    def test_a_quota_belongs_to_its_template_and_stage(self):
        w, gate = self.w, "{quota: {count: 2, window_s: 31622400, per: policy}}"
        tiers.activate(w, templates("routine", "guarded", gate=gate))
        for name in ("routine", "guarded"):
            w.add_secret(name, "unlock")
            tiers.seal(w, name, "--weakest", name)
            self.opens(name)
            self.opens(name)
        self.stays_closed("guarded", "quota")
        tiers.activate(w, templates("routine", "guarded", gate=gate, first=["porch"]))
        tiers.seal(w, "guarded", "--weakest", "guarded", "--generation", 2, first=["porch:1:n3"])
        self.stays_closed("guarded", "quota")


if __name__ == "__main__":
    unittest.main()
