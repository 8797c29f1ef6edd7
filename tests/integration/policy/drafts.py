# drafts: writes the texts of policies and runs commands on them, for the tests in this directory.
import base64
import hashlib
import itertools
import json
import os
import pathlib
import tempfile
import unittest

from world import BIN, execute

A, B = "aa" * 32, "bb" * 32


def vkey(name, number=0):
    key = b"\1" + hashlib.sha256(f"{name} {number}".encode()).digest()
    return name + "+" + hashlib.sha256(name.encode() + b"\n" + key).hexdigest()[:8] + "+" + base64.b64encode(key).decode()


HEAD = f"""enfilade: policy/v1
network: test.example
name: p
version: 1
issued: 2027-01-04T00:00:00Z
expires: 2028-01-04T00:00:00Z
operations: [unlock]
owners: [{vkey("dba")}]
chain_lifetime_s: 3600
"""


def policy(factors, more=""):
    """One stage, whose factors stand in line 14."""
    return HEAD + f"stages:\n  - name: gate\n    need: 1\n    audit: confirmed\n    factors: {factors}\n{more}"


def tpm(*values, index=7, more=""):
    return f"{{evidence: {{format: tpm2, {more}pcrs: [{{index: {index}, values: [{', '.join(values)}]}}]}}}}"


class Commands(unittest.TestCase):
    """Runs `enfilade` in a folder of the class's own, far from any client.yaml."""

    @classmethod
    def setUpClass(cls):
        folder = tempfile.TemporaryDirectory(prefix="enf-policy-")
        cls.addClassCleanup(folder.cleanup)
        cls.dir, cls.numbers = pathlib.Path(folder.name), itertools.count()
        cls.env = {**os.environ, "ENFILADE_CONFIG": str(cls.dir / "none")}

    def file(self, text):
        path = self.dir / f"{next(self.numbers)}.yaml"
        path.write_text(text)
        return path

    def call(self, *words, code=0, env=None, stdin=b""):
        done = execute([BIN / "enfilade", *words], {**self.env, **(env or {})}, stdin=stdin)
        if code is not None:
            self.assertEqual(done.code, code, done.out + done.err)
        return done

    def said(self, *words, code=0):
        return json.loads(self.call(*words, "--json", code=code).out)


def warnings(report, *topics):
    return {(r["topic"], r["code"], r["subject"]) for r in report["remarks"] if r["warning"] and (not topics or r["topic"] in topics)}
