# many_applications: the network of setup.md after many applications were added to it, one by one.
"""    with Applications("demo", 60) as w:             # the prefixes app000/ to app059/
        cost, done = w.measure("alice", "network", "status", code=None)     # cost.bytes, in both directions and with TLS
        w.add_applications(10)
    with programs_of("0.8"), Applications("old", 60) as w: ...              # hosts and commands of that release

Each application has what `add --team app000/=carol,bob,alice --writers app000/=ci --workloads … --for app000/` gives it: a new root with
its grants, five workloads, and a policy, here of 8 KB. The members take turns at putting its 25 secrets, app000/s00 and so on, whose
values are their names. The fixture signs these documents itself, because the commands would take seconds for each application.

Only web-1 exists as a machine. It pins setup's root, and may open shop/db and the secrets of app000/."""
import base64
import contextlib
import hashlib
import json
import os
import re
import shutil
import struct
import time
from unittest import mock

import yaml

import adding
import costs
import founded
import logins
import releases
import world
from enfilade_ref import documents, envelope, note, walk
from founded import BOOT, DOMAIN
from signed_directly import key_of
from three_people import NODES, ThreePeople

FIRST_OWNER = "carol"
GRANTS = {"bob": "holder", "alice": "holder", "ci": "writer"}
PUTTERS = (FIRST_OWNER, "bob", "ci")
WORKLOADS, SECRETS = 5, 25  # of each application
TESTED = world.BIN
PUBLISH_BYTES, PUBLISH_NOTES = 2 << 20, 200  # of one request


@contextlib.contextmanager
def programs_of(release):
    """Within this context, commands are those of this release, and so are the hosts that they start. None stands for the tested build."""
    programs = releases.programs(release) if release else TESTED
    with mock.patch.object(world, "BIN", programs), mock.patch.object(founded, "BIN", programs):
        yield


def digest(*words):
    return hashlib.sha256(" ".join(map(str, words)).encode()).hexdigest()


def text_of(signed):
    return signed.partition("\n\n")[0] + "\n"


def next_version(text, step=1):
    return re.sub(r"(?m)^version: (\d+)$", lambda found: f"version: {int(found[1]) + step}", text, count=1)


def workloads_of(application):
    return [f"{application}-{number}" for number in range(WORKLOADS)]


def alternative(workload, pcrs):
    return {"all": [{"device_name": {"patterns": [workload]}},
                    {"evidence": {"format": "tpm2", "pcrs": [{"index": index, "values": values} for index, values in pcrs.items()]}}]}


