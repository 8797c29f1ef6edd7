# archive_test: the archive works in a root that has no system, as an ordinary user, on the network of setup.md.
"""It packs the present build. With ENFILADE_LONG=ON, it tests the archives of deploy/make-archives instead."""
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import unittest

import archives
import cache
from fake_evidence import pki
import founded
import installed
from platform_page import MANUAL, blocks
import token_services
import world

if os.geteuid() != 0:
    print("skipped: entering another root needs root")
    sys.exit(77)

IS_LONG = os.environ.get("ENFILADE_LONG") == "ON"
PLACE = "/a b:c;d"  # the loader splits its lists of paths at these characters
ENFILADE = f"{PLACE}/enfilade/bin/enfilade"
HOME = {"HOME": "/home"}
WORKLOAD = {"ENFILADE_CONFIG": "/home/workload/client.yaml"}
ONLY_FIPS = b"openssl_conf = init\n[init]\nalg_section = algorithms\n[algorithms]\ndefault_properties = fips=yes\n"
SOFTHSM = "/usr/lib/softhsm/libsofthsm2.so"

# A library that needs a newer C library than the archive's, as Debian 13's jemalloc does through libstdc++.
NEWER_LIBRARY = """echo 'GLIBC_2.99 { global: added; };' >versions
echo 'void added(void) {}' | gcc -shared -nostdlib -Wl,-soname,libc.so.6,--version-script=versions -o newer-libc -x c -
echo 'void added(void); void use(void) { added(); }' | gcc -shared -fPIC -nostdlib -o newer.so -x c - -x none ./newer-libc"""


def setUpModule():
    global w, root, files, tree
    w = founded.Administered("archive", complete=False)
    unittest.addModuleCleanup(w.close)
    if IS_LONG:
        printed = subprocess.check_output([world.TOP / "deploy/make-archives"], text=True)
        files = {found[2]: pathlib.Path(found[1]) for found in re.finditer(r"(?m)^\w{64}  (.*-(\w+)\.tar\.gz)$", printed)}
    else:
        files = {"amd64": archives.pack(w.dir)}

    root = archives.Root(w.home("web-2"))
    tree = archives.unpack(files["amd64"], root.path / PLACE[1:])
    root.directory("/home")
    waiting = enroll_root()
    found_network(w, lambda *words, **how: root.run(ENFILADE, *words, env=HOME, **how))
    waiting.communicate(timeout=30 * world.PATIENCE)
    assert waiting.returncode == 0


def found_network(network, dave):
    """Dave runs his commands with this function. He is the owner and one of the two administrators who sign, and puts a secret."""
    for number in range(1, 5):
        network.join(f"n{number}")
    network.connect_holders()
    line = dave("connect", network.invitation, "--name", "dave", "--no-passphrase").out
    network.describe("holders", "dave", key=re.search(r"key: \"?([^\s\"}]+)", line)[1])
    network.described["administrators"].append("dave")
    network.described["owners"] = [{"holder": "dave", "prefix": "dave/"}]
    network.enroll("web-1")

    network.plan("c1", "--sign", "--yes")
    dave("change", "sign", network.planned)
    network.sign("alice")
    network.settle()
    dave("secret", "put", "dave/db", stdin=b"dave's value")


def enroll_root():
    """The root becomes the workload web-2, with a software TPM. Returns the command that waits for the change."""
    tcti = w.tcti("web-2").replace(str(root.path), "")
    subprocess.run(["chown", "-R", str(archives.USER), root.path / "tpm"], check=True)
    command = root.command(ENFILADE, "enroll", w.invitation, "--name", "web-2", "--tcti", tcti, "--dir", "/home/workload", "--json", env={})
    waiting = subprocess.Popen(command, stdout=subprocess.PIPE)
    unittest.addModuleCleanup(waiting.kill)
    w.describe("workloads", "web-2", fingerprint=json.loads(world.read_line(waiting, 30))["fingerprint"])
    return waiting


def bundled(directory):
    return [line.split("\t") for line in (directory / "BUNDLED.tsv").read_text().splitlines()[1:]]


