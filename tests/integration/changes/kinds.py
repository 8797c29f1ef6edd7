# kinds: every kind of change, for the tests that make each of them under some hardship.
"""A kind is a generator that takes the network of setup.md. It prepares what it needs up to its `yield`, and then makes the change.
Kinds can follow each other in any order. ENFILADE_SEED chooses a sample, ENFILADE_LONG=ON takes all, and ENFILADE_CASE names some."""
import itertools
import json
import os
import random

import yaml

import world
from changes import VALUE
from founded import OWNER, PREFIX, Administered
from world import until

SAMPLE_SIZE = 1
SEED = int(os.environ.get("ENFILADE_SEED", "1"))
KINDS = {}
numbers = itertools.count(5)


def kind(function):
    KINDS[function.__name__] = function
    return function


def chosen(rng):
    if "ENFILADE_CASE" in os.environ:
        return os.environ["ENFILADE_CASE"].split()
    return rng.sample(list(KINDS), len(KINDS) if os.environ.get("ENFILADE_LONG") == "ON" else SAMPLE_SIZE)


def generator():
    print(f"ENFILADE_SEED={SEED}", flush=True)
    return random.Random(SEED)


def network(name, **how):
    w = Administered(name, tpm=False, **how)
    w.on(OWNER, "secret", "put", "shop/db", stdin=VALUE.encode())
    w.described["owners"] = [{"prefix": PREFIX, "holders": [OWNER]}]
    w.described["removed"] = []
    return w


def prepare(w, name):
    """Returns a function that makes the change."""
    steps = KINDS[name](w)
    next(steps)
    return lambda: next(steps, None)


def read_secret(w, name="shop/db"):
    done = world.patiently(lambda: w.on("web-1", "secret", "get", name, code=None), lambda done: done.code == 4)
    return done.out or done.err


def status(w):
    return json.loads(w.on("carol", "network", "status", "--json", code=None).out)


# ---- steps


def change(w, *others):
    w.change(*w.described["administrators"][:2], *others)


def change_roster(w):
    """While one node is off and another has not started yet, the others may lack mirrors."""
    w.plan("c1", "--allow-outage")
    w.sign(*w.described["administrators"][:2])
    w.settle()


def change_without_file(w, *options):
    first, second = w.described["administrators"][:2]
    w.sign(first, second, change=json.loads(w.on(first, "plan", *options, "--json").out)["id"])
    w.settle(first)


def stop_something(w, *command):
    """The command exits with 4 if a node is off, although the others have the status."""
    done = w.on("c1", *command, code=None)
    assert done.code == 0 or "which is a majority" in done.err, done.err


def remove(w, section, name):
    row = next(row for row in w.described[section] if row["name"] == name)
    w.describe(section, name)
    w.described["removed"].append(f"key/{row['key']}" if section == "holders" else f"{section[:-1]}/{name}")


def new_person(w):
    name = f"person{next(numbers)}"
    w.connect(name)
    return name


def new_workload(w):
    name = f"web-{next(numbers)}"
    w.enroll(name, tpm=False)
    change(w)
    return name


def new_node(w, role, *options):
    name = f"{role}{next(numbers)}"
    w.join(name, *options)
    change_roster(w)
    return name


def revoked_workload(w):
    name = new_workload(w)
    stop_something(w, "revoke", name)
    w.describe("workloads", name)
    return name


def write_policy(w, name, **keys):
    drafts = w.home("c1") / "policies"
    (drafts / f"{name}.yaml").write_text(yaml.safe_dump(yaml.safe_load((drafts / "frank.yaml").read_text()) | {"name": name} | keys, sort_keys=False))
    change(w, OWNER)


# ---- workloads


@kind
def add_workload(w):
    yield
    new_workload(w)


@kind
def remove_workload(w):
    name = new_workload(w)
    yield
    remove(w, "workloads", name)
    change(w)


@kind
def lift_revocation(w):
    name = revoked_workload(w)
    yield
    change_without_file(w, "--lift-revocation", f"workload/{name}")
    w.described["workloads"].append({"name": name})


