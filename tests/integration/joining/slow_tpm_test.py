#!/usr/bin/python3
# slow_tpm_test: a TPM that takes longer for an RSA key than a signer waits can enrol.
import time
import unittest

import quote_hook
from founded import Founded

CREATE_PRIMARY = bytes.fromhex("00000131")
RSA_2048 = bytes.fromhex("0800 00000000")  # the bits and the exponent in a template
DERIVATION_S = 35


class SlowTpm(unittest.TestCase):
    def test_its_keys_are_derived_only_for_the_request(self):
        w = Founded("slow-tpm", tpm=False)
        self.addCleanup(w.close)
        relay = quote_hook.Relay(w, w.tcti("web-2"))
        self.addCleanup(relay.server_close)
        self.addCleanup(relay.shutdown)
        derived = []

        def on_command(command):
            """No signer waits for the request, so only the derivations after it need to be slow."""
            if command[6:10] == CREATE_PRIMARY and RSA_2048 in command:
                derived.append(command)
                time.sleep(DERIVATION_S if "web-2" in [row["name"] for row in w.described["workloads"]] else 0)
        relay.on_command = on_command

        w.enroll("web-2", "--tcti", relay.tcti, "--ek", "rsa2048", "--ak", "rsa2048", tpm=False)
        loaded = w.tool("/usr/bin/tpm2_getcap", "-T", w.tcti("web-2"), "handles-transient")
        self.assertEqual(loaded, "", "other programs can use the TPM while `enroll` waits")
        w.change("erin")
        self.assertEqual(len(derived), 2, "the endorsement key and the attestation key")
        self.assertTrue((w.etc("web-2") / "client.yaml").exists())


if __name__ == "__main__":
    unittest.main()
