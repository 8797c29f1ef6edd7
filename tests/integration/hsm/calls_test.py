#!/usr/bin/python3
# calls_test: tests which PKCS#11 calls a running node makes, and what it does when a module gives its handles to other objects.
"""The walk visits n1, whose module can swap handles, and then n2 (profile 1) and n3 (profile 4), whose calls are recorded. Each has one worker."""
import collections
import os
import re
import signal
import subprocess
import unittest

import metered_token
import testnet
from pkcs11_tokens import Token
from world import BIN, execute, read_line, until

w = testnet.Network("calls", mirrors=False, rules=testnet.stages(testnet.stage("gate"), testnet.stage("final", need=2)),
                    sealed_to=("gate:1:n1", "final:2:n2,n3"), init=False)
swapping = Token("like-nshield", w.dir / "n1")
metered = {"n2": metered_token.MeteredToken(1, w.dir / "n2"), "n3": metered_token.MeteredToken(4, w.dir / "n3")}


def setUpModule():
    unittest.addModuleCleanup(w.close)
    for node, lines in {"n1": swapping.configuration(), **{node: token.configuration for node, token in metered.items()}}.items():
        (w.dir / f"{node}.yaml").write_text(lines)
        w.entries[node] |= {"token": f"{node}.yaml", "vendor": "model"}
    w.init()
    for config in w.net.glob("nodes/*/tokend.yaml"):
        config.write_text(re.sub(r"(?m)^workers: .*", "workers: 1\nspare_workers: 0", config.read_text()))
    w.make_patient()
    w.localnet("start")


def opens():
    assert w.run("open", "unlock", config="client").out == testnet.SECRET


def calls_by_process(node):
    found = collections.defaultdict(list)
    for line in (metered[node].dir / "calls").read_text().splitlines():
        pid, name = line.split()
        found[int(pid)].append(name)
    return found


def count_objects(node):
    calls = calls_by_process(node)[w.token_pids(node)[-1]]
    return sum(name.startswith(("DeriveKey", "UnwrapKey")) for name in calls) - calls.count("DestroyObject")


def open_sessions(node):
    """{pid: how many sessions or logins it has not ended}"""
    left = {pid: max(calls.count("OpenSession") - calls.count("CloseSession"), calls.count("Login") - calls.count("Logout"))
            for pid, calls in calls_by_process(node).items()}
    return {pid: count for pid, count in left.items() if count}


