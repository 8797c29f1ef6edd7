#!/usr/bin/python3
# many_test: the library and `enfilade run` open several secrets in one walk, and the agent never does that for several callers.
import contextlib
import ctypes
import os
import signal
import socket
import subprocess
import sys
import unittest

import testnet
import world
from connected import Connected
from secret_sets import SecretSets
from world import BIN, LONG_S, read_line, until

COUNT = 33  # one more than a walk holds
NAMES = [f"app/{i}" for i in range(COUNT)]
ELSEWHERE = testnet.gate_and_final('{network: {cidrs: ["192.0.2.0/24"]}}')  # the tests' workload is on a loopback address
ERR_USAGE, ERR_NETWORK, ERR_NOT_FOUND = -4, -36, -49


def setUpModule():
    global w, owner, enfilade, client
    w = testnet.Network("many", 2, mirrors=False, sealed_to=(), limits={"begins_per_minute": 100000})
    w.publish(w.sign_policy(ELSEWHERE, "elsewhere"))
    w.new_status()
    owner = unittest.enterModuleContext(Connected(network=w)).person(w.owner_role)
    w.make_patient()
    w.config().write_text(f'{w.config().read_text()}owners: [{{prefix: app/, owner: "{w.owner}"}}]\n')
    for name in NAMES:
        put(name, name)
    put("app/closed", "never", "elsewhere")
    ctypes.CDLL(os.environ["ENFILADE_LIBRARY"])  # the package then finds it by its soname
    sys.path.insert(0, str(world.TOP / "orchestrator/python"))
    import enfilade
    enfilade.setup(allow_debuggers=True, allow_core_dumps=True)
    client = unittest.enterModuleContext(enfilade.Client(w.config()))


def put(name, value, policy="plain"):
    owner.run("secret", "put", name, "--policy", policy, "--earlier", "keep", stdin=value.encode())


def visits():
    return sum(row["counters"]["releases"] for node, row in w.status().items() if node in w.nodes)


def c_names(names):
    return (ctypes.c_char_p * len(names))(*(name and name.encode() for name in names)), ctypes.c_size_t(len(names))


