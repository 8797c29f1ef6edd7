# old_readers: people who type the ```sh host blocks of the last release's manual on that release's setup.md network, with each call recorded.
"""They go on after a command that fails, and read JSON where the pages show text."""
import json
import re
import subprocess

import agreement
import cases
import hardware_keys
import machines
import recorded_calls
import setup_page
from world import TOP, until

SAVE_DATA = re.search(r"(?m)^ExecStart=(.*)", (TOP / "deploy/systemd/enfilade-backup.service").read_text())[1]
REPAIR = "enfilade repair\n"
CHANGES_THE_NETWORK = r"enfilade (add|remove|change|revoke|halt|repair)\b"


def message_from(document):
    """Returns the invitation and the lines that a person would pass on."""
    name = document.get("node") or document.get("workload") or document.get("name")
    key = document.get("status_key") or ("name" in document and document.get("key"))
    mark = f", hardware: {document['hardware']}" if document.get("hardware") else ""
    lines = [document.get("invitation"), key and f"- {{name: {name}, key: {key}{mark}}}",
             "fingerprint" in document and f"- {{name: {name}, fingerprint: {document['fingerprint']}}}",
             document.get("state") == "applied" and "Change X is applied."]
    return "".join(f"{line}\n" for line in lines if line)


class Readers(setup_page.Network):
    def __init__(self, setup, records):
        self.records, self.asked = records, None
        self.backup_key = subprocess.run(["age-keygen"], capture_output=True, text=True, check=True).stdout
        super().__init__(setup)

    def recorded(self, script):
        return f"RECORDS={self.records}; . /mnt/{recorded_calls.RECORDER.name}; {script}"

    def follow(self, machine, line):
        super().follow(machine, self.recorded(line))

    def notice(self, result):
        said = "".join(message_from(document) for document in recorded_calls.documents(result.out) if isinstance(document, dict))
        super().notice(machines.Result(0, said or result.out, result.err, 0))
        return result

    def enroll(self, machine, line):
        self.tpm_of(machine)
        job = machine.start(line)
        until(lambda: "fingerprint" in job.output() or job.has_ended(), 10, f"{machine.name} prints its line")
        self.notice(machines.Result(0, job.read(1), job.read(2), 0))
        self.enrolling.append(job)

    # ---- further pages

    def answer(self, name, command):
        """Returns the JSON of a call that is not recorded."""
        return json.loads(self[name].run(f"enfilade {command} --json", code=None, seconds=90).out or "{}")

    def changes(self, name):
        return self.answer(name, "change list").get("changes", [])

    def requests(self, name):
        """The nodes may still list a finished request for another secret."""
        return [request for request in self.answer(name, "approve") if request["secret_name"] == self.asked]

    def await_agreement(self, name):
        if not self.changes(name):
            agreement.wait(lambda: self[name].run("enfilade network status --json", code=None), has_signer=True)

    def fill_in(self, name, script):
        words = {"INVITATION": lambda: self.invitation, "NAME": lambda: setup_page.NAME, "VERSION": lambda: "1",
                 "RECIPIENT": lambda: re.search(r"age1\w+", self.backup_key)[0],
                 "CHANGE": lambda: "".join(change["id"] for change in self.changes(name)[-1:]),
                 "ID": lambda: until(lambda: self.requests(name), 30, "a request waits")[0]["id"]}
        script = script.replace("status.change", "/mnt/status.change")  # People pass this file on.
        script = script.replace("sudo ", "")  # Every command runs as root.
        if "device:/dev/tpmrm0" in script:
            script = script.replace("device:/dev/tpmrm0", self.tpm_of(self[name]))
        return re.sub(rf"(?<![/\w])({'|'.join(words)})\b", lambda word: words[word[0]](), script)

    def prepare(self, name, script):
        """Does what the page's text has happen before this script."""
        if name not in self.machines:
            address = re.search(r"--address 10\.0\.0\.(\d+)", script)
            self.add(name, int(address[1]) if address else 100 + len(self.machines)).run("apt-get install enfilade-node")

        if "plan --admit web-1" in script:
            self["web-1"].run(f"(unset LD_PRELOAD; tpm measure /var/lib/tpm 4 {'1' * 64}); enfilade secret get shop/db", code=3)
        if re.search(r"(--check|import) /mnt/enfilade", script):
            self["c1"].run(SAVE_DATA, seconds=90)
        if "secret restore shop/backup" in script:
            self[name].run("printf old | enfilade secret put shop/backup; enfilade secret rm shop/backup --yes")
        if "--lift-revocation web-1" in script and "bob" in self.answer(name, "network status")["signer"]:
            self["bob"].run("enfilade revoke web-1; enfilade halt network")  # what the thief of a status key has done
        if "backup.key" in script:
            self[name].run("install -m 600 /dev/stdin /dev/shm/backup.key", stdin=self.backup_key.encode())
        if "node restore keys.age" in script:
            self.carry("n2", "keys.age", name)
            self["n2"].power_off()
            self.machines["n2"] = self[name]
        if "connect INVITATION --name bob" in script:
            self["bob"].run("rm -r .config/enfilade")
        if "enfilade_sk.pub" in script:
            hardware_keys.start_agent(self[name])
            hardware_keys.add_fido2(self[name], "~/.ssh/enfilade_sk")
        if script == REPAIR and any(command.endswith(REPAIR) for command, _ in self.transcript):
            for host, consent in re.findall(cases.CONSENT, self[name].run(REPAIR, code=3, seconds=90).out):
                self[host].run(consent)

    def follow_script(self, name, script):
        self.prepare(name, script)
        script = self.fill_in(name, script)
        line = self.recorded(f"set +e\n{script}")

        if re.match(r"enfilade enroll enfilade:\S+( --\w+ \S+)*\n$", script):
            self.enroll(self[name], line)
        elif script.startswith("enfilade signer "):
            self[name].start(line)
            self.await_agreement(name)
            until(lambda: "no status document yet" not in json.dumps(self.answer(name, "network status")), 20,
                  "each node has asked its mirrors again")
        elif "--reason" in script:  # It waits for approvals, and needs the configuration that `enroll` writes.
            self.finish_enrolling()
            self.asked = re.search(r"secret get (\S+)", script)[1]
            self.enrolling.append(self[name].start(line))
            if "rehearsal" in script:  # The page refers to its earlier step.
                for approver in ("carol", "erin"):
                    self.follow_script(approver, "enfilade approve yes ID\n")
        else:
            done = self.notice(self[name].run(line, code=None, stdin=self.typed_for(script), seconds=90))
            if done.code != 0:
                print(f"{name}: {script}exits with {done.code}: {done.err}", flush=True)
            if script == REPAIR and done.code == 0:
                until(lambda: not self.changes(name), 30, "the old node has left")
            if re.search(CHANGES_THE_NETWORK, script) and "status.change" not in script:  # no signer runs until the next step
                self.settle(re.findall(r"(\w+)=", "".join(re.findall(r"--nodes (\S+)", script))))

    def settle(self, new_nodes):
        """Waits until the nodes agree, and until those that a fully signed change adds have started."""
        def serving():
            return {node["node"] for node in self.answer("carol", "network status")["nodes"] if node["state"] == "serving"}

        if not any(change["state"] == "waiting" for change in self.changes("carol")):
            until(lambda: set(new_nodes) <= serving(), 20, f"{new_nodes} serve")
        self.await_agreement("carol")

    def finish_setup(self):
        """Follows the steps after the first secret, except for those that need systemd."""
        for name, line in self.later:
            if line.startswith("enfilade "):
                self.follow_script(name, f"{line}\n")

    def follow_further_page(self, blocks, records):
        self.records = records
        self.do("carol", "invite", code=None)
        for block in blocks:
            for names, script in re.findall(r"(?m)^(?:# on (.*)\n)?((?:[^#].*\n)+)", block):
                for name in (names or "new-host").split(", "):
                    has_left = name == "bob" and "alice=alice" in script  # Dave has replaced him earlier on that page.
                    self.follow_script("dave" if has_left else name, script)
        self.finish_enrolling()


