# installation: the base class of these tests: an installation that was moved to another directory, and a small network.
import base64
import contextlib
import json
import os
import pathlib
import re
import unittest

from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from cryptography.hazmat.primitives.kdf.concatkdf import ConcatKDFHash

import testnet
import world

TOP = world.TOP
HERE = pathlib.Path(__file__).resolve().parent
BUILD = world.PLAIN_BUILD
EXAMPLE = TOP / "deploy/examples/workload.c"
GIT = ["git", "-c", f"safe.directory={TOP}", "-C", TOP]
# What the node and the helpers need beyond a workload.
NOT_FOR_CLIENTS = ("lmdb", "libp11", "p11-kit-1", "libcurl", "xmlsec1-openssl", "cmocka")
OTHER_KEY_TYPES = ("p384", "ed25519", "rsa2048")


def must(*command, env=None, cwd=None, seconds=60):
    """-> its standard output"""
    done = world.execute(command, env, seconds, cwd=cwd)
    assert done.code == 0, f"{' '.join(map(str, command))}: exit {done.code}\n{done.out}{done.err}"
    return done.out


def needed(file):
    """The libraries that a program or library asks for."""
    return re.findall(r"\(NEEDED\).*\[(.*)\]", must("readelf", "-d", file))


def defined(file, *options):
    return {line.split()[-1] for line in must("nm", "--defined-only", *options, file).splitlines() if re.match(r"\w+ [^A] ", line)}


def without_the_nodes_packages(folder):
    """-> an environment in which pkg-config knows all that this machine has, but for NOT_FOR_CLIENTS"""
    folder.mkdir()
    for place in must("pkg-config", "--variable=pc_path", "pkg-config").strip().split(":"):
        for file in pathlib.Path(place).glob("*.pc"):
            if file.stem not in NOT_FOR_CLIENTS and not (folder / file.name).exists():
                (folder / file.name).symlink_to(file)
    return {**os.environ, "PKG_CONFIG_LIBDIR": str(folder)}


def jwe_for(public_key, plain):
    """RFC 7518, section 4.6: ECDH-ES with A256GCM."""
    def spelled(data):
        return base64.urlsafe_b64encode(data).decode().rstrip("=")
    sender, nonce = ec.generate_private_key(ec.SECP256R1()), os.urandom(12)
    point = {name: spelled(getattr(sender.public_key().public_numbers(), name).to_bytes(32, "big")) for name in "xy"}
    header = spelled(json.dumps({"alg": "ECDH-ES", "enc": "A256GCM", "epk": {"kty": "EC", "crv": "P-256", **point}}).encode())
    key = ConcatKDFHash(hashes.SHA256(), 32, b"\0\0\0\7A256GCM" + bytes(8) + b"\0\0\1\0").derive(sender.exchange(ec.ECDH(), public_key))
    sealed = AESGCM(key).encrypt(nonce, plain, header.encode())
    return ".".join([header, "", spelled(nonce), spelled(sealed[:-16]), spelled(sealed[-16:])])


class Installed(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        # The stages' audit is `local`, so a node that hangs delays no other.
        cls.w = testnet.Network("builds", rules=testnet.gate_and_final(), fake_clock=True, limits={"begins_per_minute": 100000, "leaf_hours": 96})
        cls.addClassCleanup(cls.w.close)
        cls.w.localnet("start")
        cls.tmp, cls.prefix = cls.w.tmp, cls.w.tmp / "usr"
        must("cmake", "--install", BUILD / "orchestrator", "--prefix", cls.tmp / "first")
        (cls.tmp / "first").rename(cls.prefix)
        cls.lib = next(cls.prefix.rglob("libenfilade.so")).parent
        cls.env = {**os.environ, "PKG_CONFIG_PATH": str(cls.lib / "pkgconfig"), "LD_LIBRARY_PATH": str(cls.lib)}

    @classmethod
    def pkg_config(cls, *options):
        return must("pkg-config", *options, "enfilade", env=cls.env).split()

    def assert_opens(self, program, env=None):
        """A program made of deploy/examples/workload.c."""
        done = world.execute([program, self.w.config(), "unlock"], env)
        self.assertEqual((done.code, done.out.count("opened 11 bytes")), (0, 2), done)
        self.assertIn("stage final, node n3: released its share", done.out)
        return done

    @classmethod
    def stranger(cls):
        """-> the client.yaml of a device that has a certificate, and is in no inventory"""
        net, config = cls.w.net, cls.w.config("stranger")
        cls.w.run("device", "enroll", "local", "--id", "stranger", "--out", net / "devices/stranger", "--ca-cert", net / "ca/device-ca.pem",
                  "--ca-key", net / "ca/device-ca.key", "--inventory", net / "config/inventory.note")
        config.write_text(cls.w.config().read_text().replace("devices/web-1/", "devices/stranger/"))
        return config

    @classmethod
    def forgetful(cls):
        """-> a client.yaml whose state cannot be written, which is worth a notice"""
        config = cls.w.config("forgetful")
        config.write_text(cls.w.config().read_text().replace("\nstate: state\n", "\nstate: client.yaml/state\n"))
        return config

    @classmethod
    def keys(cls):
        """Creates the P-256 keys "sign" and "decrypt" and one key of each of OTHER_KEY_TYPES in n3's token.

        Returns a client.yaml that knows them, and the public key for each name."""
        net, text, publics = cls.w.net, cls.w.config().read_text(), {}
        owner = re.search(r"owner: (\S+)", text)[1]
        for name in ("sign", "decrypt", *OTHER_KEY_TYPES):
            use, kind = ("sign", name) if name in OTHER_KEY_TYPES else (name, "p256")
            id_, public = os.urandom(16).hex(), cls.tmp / f"{name}.pem"
            made = cls.w.token_key("n3", id_, use, "--type", kind)
            assert made.code == 0, made.err
            public.write_text(made.out)
            cls.w.seal("--use", use, "--public-key", public, id_=id_, out=net / f"client/documents/envelope-{id_}.note")
            text = re.sub(r"(?m)^operations:.*\n", rf"\g<0>  - {{name: {name}, operation: unlock, envelope: '{id_}', owner: {owner}}}\n", text)
            publics[name] = serialization.load_pem_public_key(public.read_bytes())
        cls.w.config("keys").write_text(text)
        return cls.w.config("keys"), publics

    @classmethod
    def with_secrets(cls, **values):
        """Stores these secrets, and returns a client.yaml that knows them too."""
        text, config = cls.w.config().read_text(), cls.w.config("-".join(values))
        owner = re.search(r"owner: (\S+)", text)[1]
        for name, value in values.items():
            id_ = os.urandom(16).hex()
            cls.w.seal(secret=value, id_=id_, out=cls.w.net / f"client/documents/envelope-{id_}.note")
            text = re.sub(r"(?m)^operations:.*\n", rf"\g<0>  - {{name: {name}, operation: unlock, envelope: '{id_}', owner: {owner}}}\n", text)
        config.write_text(text)
        return config

    @classmethod
    def next_generation(cls):
        """-> (an envelope that nobody has seen yet, where the workload would find it)"""
        first, = cls.w.net.glob("config/envelope-*.note")
        cls.w.seal(generation=2, out=cls.tmp / first.name)
        return cls.tmp / first.name, cls.w.net / "client/documents" / first.name

    @contextlib.contextmanager
    def last_stage_hangs(self):
        self.w.freeze([self.w.pid("n3")])
        try:
            yield
        finally:
            self.w.thaw([self.w.pid("n3")])
