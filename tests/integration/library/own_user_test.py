#!/usr/bin/python3
# own_user_test: follows libraries.md on the workload of setup.md, where the programs then run as an unprivileged user.
import json
import re
import unittest

import machines
import setup_page
from setup_page import NAME, ROW, VALUE, blocks_of
from story import story
from world import until

PAGE = "guides/libraries"
STEP = blocks_of("Run as the application's user", PAGE)[0]
KEY, STATE = "/etc/enfilade/device.key", "/var/lib/enfilade-agent"
BUILDER = "export LD_LIBRARY_PATH=/usr/local/lib GOCACHE=/var/cache/go; cd /home/shop; "
TPM_FOR_TSS = "chgrp -R tss /var/lib/tpm; chmod -R g=u,o= /var/lib/tpm"  # as udev does for a device
COMMAND = f"enfilade secret get {NAME} | wc -c"
LIBRARIES = {"C": "./one", "Python": "venv/bin/python - <one.py", "Go": "workload/workload"}
NEW_VALUE = "a longer second value"
# Each opens version 1 and then the current one, with one handle.
VERSIONS = {
    "C": ("one.c", r"    int rc = enf_unseal.*", r"""
        struct enf_request *r;
        if (enf_request_unseal(e, "shop/db", &r) != 0 || enf_set_version(r, 1) != 0 || enf_perform(r) != 0)
            return 1;
        printf("%zu bytes\\n", enf_secret_len(enf_take_secret(r)));
        \g<0>""", "cc one.c $(pkg-config --cflags --libs enfilade) -o one"),
    "Python": ("one.py", r"client, (.*\n)", r"""client, client.unseal("shop/db", enfilade.Options(version=1)) as old, \1"""
               """        print(len(old.data), "bytes")\n""", "true"),
    "Go": ("workload/main.go", r"\tsecret, err := .*", r"""
        old, _ := client.Unseal(context.Background(), "shop/db", enfilade.Version(1))
        old.Use(func(data []byte) error { _, err := fmt.Println(len(data), "bytes"); return err })
        \g<0>""", "cd workload; go build"),
}


