# network: a network of one HSM node, on which people type changes and the callers try the secrets.
import atexit
import base64
import concurrent.futures
import json
import re
import sys
import types

import fleets
import pace
import setup_page
import token_services
from callers import CALLERS, FLEET, FLEET_KEY, HOST, TOKEN, of_kind
from fake_evidence import jwt, pki
from policy_file import PolicyFile
from world import TOP, until

sys.path += [str(TOP / "tests/integration" / name) for name in ("applications", "life")]
import grown  # noqa: E402
from applications import ADMINISTRATORS, Applications  # noqa: E402
from people import NODE_SETTINGS  # noqa: E402
from tolerance import SCRAPE  # noqa: E402

NODES = ("c1", "n1")
OWNER = "bob"  # of both prefixes
STORED_BUT_CLOSED = 6  # the exit code of `put`
ISSUER_KEY = "p256 Issuer"
ATTESTER = "attester: {{kind: command, command: [enfilade-jwt, confidential-space, --socket, /usr/local/{}.sock]}}"
TRY = 'for secret in {}; do code=0; value=$(enfilade secret get $secret) || code=$?; echo "$secret:$code:$value"; done'


class Network(Applications):
    """Its records say what people have asked for, and never who can open a secret."""

    def __init__(self):
        super().__init__(grown.FIRST_DAY)
        self.prefixes = {"carol": "shop/", "alice": "web/"}  # by policy; a prefix's own policy comes first
        self.secrets = {setup_page.NAME: "carol"}  # the policy of each current version
        self.kept = {}  # the same for earlier versions that stay open, such as "shop/db --version 1"
        self.values = {setup_page.NAME: setup_page.VALUE}
        self.callers = {"web-1"}  # those that have a configuration
        self.revoked = {}  # the name under which each caller is revoked
        self.revoked_approvers, self.halted = set(), set()
        self.policies = {}  # the PolicyFile of each
        self.requests = {}  # the running `enroll` of each host that is not added yet, with its line
        self.issuer, self.fleet, self.fleet_names = pki.Ca("Example"), None, {}

        for node in NODES:
            self[node].run("cat >>/etc/enfilade/node.yaml; enfilade node stop; enfilade node start", stdin=NODE_SETTINGS.encode())
        self.await_agreement("alice")
        self.agree(f"add --team web/=alice,{OWNER}", ("alice", OWNER))
        self.learn_owners("web-1")
        for name in of_kind(TOKEN):
            self.add_token_holder(name)
        self.read_policies()
        self.first_evidence, = self.policies["carol"].evidence_of("tpm2")  # All TPMs have these values.

    # ---- callers

    def add_token_holder(self, name):
        """Its issuer listens on a socket, because the machine has its own loopback."""
        def respond(_, body):
            return 200, jwt.sign(self.issuer, jwt.github(body["nonces"][0], sub=CALLERS[name].reader), ISSUER_KEY)

        pace.SECONDS["jwt"] = 0
        token_services.serve(types.SimpleNamespace(addCleanup=atexit.register), respond, socket=self.programs / f"{name}.sock")
        self.add(name, next(self.numbers)).run(f"enfilade enroll {self.do('alice', 'invite').out.strip()} --guest --dir /etc/enfilade; "
                                               f"sed -i 's|^attester: .*|{ATTESTER.format(name)}|' /etc/enfilade/client.yaml")
        self.callers.add(name)

    def token_factor(self, subject):
        key = base64.b64encode(self.issuer.spki(ISSUER_KEY)).decode()
        return {"evidence": {"format": "jwt", "issuer": [jwt.github("")["iss"]], "keys": [key], "subject": [subject]}}

    def ask_to_enrol(self, host):
        if host not in self.requests:
            self.new_workload(host, CALLERS[host].has_tpm)
            self.requests[host] = self.enrolling.pop(), self.messages[host]
        self.messages[host] = self.requests[host][1]

    def finish_enrolment(self, host):
        self.requests.pop(host)[0].wait()
        self.callers.add(host)

    def prepare_fleet(self):
        """Gives Alice the provisioning key's certificate and image.yaml."""
        if not self.fleet:
            self.fleet = fleets.Fleet(fleets.OnMachines(self))
            self.fleet.hosts.boot("reference")
            self.fleet.follow(step for step in fleets.SIGN_ONCE if step[0] in ("provisioner", "reference") or "policy reference" in step[1])

    def admit_machines(self):
        for machine in of_kind(FLEET):
            if machine not in self.callers:
                self.fleet_names[machine] = self.fleet.admit(self.fleet.hosts.boot(machine), FLEET_KEY)
                self.callers.add(machine)

    def reader_of(self, name):
        caller = CALLERS[name]
        return self.fleet.fingerprints[caller.reader] if caller.kind == FLEET else caller.reader

    # ---- policies

    def export(self, name):
        """`plan` refuses an edited policy that disagrees with a workload's `for`, so this removes those."""
        super().export(name)
        self[name].run(r"sed -i -E 's/, for: \[[^]]*\]//' exported/network.yaml")

    def read_policies(self):
        """A halted policy has no file, and keeps its last text here."""
        self.export("alice")
        texts = self["alice"].run("cd exported/policies; for file in *.yaml; do cat $file; printf '\\0'; done").out.split("\0")[:-1]
        self.policies |= {policy.name: policy for policy in map(PolicyFile, texts)}

    def write_policy(self, policy):
        self["alice"].run(f"cat >exported/policies/{policy.name}.yaml", stdin=policy.text().encode())

    def own_policy(self, prefix):
        return next(name for name, served in self.prefixes.items() if served == prefix)

    def target(self, policy):
        """Returns the policy's name after --for."""
        return self.prefixes[policy] if self.own_policy(self.prefixes[policy]) == policy else f"policy/{policy}"

    def is_halted(self, policy):
        return bool(self.halted & {"network", f"policy/{policy}"})

    # ---- changes

    def begin(self, command, value=""):
        """The first person types the command."""
        word = command.split()[0]
        if word == "secret":
            return self.do(OWNER, command, stdin=value.encode(), code=None, seconds=90)
        if word in ("revoke", "halt"):
            return self.attempt(command, "c1")
        return self.attempt(command + " --sign" * (word == "plan"))

    def store(self, secret, policy):
        done = self.put(secret, f"--policy {policy}", OWNER, code=None)
        assert done.code in (0, STORED_BUT_CLOSED), done
        self.secrets[secret], self.values[secret] = policy, f"value of {secret}"
        self.await_agreement("alice")

    def complete(self, command, first):
        """The others sign, if the command needs that. Returns what each signer has read."""
        word = command.split()[0]
        read = [first.out] if word in ("add", "remove", "plan") else []
        if read:
            read += self.agree(f"change sign {self.change}" if word == "plan" else command, (OWNER, "carol"))
        else:
            self.await_agreement("alice")
        return read

    # ---- what really opens

    def approve(self, jobs, answered):
        """Everybody tries to approve every request. The nodes refuse one at once if too few people could approve it."""
        for request in {request for job in jobs for request in re.findall(r"request (\w+) waits", job.read(2))} - answered:
            answered.add(request)
            for who in ADMINISTRATORS:
                self.do(who, f"approve yes {request}", code=None)
        return all(job.has_ended() for job in jobs)

    def try_secrets(self, callers, secrets, preparation=""):
        """Returns the callers that open each secret or kept version."""
        openers = {secret: set() for secret in secrets}
        jobs = {name: self[name].start(preparation + TRY.format(" ".join(f"'{secret}'" for secret in secrets))) for name in sorted(callers)}
        answered = set()
        until(lambda: self.approve(jobs.values(), answered), 60, "every caller gets its answers")

        for name, job in jobs.items():
            done = job.wait()
            refusals = ("3",) if CALLERS[name].kind == HOST else ("2", "3")  # A guest does not see the secrets of other policies.
            for secret, code, value in (line.split(":") for line in done.out.splitlines()):
                assert (code, value) == ("0", self.values[secret]) or (code in refusals and not value), f"{name}, {secret}: {done}"
                openers[secret] |= {name} if code == "0" else set()
        return openers

    def try_all(self):
        return self.try_secrets(self.callers, self.secrets | self.kept)

    def try_hosts_with_tokens(self):
        """A policy that asks for both an enrolment and a token is meant for hosts that hold tokens. Only there do the hosts show one."""
        enrolled = self.callers.intersection(of_kind(HOST))
        meant = {secret: set(filter(self.policies[policy].expects_token_of, enrolled)) for secret, policy in (self.secrets | self.kept).items()}
        secrets = [secret for secret in meant if meant[secret]]
        openers = {secret: set() for secret in self.secrets | self.kept}
        for holder in of_kind(TOKEN) if secrets else ():
            preparation = (f"export ENFILADE_CONFIG=/etc/enfilade/token.yaml; "
                           f"{{ grep -v ^attester: /etc/enfilade/client.yaml; echo '{ATTESTER.format(holder)}'; }} >$ENFILADE_CONFIG; ")
            for secret, hosts in self.try_secrets(enrolled, secrets, preparation).items():
                openers[secret] |= hosts & meant[secret]
        return openers

    # ---- what the product reports

    def status(self):
        return json.loads(self.do("alice", "network status --json", code=None).out)

    def closed_counts(self):
        return {node: int(re.search(r"(?m)^enfilade_secrets_closed (\d+)", self[node].run(SCRAPE).out)[1]) for node in NODES}

    def show_all(self):
        """Returns the text and the JSON of `secret show` for each secret."""
        def show(secret):
            return self.do(OWNER, f"secret show {secret}").out, json.loads(self.do(OWNER, f"secret show {secret} --json").out)

        with concurrent.futures.ThreadPoolExecutor(2) as pool:
            return dict(zip(self.secrets, pool.map(show, self.secrets)))

    def audited_policies(self):
        """Returns the audit's sentences for each name and version."""
        rows = json.loads(self.do("alice", "audit report --json --outcome changed").out)
        return {(row["name"], row["version"]): "\n".join(row["changes"]) for row in rows if row.get("type") == "policy"}
