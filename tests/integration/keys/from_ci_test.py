#!/usr/bin/python3
# from_ci_test: follows signing.md's release from CI, with a key that the project had before.
import json
import os
import re
import subprocess
import unittest

from fake_evidence import jwt
import installed
from platform_page import TEST_BIN, commands
from signing_examples import example
from terminal import Terminal
from token_page import PublishersPageTest
import token_services
from world import LONG_S, until

COSIGN = installed.require("cosign")
installed.require("gnupg-pkcs11-scd")
APPROVERS = ("erin", "dave")
COMMIT = "0123456789abcdef" + "f" * 24


def steps_of(heading):
    """The page has the network of five people, and the fixture calls its owner Carol."""
    return [(name.replace("frank", "carol"), command) for name, command in commands("guides/signing.md", heading)]


STEPS = steps_of("A release from CI")


class Jobs:
    """Each token takes the next of `commits`, and then COMMIT."""
    commits = iter(())

    def get(self, _):
        return {"sha": next(self.commits, COMMIT), "run_id": "77", "actor": "eve\x1b[2J commit=1"}


class Release(PublishersPageTest):
    def node(self, name, command):
        return self.on(name, re.sub(r"enfilade node [^|]*", rf"\g<0> --dir {self.dev}/net/nodes/{name}", command)).out.strip()

    def start(self, script):
        job = subprocess.Popen(["bash", "-ec", script], cwd=self.machines / "job", env=self.environments["job"], start_new_session=True)
        self.addCleanup(lambda: job.poll() is not None or (os.killpg(job.pid, 9), job.wait()))
        return job

    def request(self, nodes):
        def shown():
            rows = json.loads(self.on("erin", "enfilade approve --json").out)
            return [row for row in rows if row["waits_for_you"] and sum(member["shows"] for member in row["members"]) == nodes]
        return until(shown, 20, "the approvers see a request")[0]

    def approve(self, request):
        for name in APPROVERS:
            self.on(name, f"enfilade approve yes {request['id']}")

    def terminal(self, name, *words):
        terminal = Terminal([TEST_BIN / "enfilade", *words], self.environments[name])
        self.addCleanup(terminal.close)
        return terminal

    def publish_policy(self):
        self.jobs = Jobs()
        server = token_services.serve(self, token_services.github(self.issuer, self.jobs), tls_dir=self.machines)
        self.workload("job", "github-actions.md", "--ca", server.ca, environment=token_services.github_environment(server, "job"))
        self.download("https://token.actions.githubusercontent.com/.well-known/jwks", jwt.jwks(self.issuer, jwt.KEY).encode())
        self.add_publishers()
        for name in (*APPROVERS, "n3", "n4", "user"):
            self.machine(name)
            del self.environments[name]["ENFILADE_CONFIG"]

        lines = "".join(self.on(name, f"enfilade connect INVITATION --name {name} --no-passphrase").out for name in APPROVERS)
        self.words["APPROVERS"] = ",".join(re.findall(r"key: (\S+)}", lines))
        factor, *publishers = commands("platforms/github-actions.md")
        self.follow([factor, *(step for step in STEPS if step[0] not in ("job", "user")), *publishers])

    def import_key(self):
        self.on("user", "openssl ecparam -genkey -name prime256v1 | tee ../n{3,4}/project.pem | openssl pkey -pubout >project.pub")
        for name, command in steps_of("Import an existing key"):
            self.words.setdefault(f"LINE_{name.upper()}", self.node(name, command))
        self.settle()
        self.on("job", "echo 'release 1.4' | tee app.tar.gz >../user/app.tar.gz")

    def refuse_a_job_about_which_the_nodes_disagree(self):
        self.jobs.commits = map(str, range(100))
        job = self.start(dict(STEPS)["job"])
        request = self.request(2)
        self.assertCountEqual([report["nodes"] for report in request["reports"]], [["n3"], ["n4"]])
        self.assertIn("report different evidence", self.on("dave", f"enfilade approve yes {request['id']}").err)

        watch = self.terminal("erin", "approve", "--watch")
        watch.shows(rf"(?s) {request['input'].split()[-1]}\n.*commit=\d.*the nodes disagree.*commit=\d")
        for prompt, answer in (("to others: ", "yes please"), ("to others: ", "No"), ("Why not.*: ", "two commits")):
            watch.shows(prompt)
            watch.types(answer + "\n")
        self.assertEqual(job.wait(LONG_S), 3)
        watch.close()
        self.jobs.commits = iter(())

    def release_while_one_node_is_down(self):
        self.node("n3", "enfilade node stop")
        job = self.start(dict(STEPS)["job"])
        request = self.request(1)
        self.node("n4", "enfilade node stop")
        self.node("n4", "enfilade node start")
        self.assertEqual(self.request(1)["reports"], request["reports"])

        for name, answer in zip(APPROVERS, ("Y", "YES ")):
            asked = self.terminal(name, "approve", "yes", request["id"])
            asked.shows(rf"(?s)as reported by n4:\n +\| jwt repository=example/shop run=77 .*commit={COMMIT[:16]}.*\[y/N\] ")
            asked.types(answer + "\n")
            self.assertEqual((asked.ends(), "\x1b" in asked.seen), (0, False), asked.seen)
        self.assertEqual(job.wait(LONG_S), 0)
        self.node("n3", "enfilade node start")
        return request

    def verify_and_find(self, request):
        self.program("cosign", f'exec unshare --net --map-root-user {COSIGN} "$@"')
        self.on("job", "cp app.sig ../user")
        self.follow(step for step in STEPS if step[0] == "user")
        self.on("user", "echo >>app.tar.gz; " + STEPS[-1][1], code=1)

        walk, = json.loads(self.on("carol", "enfilade audit lookup --secret shop/release --signature ../job/app.sig --json").out)[:1]
        self.assertEqual((walk["outcome"], walk["evidence"]), ("granted", request["reports"][0]["evidence"]))

    def sign_twice_with_gnupg(self):
        self.on("job", "openssl req -x509 -newkey rsa:2048 -nodes -keyout ../n4/code.pem -subj '/CN=Example Releases' -out etc/code.crt")
        line = self.node("n4", "enfilade node key shop/code --policy release --import code.pem")
        self.follow([("carol", f"enfilade secret put shop/code --token-key {line}")])
        self.on("job", "echo 'operations: [{name: shop/code, certificate: code.crt}]' | tee message >>etc/client.yaml")
        self.addCleanup(self.on, "job", "gpgconf --homedir gnupg --kill all")

        recipe = example("An OpenPGP signature")
        later = "rm message.asc\n" + "".join(re.findall(r".*(?:GNUPGHOME=|--detach-sign).*\n", recipe))
        for reason, script, count in (("2.1", recipe, 3), ("2.2", later, 1)):
            job = self.start(f"export MODULE={os.environ['ENFILADE_MODULE']} ENFILADE_REASON={reason}\n{script}")
            for _ in range(count):
                request = self.request(1)
                self.assertEqual(request["reason"], reason)
                self.approve(request)
            self.assertEqual(job.wait(LONG_S), 0)

    def test_release(self):
        self.publish_policy()
        self.import_key()
        self.refuse_a_job_about_which_the_nodes_disagree()
        self.verify_and_find(self.release_while_one_node_is_down())
        self.sign_twice_with_gnupg()


if __name__ == "__main__":
    unittest.main()
