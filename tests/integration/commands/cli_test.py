#!/usr/bin/python3
# cli_test: the command line where no node runs: wrong names and values, outputs that cannot be written, enrolment, two hands at once.
"""Negative control of enrolment: a request with another attestation key."""
import json
import os
import re
import shutil
import socket
import subprocess
import threading
import unittest

import wording
import world
import liar
from enfilade_ref import note, proto
import testnet

DEVICES = [f"d{i}" for i in range(1, 13)]


class CliTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = testnet.Network("cli", 2, config_server=False, domain="cli.example", policy=None, owners=["owner"], devices=DEVICES, sealed_to=())
        cls.addClassCleanup(cls.w.close)
        cls.ca = ("--ca-cert", cls.w.net / "ca/device-ca.pem", "--ca-key", cls.w.net / "ca/device-ca.key")
        cls.inventory = ("--inventory", cls.w.net / "config/inventory.note")

    def run_cli(self, code, *arguments, config=None):
        done = self.w.enfilade(*arguments, config=config)
        self.assertEqual(done.code, code, (arguments, done.out, done.err))
        return done

    def status(self):
        return note.parse((self.w.net / "config/status.note").read_bytes())[0].decode()

    # ---- names and values

    def test_a_mistyped_revocation_or_halt_is_refused(self):
        before = self.status()
        for option, name, known in (("--revoke-node", "n01", "n1"), ("--revoke-device", "d", "d1 d2 d3"), ("--halt-node", "d1", "n1"),
                                    ("--halt-policy", "defualt", "default"), ("--halt-node", "", "n1")):
            done = self.run_cli(2, "document", "status", "--network", self.w.net, "--halt-policy", "default", option, name)
            self.assertRegex(done.err, f" '{name}'; they name: {known}\\b")
        self.assertEqual(self.status(), before)

    def test_wrong_values_are_wrong_use(self):
        """Exit code 5 is for what was altered."""
        policy, key = self.w.net / "config/policy-default.note", self.w.net / "keys/owner-owner.pem"
        seal = ("seal", "--operation", "unlock", "--policy", policy, "--owner-key", key, "--in", policy, "--stage")
        for words in (("audit", "show", "n1", "--count", "0"), ("audit", "show", "n1", "--from", "x"), ("audit", "tail", "n1", "--count", "x"),
                      ("audit", "policy", "n1", "--roster", "x"), ("audit", "explain", "zz"), (*seal, "gate:x:n1"), (*seal, "gate:1:N"),
                      (*seal, "gate:1:n1", "--id", "zz"), (*seal, "gate:1:n1", "--generation", "0"),
                      ("chain", "generate", "--operation", "unlock", "--avoid", "N")):
            with self.subTest(words):
                self.run_cli(2, *words, config="client")

    def test_a_name_that_no_key_can_have(self):
        new, key, text = self.w.tmp / "new.pem", self.w.net / "keys/status.pem", self.w.net / "config/status.note"
        for words in (("key", new), ("vkey", "--key", key), ("sign", "--key", key, text, new)):
            done = self.run_cli(2, "document", *words, "--name", "a b")
            self.assertIn("'a b' cannot be the name of a key", done.err)
            self.assertFalse(new.exists())
        made = self.run_cli(0, "document", "key", new, "--name", "a/b").out
        self.assertEqual(self.run_cli(0, "document", "vkey", "--key", new, "--name", "a/b").out, made)

    # ---- files

    def test_files_that_are_not_what_they_should_be(self):
        """The user's own mistake: exit 2, and one line with the file's name and the remedy."""
        net, tmp, hello = self.w.net, self.w.tmp / "files", self.w.tmp / "files/hello"
        tmp.mkdir()
        hello.write_text("hello\n")
        (tmp / "empty").touch()
        status, key, local = net / "config/status.note", net / "keys/owner-owner.pem", ("device", "enroll", "local", "--id", "new", "--out")
        seal = ("seal", "--operation", "unlock", "--stage", "gate:1:n1", "--owner-key", key, "--config", self.w.config(), "--in")
        config = ("--config", self.w.config())
        for named, words, command in (
                (tmp, "Is a directory; name a file in it", ("document", "show", tmp)),
                (hello, "this is not a document", ("document", "show", hello)),
                (hello, "this is not a document", ("document", "verify", net / "config/root.note", hello)),
                (tmp / "empty", "the file is empty", ("document", "verify", net / "config/root.note", tmp / "empty")),
                (key, r"a key or a certificate \(PEM\), not a document", ("chain", "show", key)),
                (status, wording.NOT_A_CHAIN, ("chain", "show", status)),
                (hello, "this is not a document", ("network", "publish", net, hello)),
                (hello, "this is not a document", (*seal, hello, "--policy", hello)),
                (tmp, "name a file in it", (*seal, hello, "--policy", net / "config/policy-default.note", "--stage", "vault:1:n2", "--out", tmp)),
                (tmp / "no/such", wording.CHECK_PATH, ("device", "renew", net / "devices/d1/device.pem", *self.ca, "--out", tmp / "no/such")),
                (tmp / "no/such", wording.CHECK_PATH, (*local, tmp / "no/such", *self.ca, *self.inventory)),
                (hello, "Not a directory", ("network", "init", hello)),
                (hello, "Not a directory", ("audit", "export", "n1", hello, *config)),
                (hello, "does not begin with log", ("audit", "receipt", status, "--entry", status, "--policy", hello)),
                (key, "P-256 is needed", (*local, tmp / "new", *self.ca[:2], *self.inventory, "--ca-key", key)),
                (net / "devices/d1/device.key", "name the CA's key",
                 (*local, tmp / "other", *self.ca[:2], *self.inventory, "--ca-key", net / "devices/d1/device.key")),
                (tmp, "is not a TPM", (*local, tmp / "new", *self.ca, *self.inventory, "--tcti", tmp))):
            with self.subTest(command):
                done = self.run_cli(2, *command)
                self.assertRegex(done.err, rf"\A[^\n]*{re.escape(str(named))}[^\n]*{words}[^\n]*\n\Z")
                self.assertEqual(done.err.count(str(named)), 1, done.err)

    def test_an_openssl_without_ed25519_is_named_and_the_advice_works(self):
        """A provider of our own stands for a validated FIPS provider, which Debian 12 does not have."""
        start = "openssl_conf = start\n[start]\nproviders = providers\n[providers]\n"
        lacking, allowing = self.w.tmp / "lacking.cnf", self.w.tmp / "allowing.cnf"
        lacking.write_text(f"{start}lacking = lacking\n[lacking]\nmodule = {world.SHIMS}/libno_ed25519.so\nactivate = 1\n")
        allowing.write_text(f"{start}default = usual\n[usual]\nactivate = 1\n")
        for words in (("document", "key", "--name", "cli.example/new", self.w.tmp / "fips.pem"),
                      ("document", "status", "--network", self.copy("fips"))):
            refused, done = (world.execute([world.BIN / "enfilade", *words], self.w.env | {"OPENSSL_CONF": str(conf)}) for conf in (lacking, allowing))
            self.assertEqual((refused.code, done.code), (2, 0), refused.err + done.err)
            self.assertRegex(refused.err, "needs Ed25519.*FIPS")

    def test_a_text_is_signed_as_people_read_it(self):
        """Whatever their editor put around it. What was signed stays as it is."""
        plain = note.parse((self.w.net / "config/status.note").read_bytes())[0]
        texts = {"plain": plain, "windows": b"\xef\xbb\xbf" + plain.replace(b"\n", b"\r\n"),
                 "blanks": plain.rstrip().replace(b"\n", b"  \n")}
        signed = {name: self.write(f"{name}.note", text, "status").read_bytes() for name, text in texts.items()}
        self.assertEqual(set(signed.values()), {signed["plain"]})
        (self.w.tmp / "windows").write_bytes(texts["windows"])
        self.assertIn("read as plain text, correcting a byte-order mark, Windows line ends",
                      self.run_cli(0, "document", "show", self.w.tmp / "windows").err)
        (self.w.tmp / "wide").write_bytes(plain.decode().encode("utf-16"))
        self.assertIn("as UTF-8", self.run_cli(2, "document", "show", self.w.tmp / "wide").err)
        (self.w.tmp / "changed").write_bytes(signed["plain"].replace(b"\n", b"\r\n"))
        done = self.run_cli(5, "document", "show", self.w.tmp / "changed")
        self.assertIn("changed after it was signed: it now has Windows line ends", done.err)

    def test_a_network_that_failed_leaves_nothing_behind(self):
        """The same again, with its mistake corrected, succeeds."""
        folder, spec, policy = self.w.tmp / "again", self.w.tmp / "again.yaml", self.w.tmp / "again.policy"
        spec.write_text(re.sub("(?m)^devices: .*", "policy: again.policy", self.w.spec_text()))
        text = note.parse((self.w.net / "config/policy-default.note").read_bytes())[0].decode()
        policy.write_text(re.sub("(?m)^owners: .*", 'owners: ["@owner:own@"]', text))
        folder.mkdir()
        self.assertIn("@owner:own@", self.run_cli(2, "network", "init", folder, "--from", spec).err)
        self.assertEqual(list(folder.iterdir()), [])
        policy.write_text(policy.read_text().replace(":own@", ":owner@"))
        self.run_cli(0, "network", "init", folder, "--from", spec)

    # ---- outputs

    def test_output_that_cannot_be_written(self):
        status, config = self.w.net / "config/status.note", ("--config", self.w.config())
        for words in (("--version",), ("--help",), ("document", "show", status), ("document", "show", "--json", status),
                      ("document", "vkey", "--key", self.w.net / "keys/status.pem", "--name", "x"), ("document", "verify", status, *config),
                      ("audit", "policy", "n1", *config)):
            with self.subTest(words), open("/dev/full", "wb") as full:
                done = subprocess.run([world.BIN / "enfilade", *words], env=self.w.env, stdout=full, stderr=subprocess.PIPE, check=False)
                self.assertEqual((done.returncode, done.stderr), (1, f"enfilade: {wording.OUTPUT_NOT_WRITTEN}\n".encode()))

    def test_errors_about_bytes_that_are_no_text(self):
        for words in (("audit", "show", os.fsdecode(b"\xff\x1b")), ("open", os.fsdecode(b"\xff\x1b"))):
            error = json.loads(self.run_cli(2, *words, "--json", config="client").err)
            self.assertIn(r"'\xff\x1b'", error["text"])

    def test_signers_names_cannot_steer_a_terminal(self):
        path = self.w.tmp / "steering.note"
        path.write_bytes((self.w.net / "config/status.note").read_bytes() + "— \u009b2Jroot/ä AAAAAAAA\n".encode())
        self.assertIn(r"# signed by \xc2\x9b2Jroot/\xc3\xa4 (not verified)", self.run_cli(0, "document", "show", path).out)

    # ---- publishing

    def copy(self, name):
        """A network of its own, for what would be in the way of other tests."""
        return shutil.copytree(self.w.net, self.w.tmp / name)

    def signer(self, role):
        return "--key", self.w.net / f"keys/{role}.pem", "--name", f"cli.example/{role.replace('-', '/')}"

    def vkey(self, role):
        return self.run_cli(0, "document", "vkey", *self.signer(role)).out.strip().encode()

    def next(self, net, name, old, new):
        """The text of the next version, with one role's key in another's place."""
        text = note.parse((net / f"config/{name}.note").read_bytes())[0]
        return text.replace(b"\nversion: 1\n", b"\nversion: 2\n").replace(self.vkey(old), self.vkey(new))

    def write(self, name, text, *roles):
        """A note in a file, signed with these keys of the network."""
        path = self.w.tmp / name
        path.write_bytes(text)
        for role in roles:
            self.run_cli(0, "document", "sign", *self.signer(role), path, path)
        return path

    def seal(self, name, *options):
        secret, out = self.w.tmp / "secret", self.w.tmp / name
        secret.write_text("a password")
        self.run_cli(0, "seal", "--operation", "unlock", "--policy", self.w.net / "config/policy-default.note", "--stage", "gate:1:n1",
                     "--stage", "vault:1:n2", "--owner-key", self.w.net / "keys/owner-owner.pem", "--in", secret, "--out", out, *options,
                     config="client")
        return out

    def test_an_older_envelope_takes_no_newer_ones_place(self):
        net, id_, sealed = self.copy("generations"), "ab" * 16, {}
        for name, generation in (("first", 1), ("third", 3), ("another", 3), ("fourth", 4)):
            sealed[name] = self.seal(f"{name}.note", "--id", id_, "--generation", str(generation))
        places = [net / folder / f"envelope-{id_}.note" for folder in ("config", "client/documents", "nodes/n1/documents")]
        for name, code, there in (("third", 0, "third"), ("third", 0, "third"), ("another", 3, "third"), ("first", 3, "third"),
                                  ("fourth", 0, "fourth"), ("third", 3, "fourth")):
            with self.subTest(name, there=there):
                done = self.run_cli(code, "network", "publish", net, sealed[name])
                self.assertEqual([place.read_bytes() for place in places], [sealed[there].read_bytes()] * len(places))
        self.assertIn("generation 3 cannot replace the published generation 4; seal it with --generation 5 or higher", done.err)

    def test_a_root_comes_with_what_it_ends(self):
        net = self.copy("roots")
        root = self.write("root-2.note", self.next(net, "root", "policy", "inventory"), "root-a", "root-b")
        policy = self.write("policy-2.note", self.next(net, "policy-default", "policy", "policy"), "inventory", "owner-owner")
        done = self.run_cli(3, "network", "publish", net, root)
        self.assertIn(f"config/policy-default.note {wording.BECOMES_INVALID}", done.err)
        other = self.write("other.note", self.next(net, "policy-default", "policy", "policy").replace(b"name: default", b"name: other"),
                           "policy", "owner-owner")
        self.assertIn(f"other.note {wording.BECOMES_INVALID}", self.run_cli(3, "network", "publish", net, other, root, policy).err)
        self.assertFalse((net / "config/root-2.note").exists())
        self.run_cli(0, "document", "status", "--network", net)
        self.run_cli(0, "network", "publish", net, root, policy)
        self.run_cli(0, "document", "status", "--network", net)

    def test_an_owner_that_left(self):
        """What it sealed is in nobody's way."""
        net = self.copy("owners")
        policy = self.write("policy-owners.note", self.next(net, "policy-default", "owner-owner", "status"), "policy", "status")
        self.run_cli(0, "network", "publish", net, self.seal("left.note"))
        self.run_cli(0, "network", "publish", net, policy)
        self.run_cli(0, "document", "status", "--network", net)

    def test_a_chain_in_a_file_whose_policy_was_replaced(self):
        """enf_unseal's answer to it, which embedding programs know; trying again would not help."""
        net, chain = self.copy("replaced"), self.w.tmp / "old.chain"
        config = ("--config", net / "client/client.yaml")
        id_ = re.search("envelope: (\\w+)", config[1].read_text())[1]
        self.run_cli(0, "network", "publish", net, self.seal("replaced.note", "--id", id_))
        self.run_cli(0, "chain", "generate", "--offline", "--operation", "unlock", "--out", chain, *config)
        text = self.next(net, "policy-default", "policy", "policy")
        self.run_cli(0, "network", "publish", net, self.write("replacing.note", text, "policy", "owner-owner"))
        self.run_cli(0, "document", "status", "--network", net)
        error = json.loads(self.run_cli(3, "open", "unlock", "--chain", chain, "--json", *config).err)
        self.assertEqual(error["error"], "policy")
        self.assertIn("names version 2, not this one of version 1", error["text"])

    def test_a_folder_whose_documents_do_not_fit(self):
        net = self.copy("misfits")
        roster = net / "config/roster.note"
        roster.write_bytes(roster.read_bytes().replace(b"region: west", b"region: east"))
        done = self.run_cli(5, "document", "status", "--network", net)
        self.assertIn("config/roster.note", done.err)
        self.assertNotIn("is not a network", done.err)
        self.assertIn("is not a network made by", self.run_cli(2, "document", "status", "--network", self.w.tmp).err)

    # ---- what a node says

    def test_who_left_the_roster_is_not_missed(self):
        path, text = self.w.tmp / "control", self.w.config().read_text()
        self.w.config("one").write_text(re.sub(r"(?m)(control: )[^,]*n1[^,]*(.*)\n.*n2.*$", rf"\1{path}\2", text))
        with socket.socket(socket.AF_UNIX) as server:
            server.settimeout(world.LONG_S)
            server.bind(str(path))
            server.listen()

            def answer(state):
                with server.accept()[0] as line:
                    liar.read_frame(line)
                    peers = [{"node": "n2", "state": "connected"}, {"node": "n3", "state": state}]
                    liar.send_frame(line, bytes([liar.AUDIT]) + proto.pack("Audit", {"state": "ready", "peers": peers}))
                server.accept()[0].close()  # the question for removed nodes' logs

            for state, code in (("gone", 0), ("lost", 4), ("frozen", 5)):
                with self.subTest(state):
                    node = threading.Thread(target=answer, args=(state,))
                    node.start()
                    self.assertIn(state, self.run_cli(code, "audit", "status", config="one").out)
                    node.join()

    # ---- two hands at once

    def test_revocations_at_the_same_time(self):
        words = [world.BIN / "enfilade", "document", "status", "--network", self.w.net, "--revoke-device"]
        running = [subprocess.Popen([*words, device], env=self.w.env) for device in DEVICES]
        self.assertEqual([process.wait(world.LONG_S) for process in running], [0] * len(DEVICES))
        self.assertEqual(set(re.findall(r"\bd\d+\b", self.status())), set(DEVICES))

    # ---- enrolment

    def test_enrolment_on_one_machine(self):
        folder = self.w.tmp / "web-1"
        words = ("device", "enroll", "local", "--id", "web-1", "--out", folder, *self.ca)
        self.run_cli(2, *words)
        self.run_cli(2, *words, *self.inventory, "--network", self.w.net)
        self.run_cli(2, *words, "--inventory", self.w.net / "config/roster.note")
        self.run_cli(2, *words, *self.inventory, "--ca-key", folder)
        self.assertEqual(list(folder.glob("*")), [])
        self.run_cli(0, *words, *self.inventory)
        self.assertIn("web-1", (folder / "inventory.yaml").read_text())

    def test_an_id_that_is_enrolled_gets_no_second_key(self):
        folder = self.w.tmp / "second"
        done = self.run_cli(3, "device", "enroll", "local", "--id", "d1", "--out", folder, *self.ca, *self.inventory)
        self.assertIn("workload d1 is already enrolled", done.err)
        self.assertEqual(list(folder.glob("*")), [])

    def test_no_new_id_is_like_the_name_of_a_fleets_machine(self):
        folder, table, name = self.w.tmp / "fleet", self.w.tmp / "table", "web.0123456789ab"
        table.write_text(f"{name} {'ab' * 32}\n")
        for words in (("local", "--id", name, "--out", folder, *self.ca), ("many", table, "--out", folder / "inventory.yaml")):
            self.assertIn(wording.FLEET_NAME, self.run_cli(3, "device", "enroll", *words, *self.inventory).err)
            self.assertEqual(list(folder.glob("*")), [])


if __name__ == "__main__":
    unittest.main(verbosity=2)
