#!/usr/bin/python3
# accident_test: a workload opens a prefix only if it was added for it, whatever people type, copy or name again.
"""Each test builds its own network, so run one at a time: `accident_test.py Accident.test_pairs`."""
import json
import re
import unittest

import machines
from applications import Applications, section
from follower import Follower, cures
from world import until

PODS = r"s/^( *)- device_name:$/\1- own_secrets: {prefix: shop\/}\n&/"


class Accident(unittest.TestCase):
    def setUp(self):
        self.net = Applications()
        self.addCleanup(self.net.close)
        self.people = Follower(self.net)

    def refused(self, command, who="alice"):
        done = self.net.attempt(command, who)
        self.assertEqual(done.code, 2, done.out + done.err)
        return done.err

    def type_on_terminal(self, command, text):
        """Types one line whenever the terminal shows a prompt."""
        script = (f"import os, pty, sys\nlines = {text!r}.splitlines(True)\npid, fd = pty.fork()\n"
                  f"if pid == 0: os.execvp('enfilade', {command.split()!r})\n"
                  "try:\n    while piece := os.read(fd, 4096):\n        sys.stdout.buffer.write(piece)\n"
                  "        if piece.endswith((b'] ', b': ')) and lines: os.write(fd, lines.pop(0).encode())\n"
                  "except OSError: pass\nsys.exit(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]))")
        return self.net["carol"].run("/usr/bin/python3 -", stdin=script.encode(), code=None)

    def test_pairs(self):
        net = self.net
        net.agree("add --team mail/=carol,bob")
        for name in ("web-2", "mail-2"):
            net.new_workload(name)
        for command in ("--workloads web-2 --for shop/ --workloads mail-2 --for mail/",
                        "--for shop/ --workloads web-2 --for=mail/ --workloads mail-2"):
            self.assertIn("do not form pairs", self.refused(f"add {command}"))
        self.assertEqual(net.attempt("add --workloads web-2 --workloads mail-2 --for shop/ --for mail/ --dry-run").code, 0)

    @cures("secret-under-other-prefix")
    def test_wrong_policy(self):
        net = self.net
        net.agree("add --team glass/=carol --team mail/=carol --approvers glass/=alice,bob,carol")
        self.assertIn("without the approvals", net.put("glass/switch", "--policy carol", code=3).err)
        net.put("glass/root")
        net.put("glass/root", "--policy carol", code=3)
        self.assertIn("without the approvals", net.do("carol", "secret import glass --policy carol", stdin=b"X=1\n", code=3).err)

        declined = self.type_on_terminal("enfilade secret put mail/typed --policy carol", "n\n")
        self.assertEqual((declined.code, "[y/N]" in declined.out), (2, True), declined.out)
        self.assertEqual(self.type_on_terminal("enfilade secret put mail/typed --policy carol", "y\ntyped\n").code, 0)
        net.learn_owners("web-1")
        self.assertEqual(net.opens(name="mail/typed").out, "typed")

        self.assertRegex(self.people.advice("current value of mail/typed"), "^ *warning .*opens for web-1")
        net.new_workload("mail-1")  # a put moves no secret to a policy under which nobody could open it
        net.agree("add --workloads mail-1 --for mail/")
        self.people.placeholders["NAME"] = "mail/typed"
        self.people.typed_for = lambda _: b"changed"
        self.people.clear("current value of mail/typed")
        self.assertEqual(net.opens(name="mail/typed").code, 3)

    def test_further_policy(self):
        net = self.net
        net.agree("add --team mail/=carol")
        net.copy_policy("carol", "pods", PODS)
        self.assertIn("under policy mail", net.put("mail/new").out)
        net.put("shop/web-1/key", "--policy pods")
        self.assertIn("under policy carol", net.put("shop/new").out)
        self.assertIn("choose one with --policy", net.put("shop/web-1/db", code=2).err)

    def test_reused_workload(self):
        net = self.net
        net.agree("add --team mail/=carol")
        net.new_person("erin")
        net.new_workload("web-2")
        net.agree("add --team pay/=erin --workloads web-2 --for shop/,pay/", ("alice", "carol", "erin"))
        net.put("pay/card", who="erin")
        net.put("mail/smtp")
        net.agree("remove web-2")
        net.reuse_name("web-2", has_other_kernel=True)

        steps = self.people.finish("alice", "enfilade add --workloads web-2 --for mail/")
        self.assertIn(("carol", "enfilade remove web-2 --for policy/erin"), steps)
        net.finish_enrolling()
        self.assertEqual([net.can_open("web-2", name) for name in ("mail/smtp", "shop/db", "pay/card")], [True, False, False])
        self.assertEqual(net.do("carol", "plan --admit web-2", code=None).code, 3)
        self.assertIn("do not name it", self.refused("remove web-3 --for shop/"))

    def test_reused_weaker_workload(self):
        net = self.net
        net.new_workload("laptop", has_tpm=False)
        net.agree("add --workloads laptop --weaker-evidence laptop")
        net.agree("remove laptop")
        net.reuse_name("laptop")
        net.agree("add --workloads laptop")

        self.assertTrue(net.can_open("laptop", "shop/db"))
        net.update_kernel("laptop")
        self.assertFalse(net.can_open("laptop", "shop/db"))

    def test_reused_prefix(self):
        net = self.net
        net.agree("add --team mail/=carol --workloads web-1 --for mail/")
        net.agree("remove team/mail/")
        self.assertIn(("carol", "enfilade remove policy/mail"), self.people.finish("carol", "enfilade add --team mail/=carol"))
        net.put("mail/smtp")
        net.learn_owners("web-1")
        self.assertFalse(net.can_open("web-1", "mail/smtp"))

    @cures("policy-unsigned")
    def test_owner_signs_later(self):
        net = self.net
        for name in ("erin", "frank", "heidi", "ivan"):
            net.new_person(name)
        lines = dict(net.messages)

        def add(name, prefix):
            net.messages |= lines
            read = net.agree(f"add --team {prefix}={name}", ("alice", "bob"))
            return re.search(r"Change (\w+) is applied", read[-1])[1]

        add("erin", "pay/")
        self.assertIn("`enfilade add --team pay/=erin`", net.put("pay/card", who="erin", code=3).err)
        change = add("frank", "hr/")
        add("heidi", "ops/")
        add("ivan", "lab/")
        add("carol", "mail/")  # Bob's signature counts for her key, but only for shop/
        self.people.clear("nothing can be put under mail/")

        self.assertIn("erin runs `enfilade add --team pay/=erin`", self.people.advice("nothing can be put under pay/"))
        self.assertTrue(json.loads(net.do("erin", "add --team pay/=erin --json").out)["changed"])
        self.assertFalse(json.loads(net.do("erin", "add --team pay/=erin --json").out)["changed"])
        net.do("frank", f"change sign {change}")
        net.do("ivan", "change sign --yes")
        net.agree("add --workloads web-1 --for ops/", ("alice", "bob", "heidi"))
        net.learn_owners("web-1")
        for who, name in (("erin", "pay/card"), ("frank", "hr/list"), ("heidi", "ops/key"), ("ivan", "lab/key"), ("carol", "mail/smtp")):
            net.put(name, who=who)
            self.assertEqual(net.can_open("web-1", name), who == "heidi")

    def test_signing_keys(self):
        net = self.net
        net.new_workload("build-1")
        net.agree("add --team release/=carol,bob --signing-keys --approvers release/=alice,bob,carol --workloads build-1 --for release/")
        net.do("carol", f"secret put release/app --token-key '{net.do('n3', 'node key release/app --policy release').out.strip()}'")
        net.new_workload("build-2")
        net.agree("add --workloads build-2 --for release/")

        signing = net["build-2"].start("enfilade sign release/app --in /etc/passwd >signature; enfilade sign release/app --public >key.pem")
        for who in ("alice", "bob"):
            request = until(lambda who=who: re.search(r"\b[0-9a-f]{8,}\b", net.do(who, "approve").out), 20, "the request")[0]
            net.do(who, f"approve yes {request}")
        signing.wait()
        net["build-2"].run("openssl dgst -sha256 -verify key.pem -signature signature /etc/passwd")

        net.update_kernel("build-1")
        net.learn_owners("web-1")
        for name in ("build-1", "web-1"):
            net.do(name, "sign release/app --in /etc/passwd", code=3)
        self.assertIn("is for signing keys", net.put("release/notes", code=2).err)
        self.assertIn("not for signing keys", self.refused("add --team shop/=carol --signing-keys"))

        net.export("carol")
        new = "policy new --defaults --name second --needs 1,1 --operations sign --workloads build-2 --approvers alice,bob,carol"
        self.assertIn("their checks from policy release", net.do("carol", f"{new} >exported/policies/second.yaml").err)
        self.assertNotIn("open shop/", net.do("carol", "plan exported/network.yaml --dry-run").out)

    def test_words(self):
        net = self.net
        net.new_workload("mail-1")
        read = net.agree("add --team mail/=carol,bob --workloads mail-1 --for mail/")[0]
        self.assertRegex(section(read, "What becomes weaker"), r"^  More workloads can open .*mail/.*\.$")
        self.assertNotIn("\nWarnings\n", read)

        for word, hint in (("Shop/", "lower case"), ("/shop/", "begin with a slash"), ("'shop/*'", "no star")):
            self.assertIn(hint, self.refused(f"add --workloads web-1 --for {word}"))
        self.assertIn("lower case", self.refused("remove approver/Bob"))
        self.assertIn("Avoid nested prefixes", self.refused("add --team shop/eu/=carol"))
        self.assertRegex(net.attempt("add --team =alice --dry-run").out, r"\AYou are proposing .*\n\n.*\n  .* all other names")


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