class ReadersAmongOthers(Readers):
    """Olga and Otto own the prefix other/, which no page mentions. Before each script, a change for that prefix waits for signatures, and its
    workload waits for approval. Both are renewed when a page's step has ended them."""

    def __init__(self, setup, records):
        self.unrelated, self.asking = set(), None
        super().__init__(setup, records)

        invitation = self.do("carol", "invite").out.strip()
        for number, name in enumerate(("olga", "otto", "other-ci"), 220):
            self.add(name, number)
            self.do(name, f"connect {invitation}")
        self.writer_line = self.messages["other-ci"].encode()
        self.enroll(self.add("other-1", 230), f"enfilade enroll {invitation} --json")
        self.each(("alice", "carol", "olga"), "add --team other/=olga,otto --approvers other/=olga,otto --workloads other-1 --for other/")
        self.finish_enrolling()
        self.do("olga", "secret put other/key", stdin=b"x")

    def changes(self, name):
        return [change for change in super().changes(name) if change["id"] not in self.unrelated]

    def keep_change_waiting(self):
        """Olga proposes it, because an administrator who had signed it could not sign the pages' changes."""
        if not any(change["id"] in self.unrelated and change["state"] == "waiting" for change in self.answer("olga", "change list")["changes"]):
            proposed = json.loads(self["olga"].run("enfilade add --writers other/=other-ci --json", stdin=self.writer_line, seconds=90).out)
            assert proposed["state"] == "waiting", proposed
            self.unrelated.add(proposed["id"])

    def keep_request_waiting(self):
        """Only a halt excuses that none waits."""
        def is_listed():
            return any(request["secret_name"] == "other/key" and request["waits_for_you"] for request in self.answer("olga", "approve"))

        if not self.asking or self.asking.has_ended():
            self.asking = self["other-1"].start("enfilade secret get other/key")
        until(lambda: is_listed() or self.asking.has_ended(), 20, "the request waits or is refused")
        assert not self.asking.has_ended() or "halted" in self.asking.output(), self.asking.output()

    def follow_script(self, name, script):
        self.keep_change_waiting()
        self.keep_request_waiting()
        super().follow_script(name, script)
