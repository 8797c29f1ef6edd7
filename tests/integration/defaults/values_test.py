#!/usr/bin/python3
# values_test: with the defaults, no command stores or delivers another value than the user meant.
import json
import re
import socket
import subprocess
import unittest

import founded
import world

REFERENCE = "DB_USER=shop\nDB_PASSWORD=s3cr3t\nDATABASE_URL=postgres://${DB_USER}:${DB_PASSWORD}@db/shop\n"
UNCHECKED = ("--from", "/dev/stdin")
BASE64 = "bm90IGEgY2lwaGVydGV4dCwgYnV0IG9mIGl0cyBzaGFwZQ=="
# Each value has a part of the command that its refusal must name.
FOREIGN = {
    f"encrypted:{BASE64}": "dotenvx get", f"DOTENV-CIPHERTEXT-3-SECP256K1-AES256GCM-03ec30acff-{BASE64}": "dotenvx get",
    "$ANSIBLE_VAULT;1.1;AES256\n3031\n": "ansible localhost", "{{ vault_db_password }}": "ansible localhost",
    f"ENC[AES256_GCM,data:{BASE64},type:str]": "sops -d", f"ENC[PKCS7,{BASE64}]": "eyaml decrypt", f"ENC({BASE64})": "jasypt:decrypt",
    f"EJ[1:{BASE64}:{BASE64}:{BASE64}]": "ejson decrypt", "{cipher}0a1b2c3d": "/decrypt", f"vault:v12:{BASE64}": "transit/decrypt",
    "op://shop/db/password": "op inject", "postgres://shop:{{ op://shop/db/password }}@db": "op inject",
    "ref+vault://secret/shop#/db": "vals get", "secretref+awssecrets://shop/db": "vals get", "vault:secret/data/shop#db": "vault kv get",
    '{{ with secret "secret/shop" }}{{ .Data.data.db }}{{ end }}': "vault agent", "<path:secret/data/shop#db>": "argocd-vault-plugin",
    "{{resolve:secretsmanager:shop}}": "aws secretsmanager", "@Microsoft.KeyVault(VaultName=shop;SecretName=db)": "az keyvault",
    "-----BEGIN PGP MESSAGE-----\n\nhQ==\n": "gpg -d", "-----BEGIN AGE ENCRYPTED FILE-----\nYQ==\n": "age -d",
}
SIMILAR = ("encrypted:yes", "vault:8200", "vault:v1", "https://vault:8200/ui#top", "shop://cart", "ENC(ore)", "pref+x", "{{ .Labels.job }}")
GENERATES = re.compile(r"/dev/u?random|openssl rand|age-keygen \||--random")


