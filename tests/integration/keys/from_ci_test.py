#!/usr/bin/python3
# from_ci_test: follows signing.md's release from CI on the network of setup.md, with keys of GnuPG and cosign that have signed a release before.
"""The machines have no route to other hosts, so cosign can reach no public service.
GitHub's issuer is a mock, and the publishers get its keys from a file."""
import concurrent.futures
import ctypes
import json
import re
import shlex
import shutil
import unittest

from fake_evidence import jwt, pki
import installed
import machines
from platform_page import commands
import setup_page
from signing_examples import BUILD, PREPARE, VERIFY, at_terminal, hours_left, printed
from story import story
from terminal import Terminal
import token_services
from world import until

COSIGN = installed.require("cosign")
installed.require("gnupg-pkcs11-scd")
installed.require("docker-registry")
APPROVERS = ("alice", "bob")
COMMIT = "0123456789abcdef" + "f" * 24
WORKFLOW = "example/shop/.github/workflows/deploy.yml@refs/heads/main"
PASSPHRASE = "correct horse"
GPG = f"gpg --batch --pinentry-mode loopback --passphrase '{PASSPHRASE}'"
PUBLISH_POLICY, SET_WAIT, SIGN_CHECKSUMS = printed("A release from CI")
CREATE_KEY = printed("In an HSM")[0].partition("--for release/\n")[2].replace("release/app", "shop/ci")
_, SIGN_IMAGE, _, VERIFY_IMAGE = printed("cosign")[0].replace("release/app", "shop/release").splitlines()
SIGN_WITH_COSIGN = PREPARE + SIGN_CHECKSUMS.replace("shop/ci", "shop/release")  # with the imported key
CONFIGURE_GNUPG, TAKE_OLD_KEY, _, SIGN_WITH_GNUPG = printed("An OpenPGP signature")
IMPORT, SHRED = printed("Import an existing key")
CLONE_NEWNET = 0x40000000
REGISTRY = "version: 0.1\nstorage: {filesystem: {rootdirectory: /var/lib/registry}}\nhttp: {addr: '127.0.0.1:5000'}\n"
PUSH_IMAGE = r"""
import hashlib, json, urllib.request
def send(method, url, data, kind="application/octet-stream"):
    return urllib.request.urlopen(urllib.request.Request(url, data, {"Content-Type": kind}, method=method)).headers
base, kind = "http://127.0.0.1:5000/v2/app", "application/vnd.oci.image.%s.v1+json"
config = b'{"architecture": "amd64", "os": "linux", "rootfs": {"type": "layers", "diff_ids": []}}'
digest = "sha256:" + hashlib.sha256(config).hexdigest()
send("PUT", send("POST", base + "/blobs/uploads/", b"")["Location"] + "&digest=" + digest, config)
manifest = {"schemaVersion": 2, "mediaType": kind % "manifest", "config": {"mediaType": kind % "config", "digest": digest, "size": len(config)},
            "layers": []}
print("127.0.0.1:5000/app@" + send("PUT", base + "/manifests/1.4", json.dumps(manifest).encode(), kind % "manifest")["Docker-Content-Digest"])
"""


class Jobs:
    """Each token takes the next of `commits`, and then COMMIT."""
    commits, workflow = iter(()), WORKFLOW

    def get(self, _):
        return {"sha": next(self.commits, COMMIT), "run_id": "77", "actor": "eve\x1b[2J commit=1", "job_workflow_ref": self.workflow}


def in_network_of(machine, function):
    """The sockets and threads that the function creates stay in the machine's network namespace."""
    def enter_and_call():
        with open(f"/proc/{machine.init}/ns/net", "rb") as namespace:
            assert ctypes.CDLL(None).setns(namespace.fileno(), CLONE_NEWNET) == 0
        return function()
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        return pool.submit(enter_and_call).result()


def setUpModule():
    global net, words, issuer, jobs
    net, words, issuer, jobs = setup_page.Network(), {}, pki.Ca("Example"), Jobs()
    shutil.copy(COSIGN, net.programs / "bin")
    for number, name in enumerate(("job", "user", "publisher-1", "publisher-2"), 200):
        net.add(name, number)
    words["INVITATION"] = net.do("carol", "invite").out.strip()


