# follower: plays people who know nothing but what the product prints, on a setup_page.Network.
"""    people = Follower(net, DIR="keys")                      # the values of placeholders; a function gets the machine's name
    people.clear("no signer runs on")                       # follows this finding of `network status` until it is gone
    people.finish("alice", "enfilade add --auditors dave")  # follows the command's errors until it works

A piece of advice names commands between backticks, or on indented lines. The people run them in the printed order, on the machine that the
sentence names, and otherwise on the reader's. After "or", "if" or "otherwise", a command begins another way, which they take only if the earlier
ones have not helped. A signer sends the command and the lines to those whom the output names as the next signers.

`Stuck` is raised if no way helps, or if a command gives the same result twice in the same state. `Harmed` is raised if a step closes a secret
or lowers its tolerance, and neither the advice for that step nor the description that the signers have read says so. A cost counts only for its
kind of harm, and only if its sentence names the secret, its prefix, its policy or all secrets.

A test that is marked with `@cures(NAME, ...)` fails unless the people have ended a finding of each name by following its advice. They never see
those names."""
import collections
import functools
import itertools
import json
import re
import time

from setup_page import NAME, VALUE
from wording import weakened
from world import PATIENCE, TOP, Result

REPEATS_PROPOSAL = r"proposer runs their command again|need the command from its proposer|let (?:that|it) finish first"
COMMAND = rf"(?m)`(enfilade [^`]+)`|^ +(enfilade .+)$|({REPEATS_PROPOSAL})"
SENTENCE_END = r"[.;] |\.?\n(?! +enfilade )"
OTHER_WAY = r"(?i)\b(or|if|otherwise|instead)\b"
PLACEHOLDER = r"\b[A-Z][A-Z_]+\b"
PUBLIC_KEY = r"\+[0-9a-f]{8}\+[A-Za-z0-9+/]{44}"  # Its base64 can contain what looks like a placeholder.
ONLY_READS = r" (status|show|list|history|explain|--dry-run|--help)\b"
SHOW_HASH = "enfilade node consent --show"
SIGNERS_HOST = r"on a signer's host|on a host with a status key"
CLOSING = r"(?:\b(?i:which|it|that|this)|Secret \S+ of [^:]+?|\(version \d+\)) (?:closes|may close|will close)\b|can no longer (?:be )?open"
WEAKENING = r"tolerates? (\d+) node failures? instead|tolerates? fewer|without a spare node"
COST = f"{CLOSING}|{WEAKENING}"
ALL_SECRETS = r"(?:closes?|leaves?) (?:all secrets|every secret|secrets)(?= without| until|[.,]|$)|all secrets may"
REFERS_BACK = r"closes the (?:policy's secrets|former values)"  # The beginning of the line says which.
ONLY_EARLIER = r"(?:earlier|older|old) versions"
CLOSED = -1
BACK_UP_DATA = re.search(r"(?m)^ExecStart=(.*)", (TOP / "deploy/systemd/enfilade-backup.service").read_text())[1]
SETTLE_S = 15  # The signer reports at most every ten seconds.
STEPS_MAX = 40
CURED = set()  # the names of the findings that have ended after steps of their advice

Step = collections.namedtuple("Step", "command sentence line")


class Stuck(AssertionError):
    pass


class Harmed(AssertionError):
    pass


def cures(*names):
    def decorate(test):
        @functools.wraps(test)
        def checked(self):
            CURED.clear()
            test(self)
            self.assertLessEqual(set(names), CURED, "the people have not cured all findings that the test names")
        return checked
    return decorate


def around(found, text, separator):
    """Returns the part of the text between two separators that has this match."""
    start = max((end.end() for end in re.finditer(separator, text) if end.end() <= found.start()), default=0)
    end = re.compile(separator).search(text, found.end())
    return text[start:end.start() if end else None]


