#!/usr/bin/python3
# python_test: installs the Python package with pip, offline, and tests it with signals, threads, asyncio and fork.
"""Controls: a field that the package misplaces is found by the compiler; mypy does refuse a wrong use."""
import asyncio
import copy
import ctypes
import dataclasses
import gc
import hashlib
import importlib
import math
import os
import pathlib
import pickle
import shutil
import signal
import subprocess
import sys
import threading
import time
import unittest
import weakref
from concurrent.futures import ThreadPoolExecutor

from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, padding, utils
from cryptography.hazmat.primitives.ciphers import Cipher, algorithms, modes
from cryptography.hazmat.primitives.ciphers.aead import AESGCM

import installation
from installation import must, world

SECRET, KEY = b"open sesame", bytes(range(1, 33))
enfilade = None  # once it is installed


def descriptors():
    return len(os.listdir("/proc/self/fd"))


class Python(installation.Installed):
    @classmethod
    def setUpClass(cls):
        global enfilade
        super().setUpClass()
        cls.sources, cls.site = cls.tmp / "sources", cls.tmp / "site"
        shutil.copytree(cls.pkg_config("--variable=bindings")[0] + "/python", cls.sources)
        must(sys.executable, "-m", "pip", "install", "--no-index", "--no-build-isolation", "--target", cls.site, cls.sources)
        cls.env["PYTHONPATH"] = str(cls.site)
        ctypes.CDLL(cls.lib / "libenfilade.so.0")  # the package then finds it by its soname
        sys.path.insert(0, str(cls.site))
        enfilade = importlib.import_module("enfilade")
        enfilade.setup(allow_debuggers=True)  # or /proc/self would be root's
        cls.client = cls.enterClassContext(enfilade.Client(cls.w.config()))
        world.until(cls.opens, 10, "the network serves")

    @classmethod
    def opens(cls):
        try:
            return cls.client.unseal("unlock").data == SECRET
        except enfilade.Error as error:
            assert error.retry, error
            return False

    def unseal(self, **options):
        return self.client.unseal("unlock", enfilade.Options(**options))

    # ---- the package

    def test_the_example(self):
        self.assertRegex(must(sys.executable, self.sources / "example.py", self.w.config(), "unlock", env=self.env),
                         r"stage final, node n3: released its share\nopened 11 bytes, version \d\n")
        done = world.execute([sys.executable, self.sources / "example.py", self.tmp / "none.yaml", "unlock"], self.env)
        self.assertEqual((done.code, "none.yaml" in done.err, "Traceback" in done.err), (2, True, False), done)

    def test_it_has_the_librarys_version(self):
        self.assertTrue((self.site / "enfilade-{}.{}.{}.dist-info".format(*enfilade.library_version())).is_dir())

    def test_it_imports_no_slow_module(self):
        modules = must(sys.executable, "-S", "-c", "import sys, enfilade; print(*sys.modules)", env=self.env).split()
        self.assertEqual({"asyncio", "dataclasses", "typing"} & set(modules), set())

        opening = f"import sys; from enfilade import *; Client('{self.w.config()}').unseal('unlock'); print(*sys.modules)"
        self.assertNotIn("asyncio", must(sys.executable, "-S", "-c", opening, env=self.env).split())

    def test_options_and_results_are_dataclasses(self):
        self.assertEqual(dataclasses.replace(enfilade.Options(), wait=2), enfilade.Options(wait=2))
        with self.unseal() as secret:
            self.assertEqual(dataclasses.asdict(secret.result)["length"], len(SECRET))

    def test_types(self):
        (self.sources / "wrong.py").write_text('import enfilade\nenfilade.Client().unseal("x", enfilade.Options(deadline="2"))\n')
        done = world.execute(["mypy", "--strict", "--cache-dir=/dev/null", "enfilade", "example.py", "wrong.py"], cwd=self.sources)
        self.assertRegex(done.out, r'\Awrong.py:2: error: Argument "deadline".*\nFound 1 error')
        self.assertTrue((self.site / "enfilade/py.typed").exists())

    def test_it_mirrors_the_header(self):
        def compiler_agrees(structs):
            claims = [f"ENF_{name} == {value}{'u' * (value > 2**62)}" for name, value in vars(enfilade._c).items()
                      if name.isupper() and type(value) is int]
            claims += [f"ENF_{one.name} == {one.value}" for one in enfilade.Severity]
            claims += [f"ENF_CHANGED_{one.name} == {one.value}" for one in enfilade.Changed]
            claims += [f"ENF_KEY_{one.name} == {one.value}" for one in enfilade.Key]
            for name, struct in structs.items():
                for field, kind in struct._fields_:
                    claims += [f"offsetof(struct {name}, {field}) == {getattr(struct, field).offset}",
                               f"sizeof(((struct {name} *)0)->{field}) == {ctypes.sizeof(kind)}"]
            text = "#include <enfilade.h>\n" + "".join(f'_Static_assert({claim}, "{claim}");\n' for claim in claims)
            return world.execute(["cc", "-fsyntax-only", "-xc", "-", *self.pkg_config("--cflags")], stdin=text.encode())
        done = compiler_agrees({name: value for name, value in vars(enfilade._c).items() if name.startswith("enf_")})
        self.assertEqual(done.code, 0, done.err)
        wrong = type("wrong", (ctypes.Structure,), {"_fields_": enfilade._c.enf_notice._fields_[::-1]})
        self.assertIn("static assertion failed", compiler_agrees({"enf_notice": wrong}).err)

    # ---- secrets

    def test_a_secret_with_its_visits(self):
        visits = []
        with self.unseal(on_visit=visits.append) as secret:
            self.assertEqual((secret.data, secret.result.length, self.client.names), (SECRET, 11, ("unlock",)))
            self.assertGreater(secret.result.expires.timestamp(), time.time())
        self.assertEqual([(v.stage, v.stage_number) for v in visits if v.result == "ok"], [("gate", 1), ("final", 2)])
        self.assertTrue(visits[-1].receipt.startswith("c2sp.org/tlog-proof") and visits[-1].entry and visits[-1].link_body)

    def test_several_secrets(self):
        async def with_asyncio(names):
            async with enfilade.AsyncClient(self.w.config()) as client:
                return await client.unseal_many(names)
        for secrets in (self.client.unseal_many(["unlock", "unlock"]), asyncio.run(with_asyncio(iter(["unlock"])))):
            with secrets:
                view = secrets["unlock"].data
                self.assertEqual((list(secrets), view, secrets["unlock"].result.length), (["unlock"], SECRET, 11))
            self.assertRaises(ValueError, lambda: secrets["unlock"].data)
        self.assertRaises(TypeError, self.client.unseal_many, "unlock")

    def test_a_notice(self):
        notices = []
        with enfilade.Client(self.forgetful()) as client:
            client.unseal("unlock", enfilade.Options(on_notice=notices.append))
        self.assertEqual([(n.when, "client.yaml/state" in n.text) for n in notices if n.what == "state"], [(None, True)], notices)

    def test_a_secret_does_not_get_out_by_accident(self):
        secret = self.unseal()
        view = secret.data
        self.assertNotIn("sesame", f"{secret} {secret!r} {vars(secret)} {view}")
        for way in (pickle.dumps, copy.copy, copy.deepcopy):
            self.assertRaises(TypeError, way, secret)
        secret.close()
        secret.close()
        self.assertRaises(ValueError, lambda: secret.data)

    def test_a_cipher_that_outlives_its_secret_has_the_true_key(self):
        nonce = bytes(16)
        with enfilade.Client(self.with_secrets(key=KEY)) as client, client.unseal("key") as secret:
            gcm, ctr = AESGCM(secret.data), Cipher(algorithms.AES(secret.data), modes.CTR(nonce))
        self.assertEqual(gcm.encrypt(nonce, b"card", None), AESGCM(KEY).encrypt(nonce, b"card", None))
        self.assertEqual(ctr.encryptor().update(b"card"), Cipher(algorithms.AES(KEY), modes.CTR(nonce)).encryptor().update(b"card"))

    def test_a_closed_secret_is_wiped_with_its_last_view(self):
        for count in (0, 2):
            with self.subTest(views=count):
                with self.unseal() as secret:
                    address, views = ctypes.addressof(secret.data.obj), [secret.data[1:] for _ in range(count)]
                while views:
                    self.assertEqual(ctypes.string_at(address, len(SECRET)), SECRET)
                    views.pop()
                self.assertNotIn(b"sesame", ctypes.string_at(address, len(SECRET)))  # the library's heap stays mapped

    def test_a_view_keeps_its_secret_and_no_longer(self):
        view = self.unseal().data[5:]
        memory = weakref.ref(view.obj)
        gc.collect()
        self.assertEqual(view, b"sesame")
        del view
        self.assertIsNone(memory())

    def test_into_a_file(self):
        with open(self.tmp / "out", "w+b") as file:
            file.write(b"buffered, ")
            self.assertEqual(self.client.unseal_to("unlock", file).length, 11)
        self.assertEqual((self.tmp / "out").read_bytes(), b"buffered, " + SECRET)

    def test_a_secret_as_text(self):
        with enfilade.Client(self.with_secrets(words="p\u00e4ss \n".encode(), binary=b"hunter2\xff")) as client:
            with client.unseal("words") as secret:
                self.assertEqual(secret.text(), "p\u00e4ss \n")
            self.assertRaisesRegex(ValueError, "closed", secret.text)
            with client.unseal("binary") as secret, self.assertRaisesRegex(ValueError, "not text") as caught:
                secret.text()
        self.assertNotIn("hunter2", repr((caught.exception, caught.exception.__context__)))

    def test_keys_that_stay_in_the_hsm(self):
        config, publics = self.keys()
        digest, jwe = hashlib.sha256(b"a release").digest(), installation.jwe_for(publics["decrypt"], b"for the HSM")

        async def awaited():
            async with enfilade.AsyncClient(config) as client:
                return (await client.sign("sign", digest), await client.decrypt("decrypt", jwe.encode()),
                        await client.public_key("sign", enfilade.Key.SIGN))
        with enfilade.Client(config) as client:
            blocking = client.sign("sign", digest), client.decrypt("decrypt", jwe), client.public_key("sign", enfilade.Key.SIGN)
            self.assertRaises(enfilade.UsageError, client.sign, "sign", b"short")
            self.assertRaises(TypeError, client.sign, "sign", 32)
            self.assertRaisesRegex(enfilade.UsageError, "'sign' is a key", client.unseal, "sign")
            self.assertRaisesRegex(enfilade.UsageError, "'decrypt' is a key", client.unseal_many, ["unlock", "decrypt"])
            publics["ed25519"].verify(client.sign("ed25519", b"a release"), b"a release")
            for pss, scheme in ((False, padding.PKCS1v15()), (True, padding.PSS(padding.MGF1(hashes.SHA256()), len(digest)))):
                publics["rsa2048"].verify(client.sign("rsa2048", digest, pss=pss), b"a release", scheme, hashes.SHA256())
        for signature, plain, public in (blocking, asyncio.run(awaited())):
            der = utils.encode_dss_signature(int.from_bytes(signature[:32]), int.from_bytes(signature[32:]))
            publics["sign"].verify(der, b"a release", ec.ECDSA(hashes.SHA256()))
            self.assertEqual(plain.data, b"for the HSM")
            self.assertEqual(serialization.load_der_public_key(public).public_numbers(), publics["sign"].public_numbers())

    def test_a_new_generation_is_announced(self):
        self.assertEqual(self.unseal().result.generation, 1)
        self.assertRaises(enfilade.Unavailable, self.client.watch, "unlock", enfilade.Options(deadline=0.1))
        os.rename(*self.next_generation())
        self.assertEqual(self.client.watch("unlock", enfilade.Options(deadline=world.LONG_S, warm=True)), enfilade.Changed.SECRET)
        self.assertEqual((self.unseal().result.generation, self.unseal().version), (2, 2))

    # ---- errors

    def test_a_denial_has_its_fields_also_in_another_process(self):
        with enfilade.Client(self.stranger()) as client, self.assertRaises(enfilade.Denied) as caught:
            client.unseal("unlock")
        error = pickle.loads(pickle.dumps(caught.exception))
        self.assertEqual((type(error), error.name, error.exit_code, error.retry, error.stage), (enfilade.Denied, "device", 3, False, "gate"))
        self.assertRegex(f"{error.node} {error.denial_id}", r"\An[12] [0-9a-f]{32}\Z")
        self.assertEqual(str(error), str(caught.exception))

    def test_needs(self):
        visits = []
        self.unseal(needs={"avoid_regions": ["west", "south"], "min_operators": 2}, on_visit=visits.append)
        self.assertEqual([v.node for v in visits], ["n2", "n3"])

    def test_what_the_library_refuses_comes_with_its_words(self):
        self.assertRaisesRegex(enfilade.UsageError, "colour", self.unseal, needs={"colour": "blue"})
        self.assertRaisesRegex(enfilade.Error, "no.chain", self.unseal, chain=self.tmp / "no.chain")

    def test_what_c_would_misread(self):
        before = descriptors()
        self.assertRaises(ValueError, self.client.unseal, "unlock\0more")
        self.assertRaises(ValueError, self.client.unseal_to, "unlock", 2**32 + 1)
        for options in ({"deadline": -1}, {"wait": math.nan}, {"chain": "a\0b"}, {"reason": "a\0b"}):
            self.assertRaises(ValueError, self.unseal, **options)
        self.assertLessEqual(descriptors(), before)
        self.assertEqual(self.unseal(deadline=math.inf, wait=1e300, approval_wait=math.inf, reason="release 1.2").data, SECRET)

    def test_a_deadline_names_who_hangs(self):
        with self.last_stage_hangs(), self.assertRaisesRegex(enfilade.Unavailable, "n3") as caught:
            self.unseal(deadline=8)  # enough to reach the last stage
        self.assertTrue(caught.exception.retry)

    # ---- ends that come from outside; n3 hangs, so nothing else could have ended these calls

    def test_an_exception_of_a_callback_arrives(self):
        with self.last_stage_hangs(), self.assertRaises(ZeroDivisionError):
            self.unseal(on_visit=lambda _: 1 / 0)
        self.assertEqual(self.unseal().data, SECRET)

    def test_cancel_from_another_thread_and_before(self):
        cancel = enfilade.Cancel()
        with self.last_stage_hangs():
            self.assertRaises(enfilade.Cancelled, self.unseal, cancel=cancel, on_visit=lambda _: threading.Thread(target=cancel.cancel).start())
        self.assertRaises(enfilade.Cancelled, self.unseal, cancel=cancel)
        self.assertEqual(self.unseal().data, SECRET)

    def test_close_ends_the_calls_of_other_threads(self):
        client, begun = enfilade.Client(self.w.config()), threading.Event()
        with self.last_stage_hangs(), ThreadPoolExecutor() as pool:
            call = pool.submit(client.unseal, "unlock", enfilade.Options(on_visit=lambda _: begun.set()))
            self.assertTrue(begun.wait(world.LONG_S))
            client.close()
            self.assertRaises(enfilade.Cancelled, call.result)
        self.assertRaisesRegex(enfilade.UsageError, "closed", client.unseal, "unlock")

    def test_keyboard_interrupt(self):
        with self.last_stage_hangs(), subprocess.Popen([sys.executable, "-u", self.sources / "example.py", self.w.config(), "unlock"], env=self.env,
                                                       stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True,
                                                       preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL)) as program:
            self.assertIn("stage gate", world.read_line(program))
            world.until(lambda: pathlib.Path(f"/proc/{program.pid}/stat").read_text().split()[2] == "S", 5, "it waits")
            program.send_signal(signal.SIGINT)
            out, err = program.communicate(timeout=world.LONG_S)
        self.assertEqual((program.returncode, err.splitlines()[-1], "n3" in out), (-signal.SIGINT, "KeyboardInterrupt", False), err)

    # ---- threads, tasks, processes

    def test_threads_share_a_client(self):
        with ThreadPoolExecutor(4) as pool:
            self.assertEqual(list(pool.map(lambda _: bytes(self.unseal(wait=world.LONG_S).data), range(8))), [SECRET] * 8)

    def test_asyncio(self):
        async def main():
            async with enfilade.AsyncClient(self.w.config()) as client:
                begun = asyncio.Event()
                with self.last_stage_hangs():
                    task = asyncio.create_task(client.unseal("unlock", enfilade.Options(on_visit=lambda _: begun.set())))
                    await begun.wait()  # the loop runs while the walk hangs
                    self.assertEqual(threading.active_count(), 1)
                    task.cancel()
                    with self.assertRaises(asyncio.CancelledError):
                        await task
                secrets = await asyncio.gather(*(client.unseal("unlock", enfilade.Options(wait=world.LONG_S)) for _ in range(3)))
                self.assertEqual([secret.data for secret in secrets], [SECRET] * 3)
                with open(self.tmp / "async", "wb") as file:
                    self.assertEqual((await client.unseal_to("unlock", file)).length, 11)
                with self.assertRaises(TimeoutError):
                    await asyncio.wait_for(client.watch("unlock"), 0.05)
        before = descriptors()
        asyncio.run(main())
        world.until(lambda: descriptors() <= before, 2, "no descriptor stays open")

    def test_green_threads(self):
        """The second walk hangs, so it ends only if another green thread runs while it waits. A server's descriptors are above 1023."""
        program = """import os, resource, sys, threading, time, enfilade
resource.setrlimit(resource.RLIMIT_NOFILE, (2048, 2048))
held = [os.dup(0) for _ in range(1024)]
cancel = enfilade.Cancel()
options = enfilade.Options(cancel=cancel, deadline=600, on_visit=lambda _: threading.Timer(0.1, cancel.cancel).start())
with enfilade.Client(sys.argv[1]) as client:
    try:
        print(client.unseal("unlock", options if sys.argv[2:] else None).text())
    except enfilade.Cancelled:
        print("cancelled")"""
        for patch in ("import eventlet; eventlet.monkey_patch()", "import gevent.monkey; gevent.monkey.patch_all()"):
            for start in (patch, f"from enfilade import Client; {patch}"):  # the second is gunicorn with --preload
                with self.subTest(start):
                    command = (sys.executable, "-c", f"{start}\n{program}", self.w.config())
                    self.assertEqual(must(*command, env=self.env), f"{SECRET.decode()}\n")
                    with self.last_stage_hangs():
                        self.assertEqual(must(*command, "hangs", env=self.env), "cancelled\n")

    def test_a_forked_child_is_told_and_makes_its_own(self):
        program = """import os, sys, enfilade
client = enfilade.Client(sys.argv[1])
client.unseal("unlock")
if os.fork() == 0:
    try:
        client.unseal("unlock")
    except enfilade.UsageError as error:
        print(error)
    client = enfilade.Client(sys.argv[1])
else:
    print(os.wait()[1])
print(bytes(client.unseal("unlock").data))"""
        self.assertRegex(must(sys.executable, "-c", program, self.w.config(), env=self.env), rf"\A.*after the fork\n{SECRET}\n0\n{SECRET}\n\Z")


if __name__ == "__main__":
    unittest.main(verbosity=2)
