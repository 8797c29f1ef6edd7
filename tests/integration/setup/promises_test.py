#!/usr/bin/python3
# promises_test: the conditions in tests/PROMISES.md agree with the network of setup.md, and with the policies that the guides write.
import json
import re
import subprocess
import unittest

import machines
import setup_page
import wording
from setup_page import NAME, VALUE
from story import story
from world import TOP, until

REPORTED = re.findall(r"`([\w-]+)` \(([^)]+)\)", " ".join(re.findall(r"Lint reports [^|<]*", (TOP / "tests/PROMISES.md").read_text())))
# These examples need a last stage with `need: 1`, so five_people_test.py has them.
SIGNING_KEY, ONE_APPROVING_NODE = "signing.md's key", "approvals.md with five people"
BACKUP_UNIT = (TOP / "deploy/systemd/enfilade-backup.service").read_text()
PLACES = "/etc/enfilade /run /var/lib"
FIND_KEYS = (f"grep -rlsI -D skip -e '^-----BEGIN .*PRIVATE KEY' {PLACES} || :; "
             rf"find {PLACES} -type f -size +0 \( -name '*pin' -o -name '*.object' \)")


def quote(page, pattern):
    """Returns the first match in a page of the manual."""
    return re.search(pattern, (TOP / "deploy/manual" / page).read_text(), re.S)[0]


def in_backup_unit(command):
    """The machines have no systemd, so this hides the unit's InaccessiblePaths in a mount namespace, as systemd does."""
    hidden = " ".join(re.findall(r"(?m)^InaccessiblePaths=(.*)", BACKUP_UNIT)).replace("-/", "/")
    return f"""touch /tmp/empty; unshare --mount bash -e <<'END'
for path in {hidden}; do
    if [ -d $path ]; then mount -t tmpfs -o ro,mode=0 tmpfs $path; elif [ -e $path ]; then mount --bind -o ro /tmp/empty $path; fi
done
{command}
END"""


@story
class Promises(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        subprocess.run("mount -t tmpfs tmpfs /mnt && mkdir /mnt/enfilade", shell=True, check=True)  # all machines inherit it
        cls.net = setup_page.Network()

    def lint(self, policy, options=""):
        return {remark["code"] for remark in json.loads(self.net.do("carol", f"policy lint {policy} {options} --json").out)["remarks"]}

    def lint_text(self, text):
        self.net["carol"].run("cat >draft.yaml", stdin=text.encode())
        return self.lint("draft.yaml")

    def lint_commands(self, commands):
        """Runs a guide's commands, the last of which writes a policy."""
        self.net["carol"].run("mkdir -p policies; rm -f policies/*\n" + commands)
        return self.lint("policies/*.yaml")

    def lint_examples(self):
        carol = self.net["carol"]
        self.net.export("c1")
        first = self.net["c1"].run("cat exported/policies/carol.yaml").out.replace("name: carol\n", "name: other\n")
        head = re.split(r"(?m)^(?:apart|stages):", first)[0]
        found = {"setup.md": self.lint("carol"),
                 "setup.md with Secure Boot": self.lint_text(re.sub(r"(?m)^ *- index: (?!7\n).*\n *values:\n.*\n", "", first)),
                 "policies.md": self.lint_commands(quote("guides/policies.md", r"enfilade policy new .*?records.yaml")),
                 "policies.md's templates": self.lint_text(head + quote("guides/policies.md", r"\ntemplates:\n(?: [^\n]*\n)+")),
                 "approvals.md": self.lint_commands(quote("guides/approvals.md", r"for name in .*?>approvers\n")
                                                    + quote("guides/approvals.md", r"enfilade policy new .*?backups.yaml"))}

        keys = dict(zip(("ALICE", "BOB", "CAROL"), carol.run("cat approvers").out.split()))
        of_ci = carol.run(quote("guides/images.md", r"enfilade document key .*?ci.pem")).out.strip()
        found["images.md"] = self.lint_commands(quote("guides/images.md", r"cat >factor.yaml.*?web.yaml").replace("CI_KEY", of_ci))
        pods = quote("platforms/kubernetes.md", r"enfilade policy new .*?\nEND")
        found["kubernetes.md"] = self.lint_commands(pods.replace("PUBLISHER", keys["BOB"]))

        lines = carol.run("for name in rita sam tom; do enfilade recover key $name --new --key $name.pem --no-passphrase; done").out
        found["recovery-keys.md"] = self.lint_text(first + "recovery: {need: 2, keys: [%s]}\n" % ", ".join(re.findall(r"\{name:.*\}", lines)))

        return found

    def step_1_the_backup_works_and_sees_no_key(self):
        self.net["n2"].run("cp -a /var/lib/enfilade-tokend/tokens /run/enfilade/copy")  # a worker has such a copy only while it starts
        for host, key in (("c1", "status.pem"), ("c1", "identity.key"), ("n2", "/run/enfilade/"), ("n2", "/var/lib/enfilade-tokend/")):
            self.assertIn(key, self.net[host].run(FIND_KEYS).out, "outside the unit")

        for host in ("c1", "n2"):
            with self.subTest(host):
                self.assertEqual(self.net[host].run(in_backup_unit(FIND_KEYS)).out, "")
                self.net[host].run(in_backup_unit(re.search(r"(?m)^ExecStart=(.*)", BACKUP_UNIT)[1]), seconds=90)
        self.net.do("c1", "node backup --check /mnt/enfilade")

    def step_2_lint_reports_each_stated_condition_and_only_where_it_is_not_met(self):
        found = self.lint_examples()
        self.assertEqual({example for _, example in REPORTED}, {*found, SIGNING_KEY, ONE_APPROVING_NODE})
        self.assertEqual([(code, example) for code, example in REPORTED if example in found and code not in found[example]], [])

        only_elsewhere = {code for code, _ in REPORTED} - {code for code, example in REPORTED if example == "setup.md"}
        self.assertEqual(found["setup.md"] & only_elsewhere, set())
        self.assertIn("no-person", found["setup.md"])
        self.assertEqual({"approval-node", "no-evidence"} & found["approvals.md"], set())

    def step_3_one_owner_can_remove_a_secret_but_not_destroy_it(self):
        self.net.do("bob", "secret rm shop/db --yes", seconds=90)
        self.assertNotEqual(self.net.opens().code, 0)
        self.net.do("bob", "secret destroy shop/db --yes", code=3, seconds=90)
        self.net.do("carol", "secret restore shop/db", seconds=90)
        until(lambda: self.net.opens().out == VALUE, 20, "the secret opens again")

    def step_4_one_node_cannot_block_a_walk_but_two_mirrors_can(self):
        """The stage keeps enough members throughout."""
        self.net.do("n3", "node stop")
        self.assertEqual(self.net.opens().out, VALUE)
        self.net.do("n4", "node stop")
        refused = self.net["web-1"].run(f"enfilade secret get {NAME}", code=4, seconds=90)
        self.assertIn(wording.TOO_FEW_COSIGNATURES, refused.err)


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