class Case(unittest.TestCase):
    @contextlib.contextmanager
    def takes_walks(self, count):
        before = visits()
        yield
        self.assertEqual(visits() - before, 2 * count)

    def start(self, *arguments):
        process = subprocess.Popen([BIN / "enfilade", *arguments], env=w.env, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        self.addCleanup(process.communicate)
        self.addCleanup(process.terminate)
        return process


class Library(Case):
    def unseal_many(self, names):
        """The blocking call of C. Returns its code, and the values or the message."""
        lib, secrets = enfilade._c.lib, (ctypes.c_void_p * len(names))()
        code = lib.enf_unseal_many(client._pointer, *c_names(names), secrets)
        if code != 0:
            self.assertFalse(any(secrets))
            return code, lib.enf_error(client._pointer).decode()
        values = [ctypes.string_at(lib.enf_secret_data(secret), lib.enf_secret_len(secret)).decode() for secret in secrets]
        for secret in secrets:
            lib.enf_secret_free(secret)
        return 0, values

    def test_32_secrets_share_a_walk(self):
        for names, walks in ((NAMES[:32], 1), (NAMES[::-1], 2), (["app/1", "app/2", "app/1"], 2)):
            with self.subTest(len(names)), self.takes_walks(walks):
                self.assertEqual(self.unseal_many(names), (0, names))

    def test_a_failure_names_its_secret_and_gives_none(self):
        for name, expected in (("app/closed", ERR_NETWORK), ("app/missing", ERR_NOT_FOUND), ("other/owner", ERR_NOT_FOUND)):
            with self.subTest(name):
                code, text = self.unseal_many(["app/0", name, "app/1"])
                self.assertEqual((code, f"'{name}'" in text), (expected, True), text)
                with self.assertRaises(enfilade.Error) as raised:
                    client.unseal_many(["app/0", name, "app/1"])
                self.assertEqual((raised.exception.secret, bool(raised.exception.denial_id)), (name, expected == ERR_NETWORK))

    def test_a_request_has_a_result_for_each_secret(self):
        lib, names = enfilade._c.lib, ["app/0", "app/closed"]
        with enfilade._request.Request(None) as request:
            self.assertEqual(lib.enf_request_unseal_many(client._pointer, *c_names(names), ctypes.byref(request.pointer)), 0)
            self.assertFalse(lib.enf_result_at(request.pointer, 0))
            self.assertEqual(lib.enf_perform(request.pointer), ERR_NETWORK)
            results = [lib.enf_result_at(request.pointer, i).contents for i in range(2)]
            self.assertEqual([(result.name.decode(), result.code) for result in results], [("app/0", 0), ("app/closed", ERR_NETWORK)])
            taken = [lib.enf_take_secret_at(request.pointer, i) for i in (0, 0, 1, 2)]
            self.assertEqual(list(map(bool, taken)), [True, False, False, False])
            lib.enf_secret_free(taken[0])

    def test_mistakes_cost_no_walk(self):
        cancel = enfilade.Cancel()
        cancel.cancel()
        with self.takes_walks(0):
            for names in ([], ["app/0", None], ["app/0"] * 1025):
                self.assertEqual(self.unseal_many(names)[0], ERR_USAGE)
            self.assertRaises(enfilade.UsageError, client.unseal_many, NAMES, enfilade.Options(chain="some.chain"))
            self.assertRaises(enfilade.Denied, client.unseal_many, NAMES[:2], enfilade.Options(needs={"min_vendors": 5}))
            self.assertRaises(enfilade.Cancelled, client.unseal_many, NAMES, enfilade.Options(cancel=cancel))


class Run(Case):
    def options(self, names):
        return ["run", "--config", w.config(), *(f"--env=V{i}={name}" for i, name in enumerate(names))]

    def test_it_opens_its_secrets_together(self):
        with self.takes_walks(2):
            done = world.execute([BIN / "enfilade", *self.options(NAMES), "--", "printenv", *(f"V{i}" for i in range(COUNT))], w.env, stdin=b"")
        self.assertEqual(done.out.split(), NAMES, done.err)

    def test_a_refusal_names_its_secret(self):
        done = world.execute([BIN / "enfilade", *self.options(["app/0", "app/closed", "app/1"]), "--", "echo", "started"], w.env, stdin=b"")
        self.assertEqual((done.code, done.out), (3, ""))
        self.assertRegex(done.err, r"secret 'app/closed': .*denial")

    def test_they_still_share_a_walk_after_an_outage(self):
        w.localnet("stop", "n1", "n2")
        process = self.start(*self.options(NAMES[:5]), "--wait", "--", "printenv", "V4")
        self.assertIn("trying again", read_line(process, 30, errors=True))
        w.freeze([process.pid])
        self.addCleanup(process.send_signal, signal.SIGCONT)
        w.localnet("start", "n1", "n2")
        until(lambda: w.enfilade("open", "app/0").code == 0, 20, "the nodes serve again")
        with self.takes_walks(1):
            w.thaw([process.pid])
            self.assertEqual(read_line(process, 60), "app/4")

    def test_changes_share_a_walk_and_a_restart_and_a_refused_one_holds_back_none(self):
        names = ["app/user", "app/password", "app/moved"]
        for name in names:
            put(name, "old")
        process = self.start(*self.options(names), "--on-change", "restart", "--check-every", "1s", "--", "sh", "-c", 'echo "$V0 $V1 $V2"; cat')
        self.assertEqual(read_line(process), "old old old")
        self.addCleanup(process.send_signal, signal.SIGCONT)
        with self.takes_walks(1):
            w.freeze([process.pid])
            put("app/user", "new")
            put("app/password", "new")
            w.thaw([process.pid])
            self.assertEqual(read_line(process, 20), "new new old")
        put("app/moved", "new", "elsewhere")
        put("app/user", "newer")
        self.assertEqual(read_line(process, 20), "newer new old")
        while "secret 'app/moved'" not in (line := read_line(process, 20, errors=True)):
            self.assertNotEqual(line, "", "it never names the refused secret")


class Hundreds(unittest.TestCase):
    def test_run_sorts_300_secrets_of_two_policies_into_few_walks(self):
        sets, names = SecretSets("hundreds"), [f"shop/{i}" for i in range(300)]
        self.addCleanup(sets.w.close)
        for policy, part in (("plain", names[::2]), ("second", names[1::2])):
            for first in range(0, len(part), 30):
                sets.publish(*(sets.seal(name, policy=policy) for name in part[first:first + 30]))
        done = sets.w.run("run", "--config", sets.w.config(), *(f"--env=V{i}={name}" for i, name in enumerate(names)),
                          "--", "printenv", *(f"V{i}" for i in range(300)), config=None)
        self.assertEqual(done.out.splitlines(), [f"{name} 1" for name in names])
        self.assertLessEqual(sets.w.status()["n3"]["counters"]["releases"], 18)  # all but a policy's last walk are over half full


class Agent(Case):
    def test_callers_that_wait_together_get_a_walk_each(self):
        asked, sockets = ["app/0", "app/1", "app/1", "app/2"], w.dir / "sockets"
        listed = ", ".join(f"{{name: {name}, users: [{os.getuid()}]}}" for name in set(asked))
        (w.dir / "agent.yaml").write_text(f"enfilade: agent/v1\nclient: {w.config()}\nsockets: {sockets}\nsecrets: [{listed}]\n")
        agent = self.start("agent", "--config", w.dir / "agent.yaml")
        until((sockets / "socket").exists, 10, "the agent listens")
        self.assertIn("ready", read_line(agent, errors=True))
        self.addCleanup(agent.send_signal, signal.SIGCONT)
        with self.takes_walks(len(asked)):
            w.freeze([agent.pid])
            callers = [self.enterContext(socket.socket(socket.AF_UNIX)) for _ in asked]
            for caller, name in zip(callers, asked):
                caller.settimeout(LONG_S)
                caller.connect(str(sockets / "socket"))
                caller.sendall(f"{name}\n".encode())
            w.thaw([agent.pid])
            self.assertEqual([caller.makefile().read() for caller in callers], [f"ok 5\n{name}" for name in asked])


if __name__ == "__main__":
    unittest.main()