class Applications(ThreePeople):
    def __init__(self, name, count, secrets=SECRETS):
        super().__init__(name)
        self.applications, self.secrets = [], secrets
        self.on(FIRST_OWNER, "secret", "put", "shop/db", stdin=b"open sesame")
        self.connect("ci")
        self.keys = {who: key_of(self, who) for who in (FIRST_OWNER, *GRANTS)}
        self.add_applications(count)

    # ---- measuring

    def measure(self, who, *arguments, **how):
        """Like `on`, but returns (costs.Cost, Result)."""
        return costs.run(self, who, *arguments, **how)

    def measure_signers(self, signers, command, names=""):
        """Like adding.agree, but returns (costs.Cost, Result) for each signer."""
        seen = [self.measure(who, *command.split(), stdin=adding.lines(self, names).encode(), seconds=300) for who in signers]
        assert " is applied." in seen[-1][1].out, seen[-1][1].out[-2000:]
        self.settle()
        return seen

    def forget_state(self, workload="web-1"):
        """The workload's next open is like that of a new pod."""
        shutil.rmtree(self.etc(workload) / "client-state", ignore_errors=True)

    # ---- reading and publishing

    @contextlib.contextmanager
    def line(self, node="c1", who=FIRST_OWNER):
        with logins.Line(self, node) as line:
            line.log_in(self.keys[who])
            line.wait_s *= 20
            yield line

    def newest(self, type_, name=""):
        with self.line() as line:
            return line.get("GetDocuments", {"wants": [{"type": type_, "name": name}]}, "Documents")["notes"][-1]["text"].decode()

    def publish(self, notes):
        """Gives each node the notes, as a command does."""
        batches = [[]]
        for one in notes:
            if len(batches[-1]) == PUBLISH_NOTES or sum(map(len, batches[-1])) + len(one) > PUBLISH_BYTES:
                batches.append([])
            batches[-1].append(one)
        for batch in filter(None, batches):
            for node in NODES:
                with self.line(node) as line:
                    outcomes = line.publish(*batch)
                assert set(outcomes) <= {"ok", "stale"}, f"{node}: {outcomes}"  # A node may have copied newer ones from another.

    # ---- signing

    def signer(self, who):
        return self.keys[who], note.Key(f"{DOMAIN}/{who}", logins.public(self.keys[who]))

    def vkey(self, who):
        return logins.vkey(self.keys[who], f"{DOMAIN}/{who}")

    def sign_as(self, text, *people):
        return note.sign(text.encode(), *map(self.signer, people)).decode()

    def grant(self, prefix, who):
        team = logins.public(self.keys[FIRST_OWNER])
        text = (f'enfilade: grant/v1\nnetwork: {DOMAIN}\nteam: {team.hex()}\nprefix: "{prefix}"\n'
                f"key: {logins.public(self.keys[who]).hex()}\nrole: {GRANTS[who]}\n")
        return f"# team: {team.hex()} {prefix} {GRANTS[who]} {self.vkey(who)}", team + self.keys[FIRST_OWNER].sign(text.encode())

    def roots_for(self, applications):
        """As in a root that `add` has made, the newest grants are beside the signatures, and the next root has them in its text."""
        last = self.newest("root")
        text, roots = text_of(last), []
        lines = re.findall(r"(?m)^# team: .*$", text)
        for blob in re.findall(r"(?m)^— enfilade:grant (\S+)$", last):
            for index, grant in struct.iter_unpack(">I96s", base64.b64decode(blob)):
                text = text.replace(lines[index] + "\n", f"{lines[index]} {base64.b64encode(grant).decode()}\n")

        for application in applications:
            text = next_version(text).replace("# team: ", f"# owner-key: {self.vkey(FIRST_OWNER)} {application}/\n# team: ", 1)
            grants = [self.grant(f"{application}/", who) for who in GRANTS]
            head, tail = re.fullmatch(r"(?s)(.*\n# team: [^\n]*\n)(.*)", text).groups()
            blob = b"".join(struct.pack(">I", head.count("# team: ") + index) + grant for index, (_, grant) in enumerate(grants))
            signed = self.sign_as(head + "".join(f"{line}\n" for line, _ in grants) + tail, "bob", FIRST_OWNER)
            roots.append(f"{signed}— enfilade:grant {base64.b64encode(blob).decode()}\n")
            text = head + "".join(f"{line} {base64.b64encode(grant).decode()}\n" for line, grant in grants) + tail
        return roots

    def inventory_for(self, applications):
        rows = "".join(f"  - id: {name}\n" + "".join(f"    {field}: {digest(name, field)}\n" for field in ("key", "ak", "ek"))
                       for application in applications for name in workloads_of(application))
        return self.sign_as(next_version(text_of(self.newest("inventory")), len(applications)) + rows, "bob", FIRST_OWNER)

    def policy_for(self, application, template):
        """Each of its workloads has had several kernels."""
        groups = [alternative(name, {index: [digest(name, index, kernel) for kernel in range(8)] for index in BOOT})
                  for name in workloads_of(application)]
        if application == "app000":
            groups.append(alternative("web-1", {index: [founded.extended(value)] for index, value in BOOT.items()}))
        head = re.sub(r"(?m)^name: .*$", f"name: {application}", template.partition("    factors:\n")[0])
        head = re.sub(r"(?m)^# Policy .*$", f"# Policy {application} serves the names {application}/*", head)
        factors = yaml.safe_dump({"factors": {"any": groups}}, sort_keys=False)
        return self.sign_as(head + "".join(f"    {line}\n" for line in factors.splitlines()), "bob", FIRST_OWNER)

    def envelope_for(self, name, policy, members, who):
        now_ms, owner = int(time.time()) * 1000, self.signer(FIRST_OWNER)
        made, _ = envelope.make(os.urandom, DOMAIN, owner, policy, "open", walk.secret_name_id(DOMAIN, owner[1].public, name), 1,
                                [{"name": "vault", "need": 2, "members": members}], name.encode(), now_ms - 1000, policy["expires"],
                                is_bound=True, shares_salts=True)
        comments = f"# secret-name: {name}\n" + (f"# signed-by: {GRANTS[who]} {self.vkey(who)}\n" if who in GRANTS else "")
        return self.sign_as(text_of(made.decode()).replace("\nissued: ", f"\n{comments}issued: "), who)

    def envelopes_for(self, application, signed_policy):
        policy = documents.parse(text_of(signed_policy).encode())
        roster = documents.parse(text_of(self.newest("roster")).encode())
        nodes = {node["operator"]: node for node in roster["nodes"] if "hsm" in node["roles"]}.values()
        members = [{"slot": slot, "node": node["name"], "profile": node["profile"], "seal": node["seal"]} for slot, node in enumerate(nodes, 1)]
        return [self.envelope_for(f"{application}/s{number:02}", policy, members, PUTTERS[number % len(PUTTERS)]) for number in range(self.secrets)]

    # ---- growing

    def has_status_of(self, root):
        entry = f"hash: {hashlib.sha256(text_of(root).encode()).hexdigest()}\n"
        return self.on("c1", "document", "status", code=None).code == 0 and entry in self.newest("status")

    def add_applications(self, count):
        """Afterwards, the three administrators have the newest documents."""
        added = [f"app{number:03}" for number in range(len(self.applications), len(self.applications) + count)]
        template = text_of(self.newest("policy", FIRST_OWNER))
        roots, policies = self.roots_for(added), [self.policy_for(application, template) for application in added]
        self.publish([*roots, self.inventory_for(added), *policies])
        world.until(lambda: self.has_status_of(roots[-1]), 60, "the status names the newest root")
        self.publish([one for application, policy in zip(added, policies) for one in self.envelopes_for(application, policy)])

        if not self.applications:
            config = self.etc("web-1") / "client.yaml"
            config.write_text(config.read_text().replace("owners:\n", f'owners:\n  - {json.dumps({"prefix": "app000/", "owner": self.vkey(FIRST_OWNER)})}\n'))
        self.applications += added
        self.settle()
        for who in ("bob", "carol"):
            self.on(who, "network", "status", code=None)
