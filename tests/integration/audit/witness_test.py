#!/usr/bin/python3
# witness_test: real nodes against a witness and a log in Go (tests/vectors/go/witness.go), and against witnesses that misbehave.
"""n1 has two honest witnesses, one behind TLS; n2 has only bad ones; n3 a silent and an honest one. c1 is a witness itself."""
import base64
import concurrent.futures
import datetime
import http.client
import http.server
import ipaddress
import json
import re
import shutil
import socket
import ssl
import threading
import time
import unittest

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

import testnet
import wording
import world
from enfilade_ref import note, tree
from fake_history import cosigned
from stranger import go_verifier

LOG, SPACED = "log.example/a", "a log with spaces"
ML_DSA_LINE = "— pq.example/%d " + base64.b64encode(bytes(4 + 8 + 2420)).decode() + "\n"


def go(*words, stdin=b""):
    done = world.execute([w.tmp / "witness", *words], w.env, stdin=stdin)
    assert done.code == 0, done.err
    return done.out


def certificate(path, address):
    key, name = ec.generate_private_key(ec.SECP256R1()), x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, path.name)])
    now, day = datetime.datetime.now(datetime.timezone.utc), datetime.timedelta(days=1)
    made = x509.CertificateBuilder(name, name, key.public_key(), 1, now - day, now + day).add_extension(
        x509.SubjectAlternativeName([x509.IPAddress(ipaddress.ip_address(address))]), False).sign(key, hashes.SHA256())
    path.write_bytes(made.public_bytes(serialization.Encoding.PEM) + key.private_bytes(
        serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()))
    return path


class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        body, me = self.rfile.read(int(self.headers["Content-Length"])), self.server
        me.asked.append(body)
        if me.manner == "silent":
            me.waiting += 1
            self.rfile.read(1)
            me.waiting -= 1
        elif me.manner == "endless":
            self.wfile.write(b"HTTP/1.1 200 OK\r\n\r\n" + bytes(1 << 17))
        else:
            self.answer(*(me.judge(body) if self.path == "/prefix/add-checkpoint" else (404, "")))

    def answer(self, status, text):
        self.send_response(status)
        self.send_header("Location", "/elsewhere")
        if self.server.manner != "tls":  # whose answer ends with its connection
            self.send_header("Content-Length", str(len(text.encode())))
        self.end_headers()
        self.wfile.write(text.encode())
        self.server.statuses.append(status)

    def log_message(self, *_):
        pass


class Witness(http.server.ThreadingHTTPServer):
    def __init__(self, node, manner, pem=None, ca=None):
        super().__init__(("127.0.0.1", 0), Handler)
        self.name, self.manner, self.log = f"{manner}.example/{node}", manner, log_keys[node]
        self.asked, self.statuses, self.waiting, self.memory = [], [], 0, w.tmp / f"{manner}-{node}"
        self.key = go("key", self.name).strip()
        if pem:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(pem)
            self.socket = context.wrap_socket(self.socket, server_side=True, do_handshake_on_connect=False)
        url = f"{'https' if pem else 'http'}://127.0.0.1:{self.server_port}/prefix/"
        self.line = f"  - {{key: {self.key}, url: \"{url}\"{f', ca: {ca}' if ca else ''}}}\n"
        threading.Thread(target=self.serve_forever, args=(0.2,), daemon=True).start()
        unittest.addModuleCleanup(self.socket.close)

    def handle_error(self, request, client_address):
        pass  # the node hung up

    def judge(self, body):
        if self.manner in ("ahead", "moved"):
            return (409, "999999\n") if self.manner == "ahead" else (307, "\x1b[2J\n")
        if self.manner == "forger":  # its own key, on another checkpoint
            return 200, go("answer", self.name, "/dev/null", go("logkey", LOG).strip(), stdin=go("request", LOG, LOG, "a", 0, 3).encode())[4:]
        status, _, text = go("answer", self.name, self.memory, self.log, stdin=body).partition("\n")
        return int(status), (ML_DSA_LINE % 1 if status == "200" else "") + text

    def size(self):
        lines = self.memory.read_text().split("\n") if self.memory.exists() else []
        return int(lines[1]) if len(lines) > 3 else 0


