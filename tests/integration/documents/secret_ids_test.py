#!/usr/bin/python3
# secret_ids_test: people who share no directory add, replace and withdraw secrets with the manual's commands.
import re
import shlex
import shutil
import unittest

import testnet
from story import story
from world import BIN, TOP, execute, until


def manual_seal(heading):
    """The words of the first `enfilade seal` below a heading."""
    text = (TOP / "deploy/manual/guides/air-gapped.md").read_text().split(f"## {heading}\n")[1].replace("\\\n", " ")
    return shlex.split(re.search(r"^enfilade (seal .*)$", text, re.M)[1])


FIRST, REPLACE = manual_seal("Seal a secret"), manual_seal("Replace a secret")


@story
class SecretIds(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = testnet.Network("ids", 4, domain="ids.example", policy=None, owners=["owner"], sealed_to=())
        cls.addClassCleanup(cls.w.close)
        cls.id = re.search(r"envelope: (\w+)", cls.w.config().read_text())[1]
        (cls.w.dir / "secret").write_text("first")
        for words in ((*FIRST, "--config", cls.w.config()), ("network", "publish", "net", "envelope.note")):
            done = execute([BIN / "enfilade", *words], cls.w.env, cwd=cls.w.dir)
            assert done.code == 0, done.err
        cls.w.localnet("start")

    def setUp(self):
        """A directory with public documents, one key, and a configuration without any workload's entries."""
        self.desk = self.w.dir / self._testMethodName
        for name in ("config/policy-default.note", "keys/owner-owner.pem"):
            (self.desk / "net" / name).parent.mkdir(parents=True)
            shutil.copy(self.w.net / name, self.desk / "net" / name)
        shutil.copytree(self.w.net / "config", self.desk / "documents", ignore=shutil.ignore_patterns("envelope-*"))
        self.head = "".join(re.findall(r"^(?:enfilade|network|root|root_hash|documents):.*\n", self.w.config().read_text(), re.M))
        (self.desk / "own.yaml").write_text(self.head)
        (self.desk / "secret").write_text(self._testMethodName)
        self.published = self.w.net / f"config/envelope-{self.id}.note"

    def at_desk(self, code, *words, config="own.yaml"):
        done = execute([BIN / "enfilade", *words], self.w.env | {"ENFILADE_CONFIG": str(config)}, cwd=self.desk)
        self.assertEqual(done.code, code, done.err)
        return done

    def publish(self, code=0):
        return self.at_desk(code, "network", "publish", self.w.net, "envelope.note")

    def step_1_a_replacement_that_names_no_secret_is_refused(self):
        self.assertIn("give --replaces", self.at_desk(2, *REPLACE).err)
        shutil.copy(self.published, self.desk / "documents")
        (self.desk / "documents/policy-default.note").unlink()
        self.assertIn(self.id, self.at_desk(2, *REPLACE).err)  # the only one here, but others may exist
        aliased = self.w.config().with_name("aliased.yaml")
        aliased.write_text(self.w.config().read_text().replace("- name: unlock", "- name: db\n    operation: unlock"))
        self.assertIn(f"{self.id} (db)", self.at_desk(2, *REPLACE, config=aliased).err)
        self.assertFalse((self.desk / "envelope.note").exists())
        self.assertIn("warning: no earlier generation", self.at_desk(0, *REPLACE, "--id", "ab" * 16).err)

    def step_2_a_second_secret_does_not_take_the_id_of_the_first(self):
        self.assertRegex(self.at_desk(2, *FIRST, config=self.w.config()).err, "'unlock' .* exists already.* --new")
        said = self.at_desk(0, *FIRST, "--new", config=self.w.config()).err
        self.assertRegex(said, r"^enfilade: sealed envelope [0-9a-f]{32}, generation 1 \(it is a new secret")
        self.assertNotIn(self.id, said)
        self.assertIn("holds another secret", self.at_desk(2, *FIRST, "--new", config=self.w.config()).err)
        self.publish()
        self.assertEqual(self.w.enfilade("open", "unlock").out, "first")

    def step_3_publish_does_not_advise_overwriting(self):
        shutil.copy(self.w.config(), self.desk / "own.yaml")  # the workload's entries, but not its envelope
        self.at_desk(0, *FIRST)
        self.assertIn("To keep both, seal it again with --new", self.publish(3).err)

    def withdraw(self, code):
        return self.at_desk(code, "document", "status", "--key", self.w.net / "keys/status.pem", "--name", "ids.example/status",
                            "--out", "status.note", "--withdraw-older", "--halt-node", "n4").err

    def step_4_withdrawing_nothing_fails_and_holds_nothing_back(self):
        shutil.copy(self.published, self.desk / "documents")
        self.assertIn("--withdraw-older withdraws nothing: no envelope", self.withdraw(2))
        self.assertIn("node: n4", (self.desk / "status.note").read_text())

    def step_5_replacing_reaches_the_workload(self):
        shutil.copy(self.published, self.desk / "old.note")
        said = self.at_desk(0, *FIRST, "--replaces", "old.note").err
        self.assertIn(f"sealed envelope {self.id}, generation 2 (it replaces", said)
        self.publish()
        until(lambda: self.w.enfilade("open", "unlock").out == self._testMethodName, 10, "the workload gets the new value")
        shutil.copy(self.published, self.desk / "documents")
        self.assertIn("add --generation 3", self.at_desk(2, *FIRST, "--replaces", "old.note").err)
        self.assertIn("--generation 3", self.at_desk(2, *REPLACE, config=self.w.config()).err)
        self.assertIn(f"withdrawing envelope {self.id} (operation unlock) before version 2", self.withdraw(0))
        self.assertIn("withdrawn already", self.withdraw(2))
        self.at_desk(0, "document", "key", "--name", "other", "other.pem")
        other = ["other.pem" if word.endswith(".pem") else word for word in FIRST]
        self.assertIn("another owner", self.at_desk(2, *other, "--replaces", "old.note").err)

    def step_6_list_checks_a_detached_payload(self):
        self.at_desk(0, *FIRST, "--id", self.id, "--generation", "9", "--payload", self.desk)
        self.publish()
        sealed = (self.desk / f"{self.id}-9.payload").read_bytes()
        place = self.w.net / f"client/payload/{self.id}-9.payload"

        def is_missing(words):
            done = self.w.enfilade("list", "unlock")
            self.assertEqual((done.code, done.out.split()[0]), (3, "missing"), done.out)
            self.assertIn(words, " ".join(done.out.split()))
        is_missing("No such file")
        place.mkdir()
        is_missing("cannot be read")
        place.rmdir()
        for content, words in ((sealed[:-1], "not as long as"), (bytes(len(sealed)), "not the one that the envelope names")):
            place.write_bytes(content)
            is_missing(words)
        place.write_bytes(sealed)
        self.assertRegex(self.w.enfilade("list", "unlock").out, "^ready")


if __name__ == "__main__":
    unittest.main(verbosity=2)
