# shelves: the small network of tests/lib on the system's clock, with logs as long as is asked for.
import hashlib
import pathlib
import re
import time

import copies
import small
import world
from enfilade_ref import note


def disk_bytes(folder, nodes, entries):
    """-> (what an entry takes in a store, what of that is the entry itself)"""
    done = world.execute([world.BIN.parent / "tests/bench/subjects/disk_bench", folder, nodes, entries], seconds=120)
    assert done.code == 0, done.err
    return tuple(map(float, done.out.split()))


def anonymous_mb(pid):
    """Resident memory without the pages of mapped files, which the kernel can reclaim."""
    return int(re.search(r"RssAnon:\s*(\d+)", pathlib.Path(f"/proc/{pid}/status").read_text())[1]) / 1000


class Shelves(small.Small):
    """Nothing is started yet. A walk takes n1 or n2, and n3."""

    def __init__(self, name, mirrors=True):
        spec, policy = small.SPEC, small.POLICY
        if not mirrors:
            spec, policy = spec.replace("role: hsm,", "role: hsm, mirror: no,"), policy.replace("confirmed", "local")
        self.prepare(name)
        (self.dir / "spec.yaml").write_text(spec.format(subnet=self.subnet))
        (self.dir / "policy.yaml").write_text(policy)
        try:
            self.run("network", "init", self.net, "--from", self.dir / "spec.yaml")
            self.seal(1, "gate:1:n1,n2", "final:1:n3")
        except BaseException:
            self.close()
            raise

    def fill(self, nodes, count, from_ms=None, to_ms=None):
        """count walks that each of these stopped nodes has granted; by default, just now."""
        now_ms = int(time.time() * 1000)
        config, inventory = self.config().read_text(), (self.net / "config/inventory.note").read_text()
        owner = note.vkey_read(re.search(r"owner: \"?([^\s\",}]+)", config)[1]).public
        about = [hashlib.sha256(self.document("policy-plain").text).hexdigest(), "web-1",
                 re.search(r"key: ([0-9a-f]{64})", inventory)[1], owner.hex(), re.search(r"envelope: ([0-9a-f]{32})", config)[1]]
        for node in nodes:
            self.state(node).mkdir(0o700, exist_ok=True)
            done = world.execute([world.PROGRAMS / "fill_ledger", self.state(node), count, from_ms or now_ms, to_ms or now_ms, *about], seconds=300)
            assert done.code == 0, done.err

    def flip(self, node, index, author=None):
        """One bit of a stored entry of a stopped node; again puts it back."""
        done = world.execute([world.FLIP, self.state(node), index, *([author] if author else [])])
        assert done.code == 0, done.err

    def start(self, *nodes):
        """And waits until all hold one another's logs."""
        self.localnet("start", *nodes)
        copies.settle(self, small.NODES, seconds=120)

    def only(self, name, *nodes):
        """client/NAME.yaml knows the sockets of these nodes alone."""
        def keep(found):
            return found[0] if found[1] in nodes else ""
        self.config(name).write_text(re.sub(r"(?m)^  - \{node: (\w+), control: .*\n", keep, self.config().read_text()))
