#!/usr/bin/python3
# restore_test: a node whose keys are in another module than SoftHSM is backed up, rotated, lost and restored.
"""NSS stands for an HSM without Ed25519, and a copy of its database for the vendor's backup."""
import json
import re
import shutil
import subprocess
import sys
import unittest

import backups
import machines
import setup_page
import wording
from founded import Administered
from pkcs11_tokens import LOG_PIN, REAL, SOFTHSM, Token
from setup_page import VALUE, blocks_of
from story import story
from world import TOP, until

SHARE_KEYS = {"identity", "kem", "seal", "peer"}
UNSAVED = r"present keys of [cn\d, ]*{}\b[cn\d, ]* " + wording.NOT_BACKED_UP


def strip_backup(directory, *names):
    """Takes these files out of a key backup, and renews its checksums."""
    sums = directory / "SHA256SUMS"
    kept = [name for name in sums.read_text().split()[1::2] if name not in names]
    sums.write_bytes(subprocess.check_output(["sha256sum", *kept], cwd=directory))
    for name in names:
        (directory / name).unlink(missing_ok=True)


def vendor_keys(check):
    """Takes the result of `node backup --check --json`."""
    return {found[1] for notice in json.loads(check.out)["notices"] if (found := re.search(r"vendor's backup.* the key (\S+)", notice))}


def partners(shown, node):
    """Takes the result of `secret show --json`. Without these nodes, the secret opens only if `node` releases its share."""
    [stage] = [stage for stage in json.loads(shown.out)["stages"] if node in stage["members"]]
    return [member for member in stage["members"] if member != node][stage["need"] - 1:]


