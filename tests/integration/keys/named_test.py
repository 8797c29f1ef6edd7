#!/usr/bin/python3
# named_test: an operator generates a key by name and the owner stores it, on a development network. guides_test runs the usual case.
import json
import os
import tempfile
import unittest

from signing_examples import examples
from terminal import Terminal
import wording
import world

NODES = ("n1", "n2", "n3", "n4")


def sh(script, code=0):
    done = world.execute(["bash", "-euo", "pipefail", "-c", script], env, stdin=b"", cwd=home)
    assert code in (None, done.code), f"{script}\nexit {done.code}: {done.out}{done.err}"
    return done


def setUpModule():
    global home, env
    home = unittest.enterModuleContext(tempfile.TemporaryDirectory(prefix="enf-keys-"))
    env = {**os.environ, "PATH": f"{world.BIN}:/usr/bin:/bin", "HOME": home, "ENFILADE_CONFIG": f"{home}/demo/client.yaml"}
    unittest.addModuleCleanup(sh, "enfilade dev stop demo")
    sh("enfilade dev start demo; echo hello >message")


def generate(name, node="n3", options=""):
    return sh(f"enfilade node key {name} --policy default --dir demo/net/nodes/{node} {options}").out.strip()


def signs(name):
    return "Verified OK" in sh(f"""enfilade sign {name} --public >key.pem; enfilade sign {name} --in message >signature
        openssl dgst -sha256 -verify key.pem -signature signature message""").out


