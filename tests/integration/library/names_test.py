#!/usr/bin/python3
# names_test: what `enfilade run` and the library do with names: missing ones, values in their place, fields, and the versions of a watch.
import asyncio
import contextlib
import ctypes
import json
import os
import pickle
import subprocess
import sys
import unittest

import wording
import world
from secret_sets import SecretSets
from world import BIN, LONG_S, read_line

NAMES = [f"shop/{i}" for i in range(34)]  # more than one walk holds
PLANTED = "sk_live_51abc"
ERR_NOT_FOUND = -49


def setUpModule():
    global sets, w, enfilade, client
    sets = SecretSets("names", limits={"begins_per_minute": 100000})
    w = sets.w
    unittest.addModuleCleanup(w.close)
    sets.store(*NAMES[:17])
    sets.store(*NAMES[17:])
    sets.store("shop/second", policy="second")
    sets.store("shop/once", policy="once")
    sets.store("shop/approved", policy="approved")
    sets.publish(sets.seal("shop/settings", value=b'{"user": "shop", "db": {"port": 5432}}'))
    w.config("any-name").write_text(w.config().read_text().replace("prefix: shop/, ", ""))

    ctypes.CDLL(os.environ["ENFILADE_LIBRARY"])  # the package then finds it by its soname
    sys.path.insert(0, str(world.TOP / "orchestrator/python"))
    import enfilade
    enfilade.setup(allow_debuggers=True, allow_core_dumps=True)
    client = unittest.enterModuleContext(enfilade.Client(w.config()))


def visits():
    return sum(row["counters"]["releases"] for node, row in w.status().items() if node in w.nodes)


def command(*options, config="client"):
    return [BIN / "enfilade", "run", "--config", w.config(config), *options, "--", "echo", "started"]


def run(*options, config="client"):
    return world.execute(command(*options, config=config), w.env, stdin=b"")


def variables(names):
    return [f"--env=V{i}={name}" for i, name in enumerate(names)]


def file(name, text):
    (w.tmp / name).write_text(text)
    return w.tmp / name


class Case(unittest.TestCase):
    @contextlib.contextmanager
    def takes_walks(self, count):
        before = visits()
        yield
        self.assertEqual(visits() - before, 2 * count)


class Missing(Case):
    def test_run_names_all_of_them_and_uses_no_quota(self):
        missing = ["shop/a-mistake", "shpo/1", *(f"shop/{'long' * 20}-{i}" for i in range(12))]
        with self.takes_walks(0):
            done = run("--json", *variables(["shop/once", *NAMES, *missing, "shop/second"]))
        error = json.loads(done.err)
        self.assertEqual((done.code, done.out, error["error"]), (2, "", "not-found"))
        self.assertEqual([name for name in missing + NAMES if f"'{name}'" in error["text"]], missing)
        self.assertEqual(run(*variables(["shop/once", *NAMES, "shop/second"])).out, "started\n")

    def test_one_is_found_wherever_it_stands(self):
        for names in (["shop/no", "shop/0"], ["shop/0", "shop/no"], ["shop/0", "shop/second", "shop/no"], [*NAMES[:32], "shop/no"],
                      ["shop/0", "shop/1", "no/owner"]):
            with self.subTest(names[-2:]), self.takes_walks(0):
                done = run(*variables(names))
                self.assertEqual(done.code, 2, done.err)

    def test_no_approver_is_asked(self):
        done = run("--approval-wait", "20s", *variables(["shop/approved", "shop/no"]))
        self.assertEqual((done.code, len(done.err.splitlines())), (2, 1), done.err)

    def test_a_secret_that_was_removed_after_the_last_start_is_missing(self):
        sets.store("shop/removed", policy="second")
        self.assertEqual(run(*variables(["shop/0", "shop/removed"])).code, 0)
        sets.publish(sets.record("shop/removed", removed_below=9))
        with self.takes_walks(0):
            done = run("--env-file", file("removed.env", "A=shop/0\nB=shop/removed\n"))
        self.assertEqual((done.code, wording.REMOVED_BY_OWNER in done.err), (2, True), done.err)

    def test_the_calls_that_need_all_secrets(self):
        names, lib = ["shop/0", "shop/no", "shop/second", "no/owner"], enfilade._c.lib
        with self.takes_walks(0):
            code = lib.enf_unseal_many(client._pointer, (ctypes.c_char_p * 4)(*map(str.encode, names)), ctypes.c_size_t(4), (ctypes.c_void_p * 4)())
            self.assertEqual(code, ERR_NOT_FOUND)
            self.assertIn("'shop/no', 'no/owner'", lib.enf_error(client._pointer).decode())
            with self.assertRaises(enfilade.NotFound) as raised:
                client.unseal_many(names)
        self.assertEqual(pickle.loads(pickle.dumps(raised.exception)).secrets, ("shop/no", "no/owner"))

    def test_a_request_for_partial_results_still_has_them(self):
        lib = enfilade._c.lib
        with enfilade._request.Request(None) as request, self.takes_walks(1):
            lib.enf_request_unseal_many(client._pointer, (ctypes.c_char_p * 2)(b"shop/0", b"shop/no"), 2, ctypes.byref(request.pointer))
            self.assertEqual(lib.enf_perform(request.pointer), ERR_NOT_FOUND)
            self.assertEqual([lib.enf_result_at(request.pointer, i).contents.code for i in range(2)], [0, ERR_NOT_FOUND])

    def test_a_missing_file_is_not_a_missing_secret(self):
        for name in ("shop/no", "no/owner"):
            with self.assertRaises(enfilade.NotFound) as raised:
                client.unseal(name)
            self.assertEqual((raised.exception.secrets, isinstance(raised.exception, enfilade.UsageError)), ((name,), True))
        for call in (lambda: client.unseal("shop/0", enfilade.Options(chain=w.tmp / "none")), lambda: enfilade.Client(w.tmp / "none")):
            with self.assertRaises(enfilade.UsageError) as raised:
                call()
            self.assertNotIsInstance(raised.exception, enfilade.NotFound)