class Values(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = cls.enterClassContext(founded.Administered("default-values"))
        cls.home = cls.w.home(founded.OWNER)

    def owner(self, *words, **how):
        return self.w.on(founded.OWNER, *words, **how)

    def workload(self, *words):
        return subprocess.run([world.BIN / "enfilade", *words], env=self.w.env_of("web-1"), capture_output=True, check=False)

    def get(self, name):
        """All names are below shop/. Returns None if the secret does not open."""
        done = self.workload("open", f"shop/{name}")
        return done.stdout if done.returncode == 0 else None

    def put(self, name, value, *options, code=0):
        return self.owner("secret", "put", f"shop/{name}", *options, stdin=value, code=code)

    def imported(self, prefix, text, *options, code=0):
        return self.owner("secret", "import", f"shop/{prefix}", *options, stdin=text.encode(), code=code)

    def test_a_value_that_never_ends_is_refused(self):
        script = f"ulimit -f {3 << 20}; yes | {world.BIN}/enfilade secret put shop/endless"
        done = world.execute(["sh", "-c", script], self.w.env_of(founded.OWNER))
        self.assertEqual((done.code, self.get("endless")), (2, None), done.err)
        self.assertIn("--from", done.err)

    def test_a_file_that_readers_read_differently_is_not_imported(self):
        done = self.imported("reference", REFERENCE, code=None)
        self.assertEqual((self.get("reference/database_url"), self.get("reference/db_user"), done.code), (None, None, 2))
        self.imported("reference", REFERENCE.replace("${DB_USER}:${DB_PASSWORD}", "shop:s3cr3t"))
        self.assertEqual(self.get("reference/database_url"), b"postgres://shop:s3cr3t@db/shop")

        for i, value in enumerate(("pa$word", "pa#word", "$(cat token)", "`cat token`")):
            self.assertIn("single quotes", self.imported("quoted", f"K{i}={value}\n", code=2).err)
            self.imported("quoted", f"K{i}='{value}'\n")
            self.assertEqual(self.get(f"quoted/k{i}"), value.encode())

        self.assertIn("use JSON", self.imported("literal", "K='pa${word}'\n", code=2).err)
        self.imported("literal", json.dumps({"K": "pa${word}"}))
        self.assertEqual(self.get("literal/k"), b"pa${word}")

    def test_an_import_does_not_succeed_while_workloads_get_an_old_value(self):
        self.imported("again", "A=old\n")
        done = self.imported("again", "A=new\nB=new\n", code=None)
        self.assertEqual((done.code, self.get("again/a"), self.get("again/b")), (3, b"old", None))

        self.imported("again", "A=new\nB=new\n", "--replace", "--if-absent", code=2)
        self.imported("again", "A=new\nB=new\n", "--if-absent")
        self.assertEqual((self.get("again/a"), self.get("again/b")), (b"old", b"new"))
        self.imported("again", "A=new\nB=new\n", "--replace")
        self.assertEqual(self.get("again/a"), b"new")

    def test_the_advice_of_an_interrupted_import_finishes_it(self):
        """The import stops after it has stored the entries, because it cannot write the file of names."""
        names = self.home / "stopped.env"
        for value, options in (("1", ()), ("2", ("--replace",))):
            names.unlink(missing_ok=True)
            names.symlink_to("/dev/full")
            stopped = self.imported("stopped", f"A={value}\n", "--write-env-file", names, *options, code=6)
            names.unlink()
            advised = re.findall(r"again with (--\S+)", stopped.err)
            self.assertEqual(advised, list(options) or ["--if-absent"])
            self.imported("stopped", f"A={value}\n", "--write-env-file", names, *advised)
            self.assertEqual(self.workload("run", "--env-file", names, "--", "printenv", "A").stdout, f"{value}\n".encode())

    def test_an_empty_entry_is_an_empty_variable(self):
        names = self.home / "empty.env"
        self.assertIn("empty/aws_bucket", self.imported("empty", "DB_PASSWORD=s3cr3t\nAWS_BUCKET=\n", "--write-env-file", names).out)
        self.assertEqual(self.workload("run", "--env-file", names, "--", "printenv", "AWS_BUCKET", "DB_PASSWORD").stdout, b"\ns3cr3t\n")

    def test_a_skipped_entry_keeps_its_variable(self):
        names = self.home / "skipped.env"
        self.imported("skipped", "A=old\nB=old\n", "--write-env-file", names)
        self.imported("skipped", "A=new\nB=\n", "--write-env-file", names, "--replace", "--skip-empty")
        self.assertEqual(self.workload("run", "--env-file", names, "--", "printenv", "A", "B").stdout, b"new\nold\n")

    def test_an_empty_entry_is_not_skipped_while_its_secret_has_a_value(self):
        self.imported("emptied", "A=old\nB=old\n")
        for options in ((), ("--replace",), ("--if-absent",)):
            refused = self.imported("emptied", "A=\nC=new\n", *options, code=3)
        self.assertEqual((self.get("emptied/a"), self.get("emptied/c")), (b"old", None))

        self.imported("emptied", "A=\nB=new\n", "--replace", "--skip-empty")
        self.assertEqual((self.get("emptied/a"), self.get("emptied/b")), (b"old", b"new"))
        self.owner(*re.search("`enfilade (.*?)`", refused.err)[1].split(), "--yes")
        self.imported("emptied", "A=\nC=new\n")
        self.assertEqual((self.get("emptied/a"), self.get("emptied/c")), (None, b"new"))

    def test_white_space_from_a_pipe_replaces_no_value(self):
        self.put("blank", b"right")
        for value in (b"\n", b" \t\r\n", b"\xef\xbb\xbf\r\n", b"\n" * 5000):
            done = self.put("blank", value, code=None)
            self.assertEqual((self.get("blank"), done.code), (b"right", 2))

        (self.home / "blank").write_bytes(b" \n")
        self.put("blank", b"", "--from", "blank")
        self.assertEqual(self.get("blank"), b" \n")

    def test_a_line_with_a_newline_replaces_no_value(self):
        self.put("echoed", b"right")
        for value in (b"hunter2\n", b"hunter2\r\n", b"hunter2\n\n", "p\u00e4ss word\n".encode(), b"#hunter2\n", b"{hunter2}\n", b'"hunter2"\n',
                      b"1234\n", b"aHVudGVyMjI=\n", b"NB2W45DFOIZA====\n", b"Xk3=a$bC9\n", b"x" * 70000 + b"\n"):
            with self.subTest(value[:20]):
                refused = self.put("echoed", value, code=None)
                self.assertEqual((self.get("echoed"), refused.code), (b"right", 2))
                self.assertNotIn(value.strip()[-5:].decode(), refused.err)

        advice = re.search("pipe it through `(.*?)`", refused.err)[1]
        world.execute(["sh", "-c", f"echo hunter2 | {advice} | {world.BIN}/enfilade secret put shop/echoed"], self.w.env_of(founded.OWNER))
        self.assertEqual(self.workload("run", "--env", "V=shop/echoed", "--", "sh", "-c", 'printf %s "$V"').stdout, b"hunter2")

    def test_other_values_from_stdin_keep_every_byte(self):
        for value in (b"Xk3=a$bC9", b"op://looks/like/one", b'{"a": "${B}"}\n', b"[1]\r\n", b"TOKEN=abc\n", b"A=1\nB='pa$word'\n", b"two\nlines\n",
                      b"\x01\xf0\n", b"\xef\xbb\xbfA=1\r\n"):
            self.put("kept", value)
            self.assertEqual(self.get("kept"), value)

    def test_put_refuses_the_dotenv_files_that_import_refuses(self):
        self.put("settings", b"A=right\n")
        for text in (REFERENCE, "A=1\nB=$A", "A=pa#word\n", "A=1\nA=2\n", "A = #text\nB=1\n", "A=one\\ntwo\n", f'A="encrypted:{BASE64}"\n',
                     'A="never closed\nB=1\n', "\ufeff# shop\r\n\r\nexport A=1\r\nB: 2\r\n"):
            with self.subTest(text):
                refused = self.put("settings", text.encode(), code=None)
                self.assertEqual((self.get("settings#A"), refused.code), (b"right", 2))
                self.assertIn(self.imported("refused", text, code=2).err.partition("stdin: ")[2].strip(), refused.err)

    def test_put_does_not_take_other_texts_for_dotenv_files(self):
        for text in (b"#!/bin/sh\nA=1\necho $A\n", b"[default]\nKEY=a$b\n", b"user=shop\n[client]\n", b"MZXW6===\nrecovery code\n"):
            self.put("other", text)
            self.assertEqual(self.get("other"), text)

    def test_from_stores_any_bytes(self):
        for value in (b"hunter2\n", REFERENCE.encode(), b"\n"):
            advice = re.search("give (--from .*)", self.put("any", value, code=2).err)[1]
            self.put("any", value, *advice.split())
            self.assertEqual(self.get("any"), value)

        ours, theirs = socket.socketpair()  # which is what Node.js gives a child
        with ours, theirs:
            ours.sendall(b"from a socket\n")
            ours.shutdown(socket.SHUT_WR)
            subprocess.run([world.BIN / "enfilade", "secret", "put", "shop/any", *UNCHECKED], env=self.w.env_of(founded.OWNER), stdin=theirs,
                           capture_output=True, check=True)
        self.assertEqual(self.get("any"), b"from a socket\n")

    def test_seal_refuses_what_put_refuses(self):
        stored = json.loads(self.put("sealed", b"right", "--json").out)
        command = ["seal", "--id", stored["envelope"], "--generation", 9, "--operation", "open", "--policy", stored["policy"], "--earlier", "keep"]
        command += [f"--stage={stage['name']}:{stage['need']}:{','.join(stage['members'])}" for stage in stored["stages"]]
        for value in (REFERENCE.encode(), b"hunter2\n"):
            refused = self.owner(*command, "--in", "-", stdin=value, code=None)
            self.assertEqual((self.get("sealed"), refused.code), (b"right", 2))

        self.owner(*command, *re.search("give (--in .*)", refused.err)[1].split(), stdin=b"hunter2\n")
        self.assertEqual(self.get("sealed"), b"hunter2\n")

    def test_no_ciphertext_or_reference_of_another_tool_is_imported(self):
        files = {json.dumps({"user": "shop", "key": value}): command for value, command in FOREIGN.items()}
        files |= {f'USER=shop\r\nKEY="encrypted:{BASE64}"\r\n': "dotenvx get", "USER=shop\nKEY=op://shop/db/password\n": "op inject",
                  "user: shop\nkey: !vault |\n  $ANSIBLE_VAULT;1.2;AES256;prod\n  3031\n": "ansible localhost",
                  f"user: shop\nkey: >\n  ENC[PKCS7,{BASE64}\n  {BASE64}]\n": "eyaml decrypt",
                  "apiVersion: v1\nkind: Secret\ndata:\n  key: ENC[AES256_GCM,data:YQ==]\n": "sops -d",
                  "apiVersion: ENC[AES256_GCM,data:YQ==]\nkind: ENC[AES256_GCM,data:YQ==]\nsops:\n  mac: ENC[AES256_GCM,data:YQ==]\n": "sops -d",
                  "$ANSIBLE_VAULT;1.1;AES256\n3031\n": "ansible-vault view", "\0GITCRYPT\0abc": "git-crypt unlock"}
        for i, (text, command) in enumerate(files.items()):
            with self.subTest(text):
                refused = self.imported(f"foreign{i}", text, code=2)
                self.assertRegex(refused.err, f"`[^`]*{re.escape(command)}[^`]*`")
        self.assertEqual(json.loads(self.owner("secret", "list", "shop/foreign", "--json").out)["secrets"], [])

    def test_a_value_that_only_resembles_one_is_imported(self):
        self.imported("similar", json.dumps({"vault": SIMILAR}))
        self.assertEqual([self.get(f"similar/vault/{i}").decode() for i in range(len(SIMILAR))], list(SIMILAR))

    def test_the_filter_json_writes_only_valid_json(self):
        self.put("binary", b"\xff\xfe\x01")
        self.put("fields", b"LATIN=caf\xe9\nTEXT=caf\xc3\xa9\n", *UNCHECKED)
        template = self.home / "template"
        for reference, code, printed in (("binary", 2, b""), ("fields#LATIN", 2, b""), ("fields#TEXT", 0, '"café"'.encode())):
            template.write_text(f'"{{{{ shop/{reference}|json }}}}"')
            done = self.workload("run", "--template", f"FILE={template}", "--", "sh", "-c", 'cat "$FILE"')
            self.assertEqual((done.stdout, done.returncode), (printed, code))
        self.assertEqual(self.workload("run", "--env-from", "APP_=shop/fields|json", "--", "true").returncode, 2)

    def test_months_do_not_become_minutes(self):
        self.put("lasting", b"old")
        for span in ("1m", "6m", "36m"):
            refused = self.put("lasting", b"new", "--expires", span, code=None)
            self.assertEqual((self.get("lasting"), refused.code), (b"old", 2))
        self.assertIn("could mean months", self.imported("lasting", "A=1\n", "--expires", "6m", code=2).err)
        self.assertIn("could mean months", self.owner("audit", "report", "--since", "1m", code=2).err)

        for span in (*re.findall(r"\b\d+(?:mo|min)\b", refused.err), "1w", "1y", "37m", "1h30m"):
            self.put("lasting", span.encode(), "--expires", span, "--earlier", "keep")
        self.assertEqual(self.workload("open", "shop/lasting", "--wait=1m").stdout, b"1h30m")

    def test_a_page_that_is_followed_twice_replaces_no_key(self):
        """Runs each line of the manual that generates a value and puts it, under a name of this network."""
        pages = sorted((world.TOP / "deploy/manual").rglob("*.md"))
        blocks = [block for page in pages for block in re.findall(r"(?ms)^```sh[^\n]*\n(.*?)^```$", page.read_text())]
        recipes = [line for block in blocks for line in block.splitlines() if "secret put" in line and GENERATES.search(line)]
        self.assertGreater(len(recipes), 4)
        for i, recipe in enumerate(recipes):
            with self.subTest(recipe):
                line = re.sub(r" --policy \S+", "", re.sub(r"enfilade secret put \S+", f"{world.BIN}/enfilade secret put shop/recipe{i}", recipe))
                line = line.replace("age-keygen", "openssl genpkey -algorithm ed25519")
                self.assertEqual(world.execute(["bash", "-c", line], self.w.env_of(founded.OWNER)).code, 0)
                first = self.get(f"recipe{i}")
                world.execute(["bash", "-c", line], self.w.env_of(founded.OWNER))
                self.assertEqual(self.get(f"recipe{i}"), first)

    def test_wait_takes_a_duration_after_a_space_too(self):
        self.put("awaited", b"value")
        for words in (("--wait", "40s", "--env", "V=shop/awaited", "--", "sh", "-c", 'printf %s "$V"'),
                      ("--wait", "shop/awaited", "--", "sh", "-c", "cat <&3")):
            self.assertEqual(self.workload("run", *words).stdout, b"value")

    def test_a_repeated_option_drops_no_value(self):
        done = self.put("repeated", b"value", "--expires", "30d", "--expires", "never", code=None)
        self.assertEqual((self.get("repeated"), done.code), (None, 2))


if __name__ == "__main__":
    unittest.main(verbosity=2)
