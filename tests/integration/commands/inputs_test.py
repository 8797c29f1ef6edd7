#!/usr/bin/python3
# inputs_test: drafts, device lists and specs are accepted as people, PyYAML and spreadsheets write them.
import csv
import datetime
import io
import json
import os
import pathlib
import re
import shutil
import tempfile
import unittest

import yaml

import wording
from world import BIN, TOP, execute

SHARED = TOP.parent / "shared/inputs"
NOW = datetime.datetime.now(datetime.timezone.utc).replace(microsecond=0)
LONG_TEXT = "Opens the archive of the \"finance\" team: say yes only if ticket #7 names this device, and you have spoken to its operator"
POLICY = """enfilade: policy/v1
network: example.test
name: web
version: 1
issued: {issued}
expires: {expires}
operations: [unlock]
owners: ["{owner}"]
chain_lifetime_s: 86400
approvers:
  - {{name: people, people: [{{key: "{alice}"}}]}}
stages:
  - name: gate
    need: 1
    audit: confirmed # as the auditors ask
    factors: {{all: [{{device: enrolled}}, {{time: {{from: "08:00", to: "18:00", zone: Europe/Berlin}}}}]}}
  - name: vault
    need: 1
    audit: confirmed
    factors:
      all:
        - device: enrolled
        - approvals: {{count: 1, of: people, text: '{text}', within_s: 900}}
"""
KEY, EK = "1f" * 32, "2e" * 32


def stamp(time):
    return time.strftime("%Y-%m-%dT%H:%M:%SZ")


def colons(digits):
    return ":".join(re.findall("..", digits.upper()))


