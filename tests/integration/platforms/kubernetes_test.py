# kubernetes_test: the page for Kubernetes, against a real kube-apiserver.
import json
import shutil
import unittest

import installed
import kube
from token_page import TokenPageTest
import wording
import world

KUBECTL = installed.require("kubectl")
for needed in ("etcd", "kube-apiserver"):
    installed.require(needed)
SHOP = "/api/v1/namespaces/shop"


class Kubernetes(TokenPageTest):
    def setUp(self):
        self.cluster = kube.Cluster(self.top / "cluster")
        self.addCleanup(self.cluster.close)
        self.cluster.start(wait=False)
        super().setUp()
        self.cluster.wait_until_ready()
        self.cluster.must("POST", "/api/v1/namespaces", {"metadata": {"name": "shop"}})
        self.program("kubectl", f'exec "{KUBECTL}" --kubeconfig "{self.cluster.kubeconfig()}" "$@"')

    def pod(self, name, account):
        """Does what a kubelet would do."""
        self.cluster.must("POST", f"{SHOP}/serviceaccounts", {"metadata": {"name": account}})
        spec = {"serviceAccountName": account, "containers": [{"name": "web", "image": "web"}]}
        self.cluster.must("POST", f"{SHOP}/pods", {"metadata": {"name": name}, "spec": spec})
        mounted = self.cluster.must("POST", f"{SHOP}/serviceaccounts/{account}/token",
                                    {"spec": {"boundObjectRef": {"apiVersion": "v1", "kind": "Pod", "name": name}}})["status"]["token"]
        environment = {"KUBERNETES_SERVICE_HOST": self.cluster.host, "KUBERNETES_SERVICE_PORT": str(self.cluster.port), "no_proxy": "*"}
        home = self.workload(name, "kubernetes.md", "--credentials", self.machines / name, environment=environment)
        (home / "token").write_text(mounted)
        shutil.copy(self.cluster.ca, home / "ca.crt")

    def await_right(self, account):
        review = {"spec": {"user": f"system:serviceaccount:shop:{account}", "resourceAttributes": {
            "namespace": "shop", "verb": "create", "resource": "serviceaccounts", "subresource": "token", "name": account}}}
        world.until(lambda: self.cluster.must("POST", "/apis/authorization.k8s.io/v1/subjectaccessreviews", review)["status"]["allowed"], 60,
                    "the API server applies the role")

    def on(self, name, command, code=0):
        if name == "pod-1":
            self.await_right("web")
        return super().on(name, command, code)

    def test_the_page(self):
        self.pod("pod-1", "web")
        self.pod("pod-2", "other")
        self.follow_card("kubernetes.md", "pods", "pod-1")
        self.assertEqual(self.opened, ["pod-1"])

        self.on("pod-1", "enfilade device evidence --config /etc/enfilade/client.yaml --out evidence")
        claims = json.loads(self.on("pod-1", "enfilade evidence show --json evidence/jwt").out)["claims"]
        self.assertEqual(claims["token"]["kubernetes.io"]["pod"]["name"], "pod-1")

        without_right = self.on("pod-2", "enfilade device evidence --config /etc/enfilade/client.yaml --out evidence", code=4)
        self.assertRegex(without_right.err, "status 403.*allow the service account to create its own")
        self.on("frank", "kubectl -n shop create role other --verb create --resource serviceaccounts/token --resource-name other &&"
                         "kubectl -n shop create rolebinding other --role other --serviceaccount shop:other")
        self.await_right("other")
        self.assertIn("sub = system:serviceaccount:shop:other", self.refusal("pod-2", "shop/pods"))

        self.vm("thief", {"jwt": lambda bind: {"token.jwt": (self.machines / "pod-1/token").read_bytes()}})
        self.assertIn(wording.OTHER_SESSION, self.refusal("thief", "shop/pods"))


unittest.main()
