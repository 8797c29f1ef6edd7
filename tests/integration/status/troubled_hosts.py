# troubled_hosts: the network of setup.md with its signer and its backups, the failures of their hosts, and a total restore.
"""`values` has what each secret's owner was last told, with "" for a removed secret. No failure is repaired except by `restore`."""
import json
import os
import re
import shutil

import backups
import failing
from founded import Administered
import shutdown
from troubled import SHIMS
import world
from world import until

NODES = ("c1", "n1", "n2", "n3", "n4")
PAGE_LEN = 4096


class TroubledHosts:
    def __init__(self, name):
        self.w = w = Administered(name, tpm=False)
        self.disks = {node: failing.Order(w, f"order-{node}") for node in NODES}
        self.values, self.round = {}, 0

        plain = w.env_of
        w.env_of = lambda who: plain(who) | (self.shims(who) if who in NODES else {})
        for node in NODES:
            self.restart(node)
        self.begin_round()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for disk in self.disks.values():  # A node cannot stop while its disk hangs.
            disk.set()
        self.w.close()

    def shims(self, node):
        return {"LD_PRELOAD": f"{SHIMS}/libunplug.so {SHIMS}/libfailio.so", "ENFILADE_UNPLUG": str(self.w.dir / f"unplug-{node}"),
                "ENFILADE_FAILIO": str(self.w.tmp / f"order-{node}"), "ENFILADE_FAILIO_STORE": str(self.store(node))}

    def store(self, node):
        return self.w.state(node) / "store/data.mdb"

    def restart(self, node):
        self.w.node(node, "stop")
        self.w.node(node, "start")

    def begin_round(self):
        """Ends with new backups of all keys, a complete backup of the data on c1, and the verdict `ok`."""
        self.round += 1
        self.shared = backups.storage(self.w, f"shared-{self.round}")
        for name in ("shop/db", "shop/gone"):
            self.put(name)
        for node in NODES:
            backups.save_keys(self.w, node, self.keys(node))
        until(lambda: self.save("c1").code == 0, 30, "c1 has saved the data")
        self.await_report(lambda report: report["state"] == "ok", "all is well")

    # ---- using and observing

    def keys(self, node):
        return backups.storage(self.w, "keys") / f"{self.round}-{node}.age"

    def put(self, name):
        """The value is so long that its envelope has pages of its own in a store."""
        self.values[name] = os.urandom(2 * PAGE_LEN).hex()
        self.w.on("frank", "secret", "put", name, stdin=self.values[name].encode())

    def change_secrets(self):
        self.put("shop/db")
        self.w.on("frank", "secret", "rm", "shop/gone", "--yes")
        self.values["shop/gone"] = ""

    def wrong_secrets(self):
        """The secrets for which the workload does not get the current value."""
        return {name for name, value in self.values.items() if self.w.on("web-1", "secret", "get", name, code=None).out != value}

    def save(self, node):
        return self.w.node(node, "backup", "--data-only", self.shared, code=None, seconds=180)

    def check(self):
        return self.w.on("auditor", "node", "backup", "--check", self.shared, code=None)

    def report(self):
        """`text` has the findings that change the verdict, and `notes` the others."""
        report = json.loads(self.w.on("carol", "network", "status", "--json", code=None, seconds=120).out)
        return report | {key: "\n".join(one["text"] for one in report["findings"] if (one["state"] in ("ok", "note")) == is_note)
                         for key, is_note in (("text", False), ("notes", True))}

    def await_report(self, condition, what):
        reports = []
        try:
            until(lambda: reports.append(self.report()) or condition(reports[-1]), 60, what)
        except world.Late as late:
            raise AssertionError(f"not so: {what}. The verdict is {reports[-1]['state']}:\n{reports[-1]['text']}") from late
        return reports[-1]

    def restore(self):
        """Loses all hosts, and follows emergencies.md."""
        w = self.w
        for node in NODES:
            w.kill(node)
            shutil.rmtree(w.etc(node))
            self.disks[node].set()
            (w.dir / f"unplug-{node}").unlink(missing_ok=True)
        (w.dir / "backup.key").touch(0o600)
        (w.dir / "backup.key").write_bytes(backups.identity())
        for node in NODES:
            w.begin(node, "network", "restore", self.shared, "--keys", self.keys(node), "--identity", w.dir / "backup.key")
        w.on("c1", "plan", "--restore", self.shared, "--sign", "--yes")
        w.sign("alice", "bob", change=self.shared / "restore.change")
        for node in NODES:
            w.finish(node)

    # ---- failures

    def stopped(self, node):
        self.w.kill(node, ("node",))

    def frozen(self, node):
        self.w.freeze([self.w.pid(node)])

    def signer_stopped(self, _=None):
        self.w.kill("c1", ("signer",))

    def signer_frozen(self, _=None):
        self.w.freeze([self.w.pid("c1", "signer")])

    def disk_full(self, node):
        self.disks[node].set(failing.NO_ROOM, count=failing.EVER)

    def disk_failing(self, node):
        self.disks[node].set(failing.HOW["EIO"], count=failing.EVER)

    def disk_hung(self, node):
        self.disks[node].set(failing.HANG, count=failing.EVER)

    def cut_from_peers(self, node):
        (self.w.dir / f"unplug-{node}").write_text("peers")

    def cut_from_workloads(self, node):
        (self.w.dir / f"unplug-{node}").write_text("workloads")

    def overwrite(self, node, offset, data):
        shutdown.has_damaged_store = True
        with open(self.store(node), "r+b") as file:
            os.pwrite(file.fileno(), data, offset)

    def store_damaged(self, node):
        """All but LMDB's two meta pages become zero."""
        self.overwrite(node, 2 * PAGE_LEN, bytes(self.store(node).stat().st_size - 2 * PAGE_LEN))

    def newest_note(self, node, kind, name):
        """The text that the node stores for the newest version or record of a secret. The shared backup does not get it."""
        scratch = backups.storage(self.w, "scratch")
        until(lambda: self.w.node(node, "backup", "--data-only", scratch, code=None).code == 0, 30, f"{node} has all data")
        notes = [path.read_bytes() for path in scratch.glob(f"{node}/{kind}/*") if f"name: {name}\n" in path.read_text()]
        shutil.rmtree(scratch)
        return max(notes, key=lambda note: int(re.search(rb"\n(?:generation|number): (\d+)", note)[1]))

    def damage_note(self, node, note, offset, data):
        shutdown.has_damaged_store = True
        """Free pages may have further copies of the note, so it damages all."""
        content, start = self.store(node).read_bytes(), -1
        assert note in content, f"{node} does not store this note"
        while (start := content.find(note, start + 1)) >= 0:
            self.overwrite(node, start + offset, data)

    def page_damaged(self, node):
        """A page's worth of the current version of a secret becomes zero, before any backup has that version."""
        name = f"shop/at-{node}"
        self.put(name)
        self.put(name)
        self.damage_note(node, self.newest_note(node, "envelopes", name), 0, bytes(PAGE_LEN))
