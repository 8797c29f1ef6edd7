#!/usr/bin/python3
# alone_test: follows guides/alone.md to its end, on terminals, with host names and a first name server that is off, and after the usual mistakes.
import json
import os
import pathlib
import re
import shutil
import sys
import termios
import unittest

import internet
import machines
import page_output
import setup_page
from finding_names import findings_named
from setup_page import NAME, ROW, VALUE
from terminal import Terminal
from world import TOP, Result, until

sys.path.append(str(pathlib.Path(__file__).parents[1] / "applications"))
from each_person_test import Backup, documents, note, read_with  # noqa: E402

PAGE = (TOP / "deploy/manual/guides/alone.md").read_text()
SET_UP, START_OVER, GROWTH = re.split(r"\n## (?:Start over|Grow it)", PAGE)
STATUS_ON_HOST = "network status --json --config /etc/enfilade/operator.yaml"
NEW_VALUE = "a value for the grown network"
LAST_SIGNATURE = re.search(r"(?m)^enfilade add .* --config ~.*", SET_UP)[0]
NOWHERE = "10.0.0.99"  # no machine on the test's bridge has it
QUESTION = r"\[y/N\] $"
PROMPT = rf"Ctrl-D\.\n$|{QUESTION}|(?i:passphrase|value)[^\n]*: $"


def before_last_signature(address_of_n1="n1.example.net"):
    return SET_UP.split(LAST_SIGNATURE)[0].replace("n1.example.net", address_of_n1) + "```\n"


def fitting():
    """The steps of policies.md to which the page leads, with the page's people and policy. The workload then opens the new value."""
    text = "".join(setup_page.blocks_of("Fit a policy to the network", "guides/policies")[:2])
    for theirs, ours in (("on alice,", "on bob,"), ("on carol", "on bob"), ("--before N", "--before 2"), ("policy/carol", "policy/alice")):
        text = text.replace(theirs, ours)
    return f"```sh host\n{text}# on web-1\nenfilade secret get {NAME}\n```\n"


def warnings_in(said):
    """Returns the lines that are marked as warnings, and those of a description's two sections that warn."""
    sections = "".join(re.findall(r"(?m)^(?:Warnings|What becomes weaker)\n((?:  .*\n)+)", said))
    return re.findall(r"(?m)^.*warning: .*", said) + sections.splitlines()


