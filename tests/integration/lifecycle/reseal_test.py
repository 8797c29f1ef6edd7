# reseal_test: when a node is lost permanently, `network status` lists the secrets that depend on it, and the owner reseals them.
import json
import os
import re
import shutil
import subprocess
import unittest

import resealing
import wording
import world
from story import story

SECRETS = {1: "the first secret", 2: "the second secret", 3: "".join(f"{i:07} " for i in range(5 * 8192)), 4: "not on n2"}


def contents(folder):
    return {path.name: path.read_bytes() for path in folder.iterdir()}


@story
class Reseal(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        w = cls.w = resealing.network("reseal")
        cls.addClassCleanup(w.close)
        cls.old, cls.new, cls.payloads = w.dir / "old", w.dir / "new", w.net / "client/payload"
        cls.old.mkdir()
        cls.payloads.mkdir(exist_ok=True)
        for number, secret in SECRETS.items():
            made = resealing.envelope(w, number, cls.old, secret, *["--payload", cls.payloads] * (number == 3),
                                      gate="n1,n4" if number == 4 else "n1,n2")
            shutil.copy(made, w.served)
        w.localnet("start")

    def margins(self, *words):
        rows = json.loads(self.w.enfilade("network", "status", "--envelopes", "--json", *words).out)
        return {int(row["id"], 16): (row["generation"], row["lacks"], row["lost"]) for row in rows}

    def outcomes(self, *words, code=0, key="outcome"):
        got, lines = resealing.reseal(self.w, self.new, self.old, *words)
        self.assertEqual(got, code, lines)
        return [lines[number].get(key) for number in SECRETS]

    def step_1_what_if(self):
        self.assertEqual(self.margins("--without", "n3")[1], (1, 1, ["n3"]))
        self.assertEqual(self.w.enfilade("network", "status", "--envelopes", "--without", "n3").code, 4)
        self.assertEqual(self.outcomes("--dry-run"), ["unchanged"] * 4)
        self.assertEqual(self.outcomes("--dry-run", "--all"), ["due"] * 4)
        for words, code, text in (("--replace n2", 0, "n2 by n4"), ("--drop n2", 0, "n2 dropped"), ("--drop n3", 3, "stage final needs 1"),
                                  ("--replace n2=n3", 3, "n3 holds a share of it already"), ("--replace n2=c1", 3, "no HSM node c1"),
                                  ("--replace n2 --replace n4", 3, "no node can replace n2")):
            self.assertIn(text, self.outcomes("--dry-run", *words.split(), code=code, key="text")[0])
        for words in (["--replace", "N 2"], ["--replace", "n2", "--drop", "n2"], ["--expires", "soon"]):
            self.assertEqual(resealing.reseal(self.w, self.new, self.old, *words), (2, {}))
        self.assertEqual(resealing.reseal(self.w, self.new, self.payloads), (2, {}))
        self.assertFalse(self.new.exists())

    def step_2_the_watcher_sees_a_node_go_and_the_status_what_leans_on_it(self):
        text = self.w.config().read_text()
        self.w.config("host").write_text(re.sub(r"(?m)^nodes:.*\n( .*\n)+", f"nodes: [{{node: n1, control: {self.w.state('n1')}/control}}]\n", text))
        shown = self.w.dir / "shown"
        with open(shown, "wb") as out, subprocess.Popen([world.BIN / "enfilade", "network", "status", "--watch", "--config", self.w.config("host")],
                                                        env=self.w.env, stdout=out) as watcher:
            try:
                world.until(lambda: re.search(r"(?m)^n1 .* 3/3 .* ok$", shown.read_text()), 20, "all are there")
                self.w.localnet("kill", "n2")
                world.until(lambda: re.search(r"(?m)^n2 .* lost, according to n1$", shown.read_text()), 20, "n2 is lost")
            finally:
                watcher.kill()
        said = self.w.enfilade("network", "status").out
        self.assertIn(f"envelope {1:032x} (unlock, version 1) tolerates 0 {wording.MORE_FAILURES}; it depends on n2\n", said)
        self.assertIn("3 of 4 envelopes lack a member", said)
        self.w.run("document", "status", "--network", self.w.net, "--revoke-node", "n2")

    def step_3_nothing_is_made_unless_a_server_confirms_the_generation(self):
        self.w.localnet("stop", "c1")
        self.assertIn("no server reported which version", self.outcomes(code=4, key="text")[0])
        self.w.localnet("start", "c1")
        self.assertEqual(contents(self.new), {})

    def step_4_a_batch_that_is_killed_goes_on(self):
        [payload] = self.payloads.iterdir()
        aside = payload.rename(self.w.dir / "aside")
        os.mkfifo(payload)  # where the batch stops
        with subprocess.Popen(resealing.command(self.w, self.new, self.old), env=self.w.env, stdout=subprocess.DEVNULL) as batch:
            try:
                world.until((self.new / f"envelope-{2:032x}.note").exists, 30, "two are done")
                self.assertEqual(resealing.reseal(self.w, self.new, self.old), (4, {}))
            finally:
                batch.kill()
        aside.rename(payload)
        before = contents(self.new)
        (self.new / f"{3:032x}-2.payload").write_text("half")
        self.assertEqual(self.outcomes(), ["done before", "done before", "resealed", "unchanged"])
        self.assertLessEqual(before.items(), contents(self.new).items())
        self.assertFalse(world.files_find(self.new, {number: secret[:32].encode() for number, secret in SECRETS.items()}))
        self.assertEqual(list((self.w.net / "client").rglob("envelope-*")), [])

    def step_5_a_secret_that_was_replaced_meanwhile_is_not_brought_back(self):
        self.assertEqual(self.outcomes("--drop", "n2", code=5, key="error")[0], "equivocation")
        resealing.envelope(self.w, 2, self.w.served, "newer", "--generation", 2)
        world.until(lambda: self.margins()[2][0] == 2, 20, "the server has generation 2")
        self.assertEqual(self.outcomes(code=5, key="error"), [None, "equivocation", None, None])
        (self.new / f"envelope-{2:032x}.note").unlink()
        self.assertEqual(self.outcomes(key="generation"), [2, 3, 2, 1])

    def step_6_all_open_after_a_second_loss(self):
        for path in self.new.iterdir():
            shutil.copy(path, self.payloads if path.suffix == ".payload" else self.w.served)
        world.until(lambda: not any(lost for *_, lost in self.margins().values()), 20, "nothing leans on n2")
        self.assertEqual(self.outcomes(), ["done before"] * 3 + ["unchanged"])
        for code in (0, 2):  # the second finds nothing to withdraw
            self.w.run("document", "status", "--network", self.w.net, "--withdraw-older", code=code)
        self.assertEqual(sorted(re.findall(r"least_generation: (\d)", (self.w.served / "status.note").read_text())), ["2", "2", "3"])
        self.w.localnet("kill", "n1")
        for number, secret in (SECRETS | {2: "newer"}).items():
            self.assertTrue(resealing.secret(self.w, number) == secret, number)
        self.assertEqual(*(re.search("expires: .*", (folder / f"envelope-{1:032x}.note").read_text())[0] for folder in (self.old, self.new)))


unittest.main(failfast=True)
