#!/usr/bin/python3
# evidence_test: honest workloads pass the enforced TPM check with every type of key and every form of evidence.
import pathlib
import re
import shutil
import unittest

import machines
import setup_page
import tpm_checks
from setup_page import VALUE

ATTESTER = pathlib.Path(__file__).with_name("attester")


class Evidence(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        net = cls.net = setup_page.Network()
        cls.addClassCleanup(net.close)
        shutil.copy(ATTESTER, net.programs / "bin")
        tpm_checks.assert_checked(net, *tpm_checks.admitted(net, "n1"))
        cls.tcti = net.tpm_of(net["web-1"])

    def built_in(self, key):
        return f'{{kind: tpm2, device: "{self.tcti}", key: {key}}}'

    def external(self, form, key="p256"):
        return f'{{kind: command, command: [attester, {form}, "{self.tcti}", {key}]}}'

    def run_with(self, attesters, command="secret get shop/db", code=0):
        web = self.net["web-1"]
        enrolled = web.run("cat /etc/enfilade/client.yaml").out
        config, count = re.subn(r"(?m)^attester:.*\n(?: .*\n)*", f"attesters: [{', '.join(attesters)}]\n", enrolled)
        self.assertEqual(count, 1, config)
        web.run("cat >/etc/enfilade/other.yaml", stdin=config.encode())
        return web.run(f"ENFILADE_CONFIG=/etc/enfilade/other.yaml enfilade {command}", code=code)

    def test_every_type_of_attestation_key(self):
        net, keys = self.net, {"web-2": "rsa2048", "web-3": "rsa3072", "web-4": "p384"}
        for number, (name, key) in enumerate(keys.items(), 200):
            net.enroll(net.add(name, number), f"enfilade enroll {net.invitation} --ak {key}")
        net.each(("bob", "carol"), f"add --workloads {','.join(keys)} --for shop/")
        net.finish_enrolling()

        for name, key in keys.items():
            with self.subTest(key):
                self.assertIn(f"key: {key}", net[name].run("cat /etc/enfilade/client.yaml").out)
                self.assertEqual(net.do(name, "secret get shop/db").out, VALUE)

    def test_every_form_of_a_quote(self):
        for form in ("parts", "sized-parts", "message"):
            with self.subTest(form):
                self.assertEqual(self.run_with([self.external(form)]).out, VALUE)

    def test_two_attesters_of_which_one_has_the_enrolled_key(self):
        self.run_with([self.built_in("p384")], code=3)
        for pair in ((self.built_in("p256"), self.external("parts", "p384")), (self.external("message"), self.built_in("p384")),
                     (self.external("parts"), self.external("message", "p384")), (self.external("parts"), self.external("message"))):
            for attesters in (pair, pair[::-1]):
                with self.subTest(attesters):
                    self.assertEqual(self.run_with(attesters).out, VALUE)

    def test_secrets_that_share_a_walk(self):
        names = [f"S{number}" for number in range(6)]
        for name in names:
            self.net.do("carol", f"secret put shop/{name.lower()}", stdin=name.encode())
        options = " ".join(f"--env {name}=shop/{name.lower()}" for name in names)

        self.net["web-1"].run("rm -f /tmp/quotes")
        self.assertEqual(self.run_with([self.external("parts")], f"run {options} -- printenv {' '.join(names)}").out.split(), names)
        self.assertLess(int(self.net["web-1"].run("wc -l </tmp/quotes").out), len(names))


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
