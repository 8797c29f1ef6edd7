# github_workflow_test: lints the workflow of the page for GitHub Actions, and runs its steps as a runner would, against stand-ins.
import functools
import hashlib
import http.server
import re
import shutil
import threading
import unittest
import urllib.parse

import yaml

import archives
from fake_evidence import jwt
import installed
from platform_page import MANUAL, blocks, commands
from token_page import TokenPageTest
import token_services
import world

ACTIONLINT = installed.require("actionlint")
ATTESTER, WORKFLOW = blocks(MANUAL / "platforms/github-actions.md", "yaml")
LINES = ["first secret", "  100%0A%25 sure", "after a return", "::error::not a command", "$(echo run) \\n *"]
SECRET = "{}\n{}\r{}\r\n\n{}\n{}".format(*LINES)


def log_of(output):
    """Applies `::add-mask::` as GitHub's runner does. Source: actions/runner, ActionCommand.cs and ActionCommandManager.cs."""
    masks, log = [], []
    for line in re.split(r"\r\n|\r|\n", output):
        if line.startswith("::add-mask::"):
            masks.append(re.sub("%(0D|0A|25)", lambda found: urllib.parse.unquote(found[0]), line.removeprefix("::add-mask::")))
        else:
            log.append(functools.reduce(lambda text, mask: text.replace(mask, "***"), masks, line))
    return [line for line in log if line]


class Lint(unittest.TestCase):
    def test_actionlint_accepts_the_workflow_and_finds_a_planted_fault(self):
        for text, code in ((WORKFLOW, 0), (WORKFLOW.replace("id-token", "id-tokens"), 1)):
            done = world.execute([ACTIONLINT, "-"], stdin=text.encode())
            self.assertEqual(done.code, code, done.out + done.err)


class Workflow(TokenPageTest):
    def serve_archive(self):
        file = archives.pack(self.machines)
        server = http.server.HTTPServer(("127.0.0.1", 0), functools.partial(http.server.SimpleHTTPRequestHandler, directory=self.machines))
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        return f"http://127.0.0.1:{server.server_port}/{file.name}", hashlib.sha256(file.read_bytes()).hexdigest()

    def prepare_network(self):
        self.program("hostname", 'basename "$HOME"')
        for name, command in commands("guides/platforms.md", "Publish issuer keys"):
            self.machine(name)
            command = command.replace("/var/lib/enfilade-issuer", "issuer")
            self.words[name.upper().replace("-", "_")] = re.search(r"key: (\S+)}", self.on(name, command).out)[1]
        self.policy = "app"
        self.follow([next(commands("platforms/github-actions.md")), *self.shared_step(3)])
        (self.machines / "jwks.json").write_text(jwt.jwks(self.issuer, jwt.KEY))
        for name in ("publisher-1", "publisher-2"):
            self.on(name, "enfilade issuer publish --config issuer/client.yaml --name github --jwks ../jwks.json "
                          "--issuer https://token.actions.githubusercontent.com")
        (self.machines / "carol/value").write_bytes(SECRET.encode())
        self.follow([("carol", "enfilade secret put shop/app --policy app <value")])

    def run_job(self, name, url, digest, credential="main"):
        """Returns the exit code and the log of the last step that ran, and what it added to PATH."""
        job = yaml.safe_load(WORKFLOW.replace('"URL"', f'"{url}"').replace('"HASH"', f'"{digest}"'))["jobs"]["deploy"]
        home = self.vm(name, re.search(r"\{.*\}", ATTESTER)[0].replace("github]", f'github, --ca, "{self.github.ca}"]'))
        workspace, added = home / "workspace", home / "path"
        shutil.copytree(home / "etc", workspace / "enfilade")
        (workspace / "deploy").write_text('#!/bin/sh\nprintf %s "$PASSWORD" | tee received\n')
        (workspace / "deploy").chmod(0o755)
        added.touch()
        environment = job["env"] | token_services.github_environment(self.github, credential) | {"RUNNER_TEMP": home, "GITHUB_PATH": added}

        for step in (step for step in job["steps"] if "run" in step):
            (home / "step").write_text(step["run"])
            path = ":".join([*added.read_text().split(), "/usr/bin", "/bin"])
            done = world.execute(step.get("shell", "bash -e {0}").format(home / "step").split(), environment | {"PATH": path}, cwd=workspace)
            if done.code != 0:
                break
        return done.code, log_of(done.out + done.err), added.read_text()

    def test_the_job(self):
        jobs = {"main": {"has_ids": True}, "branch": {"ref": "refs/heads/mine"}}
        self.github = token_services.serve(self, token_services.github(self.issuer, jobs), tls_dir=self.machines)
        url, digest = self.serve_archive()
        self.prepare_network()

        code, log, _ = self.run_job("job", url, digest)
        self.assertEqual((code, log), (0, ["***"] * len(LINES)))
        self.assertEqual((self.machines / "job/workspace/received").read_bytes(), SECRET.encode())
        self.assert_ok()

        with self.subTest("another archive is not unpacked"):
            code, _, added = self.run_job("altered", url, hashlib.sha256().hexdigest())
            self.assertEqual((code, added, (self.machines / "altered/enfilade").exists()), (1, "", False))
        with self.subTest("a refused job fails before it deploys"):
            self.assertEqual(self.run_job("branch", url, digest, "branch")[0], 3)
            self.assertFalse((self.machines / "branch/workspace/received").exists())


unittest.main()
