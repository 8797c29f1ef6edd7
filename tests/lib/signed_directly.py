# signed_directly: reads and publishes the documents of a founded network without the product's commands.
from cryptography.hazmat.primitives import serialization

import logins
from founded import DOMAIN
from root_chain import RootChain
from world import until


def key_of(w, who):
    return serialization.load_pem_private_key((w.home(who) / ".config/enfilade/key.pem").read_bytes(), None)


def newest(w, node, type_):
    with logins.Line(w, node) as line:
        line.log_in(key_of(w, "dave"))
        return line.get("GetDocuments", {"wants": [{"type": type_}]}, "Documents")["notes"][-1]["text"].decode()


def chain_of(w):
    return RootChain(newest(w, "c1", "root"), [(f"{DOMAIN}/{who}", key_of(w, who)) for who in ("alice", "bob")])


def has_root(w, node, version):
    """Returns whether the node has this root, and a status that names it."""
    try:
        return f"type: root\n    version: {version}\n" in newest(w, node, "status") and f"\nversion: {version}\n" in newest(w, node, "root")
    except (OSError, AssertionError, IndexError):
        return False


def publish(w, chain, after, nodes):
    """The first node gets the roots, and the others copy them from it. The signer then names the newest."""
    roster = newest(w, nodes[0], "roster")
    with logins.Line(w, nodes[0]) as line:
        line.log_in(key_of(w, "dave"))
        line.wait_s *= 10  # the node verifies and stores hundreds of roots before it answers
        assert set(line.publish(*chain.after(after), roster)) == {"ok"}
    until(lambda: w.on("c1", "document", "status", code=None).code == 0 and all(has_root(w, node, chain.version) for node in nodes), 60,
          "the nodes have the newest root")
