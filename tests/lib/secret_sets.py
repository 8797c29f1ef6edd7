# secret_sets: a network with one policy for each rule about shared walks, in which a test stores as many secrets as it likes.
"""The reference implementation seals them, so storing one costs no command. A secret's value is "NAME VERSION" by default."""
import os
import time

import logins
import replicas
import testnet
import world
from enfilade_ref import documents, envelope, note, th, walk
from testnet import ENROLLED, all_of, gate_and_final

MEMBERS = {"gate": (1, ["n1", "n2"]), "final": (1, ["n3"])}


def quota(count, per):
    return all_of(ENROLLED, f"{{quota: {{count: {count}, window_s: 31622400, per: {per}}}}}")


def approved(approver, more=""):
    factors = all_of(ENROLLED, f"{{approvals: {{count: 1, of: people, text: Opens, within_s: 900{more}}}}}")
    return f'approvers: [{{name: people, people: [{{key: "{approver}"}}]}}]\n' + gate_and_final(final=factors)


class SecretSets:
    """`w` is the running testnet.Network. The first owner is also the approver."""

    def __init__(self, label, **options):
        w = self.w = testnet.Network(label, 4, owners=("dba", "other"), operations=("unlock", "restore"),
                                     rules="repair: allowed\n" + gate_and_final(audit="confirmed" if options.get("mirrors") else "local"),
                                     **{"mirrors": False, **options})
        policies = {"second": gate_and_final(), "once": gate_and_final(final=quota(1, "secret")), "three": gate_and_final(final=quota(3, "device")),
                    "twice": gate_and_final(quota(1, "secret"), quota(1, "secret")), "approved": approved(w.owner),
                    "standing": approved(w.owner, ", standing: {uses: 5, lifetime_s: 86400}")}
        w.publish(*(w.sign_policy(rules, name) for name, rules in policies.items()))
        w.new_status()
        w.make_patient()
        with open(w.config(), "a", encoding="utf-8") as config:
            config.write(f'owners: [{{prefix: shop/, owner: "{w.owner}"}}]\n')
        w.localnet("start")
        self.replicas = replicas.Replicas(w)
        self.replicas.await_caught_up()
        self.nodes = {node["name"]: node for node in w.document("roster")["nodes"]}
        self.policies = {name: w.document(f"policy-{name}") for name in ("plain", *policies)}
        self.frames = {}  # {name: {(stage, slot): share ‖ salt}}

    def id_of(self, name):
        return walk.secret_name_id(self.w.domain, note.vkey_read(self.w.owner).public, name)

    def seal(self, name, version=1, policy="plain", operation="unlock", members=None, owner="dba", is_bound=True, padding=0, value=None):
        """Returns the signed note. Another owner's envelope has no name. With padding, the payload is uploaded to the nodes."""
        w, now_ms, frames = self.w, int(time.time()) * 1000, self.frames.setdefault(name, {})
        signer = note.seed_key(note.seed_of(logins.key_of(w, f"owner-{owner}")), f"{w.domain}/owner/{owner}")
        stages = [{"name": stage, "need": need, "members": [self.member(node, slot) for slot, node in enumerate(nodes, 1)]}
                  for stage, (need, nodes) in (members or MEMBERS).items()]
        made, payload = envelope.make(os.urandom, w.domain, signer, self.policies[policy], operation, self.id_of(name), version, stages,
                                      value or f"{name} {version}".encode() + bytes(padding), now_ms - 1000, now_ms + 1000 * testnet.DAY,
                                      inline=not padding, is_bound=is_bound, frames=frames)
        for node in w.entries if padding else ():
            with self.replicas.line(node) as line:
                line.get("PayloadPut", {"hash": th.sha256(payload), "length": len(payload), "data": payload}, "Payload")
        if owner != "dba":
            return made.decode()
        return self.replicas.sign(note.parse(made)[0].decode().replace("\nissued: ", f"\n# secret-name: {name}\nissued: "))

    def member(self, node, slot):
        return {"slot": slot, "node": node, "profile": self.nodes[node]["profile"], "seal": self.nodes[node]["seal"]}

    def publish(self, *notes):
        for node in self.w.entries:
            self.replicas.publish(node, *notes)

    def store(self, *names, **how):
        """Returns the envelopes as the reference reads them."""
        notes = [self.seal(name, **how) for name in names]
        self.publish(*notes)
        root = self.w.document("root")
        return [documents.verify(one.encode(), root, list(self.policies.values())) for one in notes]

    def record(self, name, **bounds):
        """The owner's record with these keys, such as removed_below."""
        issued = time.strftime("%FT%TZ", time.gmtime())
        return testnet.signer(self.w.owner_key, "owner")(
            f"enfilade: record/v1\nnetwork: {self.w.domain}\nid: {self.id_of(name).hex()}\nowner: {note.vkey_read(self.w.owner).public.hex()}\n"
            f"name: {name}\nnumber: 9\nissued: {issued}\n" + "".join(f"{key}: {value}\n" for key, value in bounds.items()))

    def open_command(self, *names, mode="walk", config="client"):
        return [world.PROGRAMS / "open_many", self.w.config(config), mode, *names]
