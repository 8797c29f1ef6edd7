# scene: a network of three HSM nodes whose policies ask people; its workloads, its approvers, and their terminals.
"""Policy `guarded`, operation `unlock`: n1, then n2 and n3 with two approvers. Policy `bare` has the approvers' stage alone, on all three
nodes: operation `pair` needs two of them, `single` one. Alice's own device is `laptop`. From the address
.100 nobody need approve. No TPM is asked for."""
import hashlib
import json
import os
import pty
import re
import select
import shutil
import signal
import subprocess
import time

from cryptography.hazmat.primitives.serialization import load_pem_private_key

from world import BIN, LONG_S, Late, execute, read_line, until  # noqa: E402  (it sets the path of the others)
from attacker import Ledger, Missed, must
from enfilade_ref import note, strict
from small import NODES, SPEC, Small

NETWORK = "year.example"
SECRET = "open sesame"
TEXT = "Opens the customers' database"
SOFTHSM = "/usr/lib/softhsm/libsofthsm2.so"
PASSPHRASE, PIN = "correct horse", "481516"
POLICY = """enfilade: policy/v1
network: {network}
name: {name}
version: 1
issued: {issued}
expires: {expires}
operations: [{operations}]
owners: ["{owner}"]
chain_lifetime_s: 7200
approvers:
  - name: on-call
    people:
{people}stages:
{gate}  - name: vault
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
GATE = "  - {name: gate, need: 1, audit: local, factors: {device: enrolled}}\n"
CASES = []


def case(*mutants):
    """mutants: the defences without each of which this case must fail."""
    def register(function):
        CASES.append((function, mutants))
        return function
    return register


def moment(ahead_s=0):
    return strict.time_text(int(time.time() + ahead_s) * 1000)


class Terminal:
    """A program whose controlling terminal is ours."""

    def __init__(self, arguments, env):
        self.seen, self.at = "", 0
        self.pid, self.fd = pty.fork()
        if self.pid == 0:
            try:
                os.execve(arguments[0], [str(word) for word in arguments], env)
            finally:
                os._exit(127)

    def read(self):
        """False: the program has closed it."""
        if not select.select([self.fd], [], [], LONG_S)[0]:
            raise Late(f"the terminal is silent after: {self.seen}")
        try:
            piece = os.read(self.fd, 4096)
        except OSError:
            return False
        self.seen += piece.decode().replace("\r", "")
        return bool(piece)

    def shows(self, pattern):
        """Waits for it, behind what was waited for before. -> the match"""
        while not (found := re.compile(pattern).search(self.seen, self.at)):
            must(self.read(), f"the terminal never showed {pattern!r}, but: {self.seen}")
        self.at = found.end()
        return found

    def types(self, text):
        os.write(self.fd, text.encode())

    def ends(self):
        while self.read():
            pass
        os.close(self.fd)
        pid, self.pid = self.pid, None
        return os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])

    def close(self):
        if self.pid is not None:
            os.kill(self.pid, signal.SIGKILL)
            self.ends()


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


class Scene(Small):
    def __init__(self):
        self.started, self.keys, self.vkeys, self.secrets = [], {}, {}, {}
        super().__init__("approvals", SPEC.replace("[web-1]", "[web-1, laptop, noisy]"))

    # ---- making it

    def make(self):
        self.env["ENFILADE_MUTANT"] = str(self.tmp / "mutant")
        self.make_keys()
        (self.dir / "policy.yaml").write_text(self.policy_text("guarded", "unlock", GATE, "@owner:dba@"))
        self.run("network", "init", self.net, "--from", self.dir / "spec.yaml")
        self.owner = re.search(r'owner: "?([^"\s]+)', self.config().read_text())[1]
        (self.dir / "draft").write_text(self.policy_text("bare", "pair, single", "", self.owner))
        self.run("document", "sign", "--key", self.net / "keys/policy.pem", "--name", f"{NETWORK}/policy", self.dir / "draft",
                 self.net / "config/policy-bare.note")
        self.run("document", "status", "--network", self.net)
        for node in NODES:
            shutil.copy(self.net / "config/policy-bare.note", self.net / f"nodes/{node}/documents")
        self.make_configs()
        self.seal_for("unlock", "guarded", "gate:1:n1", "vault:2:n2,n3")
        self.seal_for("pair", "bare", "vault:2:n1,n2,n3")
        self.seal_for("single", "bare", "vault:1:n1,n2,n3")
        self.localnet("start")
        self.roster = {node["name"]: node for node in self.document("roster")["nodes"]}
        self.ledgers = {node: Ledger(self, node) for node in NODES}

    def must_run(self, *arguments):
        done = execute(arguments, self.env)
        assert done.code == 0, f"{arguments}: {done.err}"
        return done.out

    def make_keys(self):
        """The last three are of the kinds that their names say."""
        for name in ("alice", "bob", "carol", "dave", "stranger"):
            self.run("document", "key", "--name", name, self.dir / f"{name}.pem")
            self.keys[name] = ["--key", self.dir / f"{name}.pem"]
        for name, passphrase in (("ssh", ""), ("locked", PASSPHRASE)):
            self.must_run("ssh-keygen", "-q", "-t", "ed25519", "-a", "1", "-N", passphrase, "-f", self.dir / name)
            self.keys[name] = ["--key", self.dir / f"{name}.pub"]
        (self.dir / "tokens").mkdir()
        (self.dir / "softhsm.conf").write_text(f"directories.tokendir = {self.dir / 'tokens'}\n")
        self.env["SOFTHSM2_CONF"] = str(self.dir / "softhsm.conf")
        self.must_run("softhsm2-util", "--init-token", "--free", "--label", "mine", "--pin", PIN, "--so-pin", PIN)
        self.must_run("pkcs11-tool", "--module", SOFTHSM, "--token-label", "mine", "--pin", PIN, "--keypairgen", "--key-type",
                      "EC:edwards25519", "--id", "01", "--label", "approver")
        (self.dir / "pin").touch(0o600)
        (self.dir / "pin").write_text(PIN + "\r\n")
        self.keys["token"] = ["--module", SOFTHSM, "--pin-file", self.dir / "pin"]
        for name, options in self.keys.items():
            self.vkeys[name] = self.run("approve", "key", "--name", name, *options).out.strip()

    def policy_text(self, name, operations, gate, owner):
        own = {"alice": ", devices: [laptop]"}
        people = "".join(f'      - {{key: "{vkey}"{own.get(who, "")}}}\n' for who, vkey in self.vkeys.items() if who != "stranger")
        return POLICY.format(network=NETWORK, name=name, issued=moment(), expires=moment(30 * 86400), operations=operations, owner=owner,
                             people=people, gate=gate, subnet=self.subnet, text=TEXT)

    def make_configs(self, names=("unlock", "pair", "single")):
        """One for each device, and the approvers', who have nothing but root and roster."""
        text = self.config().read_text()
        self.secrets = {name: hashlib.md5(name.encode()).hexdigest() for name in names}
        operations = "".join(f'  - {{name: {name}, envelope: {id_}, owner: "{self.owner}"}}\n' for name, id_ in self.secrets.items())
        text = re.sub(r"(?m)^operations:.*\n(?:[ #].*\n)*", lambda _: "operations:\n" + operations, text)
        for device, name in (("web-1", "client"), ("laptop", "laptop"), ("noisy", "noisy")):
            self.config(name).write_text(text.replace("devices/web-1/", f"devices/{device}/"))
        (self.net / "client/little").mkdir()
        (self.net / "client/little/roster.note").write_bytes((self.net / "config/roster.note").read_bytes())
        head = "".join(re.findall(r"(?m)^(?:enfilade|network|root|root_hash): .*\n", text))
        self.config("approver").write_text(head + "documents: little\n")

    def seal_for(self, operation, policy, *stages):
        (self.dir / "secret").write_text(SECRET)
        self.run("seal", "--config", self.config(), "--operation", operation, "--policy", self.net / f"config/policy-{policy}.note", "--id",
                 self.secrets[operation], *(word for stage in stages for word in ("--stage", stage)), "--owner-key",
                 self.net / "keys/owner-dba.pem", "--in", self.dir / "secret", "--out", self.net / f"config/envelope-{self.secrets[operation]}.note")

    # ---- running things

    def start(self, kind, *arguments, config):
        """kind: Running or Terminal. It ends with the case, at the latest."""
        self.started.append(kind([BIN / "enfilade", *arguments, "--config", self.config(config)], self.env))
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
        done = self.enfilade("approve", *arguments, *self.keys[who], config="approver")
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
        return note.seed_key(note.seed_of(load_pem_private_key((self.dir / f"{who}.pem").read_bytes(), None)), who)

    def revoke(self, *options):
        """A new status, which every node then has."""
        self.run("document", "status", "--network", self.net, *options)
        wanted = int(re.search(rb"\nversion: (\d+)\n", (self.net / "config/status.note").read_bytes())[1])
        self.signal_all([self.pid(node) for node in (*NODES, "c1")], signal.SIGHUP)
        until(lambda: all(any(d["type"] == "status" and d["version"] == wanted for d in row["documents"]) for row in self.status().values()),
              5, "every node has the status")

    def restart(self, *nodes):
        self.crash(*nodes)
        self.localnet("start", *nodes)

    def crash(self, *nodes):
        pids = [self.pid(node) for node in nodes]
        self.signal_all(pids, signal.SIGKILL)
        until(lambda: not any(map(self.running, nodes)), 5, "they are gone")

    def leave_out(self, mutants):
        """Programs of the mutants' build look at this link whenever they come to a defence."""
        (self.tmp / "next").symlink_to(mutants or "NONE")
        (self.tmp / "next").rename(self.env["ENFILADE_MUTANT"])

    def entries(self, node, walk_id):
        self.ledgers[node].read()
        return [entry for entry in self.ledgers[node].entries if entry["walk_id"] == walk_id]