class Directory(unittest.TestCase):
    """n3 has the HSM, and all hosts use --dir."""

    def setUp(self):
        self.w = Administered("hsm-restore", complete=False)
        self.addCleanup(self.w.close)

    def configure(self, kind, *quirks):
        self.token = Token(kind, self.w.dir / "hsm")
        self.token.begin(*quirks)
        printed = json.loads(self.token.probe("--json", "--tag-profile", 2).out)["configuration"]
        self.w.etc("n3").mkdir()
        shutil.copy(self.token.dir / "pin", self.w.etc("n3"))
        printed = re.sub(r"(?m)^pin_file: .*", "pin_file: pin", printed)
        self.add_lines(f"enfilade: tokend/v1\nnetwork: {self.w.domain}\nnode: n3\nidentity: identity.pem\nsocket: tokend.sock\n{printed}")

    def add_lines(self, lines):
        with open(self.w.etc("n3") / "tokend.yaml", "a", encoding="utf-8") as config:
            config.write(lines)

    def add_own_log_token(self):
        self.token.add_softhsm("log", LOG_PIN)
        self.add_lines(f"log_module: {SOFTHSM}\nlog_token: log\nlog_pin_file: {self.token.write_pin('log-pin', LOG_PIN)}\n")

    def build(self):
        w = self.w
        w.join("n3", "--existing", "--vendor", "other")
        backups.state_copied(w.home("n3"), w.etc("n3"))
        for node in ("n1", "n2", "n4"):
            w.join(node)
        w.connect_holders()
        w.enroll("web-1")
        w.first_change()
        w.on("frank", "secret", "put", "shop/db", stdin=VALUE.encode())

    def admit(self, *arguments):
        self.w.describe_node(self.w.begin("n3", "node", *arguments))
        self.w.change("alice", "bob")

    def check(self, backup, code=0):
        return self.w.node("n3", "backup", "--check", backup, "--json", code=code)

    def status(self):
        return self.w.on("alice", "network", "status", code=None).out

    def lose_and_restore(self, backup):
        w = self.w
        w.kill("n3")
        shutil.rmtree(w.etc("n3"))
        self.admit("restore", backup)
        for node in partners(w.on("frank", "secret", "show", "shop/db", "--json"), "n3"):
            until(lambda: "serving" in re.search(r"(?m)^ *n3 .*", self.status())[0], 30, "n3 has its log")
            w.kill(node)
        until(lambda: w.on("web-1", "secret", "get", "shop/db", code=None).out == VALUE, 30, "n3 releases its share")

    def test_join_creates_the_token_for_the_logs_keys(self):
        self.configure("nss")
        self.build()
        self.admit("rotate", "mirror")
        self.w.node("n3", "backup", "--plaintext", "keys")
        self.assertEqual(vendor_keys(self.check("keys")), SHARE_KEYS)
        self.lose_and_restore("keys")

    def test_all_keys_are_in_the_hsm(self):
        self.configure("like-luna", "own-directory")
        self.build()
        self.w.node("n3", "rotate", "pin")
        self.admit("rotate", "identity")
        self.w.node("n3", "backup", "--plaintext", "keys")
        self.assertEqual(vendor_keys(self.check("keys")), SHARE_KEYS | {"log", "mirror"})
        self.lose_and_restore("keys")

    def test_a_backup_with_the_log_token_still_needs_the_hsm(self):
        self.configure("nss")
        self.add_own_log_token()
        self.add_lines(f"softhsm_conf: {self.token.conf}\n")
        self.build()
        self.assertIn("keys in the HSM of n3", self.w.node("n3", "backup", "--plaintext", "keys").err)
        self.check("keys")
        self.assertIn("of n3 holds none", self.status())
        self.assertNotRegex(self.status(), UNSAVED.format("n3"))
        self.w.node("n3", "rotate", "pin")
        self.assertIn("the HSM no longer accepts", self.check("keys", code=5).out)

    def test_the_hsm_returns_to_an_earlier_state(self):
        w = self.w
        self.configure("nss")
        self.build()

        def generate(name):
            return w.node("n3", "key", name, "--policy", "frank").out.strip()

        def save_hsm():
            return {file: file.read_bytes() for file in self.token.dir.glob("*.db")}

        def restore_hsm(saved):
            w.node("n3", "stop")
            for file, content in saved.items():
                file.write_bytes(content)
            w.node("n3", "start")

        without_keys = save_hsm()
        w.node("n3", "backup", "--plaintext", "first")
        for name in ("shop/a", "shop/b"):
            w.on("frank", "secret", "put", name, "--token-key", generate(name))
        with_keys = save_hsm()
        with self.subTest("the vendor's backup may be newer"):
            self.assertIn("keys that are newer than this backup", self.check("first").out)

        restore_hsm(without_keys)
        for backup in ("empty", "regenerated"):
            with self.subTest(backup):
                said = w.node("n3", "backup", "--plaintext", backup, code=5).err
                self.assertCountEqual(re.findall(r"lacked the key of (\S+) .*keep the vendor's earlier backup", said), ["shop/a", "shop/b"])
                self.assertIn("replaces no earlier one", said)
                self.assertCountEqual(json.loads(self.check(backup, code=5).out)["lost"], ["shop/a", "shop/b"])
            generate("shop/a")

        restore_hsm(with_keys)
        self.assertIn("lacked the key of shop/a", self.check("regenerated").out)
        self.assertNotIn("lacked", w.node("n3", "backup", "--plaintext", "last").err)
        self.assertNotRegex(self.check("last").out, "lacked|newer")

    def test_a_node_whose_log_token_no_backup_holds(self):
        w = self.w
        self.configure("nss")
        self.add_own_log_token()
        w.env["SOFTHSM2_CONF"] = str(self.token.conf)
        self.build()

        self.assertRegex(self.status(), UNSAVED.format("n3"))
        for command in ("backup", "move"):
            self.assertIn("as softhsm_conf", w.node("n3", command, "--plaintext", "keys", code=2).err)
        self.assertTrue(w.running("n3"))
        self.admit("rotate", "mirror")

        self.add_lines(f"softhsm_conf: {self.token.conf}\n")
        w.node("n3", "backup", "--plaintext", "keys")
        self.check("keys")
        self.assertNotRegex(self.status(), UNSAVED.format("n3"))

        # Release 0.6 has stored backups of such a node without its tokens.
        old = shutil.copytree(w.home("n3") / "keys", w.home("n3") / "old")
        (old / "tokend.yaml").write_text(re.sub(r"(?m)^softhsm_conf: .*\n", "", (old / "tokend.yaml").read_text()))
        strip_backup(old, "tokens.tar", "softhsm2.conf", "key-places")
        self.assertIn("lacks the node's keys that are in SoftHSM", self.check("old", code=5).out)

        w.kill("n3")
        shutil.rmtree(self.token.dir / "tokens")
        shutil.rmtree(w.etc("n3"))
        self.assertIn("this backup lacks the keys that were in SoftHSM", w.node("n3", "restore", "old", code=4).err)
        self.lose_and_restore("keys")


