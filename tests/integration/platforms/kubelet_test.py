# kubelet_test: the page for Kubernetes with real pods. It builds the images, and then runs itself again below kubelet-host.
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import time
import unittest

import yaml

import cache
import installed
import kubelet
from platform_page import VALUE
from pods_page import ADD, AWKWARD, PREPARE, SHOP, WORDS, PodsPageTest, printing_command
import world

HERE = pathlib.Path(__file__).resolve().parent
FILE = "/run/enfilade/secrets/db.password"
WAIT_S = 720  # the CronJob's period, the kubelet's longest pause before a restart, and some time to spare


class Pods(PodsPageTest):
    def setUp(self):
        work = pathlib.Path(os.environ["KUBELET_WORK"])
        self.cluster = kubelet.Cluster(work / "cluster")
        self.addCleanup(self.cluster.close)
        self.cluster.start(wait=False)
        self.cluster.start_containerd()
        self.cluster.ctr("images", "import", work / "others.tar")
        super().setUp()
        self.program("docker", f"exec {kubelet.PROGRAMS['ctr']} -n k8s.io images import {work}/sidecar.tar")
        self.cluster.wait_until_ready()
        self.cluster.start_node()

    def kubectl(self, words, code=0):
        return self.on("carol", f"kubectl -n shop {words}", code)

    def wait(self, what, condition):
        deadline = time.monotonic() + WAIT_S
        while not condition():
            if time.monotonic() > deadline:
                self.fail(f"not true in time: {what}\n{self.kubectl('describe pods -A').out}")
            time.sleep(3)
        print(time.strftime("%T"), what, flush=True)

    def pod(self, name):
        pods = self.cluster.must("GET", f"{SHOP}/pods?labelSelector=app={name}")["items"]
        return next((pod for pod in pods if "deletionTimestamp" not in pod["metadata"]), {"status": {}})

    def sidecar(self, name):
        return self.pod(name)["status"].get("initContainerStatuses", [{}])[0]

    def is_ready(self, name):
        return any((entry["type"], entry["status"]) == ("Ready", "True") for entry in self.pod(name)["status"].get("conditions", []))

    def log(self, name, container):
        return self.cluster.request("GET", f"{SHOP}/pods/{self.pod(name)['metadata']['name']}/log?container={container}")[1].decode()

    def inside(self, name, container, command, code=0):
        return self.kubectl(f"exec {self.pod(name)['metadata']['name']} -c {container} -- {command}", code).out

    def check_started_once_with_its_file(self, name):
        self.wait(f"{name} is ready", lambda: self.is_ready(name) and self.log(name, name))
        self.assertEqual((self.log(name, name), self.pod(name)["status"]["containerStatuses"][0]["restartCount"]), (VALUE + "\n", 0))

    def check_new_version(self, value):
        self.on("carol", f"printf {value} | enfilade secret put shop/web/db")
        self.wait(f"web has the {value} value", lambda: self.inside("web", "web", f"cat {FILE}") == value)

    def check_separation(self):
        for name, other in (("web", "mail"), ("mail", "web")):
            self.assertEqual(self.inside(name, name, "id -u"), "1000\n")
            self.inside(name, name, f"test -O {FILE}", code=1)
            self.assertEqual(self.inside(name, "enfilade", f"enfilade secret get shop/{name}/db"), VALUE)
            self.assertEqual(self.inside(name, "enfilade", f"enfilade secret get shop/{other}/db", code=3), "")
            self.assertIn("own_secrets", self.on("carol", "enfilade audit explain DENIAL").out)
        self.assertIn("enfilade-tokens", self.kubectl("create token web", code=1).err)

    def check_killed_sidecar_in_an_outage(self):
        self.on_all_nodes("stop")
        before = self.sidecar("web")
        self.cluster.ctr("tasks", "kill", "--all", "--signal", "SIGKILL", before["containerID"].removeprefix("containerd://"))
        self.assertEqual(self.inside("web", "web", f"cat {FILE}"), "second")
        self.wait("the sidecar has restarted", lambda: self.sidecar("web")["restartCount"] > before["restartCount"])
        self.wait("it warns, and the pod is ready", lambda: "warning" in self.log("web", "enfilade") and self.is_ready("web"))
        self.assertEqual([self.inside(name, name, f"cat {FILE}") for name in ("web", "mail")], ["second", VALUE])

        self.on_all_nodes("start")
        self.check_new_version("third")
        self.assertEqual(self.sidecar("web")["restartCount"], before["restartCount"] + 1)

    def suspend_publisher(self, value):
        self.kubectl(f"""-n enfilade patch cronjob issuer -p '{{"spec": {{"suspend": {value}}}}}'""")

    def check_rotation(self):
        self.cluster.rotate_key()
        self.kubectl("delete pod -l app=mail --now --wait=false")
        self.wait("a new pod is denied", lambda: self.sidecar("mail").get("lastState", {}).get("terminated", {}).get("exitCode") == 3)
        self.assertIn("waiting", self.pod("mail")["status"]["containerStatuses"][0]["state"])

        self.suspend_publisher("false")
        self.check_started_once_with_its_file("mail")
        self.check_new_version("fourth")

    def job_result(self, name):
        conditions = self.cluster.must("GET", f"/apis/batch/v1/namespaces/shop/jobs/{name}")["status"].get("conditions", [])
        return {entry["type"] for entry in conditions if entry["status"] == "True"} & {"Complete", "Failed"}

    def exit_codes(self, name):
        status = self.pod(name)["status"]
        return [one["state"].get("terminated", {}).get("exitCode") for one in status["initContainerStatuses"] + status["containerStatuses"]]

    def check_jobs(self):
        self.add_job("migrate")
        self.add_job("forgotten", has_secret=False)
        self.wait("both Jobs have ended", lambda: self.job_result("migrate") and self.job_result("forgotten"))
        self.assertEqual((self.job_result("migrate"), self.exit_codes("migrate"), self.log("migrate", "migrate")), ({"Complete"}, [0, 0], VALUE))
        self.assertEqual((self.job_result("forgotten"), self.exit_codes("forgotten")), ({"Failed"}, [2, None]))
        self.assertIn("shop/forgotten/db", self.log("forgotten", "enfilade"))

    def check_variables(self):
        _, write, apply = ((name, re.sub(r"\bweb\b", "api", command)) for name, command in ADD)
        self.put("shop/api/db", AWKWARD.encode())
        self.follow([write])
        file = self.machines / "carol/api.yaml"
        objects = list(yaml.safe_load_all(file.read_text().replace("--file=db.password=", "--file=DB_PASSWORD=")))
        objects[-1]["spec"]["template"]["spec"]["containers"][0]["command"] = printing_command("; exec sleep infinity")
        file.write_text(yaml.safe_dump_all(objects))
        self.follow([apply])
        self.wait("api is ready", lambda: self.is_ready("api") and self.log("api", "api"))
        self.assertEqual(self.log("api", "api"), AWKWARD)

    def check_theft(self):
        self.machine_with_token("thief", self.inside("api", "api", "cat /var/run/secrets/kubernetes.io/serviceaccount/token"))
        self.check_stolen_token("thief", self.pod("api")["metadata"]["name"], "shop/api/db")

    def check_public_cas(self):
        self.assertIn("BEGIN CERTIFICATE", self.inside("web", "enfilade", "cat /etc/ssl/certs/ca-certificates.crt"))

    def test_the_page(self):
        self.prepare(self.cluster)
        for name in ("web", "mail"):
            self.add_application(name)
            self.check_started_once_with_its_file(name)
        self.suspend_publisher("true")  # until the rotation has shown that it is needed

        self.check_separation()
        for check in (self.check_public_cas, self.check_jobs, self.check_variables, self.check_theft, self.add_second_cluster):
            with self.subTest(check.__name__):
                check()
        self.check_new_version("second")
        self.check_killed_sidecar_in_an_outage()
        self.check_rotation()
        self.check_started_once_with_its_file("web")


def build_images_and_run():
    if not (kubelet.PLUGINS / "bridge").exists():
        installed.missing("containernetworking-plugins")
    (build,) = [command for _, command in PREPARE if command.startswith("docker ")]
    for word, value in WORDS.items():
        build = build.replace(word, value)

    with tempfile.TemporaryDirectory(dir="/var/tmp") as work:  # an overlay file system needs a disk
        code = subprocess.call([world.TOP / "docker/engine", cache.directory("docker"), HERE / "sidecar-images", world.BIN, build], cwd=work)
        if code != 0:
            return code
        size = os.path.getsize(f"{work}/sidecar.tar")
        print(f"the image has {size / 1e6:.1f} MB", flush=True)
        assert size < 40e6
        return subprocess.call([HERE / "kubelet-host", work, sys.executable, *sys.argv], env=os.environ | {"KUBELET_WORK": work})


if "KUBELET_WORK" in os.environ:
    unittest.main()
sys.exit(build_images_and_run())
