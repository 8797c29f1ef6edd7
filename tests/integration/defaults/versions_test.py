#!/usr/bin/python3
# versions_test: a version that was closed stays closed, and a new one gets no rules that nobody has meant.
import json
import re
import time
import unittest

import staging
import testnet
from teams import Teamed
from world import until


class Versions(unittest.TestCase):
    """The policy `frank` is that of shop/, and admits web-1. `staging` admits stage-1, and `vacant` no enrolled workload."""

    @classmethod
    def setUpClass(cls):
        cls.w = Teamed("versions", tpm=False)
        cls.addClassCleanup(cls.w.close)
        vacant = [{"name": "gate", "need": 1, "audit": "confirmed", "factors": {"device_name": {"patterns": ["later-*"]}}}]
        tiers = [{"name": name, "stages": [{"name": stage, "need": 1, "audit": "confirmed", "factors": {"device": "enrolled"}} for stage in stages]}
                 for name, stages in (("routine", ["gate"]), ("guarded", ["gate", "vault"]))]
        staging.add_policies(cls.w, vacant={"stages": vacant, "apart": None}, tiers={"stages": None, "apart": None, "templates": tiers})

    def opens(self, workload, name, *options):
        """Returns the value, or None."""
        done = self.w.on(workload, "secret", "get", name, *options, code=None)
        return done.out if done.code == 0 else None

    def history(self, name):
        return json.loads(self.w.on("frank", "secret", "history", name, "--json").out)

    def move(self, *arguments):
        """Puts a value, and keeps the earlier versions if the command asks."""
        if self.w.put(*arguments, code=None).code != 0:
            self.w.put(*arguments, "--earlier", "keep")

    def test_other_rules_leave_no_earlier_version_open_unasked(self):
        w, name = self.w, "shop/password"
        w.put("frank", name, "same", "--policy", "frank")
        refused = w.put("frank", name, "same", "--policy", "staging", code=None)
        self.assertFalse(refused.code == 0 and self.opens("web-1", name, "--version", 1), "the put has succeeded, and web-1 still reads the value")
        self.assertEqual((self.opens("web-1", name), self.opens("stage-1", name)), ("same", None))

        w.put("frank", name, "same", "--policy", "staging", "--allow-outage", *re.search(r"--earlier withdraw", refused.err)[0].split())
        self.assertEqual((self.opens("web-1", name, "--version", 1), self.opens("stage-1", name)), (None, "same"))

    def test_earlier_versions_can_be_kept_and_a_repeated_command_withdraws_them(self):
        w, name = self.w, "shop/data-key"
        w.put("frank", name, "old", "--policy", "frank")
        w.put("frank", name, "new", "--policy", "staging", "--earlier", "keep", "--allow-outage")  # which is what an interrupted withdrawal leaves
        w.put("frank", name, "newer")
        self.assertEqual((self.opens("web-1", name, "--version", 1), self.opens("stage-1", name)), ("old", "newer"))

        w.put("frank", name, "new", "--policy", "staging", "--earlier", "withdraw")
        self.assertEqual((self.opens("web-1", name, "--version", 1), self.opens("stage-1", name)), (None, "new"))

    def test_nothing_changes_if_no_workload_could_open_the_new_version(self):
        w, name = self.w, "shop/needed"
        w.put("frank", name, "old", "--policy", "frank")
        w.put("frank", name, "new", "--policy", "vacant", code=None)
        self.assertEqual(self.opens("web-1", name), "old")
        for choice in ("withdraw", "keep"):
            w.put("frank", name, "new", "--policy", "vacant", "--earlier", choice, code=3)
            self.assertEqual(self.opens("web-1", name), "old")

    def test_a_writer_chooses_too_and_cannot_withdraw(self):
        w, name = self.w, "shop/written"
        w.put("frank", name, "old", "--policy", "tiers")
        w.put("ci", name, "new", "--weakest", "guarded", code=2)
        w.put("ci", name, "new", "--weakest", "guarded", "--earlier", "withdraw", code=3)
        self.assertEqual(self.opens("web-1", name), "old")

        w.put("ci", name, "new", "--weakest", "guarded", "--earlier", "keep")
        self.assertEqual((self.opens("web-1", name), self.opens("web-1", name, "--version", 1)), ("new", "old"))

    def test_an_import_with_other_rules(self):
        w, command = self.w, ("frank", "secret", "import", "shop/app", "--replace", "--policy", "staging")
        w.put("frank", "shop/app/b", "old", "--policy", "frank")
        w.on(*command, stdin=b"A=1\nB=2\n", code=None)
        self.assertEqual((self.opens("stage-1", "shop/app/a"), self.opens("web-1", "shop/app/b")), (None, "old"))

        w.on(*command, "--earlier", "withdraw", "--allow-outage", stdin=b"A=1\nB=2\n")
        self.assertEqual((self.opens("stage-1", "shop/app/a"), self.opens("stage-1", "shop/app/b")), ("1", "2"))
        self.assertIsNone(self.opens("web-1", "shop/app/b", "--version", 1))

    def test_a_seal_with_other_rules(self):
        w, name = self.w, "shop/sealed"
        stored = json.loads(w.put("frank", name, "old", "--policy", "frank", "--json").out)
        command = ["frank", "seal", "--id", stored["envelope"], "--generation", 9, "--operation", "open", "--policy", "staging", "--in", "-"]
        command += [f"--stage={stage['name']}:{stage['need']}:{','.join(stage['members'])}" for stage in stored["stages"]]
        w.on(*command, stdin=b"new", code=None)
        self.assertEqual(self.opens("web-1", name), "old")

        w.on(*command, "--earlier", "withdraw", "--allow-outage", stdin=b"new")
        self.assertEqual((self.opens("web-1", name, "--version", 1), self.opens("stage-1", name)), (None, "new"))

    def seal_command(self, stored, *target):
        stages = [f"--stage={stage['name']}:{stage['need']}:{','.join(stage['members'])}" for stage in stored["stages"]]
        return ["seal", *target, "--operation", "open", "--policy", stored["policy"], "--in", "-", *stages]

    def outlasting(self, name):
        """Returns the versions that open now, and for longer than the current one."""
        rows = self.history(name)["versions"]
        end = next(row["expires"] for row in rows if row["state"] == "current")
        return [row["version"] for row in rows if row["expires"] > end and self.opens("web-1", name, "--version", row["version"])]

    def test_no_earlier_version_outlasts_an_end_date_unasked(self):
        w, name = self.w, "shop/ending"
        w.put("frank", name, "same", "--policy", "frank")
        for span in ("30d", "1d"):
            refused = w.put("frank", name, "same", "--expires", span, code=None)
            self.assertEqual((self.outlasting(name), refused.code), ([], 2))
            w.put("frank", name, "same", "--expires", span, *re.search(r"--earlier withdraw", refused.err)[0].split())
            self.assertEqual([row["state"] for row in self.history(name)["versions"]], ["current"])

        w.put("ci", name, "rotated", "--expires", "1d")
        w.put("ci", name, "rotated", "--expires", "1h", code=2)
        self.assertNotIn("expires", w.put("frank", name, "endless").out)

    def test_every_command_that_sets_an_end_date_asks(self):
        w = self.w
        key = next(w.home("frank").rglob("key.pem"))

        def note_of(stored):
            w.on("frank", "recover", "export", stored["envelope"], code=None)
            return next((w.home("frank") / stored["envelope"]).glob(f"{stored['envelope']}-*.note"))

        def sealed_offline(stored):
            w.on("frank", *self.seal_command(stored, "--replaces", note_of(stored)), "--offline", "--out", "dated.note", stdin=b"new")
            return "frank", "network", "publish", "dated.note"

        def resealed(stored):
            return "web-1", "reseal", "--owner-key", key, "--out", "resealed", "--all", "--publish", "--expires", "1d", note_of(stored)

        def renewed(stored):
            w.put("frank", stored["name"], "second")
            return "frank", "document", "renew", f"envelope-{stored['envelope']}", "--expires", "1d"

        for way, command_for in {"import": lambda _: ("frank", "secret", "import", "shop/by", "--replace", "--expires", "1d"),
                                 "seal": lambda stored: ("frank", *self.seal_command(stored, "--replaces", note_of(stored))),
                                 "publish": sealed_offline, "reseal": resealed, "renew": renewed}.items():
            with self.subTest(way):
                name = f"shop/by/{way}"
                command = command_for(json.loads(w.put("frank", name, "first", "--policy", "frank", "--json").out))
                refused = w.on(*command, stdin=b"IMPORT=new", code=None)
                self.assertEqual((self.outlasting(name), refused.code), ([], 2), refused.err)

                self.assertIn("--earlier keep", refused.err + refused.out)
                w.on(*command, "--earlier", "keep", stdin=b"IMPORT=new")
                self.assertEqual(self.outlasting(name), [1])

    def weaker(self, name):
        shown = json.loads(self.w.on("frank", "secret", "show", name, "--json").out)
        return [(row["versions"], row["differences"], row["workloads"]) for row in shown.get("weaker_versions", [])]

    def test_show_names_each_weaker_version_that_opens(self):
        w, name = self.w, "shop/shown"
        for value in ("first", "second"):
            w.put("frank", name, value, "--policy", "frank")
        self.assertEqual(self.weaker(name), [])

        self.move("frank", name, "third", "--policy", "staging", "--allow-outage")
        self.move("frank", name, "fourth", "--expires", "1d")
        self.assertEqual((self.opens("web-1", name), self.opens("web-1", name, "--version", 1)), (None, "first"))
        self.assertEqual(self.weaker(name), [([3], ["expires"], ["stage-1"]), ([2, 1], ["policy", "expires"], ["web-1"])])
        text = w.on("frank", "secret", "show", name).out
        self.assertRegex(text, r"Versions 2, 1 still open, with policy frank.*\n.*\n  web-1\n")

        w.on("frank", *re.search("`enfilade (secret withdraw .*?)`", text)[1].split())
        self.assertEqual((self.weaker(name), self.opens("web-1", name, "--version", 1)), ([], None))

    def test_show_names_a_later_version_but_no_stricter_one(self):
        w, name = self.w, "shop/stricter"
        w.put("frank", name, "first", "--policy", "tiers", "--weakest", "guarded")
        self.move("frank", name, "second", "--weakest", "routine")
        self.assertEqual(self.weaker(name), [])

        w.on("frank", "secret", "rollback", name, 1)
        self.assertEqual([row[:2] for row in self.weaker(name)], [([2], ["weakest"])])

    def test_if_absent_fails_for_a_secret_with_other_rules(self):
        self.w.put("frank", "shop/present", "old", "--policy", "frank")
        self.w.put("frank", "shop/present", "new", "--if-absent", "--policy", "staging", code=3)
        self.w.put("frank", "shop/present", "new", "--if-absent")
        self.assertEqual(self.opens("web-1", "shop/present"), "old")

    def test_a_put_after_rm_does_not_return_to_another_policy(self):
        w, name = self.w, "shop/removed"
        w.put("frank", name, "leaked", "--policy", "staging")
        w.on("frank", "secret", "rm", name, "--yes")
        w.put("frank", name, "new", code=None)
        self.assertIsNone(self.opens("stage-1", name))

        w.put("frank", name, "new", "--policy", "frank")
        w.on("frank", "secret", "rm", name, "--yes")
        w.put("frank", name, "newer")
        self.assertEqual((self.opens("web-1", name), self.opens("stage-1", name)), ("newer", None))

    def test_a_put_after_a_rollback_does_not_return_to_another_policy(self):
        w, name = self.w, "shop/rolled-back"
        w.put("frank", name, "first", "--policy", "staging")
        self.move("frank", name, "second", "--policy", "frank", "--allow-outage")
        w.on("frank", "secret", "rollback", name, 1, "--allow-outage")
        w.put("frank", name, "third", code=None)
        self.assertEqual(self.opens("stage-1", name), "first")

        w.put("frank", name, "third", "--policy", "staging")
        self.assertEqual(self.opens("stage-1", name), "third")

    def test_a_script_inherits_no_other_policy_from_another_owner(self):
        w, name = self.w, "shop/planted"
        w.put("frank", name, "junk", "--policy", "staging")
        w.put("heidi", name, "real", code=None)
        self.assertEqual(self.opens("stage-1", name), "junk")

    def test_renew_leaves_an_expired_version_closed(self):
        w = self.w
        for name in ("shop/wanted", "shop/ended"):
            w.put("frank", name, "value", "--policy", "frank", "--expires", "4s")
        until(lambda: self.history("shop/ended")["versions"][0]["state"] == "expired", 10, "both have expired")
        w.on("frank", "renew")
        self.assertEqual((self.opens("web-1", "shop/wanted"), self.opens("web-1", "shop/ended")), (None, None))

        advice = re.search(r"`enfilade ([^`]*renew[^`]*)`", w.on("web-1", "secret", "get", "shop/wanted", code=3).err)[1]
        w.on("frank", *advice.split(), "--expires", "1h")
        self.assertEqual((self.opens("web-1", "shop/wanted"), self.opens("web-1", "shop/ended")), ("value", None))

    def test_renew_names_what_it_extends(self):
        w, name, said = self.w, "shop/extended", []
        w.put("frank", name, "value", "--policy", "frank", "--expires", "16s")
        first = self.history(name)["versions"][0]["expires"]

        def is_extended():
            said.append(w.on("frank", "renew").err)
            return self.history(name)["versions"][0]["expires"] > first
        until(is_extended, 16, "it is due")
        self.assertEqual([name in text for text in said], [False] * (len(said) - 1) + [True])
        w.on("frank", "secret", "rm", name, "--yes")

    def test_put_and_history_show_the_end_date(self):
        said = self.w.put("frank", "shop/dated", "value", "--policy", "frank", "--expires", "90d").out
        date = self.history("shop/dated")["versions"][0]["expires"]
        self.assertIn(date, said)
        self.assertNotIn("expires", self.w.put("frank", "shop/endless", "value", "--policy", "frank").out)
        self.assertIn(date, self.w.on("frank", "secret", "history", "shop/dated").out)

    def test_z_an_adoption_with_other_rules(self):
        """It runs last, because Heidi leaves."""
        w, name, dated = self.w, "shop/adopted", "shop/adopted-date"
        w.put("frank", dated, "old", "--policy", "frank")
        w.put("frank", name, "old", "--policy", "frank")
        w.plan_removal("heidi")
        self.move("heidi", name, "new", "--policy", "staging", "--expires", "1h", "--allow-outage")
        end = self.history(name)["versions"][0]["expires"]
        self.move("heidi", dated, "new", "--expires", "1h", "--allow-outage")
        w.sign("alice", "bob", is_forced=True)
        w.settle()

        w.on("frank", "secret", "restore", name, "--adopt", 2, code=None)
        self.assertEqual(self.opens("web-1", name), "old")
        w.on("frank", "secret", "restore", name, "--adopt", 2, "--earlier", "withdraw", "--allow-outage")
        self.assertEqual((self.opens("web-1", name, "--version", 1), self.opens("stage-1", name)), (None, "new"))
        self.assertEqual(self.history(name)["versions"][0]["expires"], end)

        w.on("frank", "secret", "restore", dated, "--adopt", 2, code=None)
        self.assertEqual(self.outlasting(dated), [])
        w.on("frank", "secret", "restore", dated, "--adopt", 2, "--earlier", "keep")
        self.assertEqual(self.outlasting(dated), [1])


class Files(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = testnet.Network("version-files", mirrors=False)
        cls.addClassCleanup(cls.w.close)

    def test_seal_does_not_overwrite_another_secret(self):
        out = self.w.dir / "only-copy.note"
        self.w.seal(id_="ab" * 16, out=out)
        first = out.read_text()
        self.w.seal(id_="cd" * 16, out=out, code=None)
        self.assertEqual(out.read_text(), first)

        self.w.seal(id_="ab" * 16, generation=2, out=out)
        self.assertNotEqual(out.read_text(), first)

    def test_renew_leaves_an_expired_file_closed(self):
        files = [self.w.served / "envelope-brief.note", self.w.served / "envelopes/brief.note"]
        files[1].parent.mkdir(exist_ok=True)
        for digit, file in zip("12", files):
            self.w.seal("--expires", "1s", id_=digit * 32, out=file)
        before = [file.read_text() for file in files]
        until(lambda: time.strftime("expires: %FT%TZ", time.gmtime()) > re.search(r"expires: \S+", before[1])[0], 5, "they expire")
        self.w.run("renew", "--network", self.w.net)
        self.assertEqual([file.read_text() for file in files], before)


if __name__ == "__main__":
    unittest.main(verbosity=2)
