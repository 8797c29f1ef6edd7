#!/usr/bin/python3
# older_test: at level 9, a workload of the real release 0.8 opens the current value or nothing, with and without `state`.
"""The keys are in files, so the test signs in the SSHSIG form itself. A new auditor's marked line raises the level."""
import json
import os
import re
import shutil
import subprocess
import unittest
from unittest import mock

import bridges
import founded
import many_envelopes
import own_clocks
import releases
import shutdown
import ssh_forms
from finding_names import findings_named
from story import story
from team_nodes import TeamNodes, text_of
from world import execute, until

NAMES = ("kept", "put", "removed", "rolled")
REFUSED = "refused: unknown protocol or profile version"  # the words of 0.8 for Deny `version`


def publish(w, text, name):
    note = ssh_forms.signed(text, name, w.key("frank"), ssh_forms.fido2)
    with w.line("n1", "frank") as line:
        assert line.publish(note) == ["ok"]
    w.await_listed(note)


def put(w, name):
    publish(w, many_envelopes.with_fields(text_of(w.envelope(name)), generation=2), f"{w.domain}/frank")


def remove(w, name):
    publish(w, text_of(w.removal_of(w.envelope(name), "frank", 2)).replace("locked_below: 2\n", ""), "owner")


def roll_back(w, name):
    record = text_of(w.removal_of(w.envelope(name), "frank", 3))
    publish(w, re.sub(r"removed_below.*\n.*\n", "current: 1\nas_of: 3\n", record), "owner")


def mark_an_auditor(w):
    w.connect("erin")
    w.described["holders"][-1]["hardware"] = "fido2"
    w.described["auditors"] = ["erin"]


def is_named(w):
    report = json.loads(w.on("alice", "network", "status", "--json", code=None).out)
    return any(re.search(r"web-1.*runs release 0\.8", row["text"]) for row in findings_named(report, "workload-release-old"))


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

    def step_1_the_change_waits_for_the_workload(self):
        w = self.w
        for name in NAMES:
            self.assertEqual(self.old_gets(name), ["old", "old"])

        # From now on the workload has its own copies of these versions, as an image would.
        state = w.etc("web-1") / "client-state"
        for name in NAMES:
            (state / f"envelope-{name}.note").write_text(w.envelope(f"shop/{name}"))
        shutil.copytree(state, state.with_name("saved"))

        mark_an_auditor(w)
        self.assertRegex(w.plan("alice", code=3).err, "restart their running programs.*web-1")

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
        put(w, "shop/put")
        remove(w, "shop/removed")
        roll_back(w, "shop/rolled")

        self.assertEqual({name: self.old_gets(name) for name in NAMES[1:]}, dict.fromkeys(NAMES[1:], [None, None]))
        self.assertEqual(self.old_gets("rolled", "--version", "1"), [None, None])
        self.assertEqual(w.get("shop/rolled"), "first")

    def step_4_status_names_its_release(self):
        self.old_gets("put")
        self.assertTrue(is_named(self.w))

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


