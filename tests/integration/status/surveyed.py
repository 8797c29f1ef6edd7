# surveyed: the network of the tests of `network status`, whose nodes can be cut off while they run.
import contextlib
import json

import testnet
import world
from connected import Connected


class Surveyed:
    """Four HSM nodes and c1. The owner dba has the secret db/password, and the owner shop has shop/cards."""

    def __init__(self, name, domain=testnet.DOMAIN):
        self.w = w = testnet.Network(name, 4, domain=domain, owners=("dba", "shop"), sealed_to=("gate:1:n1,n2", "final:1:n3,n4"))
        w.localnet("token-start")
        # Each node needs its own file, and none becomes ready alone.
        for node in w.entries:
            with contextlib.suppress(AssertionError):
                w.localnet("start", node, env=self.environment(node) | {"LOCALNET_SECONDS": "0"})
        self.net = Connected(network=w)
        self.watcher = self.net.person("inventory")
        self.net.person("owner-dba").run("secret", "put", "db/password", stdin=b"one")
        self.net.person("owner-shop").run("secret", "put", "shop/cards", stdin=b"two")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.net.close()

    def environment(self, node):
        return {"LD_PRELOAD": str(world.SHIMS / "libunplug.so"), "ENFILADE_UNPLUG": str(self.w.dir / f"unplug-{node}")}

    @contextlib.contextmanager
    def unplugged(self, what, *nodes):
        """`what` is "workloads" or "peers". Afterwards it waits until the network has recovered."""
        for node in nodes:
            (self.w.dir / f"unplug-{node}").write_text(what)
        try:
            yield
        finally:
            for node in nodes:
                (self.w.dir / f"unplug-{node}").unlink()
            self.await_health()

    def report(self, *options):
        """The JSON, with the exit code under `code` and the nodes by name."""
        done = self.watcher.run("network", "status", "--json", *options, code=None)
        assert done.out, done.err
        report = json.loads(done.out)
        return report | {"code": done.code, "nodes": {row["node"]: row for row in report["nodes"]}}

    def await_report(self, condition, what):
        reports = []
        world.until(lambda: reports.append(self.report()) or condition(reports[-1]), 30, what)
        return reports[-1]

    def await_health(self):
        return self.await_report(lambda r: r["code"] == 0 and all(row.get("mirrors_connected", 3) == 3 for row in r["nodes"].values()),
                                 "the network is healthy")