def ways_in(advice):
    """Returns the alternatives of a text, each as a list of steps."""
    ways, position = [], 0
    for found in re.finditer(COMMAND, advice):
        if not ways or re.search(OTHER_WAY, advice[position:found.start()]):
            ways.append([])
        ways[-1].append(Step(found[found.lastindex], around(found, advice, SENTENCE_END), around(found, advice, r"\n(?! +enfilade )")))
        position = found.end()
    return ways


def said_about(step):
    """Returns the step's sentence, and those that follow it before the next command."""
    following = re.split(SENTENCE_END, step.line.partition(step.sentence)[2]) if step.sentence else []
    return [step.sentence, *itertools.takewhile(lambda sentence: not re.search(COMMAND, sentence), following)]


def concerns(text, secret):
    """`secret` is a row of `network status --json`, with the workload that opens it."""
    words = {word.rstrip(".") for word in re.findall(r"[\w./-]+", text)}
    prefixes = tuple(word for word in words if word.endswith("/"))
    policies = [name.rstrip(".") for name in re.findall(r"\b[Pp]olicy(?:/|:? )([\w.-]+)", text)]
    if "Each of these secrets" in text:
        return any(name == secret["name"] and str(secret["generation"]) in versions.split(", ") for name, _, versions in weakened(text))
    if versions := re.search(r"\(versions? ([\d, ]+)\)", text):  # A description's reason may name a policy that keeps its other secrets.
        return secret["name"] in words and str(secret["generation"]) in versions[1].split(", ")
    return secret["name"] in words or secret["name"].startswith(prefixes) or secret["policy"] in policies or bool(re.search(ALL_SECRETS, text))


def announces(sentence, line, secret, tolerance):
    """Does this sentence of the line say that the secret will have this lower tolerance?"""
    if re.search(ONLY_EARLIER, sentence) or not concerns(line if re.search(REFERS_BACK, sentence) else sentence, secret):
        return False
    if "can no longer open" in sentence and secret["workload"] not in re.split(r"[\s,]", sentence):
        return False
    if tolerance == CLOSED:
        return bool(re.search(CLOSING, sentence))
    weakening = re.search(WEAKENING, sentence)
    return bool(weakening) and tolerance >= int(weakening[1] or 0)


def without_numbers(text):
    """Leaves out times, counts and ids, but not the digit in a name such as n5."""
    return re.sub(r"\b([0-9a-f]{32}|\d[\w:.-]*)", "#", text)


def becomes_true(condition, seconds):
    """Unlike world.until, it asks rarely and does not fail."""
    deadline = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > deadline:
            return False
        time.sleep(1)
    return True