class Running(unittest.TestCase):
    """The host has been upgraded, but programs of 0.8 still run there. No node denies them a walk."""

    @classmethod
    def setUpClass(cls):
        w = cls.w = TeamNodes("running", tpm=False)
        cls.addClassCleanup(w.close)
        w.put("frank", "shop/rolled", "first")
        for name in (*NAMES, "bridged", "watched"):
            w.put("frank", f"shop/{name}", "old")
        mark_an_auditor(w)
        w.change("alice", "bob", planner="alice")
        cls.old, cls.home, cls.env = releases.programs("0.8"), w.home("web-1"), w.env_of("web-1")

    def setUp(self):
        """The last test's programs have ended, so a program of this release ends the finding."""
        self.w.get("shop/kept")
        until(lambda: not is_named(self.w), 20, "status no longer names web-1")

    def start(self, *arguments, env=None):
        """Returns a function that reads the program's output."""
        log = self.home / f"{self.id()}.log"
        with open(log, "wb") as out:
            process = subprocess.Popen([self.old / "enfilade", *arguments], env=self.env | (env or {}), cwd=self.home,
                                       stdin=subprocess.DEVNULL, stdout=out, stderr=out)
        self.addCleanup(shutdown.end, process)
        self.addCleanup(process.terminate)
        return log.read_text

    def run_with(self, *names, env=None):
        variables = [word for name in names for word in ("--env", f"{name}=shop/{name}")]
        output = self.start("run", *variables, "--on-change", "restart", "--check-every", "1s", "--",
                            "sh", "-c", f"echo value ${names[0]}; exec sleep 900", env=env)
        until(lambda: "value " in output(), 20, "the command has started")
        return output

    def old_fails(self, *arguments):
        done = execute([self.old / "enfilade", *arguments], self.env, cwd=self.home)
        self.assertEqual((done.code, REFUSED in done.err), (3, True), done.err)

    def test_get_and_the_agent_do_not_say_that_there_is_no_secret(self):
        put(self.w, "shop/put")
        remove(self.w, "shop/removed")
        for words in (["shop/put"], ["shop/put", "--version", "2"], ["shop/removed"]):
            self.old_fails("secret", "get", *words)
        self.assertTrue(is_named(self.w))
        self.assertEqual(execute([self.old / "enfilade", "secret", "get", "shop/none"], self.env).code, 2)

        (self.home / "agent.yaml").write_text(f"enfilade: agent/v1\nclient: {self.env['ENFILADE_CONFIG']}\nsockets: sockets\n"
                                              f"secrets: [{{name: shop/put, users: [{os.geteuid()}]}}]\n")
        self.start("agent", "--config", "agent.yaml")
        until((self.home / "sockets/socket").exists, 20, "the agent listens")
        self.old_fails("agent", "get", "shop/put", "--sockets", "sockets")

    def test_status_names_a_bridge(self):
        arguments = [self.old / "enfilade-bridge", "vault", "--socket", self.home / "bridge", "--secret", "shop/bridged"]
        bridge = bridges.Bridge(arguments, self.env, self.home / "bridge.log")
        self.addCleanup(bridge.stop)
        self.assertEqual(bridge.ask("GET", "/v1/secret/data/shop/bridged")[0], 200)

        put(self.w, "shop/bridged")
        until(lambda: is_named(self.w), 30, "status names web-1")

    def test_the_other_secrets_of_a_batch_still_change(self):
        output = self.run_with("kept", "rolled")
        roll_back(self.w, "shop/rolled")
        until(lambda: is_named(self.w), 10, "status names web-1")

        self.w.put("heidi", "shop/kept", "plain")
        until(lambda: "value plain" in output(), 20, "the command has the new value")

    def test_run_warns_once_its_status_has_expired(self):
        """It uses its own documents until then. The network's status is renewed in time."""
        w = self.w
        w.kill("c1", ["signer"])
        self.addCleanup(w.node, "c1", "start")
        w.on("c1", "document", "status", "--expires", "20m", "--allow-outage")
        w.settle()
        env, _ = own_clocks.advancing(w, "run")
        output = self.run_with("watched", env=env)

        put(w, "shop/watched")
        w.on("c1", "document", "status")
        until(lambda: is_named(w), 10, "status names web-1")
        with open(env["ENFILADE_SHIFT_FILE"], "r+b") as clock:
            clock.write(b"1500 0".ljust(32))
        until(lambda: REFUSED in output(), 10, "run warns")

    def test_without_the_root_it_warns_at_once(self):
        """This comes last, because 0.8 then opens nothing."""
        w = self.w
        output = self.run_with("kept")
        w.connect("deploy")
        w.team["writers"].append("deploy")
        w.plan("alice")
        for who in ("alice", "bob"):
            ssh_forms.sign_change(w, who)
        w.sign("frank")
        w.settle()
        until(lambda: "the root document held is version" in output(), 10, "run warns")
        until(lambda: is_named(w), 10, "status names web-1")


if __name__ == "__main__":
    unittest.main()