class EmptyRoot(unittest.TestCase):
    def add_file(self, name, data):
        self.addCleanup(shutil.rmtree, root.path / name.split("/")[1], ignore_errors=True)
        return root.write(name, data)

    def test_it_connects_signs_a_change_puts_a_secret_and_opens_it(self):
        self.assertEqual(root.run(ENFILADE, "secret", "get", "dave/db", env=WORKLOAD).out, "dave's value")
        self.assertEqual(w.on("web-1", "secret", "get", "dave/db").out, "dave's value")
        self.assertIn("web-2", root.run(ENFILADE, "audit", "report", "--secret", "dave/db", env=HOME | {"TMPDIR": "/home"}).out)
        self.assertEqual({path.name for path in root.path.iterdir()}, {"proc", "dev", "home", "tpm", PLACE[1:]})

    def test_a_program_keeps_its_environment_and_the_keeper_ends_its_children(self):
        root.add_reporter("/home/reporter")
        self.add_file("/foreign/libcrypto.so.3", b"the application's own")
        given = WORKLOAD | {"LD_LIBRARY_PATH": "/foreign", "OPENSSL_CONF": "/foreign/openssl.cnf"}
        self.add_file(given["OPENSSL_CONF"], ONLY_FIPS)
        words = ENFILADE, "run", "--env", "PASSWORD=dave/db", "--", "/home/reporter", "wait"
        process = self.enterContext(subprocess.Popen(root.command(*words, env=given), stdout=subprocess.PIPE))
        self.addCleanup(process.kill)
        self.assertEqual(archives.variables(world.read_line(process, 30)), given | {"PASSWORD": "dave's value"})

        (keeper,) = world.children(process.pid)
        world.until(lambda: pathlib.Path(f"/proc/{keeper}/comm").read_text() == "enf-keeper\n", 10, "the keeper runs")
        (program,) = world.children(keeper)
        world.until(lambda: world.children(program), 10, "the program has a child")
        started = [program, *world.children(program)]
        process.kill()
        world.until(lambda: not any(map(world.is_alive, started)), 10, "the keeper has ended both")

    def test_a_preloaded_library_is_only_for_the_program_that_it_starts(self):
        subprocess.run(["sh", "-ec", NEWER_LIBRARY], cwd=root.path / "home", check=True)
        root.add_reporter("/home/reporter")
        given = WORKLOAD | {"LD_PRELOAD": "/home/newer.so", "LD_AUDIT": "/home/newer.so"}
        done = root.run(ENFILADE, "run", "--env", "PASSWORD=dave/db", "--", "/home/reporter", env=given)
        self.assertEqual(archives.variables(done.out), given | {"PASSWORD": "dave's value"})
        self.assertIn("dave/db", root.run(ENFILADE, "secret", "list", env=HOME | {"LD_PRELOAD": "/home/newer.so"}).out)

    def test_commands_that_set_up_a_node_refuse_before_they_create_anything(self):
        labels = "--address", "127.0.0.1:7600", "--region", "east", "--operator", "dave"
        for words in (("network", "found", "other", "--name", "c9", *labels), ("node", "join", "n9", w.invitation, *labels),
                      ("node", "restore", "/home"), ("network", "restore", "/home")):
            with self.subTest(words[:2]):
                self.addCleanup(shutil.rmtree, root.path / "home/node", ignore_errors=True)
                done = root.run(ENFILADE, *words, "--dir", "/home/node", env=HOME | {"PATH": "/home:/bin"}, code=2)
                self.assertIn("install the package enfilade-node", done.err)
                self.assertFalse((root.path / "home/node").exists())

    def test_it_resolves_a_name_and_finds_the_cas_of_other_systems(self):
        server = token_services.serve(self, token_services.github(pki.Ca("Example"), {"job": {}}), tls_dir=w.dir)
        environment = token_services.github_environment(server, "job")
        words = f"{ENFILADE}-jwt", "github", "jwt", "/home"
        root.run(*words, env=environment, stdin=bytes(64), code=4)
        for name in ("ssl/certs/ca-certificates.crt", "pki/tls/certs/ca-bundle.crt", "ssl/ca-bundle.pem", "ssl/cert.pem"):
            with self.subTest(name):
                file = self.add_file(f"/etc/{name}", server.ca.read_bytes())
                root.run(*words, env=environment, stdin=bytes(64))
                (root.path / "home/token.jwt").unlink()
                file.unlink()

        guest = token_services.serve(self, lambda *_: (503, "reached"))
        self.add_file("/etc/hosts", b"127.0.0.1 guest.test\n")
        words = f"{ENFILADE}-jwt", "confidential-containers", "--server", guest.url.replace("127.0.0.1", "guest.test"), "tdx", "/home"
        self.assertIn("reached", root.run(*words, env={}, stdin=bytes(64), code=4).err)


