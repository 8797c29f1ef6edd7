#!/usr/bin/python3
# differences_test: DIFFERENCES.md lists every setting in which `enfilade dev` or a fixture differs from the network of setup.md.
"""The second class tests a promise of the guides that such a difference would hide."""
import pathlib
import re
import tempfile
import unittest

import yaml

import founded
import machines
import setup_page
import testnet
from three_people import ThreePeople
import world
from enfilade_ref import wire

HERE = pathlib.Path(__file__).resolve().parent
# These name a network's files, addresses and keys, so only their presence is compared.
NAMES = {"network", "name", "node", "root", "root_hash", "documents", "state", "listen", "identity", "identity_key", "socket", "softhsm_conf",
         "pin_file", "key", "uid", "certificate", "device", "payload", "config_servers", "nodes", "owners", "operations"}


def flattened(prefix, mapping):
    settings = {}
    for key, value in mapping.items():
        if isinstance(value, dict):
            settings |= flattened(f"{prefix}{key}.", value)
        else:
            settings[prefix + key] = "is set" if key in NAMES else value
    return settings


def settings_of_documents(control):
    with wire.Control(control) as line:
        def newest(type_, name=""):
            note = line.ask("GetDocuments", {"wants": [{"type": type_, "name": name}]}, "Documents")["notes"][-1]["text"]
            return note.decode().partition("\n\n")[0]
        root, status, roster = newest("root"), newest("status"), yaml.safe_load(newest("roster"))
        policy = yaml.safe_load(newest("policy", next(row["name"] for row in yaml.safe_load(status)["documents"] if row["type"] == "policy")))

    def lifetime(document):
        return None if document["expires"].year == 9999 else (document["expires"] - document["issued"]).days

    return {"level": re.findall(r"# network-level: (\d+)", status),
            "lifetimes": [lifetime(yaml.safe_load(root)), lifetime(roster), lifetime(yaml.safe_load(status))],
            "root: tag_profile": yaml.safe_load(root)["tag_profile"],
            "root: thresholds": {role["role"]: role["threshold"] for role in yaml.safe_load(root)["roles"]},
            "root: admit-enrolled-keys": "# admit-enrolled-keys" in root,
            "root: teams": "# team" in root,
            "roster: nodes": len(roster["nodes"]),
            "policy: stages": [(stage["need"], stage["audit"]) for stage in policy["stages"]],
            "policy: evidence": "evidence" in str(policy["stages"]),
            **{f"policy: {key}": policy.get(key) for key in ("repair", "apart", "chain_lifetime_s")}}


def settings_of(node, control, workload, person, environment):
    """`node` is the directory with the configuration of n1."""
    settings = settings_of_documents(control) | {"ENFILADE_SPREAD": environment.get("ENFILADE_SPREAD")}
    for name, path in {"node.yaml": node / "node.yaml", "tokend.yaml": node / "tokend.yaml", "workload": workload, "person": person}.items():
        settings |= flattened(f"{name}: ", yaml.safe_load(path.read_text()))
    return settings


def of_setup_page(net):
    n1 = net["n1"].disk
    return settings_of(n1 / "etc/enfilade", n1 / "var/lib/enfilade-node/control", net["web-1"].disk / "etc/enfilade/client.yaml",
                       net["carol"].disk / "root/.config/enfilade/client.yaml", net.environment)


def of_dev():
    with tempfile.TemporaryDirectory() as home:
        dev, environment = pathlib.Path(home, "dev"), {"PATH": f"{world.BIN}:/usr/bin:/bin", "HOME": home}
        started = world.execute([world.BIN / "enfilade", "dev", "start", dev], environment)
        assert started.code == 0, started.err
        try:
            return settings_of(dev / "net/nodes/n1", dev / "net/nodes/n1/state/control", dev / "client.yaml", dev / "client.yaml", environment)
        finally:
            world.execute([world.BIN / "enfilade", "dev", "stop", dev], environment)


def of_founded(w, owner):
    with w:
        return settings_of(w.etc("n1"), w.state("n1") / "control", w.etc("web-1") / "client.yaml",
                           w.home(owner) / ".config/enfilade/client.yaml", w.env)