def setUpModule():
    global w, log_keys, witnesses, verifier
    w = testnet.Network("witness")
    unittest.addModuleCleanup(w.close)
    verifier = go_verifier(w.tmp, w.env)
    go_verifier(w.tmp, w.env, "witness")
    log_keys = {n["name"]: note.vkey_text(n["log"]) for n in w.document("roster")["nodes"] if n["log"]}
    right, other = certificate(w.tmp / "right.pem", "127.0.0.1"), certificate(w.tmp / "other.pem", "127.0.0.2")
    witnesses = {"n1": [Witness("n1", "honest"), Witness("n1", "tls", right, right)],
                 "n2": [Witness("n2", "forger"), Witness("n2", "endless"), Witness("n2", "ahead"), Witness("n2", "moved"),
                        Witness("n2", "untrusted", right, other), Witness("n2", "misnamed", other, other)],
                 "n3": [Witness("n3", "silent"), Witness("n3", "honest")]}
    for node, its in witnesses.items():
        with w.node_yaml(node).open("a") as file:
            file.write("witnesses:\n" + "".join(one.line for one in its) + f"limits: {{witness_s: {3600 if node == 'n2' else 1}}}\n")
    with w.node_yaml("c1").open("a") as file:
        file.write(f"witness_listen: \"{w.subnet}.18:7900\"\nwitness_logs:\n  - {{key: {go('logkey', LOG).strip()}}}\n"
                   f"  - {{key: {go('logkey', 'other').strip()}, origin: {SPACED}}}\n")
    w.localnet("start")


def export(node, *words, code=0, config="client"):
    folder = w.tmp / f"export-{node}"
    shutil.rmtree(folder, ignore_errors=True)
    done = w.enfilade("audit", "export", node, folder, "--json", *words, config=config)
    assert done.code == code, done
    return folder, json.loads(done.out or "[{}]")[0]


