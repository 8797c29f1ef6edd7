#!/usr/bin/python3
# workload_test: a workload opens secrets by name, with the commands, the agent and the library.
import json
import os
import socket
import subprocess
import sys
import unittest

import libenfilade
import named_network
import testnet
import wording
from enfilade_ref import documents, note
from enfilade_ref.refuse import Refused
from named_network import id_of, workload
from world import BIN, LONG_S, TOP, execute, until

SHELF_ENVELOPES = 1024
LONGEST = "shop/" + "x" * 123


class Workload(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = named_network.network("names")
        cls.addClassCleanup(cls.w.close)
        named_network.store(cls.w, LONGEST, 1)
        cls.w.localnet("start")
        cls.config = workload(cls.w, "web")

    def enfilade(self, *words, code=0, config=None):
        return self.w.run(*words, "--config", config or self.config, code=code)

    def test_the_newest_version_or_the_one_that_is_asked_for(self):
        self.assertEqual(self.enfilade("open", "shop/db").out, "shop/db 3")
        self.assertEqual([self.enfilade("open", "shop/db", "--version", n).out for n in (1, 2, 3)], ["shop/db 1", "shop/db 2", "shop/db 3"])
        self.assertEqual(self.enfilade("open", LONGEST).out, LONGEST + " 1")
        self.assertEqual(self.w.run("run", "shop/api", "--config", self.config, "--", "sh", "-c", "cat <&3").out, "shop/api 1")
        self.assertEqual(list(self.config.parent.glob("state/envelope*")), [], "the state directory does not grow with the names")

    def test_what_cannot_be_opened(self):
        for words, code, said in ((["shop/nothing"], 2, f"{wording.NO_SUCH_SECRET} 'shop/nothing'"), (["shop/gone"], 2, "was removed"),
                                  (["shop/db", "--version", "9"], 2, "has no version 9"), (["shop/db", "--version", "0"], 2, "--version"),
                                  (["shop/rotated", "--version", "1"], 3, "has withdrawn version 1"), (["mail/db"], 2, "names no owner"),
                                  (["shop/../db"], 2, wording.BAD_SECRET_NAME), ([LONGEST + "x"], 2, wording.BAD_SECRET_NAME)):
            with self.subTest(words=words):
                done = self.enfilade("open", *words, code=code)
                self.assertEqual(done.out, "")
                self.assertIn(said, done.err)

    def test_a_secret_is_not_reported_missing_when_nobody_answers(self):
        nowhere = [{"node": "c1", "address": self.w.address("c1") + ":7609"}]
        self.enfilade("open", "shop/nothing", code=4, config=workload(self.w, "cut-off", config_servers=nowhere, deadline_s=2))

    def test_an_entry_of_operations_wins_over_a_prefix(self):
        entry = {"name": "unlock", "envelope": self.w.secrets["unlock"].id, "owner": self.w.owner}
        config = workload(self.w, "both", owners=[{"owner": self.w.owner}], operations=[entry])
        self.assertEqual([self.enfilade("open", name, config=config).out for name in ("unlock", "shop/api")], [testnet.SECRET, "shop/api 1"])

    def test_the_needs_of_the_configuration_apply(self):
        config = workload(self.w, "needs", needs={"regions": ["nowhere"]})
        self.assertEqual(self.enfilade("open", "shop/db", "--json", code=3, config=config).error, "needs")

    def test_list(self):
        rows = json.loads(self.enfilade("list", "shop/db", "shop/gone", "--json", code=3).out)["secrets"]
        self.assertEqual([(row["name"], row["state"]) for row in rows], [("shop/db", "ready"), ("shop/gone", "missing")])
        self.assertEqual((rows[0]["operation"], rows[0]["envelope"]), ("unlock", id_of(self.w, "shop/db")))

    def test_one_handle_of_the_library_opens_several_names(self):
        handle = libenfilade.Handle(self.config)
        self.addCleanup(handle.close)
        for name, version in (("shop/db", 3), ("shop/api", 1), ("shop/nothing", None), (LONGEST, 1), ("shop/db", 3)):
            request = libenfilade.Request(handle, name, "unseal")
            self.addCleanup(request.free)
            self.assertEqual(request.perform(), "ok" if version else "not-found", request.result.text)
            if version:
                self.assertEqual((*request.take()[:2], request.result.changed), (f"{name} {version}".encode(), version, 0))

    def test_the_python_package(self):
        script = "import enfilade, sys; print(bytes(enfilade.Client(sys.argv[1]).unseal('shop/db').data))"
        env = {"PYTHONPATH": str(TOP / "orchestrator/python"), "LD_LIBRARY_PATH": os.path.dirname(os.environ["ENFILADE_LIBRARY"])}
        done = execute([sys.executable, "-B", "-c", script, self.config], self.w.env | env)
        self.assertEqual(done.out, "b'shop/db 3'\n", done.err)

    def write_agent_config(self, *names):
        path = self.config.parent / "agent.yaml"
        rows = "".join(f"  - {{name: {name}, units: [db.service], users: [{os.getuid()}]}}\n" for name in names)
        path.write_text(f"enfilade: agent/v1\nsockets: run\nsecrets:\n{rows}")
        return path

    def test_the_agent(self):
        sockets = self.config.parent / "run"
        agent = subprocess.Popen([BIN / "enfilade", "agent", "--config", self.write_agent_config("shop/db")], env=self.w.env,
                                 stderr=subprocess.DEVNULL, umask=0o022)
        self.addCleanup(agent.wait)
        self.addCleanup(agent.terminate)
        until(lambda: self.w.run("agent", "get", "shop/db", "--sockets", sockets, code=None).out == "shop/db 3", 10, "the agent answers")
        self.w.run("agent", "get", "shop/api", "--sockets", sockets, code=3)
        with socket.socket(socket.AF_UNIX) as line:
            line.settimeout(LONG_S)
            line.bind(f"\0{os.urandom(8).hex()}/unit/db.service/db")
            line.connect(str(sockets / "credentials/shop/db"))
            self.assertEqual(line.makefile("rb").read(), b"shop/db 3")

    def test_the_agent_refuses_names_that_it_cannot_serve(self):
        for names, said in ((["mail/db"], wording.NO_SECRET_OR_OWNER), (["shop/db", "shop/db/old"], "cannot both have a socket")):
            self.assertIn(said, self.w.run("agent", "--config", self.write_agent_config(*names), code=2).err)

    def test_a_name_must_give_the_id(self):
        text = note.parse(self.w.envelopes["shop/api", 1].encode())[0].decode()
        line = "# secret-name: shop/api\n"
        path = self.w.dir / "edited.note"
        sign = testnet.signer(self.w.owner_key, f"{self.w.domain}/owner/dba")
        path.write_text(sign(text))
        self.w.run("document", "show", path)
        for other in ("# secret-name: shop/db\n", line + line, "# secret-name: \n", "# secret-name: Shop/api\n", f"# secret-name: {'x' * 300}\n"):
            with self.subTest(line=other):
                path.write_text(sign(text.replace(line, other)))
                done = self.w.run("document", "show", path, code=None)
                self.assertTrue(done.code != 0 and "secret-name" in done.err, done)
                self.assertRaisesRegex(Refused, "secret-name", documents.parse, text.replace(line, other).encode())

    def test_resealing_replacing_and_renewing_keep_the_name(self):
        w, line = self.w, "\n# secret-name: shop/api\n"
        old, out = w.served / f"envelope-{id_of(w, 'shop/api')}-1.note", w.dir / "resealed"
        out.mkdir()
        self.enfilade("reseal", old, "--all", "--owner-key", w.owner_key, "--out", out)
        (w.dir / "value").write_text("next")
        w.run("seal", "--operation", "unlock", "--replaces", old, "--policy", w.policy, "--stage", "gate:1:n1", "--stage", "final:1:n3",
              "--owner-key", w.owner_key, "--in", w.dir / "value", "--out", out / "replaced.note", config="client")
        w.run("document", "renew", old, "--key", w.owner_key, "--out", out / "renewed.note")
        made = [path.read_text() for path in out.glob("*.note")]
        self.assertEqual([line in text and text != old.read_text() for text in made], [True] * 3)


class MoreNamesThanFitIntoMemory(unittest.TestCase):
    def test_node_and_workload_evict_envelopes_and_find_them_again(self):
        w = named_network.network("many-names", limits={"begins_per_minute": 100000})
        self.addCleanup(w.close)
        names = [f"shop/filler/{number}" for number in range(SHELF_ENVELOPES + 20)]
        text = w.envelopes["shop/api", 1].split("\n\n")[0] + "\n"
        sign = testnet.signer(w.owner_key, f"{w.domain}/owner/dba")
        (w.served / "envelopes").mkdir()
        for number, name in enumerate(names):  # their shares do not open, but they are valid documents
            filler = text.replace(id_of(w, "shop/api"), id_of(w, name)).replace("shop/api", name)
            (w.served / f"envelopes/{number}.note").write_text(sign(filler))
        w.localnet("start")
        config = workload(w, "web")
        handle = libenfilade.Handle(config)
        self.addCleanup(handle.close)

        def is_found(name):
            request = libenfilade.Request(handle, name, "unseal")
            request.set("chain", w.dir / "no-such.chain")  # it fails after it has the envelope, and before a walk
            request.perform()
            found = b"no-such.chain" in request.result.text
            request.free()
            return found
        for name in names:
            until(lambda: is_found(name), 20, f"{name} is found")  # the server loads them in the background
        self.assertFalse(is_found("shop/nothing"))
        w.localnet("stop", "n1", "n2", "n3")  # only the server, which has evicted shop/db, can answer
        self.assertIn("no-such.chain", w.run("open", "shop/db", "--version", 2, "--chain", "no-such.chain", "--config", config, code=2).err)


if __name__ == "__main__":
    unittest.main(verbosity=2)
