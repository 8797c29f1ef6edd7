# approval_fixture: a network of three HSM nodes whose policies require approvals, with its workloads, approvers and terminals.
"""In the network of `guarded()`, the operation `unlock` (policy `guarded`) visits n1, and then n2 and n3, which need two approvers. The policy
`bare` has only the approvers' stage, on all three nodes. Its operation `pair` needs two of the nodes, and `single` needs one. Alice's own device
is `laptop`. A workload at the address .100 needs no approval."""
import json
import re
import shutil
import signal
import subprocess
import time

from cryptography.hazmat.primitives.serialization import load_pem_private_key

import testnet
from attacker import Ledger, Missed, must
from enfilade_ref import note, strict
from testnet import NODES, SECRET
from world import BIN, LONG_S, execute, read_line, until

TEXT = "Opens the customers' database"
SOFTHSM = "/usr/lib/softhsm/libsofthsm2.so"
PASSPHRASE, PIN = "correct horse", "481516"
VAULT = """  - name: vault
    need: 1
    audit: local
    factors:
      all:
        - device: enrolled
        - network: {{cidrs: [{subnet}.0/25, 127.0.0.0/24]}}
        - any:
            - network: {{cidrs: [{subnet}.100/32]}}
            - approvals:
                count: 2
                of: on-call
                text: "{text}"
                within_s: 900
                standing: {{uses: 10, lifetime_s: 604800}}
"""
CASES = []


def case(*mutants):
    """mutants: the defences without each of which this case must fail."""
    def register(function):
        CASES.append((function, mutants))
        return function
    return register


def moment(ahead_s=0):
    return strict.time_text(int(time.time() + ahead_s) * 1000)


class Running:
    """A command in the background."""

    def __init__(self, arguments, env):
        self.said, self.id = "", None
        self.process = subprocess.Popen([str(word) for word in arguments], env=env, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                                        stderr=subprocess.PIPE)

    def says(self, pattern):
        """Waits for such a line on stderr. -> the match"""
        while line := read_line(self.process, errors=True):
            self.said += line + "\n"
            if found := re.search(pattern, line):
                return found
        raise Missed(f"it never said {pattern!r}, but: {self.said}")

    def ends(self):
        """-> (exit code, stdout, stderr)"""
        out, err = self.process.communicate(timeout=LONG_S)
        return self.process.returncode, out.decode(), self.said + err.decode()

    def opens(self):
        code, out, err = self.ends()
        must((code, out) == (0, SECRET), f"exit {code}: {err}")

    def close(self):
        if self.process.returncode is None:
            self.process.kill()
            self.process.communicate()


class Fixture:
    """The network, the approvers' keys, and the commands that a case has started."""

    def __init__(self, chain_lifetime_s, policy, operations):
        """The arguments describe the first policy. Call `start_network` once the approvers have their keys."""
        self.w = testnet.Network("approvals", devices=["web-1", "laptop", "noisy"], policy=policy, operations=operations, sealed_to=(),
                                 chain_lifetime_s=chain_lifetime_s, fake_clock=True, limits={}, init=False)
        self.w.env.setdefault("ENFILADE_MUTANT", str(self.w.tmp / "mutant"))
        self.started, self.keys, self.vkeys, self.secrets = [], {}, {}, {}

    # ---- creating it

    def add_approver(self, name, *key_options):
        """Without options, the approver gets a new key file."""
        if not key_options:
            self.w.run("document", "key", "--name", name, self.w.dir / f"{name}.pem")
        self.keys[name] = list(key_options or ("--key", self.w.dir / f"{name}.pem"))
        self.vkeys[name] = self.w.run("approve", "key", "--name", name, *self.keys[name]).out.strip()

    def approvers(self, devices=None):
        """The `approvers` of a policy: everybody but "stranger". devices: {approver: their own device}"""
        own = {name: f", devices: [{device}]" for name, device in (devices or {}).items()}
        people = "".join(f'      - {{key: "{vkey}"{own.get(who, "")}}}\n' for who, vkey in self.vkeys.items() if who != "stranger")
        return f"approvers:\n  - name: on-call\n    people:\n{people}"

    def start_network(self, rules, more_policies, secrets):
        """more_policies: {name: (operations, rules)}. secrets: {operation: (policy, stages)}."""
        w = self.w
        w.init(rules)
        for name, (operations, text) in more_policies.items():
            note = w.sign_policy(text, name, operations, roles=["policy"])
            for directory in (w.served, *(w.net / f"nodes/{node}/documents" for node in NODES)):
                shutil.copy(note, directory / f"policy-{name}.note")
        w.new_status()
        w.secrets.clear()
        for operation, (policy, stages) in secrets.items():
            self.secrets[operation] = w.add_secret(operation)
            w.seal(name=operation, to=stages, policy=w.served / f"policy-{policy}.note")
        self.make_configs()
        w.localnet("start")
        self.roster = {node["name"]: node for node in w.document("roster")["nodes"]}
        self.ledgers = {node: Ledger(w, node) for node in NODES}

    def make_configs(self):
        """Writes a configuration for each device, and one for the approvers, who have only the root and the roster."""
        w, text = self.w, self.w.config().read_text()
        for device in ("laptop", "noisy"):
            w.config(device).write_text(text.replace("devices/web-1/", f"devices/{device}/"))
        (w.net / "client/little").mkdir()
        shutil.copy(w.served / "roster.note", w.net / "client/little")
        head = "".join(re.findall(r"(?m)^(?:enfilade|network|root|root_hash): .*\n", text))
        w.config("approver").write_text(head + "documents: little\n")

    def must_run(self, *arguments):
        done = execute(arguments, self.w.env)
        assert done.code == 0, f"{arguments}: {done.err}"
        return done.out

    # ---- running commands

    def start(self, kind, *arguments, config):
        """kind: Running or Terminal. It ends with the case, at the latest."""
        self.started.append(kind([BIN / "enfilade", *arguments, "--config", self.w.config(config)], self.w.env))
        return self.started[-1]

    def clear(self):
        while self.started:
            self.started.pop().close()

    def waiting(self, operation="unlock", *options, config="client"):
        """A workload that has said that it waits."""
        workload = self.start(Running, "open", operation, *options, config=config)
        workload.id = workload.says(r"request ([0-9a-f]{16}) waits")[1]
        return workload

    def approve(self, who, *arguments, code=0):
        done = self.w.enfilade("approve", *arguments, *self.keys[who], config="approver")
        must(done.code == code, f"{who}: approve {arguments}: exit {done.code}: {done.err}")
        return done

    def listed(self, who="carol"):
        return {matter["id"]: matter for matter in json.loads(self.approve(who, "--json").out)}

    def shown(self, id_, nodes, who="carol"):
        """The matter, once so many members show it."""
        def found():
            matter = self.listed(who).get(id_)
            return matter if matter and sum(member["shows"] for member in matter["members"]) == nodes else None
        return until(found, 5, f"{nodes} members show {id_}")

    def standing(self, operation, uses, comment, *options):
        """Signed by bob alone. -> its id"""
        return json.loads(self.approve("bob", "standing", "--operation", operation, "--secret", self.secrets[operation], "--uses", uses,
                                       "--until", "4d", "--comment", comment, "--json", *options).out)["id"]

    def signer(self, who):
        return note.seed_key(note.seed_of(load_pem_private_key((self.w.dir / f"{who}.pem").read_bytes(), None)), who)

    def revoke(self, *options):
        """A new status, which every node then has."""
        self.w.new_status(*options)
        self.w.signal_all([self.w.pid(node) for node in (*NODES, "c1")], signal.SIGHUP)
        until(lambda: all(map(self.w.has_status, self.w.status().values())), 5, "every node has the status")

    def restart(self, *nodes):
        self.crash(*nodes)
        self.w.localnet("start", *nodes)

    def crash(self, *nodes):
        pids = [self.w.pid(node) for node in nodes]
        self.w.signal_all(pids, signal.SIGKILL)
        until(lambda: not any(map(self.w.running, nodes)), 5, "they are gone")

    def leave_out(self, mutants):
        """Programs of the mutants' build look at this link whenever they come to a defence."""
        (self.w.tmp / "next").symlink_to(mutants or "NONE")
        (self.w.tmp / "next").rename(self.w.env["ENFILADE_MUTANT"])

    def entries(self, node, walk_id):
        self.ledgers[node].read()
        return [entry for entry in self.ledgers[node].entries if entry["walk_id"] == walk_id]


