# kubernetes_test: the page for Kubernetes, against a real kube-apiserver. The test does the work of the kubelet.
import json
import os
import pathlib
import re
import subprocess
import tempfile
import unittest

import archives
from fake_evidence import jwt
import installed
import kube
from platform_page import VALUE
from pods_page import ADD, AWKWARD, SHOP, WITHOUT_SHELL, WORDS, PodsPageTest, printing_command
import token_services
import wording
import world

for needed in ("etcd", "kube-apiserver"):
    installed.require(needed)


class Steps(unittest.TestCase):
    def test_a_further_pod_takes_three_steps_by_one_person(self):
        """A step is one command line of one person."""
        self.assertEqual([name for name, _ in ADD], ["carol"] * 3)


class Kubernetes(PodsPageTest):
    def setUp(self):
        self.cluster = kube.Cluster(self.top / "cluster")
        self.addCleanup(self.cluster.close)
        self.cluster.start(wait=False)
        super().setUp()
        self.cluster.wait_until_ready()

    def pod(self, name, kind="apps/v1/namespaces/shop/deployments", image="IMAGE"):
        """Creates a pod of this workload, which Pod Security checks, and a machine with its token and ConfigMap. Returns its spec."""
        spec = self.cluster.must("GET", f"/apis/{kind}/{name}")["spec"]["template"]["spec"]
        self.assertEqual([volume["configMap"]["name"] for volume in spec["volumes"] if "configMap" in volume], ["enfilade"])
        self.assertEqual(spec["initContainers"][0]["image"], WORDS[image])
        self.machine_with_token(name, self.cluster.mounted_token("shop", name, spec["serviceAccountName"], spec))
        self.await_right(spec["serviceAccountName"])
        return spec

    def await_right(self, account):
        review = {"spec": {"user": f"system:serviceaccount:shop:{account}", "resourceAttributes": {
            "namespace": "shop", "verb": "create", "resource": "serviceaccounts", "subresource": "token", "name": account}}}
        world.until(lambda: self.cluster.must("POST", "/apis/authorization.k8s.io/v1/subjectaccessreviews", review)["status"]["allowed"], 60,
                    "the API server applies the role")

    def start(self, name, container, *more):
        """Returns the container's process, and the directory that stands for /run/enfilade."""
        volume = self.enterContext(tempfile.TemporaryDirectory(dir="/dev/shm"))
        arguments = [word.replace("/run/enfilade", volume) for word in container["args"]]
        process = subprocess.Popen([*kube.CONTAINER_LIMITS, "enfilade", *arguments, *more], env=self.environments[name])
        self.addCleanup(process.wait)
        self.addCleanup(process.terminate)
        return process, volume

    def start_sidecar(self, name, sidecar, *more):
        process, volume = self.start(name, sidecar, *more)
        probe = [word.replace("/run/enfilade", volume) for word in sidecar["startupProbe"]["exec"]["command"]]
        world.until(lambda: process.poll() is not None or subprocess.call(probe) == 0, 60, "the startup probe succeeds")
        self.assertIsNone(process.poll())
        file = pathlib.Path(volume, "secrets/db.password")
        self.assertEqual((file.read_text(), file.stat().st_mode & 0o777), (VALUE, 0o440))
        return process, volume

    def publish(self, **variables):
        return self.cluster.run_issuer_job(self.top / "job", self.environments["carol"], **variables)

    def check_outside_url(self):
        def respond(request, _):
            headers.extend(request.headers.keys())
            return answers[request.path]
        headers = []
        plain = token_services.serve(self, respond)
        outside = token_services.serve(self, respond, tls_dir=self.machines)
        answers = {"/keys": (200, self.cluster.request("GET", "/openid/v1/jwks")[1].decode()), "/other": (200, jwt.jwks(self.issuer, jwt.KEY)),
                   "/moved": (302, "", ("Location", plain.url + "/keys"))}

        for url, code, words in ((outside.url + "/keys", 0, "has published 1 key"), (outside.url + "/other", 3, "set JWKS_URL"),
                                 (outside.url + "/moved", 2, "not valid JSON"), (plain.url + "/keys", 2, "must begin with https")):
            done = self.publish(JWKS_URL=url, CURL_CA_BUNDLE=str(outside.ca))
            self.assertEqual(done.code, code, done.err)
            self.assertIn(words, done.out + done.err)
        self.assertIn("certificate", self.publish(JWKS_URL=outside.url + "/keys").err)
        self.assertEqual((outside.requests, plain.requests), (list(answers), []))
        self.assertNotIn("Authorization", headers)

    def check_api_server_without_its_key(self):
        """As on EKS. The nodes keep the keys that they have."""
        (self.machines / "other.json").write_text(jwt.jwks(self.issuer, jwt.KEY))
        self.program("curl", f'case "$*" in */openid/v1/jwks) exec cat {self.machines}/other.json ;; esac; exec {installed.require("curl")} "$@"')
        done = self.publish()
        (self.machines / ".bin/curl").unlink()
        self.assertEqual(done.code, 3, done.err)
        self.assertIn("set JWKS_URL", done.err)
        self.assertEqual(self.on("web", "enfilade secret get shop/web/db").out, VALUE)

    def check_keystore(self, sidecar):
        first, second = os.urandom(20000), os.urandom(200000)
        self.put("shop/web/keystore", first)
        process, volume = self.start_sidecar("web", sidecar, "--file=keystore.p12=shop/web/keystore", "--check-every=1s")
        file = pathlib.Path(volume, "secrets/keystore.p12")
        self.assertEqual(file.read_bytes(), first)
        self.put("shop/web/keystore", second)
        world.until(lambda: file.read_bytes() == second, 60, "the file has the new version")
        process.terminate()

    def check_variables(self, sidecar):
        self.put("shop/web/awkward", AWKWARD.encode())
        _, volume = self.start_sidecar("web", sidecar, "--file=DB_PASSWORD=shop/web/awkward")
        command = [word.replace("/run/enfilade", volume) for word in printing_command()]
        self.assertEqual(subprocess.check_output(command, text=True), AWKWARD)
        pathlib.Path(volume, "secrets/DB_PASSWORD").unlink()
        self.assertNotEqual(subprocess.run(command, capture_output=True, check=False).returncode, 0)

    def check_image_without_shell(self):
        if os.geteuid() != 0:
            self.skipTest("entering another root needs root")
        self.follow(WITHOUT_SHELL)
        self.put("shop/api/db", AWKWARD.encode())
        spec = self.pod("api", image="ARCHIVE")
        (init,), (application,) = spec["initContainers"], spec["containers"]
        root = archives.Root(self.machines / "image")
        for mount in application["volumeMounts"]:
            root.directory(mount["mountPath"])
        archives.unpack(archives.pack(self.machines), self.machines / "opt")
        places = {"/opt": self.machines / "opt", "/enf": root.path / "enf"}
        subprocess.run([re.sub("^/(opt|enf)", lambda found: str(places[found[0]]), word) for word in init["command"]], check=True)

        for name in ("client.yaml", "root.note"):
            root.write(f"/etc/enfilade/{name}", (self.machines / "api/etc" / name).read_bytes())
        for name in ("token", "ca.crt"):
            root.write(f"/var/run/secrets/kubernetes.io/serviceaccount/{name}", (self.machines / "api" / name).read_bytes())
        root.add_reporter("/app/server")
        environment = {name: value for name, value in self.environments["api"].items() if name.startswith("KUBERNETES_")}
        done = root.run(*application["command"], env=environment, before=kube.CONTAINER_LIMITS)
        self.assertEqual(archives.variables(done.out), environment | {"DB_PASSWORD": AWKWARD})

    def check_jobs(self):
        for name, code in (("migrate", 0), ("forgotten", 2)):
            self.add_job(name, has_secret=code == 0)
            spec = self.pod(name, "batch/v1/namespaces/shop/jobs")
            self.assertEqual((spec["restartPolicy"], spec["initContainers"][0].get("restartPolicy")), ("Never", None))
            process, volume = self.start(name, spec["initContainers"][0])
            self.assertEqual(process.wait(60), code)
            self.assertEqual([file.read_text() for file in pathlib.Path(volume).glob("secrets/*")], [VALUE] * (code == 0))

    def test_the_page(self):
        self.program("docker", 'while [ "$1" != -f ]; do shift; done; test -f "$2"')
        self.prepare(self.cluster)
        self.assertEqual(self.cluster.must("GET", SHOP)["metadata"]["labels"]["enfilade/tokens"], "own")
        self.on("carol", "enfilade enroll INVITATION --configmap --dir pods", code=2)
        published = self.publish()
        self.assertEqual(published.code, 0, published.err)
        sidecars = {}
        for name in ("web", "mail"):
            self.add_application(name)
            sidecars[name] = self.pod(name)["initContainers"][0]
            process, _ = self.start_sidecar(name, sidecars[name])
            process.terminate()
            with self.subTest("a sidecar that is stopped has not failed"):
                self.assertEqual(process.wait(60), 0)
        self.assert_ok()
        self.assertIn("own_secrets", self.refusal("mail", "shop/web/db"))

        for check, *arguments in ((self.check_outside_url,), (self.check_keystore, sidecars["web"]), (self.check_variables, sidecars["web"]),
                                  (self.check_image_without_shell,), (self.check_jobs,), (self.add_second_cluster,),
                                  (self.check_tokens,), (self.check_api_server_without_its_key,)):
            with self.subTest(check.__name__):
                check(*arguments)
        self.check_stolen_token("web", "web", "shop/web/db")

    def check_tokens(self):
        self.on("web", "enfilade device evidence --config /etc/enfilade/client.yaml --out evidence")
        claims = json.loads(self.on("web", "enfilade evidence show --json evidence/jwt").out)["claims"]
        self.assertEqual(claims["token"]["kubernetes.io"]["pod"]["name"], "web")

        (self.machines / "mail/token").write_text(self.cluster.mounted_token("shop", "other", "other"))
        without_right = self.on("mail", "enfilade device evidence --config /etc/enfilade/client.yaml --out evidence", code=4)
        self.assertRegex(without_right.err, "status 403.*allow the service account to create its own")

        self.vm("thief", {"jwt": lambda bind: {"token.jwt": (self.machines / "web/token").read_bytes()}})
        self.assertIn(wording.OTHER_SESSION, self.refusal("thief", "shop/web/db"))

        self.on("carol", "kubectl -n shop delete serviceaccount migrate && kubectl -n shop create serviceaccount migrate")
        self.await_rejection("migrate", "shop/migrate/db")


unittest.main()