NSS_DIRECTORY, PIN_FILE = "/var/lib/hsm", "/var/lib/enfilade-tokend/pin"
AS_TOKEND = "setpriv --reuid enfilade-tokend --regid enfilade --init-groups"
NEW_HSM = f"""install -d -o enfilade-tokend -m 0700 {NSS_DIRECTORY} /var/lib/enfilade-tokend
install -o enfilade-tokend -m 0400 <(echo 'a PIN of 1 HSM') {PIN_FILE}
{AS_TOKEND} certutil -N -d sql:{NSS_DIRECTORY} -f {PIN_FILE}"""
OWN_LOG_TOKEN = f"""adduser enfilade-tokend softhsm
install -d -g softhsm -m 2770 /var/lib/softhsm/tokens
install -o enfilade-tokend -m 0400 <(echo 123456) /var/lib/enfilade-tokend/own-pin
{AS_TOKEND} softhsm2-util --init-token --free --label log --pin 123456 --so-pin 123456
printf 'log_module: {SOFTHSM}\\nlog_token: log\\nlog_pin_file: /var/lib/enfilade-tokend/own-pin\\n' >>/etc/enfilade/tokend.yaml"""


def block_with(text, heading, page):
    [block] = [block for block in blocks_of(heading, page) if text in block]
    return re.sub(r"(?m)^# on .*\n", "", block)


class Network(setup_page.Network):
    """n3 follows hsms.md. n1 also has a log token of its own without softhsm_conf."""

    def follow(self, machine, line):
        if machine.name in ("n3", "n1") and " node join " in line:
            self.set_up_hsm(machine)
            line += " " + re.search(r"--vendor \w+ --existing", block_with("node join", "Set it up", "guides/hsms"))[0]
        super().follow(machine, line)

    def set_up_hsm(self, machine):
        machine.run(NEW_HSM)
        probe = block_with('"$TOKEN"', "Set it up", "guides/hsms").splitlines()[-1]
        printed = machine.run(f"MODULE={REAL['nss']} TOKEN='NSS Certificate DB'; "
                              f"{AS_TOKEND} {probe} --parameters \"configdir='sql:{NSS_DIRECTORY}'\"").out

        page = (TOP / "deploy/manual/guides/hsms.md").read_text()
        example = machine.run("cat " + re.search(r"Copy `/usr(\S+tokend.yaml)`", page).expand(r"/usr/local\1")).out
        deleted = re.findall(r"`(\w+)`", re.search(r"(?s)Delete the lines (.*?), and add all", page)[1])
        config = re.sub(rf"(?m)^({'|'.join(deleted)}):.*\n", "", example)
        config = re.sub(r"(?m)^node: .*", f"node: {machine.name}", config)
        config = re.sub(r"(?m)^uid: .*\n", "uid: " + machine.run("id -u enfilade-node").out, config)
        machine.run("cat >/etc/enfilade/tokend.yaml", stdin=(config + printed).encode())
        if machine.name == "n1":
            machine.run(OWN_LOG_TOKEN)


