# pods_page: follows the page for Kubernetes, for the tests with and without a kubelet.
import re

import installed
from platform_page import commands
from token_page import TokenPageTest
import world

KUBECTL = installed.require("kubectl")
SHOP = "/api/v1/namespaces/shop"
WORDS = {"IMAGE": "registry.test/enfilade:1", "/usr/share/enfilade": str(world.TOP / "deploy")}
PAGE = "platforms/kubernetes.md"
PREPARE, ADD = (list(commands(PAGE, heading)) for heading in ("Prepare the cluster", "Add an application"))


class PodsPageTest(TokenPageTest):
    def prepare(self, cluster):
        """The caller provides the program `docker`."""
        cluster.must("POST", "/api/v1/namespaces", {"metadata": {"name": "shop", "labels": {"pod-security.kubernetes.io/enforce": "restricted"}}})
        self.program("kubectl", f'exec "{KUBECTL}" --kubeconfig "{cluster.kubeconfig()}" "$@"')
        self.words |= WORDS
        for name, command in PREPARE:
            self.follow([(name, command)])
            if command.startswith("enfilade connect"):
                self.words["PUBLISHER"] = re.search(r"key: \"?([^\s\"}]+)", self.said[-1][2].out)[1]

    def add_application(self, application):
        self.follow((name, re.sub(r"\bweb\b", application, command)) for name, command in ADD)
