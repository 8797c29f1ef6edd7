#!/usr/bin/python3
# older_test: at level 9, a workload of the real release 0.8 opens the current value or nothing, with and without `state`.
"""The keys are in files, so the test signs in the SSHSIG form itself. A new auditor's marked line raises the level."""
import json
import re
import shutil
import unittest
from unittest import mock

import founded
import many_envelopes
import releases
import ssh_forms
from story import story
from team_nodes import TeamNodes, text_of

NAMES = ("kept", "put", "removed", "rolled")


@story
class Older(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        w = cls.w = TeamNodes("older", tpm=False)
        cls.addClassCleanup(w.close)
        w.put("frank", "shop/rolled", "first")
        for name in NAMES:
            w.put("frank", f"shop/{name}", "old")

        config = w.etc("web-1") / "client.yaml"
        cls.stateless = config.with_name("stateless.yaml")
        cls.stateless.write_text(re.sub(r"(?m)^state: .*\n", "", config.read_text()))
        assert cls.stateless.read_text() != config.read_text()

    def old_gets(self, name, *options):
        """Returns the exit code and the output, with `state` and without. The state is always that of the first step."""
        state = self.w.etc("web-1") / "client-state"
        if (saved := state.with_name("saved")).exists():
            shutil.rmtree(state)
            shutil.copytree(saved, state)
        with mock.patch.object(founded, "BIN", releases.programs("0.8")):
            results = [self.w.on("web-1", "secret", "get", f"shop/{name}", *options, *config, code=None)
                       for config in ((), ("--config", self.stateless))]
        return [done.out if done.code == 0 else None for done in results]

    def publish(self, text, name):
        note = ssh_forms.signed(text, name, self.w.key("frank"), ssh_forms.fido2)
        with self.w.line("n1", "frank") as line:
            self.assertEqual(line.publish(note), ["ok"])
        self.w.await_listed(note)

    def step_1_the_change_waits_for_the_workload(self):
        w = self.w
        for name in NAMES:
            self.assertEqual(self.old_gets(name), ["old", "old"])

        # From now on the workload has its own copies of these versions, as an image would.
        state = w.etc("web-1") / "client-state"
        for name in NAMES:
            (state / f"envelope-{name}.note").write_text(w.envelope(f"shop/{name}"))
        shutil.copytree(state, state.with_name("saved"))

        w.connect("erin")
        w.described["holders"][-1]["hardware"] = "fido2"
        w.described["auditors"] = ["erin"]
        self.assertIn("web-1", w.plan("alice", code=3).err)

    def step_2_it_opens_what_it_can_verify(self):
        w = self.w
        self.assertEqual(w.get("shop/kept"), "old")
        w.change("alice", "bob", planner="alice")
        self.assertEqual(self.old_gets("kept"), ["old", "old"])
        w.put("heidi", "shop/kept", "plain")
        self.assertEqual(self.old_gets("kept"), ["plain", "plain"])

    def step_2_status_names_a_node_that_goes_back(self):
        w = self.w
        old = {"PATH": f"{releases.programs('0.8')}:{w.env['PATH']}", "ENFILADE_BIN": str(releases.programs("0.8"))}
        w.node("n4", "stop")
        with mock.patch.object(founded, "BIN", releases.programs("0.8")), mock.patch.dict(w.env, old):
            w.node("n4", "start")
        self.assertIn("n4 runs release 0.8, which cannot verify", w.on("alice", "network", "status", code=4).out)

        w.node("n4", "stop")
        w.node("n4", "start")
        w.settle()

    def step_3_it_gets_no_version_once_the_form_decides(self):
        w = self.w
        self.publish(many_envelopes.with_fields(text_of(w.envelope("shop/put")), generation=2), f"{w.domain}/frank")
        self.publish(text_of(w.removal_of(w.envelope("shop/removed"), "frank", 2)).replace("locked_below: 2\n", ""), "owner")
        rollback = text_of(w.removal_of(w.envelope("shop/rolled"), "frank", 3))
        self.publish(re.sub(r"removed_below.*\n.*\n", "current: 1\nas_of: 3\n", rollback), "owner")

        self.assertEqual({name: self.old_gets(name) for name in NAMES[1:]}, dict.fromkeys(NAMES[1:], [None, None]))
        self.assertEqual(self.old_gets("rolled", "--version", "1"), [None, None])
        self.assertEqual(w.get("shop/rolled"), "first")

    def step_4_status_names_its_release(self):
        self.old_gets("put")
        findings = json.loads(self.w.on("alice", "network", "status", "--json", code=None).out)["findings"]
        self.assertRegex(" ".join(row["text"] for row in findings), r"web-1.*runs release 0\.8, which cannot verify")

    def step_5_a_root_that_it_cannot_verify_hides_a_writer(self):
        """The writer's grant and value are plain, but the administrators have signed that root in the SSHSIG form."""
        w = self.w
        w.connect("deploy")
        w.team["writers"].append("deploy")
        w.plan("alice")
        for who in ("alice", "bob"):
            ssh_forms.sign_change(w, who)
        w.sign("frank")
        w.settle()

        w.put("deploy", "shop/kept", "by a new writer")
        self.assertEqual((self.old_gets("kept"), w.get("shop/kept")), ([None, None], "by a new writer"))


if __name__ == "__main__":
    unittest.main()
