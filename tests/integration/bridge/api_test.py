#!/usr/bin/python3
# api_test: the bridge's two APIs, its checks of callers, and how long it keeps keys and denials.
import base64
import contextlib
import json
import os
import re
import resource
import tempfile
import time
import unittest

import bridges
import wording
import world
from cryptography.hazmat.primitives.ciphers.aead import AESGCM

KEY, OTHER = "shop/k", "shop/other"
ENCRYPT, DECRYPT = f"/v1/transit/encrypt/{KEY}", f"/v1/transit/decrypt/{KEY}"
DATA_KEY = "/v1/transit/datakey"
HELLO = {"plaintext": "aGVsbG8="}
TOKEN = "0123456789abcdef0123"
NOBODY = 65534
# A key and a ciphertext that the bridge of release 0.4 has made.
EARLIER, EARLIER_COPY = "shop/earlier", "shop/earlier/2026122925534266221"
EARLIER_KEY = f"enfilade-bridge-key/v1\n{EARLIER_COPY}\nf175578116ca7625aa3d48cef01a947bddbe78db57d00ad6d3babacd084b8657\n".encode()
EARLIER_CIPHERTEXT = "vault:v2026122925534266221:PDvcl4JrAXsY5yhHuw/xF3SySFJpU9KdDa+7ReN3H2cWjob+Rg1K34p0aB2X7ZVXHR0tTA=="
EARLIER_PLAINTEXT = b"encrypted by release 0.4"