class Alone(internet.Network):
    """Every command runs on a terminal. `said` has what the terminals have shown, and `prompts` what they have asked."""

    def __init__(self, page, **site):
        self.value, self.said, self.prompts = VALUE, "", []
        super().__init__(page, **site)

    def follow_page(self):
        self.follow_text(self.page)

    def follow_text(self, text, only=""):
        for name, line in setup_page.steps(text):
            if re.search(only, line):
                self.follow(self.machines.get(name) or self.add(name, setup_page.ADDRESSES.get(name, 100 + len(self.machines))), line)

    def follow(self, machine, step):
        if machine.name in ("bob", "carol") and " connect " in step:  # without a terminal, so that `do` needs no passphrase
            super().follow(machine, step)
            return

        self.commands.append(step)
        if " secret " in step:
            self.finish_enrolling()
        if " enroll " in step:
            if machine.name != "n1":
                self.tpm_of(machine)
            self.enrolling.append(self.open_terminal(machine, step))
            self.enrolling[-1].shows(ROW)
            self.take(self.enrolling[-1])
            return

        self.printed[machine.name, step] = self.type(machine.name, step)
        if " secret get " in step:
            self.opened = self.printed[machine.name, step].splitlines()[-1]

    def open_terminal(self, machine, step):
        print(f"{machine.name}: {step}", flush=True)
        terminal = Terminal([shutil.which("nsenter"), "--target", machine.init, "--mount", "--net", "--pid", "--uts", "bash", "-euc",
                             "cd; " + step.replace("INVITATION", self.invitation)], self.environment | machine.environment)
        settings = termios.tcgetattr(terminal.fd)
        settings[3] &= ~termios.ECHO
        termios.tcsetattr(terminal.fd, termios.TCSANOW, settings)
        return terminal

    def take(self, terminal):
        text, terminal.seen, terminal.at = terminal.seen, "", 0
        print(text, flush=True)
        self.said += re.sub(r"(?m)^Creating (group|user) .*\n", "", text)  # from the packages' scripts
        return self.notice(Result(0, text, "", 0)).out

    def type(self, name, step, code=0, answer="y"):
        terminal = self.open_terminal(self[name], step)
        if step.startswith("cat >"):
            self.prompts.append("Ctrl-D")
            terminal.types("".join(self.messages.values()) + "\x04")
        while terminal.read():
            if prompt := re.compile(PROMPT).search(terminal.seen, terminal.at):
                terminal.at = prompt.end()
                self.prompts.append(prompt[0])
                terminal.types(self.answer_to(prompt[0], step, answer))
        ended, text = terminal.ends(), self.take(terminal)
        assert ended == code, f"{name}: {step}\nexit code {ended}, not {code}:\n{text}"
        return text

    def answer_to(self, prompt, step, answer):
        if "Ctrl-D" in prompt:
            names = re.sub(r"--config .*|(?<=n\d=)\w+", "", step)
            return self.typed_for(names).decode() + "\x04"
        if "y/N" in prompt:
            return answer + "\n"
        return ("a long passphrase" if "assphrase" in prompt else self.value) + "\n"

    def finish_enrolling(self):
        while self.enrolling:
            terminal = self.enrolling.pop()
            assert terminal.ends() == 0, terminal.seen
            self.take(terminal)

    def interrupt_enrolling(self):
        terminal = self.enrolling.pop()
        terminal.types("\x03")
        terminal.ends()


