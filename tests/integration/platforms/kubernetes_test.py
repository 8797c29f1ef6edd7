# kubernetes_test: the page for Kubernetes, against a real kube-apiserver. The test does the work of the kubelet.
import base64
import json
import pathlib
import shutil
import subprocess
import tempfile
import unittest

import installed
import kube
from platform_page import VALUE, commands
from pods_page import ADD, PAGE, SHOP, WORDS, PodsPageTest
import wording
import world

for needed in ("etcd", "kube-apiserver"):
    installed.require(needed)


class Steps(unittest.TestCase):
    def test_twelve_steps_to_the_first_pod_and_three_by_one_person_for_each_further_one(self):
        """A step is one command line of one person."""
        self.assertLessEqual(len(list(commands(PAGE))), 12)
        self.assertEqual([name for name, _ in ADD], ["frank"] * 3)


class Kubernetes(PodsPageTest):
    def setUp(self):
        self.cluster = kube.Cluster(self.top / "cluster")
        self.addCleanup(self.cluster.close)
        self.cluster.start(wait=False)
        super().setUp()
        self.cluster.wait_until_ready()

    def pod(self, name):
        """Creates a pod of this Deployment, which Pod Security checks, and a machine with its token and ConfigMap. Returns the sidecar."""
        spec = self.cluster.must("GET", f"/apis/apps/v1/namespaces/shop/deployments/{name}")["spec"]["template"]["spec"]
        (volume,) = [volume["configMap"] for volume in spec["volumes"] if "configMap" in volume]
        config = self.cluster.must("GET", f"{SHOP}/configmaps/{volume['name']}")
        environment = {"KUBERNETES_SERVICE_HOST": self.cluster.host, "KUBERNETES_SERVICE_PORT": str(self.cluster.port), "no_proxy": "*"}
        home = self.machine(name, config["data"]["client.yaml"], environment)
        (home / "etc/root.note").write_bytes(base64.b64decode(config["binaryData"]["root.note"]))
        (home / "token").write_text(self.cluster.mounted_token("shop", name, spec["serviceAccountName"], spec))
        shutil.copy(self.cluster.ca, home / "ca.crt")
        self.program("enfilade-jwt", f'exec "{world.BIN}/enfilade-jwt" "$@" --credentials "$HOME"')
        self.await_right(spec["serviceAccountName"])
        return spec["initContainers"][0]

    def await_right(self, account):
        review = {"spec": {"user": f"system:serviceaccount:shop:{account}", "resourceAttributes": {
            "namespace": "shop", "verb": "create", "resource": "serviceaccounts", "subresource": "token", "name": account}}}
        world.until(lambda: self.cluster.must("POST", "/apis/authorization.k8s.io/v1/subjectaccessreviews", review)["status"]["allowed"], 60,
                    "the API server applies the role")

    def check_sidecar(self, name, sidecar):
        volume = self.enterContext(tempfile.TemporaryDirectory(dir="/dev/shm"))
        arguments, probe = ([word.replace("/run/enfilade", volume) for word in words]
                            for words in (sidecar["args"], sidecar["startupProbe"]["exec"]["command"]))
        self.assertEqual(sidecar["image"], WORDS["IMAGE"])
        self.assertNotEqual(subprocess.call(probe), 0)

        process = subprocess.Popen(["enfilade", *arguments], env=self.environments[name])
        self.addCleanup(process.wait)
        self.addCleanup(process.terminate)
        world.until(lambda: process.poll() is not None or subprocess.call(probe) == 0, 60, "the startup probe succeeds")
        file = pathlib.Path(volume, "secrets/db.password")
        self.assertEqual((file.read_text(), file.stat().st_mode & 0o777, process.poll()), (VALUE, 0o440, None))

    def test_the_page(self):
        self.program("docker", 'while [ "$1" != -f ]; do shift; done; test -f "$2"')
        self.prepare(self.cluster)
        self.assertEqual(self.cluster.must("GET", SHOP)["metadata"]["labels"]["enfilade/tokens"], "own")
        self.on("frank", "enfilade enroll INVITATION --configmap --dir pods", code=2)
        published = self.cluster.run_issuer_job(self.top / "job", self.environments["frank"])
        self.assertEqual(published.code, 0, published.err)
        for name in ("web", "mail"):
            self.add_application(name)
            self.check_sidecar(name, self.pod(name))
        self.assert_ok()
        self.assertIn("own_secrets", self.refusal("mail", "shop/web/db"))

        self.on("web", "enfilade device evidence --config /etc/enfilade/client.yaml --out evidence")
        claims = json.loads(self.on("web", "enfilade evidence show --json evidence/jwt").out)["claims"]
        self.assertEqual(claims["token"]["kubernetes.io"]["pod"]["name"], "web")

        (self.machines / "mail/token").write_text(self.cluster.mounted_token("shop", "other", "other"))
        without_right = self.on("mail", "enfilade device evidence --config /etc/enfilade/client.yaml --out evidence", code=4)
        self.assertRegex(without_right.err, "status 403.*allow the service account to create its own")

        self.vm("thief", {"jwt": lambda bind: {"token.jwt": (self.machines / "web/token").read_bytes()}})
        self.assertIn(wording.OTHER_SESSION, self.refusal("thief", "shop/web/db"))


unittest.main()
