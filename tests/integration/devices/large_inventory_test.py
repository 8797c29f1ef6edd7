#!/usr/bin/python3
# large_inventory_test: follows an inventory and a status with parts from the first enrolment to compaction. The cases run in order.
import hashlib
import json
import re
import shutil
import unittest

import many_devices
import testnet
import wording
import world
from enfilade_ref import parts
from story import story

DEVICES, REVOKED = 5000, 4500  # more than the text of either document holds
LISTED = 24  # of them in the text


def parts_of(note):
    """-> the files of the index and the parts that this document names"""
    found = re.search(r"# more-in-parts: (\w+)", note.read_text())
    index = found and note.parent / "parts" / f"{found[1]}.part"
    return [index, *(index.with_name(f"{line}.part") for line in index.read_text().splitlines()[1:])] if found else []


def rows_of(note):
    """As the second implementation reads them."""
    return parts.rows(note.read_text(), lambda name: (note.parent / "parts" / f"{name}.part").read_bytes())


@story
class LargeInventory(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        w = cls.w = testnet.Network("fleet", fake_clock=True)
        cls.addClassCleanup(w.close)
        cls.config, cls.inventory, cls.status = w.net / "config", w.net / "config/inventory.note", w.net / "config/status.note"
        for folder in [w.net / "client/documents", *(w.net / "nodes" / node / "documents" for node in testnet.NODES)]:
            folder.rename(folder.with_name("kept"))  # from now on only the configuration server is given anything
            if folder.parent.name != "client":  # tokend's first list starts from this directory
                shutil.copytree(folder.with_name("kept"), folder)
            config = folder.parent / ("client.yaml" if folder.parent.name == "client" else "node.yaml")
            config.write_text(re.sub(r"\bdocuments(/|$)", r"kept\1", config.read_text(), flags=re.M))
        w.config("operator").write_text(re.sub(r"(?m)^documents: \S+", "documents: ../config", w.config().read_text()))
        cls.ids = many_devices.enrol(w, DEVICES, walking=3)
        cls.old = many_devices.enrol(w, 1, walking=1, prefix="old", days=-1)
        w.localnet("start")

    def open(self, config="client"):
        return world.patiently(lambda: self.w.enfilade("open", "unlock", config=config), lambda done: wording.TOO_FEW_COSIGNATURES in done.err)

    def opens(self, config="client"):
        done = self.open(config)
        self.assertEqual((done.code, done.out), (0, "open sesame"), done.err)

    def refused(self, done, words):
        self.assertNotEqual(done.code, 0)
        self.assertIn(words, done.err)

    def tool(self, *arguments):
        return self.w.enfilade(*arguments, config=None)

    def has(self, node, note):
        wanted = int(re.search(r"\nversion: (\d+)\n", note.read_text())[1])
        return any(d["type"] == note.stem and d["version"] == wanted for d in self.w.status()[node].get("documents", []))

    def served(self):
        world.until(lambda: self.has("c1", self.status), 10, "c1 has the next status")

    def listed(self):
        rows = map(json.loads, self.w.run("device", "list", "--network", self.w.net, "--json").out.splitlines())
        return {row["id"]: row for row in rows}

    def step_01_nodes_fetch_parts_and_workloads_do_not(self):
        self.opens(self.ids[0])
        self.assertLess(self.inventory.stat().st_size, 1024)
        self.assertLess(sum(file.stat().st_size for file in (self.w.net / f"client/state-{self.ids[0]}").rglob("*")), 32768)
        many_devices.certify(self.w, ["stranger"])
        self.refused(self.open("stranger"), "not enrolled")

    def step_02_one_enrolment_changes_one_part_and_opens_at_once(self):
        before = set(parts_of(self.inventory))
        self.w.enrol_another()
        self.assertEqual(len(set(parts_of(self.inventory)) - before), 2)  # and the index
        self.served()
        self.opens("lost")  # nodes ask once a minute: it tells them, and waits while they fetch

    def step_03_enrolment_by_files(self):
        w, out = self.w, self.w.dir / "apart"
        w.run("device", "enroll", "local", "--id", "apart", "--out", out, "--ca-cert", w.net / "ca/device-ca.pem",
              "--ca-key", w.net / "ca/device-ca.key", "--inventory", self.inventory)
        signed = w.dir / "signed/inventory.note"
        signed.parent.mkdir()
        done = w.run("document", "sign", "--key", w.net / "keys/inventory.pem", "--name", "year.example/inventory",
                     "--config", w.config("operator"), out / "inventory.yaml", signed)
        self.assertRegex(done.err, r":\n\+ \w{64} apart\n# rows of its parts: 0 removed, 1 added\n")
        back = w.run("document", "show", self.inventory, "--since", signed)
        self.assertRegex(back.out, r"^- \w{64} apart\n# rows of its parts: 1 removed, 0 added\n")
        new = next(file for file in parts_of(signed)[1:] if " apart\n" in file.read_text())
        text = new.read_text()
        new.unlink()
        new.write_text(text.replace(" apart\n", " other\n"))
        self.refused(self.tool("document", "verify", self.config / "root.note", signed), "was modified")
        self.refused(self.tool("network", "publish", w.net, signed), "was modified")
        new.write_text(text)
        w.run("network", "publish", w.net, signed)
        w.run("document", "renew", self.inventory, "--key", w.net / "keys/inventory.pem")
        w.run("document", "status", "--network", w.net)
        self.assertEqual(len(self.listed()), DEVICES + 4)

    def step_04_tables_that_are_refused(self):
        known, other, table = self.listed()[self.ids[9]], "ab" * 32, self.w.dir / "wrong.csv"
        before = self.inventory.read_bytes()
        for rows, code, words in ((f"{known['id']},{other}", 3, "cannot be reused"),
                                  (f"new,{known['key']}", 3, f"has the key of workload {known['id']}"),
                                  (f"new,{other},,{known['ek']}", 3, f"{wording.TPM_IS_TAKEN} host-000009"),
                                  (f"new,{other}\nnewer,{other}", 3, "has the key of workload new"),
                                  (f"id,key,tpm\nnew,{other},{other}", 2, f"line 2: column 3 is called 'tpm' {wording.COLUMN_HOLDS_HASH}"),
                                  (f"\nnew,{other[1:]}", 2, "line 2: key:")):
            table.write_text(rows)
            done = self.tool("device", "enroll", "many", table, "--network", self.w.net)
            self.assertEqual(done.code, code, done.err)
            self.assertIn(words, done.err)
        self.assertEqual(self.inventory.read_bytes(), before)
        table.write_text(f'"EK";"ID";"Key"\r\n;;\r\n"{known["ek"]}";"{known["id"]}";"{other.upper()}"\r\n', "utf-8-sig")
        self.w.run("device", "enroll", "many", table, "--network", self.w.net, "--new-keys")
        self.assertEqual(self.listed()[known["id"]], known | {"key": other})

    def step_05_revocations(self):
        many_devices.revoke(self.w, [*self.ids[-REVOKED:], self.ids[1], *self.old])
        self.assertLess(self.status.stat().st_size, 4096)
        self.assertEqual(sum(row["revoked"] for row in self.listed().values()), REVOKED + 2)
        self.assertEqual((len(rows_of(self.inventory)), len(rows_of(self.status))), (DEVICES + 3, REVOKED + 2 - LISTED))
        self.served()
        self.opens(self.ids[0])
        self.refused(self.open(self.ids[1]), "revoked")
        self.assertEqual(len(list((self.w.net / f"client/state-{self.ids[0]}/parts").iterdir())), 2)  # the index and one part
        done = self.w.enfilade("chain", "generate", "--operation", "unlock", config=self.ids[0])
        self.assertEqual(done.code, 0, done.err)
        self.assertIn(wording.WORKLOAD_REVOKED, self.w.enfilade("list", config=self.ids[1]).out)

    def step_05_what_the_state_lacks_is_found_beside_a_second_copy(self):
        w, device = self.w, self.ids[0]
        self.served()
        self.opens(device)
        alone = re.sub(r"(?m)^config_servers:\n(?:  .*\n)+", "", w.config(device).read_text())
        w.config("alone").write_text(re.sub(r"(?m)^documents: \S+", "documents: ../config", alone))
        fetched = w.net / f"client/state-{device}/parts"
        shutil.rmtree(fetched)
        self.opens("alone")
        self.assertFalse(fetched.exists())  # no node was asked for them

    def step_06_a_workload_learns_that_its_envelope_is_withdrawn(self):
        w = self.w
        envelope, desk = next(self.config.glob("envelope-*.note")), w.dir / "desk"
        first = envelope.read_bytes()
        (w.dir / "issued").mkdir()
        (w.dir / "issued/first.note").write_bytes(first)
        w.localnet("stop", "c1")  # nobody but the operator sees the second generation
        w.seal(generation=2)
        w.run("document", "status", "--network", w.net, "--withdraw-older")
        self.assertIn("withdrawn: []", self.status.read_text())
        envelope.rename(desk)
        w.localnet("start", "c1")
        done, report = w.walk("unlock", config=self.ids[0])
        self.refused(done, "withdrawn")
        self.assertNotIn("denial", json.dumps(report))  # it has asked no node
        desk.rename(envelope)
        world.until(lambda: self.open(self.ids[0]).code == 0, 10, "the second generation opens")

    def step_07_a_node_that_lacks_a_part_refuses_until_it_comes(self):
        w, out = self.w, self.w.dir / "late/status.note"
        out.parent.mkdir()
        w.run("document", "status", "--config", w.config("operator"), "--key", w.net / "keys/status.pem", "--name", "year.example/status",
              "--out", out, "--revoke-device", self.ids[2])
        shutil.copy(out, w.net / "nodes/n3/kept")
        world.until(lambda: "parts of this status" in w.log("n3"), 15, "n3 misses a part")
        self.assertNotEqual(self.open(self.ids[2]).code, 0)
        w.run("network", "publish", w.net, out)
        world.until(lambda: self.has("n3", self.status), 20, "n3 has fetched it")
        self.opens(self.ids[0])
        self.refused(self.open(self.ids[2]), "revoked")

    def step_08_a_start_reads_parts_from_the_store(self):
        w = self.w
        w.localnet("stop", "c1", "n3")
        (w.net / "nodes/n3/kept/status.note").unlink()
        (self.config / "parts").rename(w.dir / "parts")
        w.localnet("start", "c1")
        self.assertTrue(self.has("c1", self.inventory) and self.has("c1", self.status))
        w.localnet("start", "n3")
        self.opens(self.ids[0])
        (w.dir / "parts").rename(self.config / "parts")

    def step_09_audit_names_a_device_of_a_part(self):
        done = self.w.enfilade("audit", "report", "--json", config="operator")
        self.assertIn(self.ids[0], done.out, done.err)

    def step_10_compaction_resurrects_nothing(self):
        w = self.w
        done = w.run("device", "compact", "--network", w.net)
        self.assertIn(f"workloads removed: 1; kept because a certificate may still be valid: {REVOKED + 2}", done.err)
        said = "".join(file.read_text() for file in parts_of(self.status)) + self.status.read_text()
        self.assertNotIn(self.old[0], said)
        self.assertNotIn(self.old[0], self.listed())
        self.served()
        self.opens(self.ids[0])
        self.refused(self.open(self.ids[1]), "revoked")

        def withdraws():
            w.run("document", "status", "--network", w.net, "--compact", "--issued", w.dir / "issued")
            return any("\nenvelope " in file.read_text() for file in parts_of(self.status))
        self.assertTrue(withdraws())
        first = w.dir / "issued/first.note"
        first.write_text(re.sub(r"\nissued: \d+(.*)\nexpires: \d+", r"\nissued: 2001\1\nexpires: 2002", first.read_text()))
        self.assertFalse(withdraws())

    def step_11_files_that_nothing_names_are_swept(self):
        self.w.jump(7200)
        self.w.run("document", "status", "--network", self.w.net)
        named = {file for note in self.config.glob("*.note") for file in parts_of(note)}
        self.assertEqual(set((self.config / "parts").iterdir()), named)
        self.assertTrue(all(hashlib.sha256(file.read_bytes()).hexdigest() == file.stem for file in named))


if __name__ == "__main__":
    unittest.main(failfast=True)
