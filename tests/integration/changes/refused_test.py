#!/usr/bin/python3
# refused_test: a change that the nodes refuse fails alone, and the status names the signer that is to blame.
"""The faulty signer is a copy of the program that misspells the line with a new holder's grant, so the nodes refuse its root."""
import json
import os
import re
import shutil
import signal
import subprocess
import unittest

from cryptography.hazmat.primitives import serialization

import kinds
import logins
import wording
import world
from changes import VALUE
from enfilade_ref import note
from finding_names import findings_named
from founded import DOMAIN, OWNER
from root_chain import RootChain, hash_of
from signed_directly import key_of
from story import story
from world import until


def faulty_programs(directory):
    directory.mkdir()
    for name in ("enfilade", "enfilade-admin"):
        shutil.copy(world.BIN / name, directory)
    admin = directory / "enfilade-admin"
    admin.write_bytes(admin.read_bytes().replace(b"enfilade:grant\0", b"enfilade:grunt\0"))
    return directory


@story
class Refused(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        w = cls.w = kinds.network("refused", fake_clock=True)
        cls.addClassCleanup(w.close)
        cls.spare, cls.standby = kinds.new_workload(w), kinds.new_node(w, "c", "--status-key")
        cls.faulty = faulty_programs(w.dir / "faulty")
        w.kill(cls.standby, ["signer"])
        cls.status_key = serialization.load_pem_private_key((w.etc("c1") / "keys/status.pem").read_bytes(), None)

    def start_signer(self, host, programs, *options, key="keys/status.pem", **env):
        w, etc = self.w, self.w.etc(host)
        if w.running(host, "signer"):
            os.kill(w.pid(host, "signer"), signal.SIGTERM)  # it gives up its lease
            until(lambda: not w.running(host, "signer"), 30, "the signer stops")
        with open(etc / "enfilade-signer.log", "w", encoding="utf-8") as log:
            process = subprocess.Popen([programs / "enfilade", "signer", "--config", etc / "operator.yaml", "--key", etc / key, *options],
                                       env=w.env_of(host) | env, stderr=log)
        self.addClassCleanup(process.wait)
        self.addClassCleanup(process.kill)
        (etc / "enfilade-signer.pid").write_text(str(process.pid))

    def warns(self, name, pattern=""):
        return any(re.search(pattern, finding["text"]) for finding in findings_named(kinds.status(self.w), name))

    def add_holder_in_vain(self):
        w = self.w
        self.start_signer("c1", self.faulty)
        w.described["owners"][0]["holders"].append(kinds.new_person(w))
        w.plan("c1")
        for who in ("alice", "bob", OWNER):
            w.on(who, "change", "sign", w.planned, "--wait", "0")
        return until(lambda: json.loads(w.on("carol", "change", "show", w.planned, "--json").out)["report"], 60, "the signer reports")

    def step_1_secrets_open_and_the_change_shows_the_reason(self):
        report = self.add_holder_in_vain()
        self.assertEqual(kinds.read_secret(self.w), VALUE)
        self.assertRegex(report, "the new root is refused: .*sign")

    def step_2_revoke_and_halt_get_through(self):
        w = self.w
        w.on("c1", "revoke", self.spare)
        w.describe("workloads", self.spare)
        w.on("c1", "halt", f"node/{self.standby}")
        self.assertEqual(w.on(self.spare, "secret", "get", "shop/db", "--json", code=None).error, "revoked")
        self.assertEqual(kinds.read_secret(w), VALUE)

    def step_3_a_failed_change_can_be_cancelled(self):
        w = self.w
        self.assertIn("cancellation is recorded", w.on("alice", "change", "cancel", w.planned, code=4).err)
        self.start_signer("c1", world.BIN)
        until(lambda: "has failed and was cancelled" in w.log("c1", "signer"), 30, "the signer leaves the change alone")
        self.assertEqual(json.loads(w.on("carol", "change", "show", w.planned, "--json").out)["state"], "cancelled")

        w.jump(601)
        self.assertIn("is cancelled", w.on("alice", "change", "cancel", w.planned).out)
        w.describe("holders", w.described["owners"][0]["holders"].pop())
        kinds.new_workload(w)  # the next change no longer waits
        self.assertEqual(kinds.read_secret(w), VALUE)

    def step_4_a_restart_of_the_signer_finishes_the_change_and_leaves_one_claim(self):
        w = self.w
        self.add_holder_in_vain()
        self.start_signer("c1", world.BIN)
        w.settle()
        self.assertEqual(kinds.read_secret(w), VALUE)
        self.assertFalse(self.warns("*", "the signer"))
        release = w.on("c1", "--version").out.split()[1].rpartition(".")[0]
        self.assertEqual(kinds.status(w)["signers"], [{"name": f"{DOMAIN}/c1", "release": release, "is_active": True, "fault": ""}])
        with self.line(self.status_key) as line:
            until(lambda: len(line.get("ItemsGet", {"prefix": f"change/{w.planned}/progress"}, "Items")["items"]) == 1, 10, "one claim is left")

    def step_5_the_status_names_a_standby_with_a_wrong_clock(self):
        w, clock = self.w, self.w.dir / "standby-clock"
        clock.write_bytes(b"150 0".ljust(32))
        shifted = {"LD_PRELOAD": os.environ.get("ENFILADE_SHIFT", str(world.SHIMS / "libshift.so")), "ENFILADE_SHIFT_FILE": str(clock)}
        self.start_signer(self.standby, world.BIN, **shifted)
        until(lambda: self.warns("signer-fault", f"{DOMAIN}/{self.standby} {wording.SIGNER_FAULT}: .*clock"), 30, "the status warns")
        w.kill(self.standby, ["signer"])

    def step_6_it_names_a_signer_whose_renewal_fails(self):
        """Its key is in an agent that forgets it."""
        w, env = self.w, {"SSH_AUTH_SOCK": str(self.w.dir / "agent")}
        agent = subprocess.Popen(["ssh-agent", "-D", "-a", env["SSH_AUTH_SOCK"]], stdout=subprocess.DEVNULL)
        self.addCleanup(agent.wait)
        self.addCleanup(agent.terminate)
        until((w.dir / "agent").exists, 10, "the agent listens")
        private = self.status_key.private_bytes(serialization.Encoding.PEM, serialization.PrivateFormat.OpenSSH, serialization.NoEncryption())
        subprocess.run(["ssh-add", "-q", "-"], input=private, env=w.env | env, check=True)
        (w.etc("c1") / "status.pub").write_bytes(subprocess.check_output(["ssh-add", "-L"], env=w.env | env))

        self.start_signer("c1", world.BIN, "--status", "4m", key="status.pub", **env)
        until(lambda: "active as" in w.log("c1", "signer") and not self.warns("*", "the signer"), 30, "the signer works")
        subprocess.run(["ssh-add", "-q", "-D"], env=w.env | env, check=True)
        fault = f"{DOMAIN}/c1 {wording.SIGNER_FAULT}: cannot renew the status: .*agent"
        until(lambda: w.jump(5) or self.warns("signer-fault", fault), 30, "the status warns")

        w.on("c1", "document", "status")
        self.start_signer("c1", world.BIN)
        until(lambda: not self.warns("*", "the signer"), 30, "the warning ends")

    def line(self, key):
        line = logins.Line(self.w, "n1")
        line.log_in(key)
        return line

    def bad_step(self, line):
        """A good root, a roster with too few signatures, and a status that names both."""
        def newest(type_):
            return line.get("GetDocuments", {"wants": [{"type": type_}]}, "Documents")["notes"][-1]["text"].decode()

        def next_version(type_, name, key, edit=str):
            text = re.sub(r"(?m)^version: (\d+)$", lambda found: f"version: {int(found[1]) + 1}", newest(type_).partition("\n\n")[0] + "\n")
            return note.sign(edit(text).encode(), (key, note.Key(f"{DOMAIN}/{name}", logins.public(key)))).decode()

        def name_both(text):
            for type_, document in (("root", root), ("roster", roster)):
                version = re.search(r"(?m)^version: (\d+)$", document)[1]
                text, count = re.subn(rf"(type: {type_}\n +version: )\d+(\n +hash: \"?)\w+", rf"\g<1>{version}\g<2>{hash_of(document)}", text)
                self.assertEqual(count, 1)
            return text

        chain = RootChain(newest("root"), [(f"{DOMAIN}/{who}", key_of(self.w, who)) for who in ("alice", "bob")])
        chain.renew(1)
        root = chain.notes[chain.version] + re.search(r"— enfilade:grant .*\n", newest("root"))[0]
        roster = next_version("roster", "alice", key_of(self.w, "alice"))
        return root, roster, next_version("status", "c1", self.status_key, name_both)

    def step_7_a_good_document_is_not_stored_beside_a_refused_one(self):
        with self.line(self.status_key) as line:
            until(lambda: not self.warns("node-documents-behind"), 30, "n1 has the status")
            before = line.versions()
            self.assertEqual(line.publish(*self.bad_step(line)), ["threshold"] * 3)
            self.assertEqual(line.versions(), before)

    def step_8_anybody_elses_status_is_accepted_and_nothing_opens_under_older_documents(self):
        with self.line(key_of(self.w, "carol")) as line:
            self.assertEqual(line.publish(*self.bad_step(line)), ["ok", "threshold", "ok"])
        until(lambda: self.warns("*", "the roster document held is version"), 30, "the nodes refuse workloads")


if __name__ == "__main__":
    unittest.main()
