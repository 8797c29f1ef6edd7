#!/usr/bin/python3
# dates_test: only the status expires unless somebody chose a date, and the dates that release 0.6 gave can be survived and removed.
"""The cases of a class share one network, and run in the order of their names."""
import datetime
import json
import re
import unittest

import yaml
from cryptography import x509

import founded
import testnet
from enfilade_ref import wire
from finding_names import findings_named
from many_applications import next_version, text_of
from world import until

DAY = 86400
NODES = ("c1", "n1", "n2")
NETWORK = ("root", "roster", "inventory")
VALUE = "open sesame"
RENEW = "`enfilade plan --renew`"


class Case(unittest.TestCase):
    @classmethod
    def found(cls, kind):
        cls.w = cls.enterClassContext(kind("dates", nodes=2, tpm=False, fake_clock=True))
        cls.w.on("frank", "secret", "put", "shop/db", stdin=VALUE.encode())

    def status(self):
        done = self.w.on("alice", "network", "status", "--json", code=None)
        return json.loads(done.out) | {"code": done.code}

    def findings(self, name):
        return "\n".join(finding["text"] for finding in findings_named(self.status(), name))

    def newest_text(self, kind):
        self.w.on("alice", "change", "list")  # fills her cache
        texts = [text_of(path.read_text()) for path in self.w.home("alice").rglob("*.note")]
        return max((text for text in texts if text.startswith(f"enfilade: {kind}/")), key=lambda text: yaml.safe_load(text)["version"])

    def newest(self, kind):
        return yaml.safe_load(self.newest_text(kind))

    def days(self, kind):
        """Returns the lifetime of the newest document, or None if it has no end."""
        document = self.newest(kind)
        return None if document["expires"].year == 9999 else (document["expires"] - document["issued"]).days

    def expiry_year(self, name):
        rows = json.loads(self.w.on("frank", "secret", "list", "--json").out)["secrets"]
        return int(next(row for row in rows if row["name"] == name)["expires"][:4])

    def plan(self, *options):
        change = json.loads(self.w.on("alice", "plan", *options, "--json").out)
        self.w.planned = change["id"]
        return change

    def pending(self):
        return [change["id"] for change in json.loads(self.w.on("alice", "change", "list", "--json").out)["changes"]]

    def sign(self, *holders):
        self.w.sign(*holders)
        until(lambda: self.w.planned not in self.pending(), 30, "the change is applied")

    def jump(self, days):
        """Returns when the nodes have new TLS certificates, and the signer has renewed the status."""
        before = self.newest("status")["version"]
        self.w.jump(days * DAY)
        until(lambda: self.w.on("alice", "change", "list", code=None).code == 0, 30, "the nodes answer")
        until(lambda: self.newest("status")["version"] > before, 30, "the status is renewed")

    def assert_opens(self, name="shop/db"):
        until(lambda: self.w.on("web-1", "secret", "get", name, code=None).out == VALUE, 30, f"{name} opens")