class OnThisSystem(unittest.TestCase):
    def test_a_link_leads_to_it_and_it_loads_the_module_of_a_token(self):
        home = w.home("token")
        (home / "link").symlink_to(tree / "bin/enfilade")
        (home / "softhsm.conf").write_text(f"directories.tokendir = {home}\n")
        (home / "pin").write_text("1234")
        (home / "pin").chmod(0o600)
        environment = w.env | {"SOFTHSM2_CONF": str(home / "softhsm.conf")}
        subprocess.run("""openssl genpkey -algorithm ed25519 -out key.pem
            softhsm2-util --init-token --free --label own --pin 1234 --so-pin 1234
            softhsm2-util --import key.pem --token own --label key --id 01 --pin 1234""", shell=True, cwd=home, env=environment, check=True,
                       capture_output=True)
        uri = f"pkcs11:token=own;object=key?module-path={SOFTHSM}&pin-source=file://{home}/pin"
        done = world.execute([home / "link", "document", "vkey", "--name", "own", "--key", uri], environment)
        self.assertEqual((done.code, done.out), (0, w.on("token", "document", "vkey", "--name", "own", "--key", "key.pem").out), done.err)

    def test_a_launcher_that_was_replaced_still_starts_as_the_keeper_does(self):
        launcher = tree / "bin/enfilade"
        with open(launcher, "rb") as old:
            os.replace(shutil.copy(launcher, tree / "new"), launcher)
            done = world.execute([f"/proc/{os.getpid()}/fd/{old.fileno()}", "--version"])
        self.assertEqual((done.code, done.out), (0, w.on("alice", "--version").out), done.err)

    def test_a_launcher_refuses_a_missing_damaged_or_foreign_loader(self):
        home = w.home("alone")
        for name in ("bin", "lib"):
            (home / name).mkdir()
        launcher = shutil.copy(tree / "bin/enfilade", home / "bin")
        for prepare, cause in ((lambda: None, "No such file"), (lambda: (home / "lib/ld.so").write_bytes(bytes(4096)), "Exec format"),
                               (lambda: os.chown(shutil.copy(tree / "lib/ld.so", home / "lib"), archives.USER, 0), "another user")):
            prepare()
            done = world.execute([launcher, "--version"])
            self.assertEqual(done.code, 2)
            self.assertIn(cause, done.err)

    def test_every_file_has_a_version_and_a_licence(self):
        for architecture, file in files.items():
            directory = archives.unpack(file, w.home(f"list-{architecture}"))
            rows = bundled(directory)
            self.assertEqual({path for row in rows for path in directory.glob(row[0])}, set(directory.glob("[bl]i[nb]*/*")))
            for name, _, version, _, licence in rows:
                self.assertRegex(version, r"^\d", name)
                self.assertGreater((directory / licence).stat().st_size, 0)

    def test_packing_again_gives_the_same_bytes(self):
        first = archives.pack(w.home("first")) if IS_LONG else files["amd64"]
        self.assertTrue(first.read_bytes() == archives.pack(w.home("second")).read_bytes())


class Long(unittest.TestCase):
    def test_each_arm64_program_under_the_emulator(self):
        programs = archives.unpack(files["arm64"], w.home("arm")) / "bin"

        def emulated(program, *words, env, stdin=b""):
            done = world.execute([installed.require("qemu-aarch64"), programs / program, *words], env, 300, stdin)
            self.assertEqual(done.code, 0, done.err)
            return done

        with founded.Administered("arm64", complete=False) as other:
            found_network(other, lambda *words, **how: emulated("enfilade-admin", *words, env=other.env_of("dave"), **how))
            self.assertEqual(emulated("enfilade", "secret", "get", "dave/db", env=other.env_of("web-1")).out, "dave's value")

        server = token_services.serve(self, token_services.github(pki.Ca("Example"), {"job": {}}), tls_dir=w.dir)
        environment = token_services.github_environment(server, "job")
        emulated("enfilade-jwt", "github", "--ca", server.ca, "jwt", w.home("arm"), env=environment, stdin=bytes(64))
        self.assertEqual((w.home("arm") / "token.jwt").read_text().count("."), 2)

    def test_the_container_keeps_a_key(self):
        context = w.home("context")
        for file in (*files.values(), world.TOP / "deploy/kubernetes/archive.Dockerfile"):
            shutil.copy(file, context)
        build, run = blocks(MANUAL / "reference/archive.md", "sh host")[1].splitlines()
        script = pathlib.Path(__file__).resolve().parent / "archive-container"
        code = subprocess.call([world.TOP / "docker/engine", cache.directory("docker"), script, build, run], cwd=context)
        if code == 77:
            self.skipTest("no Docker engine can be started")
        self.assertEqual(code, 0)


if not IS_LONG:
    del Long
unittest.main()