class Calls(unittest.TestCase):
    def release(self, node, objects):
        """The calls of a release whose neighbour is known already, up to its last one before the answer."""
        def settled():
            return count_objects(node) == objects
        opens()
        until(settled, 20, "all objects but the cached ones are destroyed")
        before = len(metered[node].calls())
        opens()
        until(settled, 20, "all objects but the cached ones are destroyed")
        calls = [name for name in metered[node].calls()[before:] if not name.startswith("Sign")]
        return calls[:calls.index("DestroyObject")]

    def test_a_release_in_the_token(self):
        self.assertEqual(self.release("n2", objects=1),
                         ["DeriveKey.other", "EncryptInit", "Encrypt", *["DeriveKey.ecdh", "DeriveKey.other"] * 2, "UnwrapKey", "WrapKey",
                          "GetAttributeValue", "GetAttributeValue"])

    def test_a_release_in_host_memory(self):
        self.assertEqual(self.release("n3", objects=0), [*["DeriveKey.ecdh", "GetAttributeValue"] * 2, "GetAttributeValue"])

    def test_the_objects_of_many_shares_are_destroyed_after_the_answer_if_there_is_room(self):
        def open_all():
            """Returns how many shares n2 has wrapped between one DestroyObject and the next. A periodic self-test may add some."""
            before = len(metered["n2"].calls())
            w.run("run", "--config", w.config(), *(f"--env=V{i}=many-{i}" for i in range(30)), "--", "true")
            until(lambda: count_objects("n2") == 1, 20, "all objects but the cached one are destroyed")
            return [part.count("WrapKey") for part in " ".join(metered["n2"].calls()[before:]).split("DestroyObject")]
        for i in range(30):
            w.add_secret(f"many-{i}", "unlock")
            w.seal(name=f"many-{i}", out=w.client_envelope(f"many-{i}"))
        self.assertGreaterEqual(max(open_all()), 30)

        worker, room = w.token_pids("n2")[-1], metered["n2"].dir / "room"
        self.addCleanup(os.kill, worker, signal.SIGTERM)  # its successor defers again
        self.addCleanup(room.unlink)
        room.write_bytes(bytes(40))
        self.assertTrue(any(sum(open_all()) == 30 for _ in range(6)), "the worker never learns how much room there is")
        self.assertEqual(w.token_pids("n2")[-1], worker)

    def test_a_certificate_reads_no_attribute(self):
        calls = [calls for calls in calls_by_process("n2").values() if "Sign.ecdsa" in calls and "GenerateKeyPair" not in calls][-1]
        after_login = calls[calls.index("Login") + 1:calls.index("Sign.ecdsa") + 1]
        self.assertEqual(after_login, ["FindObjectsInit", "FindObjects", "FindObjects", "FindObjectsFinal", "SignInit", "Sign.ecdsa"])

    def test_no_result_of_a_stale_handle_leaves(self):
        for quirk, words in (("reconnected", "refers to another object"), ("reconnected-cache", "refers to another object"),
                             ("reconnected-logs", "key log: the private key does not match")):
            with self.subTest(quirk):
                opens()
                before = len(w.log("n1", "tokend"))
                swapping.begin(quirk)
                opens()
                self.assertIn(words, w.log("n1", "tokend")[before:])

    def test_an_unknown_key_causes_no_login(self):
        id_, public = w.add_secret("tls", "unlock"), w.dir / "tls.pem"
        public.write_text(w.token_key("n1", id_, "sign").out)
        w.publish(policy := w.sign_policy(testnet.gate_and_final(), "keys"))
        w.new_status()
        w.seal("--use", "sign", "--public-key", public, name="tls", policy=policy, to=("gate:1:n1", "final:1:n2"), out=w.client_envelope("tls"))
        opens()
        logins = metered["n2"].calls().count("Login")
        for _ in range(2):
            self.assertRegex(w.run("sign", "tls", "--digest", "00" * 32, config="client", code=2).err, "n2")
        self.assertEqual(metered["n2"].calls().count("Login"), logins)


class Sessions(unittest.TestCase):
    def test_a_worker_that_is_terminated_closes_its_session_and_is_replaced(self):
        opens()
        worker = w.token_pids("n2")[-1]
        until(lambda: open_sessions("n2") == {worker: 1}, 20, "only the worker has a session")
        os.kill(worker, signal.SIGTERM)
        opens()
        self.assertNotIn(worker, open_sessions("n2"))

    def test_commands_that_are_interrupted_close_their_sessions(self):
        token, config = metered["n3"], w.net / "nodes/n3/tokend.yaml"
        w.localnet("stop", "n3")
        self.addCleanup(w.localnet, "start", "n3")
        self.assertEqual(open_sessions("n3"), {})
        self.addCleanup(token.slow_down, metered_token.INSTANT)
        token.slow_down(metered_token.Model({"FindObjectsInit": 200}, False))
        for words, number in ((["run", "--config", config], signal.SIGTERM), (["probe", token.token.module, *token.token.options], signal.SIGINT)):
            with self.subTest(words[0]):
                before = len(token.calls())
                with subprocess.Popen([BIN / "enfilade-tokend", *words], env=token.token.env,
                                      preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL)) as process:
                    until(lambda: "FindObjectsInit" in token.calls()[before:], 20, "it has logged in")
                    process.send_signal(number)
                self.assertEqual((process.returncode, open_sessions("n3")), (-number, {}))

    def test_the_timeout_limits_one_call_and_not_the_start(self):
        token, config = metered["n3"], w.net / "nodes/n3/hasty.yaml"
        config.write_text(config.with_name("tokend.yaml").read_text().replace("wait_s: 300", "timeout_s: 2"))
        w.localnet("stop", "n3")
        self.addCleanup(w.localnet, "start", "n3")
        self.addCleanup(token.slow_down, metered_token.INSTANT)
        token.slow_down(metered_token.networked(45))  # the self-test makes more than 100 calls
        with subprocess.Popen([BIN / "enfilade-tokend", "run", "--config", config], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as process:
            try:
                self.assertIn("ready", read_line(process, 60))
            finally:
                process.terminate()
        token.slow_down(metered_token.Model({"Initialize": 60000}, False))
        self.assertIn("hung", execute([BIN / "enfilade-tokend", "run", "--config", config]).err)


if __name__ == "__main__":
    unittest.main()