@kind
def drop_workload(w):
    name = revoked_workload(w)
    yield
    change_without_file(w, "--drop-revoked", name)


@kind
def reuse_name(w):
    name = revoked_workload(w)
    yield
    change_without_file(w, "--drop-revoked", name)
    w.home(name).rename(w.dir / f"former-{name}")
    w.enroll(name, tpm=False)
    change(w)


# ---- policies


@kind
def add_policy(w):
    yield
    write_policy(w, f"policy{next(numbers)}")


@kind
def edit_policy(w):
    yield
    write_policy(w, "frank", repair_wait_s=next(numbers))


@kind
def remove_policy(w):
    name = f"policy{next(numbers)}"
    write_policy(w, name)
    yield
    (w.home("c1") / f"policies/{name}.yaml").unlink()
    w.described["removed"].append(f"policy/{name}")
    change(w)


# ---- people


@kind
def add_owner(w):
    yield
    name = new_person(w)
    w.described["owners"].append({"holder": name, "prefix": f"{name}/"})
    next(row for row in w.described["workloads"] if row["name"] == "web-1").setdefault("for", [PREFIX]).append(f"{name}/")
    change(w, name)


@kind
def add_holder(w):
    yield
    w.described["owners"][0]["holders"].append(new_person(w))
    change(w, OWNER)


@kind
def remove_holder(w):
    name = new_person(w)
    w.described["owners"][0]["holders"].append(name)
    change(w, OWNER)
    yield
    w.on(name, "secret", "put", f"shop/{name}", "--policy", "frank", stdin=VALUE.encode())
    w.described["owners"][0]["holders"].remove(name)
    remove(w, "holders", name)
    change(w)
    assert read_secret(w, f"shop/{name}") == VALUE


@kind
def add_auditor(w):
    yield
    w.described.setdefault("auditors", []).append(new_person(w))
    change(w)


@kind
def replace_administrator(w):
    """The second administrator has signed the current documents. Alice and Carol stay."""
    yield
    remove(w, "holders", w.described["administrators"][1])
    w.described["administrators"][1] = new_person(w)
    change(w, "carol")


@kind
def replace_status_key(w):
    """The role goes to a person's key, and then to a new key of c1, because a removed one may not return."""
    yield
    name = new_person(w)
    w.described["roles"] = {"status": {"holders": [name]}}
    w.plan("c1", "--allow-removals")
    for who in w.described["administrators"][:2]:
        w.on(who, "change", "sign", w.planned, "--wait", "0")
    until(lambda: w.on(name, "change", "apply", w.planned, code=None).code == 0 or w.is_settled(name), 30, "the new key applies the change")

    del w.described["roles"]
    remove(w, "holders", name)
    for node in w.described["nodes"]:
        w.describe("holders", node["name"])
    (w.etc("c1") / "keys/status.pem").unlink()
    w.join("c1", "--status-key")
    w.plan("alice")
    for who in w.described["administrators"][:2]:
        w.on(who, "change", "sign", w.planned, "--wait", "0")
    w.settle("alice")


# ---- nodes


@kind
def add_node(w):
    yield
    new_node(w, "n")


@kind
def remove_standby(w):
    name = new_node(w, "c", "--status-key")
    yield
    remove(w, "nodes", name)
    remove(w, "holders", name)
    change(w)
    w.kill(name)


@kind
def add_standby(w):
    yield
    new_node(w, "c", "--status-key")


@kind
def rotate_identity(w):
    yield
    w.describe_node(w.begin("n1", "node", "rotate", "identity"))
    change_roster(w)


@kind
def rotate_keys(w):
    yield
    w.describe_node(w.begin("n2", "node", "rotate", "keys"))
    change(w)


# ---- without a file


@kind
def lift_halt(w):
    yield
    stop_something(w, "halt", "network")
    change_without_file(w, "--lift-halt", "network")


@kind
def renew(w):
    yield
    change_without_file(w, "--renew")


@kind
def reset_clock(w):
    yield
    change_without_file(w, "--reset-clock")
