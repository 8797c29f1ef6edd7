# secret_test: `audit report --secret` tells who read a secret, and an owner sees their own secrets and no others.
"""The owner shop has the prefix shop/, and dba all other names.
The tests run in the order of their numbers, because the last one erases the salts."""
import json
import os
import unittest

import connected
import control_proxy
import logins
import testnet
import world
import yaml
from enfilade_ref import proto, walk
from story import story
from testnet import stage
from world import BIN, execute, until

ZEROS = bytes(32)


@story
class Secret(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        rules = "recovery_window_s: 1\n" + testnet.stages(stage("gate"))
        cls.w = w = testnet.Network("audit-secret", 2, owners=("dba", "shop"), sealed_to=(), rules=testnet.stages(stage("gate")),
                                    devices=("web-1", "web-2"))
        cls.net = cls.enterClassContext(connected.Connected(network=w))
        cls.shop, cls.dba, cls.auditor = (cls.net.person(name) for name in ("owner-shop", "owner-dba", "root-a"))
        cls.shop_key = logins.vkey(logins.key_of(w, "owner-shop"), f"{w.domain}/owner/shop")
        cls.put(cls.shop, "shop/old", "plain")
        cls.put(cls.dba, "pay/old", "plain")
        cls.get("web-1", "shop/old")
        cls.get("web-1", "pay/old")

        brief = w.dir / "brief.policy"
        brief.write_text(w.policy_text(rules, "brief").replace("owners: [", f'owners: ["{cls.shop_key}", '))
        w.sign(brief, "policy", "owner-shop", "owner-dba")
        for node in cls.net.nodes:
            assert cls.net.ask(node, "Publish", {"notes": [{"text": brief.read_bytes()}]}, "Published")["outcomes"][0]["code"] == 0
        cls.new_status()
        for device in ("web-1", "web-2"):
            cls.put(cls.shop, "shop/db", "brief")
            cls.get(device, "shop/db")
        cls.put(cls.dba, "pay/key", "brief")
        cls.get("web-1", "pay/key")
        cls.denials = {name: world.denial_ids(cls.get("stranger", name, code=3).err)[0] for name in ("shop/db", "pay/key")}
        for name in ("shop/db", "shop/old"):
            cls.shop.run("secret", "rm", name, "--yes")
        until(lambda: not any(cls.stored(node, "shop/db") for node in cls.net.nodes), 30, "the nodes have deleted shop/db")

    @classmethod
    def new_status(cls):
        cls.net.person("status").run("document", "status")
        until(lambda: len({cls.net.document(node, "status") for node in cls.net.nodes}) == 1, 15, "every node has the status")

    @classmethod
    def put(cls, owner, name, policy):
        put = json.loads(owner.run("secret", "put", name, "--policy", policy, "--json", stdin=b"value").out)
        wanted = f"\ngeneration: {put['version']}\n"
        until(lambda: all(wanted in (cls.net.document(node, "envelope", put["envelope"]) or "") for node in cls.net.nodes), 15, "all nodes have it")

    @classmethod
    def get(cls, device, name, code=0):
        """The workload has no cache, so it opens the newest version. The stranger has a certificate, but is not enrolled."""
        w, config = cls.w, yaml.safe_load(cls.w.config().read_text())
        if device == "stranger" and not (w.net / "devices/stranger").exists():
            w.run("device", "enroll", "local", "--id", device, "--out", "net/devices/stranger", "--ca-cert", "net/ca/device-ca.pem",
                  "--ca-key", "net/ca/device-ca.key", "--inventory", "net/config/inventory.note")
        owners = [{"owner": cls.shop_key, "prefix": "shop/"}, {"owner": w.owner}]
        config |= {"owners": owners, "state": str(w.dir / f"state-{os.urandom(4).hex()}")}
        w.config("reader").write_text(yaml.safe_dump(config, width=1000).replace("devices/web-1/", f"devices/{device}/"))
        done = w.enfilade("secret", "get", name, config="reader")
        assert done.code == code, done
        return done

    @classmethod
    def key(cls, role):
        return logins.public(logins.key_of(cls.w, role))

    @classmethod
    def id_of(cls, role, name):
        return walk.secret_name_id(cls.w.domain, cls.key(role), name)

    @classmethod
    def stored(cls, node, name):
        with logins.Line(cls.w, node) as line:
            line.log_in(logins.key_of(cls.w, "root-a"))
            question = {"owner": cls.key("owner-shop"), "id": cls.id_of("owner-shop", name), "all_versions": 1}
            return line.get("SecretsGet", question, "Secrets")["versions"]

    def history(self, person, name, code=0):
        """Returns (event, version, who), oldest first."""
        rows = json.loads(person.run("audit", "report", "--secret", name, "--json", code=code).out)
        return [(row.get("action", row["outcome"]), row.get("version"), row.get("signer", row.get("device")))
                for row in sorted(rows, key=lambda row: row["time_ms"])]

    def step_1_reads_puts_and_removals_of_a_deleted_secret(self):
        shop = f"{self.w.domain}/owner/shop"
        for person in (self.auditor, self.shop):
            self.assertEqual([row for row in self.history(person, "shop/db") if row[0] != "refused"],
                             [("put", 1, shop), ("granted", 1, "web-1"), ("put", 2, shop), ("granted", 2, "web-2"), ("remove", None, shop)])
        text = self.shop.run("audit", "report", "--secret", "shop/db").out
        self.assertRegex(text,
                         r"(?s)\nTIME .*Z  remove .*Z  refused +2 .*\(device\).*Z  granted +2 +workload web-2\n.*Z  put +1 +signed by \S+shop\n\n")

    def step_2_the_page_and_the_plain_report(self):
        rows = json.loads(self.auditor.run("audit", "report", "--json", "--out", "page.html").out)
        self.assertEqual([(row["secret"], row["version"]) for row in rows if row["outcome"] == "granted" and "version" in row],
                         [("pay/key", 1), ("shop/db", 2), ("shop/db", 1), ("pay/old", 1), ("shop/old", 1)])
        self.assertEqual({row["outcome"] for row in rows}, {"granted", "refused"}, "scripts get only walks, as before")
        page = (self.auditor.home / "page.html").read_text()
        self.assertRegex(page, r'<select id="secret">[^\n]*>shop/db \(')
        self.assertIn("<td>web-2</td><td>shop/db<br><small>version 2</small></td>", page)
        self.assertIn(f"<td>shop/db</td><td>remove</td><td>{self.w.domain}/owner/shop</td>", page)
        if "AUDIT_PICTURES" in os.environ:
            with open(os.path.join(os.environ["AUDIT_PICTURES"], "secrets.html"), "w", encoding="utf-8") as copy:
                copy.write(page)

    def step_4_wrong_questions(self):
        self.assertIn("--secret shop/db", self.auditor.run("audit", "report", "--json", "--operation", "shop/db", code=2).err)
        self.assertIn("use --secret", self.auditor.run("audit", "report", "--json", "--operation", "db", code=2).err)
        self.assertIn("no secret named", self.auditor.run("audit", "report", "--secret", "shop/bd", code=2).err)
        self.assertIn("no entry was found", self.auditor.run("audit", "report", "--secret", "pay/key", "--until", "2026-01-01").err)
        self.auditor.run("audit", "report", "--secret", "shop/*", code=2)

    def step_5_an_owner_explains_only_their_own_denials(self):
        for owner, own, other in ((self.shop, "shop/db", "pay/key"), (self.dba, "pay/key", "shop/db")):
            self.assertRegex(owner.run("audit", "explain", self.denials[own]).out, r"denied at .*: device")
            self.assertIn("one of your secrets", owner.run("audit", "explain", self.denials[other], code=2).err)
            self.assertIn("another owner", owner.run("audit", "report", "--secret", other, code=3).err)

    def rows_for(self, role, secret_id=b""):
        """Returns the names in the details, the number of salts without details, and the ids of the denials that the nodes send."""
        names, old_count, denials = set(), 0, set()
        for node in self.w.nodes:
            with logins.Line(self.w, node) as line:
                line.log_in(logins.key_of(self.w, role))
                for row in line.get("SaltsGet", {"with_inputs": 1, "with_details": 1, "secret_id": secret_id}, "Salts")["salts"]:
                    names |= {proto.unpack("EntryDetails", row["details"])["name"]} if row["details"] else set()
                    old_count += bool(row["salt"] and not row["details"])
                denials |= {proto.unpack("Explain", one["text"])["denial_id"].hex() for one in line.get("DenialsGet", {}, "Denials")["records"]}
        return names, old_count, denials

    def step_6_nodes_send_an_owner_nothing_of_another(self):
        everything, shop, dba = (self.rows_for(role) for role in ("root-a", "owner-shop", "owner-dba"))
        self.assertEqual((shop[:2], dba[:2]), (({"shop/db", "shop/old"}, 0), ({"pay/key", "pay/old"}, 0)))
        self.assertLess(shop[0] | dba[0], everything[0])
        self.assertEqual([self.denials["shop/db"] in shop[2], self.denials["pay/key"] in dba[2], shop[2] & dba[2]], [True, True, set()])
        old = self.id_of("owner-shop", "shop/old")
        self.assertEqual([self.rows_for(role, old)[0] & shop[0] for role in ("owner-shop", "owner-dba")], [shop[0], set()])
        with logins.Line(self.w, "n1") as line:
            line.log_in(logins.key_of(self.w, "policy"))
            self.assertEqual([line.ask(name)[0] for name in ("SaltsGet", "DenialsGet")], ["refused"] * 2)

    def step_7_logs_have_no_names(self):
        for node in self.w.nodes:
            self.auditor.run("audit", "export", node, self.auditor.home / f"export-{node}")
        needles = {"name": b"shop/db", "device": b"web-1", "id": self.id_of("owner-shop", "shop/db"), "owner": self.key("owner-shop")}
        self.assertEqual([world.files_find(self.auditor.home / f"export-{node}/tile", needles) for node in self.w.nodes], [[], []])

    def step_8_false_details_are_noticed(self):
        def rename_device(answer):
            for row in answer["salts"]:
                if row["salt"] and row["details"]:
                    row["details"] = proto.pack("EntryDetails", proto.unpack("EntryDetails", row["details"]) | {"device": "web-9"})

        config = yaml.safe_load(self.w.config().read_text())
        edit = control_proxy.editing(control_proxy.SALTS, "Salts", rename_device)
        sockets = [self.enterContext(control_proxy.serving(self.w, node, edit)) for node in self.w.nodes]
        config["nodes"] = [{"node": node, "control": str(socket)} for node, socket in zip(self.w.nodes, sockets)]
        self.w.config("lied-to").write_text(yaml.safe_dump(config, width=1000))
        done = self.w.enfilade("audit", "report", "--secret", "shop/db", config="lied-to")
        self.assertEqual((done.code, "web-9" in done.out, "workload web-1" in done.out), (5, False, True), done)

    def step_9_erasing_the_salts_removes_the_link(self):
        for node in self.w.nodes:
            self.w.localnet("stop", node)
            exported = execute([BIN / "enfilade-node", "export-salts", "--config", self.w.node_yaml(node)], self.w.env)
            self.assertEqual((exported.code, ZEROS.hex() in exported.out), (0, False), exported.err)
            erased = execute([BIN / "enfilade-node", "erase-salts", "--config", self.w.node_yaml(node), "--below", 1000], self.w.env)
            self.assertEqual(erased.code, 0, erased.err)
        self.w.localnet("start", *self.w.nodes)
        self.net.wait_until_caught_up()
        self.assertEqual(self.rows_for("root-a")[:2], (set(), 0))
        self.assertEqual(self.history(self.auditor, "shop/db", code=4), [("missing", None, None)])


if __name__ == "__main__":
    unittest.main(verbosity=2)
