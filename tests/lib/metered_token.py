# metered_token: tokens of any profile whose PKCS#11 calls are recorded and take as long as in a device (shims/pkcs11_meter.c).
"""    w = Network("slow", init=False)
    tokens = metered_token.provide(w, profile=2)     # {node: MeteredToken}
    w.init()
    tokens["n1"].slow_down(metered_token.networked(35))

The times are models. No figure here was measured on hardware."""
import collections
import concurrent.futures
import re
import shutil

import pkcs11_tokens
import world

Model = collections.namedtuple("Model", "delays_ms serial")
INSTANT = Model({}, False)
# Yubico's product overview gives 121 to 137 ms for Ed25519 on such texts, and 73 ms for ECDSA. ECDH is assumed to cost about as much as ECDSA.
YUBIHSM2 = Model({"DeriveKey.ecdh": 70, "Sign": 130, "Sign.other": 105, "Sign.ecdsa": 73, "Login": 100}, True)
YUBIHSM2_PROFILE = 4
QUIRKS = {2: "kdf-only", 4: "readable"}  # what leaves a token only this profile


def networked(ms):
    """An HSM that is so far away, and serves its sessions in parallel."""
    return Model({"*": ms}, False)


def tag_profile(profile):
    return 2 if profile == 2 else 1


class Meter:
    """`module` is a PKCS#11 module that wraps the given one."""

    def __init__(self, directory, inner):
        self.dir = directory
        directory.mkdir()
        (directory / "inner.so").symlink_to(inner)
        (directory / "calls").touch()
        self.module = shutil.copy(world.SHIMS / "libpkcs11_meter.so", directory / "module.so")

    def slow_down(self, model):
        """It applies from the next call on."""
        (self.dir / "new").write_text("".join(f"{name} {ms}\n" for name, ms in model.delays_ms.items()))
        (self.dir / "new").rename(self.dir / "delays")
        if model.serial:
            (self.dir / "serial").touch()
        else:
            (self.dir / "serial").unlink(missing_ok=True)

    def calls(self):
        """The names of all calls that have begun, in order."""
        return [line.partition(" ")[2] for line in (self.dir / "calls").read_text().splitlines()]

    def count(self, *names):
        """{pid: how many calls it has begun whose name starts with one of these}"""
        lines = map(str.split, (self.dir / "calls").read_text().splitlines())
        return collections.Counter(int(pid) for pid, name in lines if name.startswith(names))


class MeteredToken(Meter):
    """An initialised token without keys. `configuration` has its lines for tokend.yaml. With profile 3 (NSS), the log keys are in a
    second token, whose calls are not metered."""

    def __init__(self, profile, directory):
        self.token = pkcs11_tokens.Token("nss" if profile == 3 else "softhsm", directory)
        if profile in QUIRKS:
            self.token.wrap()
            self.token.begin(QUIRKS[profile])
        super().__init__(directory / "meter", self.token.module)
        (self.dir / "renamed").touch()
        self.token.module = self.module
        self.configuration = self.token.configuration(tag_profile(profile))
        assert f"\nprofile: {profile}" in self.configuration, self.configuration


def attach(w, node):
    """Meters the SoftHSM token of a node that exists already, from its next start on. Returns the Meter."""
    meter, file = Meter(w.dir / f"meter-{node}", pkcs11_tokens.SOFTHSM), w.net / f"nodes/{node}/tokend.yaml"
    file.write_text(re.sub(r"(?m)^module:.*", f"module: {meter.module}", file.read_text()))
    return meter


def provide(w, profile):
    """Gives each HSM node of a testnet.Network such a token, before `init`. Returns {node: MeteredToken}."""
    with concurrent.futures.ThreadPoolExecutor() as threads:
        tokens = dict(zip(w.nodes, threads.map(lambda node: MeteredToken(profile, w.dir / f"token-{node}"), w.nodes)))
    for node, token in tokens.items():
        (w.dir / f"{node}.yaml").write_text(token.configuration)
        w.entries[node] |= {"token": f"{node}.yaml", "vendor": "model"}
    w.spec["tag_profile"] = tag_profile(profile)
    return tokens
