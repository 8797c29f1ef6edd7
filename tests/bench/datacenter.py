# datacenter: the network of the operator's scenario: nodes on loopback, what fills them, and workloads that open their secrets.
import json
import os
import pathlib
import re
import shutil
import time
from collections.abc import Sequence
from typing import Any, NamedTuple

import many_devices
import many_envelopes
import concurrent_opens
import small
import world
from enfilade_ref import wire

NETWORK = "datacenter.example"
STAGES = (("gate", 1, 2), ("vault", 2, 3), ("final", 1, 2))  # name, need, members: four visits among seven nodes
MEMBERS = sum(members for _, _, members in STAGES)
POLICY = """enfilade: policy/v1
network: {network}
name: {name}
version: 1
issued: {issued}
expires: {expires}
operations: [unlock]
owners: ["{owner}"]
chain_lifetime_s: 86400
stages:
""" + "".join(f"  - {{{{name: {name}, need: {need}, audit: confirmed, factors: {{{{device: enrolled}}}}}}}}\n" for name, need, _ in STAGES)
CLIENT = """enfilade: client/v1
network: {network}
root: documents/root.note
root_hash: {root_hash}
documents: documents
state: state
operations: [{{name: unlock, envelope: "{envelope}", owner: "{owner}"}}]
config_servers: [{{node: c1}}]
device: {{certificate: "{device}/device.pem", key: "{device}/device.key"}}
source: {source}
"""


class Failed(Exception):
    """The product did not do what an operator expects."""


class Workload(NamedTuple):
    device: str
    config: pathlib.Path
    envelope: str

    @property
    def secret(self) -> str:
        return f"the secret of {self.device}"


def dated(days: int) -> str:
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + days * 86400))


