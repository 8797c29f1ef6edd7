#!/usr/bin/python3
# rolling_test: a network of the last release is upgraded node by node, while a workload of that release opens and people of both releases work.
import concurrent.futures
import contextlib
import itertools
import json
import os
import pathlib
import subprocess
import tempfile
import threading
import unittest
from unittest import mock

import yaml

import agreement
import founded
import releases
import world
from hardware_keys import AUTHENTICATOR
from three_people import ThreePeople
from world import until

NEW = world.BIN.resolve()
ORDER = ("n1", "n3", "c1", "n2", "n4")  # c1 has the signer
NAME = "shop/db"
PAUSE_S = 0.2  # between two openings


def assert_runs(pid, program):
    assert os.path.samefile(f"/proc/{pid}/exe", program), f"process {pid} is not {program}"


class Network:
    """The network of setup.md, with a standby signer on n2.

    `w` is the fixture. `signers` can change the root, and `policy_signers` the policy. The first of each proposes. `owner` puts the secrets."""
    signers, policy_signers, owner = ("alice", "bob"), ("alice", "carol"), "carol"
    workload, policy = "web-1", "carol"

    def __init__(self, old):
        with mock.patch.object(founded, "BIN", old), mock.patch.object(world, "BIN", old):
            self.w = ThreePeople("rolling")
        self.env_of, self.invitation = self.w.env_of, self.w.invitation

    def run(self, programs, who, *arguments, code=0, stdin=b""):
        env = self.env_of(who) | {"PATH": f"{programs}:{os.environ['PATH']}", "ENFILADE_BIN": str(programs)}
        done = world.execute([programs / "enfilade", *arguments], env, 60, stdin, env["HOME"])
        assert code in (None, done.code), f"{who}: {programs}/enfilade {' '.join(map(str, arguments))}: exit {done.code}: {done.out}{done.err}"
        return done

    def stop(self, programs, node):
        self.run(programs, node, "node", "stop", "--dir", self.w.etc(node))

    def start(self, programs, node):
        self.run(programs, node, "node", "start", "--dir", self.w.etc(node))
        for program in ("node", "tokend", "signer"):
            if self.w.running(node, program):
                assert_runs(self.w.pid(node, program), programs / f"enfilade-{program.replace('signer', 'admin')}")


