#!/usr/bin/python3
# reference_test: generator and judges agree with reference.py on random networks: reference_test.py CHOOSE [NETWORKS [FIRST-SEED]]
"""What is generated is admissible, meets the needs and is the cheapest; when nothing is generated, nothing admissible exists; a node
admits the chains and lineups that the reference admits, and no others. The negative control gives the product a policy without its
rules, and must be noticed."""
import collections
import hashlib
import importlib.util
import json
import pathlib
import random
import re
import subprocess
import sys
import tempfile

import yaml

import only_case
import reference
from enfilade_ref import note, strict, wrap
from enfilade_ref.vectors_make import Stream

# The reference implementation's in-memory network. `import world` would find the module of that name in tests/lib.
SPEC = importlib.util.spec_from_file_location("made", pathlib.Path(__file__).resolve().parents[2] / "vectors/python/world.py")
made = importlib.util.module_from_spec(SPEC)
SPEC.loader.exec_module(made)

STREAM = Stream("chains")
NODES = {f"n{i}": made.Node(STREAM, f"n{i}", 0) for i in range(12)}
ROWS = {name: node.roster_text(i) for i, (name, node) in enumerate(NODES.items())}
SEAL = {name: made.b64(wrap.key_point(node.seal)) for name, node in NODES.items()}
OWNER = note.seed_key(STREAM.take(32), f"{made.NET}/owner/dba")[1]
ZERO = "00" * 32


def digest(text):
    return hashlib.sha256(text.encode()).hexdigest()


def template_text(template, lax):
    stages = [{"name": f"s{i}", "need": s["need"], "audit": "local", "factors": {"device": "enrolled"},
               **{f"min_{trait}s": least for trait, least in s["least"].items() if not lax},
               **{f"{trait}s": only for trait, only in s["only"].items()}, **({"order": "in_turn"} if s["in_turn"] else {})}
              for i, s in enumerate(template["stages"])]
    more = {"distinct": template["distinct"], "apart": [{"stages": [f"s{a}", f"s{b}"], "by": by} for a, b, by in template["apart"]]}
    return {"stages": stages, **{key: value for key, value in more.items() if value and not lax}}


def lines(fields):
    return "".join(f"{key}: {json.dumps(value)}\n" for key, value in fields.items() if value)


def texts(net, lax):
    body = template_text(net.templates[""], lax) if "" in net.templates else {
        "templates": [{"name": name, **template_text(t, lax)} for name, t in net.templates.items()],
        "classes": [{"name": name, "templates": allowed} for name, allowed in net.classes.items()]}
    policy = made.head("policy", 90) + lines({"name": "p", "operations": ["open"], "owners": [note.vkey_text(OWNER)],
                                              "chain_lifetime_s": 3600, **body})
    stages = [{"name": f"s{i}", **({"template": template} if template else {}), "need": need, "members": [
        {"slot": slot, "node": name, "profile": 1, "seal": SEAL[name], "point": SEAL[name], "sealed": made.b64(bytes(72)), "commitment": ZERO}
        for slot, name in enumerate(names, 1)]} for template, sharing in net.sealed.items() for i, (need, names) in enumerate(sharing)]
    envelope = made.head("envelope", 90).replace("version:", "generation:") + lines({
        "id": "01" * 16, "owner": OWNER.public.hex(), "operation": "open", "policy": "p", "policy_hash": digest(policy), "commitment": ZERO,
        "payload_hash": ZERO, "payload_length": 99, "templates": [{"name": t, "key": made.b64(bytes(40))} for t in net.sealed if t],
        "stages": stages})
    roster = made.head("roster", 30) + "nodes:\n" + "".join(
        re.sub(r"(region|operator|vendor): \w+", lambda found, has=traits: f"{found[1]}: {has[found[1]]}", ROWS[name])
        for name, traits in net.nodes.items())
    named = [{"type": kind, "version": 1, "hash": ZERO} for kind in ("root", "roster", "inventory")]
    out = sorted(net.out)
    status = made.head("status", 1) + lines({"documents": [*named, {"type": "policy", "name": "p", "version": 1, "hash": digest(policy)}]})
    status += f"revocations: {json.dumps([{'kind': 'node', 'id': name} for name in out[::2]])}\n"
    status += f"halts: {json.dumps([{'node': name} for name in out[1::2]])}\nwithdrawn: []\n"
    return {"policy": policy, "envelope": envelope, "roster": roster, "status": status}


def wishes(dice, net):
    regions = sorted({node["region"] for node in net.nodes.values()})
    needs = {"class": dice.choice("ab"), "regions": dice.sample(regions, max(1, len(regions) - 1)), "avoid_regions": [dice.choice(regions)],
             "latency_ms": dice.randint(30, 250), "near": dice.choice(regions), **{f"min_{t}s": dice.randint(2, 4) for t in reference.TRAITS}}
    hints = {name: None if dice.random() < 0.1 else dice.randint(1, 90) for name in net.nodes if dice.random() < 0.8}
    return {key: value for key, value in needs.items() if dice.random() < 0.2}, hints


