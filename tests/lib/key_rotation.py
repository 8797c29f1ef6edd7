# key_rotation: rotates the keys kem, seal and peer of a test network's nodes, and uses a stolen copy of a token.
import json
import os
import re
import shutil
import signal

import yaml

import rosters
import world
from enfilade_ref import wire, wrap
from enfilade_ref.refuse import Refused
from pkcs11_tokens import SOFTHSM


def on_host(w, node, *words, code=0):
    """The host must be connected, by `rosters.connect_host`."""
    return w.run("node", *words, "--dir", rosters.host(w, node), code=code)


def result(w, node, *words):
    return json.loads(on_host(w, node, *words, "--json").out)


def spread(w):
    """Waits until every node has the signer's roster and status."""
    wanted = {(kind, int(re.search(r"\nversion: (\d+)\n", (w.net / f"config/{kind}.note").read_text())[1])) for kind in ("roster", "status")}
    os.kill(w.pid("c1"), signal.SIGHUP)

    def is_current(node):
        with wire.Control(w.state(node) / "control") as control:
            view = control.ask("ViewGet", {}, "View")
        return not view["is_catching_up"] and wanted <= {(one["type"], one["version"]) for one in view["documents"]}
    world.until(lambda: all(map(is_current, w.entries)), 15, "every node has the new roster")


def admit(w, printed, *options, code=0):
    done = rosters.admit(w, printed, *options, code=code)
    if code == 0:
        spread(w)
    return done


def step(w, node, *words):
    """Runs one step on the node's host, and admits its entry."""
    printed = result(w, node, *words)
    assert printed["state"] == "pending", printed
    admit(w, printed)


def reseal(w):
    """Publishes the next generation of each envelope that has a share under an old key, and withdraws the older ones."""
    w.run("reseal", w.served, "--owner-key", w.owner_key, "--out", w.dir / "resealed", config="client")
    w.publish(*(w.dir / "resealed").glob("*.note"))
    w.new_status("--withdraw-older")
    spread(w)


class StolenToken:
    """A copy of a node's SoftHSM tokens with their PIN, used through OpenSC's pkcs11-tool."""

    def __init__(self, etc, folder):
        config = yaml.safe_load((etc / "tokend.yaml").read_text())
        tokens = re.search(r"directories.tokendir = (.*)", (etc / config["softhsm_conf"]).read_text())[1]
        shutil.copytree(tokens, folder / "tokens")
        (folder / "softhsm2.conf").write_text(f"directories.tokendir = {folder}/tokens\n")
        self.folder, self.env = folder, os.environ | {"SOFTHSM2_CONF": str(folder / "softhsm2.conf")}
        self.words = ["pkcs11-tool", "--module", SOFTHSM]
        slot = re.search(rf"\((0x\w+)\).*\n +token label +: {config['token']}\n", self.tool("-L"))[1]  # --token-label also matches longer labels
        self.words += ["--slot", slot, "--pin", (etc / config["pin_file"]).read_text().strip()]

    def tool(self, *words):
        done = world.execute([*self.words, *words], self.env)
        assert done.code == 0, done.err
        return done.out

    def keys(self):
        """{label: id} of the private keys that can do ECDH"""
        found = re.findall(r"label: +(\S+)\n +ID: +(\w+)\n +Usage: +(.*)", self.tool("--list-objects", "--type", "privkey"))
        return {label: id_ for label, id_, usage in found if "derive" in usage}

    def unwrap(self, profile, point, context, wrapped):
        """Tries every key. Returns the plaintext, or None."""
        (self.folder / "point.der").write_bytes(wrap.point_spki(point))
        for id_ in self.keys().values():
            self.tool("--derive", "-m", "ECDH1-DERIVE", "--id", id_, "-i", self.folder / "point.der", "-o", self.folder / "z")
            try:
                return wrap.keyunwrap(wrap.DERIVE[profile]((self.folder / "z").read_bytes(), context), wrapped)
            except Refused:
                continue
        return None
