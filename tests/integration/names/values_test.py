#!/usr/bin/python3
# values_test: no command silently stores, hands over or signs something other than what its user meant.
import hashlib
import json
import subprocess
import time
import unittest

import bridges
import founded
import world
from terminal import Terminal
from world import BIN

PEM = ("-----BEGIN PRIVATE KEY-----\n", "MC4CAQAwBQYDK2VwBCIEI\n", "-----END PRIVATE KEY-----\n")
KEYS = {"sign": "shop/release", "decrypt": "shop/inbox"}
IS_A_KEY = "is a key that stays in an HSM"


def put(name, *options, value=b""):
    return w.on("frank", "secret", "put", name, *options, stdin=value)


def wait_for(name):
    world.until(lambda: w.on("web-1", "list", name, code=None).code == 0, 20, f"the workload finds {name}")


def shell(script):
    return world.execute(["bash", "-c", script], w.env_of("web-1") | {"PATH": f"{BIN}:/usr/bin:/bin"}, stdin=b"", cwd=w.tmp)


def setUpModule():
    global w
    w = unittest.enterModuleContext(founded.Administered("values"))
    policy = json.loads(put("shop/db", "--json", value=b"open sesame").out)["policy"]
    for use, name in KEYS.items():
        put(name, "--token-key", w.node("n3", "key", name, "--use", use, "--policy", policy).out.strip())
    for name in ("shop/db", *KEYS.values()):
        wait_for(name)


class Prompts(unittest.TestCase):
    def paste(self, command, prompt, pieces, pause_s=0.0, env=None):
        """Returns the command's exit code, all that the terminal has shown, and the input that was left for the shell."""
        script = f'{BIN}/enfilade {command}; code=$?; stty -icanon min 0 time 10; echo "exit $code, left <$(cat)>"'
        terminal = Terminal(["/bin/sh", "-c", script], env or w.env_of("frank"))
        self.addCleanup(terminal.close)
        terminal.shows(prompt)
        for piece in pieces:
            terminal.types(piece)
            time.sleep(pause_s)  # a slow connection
        code, left = terminal.shows(r"(?s)exit (\d+), left <(.*)>").groups()
        return int(code), terminal.seen, left

    def test_put_refuses_several_lines_and_leaves_none_to_the_shell(self):
        for number, (pieces, pause_s) in enumerate(((["".join(PEM)], 0), (PEM, 1), (["first\n", "MC4C\n", "last"], 0.1), (["first\nMC4C"], 0),
                                                    (["first\r\n\r\nMC4C\r\n"], 0), (["\n", "MC4C\n"], 0.1), (["first\n" + "MC4C\n" * 4000], 0))):
            with self.subTest(number):
                code, seen, left = self.paste(f"secret put shop/pasted-{number}", "Value for .*: ", pieces, pause_s)
                self.assertEqual((code, left), (2, ""), seen)
                self.assertRegex(seen, "(?s)got several.*--from FILE")
                self.assertNotIn("MC4C", seen)
        self.assertNotIn("pasted", w.on("frank", "secret", "list").out)

    def test_put_takes_one_line_with_any_line_ends(self):
        line = "".join(PEM).replace("\n", r"\n")
        code, seen, left = self.paste("secret put shop/line", "Value for .*: ", [line + "\r\n\r\n"])
        self.assertEqual((code, left), (0, ""), seen)
        wait_for("shop/line")
        self.assertEqual(w.on("web-1", "secret", "get", "shop/line").out, line)

    def test_a_passphrase_of_several_lines_makes_no_key(self):
        home = w.tmp / "newcomer"
        home.mkdir()
        code, seen, left = self.paste(f"connect {w.invitation} --name newcomer", "New passphrase .*: ", ["same\n", "same\n"], 0.1,
                                      w.env | {"HOME": str(home)})
        self.assertEqual((code, left, list(home.rglob("key.pem"))), (2, "", []), seen)

    def test_a_question_leaves_no_line_to_the_shell(self):
        code, seen, left = self.paste("secret rm shop/db", r"\[y/N\]", ["first\nsecond\n", "third\n"], 0.1)
        self.assertEqual((code, left), (2, ""), seen)


