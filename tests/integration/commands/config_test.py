#!/usr/bin/python3
# config_test: every mistake in a configuration or a document stops the start with exit 2 and says where it is and what to do.
"""Control: the unchanged files start."""
import os
import re
import resource
import shutil
import signal
import socket
import subprocess
import unittest

import wording
import world
from cryptography.hazmat.primitives.serialization import load_pem_private_key
from enfilade_ref import note
from story import story

# (what is wrong, pattern in the file, what stands there instead, where the message must point: a field or None, its words)
# The line that must be named is the line of the change; a field that is only missing has none of its own.
NODE = (
    ("bad version", "node/v1", "node/v2", "enfilade", "is not node/v1"),
    ("unknown key", "^state:", "colour: blue\nstate:", "colour", "unknown key; see the manual"),
    ("duplicate key", "^(name: n1)", r"name: n1\n\1", "name", "appears twice; keep one"),
    ("a word for a list", "^listen: .*", 'listen: "127.0.0.1:7600"', "listen", "must be a list"),
    ("a list for a word", "^state: .*", "state: [a]", "state", "must be one value"),
    ("missing key", "^state: .*\n", "", None, f"state: {wording.ADD_THIS_KEY}"),
    ("short hash", "root_hash: ..", "root_hash: ", "root_hash", "must be 32 bytes as lower-case hex"),
    ("wrong hash", "root_hash: ....", "root_hash: 0000", None, "root.note: the first root must be the one that root_hash pins"),
    ("missing root", "^root: .*", "root: nothing.note", None, f"nothing.note: {wording.NO_SUCH_FILE}"),
    ("missing folder", "^documents: .*", "documents: nothing", "documents", "cannot be read: No such file"),
    ("missing identity", "^identity: .*", "identity: nothing.pem", "identity", wording.NO_SUCH_FILE),
    ("a name for an address", "^listen: .*", 'listen: ["n1.test:7600"]', "listen", "is not a numeric address with a port"),
    ("impossible port", "^listen: .*", 'listen: ["127.0.0.1:99999"]', "listen", "is not a numeric address with a port"),
    ("gossip on a name", "^listen: .*", '\\g<0>\ngossip_listen: "n1.test:7700"', "gossip_listen",
     "'n1.test:7700' is not a numeric address with a port"),
    ("not in the roster", "^name: n1", "name: n9", "name", "the roster has no node n9 with role hsm"),
    ("no name", "^name: n1", "name: N1", "name", "is not a name: use 1 to 64 of a-z"),
    ("unknown role", "^role: hsm", "role: boss", "role", "is neither hsm nor config"),
    ("a token for role config", "^role: hsm", "role: config", None, "token: role config has no token; remove it"),
    ("no token", "^token:\n  socket: .*\n", "", None, "token: role hsm needs it"),
    ("a key for role hsm", "^token:", "identity_key: a.key\ntoken:", "identity_key", "remove it"),
    ("limit of zero", r"\Z", "limits:\n  connections: 0\n", "limits.connections", "0 is not between 1 and"),
    ("store without room", r"\Z", "limits:\n  store_gib: 0\n", "limits.store_gib", "0 is not between 1 and 4096"),
    ("limit in words", r"\Z", "limits:\n  connections: many\n", "limits.connections", "'many' is not a decimal number"),
    ("anchor", "^name: n1", "name: &a n1", None, "anchors .* are refused; write the value out"),
    ("second document", r"\Z", "---\nx: y\n", None, "a second document begins here"),
    ("tab", "^  socket:", "\tsocket:", None, r"line \d+: this line contains a tab; indent with spaces"),
    ("smart quotes", "^name: n1", "name: \u201cn1\u201d", None, r"line 4, character 7: a smart quote \(U\+201C\); type a plain one"),
    ("no-break space", "^name: n1", "name:\u00a0n1", None, f"character 6: {wording.NO_BREAK_SPACE} .*; type a plain space"),
)
TOKEND = (
    ("bad version", "tokend/v1", "tokend/v2", "enfilade", "must be tokend/v1"),
    ("unknown key", "^node:", "colour: blue\nnode:", "colour", "unknown key; see the manual"),
    ("duplicate key", "^(node: n1)", r"node: n1\n\1", "node", "appears twice; keep one"),
    ("missing key", "^node: .*\n", "", None, f"node: {wording.ADD_THIS_KEY}"),
    ("missing module", "^module: .*", "module: /nothing.so", "module", "/nothing.so: cannot open"),
    ("not a module", "^module: .*", "module: /usr/lib/x86_64-linux-gnu/libuv.so.1", "module", "is not a PKCS#11 module"),
    ("missing PIN", "^pin_file: pin", "pin_file: nothing", "pin_file", "enfilade-tokend init creates it"),
    ("PIN that others may read", "^pin_file: pin", "pin_file: open-pin", "pin_file", "with mode 0400"),
    ("another PIN", "^pin_file: pin", "pin_file: other-pin", "pin_file", f"{wording.WRONG_PIN_FILE} enfilade"),
    ("another label", "^token: enfilade", "token: other", None, f'{wording.NO_SUCH_TOKEN} the label "other"; enfilade-tokend init creates it'),
    ("one token for both", "^log_token: .*", "log_token: enfilade", "log_token", "must differ from `token`"),
    ("unknown profile", "^profile: 1", "profile: 7", "profile", "7 is not between 1 and 4"),
    ("profile of another HSM", "^profile: 1", "profile: 3", "profile", "enfilade-tokend probe"),
    ("long socket path", "^socket: .*", "socket: " + "a" * 120, "socket", "longer than 100 bytes"),
    ("socket in no folder", "^socket: .*", "socket: nowhere/x.sock", "socket", "create it"),
    ("no workers", "^workers: 2", "workers: 0", "workers", "0 is not between 1 and 16"),
    ("missing softhsm2.conf", "^softhsm_conf: .*", "softhsm_conf: nothing", "softhsm_conf", wording.NO_SUCH_FILE),
    ("another identity", "^identity: .*", "identity: ../n2/identity.pem", "identity", "does not belong to key identity of token"),
    ("missing identity", "^identity: .*", "identity: nothing.pem", "identity", wording.NO_SUCH_FILE),
)
CLIENT = (
    ("bad version", "client/v1", "client/v2", "enfilade", "must be client/v1"),
    ("unknown key", "^root:", "colour: blue\nroot:", "colour", "unknown key; see the manual"),
    ("duplicate key", "^(documents: .*)", r"documents: here\n\1", "documents", "appears twice; keep one"),
    ("short hash", "root_hash: ..", "root_hash: ", "root_hash", "must be 32 bytes as lower-case hex"),
    ("wrong hash", "root_hash: ....", "root_hash: 0000", None, "root.note: the first root must be the one that root_hash pins"),
    ("missing root", "^root: .*", "root: nothing.note", None, f"nothing.note: {wording.NO_SUCH_FILE}"),
    ("missing folder", "^documents: .*", "documents: nothing", None, "nothing: cannot be read: No such file"),
    ("another network", "^network: quick", "network: slow", None, "belongs to network quickstart.example"),
    ("short id", "envelope: ..", "envelope: ", None, "operations: envelope: must be 16 bytes"),
    ("no key", "owner: .*", "owner: bob", None, "owner of 'unlock-db': not a verification key: expected name"),
    ("missing certificate", "certificate: .*", "certificate: nothing.pem", None, f"nothing.pem: {wording.NO_SUCH_FILE}"),
    ("missing key", "key: .*device.key", "key: nothing.key", None, "nothing.key: No such file"),
    ("a key as certificate", "device.pem", "device.key", None, "web-1/device.key: not a certificate in DER, or in PEM"),
    ("another's key", "key: .*device.key", "key: ../ca/device-ca.key", None, "device-ca.key is not the key of .*web-1/device.pem"),
    ("unknown attester", "kind: tpm2", "kind: magic", None, "attester: kind: 'magic' is not supported by this build"),
    ("no address", r"\Z", "source: here\n", "source", "is not a numeric IP address"),
    ("no time at all", r"\Z", "deadline_s: 0\n", "deadline_s", "0 is not between 1 and"),
    ("an address without a port", 'address: ".*"', 'address: "nowhere"', None, "'nowhere': the port is missing"),
    ("one operation twice", "^config_servers:", f"  - name: unlock-db\n    envelope: {'0' * 32}\n    owner: x\nconfig_servers:", None,
     "'unlock-db' is listed twice"),
)
NET = "quickstart.example"
POLICY, STATUS, ROSTER = (("policy", f"{NET}/policy"), ("status", f"{NET}/status"), ("roster", f"{NET}/roster"))
# (what is wrong, document, pattern, instead, signer or None: not signed again, line named, words)
DOCUMENTS = (
    ("altered after signing", "roster", "west", "East", None, False, "the signature of quickstart.example/roster is wrong"),
    ("not signed", "roster", r"\n\n.*\Z", "\n", None, False, "no empty line between text and signatures"),
    ("signed by another role", "roster", "west", "east", POLICY, False, f"0 of the 1 {wording.SIGNATURES_OF_ROLE} roster needs; have more"),
    ("of another network", "roster", f"network: {NET}", "network: other", ROSTER, False, f"belongs to network other, this is {NET}"),
    ("unknown key", "policy-db-policy", "^operations:", "colour: blue\noperations:", POLICY, True, "colour: unknown key; see"),
    ("duplicate key", "policy-db-policy", "^(    need: 2)", r"    need: 2\n\1", POLICY, True, "need: this key appears twice; keep one"),
    ("a word for a number", "policy-db-policy", "need: 2", "need: two", POLICY, True, r"stages\[1\]\.need: 'two' is not a decimal"),
    ("an impossible PCR", "policy-db-policy", "index: 14", "index: 99", POLICY, True, r"pcrs\[0\]\.index: 99 is not between 0 and 23"),
    ("no time", "status", "^expires: .*", "expires: tomorrow", STATUS, True, "expires: 'tomorrow' is not a time like"),
    ("no document", "inventory", r"\A.*\Z", "hello\n", None, True, "the first line must be"),
    ("too long", "inventory", r"\A.*\Z", "a" * (2 << 20), None, False, "longer than"),
)
# Age is no mistake: the start says it and goes on, and releases stop until a successor comes.
AGED = (
    ("expired", "2020-01-01T00:00:00Z", "2020-01-02T00:00:00Z", wording.EXPIRED_ISSUE_NEW),
    ("from the future", "2099-01-01T00:00:00Z", "2099-01-02T00:00:00Z", "issued in the future; check the clock"),
)


