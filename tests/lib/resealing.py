# resealing: seals numbered envelopes and reseals them, for the tests of `enfilade reseal`.
import json
import re

import testnet
import world


def network(name, nodes=4):
    """Its stages do not wait for mirrors, so any node may be lost. Nothing is sealed yet."""
    return testnet.Network(name, nodes, rules=testnet.gate_and_final(), sealed_to=(), fake_clock=True, limits={})


def envelope(w, number, folder, secret, *more, gate="n1,n2", final="n3"):
    path = folder / f"envelope-{number:032x}.note"
    w.seal(*more, to=(f"gate:1:{gate}", f"final:1:{final}"), secret=secret, id_=f"{number:032x}", out=path)
    return path


def secret(w, number):
    """Opens it as a workload without a state directory. Returns the secret, or the error message."""
    text = re.sub(r"envelope: \w+", f"envelope: {number:032x}", w.config().read_text())
    w.config("one").write_text(re.sub(r"(?m)^state: .*\n", "", text))
    done = w.enfilade("open", "unlock", config="one")
    return done.out or done.err


def command(w, out, *words):
    return [world.BIN / "enfilade", "reseal", "--json", "--config", w.config(), "--owner-key", w.owner_key, "--out", out, *words]


def reseal(w, out, *words):
    """-> exit code, {number: line}"""
    done = world.execute(command(w, out, *words), w.env, 3000)
    return done.code, {int(line["id"], 16): line for line in map(json.loads, done.out.splitlines())}