class ValuesInPlaceOfNames(Case):
    def assert_hidden(self, done, *wanted):
        self.assertNotEqual(done.code, 0)
        self.assertNotIn(PLANTED.lower(), (done.out + done.err).lower())
        for words in wanted:
            self.assertIn(words, done.err)

    def test_an_env_file(self):
        for config in ("client", "any-name"):
            for value in (PLANTED, f"shop/{PLANTED}", PLANTED.upper(), f"x#{PLANTED}", f"shop/settings#{PLANTED}", f"x|{PLANTED}"):
                for options in ([], ["--json"]):
                    with self.subTest(config=config, value=value, options=options):
                        path = file(".env", f"GOOD=shop/0\nSTRIPE={value}\n")
                        self.assert_hidden(run("--env-file", path, *options, config=config), "STRIPE", "line 2")

    def test_a_value_on_a_line_of_its_own(self):
        for line in (PLANTED, f"{PLANTED}=", f"{PLANTED}=="):
            self.assert_hidden(run("--env-file", file(".env", f"GOOD=shop/0\n{line}\n")), "line 2")

    def test_a_template(self):
        for value in (PLANTED, f"shop/{PLANTED}", PLANTED.upper(), f"shop/settings#{PLANTED}"):
            with self.subTest(value):
                path = file("template", "a = {{ shop/0 }} {{{{\n\nb = {{ %s }}\n" % value)
                self.assert_hidden(run("--template", f"CONFIG={path}"), "CONFIG", "line 3")

    def test_the_agents_list(self):
        for value in (PLANTED, PLANTED.upper()):
            path = file("agent.yaml", f"enfilade: agent/v1\nclient: {w.config()}\nsockets: {w.tmp}/s\nsecrets: [{{name: {value}, users: [0]}}]\n")
            self.assert_hidden(world.execute([BIN / "enfilade", "agent", "--config", path], w.env), "secrets[0].name")

        path = file("agent.yaml", path.read_text().replace(PLANTED.upper(), PLANTED).replace(str(w.config()), str(w.config("any-name"))))
        with subprocess.Popen([BIN / "enfilade", "agent", "--config", path], env=w.env, stderr=subprocess.PIPE) as agent:
            lines = [read_line(agent, errors=True) for _ in range(2)]
            agent.terminate()
        self.assertIn("secrets[0].name", "".join(lines))
        self.assertNotIn(PLANTED, "".join(lines))

    def test_while_no_server_answers(self):
        servers = [w.pid(node) for node in w.entries]
        patient = w.config().read_text().splitlines(True)
        w.config("hasty").write_text("".join(line for line in patient if "deadline_s" not in line) + "deadline_s: 1\n")
        w.freeze(servers)
        self.addCleanup(w.thaw, servers)
        path = file(".env", f"STRIPE=shop/{PLANTED}\nGOOD=shop/0\n")
        self.assert_hidden(run("--env-file", path, config="hasty"), "STRIPE (line 1")

        with subprocess.Popen(command("--env-file", path, "--wait", config="hasty"), env=w.env, stderr=subprocess.PIPE) as waiting:
            line = read_line(waiting, 30, errors=True)
            waiting.terminate()
        self.assertRegex(line, r"STRIPE \(line 1.*trying again")
        self.assertNotIn(PLANTED, line)


