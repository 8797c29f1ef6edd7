#!/usr/bin/python3
# build_server_test: follows signing.md's two ways to a release from one's own build server, on the network of setup.md and with the real cosign.
"""The machines have no route to other hosts, so cosign can reach no public service."""
import json
import re
import shutil
import unittest

import installed
import machines
import setup_page
import tpm_checks
from finding_names import findings_named
from signing_examples import APPROVE, BUILD, PREPARE, VERIFY, at_terminal, hours_left, printed
from story import story
from world import until

COSIGN = installed.require("cosign")
PUT_SECRETS, SIGN_WITH_SECRETS = printed("As an ordinary secret")
CREATE_KEY, SIGN_IN_HSM = printed("In an HSM")


def for_second_key(block):
    """The section "Two keys at two operators" repeats these commands with another node, key and bundle."""
    for first, second in (("on n3", "on n2"), ("release/app", "release/second"), ("cosign.pub", "second.pub"),
                          ("SHA256SUMS.sigstore", "second.sigstore")):
        block = block.replace(first, second)
    return block


def steps(block):
    return setup_page.steps(f"```sh host\n{block}```".replace("\\\n", ""))


@story
class BuildServer(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        net = cls.net = setup_page.Network()
        cls.addClassCleanup(net.close)
        shutil.copy(COSIGN, net.programs / "bin")
        net.do("carol", "invite")
        cls.commit = net.add("build-1", 200).run(BUILD + "; git rev-parse HEAD").out.strip()
        net.add("user", 201)

    def follow(self, block):
        net, lines = self.net, {}
        for name, command in steps(block):
            if " enroll " in command:
                net.follow(net[name], command)
                continue
            command = re.sub(r"\bLINE\w*", lambda word: lines[word[0]], command)
            done = net.notice(net[name].run(command, stdin=net.typed_for(command), seconds=90))
            lines["LINE"] = lines[f"LINE_{name.upper()}"] = done.out.strip()
            if re.search(setup_page.APPLIED, done.out):
                net.await_agreement("alice")
                net.finish_enrolling()

    def start(self, block):
        """Returns the job, and its request."""
        job = self.net["build-1"].start("rm -f *.sigstore.json\n" + PREPARE + block)

        def waiting():
            self.assertFalse(job.has_ended(), job.output())
            return [row for row in json.loads(self.net.do("alice", "approve --json").out) if row["waits_for_you"]]
        [request] = until(waiting, 30, "the approvers see the request")
        self.assertEqual(request["reason"], f"release 1.4, commit {self.commit}")
        return job, request

    def release(self, block, key_from, verify=VERIFY):
        """Signs twelve files. Returns the one request that the approvers have seen."""
        net = self.net
        job, request = self.start(block)
        for name, command in steps(APPROVE):
            self.assertFalse(job.has_ended(), job.output())
            net[name].run(command.replace("ID", request["id"]))
        self.assertNotIn("deprecated", job.wait(seconds=60).err)
        net["build-1"].run("test ! -e .sigstore")  # where cosign would keep what it fetches from Sigstore

        net["user"].run("base64 -d | tar -x", stdin=net["build-1"].run("tar -c app-7.tar.gz SHA256SUMS *.sigstore.json | base64").out.encode())
        net.carry(key_from, re.search(r"\w+\.pub", verify)[0], "user")
        net["user"].run(verify)
        net["user"].run(f"echo >>app-7.tar.gz\n{VERIFY}", code=1)
        net["user"].run(f"sha256sum app-7.tar.gz >SHA256SUMS\n{verify}", code=1)
        return request

    def status(self):
        return json.loads(self.net.do("alice", "network status --json", code=None, seconds=90).out)

    def step_1_an_ordinary_secret_signs_after_two_approvals(self):
        self.follow(PUT_SECRETS)
        self.net.carry("carol", "cosign.password", "build-1")
        request = self.release(SIGN_WITH_SECRETS, key_from="carol")
        self.assertEqual(request["input"], "", "approvers see no digest")
        self.assertEqual(hours_left(request), 4)
        self.assertEqual(self.status()["access"]["alone"], [], "no operator can use it alone")

    def step_2_it_stays_shut_after_a_refusal_and_for_other_workloads(self):
        job, request = self.start(SIGN_WITH_SECRETS)
        self.net.do("alice", f"approve yes {request['id']}")
        self.net.do("bob", f"approve no {request['id']} --comment 'none is due'")
        job.wait(code=3)
        self.net["build-1"].run("test ! -e SHA256SUMS.sigstore.json")

        mistaken = self.net["build-1"].run("cosign public-key --key enfilade://build/cosign.key", code=1)
        self.assertRegex(mistaken.err, "'build/cosign.key' holds a secret to open.*enfilade run --file")

        self.net.do("web-1", "enroll")
        self.assertEqual(self.net.opens(name="build/cosign.key").code, 3)

    def step_3_a_key_in_an_hsm_signs_the_digest_that_the_approvers_see(self):
        self.follow(CREATE_KEY.replace("enfilade enroll INVITATION\n", "") + "# on build-1\nenfilade enroll\n")  # it is enrolled already
        request = self.release(SIGN_IN_HSM, key_from="build-1")
        tpm_checks.assert_checked(self.net, "release")
        self.assertIn(self.net["build-1"].run("sha256sum SHA256SUMS").out.split()[0], request["input"])
        self.assertEqual(hours_left(request), 4)

    def step_4_an_imported_key_signs_for_its_old_users_and_is_no_warning(self):
        net = self.net
        net["carol"].run(at_terminal(*printed("A key of cosign"), net["carol"].run("cat cosign.password").out.strip()))
        for node in ("n3", "n4"):
            net.carry("carol", "project.pem", node)
        self.follow("".join(printed("Import an existing key")).replace("release/app", "release/imported"))
        self.release(SIGN_IN_HSM.replace("release/app", "release/imported"), key_from="carol")

        status = self.status()
        self.assertLessEqual({("carol", "token-key"), ("carol", "erase")}, {(way["who"], way["way"]) for way in status["access"]["alone"]})
        self.assertEqual([row["text"] for row in status["findings"] if row["state"] != "ok" and "-backup-" not in row["name"]], [])
        self.assertNotIn("trial values", json.dumps(status["access"]))

    def step_5_a_new_key_needs_a_new_backup(self):
        def is_unsaved():
            return any("n3" in row["text"] for row in findings_named(self.status(), "key-backup-missing"))

        net = self.net
        net.do("n3", "node backup --plaintext /tmp/before", seconds=90)
        net.do("n3", "node key release/app --policy release")  # it exists
        net.do("n3", "node backup --check /tmp/before")
        self.assertFalse(is_unsaved())

        net.do("n3", "node key release/new --policy release")
        self.assertIn("lacks keys that n3 has now", net.do("n3", "node backup --check /tmp/before", code=5).err)
        self.assertTrue(is_unsaved())

        net.do("n3", "node backup --plaintext /tmp/after", seconds=90)
        net.do("n3", "node backup --check /tmp/after")
        self.assertFalse(is_unsaved())

    def step_6_a_second_operators_key_signs_the_same_checksums(self):
        self.follow(for_second_key(CREATE_KEY.partition("--for release/\n")[2]))
        self.release(for_second_key(SIGN_IN_HSM), key_from="build-1", verify=for_second_key(VERIFY))
        users = [json.loads(self.net.do("carol", f"secret show {name} --json").out)["groups"]["read"] for name in ("release/app", "release/second")]
        self.assertEqual([[group["people"] for group in groups] for groups in users], [[["carol"]], [["bob"]]])


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
