#!/usr/bin/python3
# export_test: follows guides/export.md on the network of setup.md, and imports the result into a development network.
import base64
import json
import os
import re
import unittest

import machines
import setup_page
from story import story
from world import TOP

(_, EXPORT), _, (_, IMPORT) = setup_page.steps((TOP / "deploy/manual/guides/export.md").read_text())
LIST, RUN = EXPORT.split(" | ssh root@web-1 ")
LARGEST = 262080
SPECIAL = {"api": b"a name that is also a directory", "api/token": b"two lines\r\nand an end\n", "binary": bytes(range(256)), "blank": b" \n",
           "largest": os.urandom(LARGEST), "sops": b"ENC[AES256_GCM,data:AA==]", "json": b'{"kind": "Secret", "a": "\\u0000"}',
           "ansible": b"$ANSIBLE_VAULT;1.1;AES256\n6162\n", "dotenv": b"URL=${HOST}/db\n", "echoed": b"hunter2\n", "null": b"null", "zero": b"\0",
           "dotenvx": b"encrypted:" + base64.b64encode(bytes(range(4, 104))), "reference": b"op://shop/db/password"}
MANY = {f"many/{number}": f"value {number}".encode() for number in range(260)}  # more than one portion
VALUES = {"db": setup_page.VALUE.encode(), **SPECIAL, **MANY}


