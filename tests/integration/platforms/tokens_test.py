# tokens_test: the pages for GitHub Actions, Confidential Space and Azure Attestation, against stand-ins.
import json
import os
import re
import unittest

import adding
from fake_evidence import jwt, pki
from platform_page import MANUAL, blocks
from token_page import PublishersPageTest
import token_services
import world


class Tokens(PublishersPageTest):
    def signers_with_a_role(self, policy):
        remarks = json.loads(self.on("carol", f"enfilade policy lint {policy} --json").out)["remarks"]
        return {re.search(r"the (\w+) role", remark["text"])[1] for remark in remarks if remark["code"] == "issuer-role"}

    def test_github_actions(self):
        jobs = {"job": {"has_ids": True}, "older": {}, "branch": {"ref": "refs/heads/mine"}, "same-name": {"repository_id": "666"},
                "other-workflow": {"job_workflow_ref": "example/shop/.github/workflows/lint.yml@refs/heads/main"}}
        server = token_services.serve(self, token_services.github(self.issuer, jobs), tls_dir=self.machines)
        for name in jobs:
            self.workload(name, "github-actions.md", "--ca", server.ca, environment=token_services.github_environment(server, name))
        self.download("https://token.actions.githubusercontent.com/.well-known/jwks", jwt.jwks(self.issuer, "p256 Next", jwt.KEY).encode())
        self.add_publishers()
        self.follow_card("github-actions.md", "deploy", "job")
        self.assertEqual(self.opened, ["job"])
        self.assertEqual(self.on("older", "enfilade secret get shop/deploy").out, "open sesame")
        self.assertIn("sub = repo:example/shop:ref:refs/heads/mine", self.refusal("branch", "shop/deploy"))
        self.assertIn("repository_id = 666", self.refusal("same-name", "shop/deploy"))
        self.assertIn("workflows/lint.yml", self.refusal("other-workflow", "shop/deploy"))
        history = self.on("carol", "enfilade audit report --secret shop/deploy").out
        self.assertRegex(history, r"granted +1 +subject repo:example\S*/shop\S*\n")
        chosen = json.loads(self.on("carol", "enfilade audit report --json --subject 'repo:*/mine'").out)
        self.assertEqual({(walk["outcome"], walk["subject"]) for walk in chosen}, {("refused", "repo:example/shop:ref:refs/heads/mine")})
        self.assertRegex(history, r"refused +1 +subject \S+:ref:refs/heads/mine ")

        self.assertEqual(self.signers_with_a_role("deploy"), set())
        self.w.connect("ivan")
        adding.agree(self.w, ("alice", "carol"), "add --team shop/=ivan", "ivan")
        self.words["IVAN"] = self.w.described["holders"][-1]["key"]
        self.on("carol", "sed 's|PUBLISHER_1|BOB|; s|PUBLISHER_2|IVAN|' policies/deploy.yaml >people.yaml")
        self.assertEqual(self.signers_with_a_role("people.yaml"), {"root", "owner"})

    def test_confidential_space(self):
        first, second = "sha256:" + "1" * 64, "sha256:" + "2" * 64
        self.words |= {"DIGEST_1": first, "DIGEST_2": second}
        vms = {"vm-1": (first, {}), "vm-2": (second, {}), "stranger": (first, {"project": "shop-prod-2"}), "debug": (first, {"dbgstat": "enabled"}),
               "shielded": (first, {"hwmodel": "GCP_SHIELDED_VM"})}
        for name, (digest, vm) in vms.items():
            token_services.serve(self, token_services.launcher(self.issuer, digest, **vm), socket=self.machines / f"{name}.sock")
            self.workload(name, "confidential-space.md", "--socket", self.machines / f"{name}.sock")
        self.download("https://confidentialcomputing.googleapis.com/.well-known/confidential_space_root.crt", pki.pem(*self.issuer.above(jwt.ROOT)))
        self.follow_card("confidential-space.md", "space", "vm-1")
        self.update("vm-2", ["""sed -i 's/"DIGEST_1"/&, "DIGEST_2"/' factor.yaml"""])
        self.assertEqual(self.opened, ["vm-1", "vm-2"])
        self.assertIn("projects/shop-prod-2/", self.refusal("stranger", "shop/space"))
        self.assertIn("dbgstat = enabled", self.refusal("debug", "shop/space"))
        self.assertIn("hwmodel = GCP_SHIELDED_VM", self.refusal("shielded", "shop/space"))

    def test_azure_attestation(self):
        self.words |= {"HASH_1": "1" * 64, "HASH_2": "2" * 64}
        script = blocks(MANUAL / "platforms/azure-attestation.md", "sh script")[0]
        self.assertIn("http://localhost:8080/", script)
        for name, host_data in (("group-1", "1" * 64), ("group-2", "2" * 64), ("stranger", "e" * 64)):
            server = token_services.serve(self, token_services.azure_sidecar(self.issuer, host_data))
            environment = {"PATH": f"{world.BIN}:{os.environ['PATH']}", "no_proxy": "127.0.0.1"}  # with the real curl
            path = self.workload(name, "azure-attestation.md", environment=environment) / "etc/azure-token"
            path.write_text(script.replace("http://localhost:8080", server.url))
            path.chmod(0o755)
        self.download("https://shop.weu.attest.azure.net/certs", jwt.jwks(self.issuer, jwt.KEY).encode())
        self.add_publishers()
        self.follow_card("azure-attestation.md", "group", "group-1")
        self.update("group-2", ["""sed -i 's/"HASH_1"/&, "HASH_2"/' factor.yaml"""])
        self.assertEqual(self.opened, ["group-1", "group-2"])
        self.assertIn("x-ms-sevsnpvm-hostdata = eeee", self.refusal("stranger", "shop/group"))


unittest.main()