class Datacenter(world.World):
    """Every setting of nodes and workloads is the default. Nothing is made yet."""

    def __init__(self, count: int) -> None:
        self.prepare("scenario")
        self.env["ENFILADE_SPREAD"] = "yes"
        self.nodes = [f"n{i}" for i in range(1, count + 1)]
        self.policies: list[pathlib.Path] = []
        self.workloads: list[Workload] = []

    def address(self, node: str) -> str:
        return f"{self.subnet}.{10 if node == 'c1' else 10 + int(node[1:])}"

    def run(self, *arguments: object, stdin: bytes | None = None) -> str:
        """`enfilade …` at the operator's prompt. -> its output"""
        done = world.execute([world.BIN / "enfilade", *arguments], self.env | {"ENFILADE_CONFIG": str(self.config())}, 100, stdin)
        if done.code != 0:
            raise Failed(f"enfilade {' '.join(map(str, arguments))[:200]}: exit code {done.code}: {(done.err or done.out).strip()[-600:]}")
        return str(done.out)

    def key(self, role: str) -> pathlib.Path:
        return pathlib.Path(self.net / f"keys/{role}.pem")

    def pinned(self, word: str) -> str:
        return str(re.findall(rf"\b{word}: (\S+)", self.config().read_text())[0])

    # ---- what fills it

    def init(self) -> None:
        lines = [f'  - {{name: {node}, role: {"config" if node == "c1" else "hsm"}, address: "{self.address(node)}:{world.PORT}", '
                 f"region: r{i % 3}, operator: op{i % 5}}}\n" for i, node in enumerate(["c1", *self.nodes])]
        (self.dir / "spec.yaml").write_text(f"enfilade: spec/v1\nnetwork: {NETWORK}\ndevices: [operator]\nnodes:\n{''.join(lines)}")
        self.run("network", "init", self.net, "--from", self.dir / "spec.yaml")

    def enrol(self, count: int, walking: int) -> None:
        """Only those that walk have private keys; of the others there are made-up hashes."""
        ids, table = many_devices.table(self, count, walking)
        self.run("device", "enroll", "many", table, "--network", self.net)
        for device in ids[:walking]:
            self.add_workload(device, self.net / "devices" / device)

    def add_workload(self, device: str, keys: pathlib.Path) -> None:
        """Its image has root and roster, and it has an address of its own."""
        number, folder = len(self.workloads), self.dir / "workloads" / device
        workload = Workload(device, folder / "client.yaml", os.urandom(16).hex())
        for name in ("documents", "state"):
            (folder / name).mkdir(0o700, parents=True)
        for name in ("root.note", "roster.note"):
            shutil.copy(self.net / "config" / name, folder / "documents")
        source = f"127.{41 + number // 250}.{self.subnet.split('.')[2]}.{1 + number % 250}"
        workload.config.write_text(CLIENT.format(network=NETWORK, root_hash=self.pinned("root_hash"), owner=self.pinned("owner"),
                                                 envelope=workload.envelope, device=keys, source=source))
        self.workloads.append(workload)

    def sign_policies(self, count: int) -> None:
        text = self.tmp / "policy.yaml"
        for name in (f"p{i}" for i in range(count)):
            note = self.tmp / f"{name}.note"
            text.write_text(POLICY.format(network=NETWORK, name=name, issued=dated(0), expires=dated(90), owner=self.pinned("owner")))
            self.run("document", "sign", "--key", self.key("policy"), "--name", f"{NETWORK}/policy", text, note)
            self.run("document", "sign", "--key", self.key("owner-owner"), "--name", f"{NETWORK}/owner/owner", note, note)
            self.policies.append(note)
        self.run("network", "publish", self.net, *self.policies)
        self.run("document", "status", "--network", self.net)

    def seal(self) -> list[pathlib.Path]:
        """A secret for each workload. Policies take turns, and so do nodes. -> the envelopes, not published"""
        files = []
        for i, workload in enumerate(self.workloads):
            nodes = (self.nodes[(i * MEMBERS + k) % len(self.nodes)] for k in range(MEMBERS))
            stages = [word for name, need, members in STAGES
                      for word in ("--stage", f"{name}:{need}:{','.join(next(nodes) for _ in range(members))}")]
            files.append(self.tmp / f"{workload.envelope}.note")
            self.run("seal", "--operation", "unlock", "--policy", self.policies[i % len(self.policies)], *stages, "--id", workload.envelope,
                     "--owner-key", self.key("owner-owner"), "--in", "-", "--out", files[-1], stdin=workload.secret.encode())
        return files

    def publish_envelopes(self, sealed: list[pathlib.Path], count: int) -> None:
        """The sealed ones, and up to count copies of them under other ids: as well signed and as large, but nobody opens them."""
        sign, folder = small.signer(self.key("owner-owner"), f"{NETWORK}/owner/owner"), self.tmp / "envelopes"
        folder.mkdir()
        texts = [many_envelopes.split(file)[0] for file in sealed]
        for i in range(count - len(sealed)):
            name = many_envelopes.name_of(i)
            (folder / f"{name}.note").write_text(sign(many_envelopes.with_fields(texts[i % len(texts)], id=name)))
        for file in sealed:
            file.rename(folder / file.name)
        folder.rename(self.net / "config/envelopes")

    # ---- what is seen of it

    def audit(self, node: str) -> dict[str, Any]:
        with wire.Control(self.state(node) / "control") as line:
            return dict(line.ask("AuditGet", {}, "Audit"))

    def spread(self) -> None:
        """Waits until every node has in force what the newest status names."""
        status = (self.net / "config/status.note").read_text()
        version = int(re.findall(r"(?m)^version: (\d+)$", status)[0])

        def has_it(row: dict[str, Any]) -> bool:
            return any(one["type"] == "status" and one["version"] >= version for one in row.get("documents", []))

        def all_have_it() -> bool:
            done = self.enfilade("network", "status", "--json")
            return done.code == 0 and all(map(has_it, json.loads(done.out)))
        world.until(all_have_it, 30, f"every node serves under status {version}")

    # ---- walks

    def opens(self, workloads: Sequence[Workload], within_s: float) -> list[float]:
        """A process for each, begun at even intervals whether or not the others are done. -> the seconds of each, sorted"""
        ends = concurrent_opens.let_loose(self, "unlock", [workload.config for workload in workloads], within_s)
        wrong = [done for done, workload in zip(ends, workloads) if (done.code, done.out) != (0, workload.secret)]
        if wrong:
            raise Failed(f"{len(wrong)} of {len(ends)} did not get their secret: {concurrent_opens.failures(wrong).most_common(3) or 'they got another'}")
        return sorted(done.seconds for done in ends)
