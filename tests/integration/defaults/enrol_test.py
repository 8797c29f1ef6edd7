# enrol_test: with the defaults of `enroll`, `add`, `plan` and `policy new`, a TPM is checked and a limit holds.
import itertools
import json
import re
import shutil
import unittest

import yaml

import adding
from founded import OWNER, Administered
from world import BIN, execute, until

VALUE = "open sesame"
SIGNERS = ("alice", "bob", OWNER)


class Enrol(unittest.TestCase):
    """The cases share a network in which web-1 has a TPM and opens shop/. Each uses machines, prefixes and policies of its own."""
    numbers = itertools.count(1)

    @classmethod
    def setUpClass(cls):
        cls.w = Administered("enrol")
        cls.addClassCleanup(cls.w.close)

    def type(self, who, *words, stdin=b""):
        """Unlike `on`, it follows no advice."""
        return execute([BIN / "enfilade", *words], self.w.env_of(who), 90, stdin, self.w.home(who))

    def give_tpm(self, host):
        """From now on, the commands of this host find a TPM."""
        env_of, tcti = self.w.env_of, self.w.tcti(host)
        self.w.env_of = lambda who: env_of(who) | ({"ENFILADE_TCTI": tcti} if who == host else {})

    def ask(self, host, *options, name=None):
        """Leaves `enroll` running, and returns its line."""
        printed = self.w.begin(host, "enroll", *options, "--name", name or host)
        return f"- {{name: {printed['workload']}, fingerprint: {printed['fingerprint']}}}\n".encode()

    def agree(self, *words, line=b""):
        for who in SIGNERS:
            done = self.type(who, *words, stdin=line)
            if done.code != 0 or "is applied" in done.out:
                break
        if done.code == 0:
            self.w.settle()
        return done

    def add(self, host, line, *words):
        done = self.agree("add", *words, line=line)
        if done.code == 0:
            self.w.finish(host)
        return done

    def put(self, name, *options):
        self.w.on(OWNER, "secret", "put", name, *options, stdin=VALUE.encode())

    def opens(self, host, name):
        done = self.w.on(host, "secret", "get", name, code=None)
        self.assertIn(done.code, (0, 3), done.err)
        return done.out == VALUE

    def copy_of(self, host):
        """Returns another machine, which has this one's files and a TPM of its own."""
        w, clone = self.w, f"clone-{next(self.numbers)}"
        shutil.copytree(w.etc(host), w.etc(clone))
        w.hosts[clone] = "client.yaml"
        config = w.etc(clone) / "client.yaml"
        config.write_text(re.sub(r'(?m)^(attester: .*device: )".*"', rf'\1"{w.tcti(clone)}"', config.read_text()))
        return clone

    def publish(self, name, *options):
        """Publishes a policy from `policy new`, and puts shop/NAME under it. Returns the result of `policy new`."""
        w, directory = self.w, self.w.home(OWNER) / name
        directory.mkdir()
        w.on(OWNER, "plan", "--export", directory / "network.yaml")
        done = w.on(OWNER, "policy", "new", "--defaults", "--owners", "shop/", "--name", name, *options, "--out", directory / f"policies/{name}.yaml")
        w.planned = json.loads(w.on(OWNER, "plan", directory / "network.yaml", "--json").out)["id"]
        w.sign(*SIGNERS)
        w.settle()
        self.put(f"shop/{name}", "--policy", name)
        return done

    def new_team(self, host, prefix):
        """Enrols a machine with a TPM as the only workload of a new prefix."""
        line = self.ask(host, self.w.invitation, "--tcti", self.w.tcti(host))
        self.assertEqual(self.add(host, line, "--team", f"{prefix}={OWNER}", "--workloads", host, "--for", prefix).code, 0)

    # ---- enroll

    def test_a_named_machine_enrols_its_tpm(self):
        self.give_tpm("api-1")
        line = self.ask("api-1", self.w.invitation)
        self.assertEqual(self.add("api-1", line, "--team", f"api/={OWNER}", "--workloads", "api-1", "--for", "api/").code, 0)
        self.put("api/db", "--policy", "api")
        self.assertTrue(self.opens("api-1", "api/db"))
        self.assertFalse(self.opens(self.copy_of("api-1"), "api/db"))

    def test_a_first_policy_admits_a_key_only_on_request(self):
        w, line = self.w, self.ask("bare-1", self.w.invitation)
        self.addCleanup(w.interrupt, "bare-1")
        self.assertEqual(self.agree("add", "--team", f"bare/={OWNER}", "--workloads", "bare-1", "--for", "bare/", line=line).code, 2)

        with self.subTest("a prefix that exists, but has no workload yet"):
            self.assertEqual(self.agree("add", "--team", f"empty/={OWNER}").code, 0)
            self.assertEqual(self.agree("add", "--workloads", "bare-1", "--for", "empty/", line=line).code, 2)

        with self.subTest("a network file"):
            path = w.home("carol") / "network.yaml"
            w.on("carol", "plan", "--export", path)
            file = yaml.safe_load(path.read_text())
            file["owners"].append({"holder": "carol", "prefix": "lab/"})
            file["workloads"].append(yaml.safe_load(line)[0] | {"for": ["lab/"]})
            path.write_text(yaml.safe_dump(file))
            self.assertEqual(self.type("carol", "plan", path, "--out", "change").code, 2)
            self.assertFalse((w.home("carol") / "policies/carol.yaml").exists())
            self.assertEqual(self.type("carol", "plan", path, "--out", "change", "--weaker-evidence", "bare-1").code, 0)

    def test_a_machine_that_enrolled_only_its_key_keeps_its_kind(self):
        w, words = self.w, ("--team", f"soft/={OWNER}", "--workloads", "soft-1", "--for", "soft/")
        self.give_tpm("soft-1")
        line = self.ask("soft-1", w.invitation, "--key-only")
        advice = re.search(r"add (--weaker-evidence) (\S+)", self.add("soft-1", line, *words).err)
        self.assertEqual(self.add("soft-1", line, *words, *advice.groups()).code, 0)
        self.put("soft/db", "--policy", "soft")

        config = w.etc("soft-1") / "client.yaml"
        for has_config in (True, False):
            if not has_config:
                config.unlink()
            result = json.loads(w.on("soft-1", "enroll", w.invitation, "--dir", w.etc("soft-1"), "--wait", "20s", "--json").out)
            self.assertEqual((result["state"], "fingerprint" in result, "attester" in config.read_text()), ("enrolled", False, False))
            self.assertTrue(self.opens("soft-1", "soft/db"))

        stricter = w.on("soft-1", "enroll", "--tcti", w.tcti("soft-1"), "--dir", w.etc("soft-1"), "--wait", "0").out
        self.assertRegex(stricter, r"(?s)is pending.*initramfs.*fingerprint")

    def test_further_pcrs_give_a_line(self):
        said = self.w.on("web-1", "enroll", "--pcrs", "4,7,11", "--dir", self.w.etc("web-1")).out
        self.assertRegex(said, r"(?s)initramfs.*fingerprint")

    def test_another_tpm_is_not_called_enrolled(self):
        w = self.w
        self.new_team("db-1", "db/")
        self.put("db/key", "--policy", "db")
        self.assertTrue(self.opens("db-1", "db/key"))
        board = self.copy_of("db-1")
        self.assertFalse(self.opens(board, "db/key"))
        for options in ((), (w.invitation,), (w.invitation, "--tcti", w.tcti(board), "--wait", "0")):
            refusal = w.on(board, "enroll", *options, "--dir", w.etc(board), code=3).err
        until(lambda: "`enfilade enroll` there" in w.on("alice", "network", "status", code=None).out, 10, "status names the way on")

        for path in re.findall(r"/\S+/device\.(?:key|pem)", refusal):
            (w.etc(board) / path).unlink()
        same_name = self.ask(board, name="db-1")
        self.assertIn("enroll --name NEW", self.add(board, same_name, "--workloads", "db-1", "--for", "db/").err)
        w.interrupt(board)

        self.assertEqual(self.add(board, self.ask(board, name="db-2"), "--workloads", "db-2", "--for", "db/").code, 0)
        self.assertEqual(self.agree("remove", "db-1").code, 0)
        self.assertTrue(self.opens(board, "db/key"))
        self.assertFalse(self.opens("db-1", "db/key"))

    # ---- policy new

    def test_a_further_condition_keeps_the_tpm_check(self):
        self.publish("near", "--workloads", "web-1", "--networks", "127.0.0.0/8")
        self.assertTrue(self.opens("web-1", "shop/near"))
        self.assertFalse(self.opens(self.copy_of("web-1"), "shop/near"))

    def test_a_policy_for_a_machine_that_is_still_to_come_checks_its_tpm(self):
        w = self.w
        self.publish("later", "--workloads", "later-1")

        line = self.ask("later-1", w.invitation, "--tcti", w.tcti("later-1"))
        self.assertEqual(self.add("later-1", line, "--workloads", "later-1", "--for", "policy/later").code, 0)
        self.assertTrue(self.opens("later-1", "shop/later"))
        self.assertFalse(self.opens(self.copy_of("later-1"), "shop/later"))

    def test_a_further_condition_keeps_the_workloads(self):
        self.new_team("pay-1", "pay/")
        self.publish("local", "--networks", "127.0.0.0/8")
        self.assertTrue(self.opens("web-1", "shop/local"))
        self.assertFalse(self.opens("pay-1", "shop/local"))

        self.publish("both", "--workloads", "web-1,pay-1")
        for host in ("web-1", "pay-1"):
            self.assertTrue(self.opens(host, "shop/both"))
            self.assertFalse(self.opens(self.copy_of(host), "shop/both"))

        for options in ((), ("--owners", "shop/", "--evidence", "none"), ("--owners", "shop/", "--workloads", "web-1,other-*")):
            done = self.w.on(OWNER, "policy", "new", "--defaults", "--name", "unclear", *options, code=2)
            self.assertEqual(done.out, "")

    def test_a_daily_limit_holds_in_the_whole_network(self):
        w, said = self.w, {}
        for name in ("daily", "spare"):
            said[name] = self.publish(name, "--workloads", "web-1", "--per-day", "4").err
        count = sum(self.opens("web-1", "shop/daily") for _ in range(8))
        self.assertLessEqual(count, 4)

        with self.subTest("the signers read that further nodes raise the limit"):
            for node in ("n5", "n6"):
                w.join(node)
            nodes = ",".join(f"{node}={w.operator(node)}" for node in ("n5", "n6"))
            weaker = json.loads(adding.run(w, "alice", f"add --nodes {nodes} --dry-run --json", "n5 n6").out)["weaker"]
            self.assertRegex("\n".join(weaker), r"quota of policy daily allows up to 6 openings instead of 4")
        for node in ("n5", "n6"):
            w.describe("nodes", node)

        certain, while_down = map(int, re.search(r"certain of (\d+), and of (\d+) while", said["daily"]).groups())
        self.assertGreaterEqual(count, certain)
        self.assertGreater(while_down, 0)
        stages = json.loads(w.on(OWNER, "secret", "put", "shop/spare", "--json", stdin=VALUE.encode()).out)["stages"]
        node = stages[0]["members"][0]
        w.node(node, "stop")
        self.addCleanup(w.settle)
        self.addCleanup(w.node, node, "start")
        self.assertTrue(all(self.opens("web-1", "shop/spare") for _ in range(while_down)))


if __name__ == "__main__":
    unittest.main()
