# case: the base class of these tests, with a temporary directory and methods that run the program.
import hashlib
import itertools
import json
import os
import pathlib
import subprocess
import tempfile
import threading
import unittest

from fake_kernel import Guest

TOP = pathlib.Path(__file__).resolve().parents[3]
BIN = pathlib.Path(os.environ["ENFILADE_BIN"])
BIND = bytes(range(100, 164))
NONCE = hashlib.sha256(BIND).digest()
CLIENT = f"enfilade: client/v1\nnetwork: example.test\nroot: root.note\nroot_hash: {'ab' * 32}\n"


def files(folder):
    return {file.name: file.read_bytes() for file in folder.iterdir()}


class Case(unittest.TestCase):
    def setUp(self):
        self.dir = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        self.env, self.numbers = dict(os.environ), itertools.count()

    def path(self):
        return self.dir / str(next(self.numbers))

    def file(self, data):
        path = self.path()
        path.write_bytes(data if isinstance(data, bytes) else data.encode())
        return path

    def serve(self, server):
        threading.Thread(target=server.serve_forever, args=(0.02,)).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)

    def fake_guest(self):
        """Later commands see a confidential VM whose host does not throttle reports."""
        guest = Guest(self, self.dir / "guest")
        guest.intervals.clear()
        self.env |= guest.env
        return guest

    def call(self, *words, code=0, says="", **more):
        done = subprocess.run([str(word) for word in words], capture_output=True, text=True,
                              env=self.env, cwd=self.dir, timeout=120, check=False, **more)
        self.assertEqual(done.returncode, code, done.stderr + done.stdout)
        self.assertIn(says, done.stderr)
        return done

    def enfilade(self, *words, **expected):
        return self.call(BIN / "enfilade", *words, **expected)

    def evidence(self, attesters, *options, **expected):
        """With one attester or a list of them in a client.yaml. -> the folders"""
        key = "attesters" if isinstance(attesters, list) else "attester"
        config = self.file(f"{CLIENT}{key}: {json.dumps(attesters, default=str)}\n")
        done = self.enfilade("device", "evidence", "--config", config, "--bind", BIND.hex(),
                             "--out", self.path(), *options, **expected)
        return [pathlib.Path(line) for line in done.stdout.splitlines()]

    def auto(self, **places):
        """An attester that looks at nothing of the machine that runs the test."""
        none = self.dir / "none"
        return {"kind": "auto", "device": f"swtpm:path={none}", "tsm": none, "nsm": none, "sev_guest": none,
                "attestation": none, "chain_service": "none", "service": "none"} | places