class Sites(unittest.TestCase):
    def envelope(self, net, version):
        net.do("bob", "policy lint alice", code=None, seconds=90)  # it fills the cache
        for path in (net["bob"].disk / "root/.config/enfilade/cache/envelopes").glob("*.note"):
            envelope = documents.parse(note.parse(path.read_bytes())[0])
            envelope.note = path.read_bytes()
            if envelope["generation"] == version:
                return envelope
        raise AssertionError(f"no version {version}")

    def await_end_of_founding(self, net):
        link = net["c1"].disk / "etc/enfilade/operator.key"
        until(lambda: os.readlink(link) == "keys/status.pem" and not link.with_name("founding.pem").exists(), 15, "c1 deletes the temporary key")

    def test_setup_behind_nat(self):
        net = internet.Network(internet.with_names(setup_page.PAGE), has_nat=True)
        self.assertEqual(net.opened, VALUE)
        self.await_end_of_founding(net)
        for host in ("c1", "n3"):
            report = json.loads(net.do(host, STATUS_ON_HOST).out)
            self.assertEqual({row["state"] for row in report["nodes"]}, {"serving"}, host)
            self.assertEqual(findings_named(report, "*-link-missing"), [])

        net.do("c1", "halt network")
        self.assertNotEqual(net.opens().code, 0)
        for person in ("alice", "carol"):
            net.do(person, "plan --lift-halt network --sign" if person == "alice" else f"change sign {net.change}", seconds=60)
        self.assertEqual(net["web-1"].run(f"enfilade secret get {NAME} --wait=20s").out, VALUE)

    def test_mistyped_name(self):
        net = Alone(before_last_signature("nl.example.net"))
        self.assertEqual(net.said.count("cannot look up nl.example.net, the host name of n1"), 3, "`node join` and each signer warn")
        refusal = net.type("c1", LAST_SIGNATURE, code=4)
        self.assertIn("nothing was signed", refusal)

        cancel, join = re.findall("`enfilade ([^`]+)`", refusal)[-2:]
        net.do("c1", cancel)
        net.follow_text(SET_UP, only=f" ({join}|secret) |lines")
        self.assertEqual(net.opened, VALUE)

    def check_name_that_comes_later(self, sign):
        net = Alone(before_last_signature("later.example.net"))
        self.assertRegex(sign(net), r"warning: this machine gets no answer from n1 \(later\.example\.net:7600\)(?s:.*)is not finished")
        self.lead_name_to_n1(net, "later.example.net")

    def test_later_name_with_yes(self):
        self.check_name_that_comes_later(lambda net: net.type("c1", f"{LAST_SIGNATURE} --yes --wait 1s", code=4))

    def test_later_name_without_terminal(self):
        self.check_name_that_comes_later(lambda net: net["c1"].run(f"{LAST_SIGNATURE} --wait 1s", code=4).err)

    def test_name_of_another_host(self):
        """No machine can notice that in time, because a new node listens only after the change."""
        net = Alone(before_last_signature("other.example.net"))
        net.add("other", 50)
        said = net.type("c1", f"{LAST_SIGNATURE} --wait 10s", code=4)
        self.assertRegex(said.splitlines()[-1], r"waits for n1 \(other\.example\.net:7600\).*/etc/hosts")
        self.lead_name_to_n1(net, "other.example.net")

    def lead_name_to_n1(self, net, name):
        for machine in net.machines.values():
            machine.run(f"echo {net['n1'].address} {name} >>/etc/hosts")
        net.do("n1", "node start --wait 60s", seconds=90)
        net.await_agreement("c1")
        net.follow_text(SET_UP, only=" secret ")
        self.assertEqual(net.opened, VALUE)

    def declined_warning(self, net, command):
        """Returns the line above the question."""
        said = net.type("c1", command, code=3, answer="n")
        return re.search(r"(.*)\n.*\[y/N\]", said)[1]

    def test_mistyped_address(self):
        net = Alone(before_last_signature(NOWHERE))
        self.assertIn("guides/alone.md", net.do("c1", "add --admins alice", code=2).err, "one administrator learns of this page")
        self.assertNotIn("no answer", net.said, "only the last signer tries the address")
        net.do("c1", "change show --out change.txt")
        for command in (LAST_SIGNATURE, *(f"enfilade change sign {file} --config ~/spare-1/client.yaml" for file in ("change.txt", ""))):
            warning = self.declined_warning(net, command)
            self.assertRegex(warning, rf"warning: .* no answer from n1 \({NOWHERE}:7600\).*firewall.*port 7600")

        cancel, join = re.findall("`enfilade ([^`]+)`", warning)
        net.do("c1", cancel)
        net.follow_text(SET_UP, only=f" ({join}|secret) |lines")
        self.assertEqual(net.opened, VALUE)

    def test_closed_ports(self):
        net = Alone(SET_UP.split("# on n1")[0] + "```\n")
        net.nft("n1", "add rule ip site firewall tcp dport 7600 drop")
        said = net.do("n1", f"enroll {net.invitation} --name app", code=4).err
        self.assertRegex(said, "firewalls let TCP port 7600")
        self.assertNotIn("invitation is old", said)

        net.open_up("n1")
        net.nft("c1", f"add rule ip site firewall ip daddr {net['n1'].address} tcp dport 7600 drop")
        net.follow_text(before_last_signature(), only=" (join|enroll) |lines")
        self.assertRegex(self.declined_warning(net, LAST_SIGNATURE), r"no answer from n1 .*firewall.*port 7600")

        net.open_up("c1")
        self.assertNotIn("no answer", net.type("c1", LAST_SIGNATURE), "a refused connection is fine")

    def test_start_over(self):
        """First after an address that was signed despite the warning, and then after a trial that has worked."""
        net = Alone(before_last_signature(NOWHERE))
        self.assertRegex(net.type("c1", f"{LAST_SIGNATURE} --wait 1s", code=4), "(?s)no answer from n1.*Signed as spare-1.*Start over")
        net.interrupt_enrolling()
        for net.value in ("the second trial", "the third trial"):
            net.follow_text(START_OVER)
            net.follow_text(SET_UP.replace(" connect INVITATION", " connect INVITATION --replace"), only="^enfilade|lines")
            self.assertEqual(net.opened, net.value)

        net.follow_text(START_OVER + SET_UP, only=" (reset|found) ")
        self.assertIn("--replace", net.do("c1", f"connect {net.invitation}", code=2).err)
        self.assertIn('see "Start over"', net.do("n1", f"enroll {net.invitation}", code=None).err)

    def test_enroll_before_join(self):
        """Both commands are also repeated, and `enroll` is interrupted."""
        net = Alone(SET_UP.split("# on n1")[0] + "```\n")
        net.follow_text(SET_UP, only=" enroll ")
        self.assertIn("`enfilade enroll` is running", net.do("n1", f"enroll {net.invitation} --name app --wait 0", code=4).err)
        net.follow_text(SET_UP, only=" join ")
        net.interrupt_enrolling()
        lines = net.messages["n1"] + net["n1"].run(f"enfilade enroll {net.invitation} --wait 0").out
        self.assertIn("`enfilade enroll --name`", net.do("c1", "add --workloads n1", stdin=lines.encode(), code=2).err)
        net.follow_text(SET_UP, only=" enroll ")
        net.follow_text(SET_UP, only=" (join|secret) |lines")
        self.assertEqual(net.opened, VALUE)

    def test_third_machine(self):
        page = re.sub(r"(?m)^(?=enfilade (enroll|secret get) )", "# on laptop\n", SET_UP)
        page = page.replace(" --key-only", "").replace(" --weaker-evidence app", "")
        net = Alone(page)
        self.assertEqual(net.opened, VALUE)
        self.assertIn("kind: tpm2", net["laptop"].run("cat /etc/enfilade/client.yaml").out)

    def test_nat_and_dead_name_server(self):
        hosts = "```sh host\n# on c1, n1\necho 127.0.0.1 $(hostname).example.net >>/etc/hosts\n```\n"
        net = Alone(hosts + SET_UP, has_nat=True, name_servers=(internet.SILENT, internet.WORKING))
        self.assertEqual(net.opened, VALUE)
        self.assertGreater(net.servers[internet.SILENT].query_count, 0)
        self.assertNotRegex(net.said, "cannot look up|no answer")

    def test_page(self):
        net = Alone(SET_UP)
        self.assertEqual(net.opened, VALUE)
        self.assertEqual(set(net.machines), {"c1", "n1"})
        self.assertLessEqual(len(net.commands), 14)
        self.assertEqual([sum(word in prompt for prompt in net.prompts) for word in ("Ctrl-D", "assphrase")], [1, 0])
        self.assertLessEqual(len(net.said.split()), 1000, net.said)
        self.assertLessEqual(len(warnings_in(net.said)), 9, warnings_in(net.said))
        self.assertEqual([block for block in page_output.blocks(SET_UP) if not page_output.is_printed(block, net.said)], [])
        status = net.do("c1", "network status", code=None, seconds=90).out
        self.assertEqual([status.count(words) for words in ("alice alone can read a secret", "only one HSM node", "at risk")], [1, 1, 0], status)
        with self.subTest("no message contradicts the page"):
            self.assertNotRegex(net.said, "invitation to four nodes|Put no value|does not serve it yet|cannot look up|no answer|Start over")
        self.await_end_of_founding(net)
        kept = [Backup(net["n1"], net.top)]

        net.value = NEW_VALUE
        net.do("c1", "invite")
        net["c1"].run("mkdir kept; cp -r .config/enfilade spare-1 spare-2 kept")
        net.follow_text(GROWTH)
        old = self.envelope(net, 1)
        net.follow_text(fitting())
        self.assertEqual(net.opened, NEW_VALUE)
        self.assertEqual(re.findall(r"trying (\d) new address", net.said), ["1", "3"])

        new = self.envelope(net, 2)
        backups = {"alice": [*kept, Backup(net["n1"], net.top)], "bob": [Backup(net["n2"], net.top)],
                   "carol": [Backup(net[node], net.top) for node in ("n3", "n4")]}
        self.assertEqual({person: read_with(own, new) for person, own in backups.items()}, dict.fromkeys(backups))
        self.assertEqual(read_with(backups["alice"] + backups["bob"], new), NEW_VALUE, "two can")
        self.assertEqual(read_with(kept, old), VALUE, "as the page says, the founder still reads the old value")

        self.assertEqual(net.opens("n1").code, 3)
        for key in ("enfilade", "spare-1", "spare-2"):
            self.assertEqual(net.do("c1", f"secret list --config kept/{key}/client.yaml", code=None).code, 3, "no key without a passphrase is left")
        self.assertIn("ENCRYPTED", net["alice"].run("cat .config/enfilade/key.pem").out)
        report = net.report("carol")
        self.assertEqual([row["bears"] for row in report["secrets"]], [1])
        self.assertEqual(findings_named(report, "access-single-person"), [])
        self.assertEqual(report["access"]["alone"], [])
        self.assertRegex(net.printed["carol", "cat check/network.yaml"], r"(?s)name: carol.*name: n1.*name: app")
        self.assertNotRegex(net.printed["carol", "enfilade add --fit shop/"], r"\bapp\b")
        self.check_the_wording_of_growth(net)
        self.check_the_withdrawn_version(net)

    def check_the_wording_of_growth(self, net):
        with self.subTest("a removed workload causes no warning"):
            self.assertIn("Policy alice admits app without checking a TPM", net.said)
            self.assertNotIn("can pass without evidence", net.printed["carol", "enfilade add --fit shop/"])
        with self.subTest("two keys of one person are told apart"):
            self.assertNotRegex(net.said, r"Still to sign: (.*); and \1\.")
        with self.subTest("a removal lists only the exceptions that exist"):
            self.assertRegex(net.said, r"spare-1 has signed or will sign for shop/\*, except: the signature on policy alice\.")
        with self.subTest("the advice can be pasted"):
            self.assertIn("`enfilade secret withdraw shop/db --before 2`", net.said)

    def check_the_withdrawn_version(self, net):
        net.do("bob", "secret withdraw shop/db --before 2")
        audit = net.do("bob", "audit report", seconds=90)
        self.assertIn("withdraw", audit.out)
        self.assertNotRegex(audit.out + audit.err, "rollback|may be missing")
        self.assertRegex(net.do("bob", "secret history shop/db").out, r" alice .*\n.*policy is halted or removed: version 1\.")

        net.do("bob", "secret restore shop/db", code=3)
        [change] = json.loads(net.do("carol", "change list --json").out)["secrets"]
        self.assertIn("no workload can open this version", change["report"])
        status = net.do("carol", "network status --full", code=None, seconds=90).out
        self.assertIn("1 change waits for the policy role", status)
        self.assertNotIn("Pending changes: none", status)

    def test_join_on_the_wrong_host(self):
        net = Alone(SET_UP)
        net.do("c1", "invite")
        said = net.do("n1", f"node join {net.invitation} --address n2.example.net --listen 0.0.0.0 --region east --operator bob").err
        net["n1"].power_off()
        net["n1"].boot()
        self.assertIn("pending", net.do("n1", "node start").out)
        self.assertEqual(net["n1"].run(f"enfilade secret get {NAME} --wait=60s", seconds=90).out, VALUE)

        back = re.search("take it back with `enfilade ([^`]+)`", said)[1]
        self.assertIn("serving", net.do("n1", back.replace("INVITATION", net.invitation) + " --listen 0.0.0.0", seconds=90).out)
        self.assertEqual(net["n1"].run(f"enfilade secret get {NAME} --wait=60s", seconds=90).out, VALUE)


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
