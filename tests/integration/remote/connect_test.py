#!/usr/bin/python3
# connect_test: `enfilade connect` and `invite`, where commands find their configuration, and what --offline does.
import json
import os
import pwd
import re
import shutil
import unittest

import connected
import many_devices
import wording
import world
from story import story
from terminal import Terminal


@story
class Connect(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.net = connected.Connected("connect", 2, sealed_to=("gate:1:n1", "final:1:n2"))
        cls.addClassCleanup(cls.net.close)
        cls.w = cls.net.w

    def newcomer(self, name, *arguments, code=0, **env):
        home = self.w.dir / "home" / name
        home.mkdir(parents=True, exist_ok=True)
        done = world.execute([world.BIN / "enfilade", *arguments], self.w.env | {"HOME": str(home)} | env, cwd=home)
        self.assertEqual(done.code, code, done.err)
        return home, done

    def step_a_newcomer_gets_a_private_key_and_no_rights(self):
        person = self.net.person("dana")
        self.assertRegex(self.net.invitation, r"^[a-z0-9.:,@/-]+$")
        self.assertEqual(person.key.stat().st_mode & 0o777, 0o600)
        self.assertEqual(person.vkey, person.run("document", "vkey", "--key", person.key, "--name", f"{self.w.domain}/dana").out.strip())
        self.assertIn("no rights yet", person.connected.err)
        self.assertEqual(sorted(file.name for file in person.cache.iterdir()), ["root-1.note", "roster.note"])
        self.assertIn(wording.KEY_WITHOUT_ROLE, person.run("document", "status", code=3).err)

    def step_a_no_name_is_invented(self):
        connect = ("connect", self.net.invitation, "--json", "--no-passphrase")
        for login in ("J Doe", "EXAMPLE\\jdoe", "j" * 65):
            home, done = self.newcomer("jdoe", *connect, code=2, USER=login)
            self.assertIn("give --name", done.err)
            self.assertEqual(list(home.iterdir()), [])

        for environment, name in (({"USER": "JDoe"}, "jdoe"), ({}, pwd.getpwuid(os.geteuid()).pw_name)):
            self.assertEqual(json.loads(self.newcomer("jdoe", *connect, **environment)[1].out)["name"], name)
        self.assertIn("give --name", self.newcomer("jdoe", *connect, code=2, USER="J Doe")[1].err, "the network does not know that key")

        known = self.newcomer("job", *connect[:-1], "--key", self.w.key_file("policy"), USER="J Doe")[1]
        self.assertEqual(json.loads(known.out)["name"], "policy")

    def step_b_connecting_again_keeps_the_key_and_added_lines(self):
        person = self.net.person("status")
        person.config.write_text(person.config.read_text().replace("root_hash: ", "root_hash:\n  ") + "deadline_s: 77 # mine\n")
        shutil.rmtree(person.cache)
        self.assertIn("run `enfilade connect INVITATION` again", person.run("document", "status", code=2).err)
        again = json.loads(person.run("connect", f" {self.net.invitation}\r\n", "--json").out)
        self.assertEqual(again["key"], person.vkey)
        self.assertLessEqual({"read", "publish", "status"}, set(again["rights"]))
        self.assertIn("deadline_s: 77 # mine\n", person.config.read_text())
        person.run("document", "status")

    def step_c_a_wrong_invitation_writes_nothing(self):
        good = self.net.invitation
        other_hash = good[:-1] + ("0" if good[-1] != "0" else "1")
        nobody = re.sub("@.*/", f"@{self.w.subnet}.99:7600/", good)
        for text, code, words in ((good[:-5], 2, "64 hex digits"), ("hello", 2, "not an invitation"), (good.replace(":7600", "", 1), 2, "HOST:PORT"),
                                  (other_hash, 2, "from `enfilade invite`"), (good.replace(self.w.domain, "other.example"), 5, "do not match"),
                                  (nobody, 4, "no node accepts")):
            with self.subTest(text):
                home, done = self.newcomer("wrong", "connect", text, code=code)
                self.assertIn(words, done.err)
                self.assertEqual(list(home.iterdir()), [])

    def step_d_another_configuration_is_not_overwritten(self):
        before = self.w.config().read_text()
        self.assertIn("--replace", self.newcomer("eve", "connect", self.net.invitation, "--config", self.w.config(), code=2)[1].err)
        self.assertEqual(self.w.config().read_text(), before)
        person = self.net.person("erin")
        person.config.write_text(person.config.read_text().replace(self.w.root_hash, "ab" * 32))
        self.assertIn("another root", person.run("connect", self.net.invitation, code=2).err)
        self.assertIn(person.vkey, person.run("connect", self.net.invitation, "--replace").out)
        self.assertIn(self.w.root_hash, person.config.read_text())

    def step_e_where_the_configuration_is(self):
        elsewhere = self.w.dir / "xdg"
        self.newcomer("xdg", "connect", self.net.invitation, "--key", self.w.key_file("policy"), XDG_CONFIG_HOME=str(elsewhere))
        self.assertTrue((elsewhere / "enfilade/client.yaml").is_file())
        self.assertEqual(self.newcomer("xdg", "invite", XDG_CONFIG_HOME=str(elsewhere))[1].out.strip(), self.net.invitation)
        self.assertIn("/nowhere.yaml", self.newcomer("xdg", "invite", code=2, XDG_CONFIG_HOME=str(elsewhere), ENFILADE_CONFIG="/nowhere.yaml")[1].err)
        self.assertRegex(self.net.person("status").run("open", "unlock", code=2).err, "/etc/enfilade/client.yaml: .*ENFILADE_CONFIG")

    def step_f_a_node_host_reads_without_a_key(self):
        person = self.net.person("operator")
        control = f"nodes: [{{node: n1, control: {self.w.state('n1')}/control}}]\n"
        person.config.write_text(re.sub(r"(?m)^key: .*\n", control, person.config.read_text()))
        self.assertIn("web-1 ", person.run("device", "list").out)
        self.assertIn("give --key", person.run("document", "status", code=2).err)
        self.assertIn("right", person.run("network", "publish", person.cache / "roster.note", code=3).err)
        person.run("document", "status", "--key", self.w.key_file("status"))

    def step_g_a_passphrase_is_asked_for_once(self):
        home, words = self.w.dir / "home/locked", "correct horse\n"
        home.mkdir()
        env = self.w.env | {"HOME": str(home)}
        terminal = Terminal([world.BIN / "enfilade", "connect", self.net.invitation, "--name", "locked"], env)
        self.addCleanup(terminal.close)
        for _ in range(2):
            terminal.shows("(?i)passphrase[^\n]*: ")
            terminal.types(words)
        vkey = terminal.shows(r"key: (\S+)\}")[1]
        self.assertEqual(terminal.ends(), 0)
        self.assertIn("ENCRYPTED", (home / ".config/enfilade/key.pem").read_text())

        text = many_devices.next_version_text(self.net.document("n1", "root"))
        self.publish_root(re.sub(rf"{self.w.domain}/inventory\+[\w+/=]+", lambda _: vkey, text), invalidates=True)
        terminal = Terminal([world.BIN / "enfilade", "document", "renew", self.w.served / "inventory.note", "--out", home / "next"], env)
        self.addCleanup(terminal.close)
        terminal.shows("(?i)passphrase[^\n]*: ")
        terminal.types(words)
        self.assertEqual(terminal.ends(), 0, terminal.seen)
        self.assertEqual(terminal.seen.lower().count("passphrase"), 1)
        world.until(lambda: "/locked " in (self.net.document("n1", "inventory") or ""), 5, "n1 has the inventory of the new key")

    def publish_root(self, text, invalidates=False):
        path = self.w.dir / "next-root"
        path.write_text(text)
        self.w.sign(path, "root-a", "root-b")
        person = self.net.person("root-a")
        if invalidates:
            self.assertIn("nothing was published", person.run("network", "publish", path, code=2).err)
        person.run("network", "publish", path, *["--allow-outage"] * invalidates)
        for node in self.net.nodes:
            world.until(lambda node=node: text in self.net.document(node, "root"), 5, f"{node} has the root")

    def step_h_a_founding_root_is_replaced_by_its_successor(self):
        late = self.net.person("status")
        self.publish_root(many_devices.next_version_text(self.net.document("n1", "root")) + "# founding-root: yes\n")
        early = self.net.person("root-b")
        founding = early.run("invite").out.strip().rpartition("/")[2]
        self.assertIn(founding, early.config.read_text())
        self.publish_root(many_devices.next_version_text(self.net.document("n1", "root")).replace("# founding-root: yes\n", ""))
        invitation = early.run("invite").out.strip()
        successor = invitation.rpartition("/")[2]
        self.assertNotEqual(successor, founding)
        self.assertIn(successor, early.config.read_text())
        self.assertEqual(early.run("invite").out.strip(), invitation)
        self.assertEqual(late.run("invite").out.strip(), invitation)
        self.assertIn(self.w.root_hash, late.config.read_text(), "any other root stays pinned")
        late.run("connect", invitation)
        self.assertIn(successor, late.config.read_text())

    def step_i_offline_uses_the_cache(self):
        person = self.net.person("status")
        person.run("document", "status", "--allow-outage")
        before = (person.cache / "status.note").read_text()
        self.w.localnet("kill")
        self.assertIn("0 of 3 nodes", person.run("document", "status", "--halt-network", "--out", "halt", code=4).err)
        self.assertFalse((person.home / "halt").exists())
        self.assertIn(wording.MAYBE_OUT_OF_DATE, person.run("invite").err)
        self.assertEqual(person.run("invite", "--offline").err, "")
        self.assertIn("--out", person.run("document", "status", "--offline", code=2).err)
        person.run("document", "status", "--halt-network", "--offline", "--out", "halt")
        self.assertEqual((person.cache / "status.note").read_text(), before)
        self.w.localnet("start", "c1")
        self.assertIn(f"1 of 3 {wording.NODES_HAVE_IT}, which is not a majority", person.run("network", "publish", "halt", code=4).err)
        self.assertEqual(self.net.document("c1", "status"), (person.home / "halt").read_text())


if __name__ == "__main__":
    unittest.main()