def steps(block):
    return setup_page.steps(f"```sh host\n{block}```")


def filled(text):
    for word, value in (words | {"CHANGE": net.change}).items():
        text = re.sub(rf"\b{word}\b", lambda _, value=value: value, text)
    return text


def on(name, script, code=0, stdin=b""):
    return net.notice(net[name].run(filled(script), code=code, stdin=stdin, seconds=90))


def answering(name, command, answer, code):
    """Runs a command on a terminal, and answers its question."""
    return on(name, at_terminal(filled(command), answer, prompt="[y/N] "), code).out


def request(nodes):
    def shown():
        rows = json.loads(on("alice", "enfilade approve --json").out)
        return [row for row in rows if row["waits_for_you"] and sum(member["shows"] for member in row["members"]) == nodes]
    return until(shown, 20, "the approvers see a request")[0]


@story
class Release(unittest.TestCase):
    def start(self, script):
        return net["job"].start(filled(script))

    def terminal(self, name, command):
        enter = [shutil.which("nsenter"), "--target", net[name].init, "--mount", "--net", "--pid", "--uts"]
        terminal = Terminal([*enter, *command.split()], net.environment | net[name].environment)
        self.addCleanup(terminal.close)
        return terminal

    def approve(self, job, reason, nodes=2):
        asked = request(nodes)
        self.assertRegex(asked["reason"], reason)
        for name in APPROVERS:
            self.assertFalse(job.has_ended(), job.output())
            on(name, f"enfilade approve yes {asked['id']}")

    def import_key(self, name):
        for node in ("n3", "n4"):
            net.carry("carol", "project.pem", node)
        for machine, command in steps(IMPORT):
            done = on(machine, command.replace("release/app", name))
            self.assertNotIn("warning", done.err if machine != "carol" else "")
            words[f"LINE_{machine.upper()}"] = done.out.strip()

    def step_01_the_project_has_signed_a_release_with_its_own_keys(self):
        made = on("carol", f"{GPG} --status-fd 1 --quick-generate-key 'Example Releases' rsa2048 cert")
        words["PRIMARY"] = re.search(r"KEY_CREATED \w (\w+)", made.out)[1]
        on("carol", f"""{GPG} --quick-add-key PRIMARY rsa3072 sign; export COSIGN_PASSWORD='{PASSPHRASE}'; cosign generate-key-pair
            mkdir 1.3; cp cosign.pub 1.3; cd 1.3; gpg --armor --export >releases.asc; echo 'release 1.3' >app.tar.gz
            {GPG} --armor --detach-sign app.tar.gz
            {BUILD}
            {PREPARE}cosign sign-blob --key ../cosign.key $OFFLINE --bundle SHA256SUMS.sigstore.json SHA256SUMS""")
        net.carry("carol", "1.3", "user")
        said = on("user", f"mv 1.3/* .\n{VERIFY}gpg --import releases.asc; gpg --verify app.tar.gz.asc").err
        words["FINGERPRINT"] = re.search(r"using RSA key (\w{40})", said)[1]

    def step_02_mistakes_in_the_policy_show_before_a_key_is_bound_to_it(self):
        self.assertIn("--needs 1,1", on("carol", "enfilade policy lint carol").out)
        for policy, cause in (("release", "no active policy release"), ("carol", "has `need: 2`")):
            with self.subTest(policy):
                command = f"enfilade node key shop/early --policy {policy}"
                self.assertRegex(on("n3", command, code=3).err, rf"(?s){cause}.*policy new --needs 1,1")
        on("n3", "openssl genpkey -algorithm ed25519 >/tmp/key; enfilade node key shop/piped --policy relase --import - </tmp/key", code=3)

    def step_03_the_policy_is_published(self):
        for name, command in commands("guides/platforms.md", "Publish issuer keys"):
            words[name.upper().replace("-", "_")] = re.search(r"key: (\S+)}", on(name, command).out)[1]
        for name, command in (next(commands("platforms/github-actions.md")), *steps(PUBLISH_POLICY.replace("\\\n", ""))):
            on(name, command)
        net.await_agreement("alice")
        for name, command in steps(SET_WAIT + CREATE_KEY):
            words["LINE"] = on(name, command).out.strip()
            net.await_agreement("alice")
        self.assertNotIn("--needs 1,1", on("carol", "enfilade policy lint release").out)

        for name in ("publisher-1", "publisher-2"):
            on(name, "cat >jwks.json; enfilade issuer publish --config /var/lib/enfilade-issuer/client.yaml --name github --jwks jwks.json "
                     "--issuer https://token.actions.githubusercontent.com", stdin=jwt.jwks(issuer, jwt.KEY).encode())

    def step_04_the_job_gets_its_configuration_and_pushes_an_image(self):
        module = type("Module", (), {"addCleanup": staticmethod(unittest.addModuleCleanup)})  # the server outlives this step
        server = in_network_of(net["job"], lambda: token_services.serve(module, token_services.github(issuer, jobs), tls_dir=net.programs))
        net["job"].environment |= token_services.github_environment(server, "job")
        attester = f"{{kind: command, command: [enfilade-jwt, github, --ca, /usr/local/{server.ca.name}]}}"
        on("job", f"""enfilade enroll INVITATION --guest --dir /etc/enfilade
            sed -i 's|^attester:.*|attester: {attester}|' /etc/enfilade/client.yaml
            {BUILD}; echo 'release 1.4' | tee message >app.tar.gz; cat >registry.yaml""", stdin=REGISTRY.encode())

        on("job", "docker-registry serve registry.yaml >registry.log 2>&1 &")
        until(lambda: on("job", "ss -Hlt sport 5000").out, 20, "the registry listens")
        words["IMAGE"] = on("job", shlex.join(["python3", "-c", PUSH_IMAGE])).out.strip()

    def step_04b_the_job_signs_with_a_generated_key(self):
        job = self.start(PREPARE + SIGN_CHECKSUMS)
        self.assertEqual(hours_left(request(1)), 4)
        self.approve(job, r"^release 1\.4, commit \w{40}$", nodes=1)
        self.assertNotIn("deprecated", job.wait().err)
        on("job", VERIFY)

    def step_05_the_key_of_cosign_is_imported(self):
        on("carol", at_terminal(*printed("A key of cosign"), PASSPHRASE))
        self.import_key("shop/release")

    def step_06_another_workflow_and_a_job_about_which_the_nodes_disagree_get_no_signature(self):
        jobs.workflow = WORKFLOW.replace("deploy", "lint")
        self.assertRegex(self.start(SIGN_WITH_COSIGN).wait(code=1).err, "plugin returned error: .*denial")

        jobs.workflow, jobs.commits = WORKFLOW, map(str, range(100))
        job = self.start(SIGN_WITH_COSIGN)
        asked = request(2)
        self.assertCountEqual([report["nodes"] for report in asked["reports"]], [["n3"], ["n4"]])
        self.assertIn("report different evidence", on("bob", f"enfilade approve yes {asked['id']}").err)

        watch = self.terminal("alice", "enfilade approve --watch")
        watch.shows(rf"(?s) {asked['input'].split()[-1]}\n.*commit=\d.*the nodes disagree.*commit=\d")
        for prompt, answer in (("to others: ", "yes please"), ("to others: ", "No"), ("Why not.*: ", "two commits")):
            watch.shows(prompt)
            watch.types(answer + "\n")
        self.assertRegex(job.wait(code=1).err, "plugin returned error: .*two commits")
        watch.types("\x03")
        watch.ends()
        jobs.commits = iter(())

    def step_07_cosign_signs_a_file_and_an_image_while_one_node_is_down(self):
        net.do("n3", "node stop")
        job = self.start(SIGN_WITH_COSIGN + SIGN_IMAGE)
        asked = request(1)
        net.do("n4", "node stop")
        net.do("n4", "node start", seconds=90)
        self.assertEqual(request(1)["reports"], asked["reports"])

        for name, answer in zip(APPROVERS, ("Y", "YES ")):
            shown = answering(name, f"enfilade approve yes {asked['id']}", answer, code=0)
            self.assertRegex(shown, r"what +Makes a signature")
            self.assertNotRegex(shown, "(?i)\\bopens?\\b|\x1b")
            unwrapped = re.sub(r"\r\n +\| ", "", shown)
            self.assertRegex(unwrapped, rf"by n4:jwt repository=example/shop run=77 .*commit={COMMIT[:16]}.*workflow={WORKFLOW}")
        self.approve(job, "release 1.4", nodes=1)
        job.wait()
        net.do("n3", "node start", seconds=90)

        walks = json.loads(on("carol", "enfilade audit report --secret shop/release --json").out)
        self.assertEqual([walk["evidence"] for walk in walks if walk["outcome"] == "granted"], [asked["reports"][0]["evidence"]] * 2)

    def step_08_users_verify_with_the_old_key_of_cosign(self):
        for file in ("app.tar.gz", "SHA256SUMS"):
            net.carry("job", file, "user")
        on("user", VERIFY, code=1)  # with the signature of release 1.3
        net.carry("job", "SHA256SUMS.sigstore.json", "user")
        on("user", VERIFY)

        net.carry("user", "cosign.pub", "job")  # the registry is on that machine's loopback
        on("job", VERIFY_IMAGE)
        on("job", f"mkdir other; cd other; COSIGN_PASSWORD= cosign generate-key-pair; ! {VERIFY_IMAGE}")
        for name in ("carol", "job", "user"):
            on(name, "test ! -e .sigstore")  # where cosign would keep what it fetches from Sigstore
        for name, command in steps(SHRED):
            on(name, command)

    def step_09_gnupg_signs_twice_under_the_old_fingerprint(self):
        conversion, = printed("A key of GnuPG")
        on("carol", at_terminal(filled(conversion).replace("gpg ", GPG + " "), PASSPHRASE))  # in place of GnuPG's own dialog
        self.import_key("shop/code")
        net.carry("carol", "code.crt", "job")
        net.carry("user", "releases.asc", "job")
        on("job", "mv code.crt /etc/enfilade; echo 'operations: [{name: shop/code, certificate: code.crt}]' >>/etc/enfilade/client.yaml")

        first = "MODULE=$(find /usr/local -name enfilade-pkcs11.so)\n" + CONFIGURE_GNUPG + TAKE_OLD_KEY
        later = "export GNUPGHOME=$PWD/gnupg; rm message.asc; echo 'release 1.5' >message\n"
        for reason, before in (("release 1.4", first), ("release 1.5", later)):
            job = self.start(f"export ENFILADE_REASON='{reason}'\n{before}{SIGN_WITH_GNUPG}")
            self.approve(job, reason)
            job.wait()
            for file in ("message", "message.asc"):
                net.carry("job", file, "user")
            self.assertRegex(on("user", "gpg --status-fd 1 --verify message.asc").out, filled("VALIDSIG FINGERPRINT .* PRIMARY"))
        on("user", "echo >>message; gpg --verify message.asc", code=1)

    def step_10_a_request_ends_when_cosign_stops_waiting(self):
        job = self.start(SIGN_WITH_COSIGN.replace("4h", "10s"))
        job.wait(code=1)
        until(lambda: on("job", "pgrep -x enfilade", code=None).code == 1, 10, "the job no longer waits for approvers")

        script = SIGN_WITH_COSIGN.replace("release 1.4", "cancelled").rstrip()
        job = self.start(script + " & until [ -e cancel ]; do sleep 0.1; done; kill $!")
        until(lambda: "cancelled" in on("alice", "enfilade approve").out, 20, "the approvers see the request")
        on("job", "touch cancel")
        job.wait()
        until(lambda: on("job", "pgrep -x enfilade", code=None).code == 1, 10, "the request ends with cosign")

    def step_11_a_standing_approval_says_that_it_is_for_signatures(self):
        on("carol", r"""mkdir current; enfilade plan --export current/network.yaml
            sed -i 's/^\( *\)within_s: .*/&\n\1standing: {uses: 4, lifetime_s: 86400}/' current/policies/release.yaml
            enfilade plan current/network.yaml --sign""")
        net.sign("alice")
        on("alice", "enfilade approve standing --secret shop/release --uses 2 --until 1h --comment 'release 1.6'")
        self.assertRegex(on("bob", "enfilade approve").out, r"standing approval \w+\n +what +Makes a signature")


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
