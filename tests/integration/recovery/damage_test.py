#!/usr/bin/python3
# damage_test: a damaged or missing backup is reported, and never brings back an older value unannounced.
"""The cases share one network. Each starts with a new data backup of c1, and the last one loses all hosts."""
import contextlib
import http.client
import json
import os
import pathlib
import re
import shutil
import subprocess
import tarfile
import tempfile
import time
import unittest

import backups
import wording
import world
from backups_test import DAY_S, LARGE, NODES, SIGNERS, Case
from finding_names import findings_named
from story import story
from world import until

INCOMPLETE = 5
METRICS_PORT = 7800
VALUES = {"shop/db": "new", "shop/large": LARGE, "shop/rolled": "first", "shop/other": "other"}
WAYS = ("missing", "truncated", "one bit", "older copy")
SEED = int(os.environ.get("ENFILADE_SEED", "1"))
HINTS = ("listed-at", "as-of", "root-hash")  # no value depends on these files


def ways_for(number):
    """The kinds of file take turns at the ways. ENFILADE_SEED chooses the first, and `--long` takes all for each."""
    return WAYS if world.IS_LONG else [WAYS[(SEED + number) % len(WAYS)]]


def damage(path, way, older):
    content = path.read_bytes()
    middle = len(content) // 2
    path.unlink()
    if way != "missing":
        flipped = content[:middle] + bytes([content[middle] ^ 1]) + content[middle + 1:]
        path.write_bytes({"truncated": content[:middle], "one bit": flipped, "older copy": older}[way])


@contextlib.contextmanager
def damaged(path, way, older=b""):
    content = path.read_bytes()
    damage(path, way, older)
    try:
        yield
    finally:
        path.write_bytes(content)


def snapshot(directory):
    return {path: (path.stat().st_mtime_ns, path.is_file() and path.read_bytes()) for path in directory.rglob("*")}


