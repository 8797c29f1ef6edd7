# enrolled_test: on the network of setup.md, the audit shows an enrolled workload's TPM, and its attempts after its revocation.
import json
import unittest

from cryptography.hazmat.primitives.serialization import load_pem_private_key

from enfilade_ref import proto
import founded
import logins
from story import story
from world import until


@story
class Enrolled(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = cls.enterClassContext(founded.Administered("enrolled"))
        cls.w.on("frank", "secret", "put", "shop/db", stdin=b"value")
        cls.w.on("frank", "secret", "put", "shop/mail", stdin=b"value")

    def details(self):
        key, rows = load_pem_private_key((self.w.home("alice") / ".config/enfilade/key.pem").read_bytes(), None), []
        for node in ("n1", "n2", "n3", "n4"):
            with logins.Line(self.w, node) as line:
                line.log_in(key)
                rows += line.get("SaltsGet", {"with_details": 3}, "Salts")["salts"]
        return [proto.unpack("EntryDetails", row["details"]) for row in rows if row["details"]]

    def refusals(self, who, name):
        rows = json.loads(self.w.on(who, "audit", "report", "--secret", name, "--json", code=None).out)
        return [row for row in rows if row.get("outcome") == "refused"]

    def step_1_a_revoked_workload_that_opens_by_name_leaves_a_denial(self):
        self.w.on("web-1", "secret", "get", "shop/db")
        self.w.on("c1", "revoke", "web-1")
        self.w.settle()

        for name in ("shop/mail", "shop/db"):  # it has the envelope of only the second
            self.assertEqual(self.refusals("alice", name), [])
            self.assertEqual(self.w.on("web-1", "secret", "get", name, "--json", code=3).error, "revoked")
            for who in ("alice", "frank"):
                rows = until(lambda: self.refusals(who, name), 10, f"{who} sees the refusal of {name}")  # noqa: B023
                self.assertEqual({row["device"] for row in rows}, {"web-1"})
            self.assertRegex(self.w.on("alice", "audit", "report", "--secret", name).out, r"refused .*web-1.*revoked")

    def step_2_a_grant_has_the_address_and_the_quote(self):
        grants = [details for details in self.details() if details["evidence"]]
        self.assertTrue(grants)
        for details in grants:
            self.assertRegex(details["address"], r"^127\.[\d.]+$")
            self.assertRegex(details["evidence"][0]["text"], rf"^tpm2 pcr_digest=\w{{16}}\.\.\. pcr4={founded.extended(founded.BOOT[4])[:16]}")

    def step_3_its_denials_are_bounded(self):
        def logged():
            return sum(details["name"] == "shop/mail" and not details["action"] for details in self.details())

        before = logged()
        per_attempt = len(self.refusals("alice", "shop/mail"))
        self.assertEqual(before, per_attempt)
        for _ in range(130):
            self.w.on("web-1", "secret", "get", "shop/mail", code=3)
        self.assertGreater(logged(), before)
        self.assertLessEqual(logged(), 2 * 60 * per_attempt)  # each node's limit for one address, in the two minutes that this may touch


if __name__ == "__main__":
    unittest.main()