class PublicKeys(unittest.TestCase):
    def refused(self, script):
        done = shell(script)
        self.assertEqual((done.code, done.out), (2, ""), done.err)
        self.assertIn(IS_A_KEY, done.err)

    def test_run_starts_no_program_with_one(self):
        for name in KEYS.values():
            for form in (f"{name} -- echo started", f"--file A={name} -- echo started", f"--env A=shop/db --file B={name} -- echo started"):
                with self.subTest(form):
                    self.refused(f"enfilade run {form}")

    def test_the_agent_serves_none(self):
        config, sockets = w.tmp / "agent.yaml", w.tmp / "sockets"
        config.write_text(json.dumps({"enfilade": "agent/v1", "client": w.env_of("web-1")["ENFILADE_CONFIG"], "sockets": str(sockets),
                                      "secrets": [{"name": name, "users": [w.tmp.stat().st_uid]} for name in ("shop/db", "shop/release")]}))
        agent = self.enterContext(subprocess.Popen([BIN / "enfilade", "agent", "--config", config], env=w.env_of("web-1")))
        self.addCleanup(agent.terminate)
        world.until((sockets / "socket").exists, 15, "the agent listens")
        self.assertEqual(shell(f"enfilade agent get shop/db --sockets {sockets}").out, "open sesame")
        self.refused(f"enfilade agent get shop/release --sockets {sockets} >served && echo served")

    def test_the_bridge_serves_none(self):
        bridge = bridges.Bridge([BIN / "enfilade-bridge", "vault", "--socket", w.tmp / "bridge", "--secret", "shop/release"],
                                w.env_of("web-1"), w.tmp / "bridge.log")
        self.addCleanup(bridge.stop)
        self.assertIn(IS_A_KEY, str(bridge.ask("GET", "/v1/secret/data/shop/release")))

    def test_the_commands_still_print_them(self):
        for use, name in KEYS.items():
            printed = shell(f"enfilade {use} {name} --public").out
            self.assertIn("BEGIN PUBLIC KEY", printed)
            self.assertEqual(shell(f"enfilade secret get {name} | openssl pkey -pubin -inform DER").out, printed)


class Signing(unittest.TestCase):
    def test_empty_input_is_refused(self):
        for script in ("cat missing | SIGN", "cat missing | SIGN --in -", "SIGN --in <(cat missing)", "SIGN </dev/null"):
            with self.subTest(script):
                done = shell(script.replace("SIGN", "enfilade sign shop/release") + " >signature")
                self.assertEqual((done.code, (w.tmp / "signature").read_bytes()), (2, b""), done.err)
                self.assertIn("the input is empty", done.err)

    def test_an_empty_file_and_a_long_pipe_are_signed(self):
        (w.tmp / "empty").write_bytes(b"")
        (w.tmp / "long").write_bytes(bytes(70000))
        for file, script in (("empty", "SIGN --in empty"), ("empty", "SIGN <empty"), ("empty", "SIGN --in /dev/null"), ("long", "cat long | SIGN"),
                             ("empty", f"SIGN --digest {hashlib.sha256().hexdigest()}")):
            done = shell(script.replace("SIGN", "enfilade sign shop/release") + " >signature && "
                         f"openssl dgst -sha256 -verify <(enfilade sign shop/release --public) -signature signature {file}")
            self.assertEqual(done.code, 0, (script, done))


class Dotenv(unittest.TestCase):
    def test_put_names_each_line_with_a_reference(self):
        text = b"DB_USER=shop\nURL=postgres://${DB_USER}@db\n" + b"# a comment\n" * 500 + b"CACHE=$HOME/cache\n"
        (w.home("frank") / "settings.env").write_bytes(text)
        done = put("shop/settings", "--from", "settings.env")
        self.assertRegex(done.err, r"(?s)line 2 has \$\{\.\.\.\}.*need a change: 503")
        self.assertNotIn("DB_USER", done.err)
        wait_for("shop/settings")
        self.assertEqual(w.on("web-1", "secret", "get", "shop/settings#URL").out, "postgres://${DB_USER}@db")

    def test_other_values_get_no_warning(self):
        for value in (b"A=1\nB='pa$word'\n", b'{"a": "${B}"}', b"pa${ss}word", b"#\xff", b"#!/bin/sh\necho ${HOME}\n"):
            self.assertNotIn("dotenv", put("shop/other", value=value).err, value)


if __name__ == "__main__":
    unittest.main()
