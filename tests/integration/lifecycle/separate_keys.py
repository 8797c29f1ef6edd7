# separate_keys: sets up four HSM nodes and a configuration server, with each signing key in a separate directory.
"""net/config is the configuration server's directory. The nodes and the workload get documents only from that server."""
import json
import re
import shutil

import testnet
import wording
import world

HSM = ("n1", "n2", "n3", "n4")


def next_version_text(path, *changes):
    """The text of a note with the next version, and with these (old, new) replacements."""
    text = path.read_text().partition("\n\n— ")[0] + "\n"
    text = re.sub(r"(?m)^version: (\d+)", lambda found: f"version: {int(found[1]) + 1}", text, count=1)
    for old, new in changes:
        assert old in text, text
        text = text.replace(old, new)
    return text


def network(name, keeps_keys=False):
    """keeps_keys: net/keys keeps a copy of every key."""
    w = testnet.Network(name, len(HSM), owners=["dba", "web"], sealed_to=("gate:1:n1,n2", "final:1:n3,n4"), fake_clock=True)
    w.enrol_another()
    for key in list((w.net / "keys").glob("*.pem")):
        w.move_key(key.stem, w.dir / key.stem, keeps_keys)
    if not keeps_keys:
        shutil.rmtree(w.net / "keys")
    return w


def signer_config(w, documents=None):
    """A configuration without device and state, for whoever signs. -> its path"""
    documents = documents or w.served
    path = w.dir / f"{documents.name}.yaml"
    path.write_text(f"enfilade: client/v1\nnetwork: year.example\nroot: {documents}/root.note\n"
                    f"root_hash: {w.root_hash}\ndocuments: {documents}\n")
    return path


def signed(w, name, text, *holders):
    path = w.dir / name
    path.write_text(text)
    w.sign(path, *holders)
    return path


def sign_status(w, *more, documents=None, code=0):
    documents = documents or w.served
    return w.run("document", "status", "--config", signer_config(w, documents), *w.key_options("status"),
                 "--out", documents / "status.note", *more, code=code)


def renew(w):
    return w.run("renew", "--config", signer_config(w), "--keys", w.dir / "status", code=None)


def named(w, kind, documents=None):
    """The version that the status names."""
    text = ((documents or w.served) / "status.note").read_text()
    return int(re.search(rf"(?s)type: {kind}\b.*?version: (\d+)", text)[1])


def notes(w):
    return {path.name: path.read_bytes() for path in w.served.glob("*.note")}


def rows(w):
    return [row for row in json.loads(w.enfilade("network", "status", "--json").out) if "error" not in row]


def wait_until(w, condition, what):
    """Nodes ask the configuration server about once a minute."""
    def holds():
        w.jump(90)
        found = rows(w)
        return found and all(map(condition, found))
    world.until(holds, 20, what)


def opens(w):
    done = world.patiently(lambda: w.enfilade("open", "unlock"), lambda done: wording.TOO_FEW_COSIGNATURES in done.err)
    assert done.out == "open sesame", done


def spread(w):
    wait_until(w, w.has_status, f"every node that runs has status {w.status_version()}")