class Product:
    def __init__(self, process, folder):
        self.process, self.folder, self.seen, self.documents = process, folder, collections.Counter(), {}

    def ask(self, *words):
        print(*words, file=self.process.stdin, flush=True)
        return self.process.stdout.readline().strip()

    def load(self, documents):
        self.documents = documents
        for name, text in documents.items():
            (self.folder / name).write_text(text)
        answer = self.ask("load", self.folder)
        if answer != "ok":
            raise RuntimeError(answer)

    def generates(self, net, ways, needs, hints):
        answer = self.ask("choose", *(f"{key}={','.join(value) if isinstance(value, list) else value}" for key, value in needs.items()),
                          *(f"{name}:{'down' if ms is None else ms}" for name, ms in hints.items()))
        good = [way for way in ways if net.meets(*way, needs, hints)]
        self.seen[answer.split()[0]] += 1
        assert (answer == "ok") == bool(good), f"{answer}; the reference has {good[:1]} for {needs}"
        if not good:
            assert not ways or answer.startswith("needs"), f"{answer}, though there is a chain without needs"
            return
        chain = yaml.load((self.folder / "chain").read_text(), yaml.CSafeLoader)
        template, judged = chain.get("template", ""), "lineup" in chain
        listed = [(stage["need"], [member["node"] for member in stage["members"]]) for stage in chain["stages"]]
        first = [set(names[:need]) for need, names in listed]

        def cost(way):
            return not reference.is_up(way[1], hints), sum(map(len, way[1]))
        chosen = [way for way in good if way[0] == template and list(map(set, way[1])) == first]
        assert chosen, f"{template} {first} is not admissible, or does not meet {needs}"
        assert cost(chosen[0]) == min(map(cost, good)), f"{chosen[0]} is not the cheapest"
        assert net.admits_chain(template, listed, judged), f"{chain} lists too many"
        self.seen["generated judged"] += judged

    def judges(self, net, dice):
        template = dice.choice(list(net.sealed))
        sealed, judged = net.sealed[template], dice.random() < 0.5
        listed = [(need, dice.sample(names, dice.randint(need, len(names)))) for need, names in sealed]

        def slot(stage, name):
            return sealed[stage][1].index(name) + 1
        (self.folder / "chain").write_text("enfilade: chain/v1\n" + lines({
            "network": made.NET, "operation": "open", "policy": digest(self.documents["policy"]), "envelope": digest(self.documents["envelope"]),
            "not_after": strict.time_text(made.NOW + 60000), "template": template, "lineup": "judged" * judged, "stages": [
                {"name": f"s{i}", "need": need, "members": [{"slot": slot(i, name), "node": name} for name in names]}
                for i, (need, names) in enumerate(listed)]}))
        admitted = net.admits_chain(template, listed, judged)
        assert (self.ask("check") == "ok") == admitted, f"chain {listed}, judged {judged}: the reference says {admitted}"
        self.seen[f"chain {admitted}"] += 1
        for _ in range(4 * admitted):  # does a walk get through every door, each judging what it is shown?
            lineup = tuple(tuple(dice.sample(names, need)) for need, names in listed)
            seats = [[f"{i + 1}:{slot(i, name)}" for name in names] for i, names in enumerate(lineup)]
            passes = all(self.ask("check", *sum(seats[:i], []), own) == "ok" for i, stage in enumerate(seats) for own in stage)
            assert passes == net.admits(template, lineup), f"lineup {lineup} of {template}: the doors say {passes}"
            self.seen[f"lineup {passes}"] += 1

    def compare(self, seed, lax=False):
        dice = random.Random(seed)
        net = reference.Network(dice, list(NODES)[:dice.randint(7, 12)])
        self.load(texts(net, lax))
        ways = net.ways()
        try:
            for _ in range(5):
                self.generates(net, ways, *wishes(dice, net))
                self.judges(net, dice)
        except AssertionError as error:
            return f"seed {seed}: {error}"
        return None


def main(program, count="200", first="0"):
    seeds = only_case.select(range(int(first), int(first) + int(count)), lambda seed: f"seed {seed}:")
    with tempfile.TemporaryDirectory() as folder, subprocess.Popen([program], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as p:
        product = Product(p, pathlib.Path(folder))
        wrong = [words for seed in seeds if (words := product.compare(seed))]
        print(*wrong, dict(product.seen), sep="\n")
        if not only_case.TEXT:  # a few seeds do not reach every kind of answer
            wrong += [kind for kind in ("ok", "needs", "unavailable", "generated judged", "chain True", "chain False", "lineup True", "lineup False")
                      if product.seen[kind] < 10]
        assert any(product.compare(seed, lax=True) for seed in range(50)), "a product without the rules agrees too"
    return 1 if wrong or p.returncode else 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
