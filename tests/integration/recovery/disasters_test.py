#!/usr/bin/python3
# disasters_test: the network of setup.md gets through each disaster by the commands of the manual.
"""Each drill builds its own network, so run one at a time. The test does only what the page's prose says: it edits files and carries them."""
import json
import pathlib
import re
import tempfile
import unittest

import machines
import setup_page
import testnet
import wording
from setup_page import VALUE, Opening, blocks_of
from world import until

HOLDERS = ("rita", "sam", "tom")
KEY_LINE = r"(?m)^    - \{name: (\w+), key: .*\}$"


class Disasters(unittest.TestCase):
    def setUp(self):
        self.net, self.fingerprint = setup_page.Network(), ""
        for number, name in enumerate(HOLDERS, 150):
            self.add(name, number)
        keys, policy, copies = blocks_of("Recovery keys")
        lines = {line[1]: line[0] for line in re.finditer(KEY_LINE, self.follow(keys))}
        self.net["c1"].run("cat >>policies/frank.yaml", stdin=re.sub(KEY_LINE, lambda line: lines[line[1]], policy).encode())
        self.assertIn(f"any 2 {wording.RECOVERY_KEYS} rita, sam, tom", self.change("alice", "bob", "frank"))
        self.follow(copies)
        self.net.do("n4", "node backup keys")
        self.net.invitation = self.net.do("carol", "invite").out.strip()

    def add(self, name, number, package="enfilade"):
        self.net.add(name, number).run(f"apt-get install {package}")

    def follow(self, block, code=0, cast=None):
        return self.net.follow_block(block.replace("FINGERPRINT", self.fingerprint), code, cast)

    def change(self, *signers, options=""):
        """Plans and signs what the network file says. Returns the description."""
        described = self.net.do("c1", f"plan network.yaml {options}", seconds=90).out
        self.net.sign(*signers)
        return described

    def edit(self, remove=(), nodes=()):
        described = re.sub(rf".*name: ({'|'.join(remove)}),.*\n", "", self.net.described)
        self.net.write(described.replace("nodes:\n", "nodes:\n" + "".join(self.net.rows[name, "fingerprint"] + "\n" for name in nodes)),
                       removed=[f"node/{name}" for name in remove])

    def fix_members(self):
        """`secret put` chooses the members freely, but the drills need n1 and n2 in one stage, and n3 and n4 in the other."""
        self.net["c1"].run(r"sed -i -e '/name: gate/a\    operators: [alice, bob]' "
                           r"-e '/name: vault/a\    operators: [carol, frank]' policies/frank.yaml")
        self.change("alice", "bob", "frank", options="--allow-outage")
        self.net.do("frank", "secret put shop/db", stdin=VALUE.encode())

    def assert_opens(self):
        until(lambda: self.net.opens().out == VALUE, 20, "the workload opens the secret")

    def recover(self, requester):
        request, contribute, combine = blocks_of("Recover without nodes")
        self.fingerprint = self.follow(request, cast={"carol": requester}).split()[-1]
        for holder in ("rita", "tom"):
            self.net.carry(requester, "request/request.txt", holder)
        self.assertIn("shop/db, version 2", self.follow(contribute))
        for holder in ("rita", "tom"):
            self.net.carry(holder, f"{holder}.txt", requester)
        self.follow(combine, cast={"carol": requester})

    def test_lost_region(self):
        [join], (_, change, repair) = blocks_of("Add a node", "nodes"), blocks_of("Replace a node", "nodes")
        self.fix_members()
        self.net.do("frank", "secret withdraw shop/db --before 3", seconds=90)  # a stage of those versions may lie wholly in the region
        self.net["frank"].power_off()
        for lost, name, number in (("n2", "n5", 15), ("n4", "n6", 16)):
            self.net[lost].power_off()
            self.add(name, number, "enfilade-node")
        self.follow(join)
        self.follow(join.replace("n5", "n6").replace(".15:", ".16:").replace("bob", "frank"))
        self.edit(remove=("n2", "n4"), nodes=("n5", "n6"))
        self.follow(change)
        self.assert_opens()
        until(lambda: all(self.net[name].run("enfilade node start", code=None).code == 0 for name in ("n5", "n6")), 20, "the new nodes serve")
        consents = re.findall(r"(?s)host of (n\d)\b.*?(enfilade node consent [^\n]*)", self.follow(repair, code=3))
        self.assertEqual(sorted({host for host, _ in consents}), ["n1", "n3"])
        for host, command in consents:
            self.net[host].run(command)
        self.follow(repair)
        for survivor, successor in (("n1", "n5"), ("n3", "n6")):
            self.net[survivor].power_off()
            self.assertEqual(self.net.opens().out, VALUE, f"{successor} has the share")
            self.net[survivor].boot()
            self.net.do(survivor, "node start", seconds=90)

    def test_lost_stage(self):
        lift, restore = blocks_of("A lost stage")
        self.fix_members()
        self.add("n4-new", 24, "enfilade-node")
        self.net.carry("n4", "keys", "n4-new")
        for _ in range(4):  # entries that the backup lacks
            self.assert_opens()
        for name in ("n3", "n4"):
            self.net[name].power_off()
        self.edit(remove=("n3", "n4"))
        self.change("alice", "bob", options="--allow-outage")
        self.assertEqual(self.net.opens().out, "")
        self.assertIn("--lift-revocation n4", self.net.do("n4-new", "node restore keys", code=2).err)

        self.follow(lift)
        self.assertIn("has no revoked node 'n4'", self.net.do("alice", "plan --lift-revocation n4 --dry-run", code=2).err)
        self.assertIn("node n3", self.net.do("alice", "plan --lift-revocation n3 --dry-run").out, "the other revocation stays")
        self.follow(restore)
        self.edit(nodes=("n4",))
        self.change("alice", "bob", options="--allow-outage")
        self.assert_opens()
        self.net.do("carol", "audit verify", seconds=90)  # a fork would make it fail
        self.assertRegex(self.net["n4-new"].run("cat /var/log/enfilade*node*").out, rf"{wording.RESTORED_ENTRIES} 0 to \d+ from n[12]")

        # Now only n1 can show the log of n3, and the two other mirrors would be a quorum.
        self.net.partition("n2")
        self.assertIn("could start without them", self.net.do("alice", "plan --lift-revocation n3 --dry-run", code=2, seconds=90).err)

    def report(self):
        """Carol's `network status`: the verdict, whether she has a majority, and each node's state."""
        report = json.loads(self.net.do("carol", "network status --json", code=None, seconds=90).out)
        return report["state"], report["has_majority"], {node["node"]: node["state"] for node in report["nodes"]}

    def assert_outage(self, *revoked):
        state, has_majority, nodes = self.report()
        self.assertEqual((state, has_majority), ("outage", not revoked))
        self.assertEqual([name for name in nodes if nodes[name] == "revoked"], list(revoked))
        self.assertEqual(self.net.opens().out, "")

    def assert_recovered(self, lost=()):
        self.assert_opens()
        verdict = "degraded" if lost else "warning"  # there are no backups
        expected = {name: "unreachable" if name in lost else "serving" for name in setup_page.ADDRESSES}
        until(lambda: self.report() == (verdict, True, expected), 20, "the status shows the recovery")
        self.net.do("frank", "secret put shop/new", stdin=b"new", seconds=90)
        self.assertEqual(self.net.opens(name="shop/new").out, "new")

    def replace_status_key(self):
        self.net.do("bob", "plan --export network.yaml", seconds=90)
        text = self.net["bob"].run("cat network.yaml").out
        old = re.search(r"(?m)^.*name: c1, key: (\S+)\}\n", text)
        text = text.replace(old[0], "").replace("removed: []", f"removed: [key/{old[1]}]").replace("holders: [c1]", "holders: [bob]")
        self.net["bob"].run("cat >network.yaml", stdin=re.sub(r"(?m)^policies:.*\n", "", text).encode())
        self.net.hand_over(blocks_of("A stolen status key")[0], "status.change")

    def start_signer(self):
        self.net["bob"].run("setsid enfilade signer >signer.log 2>&1 </dev/null &")

    def lift(self, options):
        self.net.do("bob", f"plan {options} --sign", seconds=90)
        self.net.sign("carol")

    def test_stolen_status_key(self):
        """Alice revokes the other people's nodes, and switches off her own.

        Bob has once helped to lift a halt. That status is valid again when he gets her role, but must not undo what came after it."""
        self.net.do("c1", "halt network")
        self.lift("--lift-halt network")

        self.net.do("c1", "document status --withdraw-older --halt-network --revoke-device web-1")
        self.net.do("c1", "revoke n2 n3 n4")
        self.assertEqual(self.net.opens().out, "")  # the workload and Frank now have her status
        self.assertEqual(self.net.do("frank", "secret rm shop/db --yes --json", code=4).error, "unavailable", "her two nodes are no majority")
        for name in ("c1", "n1", "n2"):
            self.net[name].power_off()
        self.net["n2"].boot()
        self.net.do("n2", "node start", code=None, seconds=90)
        self.assert_outage("n2", "n3", "n4")

        self.replace_status_key()
        self.start_signer()
        self.assert_outage("n2", "n3", "n4")
        self.lift("--lift-revocation n2 --lift-revocation n3")
        self.assertIn("Revoked nodes still vote", self.net.do("carol", "network status", code=4, seconds=90).out)
        self.lift("--lift-revocation n4 --lift-revocation web-1")
        self.assert_outage()
        self.lift("--lift-halt network")
        self.assert_recovered(lost=("c1", "n1"))

        self.assertEqual(self.net.opens(name="shop/db --version 1").out, "")
        self.lift("--lift-withdrawal shop/db")
        until(lambda: self.net.opens(name="shop/db --version 1").out == VALUE, 20, "the withdrawn version opens")

        self.net["c1"].boot()
        self.assertNotEqual(self.net.do("c1", "halt network", code=None, seconds=90).code, 0, "her key is useless")
        self.assert_opens()

    def publish_edited_status(self, edits, code):
        self.net.do("c1", "document status --out last.note")
        text = self.net["c1"].run("cat last.note").out.partition("\n\n")[0] + "\n"
        for pattern, replacement in edits:
            text, count = re.subn(pattern, replacement, text, count=1)
            self.assertEqual(count, 1, pattern)

        with tempfile.NamedTemporaryFile("w") as key:
            key.write(self.net["c1"].run("cat /etc/enfilade/keys/status.pem").out)
            key.flush()
            note = testnet.signer(pathlib.Path(key.name), "example.net/c1")(text)
        self.net["c1"].run("cat >edited.note", stdin=note.encode())
        return self.net.do("c1", "network publish edited.note --allow-outage", code=code, seconds=90)

    def test_forged_status(self):
        """She writes a status that no command would write, and her hosts keep running."""
        last_version = (r"\nversion: \d+", f"\nversion: {2 ** 63 - 1}")
        self.assertIn("lowers the level", self.publish_edited_status([last_version, (r"level: \d+", "level: 2")], code=None).err)
        nodes = "".join(f"  - {{kind: node, id: {name}}}\n" for name in setup_page.ADDRESSES)
        self.publish_edited_status([last_version, (r"level: \d+", "level: 9999"), (r"(type: root\s+version:) \d+", r"\1 999"),
                                    (r"(type: roster\s+version: \d+\s+hash:) \w+", rf"\1 {'cd' * 32}"),
                                    ("name: frank", "name: none"), (r"halts: \[\]", "halts: [{policy: frank}]"),
                                    (r"revocations: \[\]\n", f"# revoked-approver: {'ab' * 32}\nrevocations:\n{nodes}")], code=0)
        self.assert_outage(*setup_page.ADDRESSES)

        self.replace_status_key()
        self.assert_outage(*setup_page.ADDRESSES)
        everything = blocks_of("Replace the status key", "air-gapped")[0]
        self.net.hand_over(everything.replace("--out", "--level 5 --out"), "status.note")
        self.start_signer()
        self.assert_recovered()
        self.assertNotRegex(self.net["bob"].run("cat .config/enfilade/cache/status.note").out, "revoked-approver|level: 9999|name: none")

    def test_all_nodes_lost(self):
        large = self.net["frank"].run("head -c 700000 /dev/urandom >large; enfilade secret put shop/large <large >&2; sha256sum <large").out
        self.net.do("carol", "recover export copies")
        for name in (*setup_page.ADDRESSES, "frank", "sam"):
            self.net[name].power_off()
        self.recover("carol")
        self.assertEqual(self.net["carol"].run("cat recovered/shop/db@2").out, VALUE)
        self.assertEqual(self.net["carol"].run("sha256sum <recovered/shop/large@1").out, large)

    def test_departed_owner(self):
        connect, store = blocks_of("No holder is left", "leaving")
        self.add("ivan", 160)
        with Opening(self.net):
            self.follow(connect)
            old_keys = re.findall(r'name: (?:frank|heidi), key: "?([^\s"}]+)', self.net.described)
            described = re.sub(r".*name: frank,.*\n.*name: heidi,.*", lambda _: self.net.rows["ivan", "key"], self.net.described)
            self.net.write(described.replace("[frank, heidi]", "[ivan]"), removed=[f"key/{key}" for key in old_keys])
            self.change("alice", "bob", "ivan")
            self.net.do("ivan", "recover export copies")
            self.recover("ivan")
            self.follow(store.replace("put shop/db", "put shop/db <recovered/shop/db@2"))
            self.net["c1"].run("rm policies/frank.yaml")
            self.net.write(self.net.described, removed=["policy/frank"])
            self.change("alice", "bob", options="--allow-outage")
        self.net.do("frank", "secret put shop/db", stdin=b"from the departed owner", code=3)
        self.assertEqual(self.net.opens().out, VALUE)
        self.net.do("ivan", "secret put shop/db", stdin=b"a new value")
        self.assertEqual(self.net.opens().out, "a new value")
        states = [row["state"] for row in json.loads(self.net.do("ivan", "secret list --json").out)["secrets"]]
        self.assertEqual(states, ["current"])

        self.assertEqual(self.net.do("ivan", "network status", code=None).code, 4)
        self.net["ivan"].run("cp $(grep -l '^generation: 2' copies/*.note) former.note")
        self.net.carry("ivan", "former.note", "c1")
        self.net.do("c1", "document status --withdraw former.note")
        until(lambda: self.net.do("ivan", "network status", code=None).code != 4, 20, "the outage is over")


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