class SubmitTest(unittest.TestCase):
    def walk(self):
        done, report = w.walk("unlock")
        self.assertEqual(done.code, 0, done.err)
        return report

    def witnessed(self, node, *words, **more):
        """An export of all that the log has, under the witnesses' cosignatures."""
        def attempt():
            folder, row = export(node, **more)
            return row["witnessed"] == row["entries"] and export(node, "--until", "witnessed", *words, **more)
        return world.until(attempt, 20, f"{node}'s witnesses have cosigned")

    def test_cosignatures_end_up_in_exports(self):
        honest, tls = witnesses["n1"]
        first = self.witnessed("n1")[1]["entries"]
        w.localnet("stop", "n1")
        stopped = export("n1", "--until", "witnessed")[1]
        w.localnet("start", "n1")
        self.assertEqual(stopped["cosignatures"], 4)
        world.until(lambda: min(honest.size(), tls.size()) > first, 20, "the node goes on from the size that they name")
        self.assertEqual(set(honest.statuses), {200, 409})
        self.assertRegex(honest.asked[-1], rb"^old [1-9]\d*\n\S{44}\n")
        w.config("socket").write_text(re.sub(r", config: [^}]*", "", w.config().read_text()))
        for config in ("client", "socket"):
            folder, row = self.witnessed("n1", config=config)
            checkpoint = (folder / "checkpoint").read_bytes()
            self.assertEqual((row["confirmed"], row["cosignatures"], checkpoint.count("— ".encode())), (True, 4, 5))
            for one in (honest, tls):
                go("check", one.key, stdin=checkpoint)
        self.assertIn("group both all mirrors witnesses\nquorum both\n", (folder / "policy").read_text())
        self.assertEqual(world.execute([verifier, "log", folder, log_keys["n1"]]).code, 0)
        self.go_reads_the_policy(folder, checkpoint, row["entries"])

    def go_reads_the_policy(self, folder, checkpoint, size):
        log = tree.Export(str(folder), note.vkey_read(log_keys["n1"]))
        receipt, entry = w.tmp / "receipt", w.tmp / "entry"
        entry.write_bytes(log.entries[1])
        without = b"".join(line for line in checkpoint.splitlines(True) if b".example/n1 " not in line)
        for text, code in ((checkpoint, 0), (without, 1)):
            receipt.write_bytes(tree.receipt_make(1, tree.inclusion(1, log.leaves[:size]), text))
            self.assertEqual(world.execute([verifier, "confirmed", receipt, entry, folder / "policy"]).code, code)
            self.assertEqual(w.enfilade("audit", "receipt", receipt, "--entry", entry, "--policy", folder / "policy").code, 5 * code)

    def test_bad_witnesses_get_nothing_in(self):
        for manner, words in (("forger", "the cosignature of forger.example/n2 is wrong"), ("endless", "too long"),
                              ("ahead", "it has cosigned 999999 entries"), ("moved", r"HTTP 307: \\+x1b\[2J"),
                              ("untrusted", "its certificate does not verify: self.signed"),
                              ("misnamed", "its certificate does not verify: IP address mismatch")):
            world.until(lambda: f"witness {manner}.example/n2 does not" in w.log("n2"), 20, f"n2 speaks of {manner}")
            self.assertRegex(w.log("n2"), f"witness {manner}.example/n2 does not cosign: .*{words}")
        self.assertEqual([len(one.asked) for one in witnesses["n2"]], [1, 1, 1, 1, 0, 0])
        folder, row = export("n2")
        self.assertEqual((row["confirmed"], row["witnessed"], (folder / "checkpoint.witnessed").exists()), (True, 0, False))
        export("n2", "--until", "witnessed", code=4)

    def test_a_silent_witness_delays_no_release(self):
        silent = witnesses["n3"][0]

        def walk_while_it_waits():
            world.until(lambda: silent.waiting, 20, "n3 waits for its witness")
            before = len(silent.asked)
            return self.walk() and silent.waiting and len(silent.asked) == before
        world.until(walk_while_it_waits, 20, "a walk begins and ends during one request")
        world.until(lambda: "silent.example/n3 does not cosign" in w.log("n3"), 20, "the request ends by itself")
        self.assertIn("no response within 10 s", w.log("n3"))
        world.until(lambda: export("n3")[1]["witnessed"], 20, "the honest one's cosignature is kept")

    def test_without_a_quorum(self):
        """An export has all that is signed, and says that it is not confirmed."""
        size = self.witnessed("n1")[1]["entries"]
        w.localnet("stop", "n3")
        try:
            self.assertNotEqual(w.walk_once("unlock", "client", None, ())[0].code, 0)
            refused = json.loads(w.enfilade("audit", "report", "--json", "--count", "1").out)[0]
            self.assertEqual((refused["outcome"], refused["device"], refused["address"][:4]), ("refused", "web-1", "127."))
            self.assertIn(wording.REQUIRED_MIRRORS, refused["text"])
            row = export("n1")[1]
            self.assertEqual((row["confirmed"], row["entries"] > size), (False, True))
            confirmed = export("n1", "--until", "confirmed")[1]
            self.assertEqual((confirmed["confirmed"], confirmed["entries"] < row["entries"]), (True, True))
            self.assertLess(witnesses["n1"][0].size(), row["entries"], "no witness sees what may still be lost")
        finally:
            w.localnet("start", "n3")

    def test_the_report_of_real_walks(self):
        self.walk()
        rows = json.loads(w.enfilade("audit", "report", "--json").out)
        self.assertEqual({(r.get("device"), r.get("operation")) for r in rows if r["outcome"] == "granted"}, {("web-1", "unlock")})


