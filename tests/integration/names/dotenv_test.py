#!/usr/bin/python3
# dotenv_test: `secret import` refuses each line from which Docker Compose, python-dotenv or npm's dotenv gives a program something else.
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
           "\n", "\r", "\x0c", "\x1c", "\x85", "\xa0", "\u2028", "\u3000", "\ufeff", "\udce9"]
# One entry for each rule, so that none depends on the seed.
KNOWN = ["${zq}", "'${zq}'", "a$zq", "a$$", r'"a\tb"', r'"a\\"', r"'a\\b'", r"'a\'", '"a\rb"', "a#b", "a\t# b", "`a`",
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
    """Returns what follows the = of an entry whose syntax is valid."""
    accepted = {"": r"(?![ \t]*['\"#])(?!.*\\n)(?![ \t]*\Z)[^\r\n]*", "'": r"[^']*", '"': r'(?:[^"\\]|\\.)*'}
    quote = rng.choice(list(accepted))
    while True:
        text = "".join(rng.choice(SPECIAL if rng.random() < 0.3 else PLAIN) for _ in range(rng.randint(1, 5)))
        if re.fullmatch(accepted[quote], text, re.S) and "\r\n" not in text:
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

    def variables(self, *options):
        printed = subprocess.check_output([world.BIN / "enfilade", "run", "--config", self.config, *options, "--", "env", "-0"], env=self.w.env)
        variables = dict(one.split("=", 1) for one in printed.decode(errors="surrogateescape").split("\0")[:-1])
        return {key: value for key, value in variables.items() if key not in self.w.env}

    def imported(self, prefix, data):
        """Returns the variables that `run` then gives a program."""
        names = self.owner.home / f"{prefix}.names"
        self.assertNotIn("warning", self.owner.run("secret", "import", prefix, "--write-env-file", names, stdin=data).err)
        return self.variables("--env-file", names)

    def fields(self, name, data):
        """Returns the variables as `run` reads them from the whole file, which import would store if it did not refuse."""
        self.owner.run("secret", "put", name, "--from", "/dev/stdin", stdin=data)
        return {key.removeprefix("FIELD_"): value for key, value in self.variables("--env-from", f"FIELD_={name}").items()}

    def is_refused(self, data):
        done = self.owner.run("secret", "import", "dry", "--dry-run", stdin=data, code=None)
        self.assertNotIn("zq", done.err.lower())
        self.assertIn(done.code, (0, 2), done.err)
        return done.code == 2

    def disagreeing(self, paths, expected):
        """Returns for each file the readers that give other variables."""
        results = {name: read(paths) for name, read in dotenv_readers.READERS.items()}
        return [[name for name, got in results.items() if got[i] != expected[i]] for i in range(len(paths))]

    def test_every_difference_is_refused(self):
        """Each entry is in a file of its own, so that one fault hides no other."""
        rng = random.Random(SEED)
        values = KNOWN + [random_value(rng) for _ in range(COUNT)]
        entries = [encoded(f"K{i}={value}" + rng.choice(["\n", "\n", "\r\n"])) for i, value in enumerate(values)]
        ours = self.fields("all", b"".join(entries))

        paths = [self.file(i, entry + b"NEXT='1'\nLAST=\"2\"\n") for i, entry in enumerate(entries)]
        expected = [{f"K{i}": ours[f"K{i}"], "NEXT": "1", "LAST": "2"} for i in range(len(entries))]
        accepted, missed, needless = {}, [], []
        for i, (entry, readers) in enumerate(zip(entries, self.disagreeing(paths, expected))):
            self.assertTrue(readers or i >= len(KNOWN), f"all readers agree on {entry}")
            if not self.is_refused(paths[i].read_bytes()):
                accepted[f"K{i}"] = entry
                missed += [(entry, readers)] if readers else []
            elif not readers:
                needless.append(entry)

        print(f"seed {SEED}: of {len(entries)} entries, import accepts {len(accepted)}, and refuses {len(needless)} on which the readers agree")
        self.assertEqual(missed, [])
        self.assertLess(len(needless), (len(accepted) + len(needless)) / 10, needless)
        self.assertEqual(self.imported("random", b"".join(accepted.values())), {key: ours[key] for key in accepted})

    def test_an_ordinary_file_gives_the_same_variables(self):
        windows = re.sub(r'PEM="[^"]*"\n', "", ORDINARY).replace("\n", "\r\n")
        for name, text in (("unix", ORDINARY), ("windows", windows), ("notepad", "\ufeff" + windows)):
            with self.subTest(name):
                self.assertEqual(self.disagreeing([self.file(name, text.encode())], [self.imported(name, text.encode())]), [[]])

    def test_the_advised_quoting_is_read_alike(self):
        """Each line is the example of one refusal. A shell reads the quoted ones alike too."""
        quoted = "A='a$b'\nB='a\"b\\c'\nC='a#b'\nD='a'\t# comment\nE='`a'\nF='a\xa0'\nG='$(a)'\n"
        path = self.file("advised", (quoted + "H=a\\\\b\\\n").encode())
        stored = self.imported("advised", path.read_bytes())
        self.assertEqual(self.disagreeing([path], [stored]), [[]])
        printed = subprocess.check_output(["bash", "-c", quoted + 'printf "%s\\n" "$A" "$B" "$C" "$D" "$E" "$F" "$G"'], text=True)
        self.assertEqual(printed.split("\n")[:-1], [stored[key] for key in "ABCDEFG"])

    def test_what_editors_add_is_no_difference(self):
        """Each of these misleads one of the readers, in a way that the file's author cannot have meant."""
        data = b'\xef\xbb\xbfA=1\r\n# caf\xe9\r\nPEM="a\r\nb"\r\nEMPTY= # a comment\r\n'
        self.assertEqual(self.imported("editor", data), {"A": "1", "PEM": "a\nb", "EMPTY": ""})

    def test_whole_files(self):
        for name, data in (("references", b"USER1=shop\nURL=pg://${USER1}@db\nOTHER=1\n"), ("cr", b"# c\rA=1\rB=2\r")):
            with self.subTest(name):
                self.assertNotEqual(self.disagreeing([self.file(name, data)], [self.fields(name, data)]), [[]])
                self.assertTrue(self.is_refused(data))

    @unittest.skipUnless(SHARED.is_dir(), "no shared examples")
    def test_shared_examples(self):
        paths = sorted(SHARED.glob("*.env"))
        self.assertTrue(paths)
        for i, path in enumerate(paths):
            with self.subTest(path.name):
                data = path.read_bytes()
                plain = self.file(f"sample{i}", data.removeprefix(b"\xef\xbb\xbf").replace(b"\r\n", b"\n"))
                self.assertEqual(self.is_refused(data), self.disagreeing([plain], [self.fields(f"sample{i}", data)]) != [[]])


if __name__ == "__main__":
    unittest.main(verbosity=2)
