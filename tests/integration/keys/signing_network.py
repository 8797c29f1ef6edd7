# signing_network: a network with token keys of several types, in which tests run the examples of the PKCS#11 module.
import os
import re

from cryptography.hazmat.primitives import serialization

import testnet
import token_keys

MODULE = os.path.realpath(os.environ["ENFILADE_MODULE"])


class SigningNetwork(testnet.Network):
    """n1 is the gate, and n2 holds the keys. `public` has each key's public half, which is also in NAME.pem."""

    def __init__(self, types):
        """types: {the name of a key: its type}"""
        super().__init__("signing", 2, mirrors=False, config_server=False, policy="keys", operations=["serve"], sealed_to=())
        self.secrets.clear()
        self.make_patient()
        self.public = {}
        for name, kind in types.items():
            self.generate(name, kind)
        self.localnet("start")
        for name in types:
            self.seal_key(name)

    def generate(self, name, kind):
        made = self.token_key("n2", self.add_secret(name, "serve"), "sign", "--type", kind)
        assert made.code == 0, made.err
        (self.dir / f"{name}.pem").write_text(made.out)
        self.public[name] = serialization.load_pem_public_key(made.out.encode())

    def seal_key(self, name, public=None, use="sign", code=0):
        return self.seal("--use", use, "--public-key", self.dir / f"{public or name}.pem", name=name, to=("gate:1:n1", "final:1:n2"),
                         out=self.client_envelope(name), code=code)

    def set_certificate(self, name, path):
        """`add_secret` removes it again."""
        self.config().write_text(re.sub(rf"\{{name: {name},( certificate: \S+)?", f"{{name: {name}, certificate: {path},", self.config().read_text()))

    def sh(self, script):
        return token_keys.sh(self, f"export HOME=$PWD MODULE='{MODULE}'\n{script}")

    def succeeds(self, script):
        """Returns stdout and stderr."""
        done = self.sh(script)
        assert done.code == 0, f"{script}\nexit {done.code}: {done.out}{done.err}"
        return done.out + done.err