@story
class Damage(Case):
    @classmethod
    def setUpClass(cls):
        cls.build()
        case, w = cls(), cls.w
        cls.backup, cls.earlier = cls.shared / "c1", backups.storage(w, "earlier") / "c1"
        cls.first_status = case.status()
        for node in NODES:  # these have no secret
            backups.state_copied(w.dir / f"keys-{node}", w.etc(node))
            w.node(node, "backup", "--plaintext", w.dir / f"keys-{node}")
            w.node(node, "backup", "--check", w.dir / f"keys-{node}")
        cls.status_with_keys = case.status()

        case.add_large_documents()
        for name, value in (("db", "old"), ("large", LARGE[::-1]), ("rolled", "first"), ("rolled", "second"), ("removed", "removed")):
            case.put(f"shop/{name}", value, "--policy", "frank")
        w.on("frank", "secret", "rm", "shop/rolled", "--yes")
        w.on("frank", "secret", "restore", "shop/rolled")
        w.node("c1", "backup", "--data-only", cls.earlier.parent)

        w.jump(5)
        w.on("frank", "secret", "rollback", "shop/rolled", "1")
        w.on("frank", "secret", "rm", "shop/removed", "--yes")
        for name in ("shop/db", "shop/large", "shop/other"):
            case.put(name, VALUES[name], "--policy", "frank")
        w.on("c1", "document", "status", "--revoke-standing", "ab" * 32)
        until(lambda: case.save_data("c1")["envelopes"] == 8, 10, "c1 has all envelopes")

    def setUp(self):
        shutil.rmtree(self.backup)
        self.save_data("c1")

    def status(self):
        return json.loads(self.w.on("carol", "network", "status", "--json", code=None).out)

    def warnings(self, status=None):
        return "\n".join(one["text"] for one in findings_named(status or self.status(), "*-backup-*") if one["state"] == "warning")

    def await_metric(self, node, line):
        def is_shown():
            with contextlib.closing(http.client.HTTPConnection(self.w.address(node), METRICS_PORT)) as connection:
                connection.request("GET", "/metrics")
                return f"enfilade_{line}" in connection.getresponse().read().decode().splitlines()
        until(is_shown, 10, line)

    def check(self, directory, code=0, who="auditor", options=()):
        return json.loads(self.w.on(who, "node", "backup", "--check", directory, "--json", *options, code=code).out)

    def newest(self, kind, name="", backup=None):
        """The file of this kind with the highest version."""
        backup = backup or self.backup
        if kind in ("part", "collateral", "large-value"):
            files = sorted(backup.glob({"part": "parts/*", "collateral": "collateral/*", "large-value": "payloads/*"}[kind]))
            return max(files, key=lambda path: not (self.earlier / path.relative_to(backup)).exists())
        notes = [(path.read_text(), path) for path in backup.rglob("*.note") if path.parent.name != "deleted"]
        return max((int(re.search(r"(?m)^(?:version|generation|number): (\d+)", text)[1]), path) for text, path in notes
                   if text.startswith(f"enfilade: {kind}/") and f"name: {name}" in text + "name: ")[1]

    def each_kind(self):
        """Yields a file of each kind, an older content for it, and the secret that depends on it."""
        for kind, name, secret in (("envelope", "shop/db", "shop/db"), ("record", "shop/rolled", "shop/rolled"),
                                   ("large-value", "", "shop/large"), ("policy", "frank", "shop/db")):
            older = self.newest(kind, name if kind != "policy" else "web", self.earlier)
            yield self.newest(kind, name), older.read_bytes(), secret
        yield self.newest("record", "shop/removed"), self.newest("record", "shop/rolled", self.earlier).read_bytes(), "shop/removed"
        for kind in ("root", "roster", "inventory", "status", "part", "collateral"):
            yield self.newest(kind), self.newest("status", backup=self.w.dir / "keys-c1/data").read_bytes(), None
        for name in ("contents", *HINTS):
            if (self.earlier / name).exists():
                yield self.backup / name, (self.earlier / name).read_bytes(), None

    def step_1_status_warns_until_both_kinds_of_backup_exist(self):
        self.assertIn("has backed up the data", self.warnings(self.first_status))
        self.assertIn(f"keys of c1, n1, n2, n3, n4 {wording.NOT_BACKED_UP}", self.warnings(self.first_status))
        self.assertEqual(self.first_status["state"], "warning")
        self.assertRegex(self.warnings(self.status_with_keys), r"\Ano node .* has backed up the data.*\Z")
        self.assertEqual(self.warnings(), "")

        recorded = self.w.state("c1") / "last-backup"
        recorded.write_text(str(int(recorded.read_text()) - 25 * 3600 * 1000))
        self.assertIn("older than a day", self.warnings())
        self.w.on("carol", "network", "status", "--html", "page.html")
        self.assertIn("older than a day", (self.w.home("carol") / "page.html").read_text())

    def step_1_a_jump_of_the_clock_does_not_date_a_backup(self):
        w = self.w
        for jump_s in (31 * DAY_S, -31 * DAY_S):
            with self.subTest(jump_s=jump_s):
                with open(w.clock, "r+b") as clock:
                    clock.write(f"{jump_s} {w.ahead_s}".encode().ljust(32))
                try:
                    w.node("c1", "backup", "--data-only", self.shared, code=4)  # no node can be asked
                finally:
                    w.jump(0)
                until(lambda: self.status()["state"] != "outage", 10, "the nodes have seen that the clock is back")
                self.assertAlmostEqual(self.check(self.shared, INCOMPLETE)["saved_ms"] / 1000, time.time() + w.ahead_s, delta=600)
                self.assertAlmostEqual(int((w.state("c1") / "backup-fault").read_text()) / 1000, time.time() + w.ahead_s, delta=600)
                until(lambda: w.node("c1", "backup", "--data-only", self.shared, code=None).code == 0, 30, "the nodes answer again")
                self.assertEqual(self.warnings(), "")

        recorded = w.state("c1") / "last-backup"  # as after a jump that has settled
        recorded.write_text(str(int(recorded.read_text()) + DAY_S * 1000))
        self.assertIn("dated in the future", self.warnings())

    def step_2_the_check_notices_the_date_and_a_key_backup_below(self):
        def notices(directory, days):
            env = {key: value for key, value in self.w.env_of("auditor").items() if key != "ENFILADE_SHIFT_FILE"}
            env["ENFILADE_SHIFT_S"] = str(days * DAY_S)
            done = world.execute([world.BIN / "enfilade", "node", "backup", "--check", directory, "--json"], env)
            return "\n".join(json.loads(done.out)["notices"])

        self.assertIn("older than a day", notices(self.shared, 2))
        self.assertNotIn("older than a day", notices(self.w.dir / "keys-n1", 2))
        self.assertIn("dated in the future", notices(self.shared, -2))
        above = shutil.copytree(self.w.dir / "keys-n1", self.w.dir / "above/keys").parent
        self.assertIn("above/keys is a key backup", notices(above, 0))

    def step_2_the_check_changes_nothing_and_needs_no_host(self):
        before = snapshot(self.shared)
        found = self.check(self.shared)
        self.assertEqual((found["secrets"], found["lost"], found["faults"], found["notices"]), (len(VALUES), [], [], []))
        self.assertIn(f"ok: 4 of 4 {wording.SECRETS_COME_BACK}", self.w.on("auditor", "node", "backup", "--check", self.backup).out)
        self.assertEqual((snapshot(self.shared), snapshot(self.w.home("auditor"))), (before, {}))
        self.check(self.w.home("auditor"), INCOMPLETE)

    def step_3_the_check_names_the_damage_and_the_next_run_repairs_it(self):
        for number, (path, older, secret) in enumerate(self.each_kind()):
            for way in ways_for(number):
                with self.subTest(file=path.name, way=way):
                    damage(path, way, older)
                    if path.name not in HINTS:
                        found = self.check(self.shared, INCOMPLETE)
                        self.assertIn("list of files" if path.name == "contents" else path.name, "\n".join(found["faults"]))
                        self.assertTrue(secret is None or secret in found["lost"], found)
                        if path.parent.name in ("envelopes", "records", "payloads"):
                            self.assertEqual(found["lost"], [secret])
                    self.save_data("c1")
                    self.assertEqual(self.check(self.shared)["secrets"], len(VALUES))

    def step_3_a_damaged_large_value_is_repaired(self):
        path = self.newest("large-value")
        content = path.read_bytes()
        damage(path, "one bit", None)
        saved = self.save_data("c1")
        self.assertTrue(path.read_bytes() == content)
        self.assertEqual(saved["files_repaired"], 1)

    def step_4_an_import_refuses_what_could_bring_an_older_value(self):
        self.newest("envelope", "shop/db").unlink()
        self.assertIn("envelope 2 of shop/db", self.w.node("n1", "import", self.shared, code=INCOMPLETE).err)
        self.w.node("n1", "import", self.shared, "--allow-incomplete")

        self.addCleanup(shutil.rmtree, self.shared / "n1")
        self.save_data("n1")
        self.assertIn("c1 lacks an intact copy of 1", self.w.node("n1", "import", self.shared).err)

    def step_4_an_interrupted_copy_is_not_taken_for_an_earlier_release(self):
        copy = self.w.dir / "interrupted/c1/envelopes"
        copy.mkdir(parents=True)
        shutil.copy(self.newest("envelope", "shop/db", self.earlier), copy)
        self.assertIn("list of files in c1 is missing", self.w.node("n1", "import", copy.parents[1], code=INCOMPLETE).err)

        copy = shutil.copytree(self.shared, self.w.dir / "without-lists")
        for name in ("contents", "listed-at"):
            (copy / "c1" / name).unlink()
        self.assertIn("list of files in c1 is missing", self.check(copy, INCOMPLETE)["faults"][0])

        keys = shutil.copytree(self.w.dir / "keys-n3", self.w.dir / "without-data", ignore=shutil.ignore_patterns("data"))
        self.assertIn("has no data", self.check(keys, INCOMPLETE)["faults"][0])

    def step_6_a_full_target_is_reported_and_pruned(self):
        mounted = self.w.home("target")
        script = f"mount -t tmpfs -o size=8m tmpfs {mounted} && echo mounted && cat"
        with subprocess.Popen(["unshare", "-rm", "sh", "-c", script], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as holder:
            if not holder.stdout.readline():
                self.skipTest("no file system can be mounted")
            target = pathlib.Path(f"/proc/{holder.pid}/root{mounted}")
            shutil.copytree(self.earlier, target / "c1")
            deleted = target / "c1/payloads" / f"{'0' * 64}-{'0' * 64}-1"
            with contextlib.suppress(OSError):
                deleted.write_bytes(bytes(8 << 20))
            superseded = target / "c1" / self.newest("status", backup=self.earlier).name

            self.assertNotEqual(self.w.node("c1", "backup", "--data-only", target, code=None).code, 0)
            self.assertIn("data backup of c1 is damaged or incomplete", self.warnings())

            def age(path):
                mark = target / "c1/deleted" / path.name
                os.utime(mark, (mark.stat().st_mtime - 8 * DAY_S,) * 2)
            age(superseded)
            self.assertNotEqual(self.save_data_with_uptime("c1", 8, target).code, 0)
            self.assertTrue(superseded.exists(), "its successor could not be written")
            age(deleted)
            self.assertEqual(self.save_data_with_uptime("c1", 8, target).code, 0)
            self.assertEqual((deleted.exists(), superseded.exists(), self.warnings()), (False, False, ""))

    def step_7_a_key_backup_is_checked_and_becomes_outdated(self):
        w, keys, on_host = self.w, self.w.dir / "keys-n2", ("--dir", self.w.etc("n2"))
        self.assertEqual(self.check(keys, 0, "n2", on_host)["notices"], [])
        for path in filter(lambda path: path.is_file() and path.stat().st_size > 0, list(keys.iterdir())):
            for way in WAYS[:3]:
                with self.subTest(file=path.name, way=way), damaged(path, way):
                    self.assertIn("keys cannot be restored", self.check(keys, INCOMPLETE)["faults"][0])

        w.node("n2", "stop")
        with open(w.etc("n2") / "node.yaml", "a", encoding="utf-8") as config:
            config.write(f"metrics_listen: {w.address('n2')}:{METRICS_PORT}\n")
        w.node("n2", "start")
        self.await_metric("n2", "keys_backed_up 1")

        w.describe_node(json.loads(w.node("n2", "rotate", "keys", "--json").out))
        self.assertIn("lacks keys that n2 has now", self.check(keys, INCOMPLETE, "n2", on_host)["faults"][0])
        w.change("dave")
        until(lambda: f"keys of n2 {wording.NOT_BACKED_UP}" in self.warnings(), 10, "status warns of n2")
        self.await_metric("n2", "keys_backed_up 0")
        self.assertIn("lacks keys that n2 has now", self.check(keys, INCOMPLETE, "carol")["faults"][0])

        for change in ((), ("rotate", "pin")):
            if change:
                w.node("n2", *change)
                self.assertIn("keys of n2", self.warnings())
                self.assertIn("earlier PIN", "".join(self.check(keys, 0, "n2", on_host)["notices"]))
            shutil.rmtree(keys)
            w.node("n2", "backup", "--plaintext", keys)
            self.assertEqual((self.check(keys, 0, "n2", on_host)["secrets"], self.warnings()), (len(VALUES), ""))

        key_files = [path for path in w.etc("n2").rglob("*.object") if path.name != "token.object"]
        with contextlib.ExitStack() as lost:
            for path in key_files:
                path.rename(path.with_suffix(".lost"))
                lost.callback(path.with_suffix(".lost").rename, path)
            self.assertIn("Keep your earlier backup", w.node("n2", "backup", "--plaintext", w.dir / "no-keys", code=2).err)
        self.assertFalse((w.dir / "no-keys").exists())

        shutil.rmtree(keys / "data")  # the next case needs c1's backup to be the only one with secrets

    def step_8_a_restore_gives_the_right_value_or_names_the_secret(self):
        w = self.w
        self.lose(*NODES)
        self.begin_restore(lost=NODES)

        other, db = self.newest("envelope", "shop/other"), self.newest("envelope", "shop/db")
        accepted = {}
        for number, (path, older, secret) in enumerate(self.each_kind(), 1):
            content = path.read_bytes()
            has_copy = any(spare != path and spare.is_file() and spare.read_bytes() == content for spare in self.shared.rglob("*"))
            for way in ways_for(number):
                with self.subTest(file=path.name, way=way), damaged(path, way, older):
                    self.change.unlink(missing_ok=True)
                    planned = w.on("c1", "plan", "--restore", self.shared, code=None)
                    if planned.code == 0:
                        self.assertTrue(has_copy or path.name in HINTS, "it accepts the damage, although no other backup has that file")
                        accepted[path] = (WAYS[len(accepted) % len(WAYS)], older)
                        continue
                    self.assertEqual((planned.code, self.change.exists()), (INCOMPLETE, False), planned.err)
                    self.assertIn(f"would not come back as it was: {secret}\n" if secret else "warning", planned.err)

        # One real restore has all the damage that was accepted, and a loss that the planner allows.
        for path, (way, older) in accepted.items():
            damage(path, way, older)
        other.unlink()
        planned = w.on("c1", "plan", "--restore", self.shared, "--allow-incomplete", "--sign", "--yes")
        self.assertEqual(re.findall("would not come back as it was: (.*)", planned.err), ["shop/other"])

        with damaged(db, "missing"):  # as if the directory had been copied to the hosts badly
            shown = w.on(SIGNERS[0], "change", "sign", self.change).out
            self.assertIn("shop/other would not come back", " ".join(shown.split()))
            w.sign(*SIGNERS[1:], change=self.change)
            for node in NODES:
                self.assertEqual(w.waiting[node].wait(world.LONG_S), INCOMPLETE)
                self.assertIn("as it was: shop/db", (w.home(node) / "waiting.log").read_text())
                w.interrupt(node)
        self.begin_restore(lost=NODES)
        self.finish_restore(())
        self.assertEqual({name: self.get(name) for name in (*VALUES, "shop/removed")}, VALUES | {"shop/other": "", "shop/removed": ""})
        self.assertRegex(w.on("grace", "build", "list").out, r"web\W+7")
        self.assertRegex(w.on("erin", "device", "list").out, r"host-4199 .*revoked")


class WithoutList(unittest.TestCase):
    def test_the_backup_of_release_0_4_is_checked(self):
        directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="enf-backup-")))
        with tarfile.open(world.TOP / "tests/vectors/released/0.4.tar.xz") as archive:
            archive.extractall(directory, [member for member in archive if "/kept/data/" in member.name])
        backup, = directory.glob("*/kept/data")

        def check(code):
            done = world.execute([world.BIN / "enfilade", "node", "backup", "--check", backup, "--json"], {"HOME": str(directory)})
            self.assertEqual(done.code, code, done.err)
            return json.loads(done.out)

        found = check(0)
        self.assertEqual(found["lost"], [])
        self.assertIn("cannot be checked for missing files", "".join(found["notices"]))
        envelope, = (path for path in backup.glob("c1/envelopes/*") if "# secret-name: shop/large\n" in path.read_text())
        for way in ("truncated", "one bit"):
            with damaged(envelope, way):
                self.assertEqual(check(INCOMPLETE)["lost"], ["shop/large"])


if __name__ == "__main__":
    unittest.main()
