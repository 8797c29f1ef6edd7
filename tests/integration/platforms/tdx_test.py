# tdx_test: the page for TDX. The suggested policy admits a further VM with the same image, and refuses a stranger's VM.
import json
import unittest

from fake_evidence import intel, pki
from vms import VmPageTest


class Tdx(VmPageTest):
    def test_google(self):
        self.check("google-tdx", "google-tdx")

    def test_azure(self):
        self.check("azure-tdx", "azure-tdx")

    def test_own_host(self):
        self.check("own-tdx", "own")
        self.assertRegex((self.machines / "carol/policies/own.yaml").read_text(), r"(?m)^ +checks: \[current-tcb, td-attributes\]")


class Recovery(VmPageTest):
    def imports(self, parts):
        (self.machines / "carol/items").write_bytes(pki.pack(("tdx", parts)))
        self.assertIn("1 new", self.on("carol", "enfilade collateral import items").out)

    def is_warned(self):
        status = json.loads(self.on("carol", "enfilade network status --json", code=None).out)
        is_listed = any(expiry["type"] == "tcb-recovery" for expiry in status["expiries"])
        self.assertEqual("a TCB recovery is coming" in json.dumps(status), is_listed)
        return is_listed

    def test_status_warns_until_the_host_is_updated_and_a_grace_period_admits_the_others(self):
        def host(qe_svn):
            return {"tdx": lambda bind: intel.tdx(self.ca, bind, bytes(48), qe={258: bytes([qe_svn])})}
        self.vm("old", host(5))
        self.vm("updated", host(6))  # the same machine later
        self.policy, get = "recovery", "enfilade secret get shop/recovery"
        factor = f"printf 'evidence: {{format: tdx, mrtd: [\"{'00' * 48}\"]%s}}' >factor.yaml"
        self.imports(intel.collateral(self.ca))
        self.follow([("carol", factor % ""), *self.shared_step(3), *self.shared_step(4, "old")])
        self.assertFalse(self.is_warned())

        later = {"tcbEvaluationDataNumber": 19}
        recovered = intel.collateral(self.ca, info=later, identity={**later, "tcbLevels": [intel.level(6), intel.level(5, "OutOfDate", ["SA-9"])]})
        self.imports(intel.early(self.ca) | {"early_qe_identity.json": recovered["qe_identity.json"]})
        self.assertTrue(self.is_warned())
        self.on("old", get)
        for _ in range(30):  # each node must see the updated machine, and a walk asks only some of them
            self.on("updated", get)
            if not self.is_warned():
                break
        self.assertFalse(self.is_warned())

        self.on("old", get)
        self.assertTrue(self.is_warned())
        self.imports(recovered)
        self.assertFalse(self.is_warned())
        self.update("old", [factor % ", tcb_grace_days: 99999"])


unittest.main()