class Api(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.site = site = bridges.Site("bridge-api")
        cls.addClassCleanup(site.close)
        cls.id, cls.other_id = site.new_key(KEY), site.new_key(OTHER)
        cls.value = world.execute([world.BIN / "enfilade", "open", KEY], site.env).out
        cls.key = bytes.fromhex(cls.value.split("\n")[2])

    def start(self, *options, command="vault"):
        bridge = self.site.start(command, *([] if "--listen" in options or "--socket" in options else ["--socket", "s"]), "--key", KEY, *options)
        self.addCleanup(bridge.stop)
        return bridge

    def refused(self, answer, status, text):
        self.assertEqual(answer[0], status, answer)
        self.assertRegex(answer[1]["errors"][0], text)
        return answer[1]["errors"][0]

    def token_file(self, text=TOKEN + "\n", mode=0o640):
        path = self.site.home / "token"
        path.write_text(text, encoding="utf-8")
        path.chmod(mode)
        return path

    def test_ciphertexts_have_the_documented_format(self):
        bridge = self.start()
        for plain in (b"", b"x", os.urandom(65536)):
            prefix, version, text = bridge.encrypt(KEY, plain).split(":")
            data = base64.b64decode(text)
            self.assertEqual((prefix, version, AESGCM(self.key).decrypt(data[:12], data[12:], KEY.encode())), ("vault", f"v{self.id}", plain))
            self.assertEqual(bridge.decrypt(KEY, f"vault:{version}:{text}"), plain)
        self.assertNotEqual(bridge.encrypt(KEY, b"x"), bridge.encrypt(KEY, b"x"))

    def test_a_batch_with_items_of_several_lengths_and_line_ends(self):
        bridge, plains = self.start(), [b"x", os.urandom(20000), b"", os.urandom(100)]
        items = [{"plaintext": base64.encodebytes(plain).decode().replace("\n", "\r\n")} for plain in plains]
        results = bridge.ask("PUT", ENCRYPT, {"batch_input": items})[1]["data"]["batch_results"]
        self.assertTrue([bridge.decrypt(KEY, result["ciphertext"]) for result in results] == plains)

    def test_a_string_is_checked_at_every_position(self):
        bridge = self.start()
        for at in range(17):
            for special, status in ((b"\x1f", 400), (b"\x80", 400), (b"\\x", 400), (b'"', 400), (b'\\"', 200), ("é".encode(), 200)):
                body = b'{"plaintext": "", "name": "' + b"a" * at + special + b"a" * 17 + b'"}'
                self.assertEqual(bridge.ask("PUT", ENCRYPT, body)[0], status, body)

    def test_an_earlier_ciphertext_is_decrypted_and_rewrapped(self):
        for name in (EARLIER_COPY, EARLIER):
            self.site.put(name, EARLIER_KEY)
        bridge = self.start("--key", EARLIER, "--hold", "0")  # so the two keys of a rewrap are never in memory together
        self.assertEqual(bridge.decrypt(EARLIER, EARLIER_CIPHERTEXT), EARLIER_PLAINTEXT)

        new_id, rewrap, item = self.site.new_key(EARLIER), f"/v1/transit/rewrap/{EARLIER}", {"ciphertext": EARLIER_CIPHERTEXT}
        single = bridge.ask("PUT", rewrap, item)[1]["data"]
        self.assertEqual((bridge.walks(EARLIER_COPY), bridge.walks(EARLIER)), (2, 1))
        other = {"ciphertext": bridge.encrypt(EARLIER, b"other")}
        status, answer = bridge.ask("PUT", rewrap, {"batch_input": [item, {"ciphertext": "vault:v1:AAAA"}, other]})
        first, failed, last = answer["data"]["batch_results"]
        self.assertEqual((status, set(failed), set(single)), (400, {"error", "reference"}, {"ciphertext", "key_version"}))
        for result, plain in ((single, EARLIER_PLAINTEXT), (first, EARLIER_PLAINTEXT), (last, b"other")):
            self.assertEqual((result["ciphertext"].split(":")[1], bridge.decrypt(EARLIER, result["ciphertext"])), (f"v{new_id}", plain))

    def test_the_version_of_a_key_fits_into_32_bits(self):
        name = "shop/counted"
        bridge = self.start("--key", name, "--hold", "0")
        for version in (1, 2):
            key_id = self.site.new_key(name)
            key = bridge.ask("GET", f"/v1/transit/keys/{name}")[1]["data"]
            encrypted = bridge.ask("PUT", f"/v1/transit/encrypt/{name}", HELLO)[1]["data"]
            self.assertEqual((key["latest_version"], list(key["keys"]), encrypted["key_version"]), (version, [str(version)], version))
            self.assertEqual(key["key_id"], key_id)

    def test_what_is_not_served_gets_an_error_like_vaults(self):
        bridge = self.start("--secret", "shop/db")
        for method, path, why in (
                ("LIST", "secret/metadata/", "^unsupported operation.* list"), ("LIST", "transit/keys", "^unsupported operation.* list"),
                ("GET", "secret/metadata/shop/db?list=1", "^unsupported operation.* list"),
                ("POST", "auth/token/create", "^unsupported path.*skip_child_token"), ("POST", f"transit/sign/{KEY}", "^unsupported path"),
                ("POST", "secret/data/shop/db", "^unsupported operation"), ("DELETE", f"transit/keys/{KEY}", "^unsupported operation"),
                ("SCAN", "secret/metadata/", "not valid HTTP")):
            with self.subTest(f"{method} {path}"):
                self.refused(bridge.ask(method, f"/v1/{path}"), 400, why)

    def test_a_protection_that_is_not_given_is_refused(self):
        self.site.put("shop/guarded", b"hunter2")
        bridge = self.start("--secret", "shop/guarded")
        item = {"ciphertext": bridge.encrypt(KEY, b"hello")}
        requests = [("GET", "/v1/secret/data/shop/guarded", None), ("PUT", DECRYPT, item), ("PUT", ENCRYPT, HELLO),
                    ("PUT", f"/v1/transit/rewrap/{KEY}", item), ("GET", "/v1/auth/token/lookup-self", None), ("PUT", "/v1/auth/token/renew-self", {})]
        harmless = {"X-Vault-Namespace": "", "x-vault-namespace": "root", "X-Vault-Wrap-TTL": "0", "X-Vault-Request": "true", "X-Request-Id": "7"}
        for method, path, body in (*requests, ("PUT", f"{DATA_KEY}/plaintext/{KEY}", {})):
            for name in ("wrap-ttl", "Wrap-Format", "NAMESPACE", "MFA", "Index", "Inline-Auth-Path", "Recover-Snapshot-Id", "Of-A-Later-Release"):
                status, answer = bridge.ask(method, path, body, harmless | {f"X-Vault-{name}": "60"})
                self.assertEqual((status, list(answer)), (400, ["errors"]), (path, name))
            for query in ("context=eA==", "read_snapshot_id=1", "help=1", "list=false&%76ersion=7"):
                self.assertEqual(bridge.ask(method, f"{path}?{query}", body)[0], 400, (path, query))
            self.assertEqual(bridge.ask(method, path, body, harmless)[0], 200, path)
        self.assertEqual(bridge.ask("GET", "/v1/sys/health?standbyok=true", None, {"X-Vault-Namespace": "shop"})[0], 200)

    def test_a_rewrap_uses_no_older_key_than_was_asked_for(self):
        bridge, rewrap = self.start(), f"/v1/transit/rewrap/{KEY}"
        item = {"ciphertext": bridge.encrypt(KEY, b"hello")}
        for version, status in ((2, 400), ("2", 400), (1, 200), (0, 200), (None, 200)):
            asked = {"key_version": version}
            for body in (item | asked, {"batch_input": [item | asked]}, {"batch_input": [item]} | asked):
                answer = bridge.ask("PUT", rewrap, body)
                self.assertEqual((answer[0], "vault:v" in json.dumps(answer[1])), (status, status == 200), body)

    def test_data_keys(self):
        bridge, keys = self.start("--hold", "0"), []  # so each request waits for a walk
        for body, length in ((b"", 32), (b"null\n", 32), ({"context": ""}, 32), ({"bits": 128}, 16), ({"bits": "512"}, 64)):
            plain, wrapped = (bridge.ask("POST", f"{DATA_KEY}/{kind}/{KEY}", body)[1]["data"] for kind in ("plaintext", "wrapped"))
            keys += [bridge.decrypt(KEY, answer["ciphertext"]) for answer in (plain, wrapped)]
            self.assertEqual((base64.b64decode(plain["plaintext"]), set(wrapped)), (keys[-2], {"ciphertext", "key_version"}))
            self.assertEqual([len(key) for key in keys[-2:]], [length] * 2)
        self.assertEqual(len({key[-8:] for key in keys}), len(keys))

        for body in ({"bits": 0}, {"bits": 192}, {"bits": 2**64 + 256}, {"bits": [256]}, {"context": "eA=="}, {"associated_data": "eA=="},
                     {"nonce": "eA=="}, {"key_version": 2}, {"batch_input": [{}]}, HELLO, b"context=eA", b'{"context": "eA=="'):
            self.assertEqual(bridge.ask("POST", f"{DATA_KEY}/plaintext/{KEY}", body)[0], 400, body)
        self.assertEqual(bridge.ask("POST", f"{DATA_KEY}/plaintext/{OTHER}")[0], 403)

    def test_bad_requests(self):
        self.site.put("shop/password", b"hunter2")
        bridge = self.start("--key", OTHER, "--key", "shop/password")
        good = bridge.encrypt(KEY, b"hello")
        head, _, text = good.rpartition(":")
        data = base64.b64decode(text)
        for at in range(len(data)):
            altered = base64.b64encode(data[:at] + bytes([data[at] ^ 1]) + data[at + 1:]).decode()
            self.refused(bridge.ask("PUT", DECRYPT, {"ciphertext": f"{head}:{altered}"}), 400, "altered")
        for path, body, status, why in (
                (DECRYPT, {"ciphertext": bridge.encrypt(OTHER, b"x")}, 404, f"{KEY}/{self.other_id}"),
                (DECRYPT, {"ciphertext": f"{head}:AAAA"}, 400, "too short"),
                (DECRYPT, {"ciphertext": f"vault:v1:{text}"}, 400, "not made by"),
                (DECRYPT, {"ciphertext": f"vault:v../other/1234567890:{text}"}, 400, "not made by"),
                (ENCRYPT, {"plaintext": "not base64"}, 400, "base64"),
                (ENCRYPT, {"plaintext": base64.b64encode(bytes(65537)).decode()}, 400, "up to 65536"),
                (ENCRYPT, HELLO | {"associated_data": "AAAA"}, 400, "associated_data"),
                (ENCRYPT, {"batch_input": [{}] * 4097}, 400, "1 to 4096"), (ENCRYPT, {"batch_input": "x"}, 400, "batch_input"),
                (ENCRYPT, {"batch_input": [HELLO], "partial_failure_response_code": 99}, 400, "200 to 599"),
                (ENCRYPT, b'{"plaintext": "", "plaintext": ""}', 400, "twice"), (ENCRYPT, HELLO | {"type": "rsa-2048"}, 400, "'type'"),
                (ENCRYPT, b"[1]", 400, "JSON object"), (ENCRYPT, b"", 400, "JSON object"), (ENCRYPT, b"[" * 100000, 400, "JSON object"),
                ("/v1/transit/encrypt/shop/unlisted", HELLO, 403, "--key shop/unlisted"),
                ("/v1/transit/encrypt/shop/password", HELLO, 500, wording.NOT_A_BRIDGE_KEY),
                (f"/v1/transit/export/encryption-key/{KEY}", HELLO, 400, "does not serve")):
            with self.subTest(why):
                self.refused(bridge.ask("PUT", path, body), status, why)
        self.assertEqual(bridge.ask("PUT", ENCRYPT, HELLO | {"context": None, "key_version": 0})[0], 200)
        self.assertEqual(bridge.decrypt(KEY, good), b"hello")

    def test_secrets(self):
        large = "\u00e9\n" * 80000
        for name, value in (("object", b'\xef\xbb\xbf{"user": "u", "port": 5}\r\n'), ("text", large.encode()), ("binary", b"\xff")):
            self.site.put(f"shop/{name}", value)
        bridge = self.start(*(word for name in ("shop/object", "1=shop/text", "1=shop/object", "shop/binary", "shop/absent", OTHER,
                                                f"copy={OTHER}/{self.other_id}") for word in ("--secret", name)))

        def read(path):
            status, answer = bridge.ask("GET", f"/v1/secret/data/{path}")
            return (answer["data"]["data"], answer["data"]["metadata"]["version"]) if status == 200 else (status, answer)
        fields = {"user": "u", "port": 5}
        self.assertEqual([read("shop/object"), read("1"), read("1?version=2")], [(fields, 1), (fields, 2), (fields, 2)])
        self.assertTrue(read("1?list=false&version=1") == ({"data": large}, 1))
        for path, status, why in (("1?version=3", 404, "no version 3"), ("1?version=-1", 400, "number"), ("shop/binary", 500, "UTF-8"),
                                  ("shop/absent", 404, "shop/absent"), ("shop/text", 404, "--secret shop/text"), (KEY, 404, "--secret"),
                                  (OTHER, 403, "never reveals"), ("copy", 403, "never reveals")):
            with self.subTest(path):
                self.refused(read(path), status, why)

    def test_a_batch_may_need_keys_that_are_never_in_memory_together(self):
        bridge = self.start("--key", "shop/batch", "--hold", "0", "--retry-after", "0")
        items = []
        for plain in (b"first", b"second"):
            self.site.new_key("shop/batch")
            items.append({"ciphertext": bridge.encrypt("shop/batch", plain)})
        items[1:1] = [{"ciphertext": bridge.encrypt(KEY, b"x")}, items[0] | {"context": "eA==", "reference": "r"}]
        status, answer = bridge.ask("PUT", "/v1/transit/decrypt/shop/batch", {"batch_input": items})
        first, absent, derived, second = answer["data"]["batch_results"]
        self.assertEqual((status, base64.b64decode(first["plaintext"]), base64.b64decode(second["plaintext"])), (400, b"first", b"second"))
        self.assertIn(f"shop/batch/{self.id}", absent["error"])
        self.assertEqual(("'context'" in derived["error"], derived["reference"], len(derived)), (True, "r", 2))

    def test_callers_share_a_walk_and_a_denial(self):
        bridge = self.start("--hold", "1h", "--retry-after", "1h")
        answers = [bridge.send("PUT", ENCRYPT, HELLO) for _ in range(20)]
        ciphertexts = [answer()[1]["data"]["ciphertext"] for answer in answers]
        self.addCleanup(self.site.restore_machine)
        self.site.change_machine()
        self.assertEqual(({bridge.decrypt(KEY, one) for one in ciphertexts}, bridge.log().count("opened")), ({b"hello"}, 1))
        bridge.forget()
        denial = self.refused(bridge.ask("PUT", ENCRYPT, HELLO), 403, "denial [0-9a-f]{32}")
        self.site.restore_machine()
        self.assertEqual(self.refused(bridge.ask("PUT", ENCRYPT, HELLO), 403, "denial"), denial)
        bridge.forget()
        self.assertEqual(bridge.decrypt(KEY, ciphertexts[0]), b"hello")

    def test_keys_and_denials_expire(self):
        bridge = self.start("--hold", "1s", "--retry-after", "1s")
        bridge.encrypt(KEY, b"x")
        self.addCleanup(self.site.restore_machine)
        self.site.change_machine()
        world.until(lambda: bridge.ask("PUT", ENCRYPT, HELLO)[0] == 403, 15, "the changed machine is refused, although it keeps asking")
        self.site.restore_machine()
        world.until(lambda: bridge.ask("PUT", ENCRYPT, HELLO)[0] == 200, 15, "the denial is forgotten")

    def test_without_holding_each_request_walks(self):
        bridge = self.start("--hold", "0")
        for _ in range(3):
            bridge.encrypt(KEY, b"x")
        self.assertEqual(bridge.walks(KEY), 3)

    @unittest.skipIf(os.geteuid() != 0 or "asan" in str(world.BIN), "needs root, and a build whose memory can be searched")
    def test_an_unused_key_leaves_the_memory(self):
        needles = {"key": self.value.encode()}
        held, brief = self.start("--hold", "1h"), self.start("--socket", "brief", "--hold", "1s")
        for bridge in (held, brief):
            bridge.encrypt(KEY, b"x")
        self.assertTrue(world.memory_find(held.process.pid, needles))
        world.until(lambda: not world.memory_find(brief.process.pid, needles), 15, "the key is wiped")

    def test_a_thousand_requests_at_once_are_all_answered(self):
        resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
        bridge = self.start()
        for when in ("the key is being opened", "it is in memory"):
            with self.subTest(when):
                answers = [bridge.send("PUT", ENCRYPT, HELLO) for _ in range(1000)]
                self.assertEqual({answer()[0] for answer in answers}, {200})

    def test_idle_connections_shut_nobody_out(self):
        bridge = self.start()
        with contextlib.ExitStack() as idle:
            for i in range(640):
                idle.enter_context(bridge.connect()).send(b"PUT /" * (i % 2))
            self.assertEqual(bridge.ask("PUT", ENCRYPT, HELLO)[0], 200)

    def test_a_request_waits_for_the_nodes(self):
        self.site.config.with_name("hasty.yaml").write_text(re.sub(r"deadline_s: \d+", "deadline_s: 2", self.site.config.read_text()))
        bridge = self.start("--wait", "10m", "--config", "hasty.yaml")
        hasty = self.start("--socket", "hasty", "--wait", "0", "--config", "hasty.yaml")
        self.site.w.localnet("stop", "n1")
        try:
            answer = bridge.send("PUT", ENCRYPT, HELLO)
            self.refused(hasty.ask("PUT", ENCRYPT, HELLO), 503, ".")
            world.until(lambda: "not available yet" in bridge.log(), 15, "the first walk has failed")
            with contextlib.ExitStack() as idle:  # more idle connections than slots must not displace the waiting request
                for _ in range(100):
                    idle.enter_context(bridge.connect())
                self.assertEqual(bridge.ask("GET", "/v1/sys/mounts/secret/tune")[1]["options"], {"version": "2"})
        finally:
            self.site.w.localnet("start", "n1")
            self.site.net.wait_until_caught_up()
        self.assertEqual(answer()[0], 200)

    def test_refreshing_outlasts_an_outage_but_never_extends_the_hold(self):
        self.site.config.with_name("hasty.yaml").write_text(re.sub(r"deadline_s: \d+", "deadline_s: 5", self.site.config.read_text()))
        options = ["--refresh", "1s", "--retry-after", "1s", "--wait", "0", "--config", "hasty.yaml"]
        held, brief = self.start("--hold", "1h30m", *options), self.start("--socket", "brief", "--hold", "3s", *options)

        def status(bridge):
            return bridge.ask("PUT", ENCRYPT, HELLO)[0]
        world.until(lambda: status(held) == 200 and held.walks(KEY) >= 2 and status(brief) == 200, 30, "the key is opened again")
        self.site.w.localnet("stop", "n1")
        try:
            hold_end = time.monotonic() + 3
            world.until(lambda: status(held) != 200 or wording.BRIDGE_NOT_REFRESHED in held.log(), 30, "a refresh fails")
            world.until(lambda: status(brief) != 200 or time.monotonic() > hold_end, 30, "the brief hold is over")
            self.assertEqual((status(held), status(brief)), (200, 503))
            self.assertEqual([bridge.ask("GET", "/v1/sys/health")[0] for bridge in (held, brief)], [200, 503])
            self.addCleanup(self.site.restore_machine)
            self.site.change_machine()
        finally:
            self.site.w.localnet("start", "n1")
            self.site.net.wait_until_caught_up()
        world.until(lambda: status(held) == 403, 30, "a refused refresh drops the key")

    def test_health_needs_the_token_if_it_could_use_up_a_quota(self):
        listen = ["--listen", f"{self.site.w.subnet}.200:8200", "--token-file", self.token_file()]
        for options in (["--hold", "59s"], ["--refresh", "59s"], ["--retry-after", "0"]):
            bridge = self.start(*listen, *options)
            self.refused(bridge.ask("GET", "/v1/sys/health"), 403, "the token is missing")
            self.assertEqual(bridge.ask("GET", "/v1/sys/health", None, {"X-Vault-Token": TOKEN})[0], 200)
            bridge.stop()

    def test_tcp_needs_the_token(self):
        bridge = self.start("--listen", f"{self.site.w.subnet}.200:8200", "--token-file", self.token_file(f"\ufeff{TOKEN} \r\n"))
        for headers in ({}, {"X-Vault-Token": TOKEN[:-1]}, {"X-Vault-Token": TOKEN + "0"}, {"Authorization": TOKEN}, {"X-Other": TOKEN}):
            self.refused(bridge.ask("PUT", ENCRYPT, HELLO, headers), 403, "the token is")
        self.assertEqual(bridge.walks(KEY), 0)
        for headers in ({"x-vault-token": TOKEN}, {"X-Empty": "", "Authorization": f"Bearer {TOKEN}"}):
            self.assertEqual(bridge.ask("PUT", ENCRYPT, HELLO, headers)[0], 200)
        self.assertNotIn(TOKEN[:-1], bridge.log())

    @unittest.skipIf(os.geteuid() != 0, "needs root")
    def test_sockets_admit_the_named_users(self):
        directory = self.enterContext(tempfile.TemporaryDirectory())
        os.chmod(directory, 0o755)
        vault, kms = (self.start("--socket", f"{directory}/{command}", "--user", "nobody", command=command) for command in ("vault", "kms"))

        def status_for(uid):
            with contextlib.ExitStack() as undo:
                os.seteuid(uid)
                undo.callback(os.seteuid, 0)
                answer = vault.ask("PUT", ENCRYPT, HELLO)[0]
                self.assertEqual(vault.ask("GET", "/v1/sys/health")[0], answer)
                with contextlib.suppress(ConnectionError), contextlib.closing(bridges.Grpc(kms)) as grpc:
                    return answer, grpc.call("Status")[2]
                return answer, None
        self.assertEqual([status_for(uid) for uid in (NOBODY - 1, NOBODY, 0)], [(403, None), (200, b"ok"), (200, b"ok")])
        self.assertIn(f"--user {NOBODY - 1}", kms.log())

    def test_wrong_options(self):
        socket, listen = ["vault", "--socket", "s"], ["vault", "--key", KEY, "--listen", f"{self.site.w.subnet}.200:8200"]
        for arguments, why in (
                ([*socket, "--key", KEY, "--refresh", "15m"], "shorter than --hold"),
                (socket, "at least one"), (["vault", "--key", KEY], "either"), (["kms", "--socket", "s"], "one --key"),
                (["kms", "--socket", "s", "--key", KEY, "--secret", "a"], "--secret"), (listen, "needs --token-file"),
                (["vault", "--key", KEY, "--listen", "0.0.0.0:8200"], "not a loopback"),
                ([*listen, "--token-file", "token", "--user", "0"], "--user needs --socket"),
                ([*socket, "--key", KEY, "--secret", f"a={KEY}"], "never revealed"),
                ([*socket, "--key", KEY, "--secret", f"{KEY}/{self.id}"], "never revealed"),
                ([*socket, "--key", f"{KEY}/{self.id}"], "ends with the id"), ([*socket, "--key", "a=shop/a", "--key", "a=shop/b"], "same path"),
                ([*socket, "--key", KEY, "--hold", "25h"], "24h"), ([*socket, "--key", KEY, "--user", "no such"], "no user"),
                (["vault", "--key", KEY, "--socket", "s" * 110], "too long"), (["kms", "--key", KEY, "--socket", "absent/s"], "directory")):
            done = world.execute([bridges.PROGRAM, *arguments, "--json"], self.site.env, cwd=self.site.home)
            self.assertEqual((done.code, why in json.loads(done.err)["text"]), (2, True), (arguments, done.err))
        for text, mode, why in ((TOKEN, 0o644, "chmod"), ("short\n", 0o600, "one word"), (f"{TOKEN}\n{TOKEN}\n", 0o600, "one word")):
            done = world.execute([bridges.PROGRAM, *listen, "--token-file", self.token_file(text, mode)], self.site.env)
            self.assertEqual((done.code, why in done.err), (2, True), done.err)

    def test_a_repeated_option_is_refused(self):
        for arguments in (["vault", "--key", KEY, "--socket", "a", "--socket", "b"], ["kms", "--socket", "s", "--key", KEY, "--key", OTHER],
                          ["key", KEY, "--policy", "a", "--policy", "b"]):
            done = world.execute([bridges.PROGRAM, *arguments, "--json"], self.site.env, cwd=self.site.home)
            self.assertEqual((done.code, done.error), (2, "usage"), arguments)

    def test_a_value_in_the_place_of_a_name_is_not_printed(self):
        planted, vault = "sk_live_51planted", ["vault", "--socket", "s", "--key", KEY]
        for arguments, why in (
                ([*vault, "--secret", "shop/a", "--secret", f"db={planted}!"], "--secret number 2"),
                ([*vault, "--secret", f"{planted}+=x"], "--secret number 1"), ([*vault, "--key", f"{planted}=="], "--key number 2"),
                ([*vault, "--secret", "db", planted], "unexpected argument"), ([*vault, "--token-file", planted], "--token-file"),
                (["key", f"{planted}!"], "not the name")):
            with self.subTest(why):
                done = world.execute([bridges.PROGRAM, *arguments], self.site.env, cwd=self.site.home)
                self.assertEqual((done.code, why in done.err, planted in done.out + done.err), (2, True, False), done.err)

        everything = self.site.config.with_name("everything.yaml")  # the nodes are then asked for the name
        everything.write_text(self.site.config.read_text().replace("  prefix: shop/\n", ""))
        for config in (self.site.config, everything):
            bridge = self.start("--socket", config.stem, "--config", config, "--secret", f"db={planted}", "--key", f"k={planted}.key")
            errors = [self.refused(bridge.ask("GET", "/v1/secret/data/db"), 404, "--secret number 1"),
                      self.refused(bridge.ask("PUT", "/v1/transit/encrypt/k", HELLO), 404, "--key number 2"),
                      self.refused(bridge.ask("PUT", "/v1/transit/decrypt/k", {"ciphertext": EARLIER_CIPHERTEXT}), 404, "--key number 2")]
            self.assertNotIn(planted, bridge.log() + "".join(errors))
        self.assertIn(f"{wording.BRIDGE_NOT_OPENED} '<--secret number 1>'", bridge.log())

    # ---- KMS

    def curl(self, bridge, method, body):
        """Returns the headers and trailers of a call, as a second implementation of the client decodes them."""
        done = world.execute(["curl", "-sS", "--http2-prior-knowledge", "--unix-socket", bridge.address, "-D", "-", "-o", os.devnull,
                              "-H", "content-type: application/grpc", "--data-binary", "@-", f"http://localhost/{method}"], stdin=body)
        return done.out

    def test_kms_calls(self):
        bridge = self.start(command="kms")
        grpc = self.enterContext(contextlib.closing(bridges.Grpc(bridge)))
        key_id = f"{KEY}/{self.id}".encode()
        for _ in range(3 * 64):  # cancelled calls must give their slots back
            grpc.cancel(grpc.send("Encrypt", b"x"))
        self.assertEqual(grpc.call("Status"), {1: b"v2", 2: b"ok", 3: key_id})
        wrapped = grpc.call("Encrypt", b"p" * 996, b"uid", b"an unknown field")
        self.assertEqual((wrapped[2], AESGCM(self.key).decrypt(wrapped[1][:12], wrapped[1][12:], KEY.encode())), (key_id, b"p" * 996))
        self.assertEqual((grpc.call("Decrypt", wrapped[1], b"uid", key_id), bridge.walks(KEY)), ({1: b"p" * 996}, 1))
        self.assertIsNone(grpc.call("Decrypt", wrapped[1], b"uid", key_id, bridges.message(b"tenant.example", b"shop")[5:]))
        for method, body, expected in (
                ("Status", bridges.message(), "grpc-status: 0"), ("Encrypt", bridges.message(b"p" * 997), "grpc-status: 3.*996"),
                ("Decrypt", bridges.message(wrapped[1][:-1], b"", key_id), "grpc-status: 3.*altered"),
                ("Decrypt", bridges.message(wrapped[1] + b"x", b"", key_id), "grpc-status: 3.*1024"),
                ("Decrypt", bridges.message(wrapped[1], b"", f"{OTHER}/{self.other_id}".encode()), "grpc-status: 3.*--key"),
                ("Decrypt", b"\0\0\0\0\1\xff", "grpc-status: 3.*valid"), ("Encrypt", b"\1" + bridges.message(b"x")[1:], "compression"),
                ("Encrypt", bridges.message(bytes(70000)), "grpc-status: 3.*65536"), ("Version", bridges.message(), "grpc-status: 12")):
            self.assertRegex(self.curl(bridge, f"v2.KeyManagementService/{method}", body), f"(?s){expected}")

    def test_kms_status_reports_rotation_and_refusal(self):
        first = self.site.new_key("shop/rotating")
        bridge = self.site.start("kms", "--socket", "s", "--key", "shop/rotating", "--hold", "1h", "--retry-after", "0")
        self.addCleanup(bridge.stop)
        grpc = self.enterContext(contextlib.closing(bridges.Grpc(bridge)))
        self.assertEqual(grpc.call("Status")[3].decode(), f"shop/rotating/{first}")
        second = self.site.new_key("shop/rotating")
        bridge.forget()
        self.assertEqual(grpc.call("Status")[3].decode(), f"shop/rotating/{first}", "it does not wait for the walk")
        world.until(lambda: grpc.call("Status")[3].decode() == f"shop/rotating/{second}", 15, "the new key is reported")
        self.addCleanup(self.site.restore_machine)
        self.site.change_machine()
        bridge.forget()
        self.assertEqual(grpc.call("Status")[2], b"ok")
        world.until(lambda: wording.BRIDGE_NOT_OPENED in bridge.log(), 15, "the walk is refused")
        self.assertRegex(grpc.call("Status")[2], b"denial [0-9a-f]{32}", "although the first denial is forgotten")
        self.assertRegex(self.curl(bridge, "v2.KeyManagementService/Encrypt", bridges.message(b"x")), "(?s)grpc-status: 7.*denial")


if __name__ == "__main__":
    unittest.main()
