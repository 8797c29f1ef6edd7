#!/usr/bin/python3
# named_test: an operator generates a key by name and the owner stores it, on a development network. guides_test runs the usual case.
import json
import os
import tempfile
import unittest

import wording
import world

NODES = ("n1", "n2", "n3", "n4")


def sh(script, code=0):
    done = world.execute(["bash", "-euo", "pipefail", "-c", script], env, stdin=b"", cwd=home)
    assert done.code == code, f"{script}\nexit {done.code}: {done.out}{done.err}"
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
                                   (line.replace(":default:", ":other:"), 2, "no active policy"), (f"{line} --from message", 2, "--from")):
            with self.subTest(wrong):
                self.assertIn(words, sh(f"enfilade secret put mine --token-key {wrong}", code=code).err)
        sh("enfilade secret get mine", code=2)

    def test_client_yaml_lists_a_name_only_with_its_owner_or_its_envelope(self):
        sh(f"enfilade secret put shop/listed --token-key {generate('shop/listed')}")
        listing = "{ cat $ENFILADE_CONFIG; echo 'operations: [{%s}]'; } >demo/listing.yaml; export ENFILADE_CONFIG=demo/listing.yaml; "
        self.assertIn("shop/listed", sh(listing % "name: shop/listed" + "enfilade list").out)
        self.assertIn("needs both", sh(listing % f"name: listed, envelope: {'ab' * 16}" + "enfilade list", code=2).err)
        self.assertIn(wording.BAD_SECRET_NAME, sh(listing % "name: Listed" + "enfilade list", code=2).err)


if __name__ == "__main__":
    unittest.main()