@story
class Export(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.net = setup_page.Network()
        cls.recipient = cls.net["carol"].run("age-keygen -o key.txt; age-keygen -y key.txt").out.strip()
        for name, value in SPECIAL.items():
            cls.put(name, value)
        cls.net.do("carol", "secret import shop/", stdin=json.dumps({name: value.decode() for name, value in MANY.items()}).encode(), seconds=120)

    @classmethod
    def put(cls, name, value, options=""):
        cls.net["carol"].run(f"cat >value; enfilade secret put shop/{name} --from value {options}", stdin=value)

    def listed(self, options="", code=0):
        return self.net["carol"].run(f"{LIST} {options}", code=code)

    def run_export(self, listed, code=0):
        return self.net["web-1"].run("rm -f shop.age; " + RUN.replace("RECIPIENT", self.recipient), stdin=listed.encode(), code=code, seconds=120)

    def assert_no_output(self, listed, code, words):
        self.assertIn(words, self.run_export(listed, code).err)
        self.net["web-1"].run("test ! -e shop.age")

    def values_in(self, text):
        return {name: base64.b64decode(value) for name, value in json.loads(text)["data"].items()}

    def step_1_another_network_takes_the_values_back(self):
        carol = self.net["carol"]
        self.run_export(self.listed().out)
        self.net.carry("web-1", "shop.age", "carol")
        self.assertEqual(self.values_in(carol.run("age -d -i key.txt shop.age").out), VALUES)

        other = carol.run("enfilade dev start other", seconds=120).out
        self.assertIn("lacks the variables' names", carol.run(f"{other}{IMPORT} --write-env-file names.env", code=2).err)
        carol.run(other + IMPORT, seconds=120)
        self.assertEqual(self.values_in(carol.run(f"{other}{LIST} | enfilade run --export shop -- cat", seconds=120).out), VALUES)
        carol.run("enfilade dev stop other")

    def step_1_b_a_directory_comes_back(self):
        carol = self.net["carol"]
        carol.run("mkdir -p tls/empty; echo key >tls/key; enfilade secret put shop/tls --from tls")
        self.run_export(self.net.do("carol", "secret list shop/tls --export").out)
        self.net.carry("web-1", "shop.age", "carol")
        other = carol.run("enfilade dev start trees", seconds=120).out
        carol.run(f"{other}{IMPORT}; enfilade secret get shop/tls --to back; diff -r tls back; enfilade dev stop trees", seconds=120)
        self.net.do("carol", "secret rm shop/tls --yes")

    def step_1_c_the_list_may_come_from_an_editor(self):
        listed = self.net.do("carol", "secret list shop/b --export").out
        for edited in (listed.replace("\n", "\r\n"), listed + "\n", listed.rstrip(), "\ufeff" + listed.replace("\n", " \n\n")):
            done = self.net["web-1"].run("enfilade run --export shop/ -- cat", stdin=edited.encode())
            self.assertEqual(self.values_in(done.out), {name: VALUES[name] for name in ("binary", "blank")})

    def step_2_the_nodes_have_logged_it(self):
        self.assertIn("web-1", self.net.do("carol", "audit report --secret shop/binary", seconds=120).out)

    def step_2_b_a_workload_is_told_where_to_import(self):
        self.assertIn("is a workload's configuration", self.net.do("web-1", "secret import shop/", stdin=b"A=1\n", code=2).err)

    def step_3_a_bad_list_gives_no_output(self):
        whole = self.listed().out
        for listed in ("", whole.removesuffix("end\n"), whole + whole, self.net.do("carol", "secret list --json").out):
            self.assert_no_output(listed, 2, "not the whole output")
        self.assertIn("--export", self.net.do("web-1", "run --export shop/", code=2).err)
        self.assert_no_output("pay/db 1 5\nend\n", 2, "does not begin with shop/")
        self.assert_no_output("".join(f"shop/{number} 1 {LARGEST}\n" for number in range(100, 149)) + "end\n", 2, "in parts")

        large = "".join(f"shop/{number} 1 {LARGEST}\n" for number in range(100, 140)) + "end\n"
        limited = "prlimit --memlock=8388608 setpriv --bounding-set=-ipc_lock enfilade run --export shop/ -- cat"
        self.assertIn("to unlimited", self.net["web-1"].run(limited, stdin=large.encode(), code=1).err)

        self.put("api", b"A NAME THAT IS ALSO A DIRECTORY")
        self.assert_no_output(whole, 2, "shop/api has changed")

    def step_4_it_names_what_it_would_leave_out(self):
        net = self.net
        self.put("large", os.urandom(LARGEST + 1))
        self.put("expired", b"soon", "--expires 600s")
        net.each(("bob", "carol"), "add --team release/=carol,bob --signing-keys --workloads web-1 --for release/")
        line = net.do("n3", "node key release/app --policy release").out.strip()
        net.do("carol", f"secret put release/app --token-key '{line}'")
        net.pass_time(1200)

        for options in ("", "--leave large,older"):
            done = self.listed(options, code=2)
            self.assertEqual(done.out, "")
            self.assertEqual(re.findall(r"\((\w+)\): version (\d+) of shop/(\S+)", done.err),
                             [("older", "1", "api"), ("closed", "1", "expired"), ("large", "1", "large")])
        advised = re.search("--leave .*", done.err)[0]
        self.assertEqual(re.findall(r"(?m)^shop/(\S+)", self.listed(advised).out), sorted(VALUES))
        self.assertIn("(keys): version 1 of release/app", net.do("carol", "secret list release/ --export", code=2).err)

        net.do("carol", "secret withdraw shop/api --before 2")
        self.listed("--leave large,closed")

    def step_5_a_one_refusal_gives_no_output(self):
        """The last secret's policy does not admit web-1, and the first portion has opened by then."""
        net = self.net
        net.add_second_workload()
        net.each(("bob", "carol"), "add --team tax/=carol,bob --workloads web-2 --for tax/")
        net.do("carol", "secret put tax/card", stdin=b"1234")
        net["web-1"].run("enfilade enroll")
        listed = net.do("carol", "secret list --export --leave large,closed,keys,rules").out
        done = net["web-1"].run("enfilade run --export '' -- touch started", stdin=listed.encode(), code=3, seconds=120)
        self.assertIn("tax/card", done.err)
        net["web-1"].run("test ! -e started")

    def step_5_b_no_rule_is_lost_unless_the_owner_accepts_that(self):
        net = self.net
        net.each(("alice", "bob", "carol"), "add --team pay/=carol,bob --workloads web-1 --for pay/ --approvers pay/=alice,bob")
        net.each(("alice", "bob"), "add --team shop/own/inner/=alice,carol --workloads web-1 --for shop/own/inner/")
        net.do("carol", "secret put pay/approved", stdin=b"1")
        policy = json.loads(net.do("carol", "secret list tax/ --json").out)["secrets"][0]["policy"]
        for name, options in (("plain", ""), ("dated", "--expires 30d"), ("other", f"--policy {policy}"), ("inner/db", "")):
            self.put(f"own/{name}", b"1", options)

        for prefix, named, further in (("pay/", ["approved"], []), ("shop/own/", ["dated", "inner/db", "other"], ["plain"])):
            done = net.do("carol", f"secret list {prefix} --export", code=2)
            self.assertEqual((done.out, re.findall(rf"{prefix}([\w/]+)", done.err)), ("", named))
            listed = net.do("carol", f"secret list {prefix} --export {re.search('--leave .*', done.err)[0]}").out
            self.assertEqual(re.findall(rf"{prefix}(\S+)", listed), named + further)

        net.do("carol", "secret list shop/own/inner/ --export")
        for name in ("dated", "other", "inner/db"):
            net.do("carol", f"secret rm shop/own/{name} --yes")

    def step_5_c_one_import_serves_the_prefixes_of_two_teams(self):
        net = self.net
        net["web-1"].run("enfilade enroll")
        values = {"a": "1", "inner/b": "2", "z": "3"}
        for options in ("", "--if-absent"):
            net.do("carol", f"secret import shop/own/ {options}", stdin=json.dumps(values).encode())
        self.assertEqual({name: net.do("web-1", f"secret get shop/own/{name}").out for name in values}, values)
        net.do("carol", "secret rm shop/own/inner/b --yes")

    def step_6_it_mentions_a_blocked_secret_and_the_prefix_of_another_team(self):
        net = self.net
        net.each(("alice", "bob"), "add --team shop/eu/=alice,bob")
        self.assertEqual(re.findall(r"names (\S+)\*", self.listed("--leave large,closed").err), ["shop/eu/"])

        note = net["carol"].run("enfilade recover export copies >&2; cat $(grep -l tax/card copies/*.note)", seconds=120).out
        net["c1"].run("cat >card.note; enfilade document status --withdraw card.note", stdin=note.encode())
        self.assertRegex(net.do("carol", "secret list tax/ --export", code=2).err, r"\(closed\): 1 secret (?s:.*)--leave closed")


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
