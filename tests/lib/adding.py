# adding: changes a founded.Administered network with `add` and `remove`, as its signers do.
"""    w = adding.before_first_change("demo")
    adding.first_change(w)
    w.connect("dave")
    adding.agree(w, ("alice", "bob"), "add --auditors dave", "dave")     # the last argument names those whose lines they have"""
from founded import Administered
from world import until

FIRST = "add --admins alice,bob,carol --team shop/=frank,heidi --nodes c1=alice,n1=alice,n2=bob,n3=carol,n4=frank --signers c1,n2 --workloads web-1"
EVERYBODY = "c1 n1 n2 n3 n4 alice bob carol frank heidi web-1"


def lines(w, names):
    """Returns the lines that these people and hosts have printed last."""
    return "".join(f"  - {{name: {row['name']}, {field}: {row[field]}}}\n"
                   for section, field in (("holders", "key"), ("nodes", "fingerprint"), ("workloads", "fingerprint"))
                   for row in w.described[section] if row["name"] in names.split())


def run(w, who, command, names="", more="", code=0):
    return w.on(who, *command.split(), stdin=(lines(w, names) + more).encode(), code=code, seconds=150)


def agree(w, signers, command, names=""):
    """Returns what each signer has seen, when the change is in force."""
    seen = [run(w, who, command, names).out for who in signers]
    assert " is applied." in seen[-1], seen[-1]
    w.settle("alice")
    return seen


def before_first_change(name, **how):
    """Returns the hosts and people of setup.md, who have all asked to join."""
    w = Administered(name, complete=False, **how)
    for node in ("n1", "n2", "n3", "n4"):
        w.join(node, *["--status-key"] * (node == "n2"))
    w.connect_holders()
    w.connect("heidi")
    w.enroll("web-1")
    return w


def first_change(w):
    seen = agree(w, ("c1", "alice", "bob", "frank"), FIRST, EVERYBODY)
    until(lambda: not w.running("c1", "join"), 10, "c1 has deleted the founding key")
    return seen
