#!/usr/bin/python3
# each_person_test: whatever one person can really read or sign is what the descriptions, status, lint and `secret show` report.
"""It starts from the network of setup.md. After each change, every person tries every current secret with their own key, and with the
tokens of all nodes that they operate or once operated. The nodes' backups stand for those tokens."""
import functools
import hashlib
import itertools
import json
import pathlib
import re
import shutil
import tarfile
import tempfile
import unittest

import yaml
from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec

import cases
import grown
import machines
import setup_page
import wording
from applications import Applications
from enfilade_ref import documents, note, repair, shamir, walk, wrap
from key_rotation import StolenToken
from world import until

KEY, MESSAGE = "shop/release", b"a release that nobody has approved"
READ, USE, DESTROY = "read a secret", "use a token key", "destroy a secret"
FINDING = rf"(\w+) alone can ({READ}|{USE}|{DESTROY})( that is stored later)? under policy (\w+)"
UNKNOWN = "These operators are none of the network's people: "


class Backup(StolenToken):
    """The token in a backup of a node's keys."""

    def __init__(self, machine, top):
        machine.run("rm -rf keys; enfilade node backup --plaintext keys")
        self.node, etc = machine.name, pathlib.Path(tempfile.mkdtemp(dir=top))
        with tarfile.open(machine.disk / "root/keys/tokens.tar") as tokens:
            tokens.extractall(etc / "saved")
        shutil.copy(machine.disk / "root/keys/pin", etc)
        (etc / "softhsm2.conf").write_text(f"directories.tokendir = {next(etc.rglob('token.object')).parents[1]}\n")
        (etc / "tokend.yaml").write_text(yaml.safe_dump({"softhsm_conf": "softhsm2.conf", "token": "enfilade", "pin_file": "pin"}))
        super().__init__(etc, pathlib.Path(tempfile.mkdtemp(dir=top)))
        self.keys, self.unwrap, self.signs_for = map(functools.cache, (self.keys, self.unwrap, self.signs_for))

    def signs_for(self, public):
        digest, signature = self.folder / "digest", self.folder / "signature"
        digest.write_bytes(hashlib.sha256(MESSAGE).digest())
        listed = self.tool("--list-objects", "--type", "privkey")
        for id_ in re.findall(r"Private Key Object; EC\n.*\n +ID: +(\w+)\n +Usage: +.*sign", listed):
            self.tool("--sign", "-m", "ECDSA", "--signature-format", "openssl", "--id", id_, "-i", digest, "-o", signature)
            try:
                wrap.point_load(public[-wrap.POINT_LENGTH:]).verify(signature.read_bytes(), MESSAGE, ec.ECDSA(hashes.SHA256()))
                return True
            except InvalidSignature:
                continue
        return False


def shares_in(backups, envelope, index):
    """Returns {slot: share} of one stage. It tries what the owner has sealed, and what repairs have added."""
    repaired = [record for record in repair.read(envelope.note) if record["kind"] == repair.SHARE and record["stage"] == index]
    shares = {}
    for member, backup in itertools.product(envelope["stages"][index]["members"] + repaired, backups):
        if member["node"] == backup.node:
            context = walk.share_context(member["profile"], envelope["network"], envelope["owner"], envelope["policy"], envelope["id"],
                                         envelope["generation"], index + 1, member["slot"], walk.pin_hash(None), (envelope["operation"], ""))
            if frame := backup.unwrap(member["profile"], member["point"], context, member["sealed"]):
                shares[member["slot"]] = frame[:shamir.LENGTH]
    return shares


def read_with(backups, envelope):
    """Returns the value, or None."""
    secrets = []
    for index, stage in enumerate(envelope["stages"]):
        shares = shares_in(backups, envelope, index)
        if len(shares) < stage["need"]:
            return None
        secrets.append(shamir.combine(dict(itertools.islice(shares.items(), stage["need"]))))

    identity = envelope["id"], envelope["generation"]
    return wrap.payload_open(walk.payload_key(walk.dek(*identity, secrets)), walk.payload_aad(envelope["owner"], *identity),
                             envelope["payload"]).decode()


