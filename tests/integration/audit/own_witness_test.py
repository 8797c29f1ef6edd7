#!/usr/bin/python3
# own_witness_test: a node of one network witnesses a log of another, and the auditor's commands show its cosignatures.
"""witness_test.py tests each side against an independent implementation. This test needs no Go, so it is among the quick tests."""
import http.client
import json
import shutil
import unittest

import testnet
import world
from enfilade_ref import note

PORT = 7900


class OwnWitness(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = w = testnet.Network("witnessed", limits={"witness_s": 1})
        cls.addClassCleanup(w.close)
        cls.other = other = testnet.Network("witness", 1, domain="witness.example", rules=testnet.stages(testnet.stage("gate")), sealed_to=())
        cls.addClassCleanup(other.close)
        log_key = next(note.vkey_text(node["log"]) for node in w.document("roster")["nodes"] if node["name"] == "n3")
        other.configure("c1", f'witness_listen: "{other.address("c1")}:{PORT}"\nwitness_logs: [{{key: {log_key}}}]\n')
        other.localnet("start", "c1")
        key = cls.ask("GET", "/")[1].strip()
        for node in ("n1", "n3"):  # the witness does not know the log of n1
            w.configure(node, f'witnesses: [{{key: {key}, url: "http://{other.address("c1")}:{PORT}"}}]\n')
        w.localnet("start")

    @classmethod
    def ask(cls, method, path, body=None):
        connection = http.client.HTTPConnection(cls.other.address("c1"), PORT, timeout=world.LONG_S)
        try:
            connection.request(method, path, body)
            answer = connection.getresponse()
            return answer.status, answer.read().decode()
        finally:
            connection.close()

    def test_a_configuration_server_is_ready_only_after_its_witness_listens(self):
        self.assertIn(f":{PORT}", self.other.log("c1").partition("ready: ")[0])

    def export(self, node, *options, code=0):
        directory = self.w.tmp / f"export-{node}"
        shutil.rmtree(directory, ignore_errors=True)
        done = self.w.run("audit", "export", node, directory, "--json", *options, config="client", code=code)
        return directory, json.loads(done.out or "[{}]")[0]

    def walk_until_witnessed(self):
        """Returns the directory of an export of n3's log, and the export's size."""
        self.assertEqual(self.w.walk("unlock")[0].out, testnet.SECRET)

        def is_witnessed():
            row = self.export("n3")[1]
            return row["witnessed"] == row["entries"]
        world.until(is_witnessed, 20, "the witness has cosigned all of n3's log")
        directory, row = self.export("n3", "--until", "witnessed")
        return directory, row["entries"]

    def test_the_witness_follows_the_log_and_remembers_it(self):
        _, first_size = self.walk_until_witnessed()
        self.other.localnet("stop", "c1")
        self.other.localnet("start", "c1")
        directory, size = self.walk_until_witnessed()
        self.assertGreater(size, first_size)
        checkpoint = (directory / "checkpoint").read_bytes()
        self.assertIn(b" witness.example/c1/witness ", checkpoint)
        status, held = self.ask("POST", "/add-checkpoint", b"old 0\n\n" + checkpoint)
        self.assertEqual(status, 409)
        self.assertGreaterEqual(int(held), size)
        forged = checkpoint.replace(b"\n%d\n" % size, b"\n%d\n" % (size + 1000))
        self.assertEqual(self.ask("POST", "/add-checkpoint", b"old %d\n\n" % int(held) + forged)[0], 403)

    def test_a_log_that_the_witness_does_not_know_is_not_cosigned(self):
        world.until(lambda: "HTTP 404" in self.w.log("n1"), 20, "n1 logs the witness's refusal")
        self.assertEqual(self.export("n1")[1]["witnessed"], 0)
        self.export("n1", "--until", "witnessed", code=4)

    def test_the_report_shows_the_walks(self):
        self.walk_until_witnessed()
        page = self.w.tmp / "report.html"
        rows = json.loads(self.w.run("audit", "report", "--json", "--out", page, config="client").out)
        self.assertEqual({(row["device"], row["operation"]) for row in rows if row["outcome"] == "granted"}, {("web-1", "unlock")})
        self.assertIn("web-1", page.read_text())
        self.w.run("audit", "verify", config="client")


if __name__ == "__main__":
    unittest.main()
