#!/usr/bin/python3
# outage_test: no command publishes a document that locks a secret or breaks a quorum, unless it is told to.
import base64
import re
import shutil
import unittest

import rosters
import separate_keys as keys
import testnet
import wording
import world
from separate_keys import HSM, next_version_text


class Case(unittest.TestCase):
    keeps_keys = False

    def setUp(self):
        self.w = keys.network("outage", self.keeps_keys)
        self.addCleanup(self.w.close)
        self.policy = self.w.served / "policy-plain.note"

    def refused(self, words, *patterns, code=2):
        before = keys.notes(self.w)
        done = self.w.run(*words, code=None)
        self.assertEqual(done.code, code, done)
        for pattern in patterns:
            self.assertRegex(done.err, pattern)
        self.assertEqual(keys.notes(self.w), before)

    def roster_without_final_stage(self):
        """Neither n3 nor n4 can open its share any more."""
        text = next_version_text(self.w.served / "roster.note")
        seals = re.findall(r"seal: (\S+)", text)
        text = text.replace(seals[2], "@").replace(seals[3], seals[2]).replace("@", seals[3])
        return keys.signed(self.w, "next-roster", text, "roster")


class Policies(Case):
    def test_a_version_waits_for_its_owner(self):
        w = self.w
        w.localnet("start")
        draft = keys.signed(w, "draft", next_version_text(self.policy), "policy", "owner-web")
        shutil.copy(draft, self.policy)
        w.jump(testnet.DAY // 2)
        before = keys.notes(w)["status.note"]
        done = keys.renew(w)
        self.assertEqual((done.code, keys.named(w, "policy")), (0, 1), done)
        self.assertNotEqual(keys.notes(w)["status.note"], before)
        self.assertRegex(done.err, rf"(?s){wording.HELD_BACK}: policy plain, version 2.*secret unlock .* year.example/owner/dba")
        self.assertIn(wording.NOTHING_DUE, keys.renew(w).err)
        keys.sign_status(w, "--revoke-device", "lost")
        keys.spread(w)
        keys.opens(w)
        self.assertIn("revoked", w.enfilade("open", "unlock", config="lost").err)
        w.sign(draft, "owner-dba")
        shutil.copy(draft, self.policy)
        self.assertEqual((keys.renew(w).code, keys.named(w, "policy")), (0, 2))
        self.assertEqual([path.name for path in w.served.glob("policy-*")], [self.policy.name])
        keys.spread(w)
        keys.opens(w)

    def test_a_late_signature_reaches_every_node_and_stays(self):
        w = self.w
        w.localnet("start")
        draft = keys.signed(w, "draft", next_version_text(self.policy), "policy", "owner-web")
        shutil.copy(draft, self.policy)
        keys.sign_status(w, "--allow-outage")
        keys.spread(w)
        self.assertIn(wording.OWNER_DID_NOT_SIGN, w.enfilade("open", "unlock").err)
        w.sign(draft, "owner-dba")
        shutil.copy(draft, self.policy)

        def opens():
            w.jump(90)
            return w.enfilade("open", "unlock").code == 0
        world.until(opens, 10, "the signature arrives")
        keys.wait_until(w, lambda row: row["counters"]["closed_secrets"] == 0, "no node has a closed secret")
        w.localnet("stop")
        w.localnet("start", *HSM)
        keys.opens(w)

    def test_a_signer_without_envelopes_or_the_previous_version(self):
        copy = self.w.dir / "copy"
        shutil.copytree(self.w.served, copy, ignore=shutil.ignore_patterns(".*", "envelope-*"))
        shutil.copy(keys.signed(self.w, "draft", next_version_text(self.policy), "policy", "owner-web"), copy / self.policy.name)
        self.assertIn("owner year.example/owner/dba has not signed", keys.sign_status(self.w, documents=copy).err)
        self.assertEqual(keys.named(self.w, "policy", copy), 1)

    def test_other_ways_to_close_a_secret_even_during_a_halt(self):
        keys.sign_status(self.w, "--halt-network")
        dba = re.search(r'"year.example/owner/dba[^"]*", ', self.policy.read_text())[0]
        texts = {"not an owner": next_version_text(self.policy, (dba, "")),
                 "does not list operation": next_version_text(self.policy, ("[unlock]", "[other]")),
                 "below no caller's name": next_version_text(self.policy, ("{device: enrolled}", "{own_secrets: {prefix: shop/}}")),
                 f"{wording.REQUIRES_AT_LEAST} 2": next_version_text(self.policy, ("final, need: 1", "final, need: 2"))}
        for why, text in texts.items():
            shutil.copy(keys.signed(self.w, "draft", text, "policy", "owner-web", "owner-dba"), self.policy)
            self.assertRegex(keys.sign_status(self.w).err, f"owner/dba would close: .*{why}")
            self.assertEqual(keys.named(self.w, "policy"), 1)

    def test_the_timer_reports_and_then_replaces_a_version_that_expires(self):
        w = self.w
        w.jump(89 * testnet.DAY)
        draft = w.dir / "draft"
        w.run("document", "renew", self.policy, *w.key_options("policy")[:2], "--out", draft)
        shutil.copy(draft, self.policy)
        done = keys.renew(w)
        self.assertRegex(done.err, "policy plain, version 1, expires at .* its next version is not active")
        self.assertEqual((done.code, keys.named(w, "policy")), (4, 1))
        w.jump(2 * testnet.DAY)
        keys.renew(w)
        self.assertEqual(keys.named(w, "policy"), 2)


class Statuses(Case):
    def status(self):
        return (self.w.served / "status.note").read_text()

    def is_not_stopped(self, words):
        """Neither a revocation nor the timer waits for what lies in the folder."""
        w = self.w
        self.assertIn(words, keys.sign_status(w, "--revoke-device", "lost", "--withdraw-older", code=2).err)  # nothing is older
        self.assertIn("id: lost", self.status())
        before = self.status()
        w.jump(testnet.DAY // 2)
        done = keys.renew(w)
        self.assertEqual(done.code, 0, done)
        self.assertIn(words, done.err)
        self.assertNotEqual(self.status(), before)

    def test_an_owners_bad_envelopes_stop_no_revocation_or_renewal(self):
        envelope = next(self.w.served.glob("envelope-*"))
        text = envelope.read_text().partition("\n\n")[0] + "\n"
        (self.w.served / "cut-off.note").write_text(text[:300])
        shutil.copy(keys.signed(self.w, "twin", text + "# another text\n", "owner-dba"), self.w.served / "twin.note")
        self.is_not_stopped("cut-off.note")

    def test_the_network_is_halted_while_its_roster_is_expired(self):
        self.w.jump(31 * testnet.DAY)
        keys.sign_status(self.w, "--halt-network")
        self.assertIn("network: halted", self.status())

    def test_a_key_of_another_role_does_not_overwrite_the_status(self):
        self.refused(("document", "status", "--config", keys.signer_config(self.w), *self.w.key_options("roster"), "--revoke-device", "lost",
                      "--out", self.w.served / "status.note"), wording.NOT_A_STATUS_KEY)

    def test_a_new_status_key_keeps_what_was_revoked_after_a_step(self):
        w = self.w
        roots = [word for holder in ("root-a", "root-b") for word in ("--root-key", w.key_options(holder)[1])]
        keys.sign_status(w, "--halt-network")
        keys.sign_status(w, "--lift-halts", *roots)
        keys.sign_status(w, "--revoke-device", "lost")
        self.assertIn("status-step.note", keys.notes(w))
        old, new = (w.run("document", "vkey", *w.key_options(holder)).out.strip() for holder in ("status", "owner-web"))
        shutil.copy(keys.signed(w, "root", next_version_text(w.served / "root.note", (old, new)), "root-a", "root-b"), w.served / "root-2.note")
        w.run("document", "status", "--config", keys.signer_config(w), *w.key_options("owner-web"), *roots, "--out", w.served / "status.note")
        self.assertIn("id: lost", self.status())

    def test_secrets_keep_opening_while_the_status_key_changes(self):
        """The new status begins at version 1, and the workload brings it to the nodes with the root."""
        w, desk = self.w, self.w.dir / "signer"
        w.localnet("start")
        keys.sign_status(w)
        keys.spread(w)
        keys.opens(w)
        shutil.copytree(w.served, desk)
        roots = [word for holder in ("root-a", "root-b") for word in ("--root-key", w.key_options(holder)[1])]
        old, new = (w.run("document", "vkey", *w.key_options(holder)).out.strip() for holder in ("status", "owner-web"))
        shutil.copy(keys.signed(w, "root", next_version_text(desk / "root.note", (old, new)), "root-a", "root-b"), desk / "root-2.note")
        w.run("document", "status", "--config", keys.signer_config(w, desk), *w.key_options("owner-web"), *roots, "--out", desk / "status.note")
        w.localnet("stop", "c1")
        for name in ("root-2.note", "status.note"):
            shutil.copy(desk / name, w.net / "client/documents" / name)
        keys.opens(w)
        self.assertTrue(any(d["type"] == "root" and d["version"] == 2 for row in keys.rows(w) for d in row["documents"]))


class RostersAndRoots(Case):
    keeps_keys = True

    def next_root(self, role):
        """A root that gives this role to the key of the owner web."""
        web = self.w.run("document", "vkey", *self.w.key_options("owner-web")).out.strip()
        old = self.w.run("document", "vkey", *self.w.key_options(role)).out.strip()
        return keys.signed(self.w, "root-2.note", next_version_text(self.w.served / "root.note", (old, web)), "root-a", "root-b")

    def test_a_revocation_goes_out_beside_a_harmful_roster_and_a_good_policy(self):
        w = self.w
        shutil.copy(self.roster_without_final_stage(), w.served / "roster.note")
        shutil.copy(keys.signed(w, "draft", next_version_text(self.policy), "policy", "owner-web", "owner-dba"), self.policy)
        self.assertRegex(keys.sign_status(w, "--revoke-device", "lost").err, rf"(?s){wording.HELD_BACK}: roster.*secret unlock.*seal key")
        self.assertEqual((keys.named(w, "roster"), keys.named(w, "policy")), (1, 2))
        self.assertIn("id: lost", (w.served / "status.note").read_text())
        host = w.net / "nodes/n1"
        before = (host / "documents/roster.note").read_bytes()
        self.refused(("node", "start", "--dir", host, "--documents", w.served), "roster was not imported.*secret unlock")
        self.assertEqual((host / "documents/roster.note").read_bytes(), before)
        self.assertIn("id: lost", (host / "documents/status.note").read_text())
        w.run("document", "renew", "--network", w.net)
        self.assertEqual(keys.named(w, "roster"), 1)

    def test_a_roster_that_breaks_the_quorum_is_refused(self):
        w = self.w
        w.localnet("start")
        entry = rosters.entry(w, rosters.join(w, "n5"))
        w.localnet("kill", "n4")
        roster = next_version_text(w.served / "roster.note")
        smaller = keys.signed(w, "smaller", rosters.without(roster, "n2"), "roster")
        self.refused(("network", "publish", w.net, smaller), "the log of n1 would need 2 mirrors and have 1")
        larger = keys.signed(w, "larger", rosters.with_entry(roster, "n5", entry), "roster")
        self.refused(("network", "publish", w.net, larger), r"secret unlock \(envelope \w{32}\) of owner year.example/owner/dba",
                     "the log of n1 would need 3 mirrors and have 2; not serving: n4 n5", "--allow-outage")

        shutil.copy(larger, w.served / "roster.note")
        self.assertIn(f"{wording.HELD_BACK}: roster, version 2", keys.sign_status(w).err)
        keys.sign_status(w, "--allow-outage")
        self.assertEqual(keys.named(w, "roster"), 2)

    def test_network_publish(self):
        w, roster, status = self.w, self.roster_without_final_stage(), self.w.dir / "next-status"
        self.refused(("network", "publish", w.net, roster), "secret unlock .* year.example/owner/dba", "--allow-outage")
        w.run("document", "status", "--config", keys.signer_config(w), *w.key_options("status"), "--out", status, "--revoke-device", "lost")
        self.assertIn("the status was published", w.run("network", "publish", w.net, roster, status, code=None).err)
        self.assertEqual(keys.notes(w)["status.note"], status.read_bytes())
        self.assertNotEqual(keys.notes(w)["roster.note"], roster.read_bytes())
        w.run("network", "publish", "--allow-outage", w.net, roster)
        self.assertEqual(keys.notes(w)["roster.note"], roster.read_bytes())

    def test_an_older_generation_counts_until_it_is_withdrawn(self):
        w = self.w
        w.seal(generation=2, to=("gate:1:n1", "final:1:n2"), out=w.served / "envelope-second.note")
        roster = self.roster_without_final_stage()
        self.refused(("network", "publish", w.net, roster), "version 1 of secret unlock .* would close", wording.ONLY_LOCAL_SECRETS)
        w.run("document", "status", "--network", w.net, "--withdraw-older")
        self.assertRegex(w.run("network", "publish", w.net, roster).err, r"could no longer be restored:\n.*version 1 of secret unlock")

    def test_nodes_that_start_later_have_the_policy_in_force(self):
        w = self.w
        done = w.run("network", "publish", w.net, keys.signed(w, "draft", next_version_text(self.policy), "policy"))
        self.assertIn("owner/dba has not signed", done.err)
        w.run("document", "status", "--network", w.net)
        w.localnet("start")
        keys.opens(w)

    def test_a_root_needs_the_successors_of_what_it_ends(self):
        w, carried = self.w, self.w.dir / "carried"
        shutil.copytree(w.served, carried)
        start = "node", "start", "--dir", w.net / "nodes/n1", "--documents", carried
        shutil.copy(self.next_root("roster"), carried)
        self.refused(start, f"the roster {wording.BECOMES_INVALID}", code=3)
        self.assertIn(f"{wording.HELD_BACK}: the new root", keys.sign_status(w, "--revoke-device", "lost", documents=carried).err)
        self.assertEqual((keys.named(w, "root", carried), keys.named(w, "roster", carried)), (1, 1))
        self.refused(start, "the new root was not imported", code=3)
        self.assertIn("id: lost", (w.net / "nodes/n1/documents/status.note").read_text())
        shutil.copy(self.next_root("status"), carried)
        self.refused(start, f"the status {wording.BECOMES_INVALID}", "--allow-outage", code=3)
        self.assertFalse(list((w.net / "nodes/n1/documents").glob("root-*")))
        w.run("document", "status", "--config", keys.signer_config(w, carried), *w.key_options("owner-web"), "--out", carried / "status.note")
        w.run(*start)
        self.assertTrue(list((w.net / "nodes/n1/documents").glob("root-*")))

    def test_what_cannot_work_is_not_signed(self):
        w, draft = self.w, self.w.dir / "draft"
        root = next_version_text(w.served / "root.note")
        ca = re.search(r"MII[\w+/=]+", root)[0]
        for bits, days, why in ((512, 3650, "weak"), (2048, 1, "before this document does")):
            made = world.execute(["openssl", "req", "-x509", "-newkey", f"rsa:{bits}", "-nodes", "-keyout", w.dir / "ca.key",
                                  "-subj", "/CN=ca", "-days", days, "-outform", "DER", "-out", w.dir / "ca.der"])
            self.assertEqual(made.code, 0, made)
            draft.write_text(root.replace(ca, base64.b64encode((w.dir / "ca.der").read_bytes()).decode()))
            self.refused(("document", "sign", *w.key_options("root-a"), draft, draft), rf"device_cas\[0\].*{why}")
        draft.write_text(next_version_text(w.served / "roster.note", (".12:7600", ".12.5:7600")))
        self.refused(("document", "sign", *w.key_options("roster"), draft, draft), "n2.*addresses")
        self.refused(("document", "renew", w.served / "root.note", *w.key_options("root-a")[:2], *w.key_options("root-b")[:2],
                      "--expires", "9000d"), "before this document does")


if __name__ == "__main__":
    unittest.main()
