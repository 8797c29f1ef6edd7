# own_secrets_test: under one policy, nodes give each service account or workload only the secrets below its name.
import base64
import json
import re
import unittest

import adding
from fake_evidence import jwt
from token_page import TokenPageTest
import world

ACCOUNT = "system:serviceaccount:shop:"
OTHER_CLUSTER = "p256 Other"


class OwnSecrets(TokenPageTest):
    def cluster(self, key, prefix):
        token = {"format": "jwt", "issuer": [jwt.ISSUER], "subject": [ACCOUNT + "*", "system:serviceaccount:test:*"],
                 "keys": [base64.b64encode(self.issuer.spki(key)).decode()]}
        return {"all": [{"evidence": token}, {"own_secrets": {"prefix": prefix, "subject": ACCOUNT + "*"}}]}

    def add_policy(self, name, factor):
        """Returns the description of the change."""
        drafted = self.on("carol", f"enfilade policy new --defaults --network example.net --owners OWNER --name {name} --workloads x").out
        (self.machines / f"carol/policies/{name}.yaml").write_text(drafted.replace('device_name: {patterns: ["x"]}', json.dumps(factor)))
        said = self.on("carol", "enfilade plan network.yaml --sign")
        self.sign_change()
        return " ".join((said.out + said.err).split())

    def put(self, policy, *names):
        for name in names:
            self.on("carol", f"printf {name} | enfilade secret put {name} --policy {policy}")
        self.settle()

    def pod(self, name, *tokens):
        self.vm(name, {"jwt": lambda bind: [jwt.token(self.issuer, bind, {"sub": subject}, key=key) for key, subject in tokens]})

    def run_with(self, machine, first, second, code):
        return self.on(machine, f"enfilade run --env A={first} --env B={second} -- printenv A B", code=code)

    def closed(self):
        """Returns {name: reason} for the secrets that the status reports as closed."""
        secrets = json.loads(self.on("carol", "enfilade network status --json", code=None).out)["secrets"]
        return {secret["name"]: secret["reason"] for secret in secrets if secret["lacks"]}

    def await_closed(self, count):
        world.until(lambda: {node.get("counters", {}).get("closed_secrets") for node in self.nodes()} == {count}, 20,
                    f"every node counts {count} closed secrets")

    def test_service_accounts(self):
        said = self.add_policy("pods", {"any": [self.cluster(jwt.KEY, "shop/"), self.cluster(OTHER_CLUSTER, "shop/staging/")]})
        self.assertRegex(said, r"Each service account of the namespace shop can now open [^.]*only below its own name")
        self.assertNotIn("by meeting its factors", said)
        self.put("pods", "shop/web/db", "shop/web/tls/key", "shop/web-2/db", "shop/api/db")
        self.pod("web", (jwt.KEY, ACCOUNT + "web"))

        with self.subTest("each secret of a shared walk is checked"):
            self.assertEqual(self.run_with("web", "shop/web/db", "shop/web/tls/key", 0).out.split(), ["shop/web/db", "shop/web/tls/key"])
            for names in (("shop/web/db", "shop/api/db"), ("shop/api/db", "shop/web/db")):
                self.assertRegex(self.run_with("web", *names, 3).err, "shop/api/db.*below shop/ITS-NAME/")

        with self.subTest("whole segments are compared, and the audit names the account"):
            self.assertRegex(self.refusal("web", "shop/web-2/db"), f"(?s)the caller is {ACCOUNT}web\n.*shop/web-2/db, which is not this caller's")

        for number, subject in enumerate((ACCOUNT + "Web", ACCOUNT + "web/tls", ACCOUNT + "*", ACCOUNT, "system:serviceaccount:test:web")):
            with self.subTest("nothing is normalised", subject=subject):
                self.pod(f"odd-{number}", (jwt.KEY, subject))
                self.assertIn("factor evidence:jwt: met", self.refusal(f"odd-{number}", "shop/web/tls/key"))

        with self.subTest("the subject of another cluster's token does not count"):
            self.pod("mixed", (jwt.KEY, ACCOUNT + "api"), (OTHER_CLUSTER, ACCOUNT + "web"))
            self.assertEqual(self.on("mixed", "enfilade secret get shop/api/db").out, "shop/api/db")
            self.assertEqual(self.refusal("mixed", "shop/web/db").count("factor evidence:jwt: met"), 2)

        with self.subTest("the owner's commands know who can open a name"):
            self.assertIn("policy pods\n  The service account web of the namespace shop", self.on("carol", "enfilade secret show shop/web/db").out)
            self.assertEqual(json.loads(self.on("carol", "enfilade secret show shop/api/db --json").out)["subjects"], [ACCOUNT + "api"])
            self.assertIn("shop/CALLER/db", self.on("carol", "enfilade secret put shop/web --policy pods", code=3).err)

    def enrol(self, name):
        self.w.enroll(name)
        adding.agree(self.w, ("alice", "carol"), f"add --workloads {name} --for shop/", name)

    def test_enrolled_workloads(self):
        self.add_policy("hosts", {"own_secrets": {"prefix": "shop/"}})
        self.put("hosts", "shop/device-1/db", "shop/device-10/db")
        self.enrol("device-1")
        etc = self.w.etc("device-1")
        config = f"--config {etc}/client.yaml"
        self.assertEqual(self.on("carol", f"enfilade secret get shop/device-1/db {config}").out, "shop/device-1/db")
        self.assertEqual(self.on("carol", f"enfilade secret get shop/device-10/db {config}", code=3).out, "")
        for name, workloads in (("shop/device-1/db", ["device-1"]), ("shop/device-10/db", [])):
            self.assertEqual(json.loads(self.on("carol", f"enfilade secret show {name} --json").out)["workloads"], workloads)
        self.assertEqual(self.closed(), {})

        with self.subTest("an envelope without a name is refused, whatever the workload calls it"):
            sealed = self.on("carol", "printf x | enfilade seal --operation open --policy hosts --stage vault:2:n1,n2,n3 --new --in -")
            entry = {"name": "device-1", "operation": "open", "envelope": re.search(r"[0-9a-f]{32}", sealed.err)[0], "owner": self.keys["carol"]}
            (etc / "unnamed.yaml").write_text(f"{(etc / 'client.yaml').read_text()}operations: [{json.dumps(entry)}]\n")
            self.await_closed(1)
            self.assertEqual(self.on("carol", f"enfilade secret get device-1 --config {etc}/unnamed.yaml", code=3).out, "")
            self.assertIn("a secret without a name", self.on("carol", "enfilade audit explain DENIAL").out)
            self.assertIn("below no caller's name", self.closed()[""])

        with self.subTest("a secret closes with its caller, although the policy admits another workload"):
            self.enrol("device-10")
            self.w.on("c1", "revoke", "device-10")
            self.await_closed(2)
            closed = self.closed()
            self.assertEqual(set(closed), {"", "shop/device-10/db"})
            self.assertIn("its only caller, device-10, is revoked", closed["shop/device-10/db"])


unittest.main()