class ServerTest(unittest.TestCase):
    def ask(self, body, method="POST", path="/add-checkpoint"):
        line = http.client.HTTPConnection(f"{w.subnet}.18", 7900, timeout=world.LONG_S)
        try:
            line.request(method, path, body.encode() if isinstance(body, str) else body)
            answer = line.getresponse()
            return answer.status, answer.read().decode(), answer.headers["Content-Type"]
        finally:
            line.close()

    def cosigns(self, request):
        status, lines, _ = self.ask(request)
        self.assertEqual(status, 200, lines)
        seconds = go("check", self.ask("", "GET", "/")[1].strip(), stdin=(request.partition("\n\n")[2] + lines).encode())
        self.assertLess(abs(int(seconds) - time.time()), 600)

    def test_a_log_grows(self):
        def request(old, size, word="a", name=LOG):
            return go("request", name, LOG, word, old, size)
        self.cosigns(request(0, 0))
        self.cosigns(request(0, 5))
        grown = request(5, 300)
        proof = grown.split("\n")[1] + "\n"
        for body, status in ((request(5, 300, "b"), 422), (grown.replace(proof, "", 1), 422), (request(5, 300, name="other"), 403),
                             (grown.replace("\n300\n", "\n301\n"), 403), (request(7, 6), 400), (grown.replace("old 5", "old 05"), 400),
                             (grown.replace(proof, proof * 64), 400), ("", 400), (go("request", "x", "x", "a", 0, 1), 404)):
            self.assertEqual(self.ask(body)[0], status, body)
        for body in (request(0, 300), request(4, 300), request(5, 5, "b")):
            self.assertEqual(self.ask(body), (409, "5\n", "text/x.tlog.size"))
        self.assertIn("has signed two roots of size 5", w.log("c1"))
        self.assertEqual(next((w.state("c1") / "witness").glob("*.fork")).read_text().count(f"{LOG}\n5\n"), 2)
        self.cosigns(grown + "".join(ML_DSA_LINE % i for i in range(20)))
        self.cosigns(request(300, 300))

        rivals = [request(300, 301 + i) for i in range(8)]
        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            statuses = [answer[0] for answer in pool.map(self.ask, rivals)]
        self.assertEqual(sorted(statuses), [200] + [409] * 7)
        key = self.ask("", "GET", "/")[1]
        w.localnet("kill", "c1")
        w.localnet("start", "c1")
        self.assertEqual((self.ask(request(0, 400, "b"))[:2], self.ask("", "GET", "/")[1]), ((409, f"{301 + statuses.index(200)}\n"), key))

    def test_nothing_is_signed_that_is_not_on_the_disk(self):
        first, second = (go("request", "other", SPACED, "a", old, size, "an extension") for old, size in ((0, 4), (4, 9)))
        folder = w.state("c1") / "witness"
        folder.rename(w.tmp / "away")
        self.assertEqual(self.ask(first)[0], 500)
        (w.tmp / "away").rename(folder)
        self.cosigns(first)
        file, = (path for path in folder.iterdir() if path.read_text().startswith(SPACED))
        kept = file.read_bytes()
        file.write_bytes(kept[:30])
        self.assertEqual([self.ask(body)[0] for body in (first, second)], [500, 500])
        file.write_bytes(kept)
        self.cosigns(second)

    def test_no_log_of_its_own_network(self):
        checkpoint = (export("n1", "--until", "signed")[0] / "checkpoint").read_bytes()
        self.assertEqual(self.ask(b"old 0\n\n" + checkpoint)[0], 404)
        key = note.vkey_read(self.ask("", "GET", "/")[1].strip(), 4)
        self.assertEqual(key.name, "year.example/c1/witness")
        self.assertNotIn(key.public, [n[kind].public for n in w.document("roster")["nodes"] for kind in ("log", "mirror") if n[kind]])

    def test_configurations_that_are_refused(self):
        foreign, honest = go("logkey", LOG).strip(), witnesses["n1"][0]
        door = "witness_listen: \"127.0.0.1:1\"\nwitness_logs:\n"
        for node, more, words in (("c1", f"{door}  - {{key: {log_keys['n1']}}}\n", "own network"),
                                  ("c1", f"{door}  - {{key: {foreign}, origin: year.example/n1/log}}\n", "own network"),
                                  ("c1", f"{door}  - {{key: {foreign}}}\n  - {{key: {foreign}}}\n", "listed twice"),
                                  ("c1", f"witness_logs: [{{key: {foreign}}}]\n", "add witness_listen"),
                                  ("c1", f"witnesses:\n{honest.line}", "has no log"),
                                  ("n1", f"witnesses:\n{honest.line}{honest.line}", "listed twice"),
                                  ("n1", f"witnesses: [{{key: {foreign}, url: \"http://127.0.0.1\"}}]\n", "cosignature/v1 key"),
                                  ("n1", f"witnesses:\n{honest.line.replace('http:', 'ftp:')}", "does not have the form https://"),
                                  ("n1", f"witnesses: [{{key: {honest.key}}}]\n", "url")):
            file = w.node_yaml(node).with_name("tried.yaml")
            file.write_text(w.node_yaml(node).read_text().partition("\nwitness")[0] + "\n" + more)
            done = world.execute([world.BIN / "enfilade-node", "check", "--config", file], w.env)
            self.assertEqual(done.code, 2, more)
            self.assertRegex(done.err, rf"tried.yaml: line \d+.*{words}")

    def test_its_door_is_bounded(self):
        idle = [socket.create_connection((f"{w.subnet}.18", 7900)) for _ in range(80)]
        try:
            self.assertEqual(self.ask("", "GET", "/")[0], 200)
            idle[0].settimeout(world.LONG_S)
            self.assertEqual(idle[0].recv(1), b"", "the oldest made room")
            head = b"POST /add-checkpoint HTTP/1.1\r\nContent-Length: 999999999\r\n\r\n"
            idle[-1].sendall(head.ljust(128 * 1024, b"x"))
            self.assertIn(b" 400 ", idle[-1].recv(100))
            w.localnet("stop", "c1")
            w.localnet("start", "c1")
        finally:
            for line in idle:
                line.close()


