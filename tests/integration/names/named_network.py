# named_network: a network whose nodes hold secrets with names, and workloads that have only the root.
"""The envelopes are made with `enfilade seal`, and the reference computes their ids, so these tests do not depend on `secret put`."""
import shutil

import testnet
import yaml
from enfilade_ref import note, walk

MEMBERS = ("gate:1:n1,n2", "final:1:n3")


def id_of(w, name):
    return walk.secret_name_id(w.domain, note.vkey_read(w.owner).public, name).hex()


def sealed(w, name, version, value, role=None, id_=None, members=MEMBERS):
    """Returns the signed envelope. With `role`, another owner seals under the same id, and the envelope has no name."""
    out = w.dir / "sealed.note"
    out.unlink(missing_ok=True)
    (w.dir / "value").write_text(value)
    stages = [word for stage in members for word in ("--stage", stage)]
    w.run("seal", "--operation", "unlock", "--id", id_ or id_of(w, name), "--generation", version, "--policy", w.policy, *stages,
          "--owner-key", w.key_file(role or w.owner_role), "--in", w.dir / "value", "--out", out, config="client")
    if role:
        return out.read_text()
    text = out.read_text().split("\n\n")[0].replace("\nissued: ", f"\n# secret-name: {name}\nissued: ") + "\n"
    return testnet.signer(w.owner_key, f"{w.domain}/owner/{w.owners[0]}")(text)


def directories(w):
    return [w.served, *(w.net / "nodes" / node / "documents" for node in w.nodes)]


def store(w, name, version):
    """Gives all nodes this version, whose value is "NAME VERSION". Returns its envelope."""
    envelope = sealed(w, name, version, f"{name} {version}")
    for directory in directories(w):
        (directory / f"envelope-{id_of(w, name)}-{version}.note").write_text(envelope)
    return envelope


def network(label, **options):
    """It is not started. shop/db has the versions 1 to 3, and shop/api has one. Version 1 of shop/rotated is withdrawn, and shop/gone is
    removed. `envelopes` has every version, and `old_status` is the status from before the withdrawals."""
    w = testnet.Network(label, mirrors=False, owners=("dba", "other"), sealed_to=MEMBERS, **options)
    w.old_status = (w.served / "status.note").read_text()
    w.envelopes = {(name, version): store(w, name, version) for name in ("shop/rotated", "shop/gone") for version in (1, 2)}
    w.new_status("--withdraw-older")
    for directory in directories(w):
        for name, version in (("shop/rotated", 1), ("shop/gone", 1), ("shop/gone", 2)):
            (directory / f"envelope-{id_of(w, name)}-{version}.note").unlink(missing_ok=True)
    w.envelopes |= {key: store(w, *key) for key in (("shop/db", 1), ("shop/db", 2), ("shop/db", 3), ("shop/api", 1))}
    return w


def workload(w, label, files=(), **changes):
    """Writes a workload's own directory, with these documents in it. Returns the path of its client.yaml."""
    home = w.dir / f"workload-{label}"
    shutil.rmtree(home, ignore_errors=True)
    (home / "documents").mkdir(parents=True)
    for number, text in enumerate(files):
        (home / f"documents/{number}.note").write_text(text)
    shutil.copy(w.served / "root.note", home)
    device = yaml.safe_load(w.config().read_text())["device"]
    for key in ("certificate", "key"):
        shutil.copy(w.config().parent / device[key], home / f"{key}.pem")
    config = {"enfilade": "client/v1", "network": w.domain, "root": "root.note", "root_hash": w.root_hash, "documents": "documents",
              "state": "state", "owners": [{"prefix": "shop/", "owner": w.owner}],
              "config_servers": [{"node": "c1", "address": w.entries["c1"]["address"]}],
              "device": {"certificate": "certificate.pem", "key": "key.pem"}, **changes}
    (home / "client.yaml").write_text(yaml.safe_dump(config, width=1000))
    return home / "client.yaml"
