# signers: hosts with status keys, and changes that are written without the product.
import hashlib
import itertools
import re
import subprocess
import time

from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ed25519

import connected
import logins
import many_devices
import shutdown
import testnet
import wording
import world
from logins import public
from world import until

ROLES = {"root": ("root-a", "root-b"), "roster": ("roster",), "inventory": ("inventory",), "policy": ("policy", "owner-dba", "owner-shop")}
EDIT_ROLES = {"revoke-node": "roster", "revoke-device": "inventory", "halt-policy": "policy"}


def text_of(note):
    return note.partition("\n\n")[0] + "\n"


def field(note, name):
    return re.search(rf"(?m)^{name}: (.*)$", note)[1]


def block(key, text):
    return f"{key}: {len(text.encode())}\n{text}"


class Host:
    """A machine with its own directory, cache and status key. The root does not have a new key."""

    def __init__(self, net, name, key=None):
        self.net, self.dir, self.process = net, net.w.dir / f"host-{name}", None
        self.name, self.key = f"{net.w.domain}/{name}", key or ed25519.Ed25519PrivateKey.generate()
        self.dir.mkdir()
        (self.dir / "key.pem").touch(0o600)
        (self.dir / "key.pem").write_bytes(self.key.private_bytes(serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8,
                                                                  serialization.NoEncryption()))
        self.env, self.cache = net.w.env | {"HOME": str(self.dir)}, self.dir / ".config/enfilade/cache"
        self.run("connect", net.connected.invitation, "--key", self.dir / "key.pem")
        net.w.cleanups.callback(lambda: self.process and shutdown.end(self.process))

    def run(self, *arguments, code=0):
        done = world.execute([world.BIN / "enfilade", *arguments], self.env)
        assert code in (None, done.code), f"{arguments}: exit {done.code}: {done.out}{done.err}"
        return done

    def spawn(self, *arguments, env=None):
        self.kill()
        with open(self.dir / "log", "w", encoding="utf-8") as log:
            self.process = subprocess.Popen([world.BIN / "enfilade", *arguments], env=self.env | (env or {}), stdin=subprocess.DEVNULL,
                                            stdout=log, stderr=log)
        return self.process

    def log(self):
        return (self.dir / "log").read_text()

    def logs(self, text, seconds=10):
        try:
            until(lambda: text in self.log(), seconds, f"{self.name} logs '{text}'")
        except world.Late as late:
            raise AssertionError(f"{late}:\n{self.log()[-2000:]}") from None

    def start(self, *options, says=wording.SIGNER_ACTIVE, env=None):
        self.spawn("signer", *options, env=env)
        self.logs(says, 15)

    def stop(self):
        self.process.terminate()
        assert self.process.wait(world.LONG_S) == 0, self.log()

    def kill(self):
        if self.process is not None:
            self.process.kill()
            self.process.wait()


