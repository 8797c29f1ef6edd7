# status_keys: writes roots and statuses for the network of setup.md by hand, and offers them to single nodes.
"""    keys = StatusKeys(w)                         # w is a founded.Administered
    keys.offer_all(keys.root("c1", "karl"))      # the next root, with these status keys. A new name gets a new key.
    keys.offer("n1", keys.status("karl", revoked=["web-1"]))"""
import re
import subprocess
import time

import yaml
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ed25519

import founded
import logins
import root_chain
import signed_directly
from enfilade_ref import note
from founded import DOMAIN
from world import until

NODES = ("c1", "n1", "n2", "n3", "n4")
ROOT_ROLE = ("alice", "bob")
HIGHEST_VERSION = 2 ** 63 - 1
DAY_S = 86400


def text_of(signed):
    return signed.partition("\n\n")[0] + "\n"


def version_of(signed):
    return int(re.search(r"(?m)^version: (\d+)$", signed)[1])


def with_value(text, key, value):
    """Replaces a key of the top level, with the lines that belong to it."""
    edited, count = re.subn(rf"(?m)^{key}:.*\n(  .*\n)*", f"{key}: {value}\n", text)
    assert count == 1, text
    return edited


def date(from_now_s):
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + from_now_s))


class StatusKeys:
    def __init__(self, w):
        self.w, self.made = w, {}

    def key(self, who):
        if who == "c1":
            return serialization.load_pem_private_key(next(self.w.etc("c1").rglob("status.pem")).read_bytes(), None)
        if (self.w.dir / who / ".config/enfilade/key.pem").exists():
            return signed_directly.key_of(self.w, who)
        return self.made.setdefault(who, ed25519.Ed25519PrivateKey.generate())

    def sign(self, text, *signers):
        return note.sign(text_of(text + "\n").encode(), *[(self.key(who), note.Key(f"{DOMAIN}/{who}", logins.public(self.key(who))))
                                                          for who in signers]).decode()

    def line(self, node):
        line = logins.Line(self.w, node)
        line.log_in(self.key("alice"))
        return line

    def held(self, node, type_="status"):
        """Returns what the node lists, which may be the status of a removed key."""
        def fetch(line):
            [entry] = [one for one in line.get("ViewGet", {}, "View")["documents"] if one["type"] == type_]
            return line.get("GetDocuments", {"wants": [{"type": type_, "hash": entry["hash"]}]}, "Documents")["notes"]

        with self.line(node) as line:
            return until(lambda: fetch(line), 5, f"{node} sends the {type_} that it lists")[-1]["text"].decode()

    def revoked(self, node):
        return [row["id"] for row in yaml.safe_load(text_of(self.held(node)))["revocations"]]

    def offer(self, node, *notes):
        """Returns the outcome of the last note."""
        with self.line(node) as line:
            return [line.publish(one) for one in notes][-1][0]

    def offer_all(self, signed, nodes=NODES):
        for node in nodes:
            outcome = self.offer(node, signed)
            assert outcome == "ok", f"{node}: {outcome}"

    def restart(self, node):
        self.w.kill(node)
        self.start(node)

    def start(self, *nodes):
        """`node start` would wait until the node serves, which it cannot do without a valid status."""
        starting = [subprocess.Popen([founded.BIN / "enfilade", "node", "start", "--dir", self.w.etc(node)], env=self.w.env_of(node),
                                     stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) for node in nodes]
        self.w.cleanups.callback(lambda: [(process.kill(), process.wait()) for process in starting])
        until(lambda: all(map(self.answers, nodes)), 20, f"{', '.join(nodes)} answer")

    def answers(self, node):
        try:
            return bool(self.held(node))
        except (OSError, AssertionError):
            return False

    def root(self, *holders):
        """Returns the next root, in which these people have the status role."""
        held = self.held("n1", "root")
        listed = ", ".join(logins.vkey(self.key(who), f"{DOMAIN}/{who}") for who in holders)
        text, count = re.subn(r"(?m)^(  - role: status\n    threshold: 1\n    keys:) .*$", rf"\1 [{listed}]", text_of(held))
        assert count == 1, held
        return self.sign(with_value(text, "version", version_of(held) + 1), *ROOT_ROLE)

    def status(self, *signers, version=None, revoked=(), is_halted=False, root_version=None, lifetime_s=3 * DAY_S):
        """Returns a status that follows that of n1 and names its root. It revokes and halts only what the arguments say."""
        text, root = text_of(self.held("n1")), self.held("n1", "root")
        text = re.sub(r"(  - type: root\n    version:) \d+\n    hash: \w+",
                      rf"\1 {root_version or version_of(root)}\n    hash: {root_chain.hash_of(root)}", text)
        values = {"version": version or version_of(text) + 1, "issued": date(min(0, lifetime_s - 1)), "expires": date(lifetime_s),
                  "revocations": "[" + ", ".join(f"{{kind: device, id: {name}}}" for name in revoked) + "]",
                  "halts": "[{network: halted}]" if is_halted else "[]"}
        for key, value in values.items():
            text = with_value(text, key, value)
        return self.sign(text, *signers)