class Follower:
    """`secrets` maps each name to a workload that opens it, and its value. `steps` lists the machine and the command of each step."""

    def __init__(self, net, secrets=None, administrators=("alice", "carol", "bob"), owner="carol", **placeholders):
        self.net, self.administrators, self.owner, self.placeholders = net, administrators, owner, placeholders
        self.secrets = {NAME: ("web-1", VALUE)} if secrets is None else secrets
        self.lines = {}  # People keep the lines that they were sent, also after a change was applied.
        self.proposals = {}  # Each proposer remembers their command, here by the id of the change.
        # The machines that people choose where the advice leaves that to them.
        self.places = {"on a workload": ["web-1"], "on a node's host": ["c1"], "on two hosts": ["c1", "n2"], "on a second host": ["n2"],
                       "on a new host": [None]}
        self.steps = []
        self.begin()

    # ---- what a test asks for

    def propose(self, who, command):
        """Runs the command for the first signer only. Returns the result, and the id of the change or None."""
        known = {row["id"] for row in self.report()["changes"]}
        done = self.run(who, command)
        new = [row["id"] for row in self.report()["changes"] if row["id"] not in known]
        self.proposals |= {change: (who, command) for change in new}
        return done, new[0] if new else None

    def provide_host(self, name, number):
        host = self.net.add(name, number)
        host.run("apt-get install enfilade-node")
        self.places["on a new host"] = [name]
        self.placeholders |= {"NEW": name, "ADDRESS": host.address}

    def advice(self, finding, reader=None):
        """`finding` is a pattern for lines of `network status`. It waits until one appears, and returns those lines."""
        if not becomes_true(lambda: self.findings(finding, reader), PATIENCE * SETTLE_S):
            raise self.failure(AssertionError, f"status lacks '{finding}'")
        return self.findings(finding, reader)

    def choose(self, finding, words):
        """Like `clear`, for a finding that leaves a choice. The people take only the way that has these words in a command."""
        first, advice = self.begin(), self.advice(finding)
        names = self.names_of(finding, self.administrators[0])
        ways = [way for way in ways_in(advice) if any(words in step.command for step in way)]
        if not ways or not self.take(self.administrators[0], ways[0]):
            raise self.failure(Stuck, f"no way with '{words}' works: {advice}")
        if not becomes_true(lambda: not self.findings(finding), 2 * SETTLE_S):
            raise self.failure(Stuck, f"the finding stays after the way with '{words}'")
        CURED.update(names)
        return self.steps[first:]

    def clear(self, finding, reader=None):
        """Waits for the finding, follows it until it is gone, and returns the steps that this took."""
        self.advice(finding, reader)
        return self.clear_if_present(finding, reader)

    def clear_if_present(self, finding, reader=None):
        reader, first = reader or self.administrators[0], self.begin()
        names = set()
        while advice := self.findings(finding, reader):
            self.remember(f"{reader} reads", advice)
            present, step_count = self.names_of(finding, reader), len(self.steps)
            self.follow_finding(finding, reader, advice)
            names |= present if len(self.steps) > step_count else set()
        CURED.update(names)
        return self.steps[first:]

    def finish(self, who, command):
        """Returns the steps that it took. The first and the last are the command itself."""
        first = self.begin()
        if not self.attempt(who, Step(command, "", "")):
            raise self.failure(Stuck, f"no advice makes `{command}` work")
        return self.steps[first:]

    def follow(self, reader, advice):
        """Takes the first way in a text that works, and returns its steps."""
        first = self.begin()
        if not any(self.take(reader, way) for way in ways_in(advice)):
            raise self.failure(Stuck, f"this advice does not work: {advice}")
        return self.steps[first:]

    # ---- following

    def begin(self):
        self.seen, self.failed, self.unfinished, self.log = set(), set(), [], []
        return len(self.steps)

    def failure(self, kind, text):
        return kind("\n".join([text, *self.log, self.status(self.administrators[0])]))

    def remember(self, what, said):
        self.log.append(f"---- {what}\n{said}")
        state = (what, without_numbers(said), self.state())
        if state in self.seen or len(self.seen) > STEPS_MAX:
            raise self.failure(Stuck, f"the advice leads in a circle, at: {what}")
        self.seen.add(state)

    def follow_finding(self, finding, reader, advice):
        def has_changed():
            return without_numbers(self.findings(finding, reader)) != without_numbers(advice)

        for way in ways_in(advice):
            has_acted = self.take(reader, way) and not all(re.search(ONLY_READS, step.command) for step in way)
            if becomes_true(has_changed, 2 * SETTLE_S if has_acted else 0):
                return
        if not becomes_true(has_changed, 2 * SETTLE_S):
            raise self.failure(Stuck, "the finding stays after all of its advice")

    def take(self, reader, way):
        """Returns whether all steps have worked. A command that has led here is repeated afterwards, so it is left out."""
        steps = {}  # People run a command once, even if several lines name it.
        for who, step in (pair for named in way for pair in self.assign(named, reader)):
            if step.command not in self.unfinished:
                steps.setdefault((who, step.command), step)
        return bool(steps) and all(self.attempt(who, step) for (who, _), step in steps.items())

    def assign(self, step, reader):
        """Returns pairs of a machine and a step. A text that names no change means the last one."""
        if step.command == SHOW_HASH:  # `run` does this for each consent
            return []
        if not re.fullmatch(REPEATS_PROPOSAL, step.command):
            return [(machine, step) for machine in self.machines_for(step, reader)]

        named = re.findall(r"\b[0-9a-f]{32}\b", step.line) or list(self.proposals)[-1:]
        who, command = self.proposals.get(named[0] if named else None, (None, ""))
        return [(who, step._replace(command=command))]

    def attempt(self, who, step):
        """Several messages may name one command, but nobody repeats it after it has failed and nothing has changed."""
        if not self.is_on(who) or (self.failed and (who, step.command, self.state()) in self.failed):
            return False

        self.unfinished.append(step.command)
        reader, done = self.run_with_care(who, step)
        if re.search(ONLY_READS, step.command):
            has_worked = any(self.take(reader, way) for way in ways_in(done.out)) or done.code != 2
        else:
            while done.code != 0 and any(self.take(reader, way) for way in ways_in(done.err) or ways_in(done.out)):
                reader, done = self.run_with_care(who, step)
            has_worked = done.code == 0

        self.unfinished.pop()
        if not has_worked:
            self.failed.add((who, step.command, self.state()))
        return has_worked

    def is_on(self, name):
        return name in self.net.machines and self.net[name].process.poll() is None

    def machines_for(self, step, reader):
        for words, names in self.places.items():
            if words in step.sentence:
                return names

        sentence, name = re.sub(COMMAND, "", step.sentence), rf"\b({'|'.join(map(re.escape, self.net.machines))})(?![\w-])"
        if found := re.search(rf"\b[Oo]n (?:the hosts? of |each of )?{name}(?:(?:, | and ){name})*", sentence):
            return re.findall(name, found[0])
        if re.search(SIGNERS_HOST, sentence, re.IGNORECASE):
            hosts = [host for host in self.net.machines if self.is_on(host)]
            return [next((host for host in hosts if self.net[host].run("test -e /etc/enfilade/keys/status.pem", code=None).code == 0), None)]
        if re.search(r"\bthere\b(?! (is|are))|on (its|that|their) hosts?", sentence):
            found = re.search(rf"{name}(?:(?:, | and ){name})*", step.line)
            return re.findall(name, found[0]) if found else [reader]
        if found := re.search(rf"{name} (runs|must run)", sentence):
            return [found[1]]
        if "administrators" in sentence:
            return [reader if reader in self.administrators else self.administrators[0]]
        return [self.owner if re.search(r"\b(owner|holder)s?\b", sentence) else reader]

    # ---- running one command

    def fill_in(self, command, who):
        def value_of(found):
            value = ({"INVITATION": lambda _: self.net.do(self.administrators[0], "invite").out.strip()} | self.placeholders).get(found[0])
            if value is None:
                raise self.failure(Stuck, f"the test supplies no {found[0]} for `{command}`")
            return value(who) if callable(value) else value
        return re.sub(f"({PUBLIC_KEY})|{PLACEHOLDER}", lambda found: found[1] or value_of(found), command)

    def typed_for(self, command):
        self.lines |= self.net.messages
        words = re.split(r"[\s,=]", re.sub(r"--(replace|team|for) [^\s=]+|(?<=[cn]\d)=[a-z]+\b", "", command))
        if words[1] == "add":
            return "".join(message for name, message in self.lines.items() if name in words).encode()
        return "".join(value for name, (_, value) in self.secrets.items() if "put" in words and name in words).encode()

    def run(self, who, command):
        for node, key_hash in re.findall(r"([\w-]+)=([0-9a-f]{32})\b", command) if " node consent " in command else ():
            if not self.is_on(node) or key_hash not in self.net[node].run(SHOW_HASH, code=None).out:
                return Result(3, "", f"the operator of {node} does not confirm the hash", 0)
        command += " --yes" * command.startswith("enfilade secret rm ")  # People confirm that on their terminal.
        return self.net.notice(self.net[who].run(command, code=None, stdin=self.typed_for(command), seconds=60))

    def run_with_signers(self, who, command):
        """Returns the last person, their result, and all that the signers have read."""
        done = self.run(who, command)
        read = done.out
        for _ in self.net.machines:
            missing = re.search(r"(?m)^Still to sign: (.*)", done.out)
            if done.code != 0 or not missing:
                break
            command = (re.findall(r"`(enfilade change sign \w+)`", done.out) or [command])[0]
            who = next(name for name in re.findall(r"[\w-]+", missing[1].split(";")[-1]) if self.is_on(name))
            done = self.run(who, command)
            read += done.out
        return who, done, read

    def run_with_care(self, who, step):
        command = self.fill_in(step.command, who)
        rows = self.rows_of_secrets()
        before = self.tolerances(rows)
        self.steps.append((who, command))
        reader, done, read = self.run_with_signers(who, command)
        self.remember(f"{who}: {command} (exit code {done.code})", read + done.err)
        if command == "enfilade repair" and done.code == 0:  # The signer needs a moment to remove the old nodes.
            becomes_true(lambda: all(row["state"] != "applying" for row in self.report()["changes"]), 2 * SETTLE_S)

        described = read.rpartition("Signed as ")[0].splitlines()  # What a command prints after it has acted warns nobody.
        said = [(sentence, step.line) for sentence in said_about(step)] + [(line, line) for line in described]
        harms = {}

        def has_ended(cost):
            until = re.search(r"Until (.*?) serves?,", cost)
            return until and set(until[1].split(", ")) <= {row["node"] for row in self.report()["nodes"] if row["state"] == "serving"}

        def is_as_announced():
            harms.clear()
            for name, now in self.tolerances().items():
                row = {"name": name, "workload": self.secrets[name][0], "policy": None, "generation": None} | rows.get(name, {})
                if now < before[name] and not any(announces(sentence, line, row, now) and not has_ended(sentence) for sentence, line in said):
                    harms[name] = f"from {before[name]} to {now}"
            return not harms

        if not becomes_true(is_as_announced, 2 * SETTLE_S):
            raise self.failure(Harmed, f"`{command}` has lowered these tolerances, and nothing said so: {harms}")
        return reader, done

    # ---- what people see

    def status(self, reader):
        done = self.net[reader].run("enfilade network status", code=None, seconds=90)
        text = re.sub(r"\n {20,}", " ", done.out) + done.err  # A pending change takes two lines.
        return re.sub(r"systemctl (start enfilade-backup|enable --now enfilade-backup.timer)", BACK_UP_DATA, text)  # There is no systemd.

    def findings(self, pattern, reader=None):
        return "\n".join(line for line in self.status(reader or self.administrators[0]).splitlines() if re.search(pattern, line))

    def names_of(self, pattern, reader):
        return {row["name"] for row in self.report(reader)["findings"] if re.search(pattern, row["text"])}

    def report(self, reader=None):
        done = self.net[reader or self.administrators[0]].run("enfilade network status --json", code=None, seconds=90)
        return collections.defaultdict(list, json.loads(done.out or "{}"))

    def state(self):
        report = self.report()
        return json.dumps([[(row["node"], row["state"]) for row in report["nodes"]],
                           [(row["summary"], row["state"], row["missing"]) for row in report["changes"]],
                           [(row["name"], row["generation"], row["bears"]) for row in report["secrets"]],
                           [without_numbers(row["text"]) for row in report["findings"]]])

    def rows_of_secrets(self):
        return {row["name"]: row for row in self.report()["secrets"]}

    def tolerances(self, rows=None):
        """Returns the node failures that each secret tolerates, or CLOSED if its workload does not get the value."""
        promised = {name: row["bears"] for name, row in (rows or self.rows_of_secrets()).items()}
        return {name: promised.get(name, 0) if self.net.opens(workload, name).out == value else CLOSED
                for name, (workload, value) in self.secrets.items()}
