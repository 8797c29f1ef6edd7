# many_applications: the network of setup.md after many applications were added to it, one by one.
"""    with Applications("demo", 60) as w:             # the prefixes app000/ to app059/
        cost, done = w.measure("alice", "network", "status", code=None)     # cost.bytes, in both directions and with TLS
        w.add_applications(10)
    with programs_of(releases.LAST), Applications("old", 60) as w: ...      # hosts and commands of that release

Each application has what `add --team app000/=carol,bob,alice --writers app000/=ci --workloads … --for app000/` gives it: a new root with
its grants, five workloads, and a policy, here of 8 KB. The members take turns at putting its 25 secrets, app000/s00 and so on.
The fixture signs these documents itself, because the commands would take seconds for each application.

Only web-1 exists as a machine. It pins setup's root, and may open shop/db and the secrets of app000/, whose values are their names. The
other applications' envelopes cost the nodes and the commands as much, but have the shares of app000/s00, which saves sealing them."""
import base64
import contextlib
import hashlib
import json
import os
import pathlib
import re
import shutil
import struct
import tempfile
import time
from unittest import mock

import yaml

import adding
import costs
import founded
import logins
import releases
import world
from enfilade_ref import documents, envelope, note, parts, walk
from founded import BOOT, DOMAIN
from many_envelopes import with_fields
from signed_directly import key_of
from three_people import NODES, ThreePeople

FIRST_OWNER = "carol"
ROLES = {FIRST_OWNER: "holder", "bob": "holder", "alice": "holder", "ci": "writer"}
PUTTERS = (FIRST_OWNER, "bob", "ci")
WORKLOADS, SECRETS = 5, 25  # of each application
PART_ROWS = 256
TESTED = world.BIN
PUBLISH_BYTES, PUBLISH_NOTES = 2 << 20, 200  # of one request


@contextlib.contextmanager
def programs_of(release, build_type="None"):
    """Within this context, commands are those of this release, and so are the hosts that they start. None stands for the tested build."""
    programs = releases.programs(release, build_type) if release else TESTED
    with mock.patch.object(world, "BIN", programs), mock.patch.object(founded, "BIN", programs):
        yield


def digest(*words):
    return hashlib.sha256(" ".join(map(str, words)).encode()).hexdigest()


def text_of(signed):
    return signed.partition("\n\n")[0] + "\n"


def next_version(text, step=1):
    return re.sub(r"(?m)^version: (\d+)$", lambda found: f"version: {int(found[1]) + step}", text, count=1)


def with_grants(root):
    """Returns the text of the root, with the grants that are beside its signatures. The next root must have them there."""
    text = text_of(root)
    lines = re.findall(r"(?m)^# team: .*$", text)
    for blob in re.findall(r"(?m)^— enfilade:grant (\S+)$", root):
        for index, grant in struct.iter_unpack(">I96s", base64.b64decode(blob)):
            text = text.replace(lines[index] + "\n", f"{lines[index]} {base64.b64encode(grant).decode()}\n")
    return text


def workloads_of(application):
    return [f"{application}-{number}" for number in range(WORKLOADS)]


def alternative(workload, pcrs):
    return {"all": [{"device_name": {"patterns": [workload]}},
                    {"evidence": {"format": "tpm2", "pcrs": [{"index": index, "values": values} for index, values in pcrs.items()]}}]}


