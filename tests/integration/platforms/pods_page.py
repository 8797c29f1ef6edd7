# pods_page: follows the page for Kubernetes, for the tests with and without a kubelet.
import base64
import re
import shutil

import yaml

from fake_evidence import jwt
import installed
import kube
from platform_page import MANUAL, VALUE, blocks, commands
from token_page import TokenPageTest
import world

KUBECTL = installed.require("kubectl")
SHOP = "/api/v1/namespaces/shop"
WORDS = {"IMAGE": "registry.test/enfilade:1", "ARCHIVE": "registry.test/archive:1", "/usr/share/enfilade": str(world.TOP / "deploy")}
PAGE = "platforms/kubernetes.md"
PREPARE, ADD, JOB, STOLEN = (list(commands(PAGE, heading)) for heading in ("Prepare the cluster", "Add an application", "Run a Job", "A stolen"))
WITHOUT_SHELL = list(commands(PAGE, "Environment variables"))
VARIABLES, TWO_CLUSTERS = blocks(MANUAL / PAGE, "yaml")
AWKWARD = "it's \"a\" $(echo run) `echo run` $HOME \\n * ; ü.\n\n"


def printing_command(then=""):
    """The page's command for environment variables, with a server that prints its variable."""
    *shell, script = yaml.safe_load(VARIABLES)["command"]
    assert "/app/server" in script
    return [*shell, script.replace("/app/server", f"""sh -c 'printf %s "$DB_PASSWORD"{then}'""")]


class PodsPageTest(TokenPageTest):
    def prepare(self, cluster):
        """The caller provides the program `docker`."""
        cluster.must("POST", "/api/v1/namespaces", {"metadata": {"name": "shop", "labels": {"pod-security.kubernetes.io/enforce": "restricted"}}})
        self.program("kubectl", f'exec "{KUBECTL}" --kubeconfig "{cluster.kubeconfig()}" "$@"')
        self.words |= WORDS
        for name, command in PREPARE:
            self.follow([(name, command)])
            if command.startswith("enfilade connect"):
                self.words["PUBLISHER"] = self.printed_key()

    def printed_key(self):
        return re.search(r"key: \"?([^\s\"}]+)", self.said[-1][2].out)[1]

    def put(self, name, value):
        (self.machines / "carol/value").write_bytes(value)
        self.follow([("carol", f"enfilade secret put {name} --policy pods --from value")])

    def add_second_cluster(self):
        """Follows the steps that do not need kubectl. A stand-in signs that cluster's tokens, and its pod opens shop/web/db."""
        for name, command in PREPARE:
            if re.match("enfilade (connect|policy|plan|change)", command):
                command = command.replace("prod-cluster", "second-cluster")
                self.follow([(name, re.sub("(?s)(?<=<<'END'\n).*(?=END)", TWO_CLUSTERS, command))])
            if command.startswith("enfilade connect"):
                self.words["PUBLISHER_2"] = self.printed_key()

        (self.machines / "carol/jwks.json").write_text(jwt.jwks(self.issuer, jwt.KEY))
        self.on("carol", f"enfilade issuer publish --config issuer/client.yaml --name second-cluster --issuer {kube.ISSUER} --jwks jwks.json")
        self.vm("second", {"jwt": lambda bind: jwt.token(self.issuer, bind, {"iss": kube.ISSUER})})
        self.assertEqual(self.on("second", "enfilade secret get shop/web/db").out, VALUE)

    def check_stolen_token(self, machine, pod, secret):
        """The machine has a copy of the pod's token."""
        self.on(machine, f"enfilade secret get {secret}")
        self.words["POD"] = pod
        self.follow(STOLEN)
        self.await_rejection(machine, secret)

    def await_rejection(self, machine, secret):
        probe = "rm -rf evidence; enfilade device evidence --config /etc/enfilade/client.yaml --out evidence"
        world.until(lambda: self.on(machine, probe + " && sleep 1", code=None).code != 0, 60, "the API server rejects the token")
        refused = self.on(machine, f"enfilade secret get {secret}", code=4)
        self.assertRegex(refused.err, "status 401.*service account was recreated: delete the pod")

    def machine_with_token(self, name, token):
        """Adds a machine with the ConfigMap, whose attester uses this token."""
        config = self.cluster.must("GET", f"{SHOP}/configmaps/enfilade")
        environment = {"KUBERNETES_SERVICE_HOST": self.cluster.host, "KUBERNETES_SERVICE_PORT": str(self.cluster.port), "no_proxy": "*"}
        home = self.machine(name, config["data"]["client.yaml"], environment)
        (home / "etc/root.note").write_bytes(base64.b64decode(config["binaryData"]["root.note"]))
        (home / "token").write_text(token)
        shutil.copy(self.cluster.ca, home / "ca.crt")
        self.program("enfilade-jwt", f'exec "{world.BIN}/enfilade-jwt" "$@" --credentials "$HOME"')

    def add_application(self, application):
        self.follow((name, re.sub(r"\bweb\b", application, command)) for name, command in ADD)

    def add_job(self, job, has_secret=True):
        self.follow((name, re.sub(r"\bmigrate\b", job, command)) for name, command in JOB if has_secret or " put " not in command)
