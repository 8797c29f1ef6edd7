# command_test: the external attester, lists of attesters, and `enfilade device evidence`.
import json
import os
import select
import signal
import unittest

import wording
from case import BIND, CLIENT, Case, files


def shell(script, **more):
    return {"kind": "command", "command": ["sh", "-c", f'cd "$2"; {script}', "sh"],
            "formats": ["tpm2"]} | more


class Command(Case):
    def setUp(self):
        super().setUp()
        (self.dir / "tmp").mkdir()
        self.env["TMPDIR"] = str(self.dir / "tmp")

    def tearDown(self):
        self.assertEqual(os.listdir(self.dir / "tmp"), [])

    def test_pieces_of_several_attesters(self):
        made = self.evidence([shell("cat >bind; echo $1 >format; echo noise | tee .hidden"),
                              shell("true"),
                              shell("for n in 10 9; do mkdir gpu$n; echo $n >gpu$n/n; done")])
        self.assertEqual({folder.name: files(folder) for folder in made},
                         {"tpm2": {"bind": BIND, "format": b"tpm2\n"}, "tpm2-2": {"n": b"9\n"},
                          "tpm2-3": {"n": b"10\n"}})

    def test_it_is_asked_once_for_each_format(self):
        attester = shell("echo $1 >>../../asked; echo >a", formats=["snp", "nvidia"])
        self.assertEqual({folder.name for folder in self.evidence(attester)}, {"snp", "nvidia"})
        self.assertCountEqual((self.dir / "asked").read_text().split(), ["snp", "nvidia"])
        self.evidence(attester, "--format", "tdx", code=4, says="no evidence of format tdx")

    def test_it_gets_none_of_our_descriptors(self):
        with open(self.file(""), "rb") as held:
            self.evidence(shell(f"test ! -e /proc/$$/fd/{held.fileno()} && echo >a"),
                          pass_fds=[held.fileno()])

    def test_a_host_that_ignores_its_children(self):
        self.evidence(shell("echo >a"),
                      preexec_fn=lambda: signal.signal(signal.SIGCHLD, signal.SIG_IGN))

    def test_what_it_started_ends_with_it(self):
        os.mkfifo(self.dir / "held")
        held = os.open(self.dir / "held", os.O_RDONLY | os.O_NONBLOCK)
        self.addCleanup(os.close, held)
        self.evidence(shell("exec 5>../../held; sleep 40 & echo >a"))
        self.assertTrue(select.select([held], [], [], 20)[0])

    def test_bounds_and_failures(self):
        self.evidence(shell("sleep 60", timeout_ms=50), code=4, says=f"{wording.ATTESTER_TIMED_OUT} 50 ms")
        self.evidence(shell("yes", timeout_ms=50), code=4, says=f"{wording.ATTESTER_TIMED_OUT} 50 ms")
        self.evidence([shell("head -c 60000 /dev/zero >a")] * 5, code=2, says="than one visit")
        for script, code, says in (
                ("seq 3000; echo >a; echo no GPU >&2; exit 7", 4, "3000 no GPU\n"),
                ("kill $$", 4, "signal 15"),
                ("true", 4, wording.NO_EVIDENCE),
                ("head -c 70000 /dev/zero >a; sleep 60", 2, "more than 64 KiB"),
                ("mkdir $(seq 5); for n in *; do head -c 60000 /dev/zero >$n/a; done", 2, "255 KiB"),
                ("head -c 40000 /dev/zero | tee a >b", 2, "its output"),
                ("echo | tee $(seq 17)", 2, "16 files"),
                ("mkdir $(seq 25); for n in *; do echo >$n/a; done", 2, "24 pieces"),
                ("touch $(seq 41)", 2, "16 files"),
                ("mkfifo a", 2, "a is not a regular file"),
                ("echo >a; ln -s a b", 2, "b is not a regular file"),
                ("mkdir -p a/b", 2, "b is not a regular file")):
            with self.subTest(script):
                self.evidence(shell(script), code=code, says=says)

    def test_wrong_settings(self):
        for attester, says in (({"kind": "magic"}, "which has auto, tsm"),
                               ({"kind": "command"}, "needs `command"),
                               (shell("", command=["./absent"]), f"{self.dir}/./absent"),
                               (shell("", device="x"), "device: not a key of kind command"),
                               (shell("", timeout_ms=60000), "timeout_ms"),
                               (shell("", formats=["sev"]), "no format 'sev'"),
                               (self.auto(formats=["nitrotpm"]), "kind auto cannot produce nitrotpm"),
                               ([self.auto()] * 4, "too many")):
            with self.subTest(says):
                self.evidence(attester, code=2, says=says)
        both = self.file(CLIENT + "attester: {kind: command}\nattesters: [{kind: command}]\n")
        self.enfilade("device", "evidence", "--config", both, "--out", "out", code=2, says="line 6")
        for pcrs in ("sha1:0", "sha256:24", "sha256:3-1", "sha256:1,", "sha256:"):
            self.evidence(shell(""), "--pcrs", pcrs, code=2, says="like sha256:0-7,14")

    def test_without_a_configuration(self):
        words = ["device", "evidence", "--attester=command", "--format=tpm2", "--out=out", "--json",
                 *(f"--set=command={word}" for word in shell("cat >a")["command"])]
        self.assertEqual(json.loads(self.enfilade(*words).stdout),
                         {"bind": (self.dir / "out/tpm2/a").read_bytes().hex(),
                          "pieces": [{"format": "tpm2", "folder": "out/tpm2"}]})
        self.enfilade(*words, code=2, says="already exists")


if __name__ == "__main__":
    unittest.main()
