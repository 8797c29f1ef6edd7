# proof_history: takes setup.md's network through opens, a join, a removal and a reset of the clock, and keeps an honest proof of each.
"""    history = History(w)        # w is Administered(..., fake_clock=True). Its nodes are stopped afterwards.
    history.proofs["first"]     # bytes
    history.root                # the hash of the second root. The reset of the clock makes a third.
    history.opens               # [Open], as the workload saw them

    early    one open, after a new administrator has made a second root necessary
    first    also an open under the policy `other`, and two secrets in one walk
    other    the same time, for that policy
    joined   a day later, for the policy `five`, whose only member n5 has just joined. n4 does not name n5 yet, and its clock is ahead.
    settled  the same, once n4 has named n5
    left     the same, after the removal of n5, whose salt is then lost
    ahead    while all clocks are ten hours ahead
    across   after the reset, with an open that is dated within `ahead`
    after    for a period that begins after the reset"""
import collections
import concurrent.futures
import json
import re
import time

import yaml

import proofs
import world

NODES = ("n1", "n2", "n3", "n4")
HOUR_S = 3600
N4_AHEAD_S = 240  # less than the five minutes by which a node backdates its TLS certificate

Open = collections.namedtuple("Open", "policy secret began_ms ended_ms")


class History:
    def __init__(self, w):
        self.w, self.proofs, self.opens = w, {}, []
        self.first_root = proofs.root_of(w.invitation)
        self.open_some()
        self.join_and_leave()
        self.root = proofs.root_of(w.invitation)
        self.reset_the_clock()
        for host in ("c1", *NODES):
            w.node(host, "stop")

    def now_ms(self):
        return int((time.time() - self.w.behind_s + self.w.ahead_s) * 1000)

    def next_second_ms(self):
        """--since has whole seconds."""
        second_ms = self.now_ms() // 1000 * 1000 + 1000
        world.until(lambda: self.now_ms() > second_ms, 5, "the next second begins")
        return second_ms

    def restart(self, hosts, later_s=0, frontier_s=1):
        w = self.w
        for host in hosts:
            w.kill(host)
            config = w.etc(host) / "node.yaml"
            config.write_text(re.sub(r"(?m)^limits: .*\n", "", config.read_text()) + f"limits: {{frontier_s: {frontier_s}}}\n")
        w.behind_s -= later_s
        w.jump(0)
        with concurrent.futures.ThreadPoolExecutor(len(hosts)) as pool:
            list(pool.map(lambda host: w.node(host, "start"), hosts))

    def add_policy(self, name, *options, **stage_keys):
        policy = yaml.safe_load(self.w.on("frank", "policy", "new", "--defaults", "--name", name, "--workloads", "*", "--evidence", "none",
                                          *options).out)
        for stage in policy["stages"]:
            stage.update(stage_keys)
        (self.w.home("c1") / f"policies/{name}.yaml").write_text(yaml.safe_dump(policy, sort_keys=False, width=1000))
        self.w.change("alice", "bob", "frank")

    def put(self, name, policy):
        self.w.on("frank", "secret", "put", name, "--policy", policy, stdin=b"x")

    def open(self, policy, *names):
        arguments = [word for i, name in enumerate(names) for word in ("--env", f"V{i}={name}")]

        def opens():
            began_ms = self.now_ms()
            if self.w.on("web-1", "run", *arguments, "--", "true", code=None).code == 0:
                self.opens += [Open(policy, name, began_ms, self.now_ms()) for name in names]
                return True

        world.until(opens, 30, f"{names} open")

    def keep(self, name, policy, since_ms):
        """The proof covers the present. A put makes the logs advance."""
        now_ms = self.now_ms()
        self.put("shop/unused", "frank")
        self.proofs[name] = proofs.make(self.w, policy, since_ms, covering_ms=now_ms)

    def open_some(self):
        since_ms = self.next_second_ms()
        self.restart(NODES)
        self.w.connect("dave")
        self.w.described["administrators"].append("dave")
        self.add_policy("other")
        for name, policy in (("shop/db", "frank"), ("shop/a", "frank"), ("shop/b", "frank"), ("shop/other", "other")):
            self.put(name, policy)

        self.open("frank", "shop/db")
        self.keep("early", "frank", since_ms)
        self.open("other", "shop/other")
        self.open("frank", "shop/a", "shop/b")
        self.await_frontiers(self.now_ms())  # so that any three logs cover this open
        self.keep("first", "frank", since_ms)
        self.keep("other", "other", since_ms)

    def start_n4_ahead(self):
        w, shared = self.w, self.w.env
        (w.dir / "n4-clock").write_bytes(f"{N4_AHEAD_S - w.behind_s} {w.ahead_s}".encode().ljust(32))
        w.env = shared | {"ENFILADE_SHIFT_FILE": str(w.dir / "n4-clock")}
        self.restart(["n4"], frontier_s=HOUR_S)
        w.env = shared

    def await_frontiers(self, since_ms):
        self.put("shop/unused", "frank")
        world.until(lambda: proofs.has_frontiers_after(proofs.make(self.w, "frank", since_ms), self.first_root, since_ms), 20,
                    "every log has a confirmed FRONTIER entry")

    def pass_a_day(self):
        """A mirror that names the logs before it has caught up causes a gap until its next FRONTIER entry, which follows within a second here."""
        self.restart(("c1", *NODES), 25 * HOUR_S)
        since_ms = self.next_second_ms()
        self.await_frontiers(since_ms)
        world.until(lambda: not proofs.verify(self.w, proofs.make(self.w, "frank", since_ms), root=self.first_root).gaps, 20,
                    "every mirror has caught up")

    def join_and_leave(self):
        w = self.w
        self.pass_a_day()
        w.kill("n4")
        restarted_ms = self.now_ms() + HOUR_S * 1000
        self.restart(("c1", "n1", "n2", "n3"), 2 * HOUR_S, frontier_s=HOUR_S)
        self.start_n4_ahead()
        self.await_frontiers(restarted_ms)

        since_ms = self.next_second_ms()
        w.join("n5")
        (w.etc("n5") / "keep-names-local").touch()
        w.change("alice", "bob")
        self.add_policy("five", "--needs", "1", regions=["r5"])
        self.put("shop/five", "five")
        self.open("five", "shop/five")
        opened_ms = self.now_ms()

        self.restart(("c1", "n1", "n2", "n3", "n5"), N4_AHEAD_S + 10)
        self.proofs["joined"] = proofs.make(w, "five", since_ms, covering_ms=opened_ms + N4_AHEAD_S * 1000)

        self.restart(["n4"])
        self.keep("settled", "five", since_ms)
        w.kill("n5")
        w.describe("nodes", "n5")
        w.described["removed"] = ["node/n5"]
        w.plan("c1", "--allow-outage")
        w.sign("alice", "bob")
        w.settle()
        self.keep("left", "five", since_ms)

    def reset_the_clock(self):
        w, hosts, since_ms = self.w, ("c1", *NODES), self.next_second_ms()
        self.restart(hosts, 10 * HOUR_S)
        self.keep("ahead", "frank", since_ms)

        self.restart(hosts, -10 * HOUR_S)
        w.planned = json.loads(w.on("alice", "plan", "--reset-clock", "--sign", "--yes", "--json").out)["id"]
        w.sign("bob")
        self.open("frank", "shop/db")
        proofs.await_resets(w, NODES, since_ms)
        after_ms = self.next_second_ms()
        self.open("frank", "shop/db")
        self.keep("after", "frank", after_ms)
        self.keep("across", "frank", since_ms)