class Applications(ThreePeople):
    """The `first_owners` take turns at having the first key of a prefix. Carol must come first."""

    def __init__(self, name, count, secrets=SECRETS, first_owners=(FIRST_OWNER,), **how):
        super().__init__(name, **how)
        self.applications, self.secrets, self.first_owners = [], secrets, first_owners
        self.on(FIRST_OWNER, "secret", "put", "shop/db", stdin=b"open sesame")
        self.connect("ci")
        self.keys = {who: key_of(self, who) for who in ROLES}
        self.roster = documents.parse(text_of(self.newest("roster")).encode())
        self.sealed = ""  # the text of app000/s00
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

    @contextlib.contextmanager
    def counting(self):
        """Yields a directory for costs.so_far, in which the programs that are started within this context count their bytes."""
        with mock.patch.object(self, "env", costs.counting(self.env, directory := pathlib.Path(tempfile.mkdtemp(dir=self.tmp)))):
            yield directory

    def measure_waiting(self, host, begin, seconds=5):
        """`begin` starts a command on this host that waits for a change. Returns its bytes a second after its first polls."""
        def cost():
            return costs.so_far(directory, self.waiting[host].pid)

        def await_poll():
            before = cost()
            time.sleep(1)  # the pause between two polls
            world.until(lambda: cost().writes > before.writes, 10, f"{host} asks the nodes again")

        with self.counting() as directory:
            begin()
        await_poll()
        await_poll()

        before, began = cost(), time.monotonic()
        while time.monotonic() < began + seconds:
            await_poll()
        return cost().since(before).bytes / (time.monotonic() - began)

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

    def first_owner(self, application):
        return self.first_owners[int(application.removeprefix("app")) % len(self.first_owners)]

    def grant(self, application, who):
        prefix, first_key = f"{application}/", self.keys[self.first_owner(application)]
        team = logins.public(first_key)
        text = (f'enfilade: grant/v1\nnetwork: {DOMAIN}\nteam: {team.hex()}\nprefix: "{prefix}"\n'
                f"key: {logins.public(self.keys[who]).hex()}\nrole: {ROLES[who]}\n")
        return f"# team: {team.hex()} {prefix} {ROLES[who]} {self.vkey(who)}", team + first_key.sign(text.encode())

    def roots_for(self, applications):
        """As in a root that `add` has made, the newest grants are beside the signatures."""
        text, roots = with_grants(self.newest("root")), []
        for application in applications:
            first = self.first_owner(application)
            text = next_version(text).replace("# team: ", f"# owner-key: {self.vkey(first)} {application}/\n# team: ", 1)
            grants = [self.grant(application, who) for who in ROLES if who != first]
            head, tail = re.fullmatch(r"(?s)(.*\n# team: [^\n]*\n)(.*)", text).groups()
            blob = b"".join(struct.pack(">I", head.count("# team: ") + index) + grant for index, (_, grant) in enumerate(grants))
            signed = self.sign_as(head + "".join(f"{line}\n" for line, _ in grants) + tail, "bob", FIRST_OWNER)
            roots.append(f"{signed}— enfilade:grant {base64.b64encode(blob).decode()}\n")
            text = head + "".join(f"{line} {base64.b64encode(grant).decode()}\n" for line, grant in grants) + tail
        return roots

    def part(self, hash_):
        with self.line() as line:
            want = {"type": "inventory", "name": "part", "hash": bytes.fromhex(hash_)}
            return line.get("GetDocuments", {"wants": [want]}, "Documents")["notes"][0]["text"]

    def inventory_for(self, applications):
        """Returns an index, its parts and the inventory. The commands likewise put all but the first few workloads into parts."""
        text = next_version(text_of(self.newest("inventory")), len(applications))
        rows = parts.rows(text, self.part) + [[digest(name, "key"), name, digest(name, "ak"), digest(name, "ek")]
                                              for application in applications for name in workloads_of(application)]
        count = 1 << (len(rows) // PART_ROWS).bit_length()
        texts = [f"enfilade: part/v1\ndevices: {number}/{count}\n" for number in range(count)]
        for row in sorted(rows):
            texts[parts.place("devices", row) * count >> 16] += " ".join(row) + "\n"
        index = "enfilade: parts/v1\n" + "".join(f"{digest(one)}\n" for one in texts)
        text = re.sub(r"(?m)^(# more-in-parts: .*\n)?devices:", f"# more-in-parts: {digest(index)}\ndevices:", text, count=1)
        return [index, *texts, self.sign_as(text, "bob", FIRST_OWNER)]

    def policy_for(self, application, template):
        """Each of its workloads has had several kernels."""
        groups = [alternative(name, {index: [digest(name, index, kernel) for kernel in range(8)] for index in BOOT})
                  for name in workloads_of(application)]
        if application == "app000":
            groups.append(alternative("web-1", {index: [founded.extended(value)] for index, value in BOOT.items()}))
        head = re.sub(r"(?m)^name: .*$", f"name: {application}", template.partition("    factors:\n")[0])
        head = re.sub(r"(?m)^# Policy .*$", f"# Policy {application} serves the names {application}/*", head)
        first = self.first_owner(application)
        factors = yaml.safe_dump({"factors": {"any": groups}}, sort_keys=False)
        text = head.replace(self.vkey(FIRST_OWNER), self.vkey(first)) + "".join(f"    {line}\n" for line in factors.splitlines())
        return self.sign_as(text, *sorted({"bob", FIRST_OWNER, first}))

    def seal(self, name, policy):
        """Returns the text of a new envelope of the first owner, at one node of each operator."""
        nodes = {node["operator"]: node for node in self.roster["nodes"] if "hsm" in node["roles"]}.values()
        members = [{"slot": slot, "node": node["name"], "profile": node["profile"], "seal": node["seal"]} for slot, node in enumerate(nodes, 1)]
        owner = self.signer(FIRST_OWNER)
        made, _ = envelope.make(os.urandom, DOMAIN, owner, policy, "open", walk.secret_name_id(DOMAIN, owner[1].public, name), 1,
                                [{"name": "vault", "need": 2, "members": members}], name.encode(), int(time.time() - 1) * 1000,
                                policy["expires"], is_bound=True, shares_salts=True)
        self.sealed = self.sealed or text_of(made.decode())
        return text_of(made.decode())

    def envelopes_for(self, application, signed_policy):
        policy_text, first = text_of(signed_policy).encode(), self.first_owner(application)
        policy = documents.parse(policy_text) if application == "app000" else None
        owner = logins.public(self.keys[first])
        for number in range(self.secrets):
            name, who = f"{application}/s{number:02}", PUTTERS[number % len(PUTTERS)]
            text = self.seal(name, policy) if policy else with_fields(
                self.sealed, id=walk.secret_name_id(DOMAIN, owner, name).hex(), owner=owner.hex(), policy=application,
                policy_hash=hashlib.sha256(policy_text).hexdigest())
            comments = f"# secret-name: {name}\n" + (f"# signed-by: {ROLES[who]} {self.vkey(who)}\n" if who != first else "")
            yield self.sign_as(text.replace("\nissued: ", f"\n{comments}issued: "), who)

    # ---- growing

    def has_status_of(self, root):
        entry = f"hash: {hashlib.sha256(text_of(root).encode()).hexdigest()}\n"
        return self.on("c1", "document", "status", code=None).code == 0 and entry in self.newest("status")

    def add_applications(self, count):
        """Afterwards, the three administrators have the newest documents."""
        added = [f"app{number:03}" for number in range(len(self.applications), len(self.applications) + count)]
        template = text_of(self.newest("policy", FIRST_OWNER))
        roots, policies = self.roots_for(added), [self.policy_for(application, template) for application in added]
        self.publish([*roots, *policies])
        self.publish(self.inventory_for(added))
        world.until(lambda: self.has_status_of(roots[-1]), 60, "the status names the newest root")
        self.publish([one for application, policy in zip(added, policies) for one in self.envelopes_for(application, policy)])

        if not self.applications:
            config = self.etc("web-1") / "client.yaml"
            row = json.dumps({"prefix": "app000/", "owner": self.vkey(FIRST_OWNER)})
            config.write_text(config.read_text().replace("owners:\n", f"owners:\n  - {row}\n"))
        self.applications += added
        self.settle()
        for who in ("bob", "carol"):
            self.on(who, "network", "status", code=None)