class Desk(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.dir = pathlib.Path(tempfile.mkdtemp(prefix="enf-inputs-"))
        cls.addClassCleanup(shutil.rmtree, cls.dir)

    @classmethod
    def tool(cls, *words, code=0, env=None):
        done = execute([BIN / "enfilade", *words], {"PATH": os.environ["PATH"], **(env or {})}, cwd=cls.dir)
        assert done.code == code, f"{words}: exit {done.code}: {done.out}{done.err}"
        return done

    def write(self, text, name="draft.yaml"):
        (self.dir / name).write_bytes(text.encode())
        return name


class Drafts(Desk):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        keys = {name: cls.tool("document", "key", "--name", name, f"{name}.pem").out.strip() for name in ("owner", "alice")}
        cls.text = POLICY.format(issued=stamp(NOW), expires=stamp(NOW + datetime.timedelta(days=90)), text=LONG_TEXT, **keys)

    def sign(self, text, key="owner", **how):
        """-> the signed text, and what was said"""
        said = self.tool("document", "sign", "--key", f"{key}.pem", "--name", key, self.write(text), "signed.note", **how).err
        return (self.dir / "signed.note").read_text().split("\n\n")[0] + "\n" if not how.get("code") else None, said

    def forms(self):
        data, shared = yaml.safe_load(self.text), yaml.safe_load(self.text)
        shared["stages"][1]["factors"]["all"][0] = shared["stages"][0]["factors"]["all"][0]
        east = NOW.astimezone(datetime.timezone(datetime.timedelta(hours=5, minutes=30))).replace(microsecond=250000)
        self.assertNotIn(LONG_TEXT, yaml.dump(data))  # it is folded
        self.assertIn("*id001", yaml.dump(shared))
        return {"a comment first": "# The web tier\n\n" + self.text, "a marker": "%YAML 1.1\n---\n" + self.text + "...\n",
                "an offset of zero": self.text.replace("Z\n", "+00:00\n"), "accents": self.text.replace("auditors", "Prüfer – „intern“"),
                "PyYAML": yaml.dump(data), "PyYAML in flow style": yaml.dump(data, default_flow_style=True),
                "PyYAML with an alias": yaml.dump(shared), "PyYAML with a local time": yaml.dump(data | {"issued": east}),
                "JSON": json.dumps(data, default=stamp, indent=1)}

    def test_a_text_in_the_signed_form_stays_as_it_is(self):
        signed, said = self.sign(self.text)
        self.assertEqual(signed[:len(self.text)], self.text)
        self.assertNotIn("draft", said.replace("draft.yaml", ""))

    def test_every_form_is_signed_with_the_same_meaning_and_shown(self):
        wanted = yaml.load(self.sign(self.text)[0], yaml.BaseLoader)
        for name, draft in self.forms().items():
            with self.subTest(name):
                signed, said = self.sign(draft)
                self.assertEqual(yaml.load(signed, yaml.BaseLoader), wanted)
                self.assertIn(signed, said)
                self.assertEqual(self.sign(draft, "alice", env={"TZ": "Asia/Tokyo"})[0], signed)
                self.assertEqual(self.sign(signed)[0], signed)
                self.assertTrue(self.tool("document", "show", self.write(draft)).out.startswith(signed))
                self.tool("policy", "diff", "signed.note", "draft.yaml")

    def test_cases_are_tried_against_a_draft(self):
        self.write(self.forms()["PyYAML"])
        cases = self.write("enfilade: cases/v1\ncases: [{name: night, device: a, time: tue 03:00 Europe/Berlin, expect: refused, reason: time}]",
                           "cases.yaml")
        self.tool("policy", "test", "draft.yaml", cases)

    def test_comments_are_not_signed(self):
        signed, _ = self.sign("# network-level: 3\n" + self.text + "# more-in-parts: 00\n")
        self.assertEqual(re.findall("#.*", signed.replace("#7", "")), ["# written from tzdata at signing"])
        hidden = "# ü\n" + self.text.replace("auditors ask", "auditors ask\u2028    min_regions: 1")
        self.assertIn("line 16, character", self.sign(hidden, code=2)[1])

    def test_a_text_in_another_language(self):
        words = "Öffnet das Archiv: „Finanzen“"
        draft = self.text.replace(LONG_TEXT, words)
        for form in (draft, yaml.dump(yaml.safe_load(draft))):
            signed, said = self.sign(form)
            carried = yaml.safe_load(signed)["stages"][1]["factors"]["all"][1]["approvals"]["text"]
            self.assertEqual(carried.removeprefix("xn--").encode().decode("punycode"), words)
            self.assertIn(f"as: {words}", said)

    def test_errors_name_the_line_of_the_draft(self):
        for name in ("a comment first", "PyYAML"):
            for old, new, words in (("within_s: 900", "within_s: soon", "within_s"), ("within_s: 900", "colour: 900", "unknown key"),
                                    ("Europe/Berlin", "Europe/Atlantis", wording.NO_TIME_ZONE), ("name: vault", "name: vält", "not ASCII"),
                                    ("of: people", "of: null", "null is not allowed"), ("name: web", "name:\u00a0web", wording.NO_BREAK_SPACE)):
                draft = self.forms()[name].replace(old, new)
                line = draft[:draft.index(new)].count("\n") + 1
                with self.subTest(name, new=new):
                    self.assertRegex(self.sign(draft, code=2)[1], f"draft.yaml: line {line},.*{words}")
                    self.assertRegex(self.tool("policy", "lint", "draft.yaml", code=2).err, f"draft.yaml: line {line},.*{words}")

    def test_a_policy_that_nobody_can_meet_is_located_in_the_draft(self):
        data = yaml.safe_load(self.text)
        data["stages"][1]["factors"] = {"all": [{"network": {"cidrs": [cidr]}} for cidr in ("10.0.0.0/8", "192.168.0.0/16")]}
        draft = yaml.dump(data)
        line = draft[:draft.rindex("- network:")].count("\n") + 1
        self.assertRegex(self.sign(draft, code=2)[1], f"line {line}, .*no workload can meet")

    @unittest.skipUnless(SHARED.is_dir(), "no shared examples")
    def test_shared_examples(self):
        """Drafts without a version are for `plan`, which adds it."""
        examples = [path for path in SHARED.glob("policy-*.yaml") if "version" in yaml.safe_load(path.read_text())]
        self.assertTrue(examples)
        for example in examples:
            with self.subTest(example.name):
                self.assertTrue(self.sign(example.read_text())[0].startswith("enfilade: policy/v1\nnetwork: example.test\n"))


class Networks(Desk):
    SPEC = {"enfilade": "spec/v1", "network": "example.test", "owners": ["dba", "ops"],
            "nodes": [{"name": f"n{i}", "role": "hsm", "address": f"127.0.0.1{i}:7600", "region": "west", "operator": "op", "mirror": True}
                      for i in (1, 2)]}

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.tool("network", "init", "net")

    def enrol(self, table, code=0):
        """-> the devices that came, or the error"""
        shutil.rmtree(self.dir / "copy", ignore_errors=True)
        shutil.copytree(self.dir / "net", self.dir / "copy")
        done = self.tool("device", "enroll", "many", self.write(table, "devices.csv"), "--network", "copy", code=code)
        devices = yaml.load((self.dir / "copy/config/inventory.note").read_text().split("\n\n")[0], yaml.BaseLoader)["devices"]
        return done.err if code else [device for device in devices if device["id"] != "device-1"]

    def test_owners_without_a_policy(self):
        self.tool("network", "init", "own", "--from", self.write(yaml.dump(self.SPEC), "spec.yaml"))
        shown = json.loads(self.tool("document", "show", "--json", "own/config/policy-default.note").out)
        names = ["example.test/owner/dba", "example.test/owner/ops"]
        self.assertEqual([key.split("+")[0] for key in yaml.safe_load(shown["text"])["owners"]], names)
        self.assertEqual(shown["signers"][1:], names)

    def test_other_documents_may_be_drafts(self):
        for kind, role in (("root", "root-a"), ("roster", "roster"), ("inventory", "inventory")):
            data = yaml.safe_load((self.dir / f"net/config/{kind}.note").read_text().split("\n\n")[0])
            self.tool("document", "sign", "--key", f"net/keys/{role}.pem", "--name", "signer", self.write(yaml.dump(data)), "signed.note")
            self.assertEqual(yaml.safe_load((self.dir / "signed.note").read_text().split("\n\n")[0]), data)

    def test_device_lists(self):
        def exported(delimiter):
            out = io.StringIO()
            csv.writer(out, delimiter=delimiter).writerows(
                [["", "Rack #", "ID", "Remarks, if any", "Key", "EK", "Owner"],
                 ["0", "#3", "rack-1", f'19" shelf; left,\nor right {"x" * 300}', KEY, EK, "Müller"]])
            return out.getvalue()
        for table in (exported(","), exported("\t"), "sep=;\r\n" + exported(";"), "sep=|\n" + exported("|"), f"sep=,\nrack-1,{KEY},,{EK}",
                      f"rack-1 {colons(KEY)} - {colons(EK)} # id, key and ek are the vendor's", f'"id,key,ek"\n"rack-1,{KEY},{EK}"\n'):
            with self.subTest(table[:40]):
                self.assertEqual(self.enrol(table), [{"id": "rack-1", "key": KEY, "ek": EK}])
        self.assertEqual(self.enrol(f"id,key,chip\nrack-1,{KEY},{colons(EK * 2)}")[0]["chip"], EK * 2)

    def test_device_lists_that_would_be_misread(self):
        for table, words in ((f"id,key,EK hash\nrack-1,{KEY},", "line 1: column 3 is called 'EK hash': rename it to ek"),
                             (f"id,key,chip_id\nrack-1,{KEY},0102", "rename it to chip"),
                             (f"id,key,tpm\nrack-1,{KEY},{colons(EK)}", f"line 2: column 3 is called 'tpm' {wording.COLUMN_HOLDS_HASH}"),
                             (f'id,key,note\nrack-1,{KEY},"a\nb"\nrack-2,{EK},"open\nrack-3,{"3" * 64},', "line 4: the quote"),
                             (f"Our racks\nid,key\nrack-1,{KEY}", "put # before a title"),
                             (f"id,note,key\nrack-1,a,b,{KEY}", "line 2: 4 columns"), (f"rack-1 {colons(KEY)[:-3]}", "64 hex digits")):
            with self.subTest(words):
                self.assertIn(words, self.enrol(table, 2))

    @unittest.skipUnless(SHARED.is_dir(), "no shared examples")
    def test_shared_examples(self):
        self.tool("network", "init", "shared", "--from", SHARED / "spec-owner-without-policy.yaml")
        for name in ("devices-colons.txt", "devices-extra-column.csv"):
            self.assertEqual([device["id"] for device in self.enrol((SHARED / name).read_text())], ["rack-1"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
