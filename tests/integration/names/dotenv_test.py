#!/usr/bin/python3
# dotenv_test: `secret import` warns of each line from which Docker Compose, python-dotenv or npm's dotenv gives a program something else.
"""DOTENV_SEED and DOTENV_COUNT choose other random entries, up to 1,000."""
import os
import random
import re
import subprocess
import unittest

import connected
import dotenv_readers
import named_network
import testnet
import world

SEED, COUNT = int(os.environ.get("DOTENV_SEED", "1")), int(os.environ.get("DOTENV_COUNT", "200"))
SHARED = world.TOP.parent / "shared/inputs"
PLAIN = ["zq", "Zq7", "1", "=", "/", ":", "@", "%", "-", "!", "(", "é", "{", "}", " "]
SPECIAL = ["$", "$zq", "${zq}", "${zq:-1}", "$$", "#", " #", "'", '"', "`", "\t", "\\", *("\\" + c for c in "\\\"'$nrtabfv0xuc"),
           "\n", "\r\n", "\r", "\x0c", "\x1c", "\x85", "\xa0", "\u2028", "\u3000", "\ufeff", "\udce9"]
# One entry for each rule, so that none depends on the seed.
KNOWN = ["${zq}", "'${zq}'", "a$zq", "a$$", r'"a\tb"', r'"a\\"', r"'a\\b'", r"'a\'", '"a\r\nb"', '"a\rb"', "a#b", "a\t# b", " # b", "`a`",
         "a\xa0", "\udce9", "a # b\u2028C=1"]
ORDINARY = r"""# The shop's settings, with "quotes", $HOME and a \ in a comment.

export DB_URL=postgres://shop:p%40ss@db:5432/shop?sslmode=require&a=b
TF_VAR_region_key = abc
http_proxy=http://proxy.example:3128
TOKEN=c2VjcmV0+/A==
GREETING="Grüße, it's #1" # a comment
HASH='$2b$12$abc"def'
PRICE=5$
PATTERN=^\d+\.txt$
WORDS=two words
JSON='{"a": "b\n"}'
ESCAPED="one\ntwo"
PEM="-----BEGIN KEY-----
YWJj
-----END KEY-----"
EMPTY=
"""


def encoded(text):
    return text.encode(errors="surrogateescape")


def random_value(rng):
    """Returns what follows the = of an entry that import accepts."""
    accepted = {"": r"(?![ \t]*['\"#])(?!.*\\n)(?![ \t]*\Z)[^\r\n]*", "'": r"[^']*", '"': r'(?:[^"\\]|\\.)*'}
    quote = rng.choice(list(accepted))
    while True:
        text = "".join(rng.choice(SPECIAL if rng.random() < 0.3 else PLAIN) for _ in range(rng.randint(1, 5)))
        if re.fullmatch(accepted[quote], text, re.S):
            return rng.choice(["", "", " ", "\t"]) + quote + text + quote + rng.choice(["", "", "", " ", " # c", "\t# c", "#c", " # 'c\" `"])


