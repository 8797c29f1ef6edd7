#!/usr/bin/python3
# kubernetes_test: the real kube-apiserver encrypts its secrets through the bridge, set up as the manual says.
import base64
import json
import time
import unittest

import bridges
import installed
import kube
import token_policy
import wording
import world
import yaml

ETCDCTL, KUBECTL = installed.require("etcdctl"), installed.require("kubectl")
installed.require("kube-apiserver")
MANIFESTS = world.TOP / "deploy/kubernetes"
SECRETS = "/api/v1/namespaces/default/secrets"
VALUE = b"a value that must not be in etcd"


class Kubernetes(unittest.TestCase):
    def setUp(self):
        self.site = site = bridges.Site("bridge-kube")
        self.addCleanup(site.close)
        self.recipe = bridges.Recipe(site, "Kubernetes")
        self.cluster = kube.Cluster(site.home / "cluster")
        self.addCleanup(self.cluster.close)
        (site.home / "encryption.yaml").write_text(self.recipe.block("EncryptionConfiguration"))
        self.flags = [f"--encryption-provider-config={site.home}/encryption.yaml", "--allow-privileged=true"]
        self.env = {"HOME": str(site.home), "PATH": f"{installed.CONDA}/bin:{site.env['PATH']}", "KUBECONFIG": str(self.cluster.kubeconfig())}

    def stored(self):
        return world.execute([ETCDCTL, "--endpoints", self.cluster.etcd_url, "get", "/registry/secrets/default/db"], {"ETCDCTL_API": "3"}).out

    def validate_manifests(self):
        for namespace in ("default", "kube-system"):  # a controller would create these
            world.until(lambda at=f"/api/v1/namespaces/{namespace}/serviceaccounts":
                        self.cluster.request("POST", at, {"metadata": {"name": "default"}})[0] in (201, 409), 30, f"{namespace} exists")
        command = [KUBECTL, "create", "--dry-run=server", "--validate=strict", "--warnings-as-errors", "-f"]
        done = world.execute([*command, MANIFESTS / "kms.yaml", "-f", MANIFESTS / "vault.yaml"], self.env)
        self.assertEqual((done.code, done.out.count("created")), (0, 3), done.err)
        misspelt = (MANIFESTS / "kms.yaml").read_text().replace("hostNetwork", "hostNetworks")
        self.assertIn("unknown field", world.execute([*command, "-"], self.env, stdin=misspelt.encode()).err)

    def bridge_arguments(self, file):
        document = list(yaml.safe_load_all(self.recipe.moved((MANIFESTS / file).read_text())))[-1]
        pod = document["spec"].get("template", document)["spec"]
        return pod.get("initContainers", pod["containers"])[0]["args"]

    def steps(self, old):
        return bridges.Recipe(self.site, "Rotate a key", NAME="shop/kubernetes", OLD=old.rpartition("/")[2])

    def keys_in_use(self, steps):
        return steps.run("etcdctl", self.env | {"ETCDCTL_ENDPOINTS": self.cluster.etcd_url}).split()[1::2]

    def password(self):
        status, answer = self.cluster.request("GET", SECRETS + "/db")
        return base64.b64decode(json.loads(answer)["data"]["password"]) if status == 200 else None

    def remove_too_early(self, bridge, old):
        steps, owner = self.steps(old), self.site.owner.env
        with bridge.noticing("shop/kubernetes"):
            steps.run("enfilade-bridge key", owner)
            self.assertEqual(self.keys_in_use(steps), [old])
            steps.run("secret rm", owner)
            self.cluster.stop_api()
        self.cluster.start(*self.flags, wait=False)
        world.until(lambda: f"{wording.BRIDGE_NOT_OPENED} '{old}'" in bridge.log(), 60, "the API server asks for the removed key")
        self.assertIsNone(self.password())
        steps.run("secret restore", owner)
        self.cluster.wait_until_ready()
        self.assertEqual(self.password(), VALUE)

    def rotate_and_remove(self, old):
        """The API server keeps running, so it must learn of the new key by itself."""
        steps, owner = self.steps(old), self.site.owner.env
        steps.run("enfilade-bridge key", owner)
        new = f"shop/kubernetes/{self.site.secrets('shop/kubernetes')[0]['bridge_key']}"
        end = time.monotonic() + 600  # the API server's own timers take up to three minutes
        while self.keys_in_use(steps) != [new]:
            self.assertLess(time.monotonic(), end, "the secrets move to the new key")
            time.sleep(10)  # kubectl is too costly to ask more often
            steps.run("kubectl replace", self.env)
        steps.run("secret rm", owner)

    def outlast_an_outage(self, bridge):
        """The API server passes a question about its readiness on to the bridge every 20 seconds."""
        self.site.w.localnet("stop", "n1")
        world.until(lambda: not self.cluster.is_ready() or wording.BRIDGE_NOT_REFRESHED in bridge.log(), 90, "the bridge notices the outage")
        self.assertTrue(self.cluster.is_ready())
        self.cluster.must("POST", SECRETS, {"metadata": {"name": "written-in-an-outage"}})
        bridge.forget()  # as at the end of --hold
        world.until(lambda: not self.cluster.is_ready(), 90, "the API server is not ready without the key")
        self.assertEqual(self.password(), VALUE)
        self.site.w.localnet("start", "n1")
        self.site.net.wait_until_caught_up()
        self.cluster.wait_until_ready()

    def import_from_kubectl(self):
        """Tests `enfilade secret import` here, because a real API server is running."""
        for words, name in ((["db", "-o", "json"], "shop/password"), (["-o", "json"], "shop/db/password")):
            printed = world.execute([KUBECTL, "get", "secret", *words], self.env).out
            result = json.loads(self.site.owner.run("secret", "import", "shop/", "--json", stdin=printed.encode()).out)
            self.assertEqual([row["name"] for row in result["secrets"]], [name])
            self.site.wait_for_secrets(name)
            self.assertEqual(world.execute([world.BIN / "enfilade", "secret", "get", name], self.site.env).out, VALUE.decode())

    def test_restart_rotation_and_refusal(self):
        self.recipe.run("enfilade-bridge key", self.site.owner.env)
        first = self.site.secrets("shop/kubernetes/")[0]["name"]
        bridge = self.recipe.start_bridge()
        self.cluster.start(*self.flags)
        self.validate_manifests()
        token_policy.check(self, self.cluster)
        self.cluster.must("POST", SECRETS, {"metadata": {"name": "db"}, "data": {"password": base64.b64encode(VALUE).decode()}})
        self.assertRegex(self.stored(), f"(?s)k8s:enc:kms:v2:enfilade:.*{first}")
        self.assertNotIn(VALUE.decode(), self.stored())
        self.assertEqual(bridge.log().count("opened"), 1)

        self.import_from_kubectl()
        self.remove_too_early(bridge, first)
        self.rotate_and_remove(first)

        self.cluster.stop_api()
        bridge.stop()
        self.recipe.destroy(*first.rsplit("/", 1))
        self.site.start(*self.bridge_arguments("vault.yaml")).stop()
        bridge = self.site.start(*("1s" if word == "15m" else word for word in self.bridge_arguments("kms.yaml")), "--wait", "0")
        self.cluster.start(*self.flags)
        self.assertRegex(world.execute([KUBECTL, "get", "secrets", "--all-namespaces"], self.env).out, "default +db")
        self.assertEqual(self.password(), VALUE)
        self.outlast_an_outage(bridge)

        self.cluster.stop_api()
        bridge.stop()
        self.site.revoke_machine()
        self.recipe.start_bridge()
        self.cluster.start(*self.flags, wait=False)
        world.until(self.reports_refusal, 40, "the API server reports the refusal")
        self.assertEqual((self.cluster.request("GET", SECRETS + "/db")[0], self.cluster.is_ready()), (500, False))

    def reports_refusal(self):
        try:
            return b"revoked" in self.cluster.request("GET", "/healthz/kms-providers")[1]
        except OSError:
            return False


if __name__ == "__main__":
    unittest.main()