class ProofTest(unittest.TestCase):
    def test_a_proof_of_another_kind_of_log(self):
        """With `extra`, an extension line, 20 lines of ML-DSA-44 and 20 cosignatures, under a policy of groups."""
        proof = go("proof", LOG, "a", 77, 300).encode()
        text = proof.split(b"\n\n")[1] + b"\n"
        keys = [note.seed_key(bytes([i]) * 32, f"w{i}.example") for i in range(20)]
        names = [f"W{i}" for i in range(20)]
        policy, file = w.tmp / "groups.policy", w.tmp / "foreign.tlog-proof"
        policy.write_text(f"log {log_keys['n1']}\nlog {go('logkey', LOG).strip()} https://log.example/\n" +
                          "".join(f"witness {name} {note.vkey_text(key, 4)}\n" for name, (_, key) in zip(names, keys)) +
                          f"witness PQ pq.example+00000000+{base64.b64encode(bytes([6]) + bytes(1312)).decode()}\n"
                          f"group many 17 {' '.join(names[:18])}\ngroup few any PQ {' '.join(names[18:])}\ngroup both all many few\nquorum both\n")
        others = "".join(ML_DSA_LINE % i for i in range(20)).encode()
        for receipt, code, words in ((proof + others + cosigned(text, *keys), 0, "cosigned by 20 of 21 mirrors: confirmed"),
                                     (proof + others + cosigned(text, *keys[:18]), 5, "group 'few' has only 0"),
                                     (proof + cosigned(text, *keys[2:]), 5, "group 'many' has only 16"),
                                     (proof.replace(b"extra YSA3Nw==", b"extra YSA3OA==") + cosigned(text, *keys), 5, "is not number 77")):
            file.write_bytes(receipt)
            done = w.enfilade("audit", "receipt", file, "--policy", policy, config=None)
            self.assertEqual(done.code, code, done)
            self.assertIn(words, done.out)


if __name__ == "__main__":
    unittest.main(verbosity=2)
