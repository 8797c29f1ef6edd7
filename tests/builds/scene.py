# scene: what a developer starts from: an installation that was moved after it was made, and a small network.
import contextlib
import os
import pathlib
import re
import sys
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "lib"))
import small
import world

TOP = world.TOP
HERE = pathlib.Path(__file__).resolve().parent
BUILD = world.BIN.resolve().parent
EXAMPLE = TOP / "deploy/examples/workload.c"
GIT = ["git", "-c", f"safe.directory={TOP}", "-C", TOP]
# What the node and the helpers need beyond a workload.
NOT_FOR_CLIENTS = ("lmdb", "libp11", "p11-kit-1", "libcurl", "xmlsec1-openssl", "cmocka")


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


class Scene(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        small.POLICY = small.POLICY.replace("audit: confirmed", "audit: local")  # a node that hangs holds up no other
        cls.w = small.Small("builds")
        cls.addClassCleanup(cls.w.close)
        for file in cls.w.net.glob("nodes/*/node.yaml"):
            file.write_text(file.read_text().replace("limits: {", "limits: {begins_per_minute: 100000, "))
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
    def next_generation(cls):
        """-> (an envelope that nobody has seen yet, where the workload would find it)"""
        first, = cls.w.net.glob("config/envelope-*.note")
        cls.w.run("seal", "--config", cls.w.config(), "--operation", "unlock", "--policy", cls.w.net / "config/policy-plain.note", "--id",
                  first.stem.removeprefix("envelope-"), "--generation", 2, "--stage", "gate:1:n1,n2", "--stage", "final:1:n3", "--owner-key",
                  cls.w.net / "keys/owner-dba.pem", "--in", cls.w.dir / "secret", "--out", cls.tmp / first.name)
        return cls.tmp / first.name, cls.w.net / "client/documents" / first.name

    @contextlib.contextmanager
    def last_stage_hangs(self):
        self.w.freeze([self.w.pid("n3")])
        try:
            yield
        finally:
            self.w.thaw([self.w.pid("n3")])
