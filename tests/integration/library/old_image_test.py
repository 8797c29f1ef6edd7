#!/usr/bin/python3
# old_image_test: a workload image that was built years ago, and has no state, still opens its secret.
"""Three years after the images were built, the network has a third root with other keys for every role, another device CA, and only
nodes that the images never saw. The host provides the device's certificate and key. All programs run on the fake clock."""
import os
import re
import shutil
import sys
import unittest

from testnet import DAY, Network, signer
from world import BIN, TOP, execute

ROOT_KEYS = ("root-a", "root-b")


def text_of(note):
    return note.read_text().split("\n\n")[0] + "\n"


def sign(text, *keys):
    """keys: (network folder, role)"""
    notes = [signer(net / f"keys/{role}.pem", "year.example/" + role.replace("-", "/"))(text) for net, role in keys]
    return text + "\n" + "".join(note[len(text) + 1:] for note in notes)


class Image(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = w = Network("image", fake_clock=True)
        cls.addClassCleanup(w.close)
        cls.old = w.net.rename(w.dir / "old")
        cls.pinned = re.search(r"root_hash: (\w+)", (cls.old / "client/client.yaml").read_text())[1]
        w.jump(3 * 365 * DAY)
        (w.dir / "spec.yaml").write_text(w.spec_text().replace(f"{w.subnet}.1", f"{w.subnet}.2", 3))
        w.run("network", "init", w.net, "--from", w.dir / "spec.yaml")
        cls.continue_the_old_network()
        w.localnet("start")

    @classmethod
    def continue_the_old_network(cls):
        """Makes the new network the successor of the old one: the same first root, owner and envelope id."""
        w, old, new = cls.w, cls.old, cls.w.net
        config = (old / "client/client.yaml").read_text()
        old_owner, new_owner = (re.search(r"owner: (\S+)", text)[1] for text in (config, w.config().read_text()))
        shutil.copy(old / "keys/owner-dba.pem", new / "keys")
        old_keys, new_keys = ([(net, role) for role in ROOT_KEYS] for net in (old, new))
        policy = text_of(new / "config/policy-plain.note").replace(new_owner, old_owner).replace("version: 1", "version: 7")
        notes = {"root": (old / "config/root.note").read_text(),
                 "root-2": sign(text_of(old / "config/root.note").replace("version: 1", "version: 2"), *old_keys),
                 "root-3": sign(text_of(new / "config/root.note").replace("version: 1", "version: 3"), *old_keys, *new_keys),
                 "roster": sign(text_of(new / "config/roster.note").replace("version: 1", "version: 40"), (new, "roster")),
                 "policy-plain": sign(policy, (new, "policy"), (new, "owner-dba"))}
        for folder in (new / "config", new / "client/documents", *new.glob("nodes/*/documents")):
            (folder / "status.note").unlink()
            for name, note in notes.items():
                (folder / f"{name}.note").write_text(note)
        for file in new.glob("nodes/*/*.yaml"):
            file.write_text(re.sub(r"root_hash: \w+", f"root_hash: {cls.pinned}", file.read_text()))
        w.config().write_text(config)
        w.run("document", "status", "--network", new, "--first")
        w.seal(generation=2)

    def image(self, documents=("root",), server="c1", has_address=True, has_state=False):
        """-> its client.yaml"""
        folder = self.w.tmp / str(len(list(self.w.tmp.iterdir())))
        (folder / "documents").mkdir(parents=True)
        for pattern in documents:
            for note in (self.old / "config").glob(f"{pattern}.note"):
                shutil.copy(note, folder / "documents")
        if has_state:
            shutil.copytree(folder / "documents", folder / "state")
        old = (self.old / "client/client.yaml").read_text()
        address = f', address: "{self.w.subnet}.18:7600"' if has_address else ""
        device = self.w.net / "devices/web-1"
        (folder / "client.yaml").write_text(
            old[:old.index("config_servers:")].replace("state: state\n", "state: state\n" if has_state else "")
            + f"config_servers: [{{node: {server}{address}}}]\ndevice: {{certificate: {device}/device.pem, key: {device}/device.key}}\n")
        return folder / "client.yaml"

    def open(self, config):
        return execute([BIN / "enfilade", "open", "unlock", "--config", config], self.w.env)

    def test_the_command_opens(self):
        for name, how in (("only the root", {}),
                          ("expired documents", {"documents": ("*",)}),
                          ("expired state", {"documents": ("*",), "has_state": True}),
                          ("the server has another name now", {"server": "c0"}),
                          ("the address is the expired roster's", {"documents": ("*",), "has_address": False})):
            with self.subTest(name):
                done = self.open(self.image(**how))
                self.assertEqual((done.code, done.out), (0, "open sesame"), done.err)

    @unittest.skipUnless("ENFILADE_LIBRARY" in os.environ, "no library was named")
    def test_the_library_opens(self):
        python = TOP / "orchestrator/python"
        env = self.w.env | {"PYTHONPATH": str(python), "LD_LIBRARY_PATH": os.path.dirname(os.environ["ENFILADE_LIBRARY"])}
        for documents in (("root",), ("*",)):
            done = execute([sys.executable, "-B", python / "example.py", self.image(documents), "unlock"], env)
            self.assertIn("opened 11 bytes, version 2", done.out, done.err)

    def test_a_server_of_another_root_is_not_believed(self):
        """The server's roots and roster are consistent in themselves, but the image's root did not sign them."""
        config, other = self.image(), self.w.dir / "other"
        self.w.run("network", "init", other, "--from", self.w.dir / "spec.yaml")
        shutil.copy(other / "config/root.note", config.parent / "documents")
        pinned = self.w.run("document", "show", "--hash", other / "config/root.note").out.strip()
        config.write_text(config.read_text().replace(self.pinned, pinned) + "state: state\n")
        done = self.open(config)
        self.assertNotEqual(done.code, 0)
        self.assertIn("c1 sent a document that was refused", done.err)
        self.assertEqual([file.name for file in (config.parent / "state").iterdir()], ["root-1.note"])

    def test_only_members_of_the_roster_are_asked_for_more(self):
        """The peer has the true roots and roster, but is not the node that the configuration names."""
        config = self.image(server="n1")
        config.write_text(config.read_text() + "state: state\n")
        self.w.localnet("stop", "n1", "n2", "n3")
        self.addCleanup(self.w.localnet, "start")
        self.assertIn("is not n1", self.open(config).err)
        self.assertEqual(sorted(file.name for file in (config.parent / "state").iterdir()),
                         ["root-1.note", "root-3.note", "roster.note"])  # the second root changes no key, so it is not sent


if __name__ == "__main__":
    unittest.main(verbosity=2)
