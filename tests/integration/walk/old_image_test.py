#!/usr/bin/python3
# old_image_test: an image that pins the first root opens its secret after 1,000 roots, of which 300 replace the root key.
import os
import shutil
import unittest

import guest_visits
import logins
import testnet
import world
from root_chain import RootChain

ROTATIONS = 300


class OldImage(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        w = cls.w = guest_visits.network("old-image")
        cls.addClassCleanup(w.close)
        guest_visits.make_collateral(w)
        w.localnet("start")
        guest_visits.import_collateral(w)
        assert w.enfilade("open", "unlock", config="guest").out == testnet.SECRET
        cls.state = w.net / "client/guest-state"
        shutil.copytree(cls.state, w.dir / "first-state")
        signers = [(f"{w.domain}/root/{name}", logins.key_of(w, f"root-{name}")) for name in "ab"]
        chain = cls.chain = RootChain((w.served / "root.note").read_text(), signers)
        chain.renew(400)
        chain.rotate(ROTATIONS)
        chain.renew(1000 - chain.version)
        w.localnet("stop")
        cls.serve(1)
        w.localnet("start")  # a node polls within seconds of its start
        cls.await_roots(*w.entries)

    @classmethod
    def await_roots(cls, *nodes):
        def is_current(row):
            versions = [one["version"] for one in row.get("documents", []) if one["type"] == "root"]
            return cls.chain.version in versions and cls.w.has_status(row)

        def are_current():
            rows = cls.w.status()
            return all(is_current(rows.get(node, {})) for node in nodes)
        world.until(are_current, 60, "the nodes have the newest root and status")

    @classmethod
    def serve(cls, after):
        for version in range(after + 1, cls.chain.version + 1):
            (cls.w.served / f"root-{version}.note").write_text(cls.chain.notes[version])
        cls.w.new_status()

    def opens(self, config):
        done = self.w.enfilade("open", "unlock", config=config)
        self.assertEqual((done.code, done.out), (0, testnet.SECRET), done.err)

    def stored_roots(self):
        return sorted(int(path.stem[len("root-"):]) for path in self.state.glob("root-*.note"))

    def test_an_enrolled_workload(self):
        self.opens("client")

    def test_a_guest_with_an_empty_cache_keeps_only_the_roots_that_it_needs(self):
        shutil.rmtree(self.state)
        self.opens("guest")
        self.assertEqual(len(self.stored_roots()), 2 + ROTATIONS)  # with the first and the newest
        before = self.chain.version
        self.chain.renew(20)
        self.serve(before)
        self.await_roots("c1")  # the guest brings them to the others
        self.opens("guest")
        self.assertEqual(self.stored_roots()[-1], self.chain.version)
        self.assertLessEqual(len(self.stored_roots()), 3 + ROTATIONS)
        self.opens("guest")

    def test_a_guest_whose_cache_is_old_and_read_only(self):
        shutil.rmtree(self.state)
        shutil.copytree(self.w.dir / "first-state", self.state)
        before = {path: path.read_bytes() for path in self.state.iterdir() if path.is_file()}
        self.state.chmod(0o500)
        self.addCleanup(self.state.chmod, 0o700)
        without_override = ["setpriv", "--bounding-set=-dac_override", "--inh-caps=-dac_override"] if os.getuid() == 0 else []
        for _ in range(2):
            done = world.execute([*without_override, world.BIN / "enfilade", "open", "unlock", "--config", self.w.config("guest")], self.w.env)
            self.assertEqual((done.code, done.out), (0, testnet.SECRET), done.err)
        self.assertEqual({path: path.read_bytes() for path in self.state.iterdir() if path.is_file()}, before)

    def test_a_guest_without_a_cache_or_a_roster(self):
        text = self.w.config("guest").read_text()
        self.w.config("bare").write_text(text.replace("documents: image\nstate: guest-state\n", ""))
        self.opens("bare")


if __name__ == "__main__":
    unittest.main()