def of_test_network(w):
    with w:
        w.localnet("start")
        return settings_of(w.net / "nodes/n1", w.state("n1") / "control", w.config(), w.config(), w.env)


def listed_rows():
    """Yields the settings, the networks and the tests of each row of DIFFERENCES.md."""
    for line in (HERE / "DIFFERENCES.md").read_text().splitlines():
        if line.startswith("| `"):
            settings, networks, reason, tests = line.strip("|").split("|")
            assert reason.strip(), line
            yield re.findall("`(.*?)`", settings), networks.strip().split(", "), re.findall("`(.*?)`", tests)


def setUpModule():
    global NET
    machines.ip("link", "set", "lo", "up")
    NET = setup_page.Network()
    machines.ip("address", "add", "10.0.1.1/32", "dev", "main")  # With only IPv6 addresses there, nng would refuse to listen on 127.0.0.0/8.


class Differences(unittest.TestCase):
    maxDiff = None

    def test_exactly_these_settings_differ(self):
        production = of_setup_page(NET)
        others = {"dev": of_dev(), "ThreePeople": of_founded(ThreePeople("differences"), "carol"),
                  "Administered": of_founded(founded.Administered("differences"), founded.OWNER),
                  "Network": of_test_network(testnet.Network("differences")),
                  "World": of_test_network(world.World("differences", start=False))}
        found = {(setting, network): f"{theirs.get(setting)} in place of {production.get(setting)}" for network, theirs in others.items()
                 for setting in production.keys() | theirs.keys() if production.get(setting) != theirs.get(setting)}
        listed = {(setting, network) for settings, networks, _ in listed_rows() for setting in settings for network in networks}

        self.assertEqual([(*pair, found[pair]) for pair in sorted(found.keys() - listed)], [], "remove these differences, or give their reasons")
        self.assertEqual(sorted(listed - found.keys()), [], "these no longer differ")

    def test_the_named_tests_exist(self):
        for name in {name for _, _, tests in listed_rows() for name in tests}:
            directory, file = name.split(".")[:2]
            self.assertTrue((HERE.parent / directory / f"{file}_test.py").exists(), name)


class RewrittenLogs(unittest.TestCase):
    """audit.md says that `audit verify` notices a log that was rolled back or rewritten. No client.yaml of this network names a `state`."""
    AUDITORS = (("bob", ""), ("n1", ""), ("n2", " --config /etc/enfilade/operator.yaml"), ("carol", " --state audit"))

    @staticmethod
    def open_and_confirm(count):
        for _ in range(count):
            world.until(lambda: NET.opens().code == 0, 20, "the secret opens")

    @staticmethod
    def roll_back(snapshots):
        """The auditors on the hosts keep what they have verified."""
        for host, snapshot in snapshots.items():
            remembered = host.run("cd /etc/enfilade; [ ! -d verified ] || tar -c verified | base64").out
            host.power_off()
            host.restore_disk(snapshot)
            host.boot()
            if remembered:
                host.run("base64 -d | tar -x -C /etc/enfilade", stdin=remembered.encode())
        for job in [host.start("enfilade node start") for host in snapshots]:
            job.wait()

    def verify(self, code):
        return [NET.do(who, "audit verify" + options, code=code).out for who, options in self.AUDITORS]

    def test_all_hosts_return_to_a_snapshot(self):
        snapshots = {NET[name]: NET[name].save_disk() for name in setup_page.ADDRESSES}
        self.open_and_confirm(20)
        self.verify(0)

        self.roll_back(snapshots)
        for said in self.verify(5):
            self.assertRegex(said, r"ALTERED: An earlier run verified \d+ entries of n\d, but the longest copy now has")

        self.open_and_confirm(40)
        for said in self.verify(5):
            self.assertIn("the log was rewritten", said)

    def test_a_run_that_cannot_be_remembered(self):
        NET["alice"].run("touch ~/.config/enfilade/verified")
        self.assertIn("this run cannot be remembered", NET.do("alice", "audit verify", code=2).err)
        NET.do("alice", "audit verify --state elsewhere")


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