class EachPerson(unittest.TestCase):
    maxDiff = None

    def begin(self, net, operators):
        self.net = net
        self.values = {setup_page.NAME: setup_page.VALUE}  # of the current secrets; None for the signing key
        self.backups = {"alice": [], "bob": [], "carol": [], "dave": []}
        self.announced = set()  # (person, deed, policy), from all descriptions so far
        for node, operator in ({"n1": "alice"} | operators).items():
            self.back_up(node, operator)

    def said(self, command):
        return json.loads(self.net.do("carol", f"{command} --json", code=None, seconds=90).out)

    def back_up(self, node, operator):
        self.backups[operator].append(Backup(self.net[node], self.net.top))

    def put(self, name, options="", who="bob"):
        self.net.put(name, options, who)
        self.values[name] = f"value of {name}"

    # ---- the attempts

    def envelopes(self):
        """The repair records are public, and Carol's cache has them after lint."""
        self.said("policy lint carol")
        found = {}
        for path in (self.net["carol"].disk / "root/.config/enfilade/cache/envelopes").glob("*.note"):
            envelope = documents.parse(note.parse(path.read_bytes())[0])
            envelope.note = path.read_bytes()
            found[envelope.secret_name, envelope["generation"]] = envelope
        return {name: found[max(key for key in found if key[0] == name)] for name in self.values}

    def succeeds(self, person, name, envelope):
        if person in self.net.machines:
            command = f"sign {name} --in /etc/passwd" if name == KEY else f"secret get {name}"
            self.assertIn(self.net.do(person, command, code=None).code, (2, 3), f"the nodes refuse the key of {person}")
        if name == KEY:
            return any(backup.signs_for(envelope["key"]["public"]) for backup in self.backups[person])

        value = read_with(self.backups[person], envelope)
        self.assertIn(value, (None, self.values[name]))
        return value is not None

    # ---- the reports

    def linted(self, policy):
        return self.said(f"policy lint {policy}")["remarks"]

    def shown(self, name):
        """Returns (person, deed, policy) for the groups of one."""
        shown = self.said(f"secret show {name}")
        return {(group["people"][0], deed, shown["policy"]) for effect, deed in (("read", USE if name == KEY else READ), ("destroy", DESTROY))
                for group in shown["groups"][effect] if len(group["people"]) == 1}

    def check(self, title, expected):
        """`expected` has the secrets that each person gets."""
        envelopes = self.envelopes()
        got = {(person, name) for person in self.backups for name in envelopes if self.succeeds(person, name, envelopes[name])}
        self.assertEqual(got, {(person, name) for person, names in expected.items() for name in names}, title)

        done = {(person, USE if name == KEY else READ, envelopes[name]["policy"]) for person, name in got}
        shown = set().union(*map(self.shown, envelopes))
        with self.subTest(title, by="the descriptions"):
            self.assertLessEqual(done, self.announced)
        with self.subTest(title, by="secret show"):
            self.assertEqual({finding for finding in shown if finding[1] != DESTROY}, done)
        with self.subTest(title, by="lint"):
            text = " ".join(remark["text"] for policy in {e["policy"] for e in envelopes.values()} for remark in self.linted(policy))
            self.assertEqual({(who, deed, policy) for who, deed, later, policy in re.findall(FINDING, text) if not later}, shown)
        with self.subTest(title, by="status"):
            report = self.said("network status")
            access, warning = report["access"], " ".join(row["text"] for row in report["findings"] if row["name"] == "access-single-person")
            self.assertEqual([person for person, _ in got if warning and not re.search(rf"\b{person}\b", warning)], [], warning)
            listed = re.findall(FINDING, " ".join(row["text"] for row in access["alone"]))
            self.assertEqual({(who, deed) for who, deed, later, _ in listed if not later}, {finding[:2] for finding in shown | done})
            self.assertFalse(done and "No single person" in access["summary"], access["summary"])

    # ---- the changes

    def note_description(self, text):
        text = " ".join(text.split())
        for others, last, deed, _, policy in re.findall(rf"From now on, ((?:\w+ or )*){FINDING}", text):
            self.announced |= {(who, deed, policy) for who in (others + last).split(" or ")}
        return text

    def change(self, command):
        return self.note_description(self.net.agree(command)[0])

    def add_policy(self, name):
        self.net.export("carol")
        self.net["carol"].run(f"enfilade policy new --defaults --needs 1,1 --name {name} --workloads web-1 >exported/policies/{name}.yaml")
        return self.note_description(self.net.agree_to_plan("exported/network.yaml", ("carol", "alice", "bob"))[0])

    def join(self, node, operator):
        invitation = self.net.do("alice", "invite").out.strip()
        self.net.do(node, f"node join {invitation} --address {self.net[node].address} --region {node}-region --operator {operator}")

    def states(self):
        return {row["node"]: row["state"] for row in self.said("network status")["nodes"]}

    def replace(self, old, new, operator):
        self.net.add(new, 10 + int(new[1:])).run("apt-get install enfilade-node")
        self.join(new, operator)
        command = f"add --replace {old}={new} --nodes {new}={operator}"
        lines = self.net.typed_for(f"enfilade {command}")
        read = [self.net.do(person, command, stdin=lines, seconds=90).out for person in ("alice", "carol")]

        until(lambda: self.states().get(new) == "serving", 30, f"{new} serves")
        cases.repair_shares(self.net)
        until(lambda: old not in self.states(), 60, f"{old} has left")
        self.net.await_agreement("alice")
        self.back_up(new, operator)
        return self.note_description(read[0])

    def hand_over(self, node, operator):
        self.join(node, operator)
        said = self.change(f"add --nodes {node}={operator}")
        self.back_up(node, operator)
        return said

    def warnings(self):
        return " ".join(row["text"] for row in self.said("network status")["findings"] if row["state"] != "ok")

    # ---- the story

    def use_a_weak_policy(self):
        self.add_policy("weak")
        self.check("a policy without secrets", {})
        with self.subTest("lint has examined no secret"):
            codes = {remark["code"] for remark in self.linted("weak")}
            self.assertEqual(codes & {"no-person", "no-secret"}, {"no-secret"})

        self.put("shop/weak", "--policy weak")
        self.check("two stages that need one node each", {"carol": ["shop/weak"]})
        with self.subTest("status warns"):
            self.assertIn("carol alone can read a secret under policy weak", self.warnings())

        self.net.do("bob", "secret rm shop/weak --yes", seconds=90)
        del self.values["shop/weak"]

    def add_a_signing_key(self):
        self.add_policy("release")
        line = self.net.do("n4", f"node key {KEY} --policy release").out.strip()
        self.net.do("bob", f"secret put {KEY} --token-key '{line}'")
        self.values[KEY] = None
        self.back_up("n4", "carol")

        self.announced.add(("carol", USE, "release"))  # no change precedes the put of a key
        self.check("a signing key", {"carol": [KEY]})
        self.assertNotIn("alone", self.warnings(), "the owner has given the key to that node")

    def hand_a_host_over_and_back(self):
        everything = {"carol": list(self.values)}
        lifts = re.search("`enfilade plan (.*?) --sign`", self.net.do("c1", "halt policy/carol").out)[1]
        said = self.hand_over("n2", "carol")
        self.net.agree_to_plan(lifts)
        self.check("Bob hands his host to Carol during a halt", everything)
        with self.subTest("two members with one operator are no spare for each other"):
            self.assertIn("tolerates 0 node failures instead of 1", said)
            self.assertIn("tolerates 0 node failures", self.net.do("bob", "secret show shop/db").out)
            self.assertIn("2 secrets tolerate no further node failure", self.warnings())

        said = self.hand_over("n2", "bob")
        self.put("shop/bob")
        self.check("Carol hands it back, and keeps a backup", everything)
        with self.subTest("the former operator is not forgotten"):
            self.assertNotRegex(said, r"no longer true that [\w ]*carol( or \w+)* alone can read")
            self.assertIn("The former operator of n2 (carol) still has a valid share.", self.net.do("bob", "secret show shop/db").out)

        self.net.do("n2", "node rotate keys", code=None)
        self.change("add --nodes n2=bob")
        self.back_up("n2", "bob")
        self.check("the node has new keys", everything)

        self.put("shop/db", who="carol")
        self.put("shop/bob")
        self.check("the secrets have new values", {"carol": [KEY]})
        with self.subTest("Carol's shares of the old values are outside the analysis"):
            self.assertIn("Earlier versions of secrets were not examined.", self.said("network status")["access"]["summary"])

    def give_carol_a_second_share(self):
        self.announced = {("carol", USE, "release")}
        said = self.replace("n3", "n5", "dave")
        self.check("Dave's node replaces Carol's", {"carol": [KEY]})
        with self.subTest("an unknown operator is pointed out"):
            self.assertIn(f"{UNKNOWN}dave (n5).", said)
            self.assertIn(f"{UNKNOWN}dave (n5).", self.net.do("bob", "network status", code=None).out)

        self.replace("n1", "n6", "carol")
        self.check("Carol's node replaces Alice's", {"carol": list(self.values)})

    def change_the_people(self):
        everything = {"carol": list(self.values)}
        self.hand_over("n4", "alice")
        everything["alice"] = [KEY]
        self.check("Alice gets the node with the signing key", everything)

        self.net.new_person("dmiller")
        self.assertNotIn(UNKNOWN, self.change("add --team shop/=dmiller"), "the signers have been told before")
        self.check("Dave becomes an owner under another name", everything)

        said = self.change("remove member/shop/dmiller")
        self.check("he leaves", everything)
        with self.subTest("his departure gives a warning"):
            self.assertIn(f"{UNKNOWN}dave (n5).", said)

        self.net.new_person("dave")
        self.change("add --auditors dave")
        self.check("he returns under the operator's name", everything)
        self.assertNotIn(UNKNOWN, self.net.do("bob", "network status", code=None).out)

    def add_a_prefix_without_workloads(self):
        self.change("add --team mail/=alice")
        self.net.put("mail/smtp", who="alice")
        with self.subTest("no name lets a machine pass an empty policy"):
            shown = self.said("secret show mail/smtp")
            self.assertEqual({group["way"] for group in shown["groups"]["read"]}, {"shares"})
            self.assertEqual({remark["subject"] for remark in self.linted(shown["policy"])} & {"root", "inventory"}, set())

        self.net.export("carol")
        draft = yaml.safe_load(self.net["carol"].run(f"cat exported/policies/{shown['policy']}.yaml").out)
        signer = self.net.do("carol", "document key --name example.net/alice ci.pem").out.strip()
        builds = {"name": "web", "signers": [signer], "threshold": 1, "least_version": 1, "measures": ["measurement"]}
        for stage in draft["stages"]:
            stage["factors"] = {"evidence": {"format": "snp", "builds": json.loads(json.dumps(builds))}}  # a copy, so that YAML has no alias
        self.net["carol"].run("cat >draft.yaml", stdin=yaml.safe_dump(draft, sort_keys=False).encode())
        with self.subTest("a build signer's key is named like the only owner"):
            self.assertRegex(" ".join(remark["text"] for remark in self.linted("draft.yaml")), "alice alone can read .*, by signing code")

    def grow(self, operators):
        grown.grow(self.net, operators)
        for node, operator in operators.items():
            self.back_up(node, operator)

    def test_a_grown_network(self):
        self.begin(grown.first_day(), {})
        self.announced = {(person, READ, "carol") for person in self.backups}  # the first change has warned of that policy
        self.grow(grown.THREE_OPERATORS)
        self.put("shop/db")
        members = self.net.stages()[0]["members"]
        readers = {person for person, backups in self.backups.items() if any(backup.node in members for backup in backups)}
        self.assertGreater(len(readers), 1)
        self.check("the policy of the first day", dict.fromkeys(readers, ["shop/db"]))

        for operators, needs in (({}, [2]), (grown.FOURTH_OPERATOR, [1, 2])):
            if operators:
                self.grow(operators)
            self.change("add --fit shop/")
            self.put("shop/db")
            self.check(f"fitted to the needs {needs}", {})
            self.assertEqual([stage["need"] for stage in self.net.stages()], needs)

    def test_a_forbidden_repair_gives_nobody_a_share(self):
        self.begin(Applications(), grown.THREE_OPERATORS)
        self.net.add("n5", 15).run("apt-get install enfilade-node")
        self.join("n5", "bob")
        command = "add --replace n3=n5 --nodes n5=bob"
        said = " ".join(self.net.do("alice", f"{command} --dry-run --full", stdin=self.net.typed_for(f"enfilade {command}")).out.split())
        self.assertIn("cannot be repaired", said)
        self.assertNotRegex(said, r"bob( or \w+)* alone can read a secret under")
        self.assertRegex(said, r"From now on, (\w+ or )*alice( or \w+)* alone can destroy")

    def test_each_person_gets_exactly_what_is_reported(self):
        self.begin(Applications(), grown.THREE_OPERATORS)
        self.put("shop/bob")
        self.check("setup.md", {})
        self.assertIn(wording.NOBODY_ALONE, self.said("network status")["access"]["summary"])
        self.assertEqual(read_with(self.backups["alice"] + self.backups["bob"], self.envelopes()["shop/db"]), setup_page.VALUE, "two can")

        self.use_a_weak_policy()
        self.add_a_signing_key()
        self.hand_a_host_over_and_back()
        self.give_carol_a_second_share()
        self.change_the_people()
        self.add_a_prefix_without_workloads()


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