class Dotenv(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.net = connected.Connected("secret-dotenv", 2, sealed_to=(), mirrors=False, rules=testnet.stages(testnet.stage("gate")))
        cls.addClassCleanup(cls.net.close)
        cls.w, cls.owner = cls.net.w, cls.net.person("owner-dba")
        cls.config = named_network.workload(cls.w, "web", owners=[{"owner": cls.w.owner}])

    def file(self, name, data):
        path = self.owner.home / f"{name}.env"
        path.write_bytes(data)
        return path

    def imported(self, prefix, data):
        """Returns the variables that `run` then gives a program, and the lines with a warning."""
        names = self.owner.home / f"{prefix}.names"
        done = self.owner.run("secret", "import", prefix, "--skip-empty", "--write-env-file", names, stdin=data)
        self.assertNotIn("zq", done.err.lower())

        printed = subprocess.check_output([world.BIN / "enfilade", "run", "--config", self.config, "--env-file", names, "--", "env", "-0"],
                                          env=self.w.env)
        variables = dict(one.split("=", 1) for one in printed.decode(errors="surrogateescape").split("\0")[:-1])
        return ({key: value for key, value in variables.items() if key not in self.w.env},
                {int(number) for number in re.findall(r"warning: line (\d+) ", done.err)})

    def disagreeing(self, paths, expected):
        """Returns for each file the readers that give other variables. An empty variable counts as none, as with --skip-empty."""
        results = {name: read(paths) for name, read in dotenv_readers.READERS.items()}
        return [[name for name, got in results.items() if got[i] is None or {k: v for k, v in got[i].items() if v} != expected[i]]
                for i in range(len(paths))]

    def test_every_difference_has_a_warning(self):
        """Import reads all entries as one file. The others read each in a file of its own, so that one fault hides no other."""
        rng = random.Random(SEED)
        values = KNOWN + [random_value(rng) for _ in range(COUNT)]
        entries = [encoded(f"K{i}={value}" + rng.choice(["\n", "\n", "\r\n"])) for i, value in enumerate(values)]
        stored, warned = self.imported("random", b"".join(entries))

        paths = [self.file(i, entry + b"NEXT='1'\nLAST=\"2\"\n") for i, entry in enumerate(entries)]
        expected = [{key: stored[key] for key in [f"K{i}"] if key in stored} | {"NEXT": "1", "LAST": "2"} for i in range(len(entries))]
        first, missed, needless, agreed = 1, [], [], 0
        for i, (entry, readers) in enumerate(zip(entries, self.disagreeing(paths, expected))):
            lines = range(first, first + len(entry.splitlines()))
            first = lines.stop
            self.assertTrue(readers or i >= len(KNOWN), f"all readers agree on {entry}")
            agreed += not readers
            if readers and warned.isdisjoint(lines):
                missed.append((entry, readers))
            if not readers and not warned.isdisjoint(lines):
                needless.append(entry)

        print(f"seed {SEED}: of {len(entries)} entries, the readers agree with import on {agreed}, and {len(needless)} of those have a warning")
        self.assertEqual(missed, [])
        self.assertLess(len(needless), agreed / 10, needless)

    def test_an_ordinary_file_gives_the_same_variables_and_no_warning(self):
        windows = re.sub(r'PEM="[^"]*"\n', "", ORDINARY).replace("\n", "\r\n")
        for name, text in (("unix", ORDINARY), ("windows", windows), ("notepad", "\ufeff" + windows)):
            with self.subTest(name):
                stored, warned = self.imported(name, text.encode())
                self.assertEqual((self.disagreeing([self.file(name, text.encode())], [stored]), warned), ([[]], set()))

    def test_whole_files(self):
        files = {"references": (b"USER1=shop\nURL=pg://${USER1}@db\nOTHER=1\n", {2}), "mark": (b"\xef\xbb\xbfA=1\nB=2\n", {1}),
                 "comment": (b"A=1\n# caf\xe9\n", {2}), "cr": (b"# c\rA=1\rB=2\r", {1, 2})}
        for name, (data, lines) in files.items():
            with self.subTest(name):
                stored, warned = self.imported(name, data)
                self.assertNotEqual(self.disagreeing([self.file(name, data)], [stored]), [[]])
                self.assertEqual(warned, lines)

    @unittest.skipUnless(SHARED.is_dir(), "no shared examples")
    def test_shared_examples(self):
        paths = sorted(SHARED.glob("*.env"))
        self.assertTrue(paths)
        for i, path in enumerate(paths):
            with self.subTest(path.name):
                stored, warned = self.imported(f"sample{i}", path.read_bytes())
                self.assertEqual(bool(warned), self.disagreeing([path], [stored]) != [[]])


if __name__ == "__main__":
    unittest.main(verbosity=2)