class Net:
    """Two HSM nodes and a configuration server. `first` has the network's status key."""

    def __init__(self, name, **options):
        self.w = w = testnet.Network(name, **{"nodes": 2, "mirrors": False, "owners": ("dba", "shop"),
                                              "rules": testnet.stages(testnet.stage("gate")), "sealed_to": ["gate:1:n1,n2"], **options})
        self.sources = (f"{w.subnet}.{number}" for number in itertools.cycle(range(30, 250)))
        self.nonce, self.connected = itertools.count(), connected.Connected(network=w)
        self.first = Host(self, "status", logins.key_of(w, "status"))

    def line(self, node, role="roster"):
        line = logins.Line(self.w, node, next(self.sources))
        line.log_in(logins.key_of(self.w, role))
        return line

    def held(self, kind, node="n1"):
        """Returns the node's newest document of this type, or "" while a new root has retired that document's signer."""
        with self.line(node) as line:
            want = {"type": kind, "name": self.w.policy_name if kind == "policy" else ""}
            notes = line.get("GetDocuments", {"wants": [want]}, "Documents")["notes"]
            return notes[-1]["text"].decode() if notes else ""

    def everywhere(self, kind, condition, seconds=10):
        until(lambda: all(condition(self.held(kind, node)) for node in self.w.entries), seconds, f"all nodes have the {kind}")

    def put(self, topic, body, role="roster", nodes=None, readers=()):
        for node in nodes or self.w.entries:
            with self.line(node, role) as line:
                item = {"topic": topic, "body": body.encode(), "readers": [{"hash": public(one.key)} for one in readers]}
                posted = line.get("ItemPut", {"item": item}, "Posted")
                assert posted["code"] == 0, posted

    def items(self, prefix, node="n1"):
        with self.line(node) as line:
            found = line.get("ItemsGet", {"prefix": prefix, "with_bodies": 1}, "Items")["items"]
            return {one["topic"]: one["body"].decode() for one in found}

    def signer(self, node="n1"):
        with self.line(node) as line:
            return line.get("ViewGet", {}, "View")["signer"]

    # ---- changes

    def next_text(self, kind):
        """Each call returns a different text."""
        return many_devices.next_version_text(self.held(kind)) + f"# draft {next(self.nonce)}\n"

    def root_with(self, *hosts):
        """Returns the text of the next root, in which these hosts have the status role."""
        head, mark, rest = self.next_text("root").partition("role: status")
        names = ", ".join(logins.vkey(host.key, host.name) for host in hosts)
        return head + mark + rest[:rest.index("[") + 1] + names + rest[rest.index("]"):]

    def change(self, *steps):
        """A step is a list of texts and of edits, such as "revoke-device: web-1"."""
        with self.line("n1") as line:
            roots = line.get("GetDocuments", {"wants": [{"type": "root"}]}, "Documents")["notes"]
        base = [one["text"].decode() for one in roots] + [self.held(kind) for kind in ("roster", "inventory", "policy", "status")]
        text = f"enfilade: change/v1\nnetwork: {self.w.domain}\ncreated: {time.strftime('%FT%TZ', time.gmtime())}\n"
        text += "".join(block("base", note) for note in base)
        for number, step in enumerate(steps, 1):
            text += f"step: {number}\n" + "".join(block("document", one) if one.startswith("enfilade:") else f"{one}\n" for one in step)
        return Change(self, text + "end: change\n")

    def apply_by_hand(self, host, *steps):
        host.run("change", "apply", self.change(*steps).post().sign().id)

    def age_roster(self):
        """The roster has 30 days left. This makes them the last of 430, so that its renewal is due."""
        issued = time.strftime("issued: %FT%TZ", time.gmtime(time.time() - 400 * testnet.DAY))
        self.apply_by_hand(self.first, [re.sub(r"issued: \S+", issued, self.next_text("roster"))])


class Change:
    def __init__(self, net, text):
        self.net, self.text, self.hash = net, text, hashlib.sha256(text.encode()).hexdigest()
        self.id, steps = self.hash[:32], text[text.index("\nstep: 1\n"):]
        self.documents = [steps[found.end():found.end() + int(found[1])] for found in re.finditer(r"(?m)^document: (\d+)\n", steps)]
        self.roles = {role for one in self.documents for role in self.roles_of(one)}
        self.roles |= {role for edit, role in EDIT_ROLES.items() if f"\n{edit}: " in steps}

    @staticmethod
    def roles_of(text):
        return ROLES[field(text, "enfilade").partition("/")[0]]

    def post(self, readers=()):
        self.net.put(f"change/{self.id}", self.text, readers=readers)
        return self

    def statement(self, kind, role):
        text = f"enfilade: change-{kind}/v1\nnetwork: {self.net.w.domain}\nchange: {self.hash}\n"
        key = logins.key_of(self.net.w, role)
        return f"key: {public(key).hex()}\n{kind}: {key.sign(text.encode()).hex()}\n"

    def sign(self, *roles):
        for role in roles or sorted(self.roles):
            key = logins.key_of(self.net.w, role)
            lines = "".join(f"document: {key.sign(one.encode()).hex()}\n" for one in self.documents if role in self.roles_of(one))
            record = f"enfilade: change-signature/v1\nchange: {self.hash}\n{self.statement('approval', role)}{lines}end: signature\n"
            self.net.put(f"change/{self.id}/signatures", record)
        return self

    def cancel(self):
        self.net.put(f"change/{self.id}/cancelled", self.statement("cancellation", "roster"))
        return self

    def is_in(self, status):
        """Does this status name the last document?"""
        return hashlib.sha256(self.documents[-1].encode()).hexdigest() in status

    def wait(self, seconds=10):
        self.net.everywhere("status", self.is_in, seconds)
