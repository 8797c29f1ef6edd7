#!/usr/bin/python3
# import_test: `enfilade secret import`, the warnings and random values of `secret put`, and the messages about wrong names.
import concurrent.futures
import json
import os
import re
import resource
import string
import subprocess
import tomllib
import unittest

from cryptography.hazmat.primitives import serialization

import connected
import installed
import logins
import named_network
import testnet
import wording
import world
from terminal import Terminal

SOPS, AGE_KEYGEN = installed.require("sops"), installed.require("age-keygen")
VALUE = "hunter2"  # no message may contain it
KUBERNETES = "apiVersion: v1\nkind: Secret\nmetadata: {name: db}\n"
BAD = {
    f"A=1\nB={VALUE}\nb=2\n": "lines 2 and 3 both give the same name",
    f'{{"a": {{"b": "{VALUE}"}}, "a/b": 2}}': "both give the name bad/a/b",
    f"a: {VALUE}\nb: 1\na: 2\n": "lines 1 and 3 both give",
    f"A=1\nURL={VALUE}${{A}}\nB=2\nC=a#b\n": r"line 2 has \$\{.*need a change: 4$",
    f"A=\n{VALUE * 6}Q=\n": "line 2 looks like the end of a value in base64",
    f"A=1\nP = #{VALUE}\n": "line 2.*begins with '#'",
    f"A=1\n{VALUE}\n": f"line 2 {wording.NOT_KEY_VALUE}",
    f"A=1\n__={VALUE}\n": "line 2 .*character 5 is '_'",
    f"A=1\n{VALUE * 20}=1\n": "line 2 .*it has 144 characters",
    f"A=1\n_A={VALUE}\n": "lines 1 and 2 both give the same name",
    f"{VALUE}=1\n{VALUE}=2\n": "lines 1 and 2 both give",
    f"password: {{{VALUE}}}\n": "line 1 has a key without a value in braces",
    f"password: {{{VALUE} x: 1}}\n": "line 1 gives no valid name",
    f"A=YWJj\n{VALUE}AQ==\n": "line 2 looks like the end of a value in base64",
    f"A=YWJj\n{VALUE}AAQ==\n": "line 2 looks like the end of a value in base64",
    f"A={'YWJj' * 19}\n{VALUE}AAAQ=\n": "line 2 looks like the end of a value in base64",
    f'A="one\n{VALUE}=two\n': "line 1 lacks a closing quote",
    f"\n[database]\npassword = {VALUE}\n": "line 2 begins a section of an INI",
    f"# settings\nA=1\n[{VALUE}]\nB=2\n": "line 3 begins a section of an INI",
    '{"a": [\n[1\n], "ENC[AES256_GCM,"\n]\n, "b": 1}': r"line 3 \(bad/a/1\) is still encrypted",
    f'{{"a": 1, "db password": "{VALUE}"}}': r"\(bad/db password\).*character 7 is a space",
    f'{{"a": "{VALUE}",}}': "not valid JSON.*line 1",
    f'["{VALUE}"]': "keys with values",
    f"a: 1\nb: !{VALUE} x\n": "line 2 has a YAML tag",
    f"a: 1\nb: &{VALUE} x\n": "line 2 has a YAML tag, anchor or alias",
    f"a: 1\nb: '{VALUE}\n": "valid YAML: line 3",
    f"a: 1\n---\nb: {VALUE}\n": "line 3 begins a second YAML document",
    f"A=1\nB={'x' * 262081}\n": "line 2 has a value of about 256 KiB",
    f"{KUBERNETES}data: {{a: {VALUE}}}\n": "line 4 is not base64",
    f"apiVersion: v1\nkind: ConfigMap\ndata: {{a: {VALUE}}}\n": "not a Secret",
    "# nothing\n": "no entries",
    "": "stdin: it is empty",
}


