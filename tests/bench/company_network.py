# company_network: builds the network of setup.md with any number of equal teams, for company_bench.py.
"""The users' commands make the teams, the policies and the secrets that web-1 opens. The rest is made more cheaply:

- The other workloads are rows with random keys, which `device enroll many` adds.
- The other secrets are copies of an envelope, which `fill_envelopes` signs with their owner's key and writes into the stores. They pass every
  verification of nodes and commands, but do not open. Importing 50,000 would take over twenty minutes of CPU time.
- `fill_ledger` appends grants to the logs. The nodes then sign them, and the mirrors fetch and verify them.

All this happens on a clock that is two hours behind, so that none of it belongs to the last minutes."""
import concurrent.futures
import contextlib
import json
import os
import pathlib
import re
import time
from collections.abc import Iterator
from typing import NamedTuple

import yaml

import copies
import costs
import figures
import founded
import many_envelopes
import world
from enfilade_ref import note, wire
from enfilade_ref.th import th

HSM_NODES = ("n1", "n2", "n3", "n4")
NODES = ("c1", *HSM_NODES)
SECRET, *WATCHED = OPENABLE = [f"shop/app0/key_{i}" for i in range(31)]
TEAMS_PER_CHANGE = 25
AGE_S = 7200
QUIET_CORES = 0.05  # nodes that use less than this together have finished the work of their start
WAIT_S = 600  # for any one step on a quiet machine


class Size(NamedTuple):
    teams: int
    policies: int
    workloads: int
    secrets: int
    entries: int  # in all logs together
    changes: int  # recent edits of other teams' policies

    def __str__(self) -> str:
        return ", ".join(f"{name}: {count:,}" for name, count in self._asdict().items())


class Team(NamedTuple):
    prefix: str
    holder: str
    policies: list[str]
    workloads: list[str]


def size_of(teams: int) -> Size:
    return Size(teams, 3 * teams, 100 * teams, 500 * teams, 10_000 * teams, min(teams - 1, 6))


def team_of(size: Size, number: int) -> Team:
    """Team 0 is that of setup.md. Its first policy, which is named after its holder, also admits web-1."""
    prefix, holder = (f"team{number}/", f"lead{number}") if number else (founded.PREFIX, founded.OWNER)
    policies = [holder] + [f"{holder}-{i}" for i in range(1, len(range(number, size.policies, size.teams)))]
    return Team(prefix, holder, policies, [f"host-{i:05}" for i in range(number, size.workloads - 1, size.teams)])


def secret_id(owner: bytes, name: str) -> str:
    return th("secret-name", founded.DOMAIN.encode(), owner, name.encode())[:16].hex()