class Chosen(Case):
    """A new network. It has device CAs, which must not limit the root."""

    @classmethod
    def setUpClass(cls):
        cls.found(founded.Certified)

    def test_1_documents_have_no_end(self):
        self.assertEqual([self.days(kind) for kind in (*NETWORK, "policy", "status")], [None] * 4 + [3])
        self.assertRegex(self.w.on("alice", "network", "status", "--full").out, r"Expiries:\n.* status \d+, in 3 days\n(?!  \d)")

    def test_1_identities_have_no_end(self):
        for node in NODES:
            self.assertEqual(x509.load_pem_x509_certificate(next(self.w.etc(node).rglob("identity.pem")).read_bytes()).not_valid_after.year, 9999)

    def test_1_versions_have_no_end(self):
        self.w.on("frank", "secret", "import", "shop/", stdin=b"imported=1\n")
        self.assertEqual([self.expiry_year(name) for name in ("shop/db", "shop/imported")], [9999] * 2)

    def test_2_a_policy_with_a_time_zone_lasts_as_long_as_its_offsets(self):
        path = self.w.home("c1") / "policies/frank.yaml"
        self.addCleanup(path.write_text, path.read_text())
        policy = yaml.safe_load(path.read_text())
        hours = {"time": {"days": ["mon"], "from": "08:00", "to": "18:00", "zone": "Europe/Berlin"}}
        policy["stages"][0]["factors"] = {"all": [policy["stages"][0]["factors"], hours]}
        path.write_text(yaml.safe_dump(policy, sort_keys=False))
        year = (datetime.date.today() + datetime.timedelta(days=50 * 365)).year
        self.assertIn(f"policy frank, which expires on {year}", self.w.plan("c1", "--dry-run").out)

    def test_3_a_lifetime_is_chosen_and_kept(self):
        w = self.w
        for wrong in (("--renew", "--expires", "12m"), ("--renew", "--expires", "soon"), ("--expires", "90d")):
            self.assertIn("--expires", w.on("alice", "plan", *wrong, code=2).err)
        self.assertEqual(self.plan("--renew", "--expires", "425d")["weaker"], [])
        self.sign("alice", "bob", "frank")
        w.on("frank", "secret", "put", "shop/chosen", "--expires", "3650d", stdin=VALUE.encode())
        w.on("frank", "renew")
        self.assertLess(self.expiry_year("shop/chosen"), 9999, "a chosen date is no old default")
        self.assertEqual(self.findings("*-date-unchosen"), "")

        w.enroll("web-2", tpm=False)
        draft = w.home("c1") / "policies/frank.yaml"
        draft.write_text(draft.read_text().replace("[web-1]", "[web-1, web-2]"))
        w.change("alice", "bob", "frank")
        self.assertEqual([(self.newest(kind)["version"] > 2, self.days(kind)) for kind in (*NETWORK, "policy")], [(True, 425)] * 4)
        self.assertEqual(self.plan("--renew", "--dry-run")["weaker"], [])

    def test_4_a_longer_lifetime_is_weaker(self):
        for span, words in (("500d", "is valid for 500 days instead of 425"), ("never", "no longer expires after 425 days")):
            weaker = self.plan("--renew", "--expires", span, "--dry-run")["weaker"]
            self.assertEqual(weaker[:3], [f"The {kind} {words}." for kind in NETWORK])
            self.assertIn("The policy of shop/", weaker[3])

    def test_5_the_signer_proposes_the_renewal_of_a_chosen_lifetime(self):
        self.jump(366)
        self.w.planned, = until(self.pending, 30, "the signer proposes it")
        self.sign("alice", "bob", "frank")
        self.assertEqual([self.days(kind) for kind in (*NETWORK, "policy")], [425] * 4)

    def test_6_removing_a_node_or_a_status_key_says_to_destroy_it(self):
        w = self.w
        w.join("c2", "--status-key")
        w.change("alice", "bob")
        w.describe("nodes", "c2")
        w.describe("holders", "c2")
        changes = " ".join(json.loads(w.plan("c1", "--dry-run", "--allow-removals").out)["changes"])
        self.assertRegex(changes, r"status role loses .*destroy that key.* Once no secret needs c2, destroy its keys")