# How editors save a file that says the same.
SAVED = (
    ("byte-order mark", lambda text: b"\xef\xbb\xbf" + text.encode()),
    ("Windows line ends", lambda text: text.replace("\n", "\r\n").encode()),
    ("blanks, a marker, no last line end", lambda text: ("---\n" + text.replace("\n", " \t\n")).rstrip().encode()),
    ("capital hex", lambda text: re.sub("(?<=root_hash: )[0-9a-f]+", lambda m: m[0].upper(), text).encode()),
    ("capital words", lambda text: text.replace("role: hsm", "role: HSM").encode()),
    ("accents", lambda text: ("# für Zürich – “ja”\n" + re.sub("(?m)^root: .*", "root: Schlüssel/root.note", text)).encode()),
)


@story
class ConfigTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = world.World("config", start=False, mirrors=False)  # one node alone must serve
        cls.addClassCleanup(cls.w.close)
        cls.n1 = cls.w.net / "nodes/n1"
        for name, mode in (("open-pin", 0o644), ("other-pin", 0o400)):
            (cls.n1 / name).write_text("1" * 64)
            (cls.n1 / name).chmod(mode)

    def refused(self, command, words, file=None, line=None):
        """A start that must fail: exit 2 within seconds, one line that names the file (and line) and has these words."""
        done = world.execute(command, self.w.env, 20)
        self.assertEqual(done.code, 2, done.err)
        self.assertEqual(len(done.err.splitlines()), 1, done.err)
        self.assertRegex(done.err, words)
        if file is not None:
            self.assertIn(f"{file}: line {line}: " if line else str(file), done.err)
        return done

    def changed(self, text, pattern, instead):
        """-> the text with one change, and the line of the change"""
        found = re.search(pattern, text, re.MULTILINE | re.DOTALL if r"\A" in pattern or r".*\Z" in pattern else re.MULTILINE)
        self.assertTrue(found, pattern)
        return text[:found.start()] + found.expand(instead) + text[found.end():], text[:found.start()].count("\n") + 1

    def check_table(self, table, original, command):
        """command(file) -> the words of the start; the file stands beside the original."""
        text, file = original.read_text(), original.with_name("case.yaml")
        for what, pattern, instead, field, words in table:
            with self.subTest(what):
                case, line = self.changed(text, pattern, instead)
                file.write_text(case)
                if field is None:
                    self.refused(command(file), words)
                    continue
                named = next(i for i, row in enumerate(case.splitlines(), 1) if i >= line and
                             row.split(":")[0].strip() == field.split(".")[-1])
                if what == "duplicate key":
                    named += 1  # the second of them
                self.refused(command(file), f"{re.escape(field)}: .*{words}", file, named)

    def node(self, file, verb="run"):
        return [world.BIN / "enfilade-node", verb, "--config", file]

    def step_1_node_yaml(self):
        self.check_table(NODE, self.n1 / "node.yaml", self.node)

    def step_1_node_yaml_checked(self):
        self.check_table(NODE, self.n1 / "node.yaml", lambda file: self.node(file, "check"))

    def step_1_localhost_is_a_listen_address(self):
        file = self.n1 / "case.yaml"
        text = re.sub(r"(?m)^(gossip_|metrics_)?listen: .*\n", "", (self.n1 / "node.yaml").read_text())
        file.write_text(text + 'listen: ["localhost:7600"]\ngossip_listen: localhost:7700\nmetrics_listen: localhost:7800\n')
        done = world.execute(self.node(file, "check"), self.w.env)
        self.assertEqual(done.code, 0, done.err)

    def step_1_a_servers_key_that_is_anothers(self):
        original = self.w.net / "nodes/c1/node.yaml"
        file = original.with_name("case.yaml")
        file.write_text(original.read_text().replace(": identity.key", ": ../../ca/device-ca.key"))
        for verb in ("check", "run"):
            self.refused_after_start(self.node(file, verb), "device-ca.key is not the key of .*c1/identity.pem")

    def step_1_node_without_a_file(self):
        self.refused(self.node("/no/such.yaml"), wording.NO_SUCH_FILE, "/no/such.yaml")
        check = world.execute([world.BIN / "enfilade-node", "check", "--config", self.n1 / "node.yaml"], self.w.env)
        self.assertEqual(check.code, 0, check.err)

    def step_1_as_editors_save_it(self):
        """The same configuration, whatever saved it, also with accents in a path."""
        for original, command in ((self.n1 / "node.yaml", lambda file: self.node(file, "check")),
                                  (self.w.config(), lambda file: [world.BIN / "enfilade", "document", "verify", "--config", file, roster])):
            folder, file = original.parent / "Schlüssel", original.with_name("case.yaml")
            roster = self.n1 / "documents/roster.note"
            root = re.search("(?m)^root: (.*)", original.read_text())[1]
            folder.mkdir()
            self.addCleanup(shutil.rmtree, folder)
            shutil.copy(original.parent / root, folder / "root.note")
            for what, save in SAVED:
                with self.subTest(what, file=original.name):
                    file.write_bytes(save(original.read_text()))
                    done = world.execute(command(file), self.w.env, 20)
                    self.assertEqual(done.code, 0, done.err)

    def step_2_tokend_yaml(self):
        self.check_table(TOKEND, self.n1 / "tokend.yaml", lambda file: [world.BIN / "enfilade-tokend", "run", "--config", file])

    def step_3_client_yaml(self):
        self.check_table(CLIENT, self.w.config(), lambda file: [world.BIN / "enfilade", "run", "unlock-db", "--config", file, "--",
                                                                "true"])

    def sign(self, text, signer):
        file, name = signer
        private = load_pem_private_key((self.w.net / f"keys/{file}.pem").read_bytes(), None)
        return note.sign(text, note.seed_key(note.seed_of(private), name))

    def fresh_folder(self):
        """A node.yaml with an empty state and its own copy of the documents in the folder "case"."""
        for folder in ("case", "case-state"):
            shutil.rmtree(self.n1 / folder, ignore_errors=True)
        shutil.copytree(self.n1 / "documents", self.n1 / "case")
        file = self.n1 / "case.yaml"
        file.write_text((self.n1 / "node.yaml").read_text().replace("documents: documents", "documents: case")
                        .replace("state: ", "state: case-"))
        return file

    def step_4_documents(self):
        for what, name, pattern, instead, signer, has_line, words in DOCUMENTS:
            with self.subTest(what):
                file = self.fresh_folder()
                target = self.n1 / f"case/{name}.note"
                whole = target.read_bytes()
                text = (note.parse(whole)[0] if signer else whole).decode()
                case, line = self.changed(text, pattern, instead)
                if what == "duplicate key":
                    line += 1
                target.write_bytes(self.sign(case.encode(), signer) if signer else case.encode())
                self.refused(self.node(file, "check"), words, target, line if has_line else None)
                self.assertRegex(self.first_words(file), f"{re.escape(str(target))}.*{words}")
                if name == "roster":  # without any other document a node runs
                    self.refused_after_start(self.node(file), words)

    def first_words(self, file):
        node = subprocess.Popen([str(word) for word in self.node(file)], env=self.w.env, stderr=subprocess.PIPE, text=True)
        try:
            return world.read_line(node, errors=True)
        finally:
            node.terminate()
            node.communicate(timeout=world.LONG_S)

    def step_4_evidence_that_no_node_can_verify(self):
        """Such a policy would never be met: whoever signs or checks it hears so; a node takes it, and refuses at the door."""
        text = note.parse((self.n1 / "documents/policy-db-policy.note").read_bytes())[0].decode().replace("format: tpm2", "format: sev-snp")
        words = "policy db-policy: stage [a-z]+: no node can verify evidence of format 'sev-snp'; the known formats are: tpm2, snp, .*, nvidia$"
        bare, signed = self.w.tmp / "policy.yaml", self.w.tmp / "policy.note"
        self.addCleanup(bare.unlink)
        self.addCleanup(signed.unlink)
        bare.write_text(text)
        signed.write_bytes(self.sign(text.encode(), POLICY))
        self.refused([world.BIN / "enfilade", "document", "sign", "--key", self.w.net / "keys/policy.pem", "--name", POLICY[1], bare,
                      self.w.tmp / "out"], words)
        self.refused([world.BIN / "enfilade", "document", "verify", self.n1 / "documents/root.note", signed], words)

    def step_4_no_roster(self):
        file = self.fresh_folder()
        (self.n1 / "case/roster.note").unlink()
        self.refused(self.node(file), "no roster: put the network's roster into the documents directory")

    def step_4_aged_documents_are_named(self):
        for what, issued, expires, words in AGED:
            with self.subTest(what):
                file, target = self.fresh_folder(), self.n1 / "case/status.note"
                text = note.parse(target.read_bytes())[0].decode()
                text, _ = self.changed(text, "^issued: .*\nexpires: .*", f"issued: {issued}\nexpires: {expires}")
                target.write_bytes(self.sign(text.encode(), STATUS))
                self.assertRegex(self.first_words(file), f"{re.escape(str(target))}: {words}")

    def step_5_state_that_others_may_enter(self):
        (self.n1 / "state").mkdir(exist_ok=True)
        (self.n1 / "state").chmod(0o755)
        try:
            self.refused(self.node(self.n1 / "node.yaml"), "state: .*only its owner can access .chmod 700.", self.n1 / "node.yaml", 6)
        finally:
            (self.n1 / "state").chmod(0o700)

    def step_5_a_tokend_that_is_away_is_waited_for(self):
        node = subprocess.Popen([str(word) for word in self.node(self.n1 / "node.yaml")], env=self.w.env, stderr=subprocess.PIPE, text=True)
        try:
            self.assertRegex(world.read_line(node, errors=True), rf"{wording.WAITING_FOR_TOKEND} at {re.escape(str(self.n1))}/tokend\.sock: "
                             rf"no connection; is enfilade-tokend running as uid {os.getuid()}\?$")
            self.start_tokens("n1")
            said = (line for line in iter(lambda: world.read_line(node, errors=True), "") if "cannot copy documents from" not in line)
            self.assertRegex(next(said), "ready: ")  # it asked again, and said only that the other nodes are down
        finally:
            node.terminate()
            node.communicate(timeout=world.LONG_S)

    def step_5_descriptors_for_all_connections(self):
        most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        node = subprocess.Popen(["prlimit", f"--nofile=256:{most}", "--"] + [str(word) for word in self.node(self.n1 / "node.yaml")],
                                env=self.w.env, stderr=subprocess.PIPE, text=True)
        try:
            world.read_line(node, errors=True)
            self.assertEqual(resource.prlimit(node.pid, resource.RLIMIT_NOFILE), (most, most))
        finally:
            node.terminate()
            node.communicate(timeout=world.LONG_S)

    def step_5_closed_descriptors(self):
        """No connection or file of ours gets the number of one of them: libuv would abort, or a log line be written there."""
        for program in "tokend", "node":
            with self.subTest(program):
                run = ["sh", "-c", 'exec "$@" <&- >&-', "sh", world.BIN / f"enfilade-{program}", "run", "--config", self.n1 / f"{program}.yaml"]
                process = subprocess.Popen([str(word) for word in run], env=self.w.env, stderr=subprocess.PIPE, text=True)
                try:
                    world.read_line(process, errors=True)
                    held = [os.readlink(f"/proc/{process.pid}/fd/{fd}") for fd in (0, 1)]
                finally:
                    process.terminate()
                    process.communicate(timeout=world.LONG_S)
                self.assertEqual((process.returncode, held), (0, ["/dev/null"] * 2))

    # with tokens that run

    def start_tokens(self, *nodes):
        self.w.localnet("token-start", *nodes)
        self.addCleanup(self.w.localnet, "token-stop", *nodes)

    def refused_after_start(self, command, words):
        done = world.execute(command, self.w.env, 20)
        self.assertEqual(done.code, 2, done.err)
        last = done.err.splitlines()[-1]
        self.assertRegex(last, words)

    def step_6_port_taken(self):
        self.start_tokens("n1")
        with socket.create_server((self.w.address("n1"), world.PORT)):
            self.refused_after_start(self.node(self.n1 / "node.yaml"), rf"node\.yaml: line 7: listen: {self.w.address('n1')}:7600 "
                                     f"{wording.PORT_IN_USE}; stop it or choose another port")

    def step_6_other_token_than_the_rosters(self):
        self.start_tokens("n2")
        file = self.n1 / "case.yaml"
        file.write_text((self.n1 / "node.yaml").read_text().replace("socket: tokend.sock", "socket: ../n2/tokend.sock"))
        self.refused_after_start(self.node(file), "token's kem does not match the roster's entry for n1: this is the wrong token")

    def step_7_a_good_configuration_starts(self):
        self.w.localnet("start", "n1")
        self.w.localnet("stop", "n1")
        self.assertEqual(os.listdir(self.w.tmp), [])

    def step_8_documents_are_read_while_it_runs(self):
        """A document that is put into the folder of a running node counts by itself, and at once on SIGHUP, on connections that stay."""
        self.w.localnet("start", "n1")
        target = self.n1 / "documents/status.note"
        old, pid, line = target.read_bytes(), self.w.pid("n1"), world.Line(self.w, "n1")
        text = note.parse(old)[0].decode()
        number = int(re.search(r"(?m)^version: (\d+)$", text)[1])
        try:
            for number, signal_it in ((number + 1, False), (number + 2, True)):
                target.write_bytes(self.sign(self.changed(text, "^version: .*", f"version: {number}")[0].encode(), STATUS))
                if signal_it:
                    os.kill(pid, signal.SIGHUP)
                    world.until(lambda: "reload: " in self.w.log("n1"), 10, "it says that it looked")
                world.until(lambda: f"version: {number}\n".encode() in line.ask_status_document(), 10, "the new status is in force")
            self.assertEqual(self.w.pid("n1"), pid)
            self.assertTrue(self.w.running("n1"), "it was not started again")
        finally:
            line.close()
            self.w.localnet("stop", "n1")
            target.write_bytes(old)


if __name__ == "__main__":
    unittest.main(verbosity=2)