class Fields(Case):
    def test_one_field(self):
        with client.unseal("shop/settings#/db/port") as port:
            self.assertEqual((port.data, port.result.length, port.version), (b"5432", 4, 1))
        with client.unseal("shop/settings") as whole:
            user = whole.field("user")
        self.assertEqual(user.data, b"shop")
        self.assertRaises(ValueError, whole.field, "user")

    def test_fields_of_one_secret_open_it_once(self):
        async def with_asyncio(names):
            async with enfilade.AsyncClient(w.config()) as other:
                return await other.unseal_many(names)
        wanted = {"shop/settings#user": b"shop", "shop/0": b"shop/0 1", "shop/settings#db": b'{"port":5432}'}
        for call in (client.unseal_many, lambda names: asyncio.run(with_asyncio(names))):
            with self.takes_walks(1), call(wanted) as secrets:
                self.assertEqual({name: bytes(secret.data) for name, secret in secrets.items()}, wanted)

    def test_a_missing_field_names_its_secret(self):
        for reference in ("shop/settings#host", "shop/settings#"):
            with self.assertRaises(enfilade.UsageError) as raised:
                client.unseal_many(["shop/0", reference])
            self.assertEqual((raised.exception.secret, type(raised.exception)), ("shop/settings", enfilade.UsageError))


class Watch(Case):
    def test_a_version_that_another_thread_has_opened_is_still_news(self):
        sets.store("shop/watched")
        held = client.unseal("shop/watched").version
        sets.store("shop/watched", version=2)
        world.until(lambda: client.unseal("shop/watched").version == 2, 10, "the client has opened the new version")
        self.assertEqual(client.watch("shop/watched", enfilade.Options(deadline=LONG_S), version=held), enfilade.Changed.SECRET)
        self.assertRaises(enfilade.Unavailable, client.watch, "shop/watched", enfilade.Options(deadline=0.3), version=2)

    def test_several_names(self):
        async def with_asyncio(versions):
            async with enfilade.AsyncClient(w.config()) as other:
                return await other.watch_many(versions, enfilade.Options(deadline=LONG_S))
        sets.store("shop/a", "shop/b")
        held = {**client.unseal_many(["shop/a", "shop/settings#user", "shop/b"]).versions, "shop/later": 0, "shop/never": 0}
        sets.store("shop/b", "shop/later", version=3)
        self.assertEqual(client.watch_many(held, enfilade.Options(deadline=LONG_S)), {"shop/b": 3, "shop/later": 3})
        self.assertEqual(asyncio.run(with_asyncio(held)), {"shop/b": 3, "shop/later": 3})
        self.assertRaises(TypeError, client.watch_many, ["shop/a"])
        self.assertRaises(ValueError, client.watch_many, {"shop/a": -1})

    def test_a_rollback_is_a_change_and_an_outdated_server_is_not(self):
        sets.store("shop/back")
        self.assertRaises(enfilade.Unavailable, client.watch_many, {"shop/back": 2}, enfilade.Options(deadline=0.5))
        sets.store("shop/back", version=2)
        sets.publish(sets.record("shop/back", current=1, as_of=9))
        self.assertEqual(client.watch_many({"shop/back": 2}, enfilade.Options(deadline=LONG_S)), {"shop/back": 1})


if __name__ == "__main__":
    unittest.main()
