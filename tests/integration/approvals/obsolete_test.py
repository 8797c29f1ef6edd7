#!/usr/bin/python3
# obsolete_test: a request for several secrets names them all, and a request that can no longer succeed ends at once.
import datetime
import itertools
import json
import os
import pathlib
import subprocess
import tempfile
import unittest

import world
import yaml
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization

AT_ONCE_S = 5  # `until` allows 30 s. A node keeps a request without a workload for 60 s, and the policy allows 900 s.
STATUS_KEY = ("--key", "dev/net/keys/status.pem")


class Obsolete(unittest.TestCase):
    """Each case has its own policy, secrets and approvers, in one development network."""

    @classmethod
    def setUpClass(cls):
        cls.top = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="enf-obsolete-")))
        cls.env = {name: value for name, value in os.environ.items() if not name.startswith(("ENFILADE_", "XDG_"))}
        cls.env |= {"HOME": str(cls.top), "ENFILADE_CONFIG": str(cls.top / "dev/client.yaml")}
        cls.numbers = itertools.count()
        cls.addClassCleanup(cls.enfilade, "dev", "stop", "dev")
        cls.enfilade("dev", "start", "dev")
        cls.enfilade("device", "enroll", "local", "--id", "stolen", "--network", "dev/net")
        world.until(lambda: "stolen" in cls.enfilade("plan", "--export"), 20, "the nodes have the new inventory")
        cls.enfilade("plan", "--export", "network.yaml")
        cls.require_certificates()

    @classmethod
    def require_certificates(cls):
        """Otherwise an enrolled workload's certificate could expire without any effect."""
        file = cls.top / "network.yaml"
        file.write_text(file.read_text().replace("admit_enrolled_keys: true", "admit_enrolled_keys: false"))
        change = json.loads(cls.enfilade("plan", "network.yaml", "--allow-outage", "--json"))["id"]
        for key in ("root-a", "root-b"):
            cls.enfilade("change", "sign", change, "--key", f"dev/net/keys/{key}.pem")

    @classmethod
    def enfilade(cls, *arguments, stdin=b""):
        done = world.execute([world.BIN / "enfilade", *arguments], cls.env, stdin=stdin, cwd=cls.top)
        assert done.code == 0, f"{arguments}: {done.err}"
        return done.out

    def apply_policies(self):
        self.enfilade("plan", "network.yaml", "--sign", "--yes")
        self.enfilade("change", "sign", "--yes", "--key", "dev/net/keys/policy.pem")

    def setUp(self):
        self.policy = f"case-{next(self.numbers)}"
        self.people = [f"{self.policy}-{name}" for name in ("alice", "bob")]
        keys = [self.enfilade("document", "key", "--name", name, f"{name}.pem").strip() for name in self.people]
        self.enfilade("policy", "new", "--defaults", "--name", self.policy, "--approvers", ",".join(keys), "--approvals", 2,
                      "--workloads", "*", "--evidence", "none", "--out", f"policies/{self.policy}.yaml")
        self.apply_policies()
        self.names = [f"shop/{self.policy}-{letter}" for letter in "abc"]
        for name in self.names:
            self.put(name, "old")

    def put(self, name, value):
        self.enfilade("secret", "put", name, "--policy", self.policy, stdin=value.encode())

    def start(self, *arguments):
        workload = subprocess.Popen([world.BIN / "enfilade", *arguments], env=self.env, cwd=self.top, text=True,
                                    stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        self.enterContext(workload)
        self.addCleanup(workload.kill)
        return workload

    def get(self, *options):
        return self.start("secret", "get", self.names[0], "--json", *options)

    def run_with_all(self):
        bindings = [f"--env=V{number}={name}" for number, name in enumerate(self.names)]
        return self.start("run", "--json", *bindings, "--", "sh", "-c", 'printf "$V0 $V1 $V2"')

    def approve(self, *arguments):
        return world.execute([world.BIN / "enfilade", "approve", *arguments, "--key", f"{self.people[0]}.pem"], self.env, cwd=self.top)

    def requests(self):
        return json.loads(self.approve("--json").out or "[]")

    def await_request(self, other_than=None):
        def fresh():
            found = [request for request in self.requests() if request["waits_for_you"]]
            return len(found) == 1 and found[0]["id"] != other_than and all(member["shows"] for member in found[0]["members"]) and found[0]
        return world.until(fresh, AT_ONCE_S, "all members show one new request")

    def grant(self, workload, request):
        for person in self.people:
            self.enfilade("approve", "yes", request["id"], "--key", f"{person}.pem")
        out, err = workload.communicate(timeout=world.LONG_S)
        self.assertEqual(workload.returncode, 0, err)
        return out

    def assert_ends(self, workload, error, *words):
        """The approver's command skips some requests that nodes still hold, and then says so on stderr."""
        world.until(lambda: workload.poll() is not None, AT_ONCE_S, "the workload ends")
        said = json.loads(workload.stderr.read())
        self.assertEqual((said["error"], said["exit_code"]), (error, workload.returncode), said)
        for word in words:
            self.assertIn(word, said["text"])

        def is_empty():
            done = self.approve("--json")
            return (done.code, done.out.strip(), done.err) == (0, "[]", "")
        world.until(is_empty, AT_ONCE_S, "no node holds the request")

    def test_secret_name_has_all_names(self):
        workload = self.run_with_all()
        request = self.await_request()
        self.assertEqual(request["secret_name"].split(", "), self.names)
        self.assertEqual([other["secret_name"] for other in request["other_secrets"]], self.names[1:])
        self.assertIn(request["secret_name"], self.approve("show", request["id"]).out)
        watcher = self.start("approve", "--watch", "--json", "--key", f"{self.people[1]}.pem")
        self.assertEqual(json.loads(world.read_line(watcher, world.LONG_S))["secret_name"], request["secret_name"])
        self.assertEqual(self.grant(workload, request), "old old old")

    def test_a_refusal_is_shown_for_each_of_its_secrets(self):
        workload = self.run_with_all()
        self.assertEqual(self.approve("no", self.await_request()["id"], "--comment", "not today").code, 0)
        workload.wait(world.LONG_S)

        workload = self.start("secret", "get", self.names[2])
        request, = world.until(lambda: [row for row in json.loads(self.approve("--json").out) if row["waits_for_you"]], 20, "it asks again")
        self.assertEqual([(row["comment"], row["same_secret"]) for row in request["earlier_refusals"]], [("not today", True)])
        self.assertEqual(self.grant(workload, request), "old")

    def test_one_of_several_secrets_is_removed(self):
        workload = self.run_with_all()
        self.await_request()
        self.enfilade("secret", "rm", self.names[1], "--yes")
        self.assert_ends(workload, "not-found", self.names[1], "removed")

    def test_the_only_secret_is_removed(self):
        workload = self.get()
        self.await_request()
        self.enfilade("secret", "rm", self.names[0], "--yes")
        self.assert_ends(workload, "not-found", self.names[0], "removed")

    def test_a_named_version_outlives_a_new_one_until_it_is_withdrawn(self):
        workload = self.get("--version", "1")
        request = self.await_request()
        self.put(self.names[0], "new")

        def is_filed_again():
            logs = "".join(log.read_text() for log in (self.top / "dev").rglob("*.log"))
            return logs.count(f"request {request['id']} waits") == 2 * len(request["members"])
        world.until(is_filed_again, AT_ONCE_S, "each member has ended the request, and has it again")
        self.assertEqual(self.grant(workload, request), "old")
        world.until(lambda: '"granted"' in self.enfilade("audit", "report", "--json", "--secret", self.names[0]), 10, "the audit shows the grant")

        workload = self.get("--version", "1")
        self.await_request()
        self.enfilade("secret", "withdraw", self.names[0], "--before", 2)
        self.assert_ends(workload, "revoked", "withdrawn")

    def test_a_new_version_replaces_the_request(self):
        workload = self.run_with_all()
        request = self.await_request()
        self.put(self.names[2], "new")
        self.assertEqual(self.grant(workload, self.await_request(other_than=request["id"])), "old old new")

    def test_a_new_policy_replaces_the_request(self):
        workload = self.get()
        request = self.await_request()
        file = self.top / f"policies/{self.policy}.yaml"
        file.write_text(file.read_text().replace("Opens a secret", "Reads a secret"))
        self.apply_policies()
        request = self.await_request(other_than=request["id"])
        self.assertIn("Reads a secret", request["text"])
        self.assertEqual(self.grant(workload, request), "old")

    def test_the_policy_is_halted(self):
        workload = self.run_with_all()
        self.await_request()
        self.enfilade("halt", self.policy, *STATUS_KEY)
        self.assert_ends(workload, "halted", self.policy)

    def test_restarted_members_end_the_request_that_they_have_stored(self):
        workload = self.run_with_all()
        self.await_request()
        self.enfilade("dev", "stop", "dev")
        self.enfilade("dev", "start", "dev")
        self.await_request()
        self.enfilade("secret", "rm", self.names[2], "--yes")
        self.assert_ends(workload, "not-found", self.names[2], "removed")

    def test_too_few_approvers_are_left(self):
        workload = self.get()
        self.await_request()
        self.enfilade("revoke", self.people[1], *STATUS_KEY)
        self.assert_ends(workload, "approvals", "revoked")

    def configuration(self, certificate, key):
        config = yaml.safe_load((self.top / "dev/client.yaml").read_text())
        config["device"] = {"certificate": str(certificate), "key": str(key)}
        path = self.top / f"dev/{self.policy}.yaml"
        path.write_text(yaml.safe_dump(config, width=1000))
        return path

    def test_the_workload_is_revoked(self):
        device = self.top / "dev/net/devices/stolen"
        workload = self.get("--config", self.configuration(device / "device.pem", device / "device.key"))
        self.await_request()
        self.enfilade("revoke", device.name, *STATUS_KEY)
        self.assert_ends(workload, "revoked")

    def test_the_workloads_certificate_expires(self):
        device = self.top / "dev/net/devices/device-1"
        old = x509.load_pem_x509_certificate((device / "device.pem").read_bytes())
        end = datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(seconds=20)  # the request must be made before
        builder = x509.CertificateBuilder(old.issuer, old.subject, old.public_key(), old.serial_number, old.not_valid_before,
                                          end.replace(tzinfo=None), list(old.extensions))
        ca_key = serialization.load_pem_private_key((self.top / "dev/net/ca/device-ca.key").read_bytes(), None)
        (self.top / "short.pem").write_bytes(builder.sign(ca_key, hashes.SHA256()).public_bytes(serialization.Encoding.PEM))

        workload = self.get("--config", self.configuration(self.top / "short.pem", device / "device.key"))
        self.await_request()
        world.until(lambda: datetime.datetime.now(datetime.timezone.utc) > end, 20, "the certificate has expired")
        self.assert_ends(workload, "tls", "certificate")


if __name__ == "__main__":
    unittest.main()
