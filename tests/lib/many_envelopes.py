# many_envelopes: fills a test network with as many envelopes and policies as a datacenter has.
"""    copied = many_envelopes.fill(w, 100_000, 200)  # w has one envelope in net/config, and may be running
    config = copied.seal_real("c" * 32, 7)         # an envelope that opens, under policy p7: `enfilade open --config CONFIG OPERATION`

The policies p0, p1, … are copies of that envelope's policy, published and activated with the real commands. The envelopes are copies of it
under other ids, in net/config/envelopes. Their owner has signed each one, so nodes and commands do as much work as for a real one. They do
not open, because their shares are the original's. Sealing each one would take a hundred times as long."""
import hashlib
import os
import re

import testnet

PUBLISHED_AT_ONCE = 60


def name_of(number):
    """The id of the envelope with this number. Spread as random ones are: ids in order would flatter a store."""
    return hashlib.sha256(b"%d" % number).hexdigest()[:32]


def split(file):
    """-> the text of a note, the names of its signers"""
    text, _, signatures = file.read_text().partition("\n\n")
    return text + "\n", [line.split()[1] for line in signatures.splitlines()]


def field(text, key):
    return re.search(rf"(?m)^{key}: (\S+)", text)[1]


def with_fields(text, **values):
    for key, value in values.items():
        text, count = re.subn(rf"(?m)^{key}: \S+", f"{key}: {value}", text, count=1)
        assert count == 1, f"the text has no {key}"
    return text


class Copies:
    def __init__(self, w):
        self.w, self.folder = w, w.net / "config/envelopes"
        self.text, (self.owner,) = split(min(w.net.glob("config/envelope-*.note")))
        self.policy_text, self.policy_signers = split(w.net / f"config/policy-{field(self.text, 'policy')}.note")
        self.sign = self.signer(self.owner)
        self.policies = []  # (name, hash)
        self.count = 0

    def key_file(self, name):
        return self.w.net / "keys" / (name.partition("/")[2].replace("/", "-") + ".pem")

    def signer(self, name):
        return testnet.signer(self.key_file(name), name)

    def add_policies(self, count, everywhere=True):
        """everywhere: into the folders of all nodes and of the client, as `network publish` does; else the server's alone."""
        signers, files = [self.signer(name) for name in self.policy_signers], []
        for name in (f"p{i}" for i in range(len(self.policies), len(self.policies) + count)):
            text = with_fields(self.policy_text, name=name)
            files.append((self.w.tmp if everywhere else self.w.net / "config") / f"policy-{name}.note")
            files[-1].write_text(text + "\n" + "".join(sign(text)[len(text) + 1:] for sign in signers))
            self.policies.append((name, hashlib.sha256(text.encode()).hexdigest()))
        for at in range(0, len(files) if everywhere else 0, PUBLISHED_AT_ONCE):
            self.w.run("network", "publish", self.w.net, *files[at:at + PUBLISHED_AT_ONCE])
        self.w.run("document", "status", "--network", self.w.net)

    def text_of(self, number, **values):
        """The text of the envelope with this number, but for these keys."""
        policy, policy_hash = self.policies[number % len(self.policies)]
        return with_fields(self.text, **{"id": name_of(number), "policy": policy, "policy_hash": policy_hash} | values)

    def file_of(self, number):
        return self.folder / f"envelope-{name_of(number)}.note"

    def put(self, file, note):
        """Whole, since a node may be looking."""
        self.folder.mkdir(exist_ok=True)
        (self.folder / ".new").write_text(note)
        os.rename(self.folder / ".new", file)

    def add_envelopes(self, count, **values):
        """So many more, under the policies in turn."""
        texts = [self.text_of(i, **values | {"id": "@ID@"}) for i in range(len(self.policies))]
        for number in range(self.count, self.count + count):
            self.put(self.file_of(number), self.sign(texts[number % len(texts)].replace("@ID@", name_of(number))))
        self.count += count

    def seal_real(self, name, policy, secret="open sesame"):
        """An envelope with this id that opens, sealed to the original's members under the policy with this number.
        -> the client.yaml that expects it"""
        stages = [f"{found[1]}:{found[2]}:" + ",".join(re.findall(r"node: (\S+)", found[3]))
                  for found in re.finditer(r"(?ms)^  - name: (\S+)\n    need: (\d+)\n(.*?)(?=^  - name|\Z)", self.text)]
        documents = self.w.net / "config"
        (self.w.tmp / "secret").write_text(secret)
        self.folder.mkdir(exist_ok=True)
        self.w.run("seal", *(word for kind in ("root", "roster") for word in ("--documents", documents / f"{kind}.note")),
                   "--operation", field(self.text, "operation"), "--policy", documents / f"policy-{self.policies[policy][0]}.note",
                   "--id", name, *(word for stage in stages for word in ("--stage", stage)), "--owner-key", self.key_file(self.owner),
                   "--in", self.w.tmp / "secret", "--out", self.folder / f"envelope-{name}.note")
        config = self.w.config(name)
        config.write_text(self.w.config().read_text().replace(field(self.text, "id"), name))
        return config


def fill(w, envelopes, policies):
    """A running server says "N new documents from …/envelopes" after each sweep that found some."""
    copied = Copies(w)
    copied.add_policies(policies)
    copied.add_envelopes(envelopes)
    return copied