class NamedKeys(unittest.TestCase):
    def test_any_node_can_hold_the_key_and_serves_only_the_last_stage(self):
        for node in NODES:
            with self.subTest(node):
                stored = json.loads(sh(f"enfilade secret put at/{node} --json --token-key {generate(f'at/{node}', node)}").out)
                gate, vault = (sorted(stage["members"]) for stage in stored["stages"])
                self.assertEqual((gate, vault), ([other for other in NODES if other != node], [node]))
                self.assertTrue(signs(f"at/{node}"))

    def test_both_commands_can_be_repeated_but_a_value_does_not_replace_the_key(self):
        line = generate("again", options="--type p384")
        self.assertEqual(json.loads(generate("again", options="--json"))["reference"], line)
        sh(f"enfilade secret put again --token-key {line}")
        self.assertIn("version 2", sh(f"enfilade secret put again --token-key {line}").out)
        self.assertIn("token key", sh("enfilade secret put again --from message", code=2).err)
        self.assertTrue(signs("again"))

    def test_each_type_is_imported_and_the_audit_finds_a_certificate_that_it_has_signed(self):
        for name, new in (("p256", "ec -pkeyopt group:P-256"), ("p384", "ec -pkeyopt group:P-384"), ("ed25519", "ed25519"),
                          ("rsa2048", "rsa:2048"), ("rsa3072", "rsa:3072"), ("rsa4096", "rsa:4096")):
            with self.subTest(name):
                sh(f"openssl req -x509 -newkey {new} -nodes -keyout old.pem -subj /CN=old -out code.crt")
                line = generate(name, options="--import - <old.pem")
                self.assertEqual(generate(name), line)
                sh(f"enfilade secret put {name} --policy default --token-key {line}; enfilade sign {name} --in message >other.sig")
                self.assertEqual(sh(f"enfilade sign {name} --public").out, sh("openssl pkey -in old.pem -pubout").out)

                lookup = examples("Find who asked for a signature")[1].replace("--secret code", f"--secret {name}")
                sh(lookup, code=3)
                digest = sh(f"""openssl asn1parse -in code.crt -strparse 4 -noout -out signed
                    enfilade sign {name} --in signed >/dev/null; sha256sum signed""").out[:64]
                self.assertRegex(sh(lookup).out, rf"\A(?!.*ended).* granted .*\n    secret .*\n    ended .*\n.*: {digest}\n(    .*\n)*\Z")

        self.assertIn("was imported", sh("enfilade secret show p256").out)
        self.assertIn("no raw signature", sh("enfilade audit lookup --secret p256 --signature code.crt", code=2).err)

    def test_the_audit_shows_digests_and_says_what_it_has_compared(self):
        sh(f"enfilade secret put logged --token-key {generate('logged')}; enfilade sign logged --in message >first.sig")
        self.assertIn(sh("sha256sum message").out[:64], sh("enfilade audit report --secret logged").out)
        self.assertIn("of the whole file were compared", sh("enfilade audit lookup first.sig", code=3).err)
        sh(f"enfilade secret put logged --if-version 1 --token-key {generate('logged', 'n4')}")
        self.assertIn("Verify the signed file too", sh("enfilade audit lookup --secret logged --signature first.sig").err)

    def test_another_public_key_needs_consent_and_is_printed_even_without_the_configuration_server(self):
        first, second = generate("moved"), generate("moved", "n4")
        before = sh(f"enfilade secret put moved --token-key {first} >&2; enfilade sign moved --public").out
        sh(f"enfilade secret put moved --token-key '{first} {second}'", code=2)
        asked = Terminal([world.BIN / "enfilade", "secret", "put", "moved", "--token-key", second], env)
        asked.shows(r"another public key.*\n.*\[y/N\] ")
        asked.types("No\n")
        self.assertEqual(asked.ends(), 2)

        sh("enfilade node stop --dir demo/net/nodes/c1")
        self.addCleanup(sh, "enfilade dev start demo")
        self.assertIn("add --if-version 1", sh(f"enfilade secret put moved --token-key {second}", code=3).err)
        self.assertIn("version 2", sh(f"enfilade secret put moved --if-version 1 --token-key {second}").out)
        self.assertNotEqual(sh("enfilade sign moved --public").out, before)

    def test_plan_names_the_keys_that_would_become_unusable(self):
        sh(f"enfilade secret put stranded --token-key {generate('stranded', 'n2')}; enfilade plan --export network.yaml")
        said = sh("sed -i '/name: n2,/d' network.yaml; enfilade plan network.yaml --allow-removals 2>&1", code=2).out
        self.assertRegex(said, r"The signing key stranded \(version 1\) closes")
        said = sh("enfilade reseal --owner-key demo/net/keys/owner-owner.pem --out resealed --replace n2=n1 --dry-run 2>&1 || :").out
        self.assertRegex(said, "stranded.*resealing cannot move it")

    def test_get_gives_the_public_key_with_a_hint(self):
        sh(f"enfilade secret put hinted --token-key {generate('hinted')}")
        got, public = sh("enfilade secret get hinted | openssl pkey -pubin -inform DER"), sh("enfilade sign hinted --public")
        self.assertEqual(got.out, public.out)
        self.assertIn("`enfilade sign`", got.err)
        self.assertNotIn("`enfilade sign`", public.err + sh("enfilade secret get hinted --json").err)

    def test_a_line_that_could_never_sign_is_not_stored(self):
        line = generate("mine")
        for wrong, code, words in ((line.replace("mine", "yours", 1), 2, "another name"), (line[:-8], 2, "whole line"), ("''", 2, "whole line"),
                                   (line.replace(":sign:", ":verify:"), 2, "whole line"), (line.replace(":n3:", ":n9:"), 3, "admit n9"),
                                   (line.replace(":default:", ":other:"), 2, "no active policy"), (f"{line} --from message", 2, "--from"),
                                   (f"{line} --policy other", 2, "only under the policy default")):
            with self.subTest(wrong):
                self.assertIn(words, sh(f"enfilade secret put mine --token-key {wrong}", code=code).err)
        sh("enfilade secret get mine", code=2)

    def test_node_key_refuses_a_policy_that_could_never_use_the_key(self):
        sh("mkdir odd; enfilade plan --export odd/network.yaml")
        nodes = json.loads(sh("enfilade network status --json || :").out)["nodes"]
        n3, n4 = (node["operator"] for node in nodes if node["node"] in ("n3", "n4"))
        self.assertNotEqual(n3, n4)
        sh(f"""new='enfilade policy new --defaults --needs 1,1'; cd odd
            $new --name elsewhere | sed 's/- name: vault/&\\n    operators: [{n4}]/' >policies/elsewhere.yaml
            $new --name foreign --workloads '*' --owners "$(enfilade document key --name erin erin.pem)" >policies/foreign.yaml
            enfilade plan network.yaml --sign --yes
            for key in erin.pem ../demo/net/keys/policy.pem; do enfilade change sign --yes --key $key; done""")

        command = "enfilade node key warned --dir demo/net/nodes/{} --policy {}".format
        world.until(lambda: sh(command("n4", "elsewhere"), code=None).code == 0, 20, "n4 has the policy, which admits it")
        self.assertIn("stage vault needs 1 nodes, and admits only 0", sh(command("n3", "elsewhere"), code=3).err)
        self.assertIn("other owners", sh(command("n3", "foreign"), code=3).err)
        self.assertIn("no template strict", sh(command("n3", "default --weakest strict"), code=3).err)
        self.assertIn("not its file", sh(command("n3", "policies/default.yaml"), code=2).err)

        sh("enfilade node stop --dir demo/net/nodes/n3")
        self.addCleanup(sh, "enfilade dev start demo")
        self.assertIn("cannot be checked", sh(command("n3", "default"), code=4).err)
        self.assertNotIn("warning", sh(command("n3", "default --remove")).err)

    def test_client_yaml_lists_a_name_only_with_its_owner_or_its_envelope(self):
        sh(f"enfilade secret put shop/listed --token-key {generate('shop/listed')}")
        listing = "{ cat $ENFILADE_CONFIG; echo 'operations: [{%s}]'; } >demo/listing.yaml; export ENFILADE_CONFIG=demo/listing.yaml; "
        self.assertIn("shop/listed", sh(listing % "name: shop/listed" + "enfilade list").out)
        self.assertIn("needs both", sh(listing % f"name: listed, envelope: {'ab' * 16}" + "enfilade list", code=2).err)
        self.assertIn(wording.BAD_SECRET_NAME, sh(listing % "name: Listed" + "enfilade list", code=2).err)


if __name__ == "__main__":
    unittest.main()
