#!/usr/bin/python3
# secrets_test: a running bridge follows each --secret, and reports its true version. The cases share one network, and use real timers.
import unittest

import bridges
import world
import yaml


class Secrets(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.site = bridges.Site("bridge-secrets")
        cls.addClassCleanup(cls.site.close)
        cls.owner = cls.site.owner

    def start(self, *secrets, more=()):
        options = [word for secret in secrets for word in ("--secret", secret)]
        bridge = self.site.start("vault", "--socket", f"s{self.site.started}", "--hold", "1h", "--retry-after", "0", *options, *more)
        self.addCleanup(bridge.stop)
        return bridge

    def read(self, bridge, path):
        """Returns the value and its version, or the status of the error."""
        status, answer = bridge.ask("GET", f"/v1/secret/data/{path}")
        return (answer["data"]["data"]["data"], answer["data"]["metadata"]["version"]) if status == 200 else status

    def config_with_alias(self, alias, name):
        """A client.yaml whose `operations` give the secret another name."""
        config = yaml.safe_load(self.site.config.read_text())
        config["operations"] = [{"name": alias, "operation": "unlock", "envelope": self.site.secrets(name)[0]["envelope"],
                                 "owner": self.site.w.owner}]
        path = self.site.config.with_name("alias.yaml")
        path.write_text(yaml.safe_dump(config, width=1000))
        return path

    def test_changes_take_effect_within_a_minute(self):
        names = changed, withdrawn, rolled_back, removed, untouched = [f"shop/follow/{last}" for last in ("c", "w", "b", "r", "u")]
        for name in names:
            self.site.put(name, b"first")
        self.site.put(rolled_back, b"second")
        bridge = self.start(*names, "alias", f"1={changed}", more=["--config", self.config_with_alias("alias", removed)])
        before = dict.fromkeys([*names, "alias", "1"], "first") | {rolled_back: "second"}
        self.assertEqual({path: self.read(bridge, path)[0] for path in before}, before)

        for name in (changed, withdrawn):
            self.site.put(name, b"second")
        self.owner.run("secret", "withdraw", withdrawn, "--before", "2")
        self.owner.run("secret", "rollback", rolled_back, "1")
        self.owner.run("secret", "rm", removed, "--yes")
        expected = {changed: ("second", 2), "1": ("second", 1), withdrawn: ("second", 2), f"{withdrawn}?version=1": 404,
                    rolled_back: ("first", 1), removed: 404, "alias": 403, untouched: ("first", 1)}
        world.within(lambda: all(bridge.drops(name) for name in (changed, withdrawn, rolled_back, removed, "alias")),
                     bridges.NOTICE_S, "the bridge notices")
        self.assertEqual({path: self.read(bridge, path) for path in expected}, expected)
        self.assertEqual(bridge.walks(untouched), 1)

    def test_a_version_never_gives_another_value(self):
        name = "shop/numbered"
        self.site.put(name, b"first")
        self.site.put(name, b"second")
        bridge = self.start(name)

        def versions():
            return [self.read(bridge, f"{name}?version={number}") for number in (0, 1, 2, 3, 2 ** 40)]
        self.assertEqual(versions(), [("second", 2), 404, ("second", 2), 404, 404])
        self.site.reseal(name)
        bridge.forget()
        self.assertEqual(versions(), [("second", 3), 404, ("second", 2), ("second", 3), 404])

    def test_metadata_has_the_true_version_and_time(self):
        name = "shop/described"
        self.site.put(name, b"first")
        self.site.put(name, b"second")
        issued = self.site.secrets(name)[0]["issued"]
        bridge = self.start(name)
        described = bridge.ask("GET", f"/v1/secret/metadata/{name}")[1]["data"]
        times = {number: version["created_time"] for number, version in described["versions"].items()}
        self.assertEqual((described["current_version"], described["updated_time"], times), (2, issued, {"2": issued}))
        self.assertEqual(bridge.ask("GET", f"/v1/secret/data/{name}")[1]["data"]["metadata"]["created_time"], issued)

    def test_numbers_and_repeated_paths_keep_their_positions(self):
        old, new = "shop/position/old", "shop/position/new"
        for name, value in ((old, b"replaced"), (old, b"replaced"), (old, b"old"), (new, b"new")):
            self.site.put(name, value)
        bridge = self.start(f"7={old}", f"twice={old}", f"twice={new}")
        expected = {"7": ("old", 1), "7?version=1": ("old", 1), "7?version=3": 404,
                    "twice": ("new", 2), "twice?version=1": ("old", 1), "twice?version=3": 404}
        self.assertEqual({path: self.read(bridge, path) for path in expected}, expected)
        versions = bridge.ask("GET", "/v1/secret/metadata/twice")[1]["data"]["versions"]
        self.assertEqual([versions[number]["created_time"] for number in "12"], [self.site.secrets(name)[0]["issued"] for name in (old, new)])


if __name__ == "__main__":
    unittest.main()