@story
class Manual(unittest.TestCase):
    """The hosts have the installed layout, with a user for each service."""

    @classmethod
    def setUpClass(cls):
        cls.net = Network()

    def wait_until_serving(self, node):
        def states():
            return {row["node"]: row["state"] for row in json.loads(self.net.do("carol", "network status --json", code=None).out)["nodes"]}
        until(lambda: states()[node] == "serving", 30, f"{node} serves")

    def admit(self, node):
        operator = {"n3": "carol", "n1": "alice"}[node]
        self.net.each(("alice", "bob"), f"add --nodes {node}={operator}")
        self.wait_until_serving(node)

    def back_up(self, node):
        """Returns the keys that the drill leaves to the vendor."""
        backups.follow_recipe(self.net[node])
        return vendor_keys(self.net.do(node, f"node backup --json --check keys.age --identity {backups.KEY_PATH}"))

    def lose_and_restore(self, node, number):
        net = self.net
        saved = net[node].run(f"tar -c keys.age -C / .{NSS_DIRECTORY} | base64").out
        net[node].power_off()
        shutil.rmtree(net[node].disk)

        host = net.add(node, number)
        host.run("apt-get install enfilade-node; base64 -d | tar -x", stdin=saved.encode())
        backups.put_key(host)
        restore = re.sub(r"10\.0\.0\.\d+", host.address, block_with("node restore", "Restore or move a node", "nodes"))
        host.run(f"install -d -o enfilade-tokend {NSS_DIRECTORY}")
        self.assertIn("the vendor's backup", host.run(restore, code=None).err)
        host.run(f"cp -r .{NSS_DIRECTORY} /var/lib; chown -R enfilade-tokend {NSS_DIRECTORY}")
        net.notice(host.run(restore, seconds=90))
        self.admit(node)

        others = partners(net.do("carol", "secret show shop/db --json"), node)
        for other in others:
            net.do(other, "node stop")
        until(lambda: net.opens().out == VALUE, 30, f"{node} releases its share")
        for other in others:
            net.do(other, "node start", seconds=90)
            self.wait_until_serving(other)

    def step_1_the_backup_has_the_keys_that_join_put_into_softhsm(self):
        self.assertEqual(self.back_up("n3"), SHARE_KEYS)

    def step_2_the_pin_and_every_key_is_rotated(self):
        net = self.net
        net.do("n3", "node rotate pin")
        for key in ("mirror", "identity", "keys"):
            net.do("n3", f"node rotate {key}", seconds=90)
            self.admit("n3")
        self.assertEqual(self.back_up("n3"), SHARE_KEYS | {"kem-2", "seal-2", "peer-2"})

        until(lambda: net.do("carol", "repair", code=None, seconds=90).code == 0, 30, "the shares have moved")
        net.do("n3", "node retire-keys")
        self.admit("n3")
        net.do("n3", "node destroy-keys --yes")
        self.assertEqual(self.back_up("n3"), {"identity", "kem-2", "seal-2", "peer-2"})

    def step_3_the_node_is_lost_and_restored(self):
        self.lose_and_restore("n3", 23)

    def step_4_an_older_node_is_corrected_lost_and_restored(self):
        net = self.net
        self.assertIn("as softhsm_conf", net.do("n1", "node backup --plaintext keys", code=2).err)
        remedy = block_with("TOKEN_DIRECTORY", "Move a SoftHSM token", "guides/maintenance")
        net["n1"].run(remedy.replace("TOKEN_DIRECTORY", "/var/lib/softhsm/tokens/*"), seconds=90)
        self.wait_until_serving("n1")
        self.assertEqual(self.back_up("n1"), SHARE_KEYS)
        self.lose_and_restore("n1", 21)


if __name__ == "__main__":
    if any("Manual" in word for word in sys.argv) or len(sys.argv) == 1:
        machines.isolate()
    unittest.main()