@story
class OwnUser(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.net = setup_page.Network()
        cls.host = cls.net["web-1"]
        cls.host.run(f"useradd -m shop; useradd other; groupadd -f tss; {TPM_FOR_TSS}")

        pip, program = blocks_of("Python", PAGE)
        python = program.replace("venv/bin/python - <<'END'", "tee one.py <<'END' | venv/bin/python -")
        go = blocks_of("Go", PAGE)[0].replace("go run .", "go build")
        cls.host.run(BUILDER + blocks_of("C", PAGE)[0] + pip + python + go, seconds=300)

    def as_user(self, line, user="shop", code=0):
        return self.host.run(f"{BUILDER} cat >/tmp/line; setpriv --reuid {user} --regid {user} --init-groups env HOME=/nonexistent "
                             "bash -o pipefail /tmp/line", stdin=line.encode(), code=code)

    def assert_names_the_step(self, done):
        self.assertNotEqual(done.code, 0)
        self.assertIn("`enfilade enroll --group GROUP`", done.err + done.out)
        self.assertNotRegex(done.err + done.out, "sudo|chown")

    def assert_all_open(self):
        for line in (COMMAND, *LIBRARIES.values()):
            done = self.as_user(line)
            self.assertEqual((done.out.split()[0], done.err), (str(len(VALUE)), ""), line)

    def step_1_the_error_names_the_step(self):
        for line in (COMMAND, *LIBRARIES.values()):
            self.assert_names_the_step(self.as_user(line, code=None))

    def step_2_the_application_opens_secrets_and_leaves_roots_state_alone(self):
        self.net.follow_block(STEP)
        listing = f"find /etc/enfilade {STATE} -printf '%p %u %m %T@\\n'"
        before = self.host.run(listing).out
        self.assert_all_open()
        self.assertEqual(self.host.run(listing).out, before)
        self.assert_names_the_step(self.as_user(COMMAND, "other", code=2))

        self.host.run(f"rm -r {STATE}")
        self.assert_all_open()

    def step_2_the_key_is_not_taken_from_the_first_application(self):
        self.host.run("useradd second")
        refused = self.host.run("enfilade enroll --group second", code=None)
        self.assertEqual((self.as_user(COMMAND, code=None).code, refused.code), (0, 2))

        self.host.run(re.search("`(usermod .*) USER`", refused.err)[1] + " second; usermod -aG tss second")
        for user in ("shop", "second"):
            self.assertEqual(self.as_user(COMMAND, user).out, f"{len(VALUE)}\n")

    def step_3_root_and_the_agent_keep_working(self):
        self.assertEqual(self.net.opens().out, VALUE)
        self.host.run(f"enfilade enroll; enfilade device describe --id web-1 --key {KEY}")
        agent = blocks_of("The agent", "guides/boot")[0].partition("\n")[2]  # without its put
        self.assertIn(VALUE, self.host.run(f"export ENFILADE_CONFIG=/etc/enfilade/client.yaml; {agent}").out)
        self.as_user(COMMAND)

    def step_4_only_roots_key_may_be_shared_and_only_for_reading(self):
        for owner, mode, advised in (("root", 644, 640), ("root", 660, 640), ("shop", 640, 600)):
            self.host.run(f"chown {owner} {KEY}; chmod {mode} {KEY}")
            self.assertRegex(self.as_user(COMMAND, code=2).err, f"gives other users access.*chmod {advised}")

        self.host.run(f"chmod 600 {KEY}")
        self.assert_names_the_step(self.net.opens())
        self.net.follow_block(STEP)
        self.assertEqual(self.net.opens().out, VALUE)

        person = self.net["carol"].run("key=.config/enfilade/key.pem; chmod 640 $key; enfilade secret list || echo $?; chmod 600 $key")
        self.assertEqual(person.out, "2\n", "a person's key stays strict")

    def step_5_a_key_under_the_fsgroup_of_a_pod(self):
        pod = f"""cd "$(mktemp -d)"; chmod 755 .; cp -r /etc/enfilade/{{client.yaml,client-documents,device.pem}} .
                  install -D -o 0 -g 2000 -m 440 {KEY} ..data/device.key; ln -s ..data/device.key
                  setpriv --reuid 1000660000 --regid 0 --groups 2000,tss enfilade secret get {NAME} --config client.yaml"""
        self.assertEqual(self.host.run(pod).out, VALUE)

    def step_6_the_step_outlasts_an_enrolment_that_a_playbook_passes_on(self):
        """The machine starts over with a new key and TPM, under a strict umask, and the signers get the JSON as it is."""
        net = self.net
        net.each(("bob", "carol"), "remove web-1")
        self.host.run(f"rm -r /etc/enfilade/{{client.yaml,client-documents,device.*}} {STATE}")
        self.host.run("tpm stop /var/lib/tpm; rm -r /var/lib/tpm")
        self.host.start_tpm()
        self.host.run(TPM_FOR_TSS)
        self.host.run(f"enfilade enroll {net.invitation} --name web-2 --group other --wait 0", code=2)
        job = self.host.start(f"umask 077; enfilade enroll {net.invitation} --name web-2 --json")
        until(lambda: job.read(1).endswith("\n"), 10, "enroll prints its request")
        request = job.read(1)
        self.assertRegex(json.loads(request)["line"], ROW)

        for person in ("bob", "carol"):
            net.do(person, "add --workloads web-2 --for shop/", stdin=request.encode(), seconds=90)
        job.wait()
        net.await_agreement("carol")
        self.assert_all_open()

        again = self.host.run("enfilade enroll --json").out
        self.assertFalse(json.loads(net.do("bob", "add --workloads web-2 --for shop/ --json", stdin=again.encode()).out)["changed"])

    def step_7_each_library_opens_an_earlier_version(self):
        self.net.do("carol", f"secret put {NAME}", stdin=NEW_VALUE.encode())
        for language, (file, pattern, replacement, build) in VERSIONS.items():
            source = self.host.run(f"cat /home/shop/{file}").out
            self.host.run(f"{BUILDER} cat >{file}; {build}", stdin=re.sub(pattern, replacement, source).encode(), seconds=300)
            self.assertEqual(self.as_user(LIBRARIES[language]).out, f"{len(VALUE)} bytes\n{len(NEW_VALUE)} bytes\n", language)

        self.net.do("carol", f"secret withdraw {NAME} --before 2")
        self.assertIn("withdrawn", self.as_user(LIBRARIES["Python"]).out)
        for call in ("unseal_many(['shop/db'], Options(version=2))", "unseal('shop/db', Options(version=2**64 + 2))"):
            self.assertIn("enf_set_version", self.as_user(f'venv/bin/python -c "from enfilade import *; Client().{call}"', code=1).err)

    def step_8_root_takes_the_key_back(self):
        self.host.run("enfilade enroll --group no-such-group", code=2)
        self.as_user(COMMAND)
        self.host.run("enfilade enroll --group root")
        self.assert_names_the_step(self.as_user(COMMAND, code=2))
        self.host.run("enfilade enroll --group other && usermod -aG tss other")
        self.as_user(COMMAND, "other")


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
