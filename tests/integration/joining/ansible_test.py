#!/usr/bin/python3
# ansible_test: a playbook sets up four nodes and ten workloads without a terminal, and its second run changes nothing.
"""The example's own inventory is used. Host variables give each machine a directory and a loopback address on this one."""
import hashlib
import json
import re
import sys
import unittest

import founded
import world
from world import BIN, TOP, execute

EXAMPLE = TOP / "tests/integration/joining/playbook"
HOSTS = ("c1", "n1", "n2", "n3", "n4")
PEOPLE = (*founded.ADMINS, founded.OWNER, "heidi")
WORKLOADS = tuple(f"web-{number}" for number in range(1, 11))
VALUE = "open sesame"


class Empty(founded.Founded):
    def found(self):
        """The playbook does that."""
        self.hosts |= {name: "operator.yaml" for name in HOSTS} | {name: "client.yaml" for name in WORKLOADS}


class Ansible(unittest.TestCase):
    def setUp(self):
        self.w = w = Empty("ansible", complete=False)
        self.addCleanup(w.close)
        inventory = w.home("controller")
        (inventory / "host_vars").mkdir()
        (inventory / "inventory.yml").write_bytes((EXAMPLE / "inventory.yml").read_bytes())
        (inventory / "secrets.json").write_text(json.dumps({"secrets": {"shop/db": VALUE}}))
        for name in (*HOSTS, *PEOPLE, *WORKLOADS):
            own = {key: value for key, value in w.env_of(name).items() if key in ("HOME", "ENFILADE_CONFIG")}
            variables = {"ansible_connection": "local", "ansible_become": False, "ansible_python_interpreter": sys.executable,
                         "ansible_async_dir": str(w.home(name) / "async"), "enfilade_environment": own, "enfilade_dir": str(w.etc(name))}
            if name in HOSTS:
                variables |= {"address": f"{w.address(name)}:{world.PORT}", "network_file": str(w.home(name) / "network.yaml")}
            if name in WORKLOADS:
                variables["tcti"] = w.tcti(name)
            (inventory / "host_vars" / f"{name}.json").write_text(json.dumps(variables))

    def play(self):
        """Returns {host: how many tasks have changed it}."""
        home = self.w.home("controller")
        environment = self.w.env | {"HOME": str(home), "PATH": f"{BIN}:{self.w.env['PATH']}", "LC_ALL": "C.UTF-8", "ANSIBLE_PIPELINING": "1",
                                    "ANSIBLE_REMOTE_TMP": str(home / "tmp"), "ANSIBLE_INTERNAL_POLL_INTERVAL": "0.05"}
        done = execute(["ansible-playbook", "-i", "inventory.yml", "-e", "@secrets.json", EXAMPLE / "setup.yml"], environment, 300, b"", home)
        self.assertEqual(done.code, 0, done.out[-6000:] + done.err)
        self.assertNotIn(VALUE, done.out + done.err)
        self.assertNotIn("WARNING", done.err)
        return {host: int(count) for host, count in re.findall(r"(?m)^(\S+) +: ok=\d+ +changed=(\d+)", done.out)}

    def state(self):
        """What the product's own word `changed` must agree with: keys, configurations, processes, documents and secrets."""
        w = self.w
        paths = [path for pattern in ("*.pem", "*.key", "node.yaml", "network.yaml", "*.pid") for path in w.dir.rglob(pattern)]
        paths += [w.etc(name) / "client.yaml" for name in WORKLOADS]
        files = {str(path): hashlib.sha256(path.read_bytes()).hexdigest() for path in paths if "enfilade-join" not in path.name}
        nodes = json.loads(w.on("frank", "network", "status", "--json", code=None).out)["nodes"]
        documents = {(d["type"], d["version"]) for node in nodes for d in node["documents"] if d["type"] != "status"}
        secrets = [(row["name"], row["version"]) for row in json.loads(w.on("frank", "secret", "list", "--json").out)["secrets"]]
        return files, documents, secrets

    def test_the_second_run_changes_nothing(self):
        everybody = {*HOSTS, *PEOPLE, *WORKLOADS}
        self.assertEqual({host for host, count in self.play().items() if count > 0}, everybody)
        for name in WORKLOADS:
            self.assertEqual(self.w.on(name, "secret", "get", "shop/db").out, VALUE, name)
        self.w.on("heidi", "secret", "put", "shop/mail", stdin=b"by the second holder")
        before = self.state()
        self.assertEqual(self.play(), dict.fromkeys(everybody, 0))
        self.assertEqual(self.state(), before)


if __name__ == "__main__":
    unittest.main()
