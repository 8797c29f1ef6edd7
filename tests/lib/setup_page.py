# setup_page: builds the network of deploy/manual/setup.md by running that page, with a separate machine for each host and person.
"""The test does only what the page tells people to do. It types each command as the page has it, pastes the whole output of the commands that have
printed a line, and types the secret. The machines have no TPM, so `enroll` finds a software TPM in its environment, and `device check`
gets it as options.

`Network()` builds the page as it stands, and `Network(FIVE_PEOPLE)` its variation with five people.
`Network(page_of(releases.LAST))` follows that release's page instead."""
import json
import re
import shutil
import subprocess
import threading
from unittest import mock

import agreement
import machines
import releases
import world
from world import TOP, until

ADDRESSES = {"c1": 10, "n1": 11, "n2": 12, "n3": 13, "n4": 14}
NAME, VALUE = "shop/db", "open sesame"
ROW = r"(?m)^ *- \{name: ([\w-]+), (key|fingerprint): \S+(?: hardware: \S+)?\}$"
PAGE = (TOP / "deploy/manual/setup.md").read_text()
FOR_FIVE = dict(re.findall(r"(?m)^-(.*)\n\+(.*)$", PAGE))  # the page's diff
FIVE_PEOPLE = "\n".join(FOR_FIVE.get(line, line) for line in PAGE.split("\n"))
APPLIED = r"(?m)^Change \w+ is applied"


def page_of(release):
    return subprocess.check_output(["git", "-c", "safe.directory=*", "-C", TOP, "show", f"{releases.COMMITS[release]}:deploy/manual/setup.md"],
                                   encoding="utf-8")


def replace_programs(directory, source):
    """Like a package upgrade, it leaves running programs alone, and no program is ever missing."""
    for installed in directory.glob("*bin/enfilade*"):
        if (source / installed.name).exists():
            shutil.copy(source / installed.name, installed.with_name(".new")).replace(installed)


def programs_of(release):
    """Within this context, a new network gets the programs of that release."""
    def install(prefix, destination):
        world.install(prefix, destination)
        replace_programs(destination / "usr/local", releases.programs(release))
    return mock.patch.object(machines, "install", install)


def steps(page=PAGE):
    """Yields (machine, command) for each command of the page, and (None, text) for each file that it has people write."""
    for language, block in re.findall(r"(?ms)^```(.*?)\n(.*?)^```$", page):
        if language == "yaml":
            yield None, block
        for line in block.splitlines() if language == "sh host" else ():
            if line.startswith("# on "):
                names = line.removeprefix("# on ").split(", ")
            else:
                yield from ((name, line) for name in names)


def blocks_of(heading, page):
    section = (TOP / f"deploy/manual/{page}.md").read_text().split(f"\n## {heading}\n")[1].split("\n## ")[0]
    return re.findall(r"(?ms)^```[a-z ]+\n(.*?)^```$", section)


