#!/usr/bin/python3
# large_test: an owner stores large values and directories, and a workload that shares no file with them reads them.
import json
import os
import subprocess
import types
import unittest

import connected
import named_network
import traffic
from world import BIN, LONG_S, execute, until

INLINE_MAX = 262080
MIB = 1 << 20


class Large(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.net = connected.Connected("large", 4, mirrors=False, sealed_to=(), limits={"store_gib": 1})
        cls.addClassCleanup(cls.net.close)
        cls.w, cls.owner = cls.net.w, cls.net.person("owner-dba")
        cls.config = named_network.workload(cls.w, "web")
        cls.home = cls.config.parent

    def put(self, name, *options, **how):
        return self.owner.run("secret", "put", name, *options, **how)

    def get(self, name, *options):
        return subprocess.run([BIN / "enfilade", "secret", "get", name, "--config", self.config, *options], env=self.w.env,
                              stdout=subprocess.PIPE, timeout=LONG_S, check=True).stdout

    def unpack(self, name, directory, code=0):
        return self.w.run("secret", "get", name, "--config", self.config, "--to", directory, code=code)

    def files(self):
        return {(node, path.name) for node in self.net.nodes for path in (self.w.state(node) / "payloads").glob("*")}

    def stop(self, *nodes):
        self.w.localnet("kill", *nodes)
        self.addCleanup(self.net.wait_until_caught_up, *nodes)
        self.addCleanup(self.w.localnet, "start", *nodes)

    def test_sizes_around_the_limits(self):
        for size, copies in ((INLINE_MAX, 0), (INLINE_MAX + 1, 3), (MIB // 2 - 8 * 16, 3), (MIB, 3), (20 * MIB + 1, 3)):
            with self.subTest(size):
                value, before = os.urandom(size), self.files()
                self.put("shop/sizes", stdin=value)
                self.assertEqual(len(self.files() - before), copies)
                self.assertTrue(self.get("shop/sizes") == value)
        self.assertEqual(len(self.get("shop/sizes", "--version", "2")), INLINE_MAX + 1)
        self.assertRegex(self.w.run("list", "shop/sizes", "--config", self.config).out, "^ready")
        self.assertIn("more than can be returned", self.w.run("run", "shop/sizes", "--config", self.config, "--", "true", code=2).err)

    def test_several_chunks_are_in_flight(self):
        self.put("shop/pipelined", stdin=b"x" * 7 * MIB)
        workload = types.SimpleNamespace(config=self.config, env=self.w.env, home=self.home)
        cost = traffic.measure(self.net, workload, "secret", "get", "shop/pipelined")
        self.assertTrue(cost.out == "x" * 7 * MIB and cost.bytes > 7 * MIB)
        self.assertLess(cost.rounds, 10)  # it has 15 chunks

    def test_directories(self):
        source = self.owner.home / "-my tree\\n"
        (source / "empty").mkdir(parents=True)
        (source / "run me").write_text("#!/bin/sh\n")
        (source / "run me").chmod(0o755)
        (self.owner.home / "elsewhere").write_text("linked")
        (source / "link").symlink_to("../elsewhere")
        for number, size in enumerate((10, MIB)):
            (source / "data").write_bytes(os.urandom(size))
            self.put("shop/tree", f"--from={source.name}/")
            target = self.home / f"tree\\t{number}"
            self.unpack("shop/tree", f"{target}/")
            self.assertEqual(execute(["diff", "-r", source, target]).code, 0)
            self.assertEqual({path.name: path.lstat().st_mode for path in target.iterdir()},
                             {"empty": 0o40700, "run me": 0o100700, "link": 0o100600, "data": 0o100600})
        self.assertIn("exists", self.unpack("shop/tree", target, code=2).err)
        os.mkfifo(source / "pipe")
        self.assertIn("pipe is a special file", self.put("shop/tree", "--from", source, code=2).err)

    def test_a_file_is_not_a_directory(self):
        (self.owner.home / "file").write_text("plain")
        self.put("shop/file", "--from", "file")
        self.assertEqual(self.get("shop/file"), b"plain")
        self.assertIn("not a directory", self.unpack("shop/file", self.home / "none", code=2).err)
        self.unpack("shop/missing", self.home / "none", code=2)
        self.assertEqual(list(self.home.glob("none*")), [])
        self.assertIn("missing", self.put("shop/file", "--from", "missing", code=2).err)

    def test_quota(self):
        with open(self.owner.home / "huge", "wb") as file:
            file.truncate(64 * MIB)
        self.assertIn("exceeds your quota", self.put("shop/huge", "--from", "huge", code=3).err)
        self.assertNotIn("shop/huge", self.owner.run("secret", "list").out)

    def test_other_nodes_replace_a_holder_that_is_down(self):
        value, before = os.urandom(MIB), self.files()
        self.stop("c1")
        self.put("shop/down", stdin=value)
        copies = self.files() - before
        self.assertEqual(len(copies), 3)
        self.assertTrue(self.get("shop/down") == value)
        self.doCleanups()
        until(lambda: ("c1", min(copies)[1]) in self.files(), 30, "the server has fetched its copy")

    def test_reseal(self):
        value = os.urandom(MIB)
        id_ = json.loads(self.put("shop/resealed", "--json", stdin=value).out)["envelope"]
        (self.home / "old.note").write_text(self.net.document("c1", "envelope", id_))
        self.w.run("reseal", self.home / "old.note", "--all", "--owner-key", self.owner.key, "--out", self.home / "out", "--config", self.config)
        for node in self.net.nodes:
            self.net.ask(node, "Publish", {"notes": [{"text": (self.home / f"out/envelope-{id_}.note").read_bytes()}]}, "Published")
        self.assertTrue(self.get("shop/resealed", "--version", "2") == value)


if __name__ == "__main__":
    unittest.main(verbosity=2)
