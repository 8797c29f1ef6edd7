#!/usr/bin/python3
# values_test: with the defaults, no command stores or delivers another value than the user meant.
import json
import re
import subprocess
import unittest

import founded
import world

REFERENCE = "DB_USER=shop\nDB_PASSWORD=s3cr3t\nDATABASE_URL=postgres://${DB_USER}:${DB_PASSWORD}@db/shop\n"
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
        for value, options in ((b"\n", ()), (b" \t\r\n", ()), (b"\xef\xbb\xbf\r\n", ()), (b"\n" * 5000, ()), (b"\n", ("--from", "/dev/stdin"))):
            done = self.put("blank", value, *options, code=None)
            self.assertEqual((self.get("blank"), done.code), (b"right", 2))

        (self.home / "blank").write_bytes(b" \n")
        self.put("blank", b"", "--from", "blank")
        self.assertEqual(self.get("blank"), b" \n")

    def test_the_filter_json_writes_only_valid_json(self):
        self.put("binary", b"\xff\xfe\x01")
        self.put("fields", b"LATIN=caf\xe9\nTEXT=caf\xc3\xa9\n")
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

        for span in (*re.findall(r"\b\d+[ds]\b", refused.err), "37m", "1h30m"):
            self.put("lasting", span.encode(), "--expires", span)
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
                line = line.replace("age-keygen", "openssl rand -hex 8")
                self.assertEqual(world.execute(["bash", "-c", line], self.w.env_of(founded.OWNER)).code, 0)
                first = self.get(f"recipe{i}")
                world.execute(["bash", "-c", line], self.w.env_of(founded.OWNER))
                self.assertEqual(self.get(f"recipe{i}"), first)

    def test_wait_takes_a_duration_after_a_space_too(self):
        self.put("awaited", b"value")
        for words in (("--wait", "40s", "--env", "V=shop/awaited", "--", "sh", "-c", 'printf %s "$V"'), ("--wait", "shop/awaited", "--", "sh", "-c", "cat <&3")):
            self.assertEqual(self.workload("run", *words).stdout, b"value")

    def test_a_repeated_option_drops_no_value(self):
        done = self.put("repeated", b"value", "--expires", "30d", "--expires", "never", code=None)
        self.assertEqual((self.get("repeated"), done.code), (None, 2))


if __name__ == "__main__":
    unittest.main(verbosity=2)
