# dev_test: `dev start`, `secret put` and `secret get` are the three commands on one machine.
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import tempfile
import unittest

import wording
import world

AWKWARD = "it's \"a\" $(touch expanded) `touch expanded` #=\\ é\n" + "x" * 120
NOBODY = 65534


class Dev(unittest.TestCase):
    def setUp(self):
        self.home = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="enf-dev-")))
        self.env = {"PATH": f"{world.BIN}:/usr/bin:/bin", "HOME": str(self.home)}
        self.env |= {key: value for key, value in os.environ.items() if key.endswith("SAN_OPTIONS")}
        self.user = {}
        self.addCleanup(self.stop_all)

    def stop_all(self):
        for mark in self.home.rglob(".enfilade-dev"):
            self.sh('enfilade dev stop "$1"', mark.parent, code=None)

    def sh(self, script, *arguments, code=0):
        done = subprocess.run(["sh", "-ec", script, "sh", *arguments], env=self.env, cwd=self.home, capture_output=True, text=True, check=False,
                              stdin=subprocess.DEVNULL, timeout=world.PATIENCE * 90, **self.user)
        self.assertIn(code, (None, done.returncode), done.stdout + done.stderr)
        return done

    def within(self, directory, script, code=0):
        return self.sh('eval "$(enfilade dev start "$1")"; cd /; ' + script, directory, code=code)

    def pids(self, directory):
        return {file.stem: int(file.read_text()) for file in (self.home / directory / "run").glob("*.pid")}

    def test_three_commands_as_an_ordinary_user_with_installed_programs(self):
        for name, place in (("enfilade", "bin"), ("enfilade-admin", "bin"), ("enfilade-node", "sbin"), ("enfilade-tokend", "sbin"),
                            ("enfilade-tpm-list", "sbin")):
            (self.home / place).mkdir(exist_ok=True)
            shutil.copy(world.BIN / name, self.home / place)
        self.env["PATH"] = f"{self.home}/bin:/usr/bin:/bin"
        if os.geteuid() == 0:
            os.chown(self.home, NOBODY, NOBODY)
            self.user = {"user": NOBODY, "group": NOBODY, "extra_groups": []}
        self.assertEqual(self.within(AWKWARD, "printf sesame | enfilade secret put shop/db >&2; enfilade secret get shop/db").stdout, "sesame")
        self.assertFalse((self.home / "expanded").exists())
        self.assertIn(f"\nok: {wording.ALL_FIVE_SERVE}", self.within(AWKWARD, "enfilade network status").stdout)
        self.assertIn('"secret":"shop/db"', self.within(AWKWARD, "enfilade audit report --json").stdout.replace(" ", ""))

    def test_secrets_survive_a_stop_a_move_and_a_crash(self):
        self.within("a/b", "printf sesame | enfilade secret put db")
        pids = self.pids("a/b")
        workers = [child for pid in pids.values() for child in world.children(pid)]
        self.assertEqual(len(pids), 10)
        self.sh("enfilade dev stop a/b")
        world.until(lambda: not any(map(world.is_alive, [*pids.values(), *workers])), 1, "all programs have exited")
        self.assertIn("was not running", self.sh("enfilade dev stop a/b; mv a/b moved").stderr)
        self.assertEqual(self.within("moved", "enfilade secret get db").stdout, "sesame")
        pids = self.pids("moved")
        for name in ("n1", "n2", "n3-tokend"):
            os.kill(pids[name], signal.SIGKILL)
            world.until(lambda name=name: not world.is_alive(pids[name]), 5, f"{name} has exited")
        self.assertEqual(self.within("moved", "enfilade secret get db").stdout, "sesame")
        self.assertEqual({name for name, pid in self.pids("moved").items() if pids[name] != pid}, {"n1", "n2", "n3-tokend"})
        os.kill(pids["n4"], signal.SIGTERM)  # it may still be stopping when the command looks
        self.assertIn(wording.ALL_FIVE_SERVE, self.within("moved", "enfilade network status").stdout)

    def test_a_node_is_replaced_and_the_network_restarted(self):
        directory = "it's #1 " + "x" * 120
        self.within(directory, """cd "$HOME"; enfilade plan --export network.yaml; echo 'repair: allowed' >>policies/default.yaml
            enfilade plan --sign --yes --wait 0; enfilade change sign --yes --key "$1/net/keys/policy.pem"
            printf sesame | enfilade secret put db""")
        subnet = re.search(r"127\.\d+\.\d+", (self.home / directory / "net/nodes/n1/node.yaml").read_text())[0]
        joined = self.within(directory, f"""enfilade node join n5 "$(enfilade invite)" --dir "$HOME/$1/net/nodes/n5" --json --wait 1s \\
            --address {subnet}.15:7600 --region r5 --operator op5""", code=4)
        file = self.home / "network.yaml"
        described = file.read_text().replace("removed: []", "removed: [node/n1]")
        file.write_text(re.sub(r"n1, fingerprint: \w+", "n5, fingerprint: " + json.loads(joined.stdout)["fingerprint"], described))
        self.within(directory, """cd "$HOME"; enfilade node stop --dir "$1/net/nodes/n1"
            enfilade plan --sign --yes --key "$1/net/keys/roster.pem" """)

        # The join has ended, so `dev start` has to finish it.
        self.within(directory, """cd "$HOME/$1/net/nodes"
            enfilade repair >"$HOME/report" || true
            sed -n 's/^ *Operator .* runs on the host of \\(.*\\):$/\\1/p; s/^ *\\(enfilade node consent --replace .*\\)/\\1/p' "$HOME/report" |
                while read -r node && read -r command; do eval "$command --dir $node"; done
            enfilade repair
            enfilade node backup --plaintext --dir n2 "$HOME/backup"; enfilade node rotate pin --dir n5""")
        self.assertIn("enfilade node consent --replace n1", (self.home / "report").read_text())

        self.sh('enfilade dev stop "$1"; mv "$1" moved', directory)
        self.assertEqual(self.pids("moved"), {})
        self.assertIn(wording.ALL_FIVE_SERVE, self.within("moved", "enfilade network status").stdout)
        self.assertEqual({name for name in self.pids("moved") if "-" not in name}, {"c1", "n2", "n3", "n4", "n5", "signer"})
        for node in ("n2", "n3", "n4"):  # one of them shares a stage with n5, which must then give its share
            script = f'enfilade node stop --dir "$HOME/moved/net/nodes/{node}" >&2; enfilade secret get db'
            self.assertEqual(self.within("moved", script).stdout, "sesame")
            self.assertFalse(world.is_alive(self.pids("moved")[node]))

    def test_several_start_at_once(self):
        self.sh("for d in one one two; do enfilade dev start $d >>lines & pids=\"$pids $!\"; done; for p in $pids; do wait $p; done")
        self.assertEqual(len(set((self.home / "lines").read_text().splitlines())), 2)
        self.within("one", "printf 1 | enfilade secret put db")
        self.within("two", "printf 2 | enfilade secret put db")
        self.sh("enfilade dev stop two")
        config = json.loads(self.sh("enfilade dev start --json one").stdout)["config"]
        self.assertEqual(self.sh('enfilade secret get db --config "$1"', config).stdout, "1")

    def test_it_starts_again_after_its_status_has_expired(self):
        self.within("dev", "printf sesame | enfilade secret put db; enfilade dev stop \"$HOME/dev\"")
        self.env |= {"LD_PRELOAD": str(world.SHIMS / "libshift.so"), "ENFILADE_SHIFT_S": str(400 * 86400)}
        self.assertEqual(self.within("dev", "enfilade secret get db").stdout, "sesame")

    def test_stop_signals_no_process_that_only_has_an_old_id(self):
        self.sh("enfilade dev start dev; enfilade dev stop dev")
        with subprocess.Popen(["sleep", "600"]) as other:
            try:
                (self.home / "dev/run/n1.pid").write_text(f"{other.pid}\n")
                self.sh("enfilade dev stop dev")
                self.assertIsNone(other.poll())
            finally:
                other.kill()

    def test_a_failed_start_fails_the_eval_and_leaves_nothing_running(self):
        self.sh("enfilade dev start dev; enfilade dev stop dev; echo 'colour: blue' >>dev/net/nodes/n3/node.yaml")
        done = self.within("dev", "echo went on", code=1)
        self.assertEqual(done.stdout, "")
        self.assertRegex(done.stderr, "n3 has exited.*colour")
        self.assertIn("was not running", self.sh("enfilade dev stop dev").stderr)

    def test_other_directories_are_left_alone(self):
        self.sh("mkdir -p mine/new; touch mine/new/file")
        self.assertIn("is not empty", self.sh("enfilade dev start mine", code=2).stderr)
        self.assertIn("does not contain a network", self.sh("enfilade dev stop mine", code=2).stderr)
        self.assertEqual([path.name for path in (self.home / "mine").rglob("*")], ["new", "file"])
        self.sh("mkdir -m 777 shared; touch shared/.enfilade-dev")
        self.assertIn("other users can write", self.sh("enfilade dev start shared", code=2).stderr)
        for words in ("start", "start ''", "start a b", "stop absent", "start mine/new/file"):
            self.sh(f"enfilade dev {words}", code=2)


if __name__ == "__main__":
    unittest.main()
