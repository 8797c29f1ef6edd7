#!/usr/bin/python3
"""repair_bench: moves the share of a living node in each of many envelopes, and then rebuilds that of a dead one.

It prints the time, the PKCS#11 calls for each envelope at each node that takes part, the log entries, and the delay of walks meanwhile.
ENFILADE_BIN names a build's programs. The envelopes are sealed by the Python reference, and so have no shared salts. With them, the successor
would compare one hash more."""
import argparse
import collections
import multiprocessing
import os
import statistics
import time

import logins
import many_envelopes
import metered_token
import repairs
import testnet
import world
from enfilade_ref import envelope, note

RULES = repairs.ALLOWED + testnet.stages(testnet.stage("vault", need=2, audit="confirmed"))
MEMBERS = ("n1", "n2", "n3")
LIMIT_S = 4 * 3600
SEALER = {}  # inherited by the processes that seal


def seal(number):
    name, now_ms = many_envelopes.name_of(number), int(time.time()) * 1000
    text, _ = envelope.make(os.urandom, SEALER["domain"], SEALER["signer"], SEALER["policy"], "unlock", bytes.fromhex(name), 1, SEALER["stages"],
                            b"secret %d" % number, now_ms, now_ms + 30 * testnet.DAY * 1000, is_bound=True)
    (SEALER["directory"] / f"envelope-{name}.note").write_bytes(text)


def fill(w, count):
    nodes = {node["name"]: node for node in w.document("roster")["nodes"]}
    members = [{"slot": i + 1, "node": name, "profile": nodes[name]["profile"], "seal": nodes[name]["seal"]} for i, name in enumerate(MEMBERS)]
    SEALER.update(domain=w.domain, policy=w.document("policy-plain"), directory=w.served / "envelopes",
                  signer=(logins.key_of(w, w.owner_role), note.vkey_read(w.owner)), stages=[{"name": "vault", "need": 2, "members": members}])
    SEALER["directory"].mkdir(exist_ok=True)
    with multiprocessing.Pool() as pool:
        pool.map(seal, range(count), 100)


def has_all(w, node, count):
    with logins.Line(w, node) as line:
        line.log_in(logins.key_of(w, "status"))
        page = line.get("SecretsGet", {}, "Secrets")
        found = len(page["versions"])
        while page["next"]:
            page = line.get("SecretsGet", {"after": page["next"]}, "Secrets")
            found += len(page["versions"])
    return found == count


def walk_ms(w):
    done = w.run("open", "unlock", config="client")
    assert done.out == testnet.SECRET
    return 1000 * done.seconds


def measure(w, meters, count, what, replacement):
    words = "repair", "--replace", replacement, "--json"
    repairs.consent(w, *repairs.report(w.run(*words, "--network", w.net, "--dry-run", code=3, seconds=LIMIT_S))["consents"])
    idle, busy = [walk_ms(w) for _ in range(5)], []
    before = {node: (len(meter.calls()), w.log(node).count("repair=")) for node, meter in meters.items()}
    with repairs.Opener(lambda: busy.append(walk_ms(w))) as workload:
        done = w.run(*words, "--config", w.net / "repair/client.yaml", seconds=LIMIT_S)
        workload.await_round()
    assert repairs.report(done)["repaired"] == count, done.out
    print(f"{what}: {count} envelopes in {done.seconds:.1f} s, {count / done.seconds:.0f} a second; "
          f"an open takes {statistics.median(busy):.0f} ms meanwhile, and {statistics.median(idle):.0f} ms otherwise", flush=True)
    for node, meter in meters.items():
        calls, entries = collections.Counter(meter.calls()[before[node][0]:]), w.log(node).count("repair=") - before[node][1]
        listed = ", ".join(f"{name} {number / count:.2f}" for name, number in calls.most_common() if number >= count / 100)
        if entries:
            print(f"  {node}: {entries} log entries; {calls.total() / count:.1f} token calls for each envelope ({listed})")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--envelopes", type=int, default=100_000)
    parser.add_argument("--living-only", action="store_true", help="leave out the dead node, which takes twice as long")
    options = parser.parse_args()
    count = options.envelopes
    # The walks go to n6 and n7, so that their token calls are not counted. They share the mirrors and the processors with the repair.
    with testnet.Network("repair-bench", 7, rules=RULES, sealed_to=("vault:2:n6,n7",), limits={"store_gib": 64}) as w:
        meters = {node: metered_token.attach(w, node) for node in ("n1", "n2", "n3", "n4", "n5")}
        fill(w, count)
        w.localnet("start", env={"LOCALNET_SECONDS": str(LIMIT_S)})
        for node in w.entries:
            world.until(lambda node=node: has_all(w, node, count + 1), LIMIT_S, f"{node} has all envelopes")
        measure(w, meters, count, "a living node", "n1=n4")
        if options.living_only:
            return
        w.localnet("kill", "n2")
        w.run("node", "remove", "n2", "--network", w.net, seconds=LIMIT_S)
        measure(w, meters, count, "a dead node", "n2=n5")


main()