class Company:
    """has_teams is False for release 0.4, in which a prefix has one holder and workloads need a device CA."""

    def __init__(self, size: Size, has_teams: bool) -> None:
        self.size, self.has_teams = size, has_teams
        self.teams = [team_of(size, number) for number in range(size.teams)]
        self.w = (founded.Administered if has_teams else founded.Certified)("company", fake_clock=True, behind_s=AGE_S)
        self.stopped_s = 0.0  # the CPU time of the programs that were stopped
        self.counts = self.w.home("counts")

    def run(self, who: str, *arguments: object, stdin: bytes = b"") -> str:
        return self.w.on(who, *arguments, stdin=stdin, seconds=WAIT_S).out

    def ask(self, node: str, request: str, fields: dict, answer: str) -> dict:
        with wire.Control(self.w.state(node) / "control") as line:
            return line.ask(request, fields, answer)

    def document(self, kind: str, name: str = "") -> str:
        return self.ask("c1", "GetDocuments", {"wants": [{"type": kind, "name": name}]}, "Documents")["notes"][0]["text"].decode()

    def pids(self, program: str) -> list[int]:
        return [self.w.pid(node, program) for node in NODES if self.w.running(node, program)]

    def cpu_s(self) -> float:
        return self.stopped_s + figures.processor_seconds(os.getpid(), *self.pids("node"), *self.pids("tokend"), *self.pids("signer"))

    # ---- changes

    def policy_file(self, name: str) -> pathlib.Path:
        return self.w.home("c1") / f"policies/{name}.yaml"

    def edit_policy(self, name: str) -> None:
        file = self.policy_file(name)
        file.write_text(re.sub(r"(?<=chain_lifetime_s: )\d+", lambda found: str(int(found[0]) - 1), file.read_text()))

    def write_file(self, name: str = "network.yaml", **replaced: object) -> str:
        described = {key: value for key, value in (self.w.described | replaced).items() if value}
        (self.w.home("c1") / name).write_text(yaml.dump(described, Dumper=yaml.CSafeDumper, sort_keys=False, default_flow_style=None, width=1000))
        return name

    def wait_until_applied(self, change: str) -> None:
        """Reads the signer's log, because asking the nodes would add to their cost."""
        last_step = rf"applied step (\d+) of \1 of change {change}"
        world.until(lambda: re.search(last_step, self.w.log("c1", "signer")), WAIT_S, f"change {change} is applied")

    def change(self, *owners: str) -> None:
        change = json.loads(self.run("c1", "plan", self.write_file(), "--json"))["id"]
        for who in (*owners, "alice", "bob"):
            self.run(who, "change", "sign", change, "--wait", "0")
        self.wait_until_applied(change)

    # ---- the steps of building it

    def key_of(self, holder: str) -> str:
        return next(row["key"] for row in self.w.described["holders"] if row["name"] == holder)

    def write_policies(self, team: Team, first_policy: str) -> None:
        for number, name in enumerate(team.policies):
            admitted = team.workloads[number::len(team.policies)] + ['"web-*"'] * (name == founded.OWNER)
            text = re.sub(r"(?m)^name: .*", f"name: {name}", first_policy)
            text = re.sub(r"(?m)^owners: .*", f"owners: [{self.key_of(team.holder)}]", text)
            self.policy_file(name).write_text(text.replace("[web-1]", f"[{', '.join(admitted)}]"))

    def add_teams(self) -> None:
        first_policy = self.policy_file(founded.OWNER).read_text()
        owners = self.w.described["owners"] = []
        for begin in range(0, len(self.teams), TEAMS_PER_CHANGE):
            added = self.teams[begin:begin + TEAMS_PER_CHANGE]
            for team in added:
                holders = [team.holder, f"{team.holder}-deputy"] if self.has_teams else [team.holder]
                for who in holders:
                    if who != founded.OWNER:
                        self.w.connect(who)
                owners.append({"prefix": team.prefix} | ({"holders": holders} if self.has_teams else {"holder": team.holder}))
                self.write_policies(team, first_policy)

            self.change(*(team.holder for team in added))
            self.w.invitation = self.run("alice", "invite").strip()

    def add_workloads(self) -> None:
        rows = [{"name": name, "for": [team.prefix]} for team in self.teams for name in team.workloads]
        table, inventory = self.w.tmp / "workloads.txt", self.w.home("inventory") / "inventory.note"
        table.write_text("".join(f"{row['name']} {os.urandom(96).hex(' ', 32)}\n" for row in rows))

        self.run("alice", "device", "enroll", "many", table, "--out", inventory)
        for who in ("alice", "bob"):
            self.run(who, "document", "sign", inventory)
        self.w.described["workloads"] = [{"name": "web-1", "for": [founded.PREFIX]}, *rows]

    def add_changes(self) -> None:
        for team in self.teams[1:1 + self.size.changes]:
            self.edit_policy(team.holder)
            self.change(team.holder)

    def public_key(self, holder: str) -> bytes:
        return note.vkey_read(self.key_of(holder)).public

    def fill(self, program: str, *arguments: object) -> None:
        done = world.execute([world.PROGRAMS / program, *arguments], seconds=WAIT_S)
        assert done.code == 0, done.err

    def fill_secrets(self, team: Team, envelope: str, policy_hashes: dict[str, str]) -> None:
        owner, key_name = self.public_key(team.holder), self.key_of(team.holder).partition("+")[0]
        original, key_file = self.w.tmp / "original.note", self.w.home(team.holder) / ".config/enfilade/key.pem"
        for number, policy in enumerate(team.policies):
            name = f"{team.prefix}app{number}/copy_00000000"
            fields = {"id": secret_id(owner, name), "owner": owner.hex(), "policy": policy, "policy_hash": policy_hashes[policy]}
            original.write_text(many_envelopes.with_fields(envelope.replace(SECRET, name), **fields))

            count = len(range(number, self.size.secrets // self.size.teams, len(team.policies))) - len(OPENABLE) * (policy == founded.OWNER)
            self.fill("fill_envelopes", original, key_file, key_name, count, *(self.w.state(node) / "store" for node in NODES))

    def fill_stores(self) -> None:
        """Leaves the hosts stopped."""
        entries = "".join(f"KEY_{i}={os.urandom(16).hex()}\n" for i in range(len(OPENABLE)))
        self.run(founded.OWNER, "secret", "import", "shop/app0/", "--policy", founded.OWNER, stdin=entries.encode())
        copies.settle(self.w, HSM_NODES, seconds=WAIT_S)

        owner = self.public_key(founded.OWNER)
        envelope = self.document("envelope", secret_id(owner, SECRET))
        policy_hashes = {one["name"]: one["hash"].hex() for one in self.ask("c1", "ViewGet", {}, "View")["documents"]}
        key_hash = re.search(r"(?m)^web-1 (\w+)", self.run("alice", "device", "list"))[1]
        missing = {node: self.size.entries // len(HSM_NODES) - copies.audit(self.w, node)[0]["size"] for node in HSM_NODES}
        self.stop()

        for team in self.teams:
            self.fill_secrets(team, envelope, policy_hashes)

        from_ms = int((time.time() - AGE_S) * 1000)
        walk = policy_hashes[founded.OWNER], "web-1", key_hash, owner.hex(), secret_id(owner, SECRET)
        for node, count in missing.items():
            self.fill("fill_ledger", self.w.state(node), count, from_ms, from_ms + AGE_S * 1000 // 2, *walk)

    def stop(self) -> None:
        self.stopped_s = self.cpu_s() - figures.processor_seconds(os.getpid())
        for node in NODES:
            self.w.node(node, "stop", seconds=WAIT_S)

    def restart(self) -> None:
        """From here on, the programs have the real clock and count their bytes."""
        self.w.env = costs.counting(self.w.usual_env, self.counts)
        with concurrent.futures.ThreadPoolExecutor(len(NODES)) as pool:  # a node waits for its mirrors
            list(pool.map(lambda node: self.w.node(node, "start", seconds=WAIT_S), NODES))
        self.w.env = self.w.usual_env
        copies.settle(self.w, HSM_NODES, seconds=WAIT_S)
        world.until(lambda: not any(self.ask(node, "ViewGet", {}, "View")["is_catching_up"] for node in NODES), WAIT_S, "the nodes catch up")

    def is_quiet(self) -> bool:
        with figures.Meter(*self.pids("node")) as used:
            time.sleep(3)
        return used.processor_s < QUIET_CORES * used.wall_s

    def check(self) -> None:
        """Has a command verify the last team's secrets. Nodes that never become quiet are measured as they are."""
        team = self.teams[-1]
        listed = json.loads(self.run(team.holder, "secret", "list", team.prefix, "--json"))["secrets"]
        assert len(listed) == self.size.secrets // self.size.teams, f"{team.prefix} has {len(listed)} valid secrets"
        try:
            world.within(self.is_quiet, 120, "the nodes become quiet")
        except world.Late as late:
            figures.progress(f"  {late}")


@contextlib.contextmanager
def built(size: Size, has_teams: bool) -> Iterator[Company]:
    company = Company(size, has_teams)
    with company.w:
        for step in (company.add_teams, company.add_workloads, company.add_changes, company.fill_stores, company.restart, company.check):
            before_s = company.cpu_s()
            step()
            figures.progress(f"  building: {step.__name__} took {company.cpu_s() - before_s:.1f} s of CPU")
        yield company