class Import(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        gate = testnet.stage("gate")
        w = testnet.Network("secret-import", 2, owners=("dba", "shop"), sealed_to=(), mirrors=False, rules=testnet.stages(gate))
        tiers = testnet.templates(routine=[gate], guarded=[testnet.stage("gate", need=2)])
        shop = re.search(r"(?m)^# owner-key: (\S+) shop/$", (w.served / "root.note").read_text())[1]  # only this owner has two policies
        (w.dir / "tiers.policy").write_text(w.policy_text(tiers, "tiers", ("unlock", "restore")).replace(w.owner, shop))
        w.sign(w.dir / "tiers.policy", "policy", "owner-shop")
        w.publish(w.dir / "tiers.policy")
        w.new_status()
        cls.net = connected.Connected(network=w)
        cls.addClassCleanup(cls.net.close)
        cls.w, cls.owner = cls.net.w, cls.net.person("owner-dba")
        cls.config = named_network.workload(cls.w, "web", owners=[{"owner": cls.w.owner}])

    def imported(self, prefix, text, *options):
        """Returns {key: (action, version)}."""
        result = json.loads(self.owner.run("secret", "import", prefix, "--json", *options, stdin=text.encode()).out)
        return {row["name"].partition("/")[2]: (row["action"], row.get("version")) for row in result["secrets"]}

    def listed(self, prefix):
        return {row["name"][len(prefix):]: row["version"] for row in json.loads(self.owner.run("secret", "list", prefix, "--json").out)["secrets"]}

    def get(self, name):
        return subprocess.check_output([world.BIN / "enfilade", "secret", "get", name, "--config", self.config], env=self.w.env)

    def run_program(self, *words):
        return subprocess.check_output([world.BIN / "enfilade", "run", "--config", self.config, *words], env=self.w.env, text=True)

    def assert_values(self, prefix, text, values, *options):
        self.assertEqual(set(self.imported(prefix, text, *options)) & set(self.listed(prefix + "/")), set(values))
        self.assertEqual({key: self.get(f"{prefix}/{key}") for key in values}, values)

    def test_dotenv(self):
        self.assert_values("env", '\ufeff# see: here\r\nexport DB_URL=pg://a:b@c # note\r\nKey="a\\nb 5$"\r\nUNSET=\r\n',
                           {"db_url": b"pg://a:b@c", "key": b"a\nb 5$"})

    def test_json_numbers_keep_their_digits(self):
        self.assert_values("json", '{"ID": 104567890123456789012, "db": {"ratio": 0.10, "hosts": ["\\ud83d\\ude00"]}}',
                           {"id": b"104567890123456789012", "db/ratio": b"0.10", "db/hosts/0": "\U0001f600".encode()})

    def test_yaml_scalars_stay_text(self):
        self.assert_values("yaml", '# a=b\n---\npin: 007\ndb:\n  tls: no\n  word: "null"\npem: |\n  "a"\n  b\\\nnone: ~\n---\n',
                           {"pin": b"007", "db/tls": b"no", "db/word": b"null", "pem": b'"a"\nb\\\n'}, "--skip-empty")

    def test_a_manifest_of_kubernetes(self):
        self.assert_values("kube", KUBERNETES + "data:\n  tls.key: |\n    AP8A\n    Cg==\nstringData: {user: YQ==}\n",
                           {"tls.key": b"\0\xff\0\n", "user": b"YQ=="})

    def test_a_key_may_begin_with_a_dot(self):
        self.assert_values("registry", KUBERNETES + "type: kubernetes.io/dockerconfigjson\ndata:\n  .dockerconfigjson: eyJhdXRocyI6e319\n",
                           {"dockerconfigjson": b'{"auths":{}}'})

    def test_sops(self):
        home = self.owner.home
        world.execute([AGE_KEYGEN, "-o", home / "age.key"], self.w.env)
        recipient = re.search(r"age1\w+", (home / "age.key").read_text())[0]

        def sops(*words):
            return subprocess.check_output([SOPS, *words], env={"HOME": str(home), "SOPS_AGE_KEY_FILE": str(home / "age.key")}, cwd=home, text=True)
        for kind, text in (("yaml", f"# note\ndb:\n  Password: {VALUE}\n"), ("json", f'{{"db": {{"password": "{VALUE}"}}}}'),
                           ("env", f"# note\nPASSWORD={VALUE}\n")):
            (home / f"s.{kind}").write_text(text)
            sops("-e", "-i", "--age", recipient, f"s.{kind}")
            self.assertIn("`sops -d --output-type json FILE`", self.owner.run("secret", "import", "sops/", f"s.{kind}", code=2).err)
            self.assert_values(f"sops-{kind}", sops("-d", f"s.{kind}"), {"password" if kind == "env" else "db/password": VALUE.encode()})
        (home / "lines.env").write_text("KEY=a\\nb #c\n")
        sops("-e", "-i", "--age", recipient, "lines.env")
        refused = self.owner.run("secret", "import", "lines/", stdin=sops("-d", "lines.env").encode(), code=2)
        self.assertRegex(refused.err, "line 1 has .n outside quotes.*--output-type json")
        self.assert_values("lines", sops("-d", "--output-type", "json", "lines.env"), {"key": b"a\nb #c"})
        self.assert_values("quoted", "KEY='a\\nb'\n", {"key": b"a\\nb"})

    def test_a_bad_entry_stops_it_before_anything_is_stored(self):
        for text, message in BAD.items():
            with self.subTest(message):
                done = self.owner.run("secret", "import", "bad/", stdin=text.encode(), code=2)
                self.assertRegex(done.err, f"nothing was stored: .*{message}")
                self.assertNotIn(VALUE, done.out + done.err)
        self.assertIn("save it as UTF-8", self.owner.run("secret", "import", "bad/", stdin="A=1\n".encode("utf-16"), code=2).err)
        foreign = json.loads(self.owner.run("secret", "import", "", "--json", stdin=b"bad: {a: 1}\nshop: {db: 2}\n", code=3).err)
        self.assertEqual((foreign["stored"], self.listed("bad/")), ("no", {}))
        self.assertIn("'shop/db' belongs to", foreign["text"])

    def test_a_dry_run_shows_names_and_uses_no_number(self):
        (self.owner.home / ".env").write_text(f"A={VALUE}\n")
        done = self.owner.run("secret", "import", "dry", ".env", "--dry-run")
        self.assertRegex(done.out, "^create +dry/a\nThis was a dry run")
        self.assertEqual(self.listed("dry/"), {})
        stored = self.owner.run("secret", "import", "dry", ".env")
        self.assertRegex(stored.out, "^created +dry/a, version 1\nStored 1 of 1")
        self.assertNotIn(VALUE, done.out + done.err + stored.out + stored.err)

    def test_existing_secrets_are_kept_or_replaced(self):
        self.imported("again", "A=old\nB=old\n")
        self.assertEqual(self.imported("again", "A=new\nC=new\n", "--if-absent"), {"a": ("keep", 1), "c": ("create", 1)})
        self.assertEqual(self.get("again/a"), b"old")
        self.owner.run("secret", "rm", "again/b", "--yes")
        self.assertRegex(self.owner.run("secret", "import", "again", stdin=b"AA=1\nB=new\n", code=3).err, "again/b: .*removed.*--replace")
        self.assertEqual(self.listed("again/"), {"a": 1, "c": 1})
        self.assertEqual(self.imported("again", "A=new\nB=new\n", "--replace"), {"a": ("replace", 2), "b": ("create", 3)})
        self.assertEqual((self.get("again/a"), self.get("again/b")), (b"new", b"new"))

    def test_other_text_that_may_be_a_value_is_not_shown(self):
        for text in (f"A=1\n{VALUE}=\n", f"a: 1\n{VALUE}:\n"):
            done = self.owner.run("secret", "import", "hidden/", "--dry-run", stdin=text.encode())
            self.assertIn("line 2, which is empty", done.out)
            self.assertNotIn(VALUE, done.out + done.err)
        self.assertNotIn(VALUE, self.owner.run("secret", "import", "hidden/", f"PASSWORD={VALUE}", code=2).err)

    def test_variables_that_resemble_base64_are_accepted(self):
        self.assertEqual(len(self.imported("like", f"A={'ab' * 32}\nVERBOSE=\nB=1\napiHost=\nSEPARATORS==\n", "--skip-empty", "--dry-run")), 5)

    def test_the_json_has_the_original_keys(self):
        for text, keys in ((b"TF_VAR_region_key=1\n_Old=2\n", {"old": ("_Old", 2), "tf_var_region_key": ("TF_VAR_region_key", 1)}),
                           (b"DB:\n  User: a\n", {"db/user": ("User", 2)})):
            rows = json.loads(self.owner.run("secret", "import", "keys", "--dry-run", "--json", stdin=text).out)["secrets"]
            self.assertEqual({row["name"].removeprefix("keys/"): (row["key"], row["line"]) for row in rows}, keys)

    def test_the_env_file_gives_a_program_the_original_variables(self):
        names = self.owner.home / "names.env"
        self.imported("vars", "TF_VAR_region_key=a\n", "--write-env-file", names, "--dry-run")
        self.assertFalse(names.exists())

        self.imported("vars", "TF_VAR_region_key=a\n", "--write-env-file", names)
        self.imported("vars", f"TF_VAR_region_key: a\nhttp_proxy: b\n_X: {VALUE}\nNONE:\n", "--write-env-file", names, "--skip-empty", "--if-absent")
        self.assertEqual(self.run_program("--env-file", names, "--", "printenv", "TF_VAR_region_key", "http_proxy", "_X"), f"a\nb\n{VALUE}\n")
        self.assertNotIn(VALUE, names.read_text())

        self.imported("more", "http_proxy=c\nLOCAL=d\n", "--write-env-file", names)
        self.assertEqual(self.run_program("--env-file", names, "--", "printenv", "TF_VAR_region_key", "http_proxy", "LOCAL"), "a\nc\nd\n")

    def test_the_env_file_replaces_no_other_file_and_is_one_that_run_accepts(self):
        source = self.owner.home / "values.env"
        source.write_text("A=1\n")
        refused = self.owner.run("secret", "import", "unfit", source, "--write-env-file", source, code=2)
        self.assertIn("did not write it", refused.err)
        self.assertEqual(source.read_text(), "A=1\n")

        for text, words in (("A=1\na.b=2\n", "line 2"), ("1A=1\n", "line 1"), ("a:\n  b: 1\n", "line 2"), ('{"a": "\\u0000"}', "zero byte"),
                            ("".join(f"K{i}=1\n" for i in range(1025)), "1024 variables")):
            self.assertIn(words, self.owner.run("secret", "import", "unfit", "--write-env-file", "unfit.env", stdin=text.encode(), code=2).err)
        self.owner.run("secret", "import", "unfit", source, "--write-env-file", "missing/names.env", code=2)
        self.assertEqual(self.listed("unfit/"), {})

    def test_no_secret_is_kept_under_other_rules_than_the_options_name(self):
        shop, tiers = self.net.person("owner-shop"), ["--policy", "tiers"]

        def policies():
            return [row["policy"] for row in json.loads(shop.run("secret", "list", "shop/rules/", "--json").out)["secrets"]]

        def assert_refused(*options):
            for words in (["import", "shop/rules", "--if-absent"], ["import", "shop/rules", "--if-absent", "--dry-run"]):
                said = json.loads(shop.run("secret", *words, *options, "--json", stdin=b"A=1\nB=2\n", code=3).err)
                self.assertEqual((said["error"], said["stored"]), ("stale", "no"), said)
                self.assertIn(options[-2], said["text"])
            self.assertIn(options[-2], shop.run("secret", "put", "shop/rules/b", "--if-absent", *options, stdin=b"2", code=3).err)

        shop.run("secret", "import", "shop/rules", "--policy", "plain", stdin=b"B=2\n")
        assert_refused(*tiers)
        self.assertEqual(policies(), ["plain"])

        shop.run("secret", "import", "shop/rules", *tiers, "--replace", "--earlier", "keep", stdin=b"A=1\nB=2\n")
        self.assertEqual(policies(), ["tiers", "tiers"])
        assert_refused(*tiers, "--weakest", "guarded")
        assert_refused(*tiers, "--operation", "restore")
        for words in (["import", "shop/rules", "--if-absent"], ["put", "shop/rules/b", "--if-absent"]):
            shop.run("secret", *words, *tiers, "--weakest", "routine", "--operation", "unlock", stdin=b"B=2\n")

    def test_an_answer_of_vault_gets_a_note_on_keeping_it_whole(self):
        answer = b'{"request_id": "1", "lease_duration": 0, "data": {"user": "a"}}'
        self.assertIn("-field=data", self.owner.run("secret", "import", "vault", "--dry-run", stdin=answer).err)

    def test_depth_does_not_multiply_the_cost_of_json(self):
        def cpu_s(action):
            before = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
            action()
            return sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - before

        def costs(depth):
            text = b'{"a":' * depth + b'{"pad": "' + b"x" * 240000 + b'", "b": "ENC[AES256_GCM,", "c": 1}' + b"}" * depth
            self.owner.run("secret", "put", f"deep{depth}", stdin=text)
            return (cpu_s(lambda: self.assertIn("still encrypted", self.owner.run("secret", "import", "d", stdin=text, code=2).err)),
                    cpu_s(lambda: self.assertEqual(self.get(f"deep{depth}#{'/a' * depth}/c"), b"1")))

        for shallow, deep in zip(costs(1), costs(60)):
            self.assertLess(deep, 3 * shallow)

    def test_the_filter_json_escapes_del(self):
        self.owner.run("secret", "put", "del", stdin=b"a\x7fb")
        (self.owner.home / "template").write_text('a = "{{ del | json }}"')
        written = self.run_program("--template", f"FILE={self.owner.home}/template", "--", "sh", "-c", 'cat "$FILE"')
        self.assertEqual(tomllib.loads(written), {"a": "a\x7fb"})

    def test_the_remedies_for_little_locked_memory_work(self):
        def limited(size, *words):
            unprivileged = ["setpriv", "--bounding-set=-ipc_lock"] if os.geteuid() == 0 else []
            return world.execute(["prlimit", f"--memlock={size}", *unprivileged, world.BIN / "enfilade", *words], self.owner.env, stdin=b"A=1")

        for words in (["secret", "put", "small/put"], ["secret", "import", "small", "--replace"], ["secret", "list"], ["change", "list"]):
            with self.subTest(words):
                refused = limited(65536, *words)
                self.assertEqual(refused.code, 1)
                self.assertRegex(refused.err, "--allow-swap.*ulimit -l.* 8 MiB")
                self.assertEqual((limited(65536, *words, "--allow-swap").code, limited(8 << 20, *words).code), (0, 0))
        self.assertEqual(self.get("small/a"), b"1")

    def test_random_keys_and_passwords(self):
        def generated(name, *options):
            done = self.owner.run("secret", "put", name, "--random", *options, stdin=b"ignored")
            return self.get(name), done.out + done.err

        (key, _), (other, _) = generated("random/a", "4096"), generated("random/b", "4096")
        self.assertEqual(len(key), 4096)
        self.assertNotEqual(key, other)
        self.assertGreater(len(set(key)), 240)
        self.assertEqual(set(generated("random/c", "4096", "--text")[0].decode()), set(string.ascii_letters + string.digits))

        password, said = generated("random/d", "16", "--text")
        self.assertEqual(len(password), 16)
        self.assertNotIn(password.decode(), said)
        self.assertEqual(self.run_program("--env", "P=random/d", "--", "printenv", "P"), password.decode() + "\n")

    def test_random_replaces_only_the_version_that_is_named(self):
        def put(*options, code=0):
            return self.owner.run("secret", "put", "rotated", "--random", "32", *options, code=code)

        with concurrent.futures.ThreadPoolExecutor(2) as pool:
            self.assertEqual(sorted(pool.map(lambda _: put(code=None).code, range(2))), [0, 3])
        first, version = self.get("rotated"), self.listed("")["rotated"]
        self.assertIn(f"--if-version {version}", put(code=3).err)
        put("--if-absent")
        self.assertEqual(self.get("rotated"), first)

        put("--if-version", version)
        self.assertNotEqual(self.get("rotated"), first)
        self.owner.run("secret", "rm", "rotated", "--yes")
        put()

    def test_random_has_bounds_and_excludes_other_values(self):
        for options in (["15"], ["4097"], ["-1"], ["many"], ["32", "--from", "file"], ["32", "--token-key", "line"]):
            self.assertRegex(self.owner.run("secret", "put", "unbounded", "--random", *options, code=2).err, "--random[:,]")
        self.assertIn("needs --random", self.owner.run("secret", "put", "unbounded", "--text", stdin=b"x", code=2).err)

    def reserve(self, node, version, *names):
        key, ids = logins.key_of(self.w, "owner-dba"), [bytes.fromhex(named_network.id_of(self.w, name)) for name in names]
        with logins.Line(self.w, node) as line:
            line.log_in(key)
            request = {"owner": logins.public(key), "id": ids[0], "more_ids": b"".join(ids[1:]), "version": version, "attempt": os.urandom(16),
                       "root_version": 99, "roster_version": 99}
            return logins.error_name(line.get("Reserve", request, "Reserved")["code"])

    def test_a_number_is_reserved_for_all_secrets_or_none(self):
        self.assertEqual([self.reserve("n1", 1, *names) for names in (("r/a", "r/b"), ("r/c", "r/b"), ("r/c",), ("r/a",))],
                         ["ok", "stale", "ok", "stale"])

    def test_it_finishes_an_import_that_stopped_after_its_reservation(self):
        self.imported("rest", "A=1\n")
        for node in self.net.nodes:
            self.assertEqual(self.reserve(node, 1, "rest/b", "rest/c"), "ok")
        self.assertEqual(self.imported("rest", "A=1\nB=2\nC=3\nD=4\n", "--if-absent"),
                         {"a": ("keep", 1), "b": ("create", 2), "c": ("create", 2), "d": ("create", 1)})
        self.assertEqual(self.get("rest/c"), b"3")

    def test_of_two_imports_at_once_only_one_creates_each_secret(self):
        with concurrent.futures.ThreadPoolExecutor(2) as pool:
            results = list(pool.map(lambda who: self.imported("race", "".join(f"K{i}={who}\n" for i in range(4)), "--if-absent"), range(2)))
        for key in results[0]:
            creators = [who for who in range(2) if results[who][key][0] == "create"]
            self.assertEqual(creators, [int(self.get(f"race/{key}"))], results)

    def test_of_two_imports_at_once_only_one_that_has_stored_all_succeeds(self):
        def run(who):
            return self.owner.run("secret", "import", "rival", stdin="".join(f"K{i}={who}\n" for i in range(4)).encode(), code=None)

        with concurrent.futures.ThreadPoolExecutor(2) as pool:
            results = list(pool.map(run, range(2)))
        for who, done in enumerate(results):
            if done.code == 0:
                self.assertEqual({int(self.get(f"rival/k{i}")) for i in range(4)}, {who})
            else:
                self.assertIn("--if-absent", done.err)

    def test_the_passphrase_is_asked_once_while_the_file_comes_from_stdin(self):
        locked = self.owner.home / "locked.pem"
        locked.write_bytes(logins.key_of(self.w, "owner-dba").private_bytes(
            serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.BestAvailableEncryption(b"sesame")))
        locked.chmod(0o600)
        terminal = Terminal(["/bin/sh", "-c", f"printf 'A=1\\nB=2\\n' | {world.BIN}/enfilade secret import locked --key {locked}"], self.owner.env)
        self.addCleanup(terminal.close)
        terminal.shows("(?i)passphrase.*: ")
        terminal.types("sesame\n")
        self.assertEqual((terminal.ends(), self.listed("locked/")), (0, {"a": 1, "b": 1}), terminal.seen)

    def test_put_warns_of_what_an_editor_adds_to_a_file(self):
        for value, warning in ((b"correct horse\r\n", "final newline"), (b"\xef\xbb\xbfx", "begins with a byte order mark"),
                               (b"x y", None), (b"two\nlines\n", None), (b"\x01\xf0\n", None)):
            with self.subTest(value=value):
                (self.owner.home / "warned").write_bytes(value)
                warnings = re.findall("warning: the (?:value|file) .*", self.owner.run("secret", "put", "warned", "--from", "warned").err)
                self.assertEqual([warning in one for one in warnings], [True] if warning else [])
                self.assertEqual(self.get("warned"), value)

    def test_a_refused_name_is_shown_with_its_fault(self):
        for name, fault in (("shop/DB_PASSWORD", "character 6 is 'D'"), ("shop//db", "character 6 is '/'"), ("shop/", "it ends with '/'"),
                            ("caf\u00e9", "character 4 is U+00E9"), ("a\r", "character 2 is U+000D"), ("x" * 129, "it has 129 characters")):
            self.assertIn(fault, self.owner.run("secret", "put", name, stdin=b"x", code=2).err)
        for words in (["secret", "history"], ["secret", "rm"], ["secret", "import"], ["secret", "list"], ["agent", "get"],
                      ["secret", "get", "--config", self.config], ["audit", "report", "--secret"]):
            self.assertIn("character 6 is 'D'", self.owner.run(*words, "shop/DB", stdin=b"", code=None).err, words)


if __name__ == "__main__":
    unittest.main(verbosity=2)
