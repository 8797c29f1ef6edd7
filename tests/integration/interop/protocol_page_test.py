#!/usr/bin/python3
# protocol_page_test: the tables of PROTOCOL.md match the code.
import hashlib
import re
import types
import unittest

import world
from enfilade_ref import repair

PAGE = (world.TOP / "proto/PROTOCOL.md").read_text()
# These files stay on one host, and are no part of the protocol.
LOCAL_FILES = {"tpm-list", "agent", "audit-cursor", "backup-contents", "cases", "client", "consent", "network-file", "node", "spec", "tokend"}


def source(name):
    return (world.TOP / name).read_text()


def schema(text):
    return {name: body.split() for name, body in re.findall(r"(?:message|enum) (\w+) \{(.*?)\}", re.sub(r"//.*", "", text), re.S)}


def sources(*directories):
    """The C files below these directories, without their comments."""
    text = "".join(path.read_text() for directory in directories for path in sorted((world.TOP / directory).rglob("*.[ch]")))
    return re.sub(r"""/\*.*?\*/|("(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*')""", lambda found: found[1] or " ", text, flags=re.S)


def table(heading):
    """The cells of each row in the section's table."""
    section = PAGE.split(f"\n## {heading}\n")[1].split("\n## ")[0]
    return [line.strip("| ").split(" | ") for line in section.splitlines() if line.startswith("| `")]


def signed_lines():
    """The key of each line `# KEY` that the page lists."""
    return {key for row in table("Signed lines") for key in re.findall(r"`# ([a-z0-9 -]+)[:`]", row[0])}


class Tables(unittest.TestCase):
    def test_messages(self):
        told, real = schema(PAGE), schema(source("proto/enfilade.proto"))
        self.assertIn("Begin", told)
        self.assertEqual(told, {name: real[name] for name in told})

    def test_frames(self):
        rows = re.findall(r"X\((\w+), (0x[01]\w), \w+, ([\d *]+)\)", source("proto/message_table.h"))
        real = [(str(int(number, 16)), name.title().replace("_", ""), str(eval(most))) for name, number, most in rows]
        self.assertEqual(re.findall(r"^\| (\d+) \| (\w+) \| (\d+) \|", PAGE, re.M), real)

    def test_frames_of_people_and_peers(self):
        rows = re.findall(r"X\((\w+), (0x[67]\w), \w+, ([\d *]+)\)", source("proto/message_table.h"))
        real = [(number, name.title().replace("_", ""), str(eval(most))) for name, number, most in rows]
        self.assertEqual(re.findall(r"^\| (0x\w+) \| (\w+) \| (\d+) \|", PAGE, re.M), real)

    def test_error_codes(self):
        rows = re.findall(r'X\((\w+), (\d+), (\w+), \w+, "', source("common/base/err.h"))
        for advice, words in (("HERE", "try here later"), ("ELSEWHERE", "another member may"), ("NEVER", "this request will not")):
            line = re.search(rf"^\| {words}.*", PAGE, re.M)[0]
            self.assertEqual(re.findall(r"(\d+) `([\w-]+)`", line),
                             [(number, name.lower().replace("_", "-")) for name, number, its in rows if its == advice])

    def test_exporter_label(self):
        self.assertIn(re.search(r'EXPORTER_LABEL (".*")', source("common/walk/context.h"))[1], PAGE)

    def test_factors(self):
        real = re.findall(r'struct factor_type \w+ = \{\s*\.name = "(\w+)"', sources("common/factors"))
        row = re.search(r"^\| `Challenge.factors` \|.*?: (.*)", PAGE, re.M)[1]
        self.assertEqual(re.findall(r"`(\w+)(?::FORMAT)?`", row), sorted(real))

    def test_kinds_of_documents(self):
        text = sources("common", "node", "orchestrator")
        real = set(re.findall(r'\.name = "([a-z]+)"', source("common/documents/types.c"))) - {"none"}
        real |= set(re.findall(r'(?:enfilade: |")([a-z-]+)/v1(?:\\n|"| )', text)) - {"cosignature", "enfilade-proof", "enfilade-bridge-key"}
        real |= {f"change-{kind}" for kind in re.findall(r'statement\([\w>-]+, "(\w+)"', source("orchestrator/admin/change/change_signatures.c"))}
        real |= set(re.findall(r'#define TYPE "([a-z-]+)"', sources("orchestrator/admin/commands/secret/recover")))
        told = [kind for row in table("Kinds of documents") for kind in re.findall(r"`([a-z-]+)`", row[0])]
        self.assertEqual(sorted(told), sorted(real - LOCAL_FILES))

    def test_each_kind_of_revocation_has_its_signed_line(self):
        """unit.document_types compares the other lines."""
        kinds = re.findall(r'\{"([a-z0-9-]+)", REVOKED_', source("common/documents/status.c"))
        listed = {line for line in signed_lines() if line.startswith("revoked-")}
        self.assertEqual(listed, {f"revoked-{kind}" for kind in kinds[kinds.index("approver"):]})

    def test_the_subject_of_a_repair_omits_the_lines_that_a_renewal_changes(self):
        body = re.search(r"bool repair_record_may_renew_line.*?\n}", source("common/documents/repair_record.c"), re.S)[0]
        constants = dict(re.findall(r'#define (\w+) "(.*)"', source("common/documents/signed_lines.h")))
        starts = [text or constants[name] for text, name in re.findall(r'line, (?:"(.*?)"|(\w+))\)', body)]
        with self.subTest("the page"):
            self.assertEqual(re.findall(r'"(.*?)"', re.search(r"^subject += H\(.*", PAGE, re.M)[0]), starts)
        with self.subTest("the reference"):
            text = "id: 1\n" + "".join(f"{start}x\n" for start in starts) + "# value-of: 1\n"
            self.assertEqual(repair.subject(types.SimpleNamespace(text=text.encode())), hashlib.sha256(b"id: 1\n# value-of: 1\n").digest())


if __name__ == "__main__":
    unittest.main(verbosity=2)
