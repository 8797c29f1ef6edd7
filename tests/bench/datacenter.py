# datacenter: the network of the operator's scenario, the steps that fill it, and the workloads that open their secrets.
import json
import os
import pathlib
import shutil
from collections.abc import Sequence
from typing import Any, NamedTuple

import concurrent_opens
import many_devices
import many_envelopes
import testnet
import world
from enfilade_ref import wire

NETWORK = "datacenter.example"
STAGES = (("gate", 1, 2), ("vault", 2, 3), ("final", 1, 2))  # name, need, members: four visits among seven nodes
MEMBERS = sum(members for _, _, members in STAGES)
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


class Datacenter:
    """Nodes and workloads have their default settings. `w.init` creates the network."""

    def __init__(self, count: int) -> None:
        entries = {f"n{i}": {"region": f"r{i % 3}", "operator": f"op{i % 5}"} for i in range(1, count + 1)}
        self.w = testnet.Network("scenario", count, entries=entries, domain=NETWORK, devices=["operator"], policy=None, owners=["owner"],
                                 chain_lifetime_s=testnet.DAY, sealed_to=(), init=False)
        self.w.env["ENFILADE_SPREAD"] = "yes"
        self.policies: list[pathlib.Path] = []
        self.workloads: list[Workload] = []

    def run(self, *arguments: object) -> str:
        """Runs `enfilade …` as the operator does, with ENFILADE_CONFIG set. Returns its output."""
        done = world.execute([world.BIN / "enfilade", *arguments], self.w.env | {"ENFILADE_CONFIG": str(self.w.config())}, 100)
        if done.code != 0:
            raise Failed(f"enfilade {' '.join(map(str, arguments))[:200]}: exit code {done.code}: {(done.err or done.out).strip()[-600:]}")
        return str(done.out)

    # ---- filling it

    def enrol(self, count: int, walking: int) -> None:
        """Only those that walk have private keys; of the others there are made-up hashes."""
        ids, table = many_devices.table(self.w, count, walking)
        self.run("device", "enroll", "many", table, "--network", self.w.net)
        for device in ids[:walking]:
            self.add_workload(device, self.w.net / "devices" / device)

    def add_workload(self, device: str, keys: pathlib.Path) -> None:
        """Its image has root and roster, and it has an address of its own."""
        number, folder = len(self.workloads), self.w.dir / "workloads" / device
        workload = Workload(device, folder / "client.yaml", os.urandom(16).hex())
        for name in ("documents", "state"):
            (folder / name).mkdir(0o700, parents=True)
        for name in ("root.note", "roster.note"):
            shutil.copy(self.w.net / "config" / name, folder / "documents")
        source = f"127.{41 + number // 250}.{self.w.subnet.split('.')[2]}.{1 + number % 250}"
        workload.config.write_text(CLIENT.format(network=NETWORK, root_hash=self.w.root_hash, owner=self.w.owner,
                                                 envelope=workload.envelope, device=keys, source=source))
        self.workloads.append(workload)

    def sign_policies(self, count: int) -> None:
        rules = testnet.stages(*(testnet.stage(name, need=need, audit="confirmed") for name, need, _ in STAGES))
        self.policies = [self.w.sign_policy(rules, f"p{i}") for i in range(count)]
        self.run("network", "publish", self.w.net, *self.policies)
        self.run("document", "status", "--network", self.w.net)

    def seal(self) -> list[pathlib.Path]:
        """A secret for each workload. Policies take turns, and so do nodes. -> the envelopes, not published"""
        files = []
        for i, workload in enumerate(self.workloads):
            nodes = (self.w.nodes[(i * MEMBERS + k) % len(self.w.nodes)] for k in range(MEMBERS))
            stages = [f"{name}:{need}:{','.join(next(nodes) for _ in range(members))}" for name, need, members in STAGES]
            files.append(self.w.tmp / f"{workload.envelope}.note")
            self.w.seal(to=stages, secret=workload.secret, id_=workload.envelope, policy=self.policies[i % len(self.policies)], out=files[-1])
        return files

    def publish_envelopes(self, sealed: list[pathlib.Path], count: int) -> None:
        """The sealed ones, and up to count copies of them under other ids: as well signed and as large, but nobody opens them."""
        sign, folder = testnet.signer(self.w.owner_key, f"{NETWORK}/owner/owner"), self.w.tmp / "envelopes"
        folder.mkdir()
        texts = [many_envelopes.split(file)[0] for file in sealed]
        for i in range(count - len(sealed)):
            name = many_envelopes.name_of(i)
            (folder / f"{name}.note").write_text(sign(many_envelopes.with_fields(texts[i % len(texts)], id=name)))
        for file in sealed:
            file.rename(folder / file.name)
        folder.rename(self.w.net / "config/envelopes")

    # ---- what is seen of it

    def audit(self, node: str) -> dict[str, Any]:
        with wire.Control(self.w.state(node) / "control") as line:
            return dict(line.ask("AuditGet", {}, "Audit"))

    def spread(self) -> None:
        """Waits until every node has in force what the newest status names."""
        def all_have_it() -> bool:
            done = self.w.enfilade("network", "status", "--json")
            return done.code == 0 and all(map(self.w.has_status, json.loads(done.out)))
        world.until(all_have_it, 30, f"every node serves under status {self.w.status_version()}")

    # ---- walks

    def opens(self, workloads: Sequence[Workload], within_s: float) -> list[float]:
        """A process for each, begun at even intervals whether or not the others are done. -> the seconds of each, sorted"""
        ends = concurrent_opens.open_all(self.w, "unlock", [workload.config for workload in workloads], within_s)
        wrong = [done for done, workload in zip(ends, workloads) if (done.code, done.out) != (0, workload.secret)]
        if wrong:
            why = concurrent_opens.failures(wrong).most_common(3) or "they got another"
            raise Failed(f"{len(wrong)} of {len(ends)} did not get their secret: {why}")
        return sorted(done.seconds for done in ends)