class Rolling:
    """A subclass names the level that the status says."""

    def setUp(self):
        self.old, self.stored = releases.programs(releases.LAST), 0
        self.net = Network(self.old)
        self.addCleanup(self.net.w.close)
        self.settle()

        self.prepare()
        self.put(self.old)
        self.assertEqual(self.level(self.old), self.status_level)

        # The upgrade begins with today's status, while all nodes still run the last release.
        self.assertEqual(self.level(NEW), self.status_level)
        self.put(NEW)

    def prepare(self):
        pass

    def status(self, programs):
        return self.net.run(programs, self.net.signers[0], "network", "status", "--json", code=None)

    def level(self, programs):
        return json.loads(self.status(programs).out)["network_level"]

    def settle(self):
        def all_serve():
            return [row["state"] for row in json.loads(self.status(self.old).out)["nodes"]] == ["serving"] * len(ORDER)

        agreement.wait(lambda: self.status(self.old), has_signer=True)
        until(all_serve, 30, "all nodes serve")

    def work(self, programs, who, *arguments, stdin=b""):
        """Runs a person's command, which must succeed. Returns its last result."""
        return json.loads(self.net.run(programs, who, *arguments, "--json", stdin=stdin).out.splitlines()[-1])

    # ---- secrets. Each value is the number of its version.

    def put(self, programs):
        self.work(programs, self.net.owner, "secret", "put", NAME, "--policy", self.net.policy, "--if-version", self.stored,
                  stdin=str(self.stored + 1).encode())
        self.stored += 1

    def get(self, programs, *options):
        return int(self.net.run(programs, self.net.workload, "secret", "get", NAME, *options).out)

    @contextlib.contextmanager
    def workload_opening(self):
        """Every attempt must succeed, and none may get a value that had been replaced when it began."""
        stop = threading.Event()

        def keep_opening():
            for count in itertools.count(1):
                is_last, stored = stop.wait(PAUSE_S), self.stored
                self.assertGreaterEqual(self.get(self.old), stored)
                if is_last:
                    return count

        with concurrent.futures.ThreadPoolExecutor(1) as threads:
            job = threads.submit(keep_opening)
            try:
                yield
            finally:
                stop.set()
        print(f"all {job.result()} openings have succeeded", flush=True)

    # ---- changes

    def pending(self):
        return {change["id"]: change for change in self.work(self.old, self.net.signers[0], "change", "list")["changes"]}

    def sign(self, programs, change, people):
        """These people sign a waiting change until it is applied."""
        self.assertEqual(self.pending()[change]["state"], "waiting")
        for who in people:
            if self.work(programs, who, "change", "sign", change, "--yes")["state"] == "applied":
                return self.settle()
        self.fail(f"change {change} is not applied")

    def connect(self, who, *options):
        """Returns the person's line."""
        return self.net.run(self.old, who, "connect", self.net.invitation, "--name", who, *options).out.encode()

    def export(self):
        """Returns a new network file, and the file of the secret's policy."""
        place = pathlib.Path(tempfile.mkdtemp(dir=self.net.w.dir))
        self.net.run(self.old, self.net.signers[0], "plan", "--export", place / "network.yaml")
        return place / "network.yaml", place / f"policies/{self.net.policy}.yaml"

    def propose_lifetime(self, programs, lifetime_s):
        """Returns the id of a change of the policy."""
        network, policy = self.export()
        policy.write_text(yaml.safe_dump(yaml.safe_load(policy.read_text()) | {"chain_lifetime_s": lifetime_s}, sort_keys=False))
        return self.work(programs, self.net.policy_signers[0], "plan", network, "--sign", "--yes")["id"]

    def propose_auditor(self, programs):
        """Returns the id of a change of the root."""
        return self.work(programs, self.net.signers[0], "add", "--auditors", "dave", stdin=self.connect("dave", "--no-passphrase"))["id"]

    # ---- the upgrade

    def install(self, installed, node):
        self.net.stop(installed, node)
        self.assertEqual(self.get(self.old), self.stored)  # An opening in the loop could retry until the node is back.
        self.net.start(installed, node)
        self.settle()
        for programs in (NEW, self.old):
            self.put(programs)
            self.assertEqual(self.get(NEW), self.stored)

    def assert_nothing_is_lost(self):
        self.put(NEW)
        self.assertEqual(self.level(NEW), self.status_level)

        versions = range(1, self.stored + 1)
        self.assertEqual([self.get(self.old, "--version", version) for version in versions], list(versions))
        for programs in (self.old, NEW):
            self.net.run(programs, "dave", "audit", "verify")

        report = self.net.run(NEW, "dave", "audit", "report", "--outcome", "changed", "--json", code=None)
        changes = json.loads(report.out)
        self.assertEqual(report.code, 4 if changes[0]["outcome"] == "missing" else 0, "Dave may have connected after the first roots")
        self.assertTrue([row for row in changes if row.get("type") == "policy" and row["version"] == 1 and row["signers"]], changes)

    def test_changes_between_the_steps(self):
        """One release proposes a change before each node's upgrade, and the other signs it afterwards."""
        with self.workload_opening():
            for lifetime_s, node, (proposing, signing) in zip(itertools.count(80000), ORDER, itertools.cycle([(self.old, NEW), (NEW, self.old)])):
                change = self.propose_lifetime(proposing, lifetime_s)
                self.install(NEW, node)
                self.sign(signing, change, self.net.policy_signers[1:])
                self.assertEqual(yaml.safe_load(self.export()[1].read_text())["chain_lifetime_s"], lifetime_s)

            self.sign(self.old, self.propose_auditor(NEW), self.net.signers[1:])
        self.assert_nothing_is_lost()

    def test_a_change_waits_across_the_upgrade_and_the_hosts_go_back(self):
        """Any other change would make it outdated, so this needs a network of its own."""
        change = self.propose_auditor(self.old)
        with self.workload_opening():
            for node in ORDER:
                self.install(NEW, node)
            self.sign(NEW, change, self.net.signers[1:])

            for node in ORDER:
                self.install(self.old, node)
        self.assert_nothing_is_lost()


class Level6(Rolling, unittest.TestCase):
    status_level = 6


class Level9(Rolling, unittest.TestCase):
    status_level = 9

    def prepare(self):
        """Erin has a FIDO2 key, with which she puts every value and signs every change."""
        net = self.net
        net.w.env["SSH_SK_PROVIDER"] = AUTHENTICATOR
        key = net.w.home("erin") / "id_sk"
        subprocess.run(["ssh-keygen", "-q", "-t", "ed25519-sk", "-N", "", "-f", key], env=net.env_of("erin"), check=True)

        change = self.work(self.old, "alice", "add", "--admins", "erin", "--team", "shop/=erin", stdin=self.connect("erin", "--key", key))["id"]
        self.sign(self.old, change, ("erin", "carol", "bob"))
        net.signers, net.policy_signers, net.owner = ("alice", "erin", "bob"), ("alice", "erin", "carol"), "erin"


if __name__ == "__main__":
    unittest.main()