def guarded_rules(fx, *first_stages):
    stages = testnet.stages(*first_stages) + VAULT.format(subnet=fx.w.subnet, text=TEXT)
    return fx.approvers({"alice": "laptop"}) + stages


def add_ssh_and_token_approvers(fx):
    """Adds the approvers ssh, locked (an SSH key with a passphrase) and token. It needs ssh-keygen and pkcs11-tool."""
    w = fx.w
    (w.dir / "tokens").mkdir()
    (w.dir / "softhsm.conf").write_text(f"directories.tokendir = {w.dir / 'tokens'}\n")
    w.env["SOFTHSM2_CONF"] = str(w.dir / "softhsm.conf")
    for name, passphrase in (("ssh", ""), ("locked", PASSPHRASE)):
        fx.must_run("ssh-keygen", "-q", "-t", "ed25519", "-a", "1", "-N", passphrase, "-f", w.dir / name)
        fx.add_approver(name, "--key", w.dir / f"{name}.pub")
    fx.must_run("softhsm2-util", "--init-token", "--free", "--label", "mine", "--pin", PIN, "--so-pin", PIN)
    fx.must_run("pkcs11-tool", "--module", SOFTHSM, "--token-label", "mine", "--pin", PIN, "--keypairgen", "--key-type", "EC:edwards25519",
                "--id", "01", "--label", "approver")
    (w.dir / "pin").touch(0o600)
    (w.dir / "pin").write_text(PIN + "\r\n")
    fx.add_approver("token", "--module", SOFTHSM, "--pin-file", w.dir / "pin")


def guarded(key_files_only=False):
    """The network that this file's first comment describes."""
    fx = Fixture(7200, "guarded", ["unlock"])
    for name in ("alice", "bob", "carol", "dave", "stranger"):
        fx.add_approver(name)
    if not key_files_only:
        add_ssh_and_token_approvers(fx)
    fx.start_network(guarded_rules(fx, testnet.stage("gate")), {"bare": (["pair", "single"], guarded_rules(fx))},
                     {"unlock": ("guarded", ["gate:1:n1", "vault:2:n2,n3"]), "pair": ("bare", ["vault:2:n1,n2,n3"]),
                         "single": ("bare", ["vault:1:n1,n2,n3"])})
    return fx


def two_policies():
    """The policy `bare` without the rest of `guarded()`, and a copy with the operation `foreign`, of which Erin is an approver too."""
    fx = Fixture(7200, "bare", ["pair", "single"])
    for name in ("alice", "bob", "carol", "dave"):
        fx.add_approver(name)
    rules = guarded_rules(fx)
    fx.add_approver("erin")
    fx.start_network(rules, {"other": (["foreign"], guarded_rules(fx))},
                     {"pair": ("bare", ["vault:2:n1,n2,n3"]), "single": ("bare", ["vault:1:n1,n2,n3"]), "foreign": ("other", ["vault:1:n1,n2,n3"])})
    return fx