class Network(machines.Site):
    """It follows the page up to the first secret. `later` has the remaining steps."""

    def __init__(self, page=PAGE):
        super().__init__()
        self.page = page
        self.messages = {}  # for each name, the whole output of the last command that has printed its lines since the last change
        self.rows, self.enrolling, self.commands, self.later, self.files = {}, [], [], [], 0
        self.invitation = self.change = self.opened = ""
        self.printed = {}  # by machine and command
        self.follow_page()

    def follow_page(self):
        for name, line in steps(self.page):
            if self.opened:
                self.later.append((name, line))
            elif name is None:
                self.write(re.sub(ROW, lambda row: self.rows[row[1], row[2]], line))
                self.files += 1
            else:
                self.follow(self.machines.get(name) or self.add(name, ADDRESSES.get(name, 100 + len(self.machines))), line)
        self.await_agreement("alice")
        for name in ("bob", "carol"):  # as the page says under "Check the result"
            self[name].run("enfilade network status", code=None)

    def follow(self, machine, line):
        self.commands.append(line)
        step, line = line, line.replace("INVITATION", self.invitation).replace("CHANGE", self.change)
        if " device check" in line:
            line += f" --attester tpm2 --set device={self.tpm_of(machine)}"
        if " enroll " in line:
            self.enroll(machine, line)
        elif " secret get " in line:
            self.finish_enrolling()
            self.opened = machine.run(line).out
        else:
            done = machine.run(line, stdin=self.typed_for(line))
            self.printed[machine.name, step] = self.notice(done).out

    def typed_for(self, command):
        """What a person enters: the secret for `put`, and for `add` the messages of those whom it names."""
        if "enfilade add " in command:
            names = re.split(r"[\s,=]", command)
            return "".join(message for name, message in self.messages.items() if name in names).encode()
        return VALUE.encode() * (" put " in command and "<" not in command)

    def notice(self, result):
        """Remembers what a person would pass on. An output with the lines of several names is an exported file, which nobody sends."""
        said = result.err + result.out
        rows = {(row[1], row[2]): "  " + row[0].strip() for row in re.finditer(ROW, said)}
        self.rows |= rows
        senders = {name for name, _ in rows}
        if len(senders) == 1:
            self.messages[senders.pop()] = said
        if re.search(APPLIED, said, re.IGNORECASE):
            self.messages = {}

        self.invitation = (re.findall(r"\benfilade:\S{64,}", said) or [self.invitation])[0]
        self.change = (re.findall(r"enfilade change sign ([0-9a-f]{8,})", said) or [self.change])[0]
        return result

    @staticmethod
    def tpm_of(machine):
        """Returns the TCTI of the machine's TPM, which the first call starts."""
        if "ENFILADE_TCTI" not in machine.environment:
            machine.environment["ENFILADE_TCTI"] = machine.start_tpm()
        return machine.environment["ENFILADE_TCTI"]

    def enroll(self, machine, line):
        job = machine.start(line.replace("device:/dev/tpmrm0", self.tpm_of(machine)))  # some guides name the device
        until(lambda: re.search(ROW, job.output()) or job.has_ended(), 10, f"{machine.name} prints its line")
        assert not job.has_ended(), job.output()
        self.notice(machines.Result(0, job.output(), "", 0))
        self.enrolling.append(job)

    def finish_enrolling(self):
        while self.enrolling:
            self.enrolling.pop().wait()

    # ---- for the drills

    def write(self, text, name="c1", removed=()):
        self.described = text
        if removed:
            text += f"removed: [{', '.join(removed)}]\n"
        self[name].run("cat >network.yaml", stdin=text.encode())

    def do(self, name, command, **how):
        return self.notice(self[name].run(f"enfilade {command}", **how))

    def sign(self, *holders):
        for name in holders:
            self.do(name, f"change sign {self.change}", seconds=60)
        self.await_agreement(holders[-1])

    def each(self, people, command):
        """These people type the same `add` or `remove`, which must apply the change. Returns what the first of them reads."""
        lines = self.typed_for(f"enfilade {command}")
        said = [self.do(name, command, stdin=lines, seconds=90).out for name in people]
        assert re.search(APPLIED, said[-1]), said[-1]
        self.await_agreement(people[-1])
        return said[0]

    def export(self, name):
        """Gives this machine a current `network.yaml` and `policies`, in the directory `exported`."""
        self[name].run("rm -rf exported; mkdir exported; enfilade plan --export exported/network.yaml", seconds=90)

    def add_second_workload(self):
        """Follows changes.md for web-2."""
        _, enroll, signing = blocks_of("Add a workload", "changes")[0].split("\n", 2)
        self.enroll(self.add("web-2", 200), enroll.replace("INVITATION", self.invitation))
        self.follow_block(signing)
        self.await_agreement("alice")
        self.finish_enrolling()

    def await_agreement(self, name):
        """Unless a change is still pending, waits for the nodes that this person reaches, and for the lease of the signer that has applied it."""
        listed = self[name].run("enfilade change list --json", code=None)
        if listed.code == 0 and not json.loads(listed.out)["changes"]:
            agreement.wait(lambda: self[name].run("enfilade network status --json", code=None), has_signer=True)

    def follow_block(self, block, code=0, cast=None):
        """Runs a block's commands on the machines that it names, or on those that `cast` puts in their place. Returns their output."""
        said = ""
        for names, lines in re.findall(r"(?m)^# on (.*)\n((?:[^#].*\n)+)", block):
            for name in names.split(", "):
                for line in lines.splitlines():
                    line = line.replace("HOLDER", name).replace("CHANGE", self.change).replace("INVITATION", self.invitation)
                    stdin = self.typed_for(line)
                    said += self.notice(self[(cast or {}).get(name, name)].run(line, code=code, stdin=stdin, seconds=90)).out
        return said

    def carry(self, source, path, target):
        packed = self[source].run(f"tar -c -C $(dirname {path}) $(basename {path}) | base64").out
        self[target].run("base64 -d | tar -x", stdin=packed.encode())

    def hand_over(self, block, file):
        """Follows a block in which each person passes a file on to the next."""
        previous = None
        for name, line in steps(f"```sh host\n{block}```"):
            if previous not in (None, name):
                self.carry(previous, file, name)
            self.follow_block(f"# on {name}\n{line}\n")
            previous = name

    def stages(self, person="carol", name=NAME):
        """Returns the stages of a secret, each with its `need` and its `members`."""
        return json.loads(self.do(person, f"secret show {name} --json", code=None, seconds=90).out)["stages"]

    def opens(self, workload="web-1", name=NAME):
        return self[workload].run(f"enfilade secret get {name}", code=None)


class Opening:
    """Within this context, the workload opens the secret again and again. Every attempt must succeed."""

    def __init__(self, network, values=(VALUE,), workload="web-1", name=NAME):
        self.workload, self.name = workload, name
        self.network, self.values, self.results, self.stop = network, values, [], threading.Event()
        self.thread = threading.Thread(target=self.run)

    def run(self):
        while True:
            is_last = self.stop.is_set()
            self.results.append(self.network.opens(self.workload, self.name))
            if is_last:
                return
            self.stop.wait(0.2)

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, failure, *_):
        self.stop.set()
        self.thread.join()
        failed = [result for result in self.results if result.code != 0 or result.out not in self.values]
        assert failure or (self.results and not failed), f"{len(failed)} of {len(self.results)} opens failed: {failed[:3]}"
