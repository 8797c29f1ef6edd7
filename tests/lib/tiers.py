# tiers: a network whose policy has templates of several strengths, for the tests of what an owner can do with them.
"""n1 serves the gate, n2 the final stage, and n3 any stage before the gate. The workload gets its envelopes directly from the owner."""
import shutil

import testnet
import world

MARK = "# shares-bound: template\n"


def templates(*names, gate=testnet.ENROLLED, first=()):
    """The templates are equal but for their names. first: the names of stages before the gate."""
    stages = [*map(testnet.stage, first), testnet.stage("gate", gate), testnet.stage("final")]
    return testnet.templates(**dict.fromkeys(names, stages))


PLAIN, TIERS = testnet.gate_and_final(), templates("routine", "guarded", "strict")


def network(rules):
    w = testnet.Network("owner", domain="tiers.example", mirrors=False, owners=["owner"], policy="tiers", operations=["unlock", "rehearse"],
                        chain_lifetime_s=testnet.DAY, rules=rules, sealed_to=())
    w.secrets.clear()
    w.make_patient()
    w.localnet("start")
    return w


def seal(w, name, *options, first=()):
    return w.seal(*options, name=name, operation="unlock", to=(*first, "gate:1:n1", "final:1:n2"), out=w.client_envelope(name))


def new_status(w, *options):
    """Afterwards the owner and the configuration server have it."""
    w.new_status(*options)
    shutil.copy(w.served / "status.note", w.net / "client/documents")
    world.until(lambda: w.has_status(w.status()["c1"]), 30, "c1 has the status")


def activate(w, rules):
    w.publish_next_policy(rules)
    new_status(w)