class Old(Case):
    """The documents have the lifetimes that release 0.6 has stored, and nobody signs anything until it is too late."""

    @classmethod
    def setUpClass(cls):
        cls.found(founded.Administered)
        case = cls()
        for kind, days, *owner in (("root", 425), ("roster", 425), ("inventory", 425), ("policy", 3650, "frank")):
            case.publish_dated(next_version(case.newest_text(kind)), days, "alice", "bob", *owner)
        cls.w.on("c1", "document", "status")
        case.put_dated()

    def publish_dated(self, text, days, *people):
        w, file = self.w, self.w.dir / "dated.note"
        issued = datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(seconds=w.ahead_s + 1)
        for key, time in (("issued", issued), ("expires", issued + datetime.timedelta(days=days))):
            text = re.sub(rf"(?m)^{key}: .*", f"{key}: {time:%FT%TZ}", text)

        signers = [testnet.signer(w.home(who) / ".config/enfilade/key.pem", f"{w.domain}/{who}") for who in people]
        file.write_text(text + "\n" + "".join(sign(text).partition("\n\n")[2] for sign in signers))
        w.on(people[0], "network", "publish", file, "--allow-outage")

    def put_dated(self):
        stored = json.loads(self.w.on("frank", "secret", "put", "shop/db", "--json", stdin=VALUE.encode()).out)

        def held():
            with wire.Control(self.w.state("c1") / "control") as line:
                notes = line.ask("GetDocuments", {"wants": [{"type": "envelope", "name": stored["envelope"]}]}, "Documents")["notes"]
            return [text_of(one["text"].decode()) for one in notes if f"\ngeneration: {stored['version']}\n" in one["text"].decode()]
        self.publish_dated(until(held, 10, "c1 has the version")[0], 3650, "frank")

    def test_1_the_signer_proposes_at_once_and_needs_no_owner(self):
        change, = until(self.pending, 30, "the signer proposes it")
        shown = self.w.on("alice", "change", "show", change).out
        self.assertEqual(re.findall(r"of (?:the|policy) (\w+), which does not expire", " ".join(shown.split())), list(NETWORK))

    def test_1_status_lists_the_dates(self):
        found = self.findings("*-date-unchosen")
        self.assertRegex(found, f"the root, the roster, the inventory, policy frank .*{RENEW}")
        self.assertRegex(found, "secret shop/db .*`enfilade renew --keep-dates`")

    def test_2_a_workload_is_told_the_command_that_renews(self):
        self.jump(424)
        self.assert_opens()
        self.assertRegex(self.w.on("web-1", "secret", "get", "shop/db").err, f"roster document.*{RENEW}")
        self.assertRegex(self.w.log("n1"), f"roster document.*{RENEW}")

    def test_3_invite_and_connect_work_while_the_documents_are_expired(self):
        self.jump(2)
        invitation = self.w.on("alice", "invite").out.strip()
        self.w.on("dave", "connect", invitation, "--name", "dave")
        self.assertIn("role", json.loads(self.w.on("bob", "connect", invitation, "--json").out)["rights"])

    def test_4_each_message_names_the_cure(self):
        for who, *words in (("web-1", "secret", "get", "shop/db"), ("frank", "secret", "put", "shop/new"), ("frank", "renew"),
                            ("alice", "network", "status"), ("n1", "network", "status", "--local"), ("c1", "plan", "network.yaml", "--check")):
            with self.subTest(words):
                done = self.w.on(who, *words, stdin=b"value", code=None)
                self.assertNotEqual(done.code, 0)
                self.assertIn(RENEW, done.out + done.err)

    def test_5_two_administrators_cure_it(self):
        self.plan("--renew", "--skip-policies")
        self.sign("alice", "bob")
        self.assert_opens()
        self.assertEqual([self.days(kind) for kind in (*NETWORK, "policy")], [None] * 3 + [3650])

    def test_6_the_signer_then_proposes_the_policy(self):
        self.w.planned, = until(self.pending, 30, "the signer proposes it")
        self.sign("alice", "bob", "frank")
        self.assertIsNone(self.days("policy"))

    def test_7_the_nodes_serve_after_ten_years(self):
        self.put_dated()  # his `renew` has removed the date of the first version
        self.jump(3651)
        self.w.node("n1", "stop")  # so that its peers must accept new connections
        self.w.node("n1", "start")
        until(lambda: len(re.findall(r"serving +current +1/1", self.w.on("alice", "network", "status", code=None).out)) == 2, 30, "the nodes connect")
        self.w.on("frank", "secret", "put", "shop/new", stdin=VALUE.encode())
        self.assert_opens("shop/new")

    def test_8_a_version_that_expires_by_the_old_default_is_an_outage(self):
        status = self.status()
        self.assertEqual((status["state"], status["code"]), ("outage", 4), status["findings"])
        self.assertIn("must run `enfilade renew --keep-dates`; 1 secret cannot be opened", self.findings("secret-closed"))

    def test_9_its_owner_cures_it(self):
        self.w.on("frank", "secret", "put", "shop/temporary", "--expires", "2d", stdin=VALUE.encode())
        self.jump(4)
        self.w.on("frank", "renew", "--keep-dates")
        self.assert_opens()
        self.assertEqual(self.w.on("web-1", "secret", "get", "shop/temporary", code=None).out, "", "a chosen date stays")
        self.assertEqual((self.expiry_year("shop/db"), self.status()["code"]), (9999, 0))


if __name__ == "__main__":
    unittest.main(verbosity=2)
