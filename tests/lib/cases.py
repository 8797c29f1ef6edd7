# cases: follows the numbered steps of a page in deploy/manual/emergencies or deploy/manual/leaving.
"""    with cases.whole(net, "emergencies/halt") as case:
        case.follow(1)
        assert net.opens().code == 3
        case.follow(3)

A step has three kinds of block. The commands of `sh host` run on the machines that their comments name, and `add` gets the output
of those whom it names. A `diff` edits the file that its first line names. Each line of a `text` must be a line of what the commands
before it have printed, with any text in place of `…`.

`whole` fails unless the test has followed every block of the page, and `recovery.cases` checks that each page has such a test. Further
tests use `Case` to follow a part of a page, or to follow it for other people."""
import collections
import contextlib
import json
import os
import re
import signal
import textwrap

from world import TOP, Late, until

MANUAL = TOP / "deploy/manual"
BLOCK = r"(?ms)^ *```([^\n]*)\n(.*?)^ *```$"
STEP = r"(?m)^(\d+)\. (.*\n(?:(?: .*)?\n)*)"
KEEPS_RUNNING = r"(?m)^enfilade (network restore .*|signer( .*)?)$"
ONLY_READS = r"enfilade (network status|secret get) "  # A person repeats these while the nodes settle.
CONSENT = r"(?s)host of (n\d)\b.*?(enfilade node consent [^\n]*)"
PRINTED_ROW = r"- \{name: ([\w-]+), key: KEY\}"
# The `options` for a page that replaces n2, if the old node has no status key.
WITHOUT_STATUS_KEY = {" --status-key": "", " --signers n5": ""}

Step = collections.namedtuple("Step", "text blocks")


def steps_of(page):
    found = re.findall(STEP, (MANUAL / f"{page}.md").read_text())
    assert [int(number) for number, _ in found] == list(range(1, len(found) + 1)), f"{page}: the steps are not numbered in order"
    return {int(number): Step(" ".join(text.split()), [(kind, textwrap.dedent(block)) for kind, block in re.findall(BLOCK, text)])
            for number, text in found}


def pattern_of(line):
    pattern = r"\s+".join(map(re.escape, line.split())).replace("…", ".*").replace("CHANGE", "[0-9a-f]{32}")
    return r"(?m)^[ \t]*" + pattern


def missing_line(shown, printed):
    """Returns the first line that the page shows and the commands have not printed in that order."""
    position = 0
    for line in shown.splitlines():
        found = re.compile(pattern_of(line) + " *$").search(printed, position)
        if not found:
            return line
        position = found.end()
    return None


def edited(text, diff, rows):
    """New lines go where the last line was deleted, or else to the end. `rows` has the lines that people have printed."""
    lines = text.splitlines()
    position = len(lines)
    for mark, line in ((line[0], line[1:]) for line in diff):
        if mark == "-":
            [position] = [index for index, old in enumerate(lines) if re.match(pattern_of(line) + " *(#.*)?$", old)]
            del lines[position]
        else:
            lines.insert(position, re.sub(PRINTED_ROW, lambda row: rows[row[1], "key"].strip(), line))
            position += 1
    return "\n".join(lines) + "\n"


class Case:
    """`words` replace words of the blocks: placeholders, or the names of the page's example. A function gets the machine's name."""

    def __init__(self, net, page, **words):
        self.net, self.page, self.words, self.steps = net, page, words, steps_of(page)
        self.followed, self.running = set(), {}

    def follow(self, *numbers, code=0, stdin=b"", options=None, sends=None, compare=True, **words):
        """Returns what the steps have printed. The last command of a block exits with `code`.

        `options` replaces parts of the commands, and the step's text must name each new option. People pass the file `sends` on to each other.
        `compare=False` is for an accident other than the page's, in which the output differs."""
        printed = ""
        for number in numbers:
            step = self.steps[number]
            assert step.blocks, f"{self.page}: step {number} has nothing to run"
            self.assert_names(number, *re.findall(r"--[\w-]+", " ".join((options or {}).values())), *filter(None, [sends]))

            for kind, block in step.blocks:
                for old, new in (options or {}).items():
                    block = block.replace(old, new)
                if kind == "diff":
                    self.edit(self.fill_in(block, words))
                elif kind == "sh host":
                    said, last = self.run(block, words, code, stdin, sends)
                    printed += said
                else:
                    assert kind == "text", f"{self.page}: step {number} has a block of the kind '{kind}'"
                    if compare:
                        self.compare(number, self.fill_in(block, words), said, last)
            self.followed |= {number} if compare else set()
        return printed

    def assert_names(self, number, *words):
        for word in words:
            assert word in self.steps[number].text, f"{self.page}: step {number} does not mention {word}"

    def fill_in(self, text, words, machine=None):
        known = {"PERSON": machine, "NODE": machine, "INVITATION": self.net.invitation, "CHANGE": machine and self.net.change} | self.words | words

        def replace(word):
            value = known.get(word[0]) or word[0]
            return value(machine) if callable(value) else value
        return re.sub(r"\w+", replace, text)

    def edit(self, diff):
        title, *lines = diff.splitlines()
        file, machine = re.fullmatch(r"# (\S+) on (\S+)", title).groups()
        text = edited(self.net[machine].run(f"cat {file}").out, lines, self.net.rows)
        self.net[machine].run(f"cat >{file}", stdin=text.encode())

    def run(self, block, words, code, stdin, sends):
        """Returns the output, and the last command with its machine."""
        groups = [(name, script) for names, script in re.findall(r"(?m)^# on (.*)\n((?:[^#].*\n)+)", block)
                  for name in self.fill_in(names, words).split(", ")]
        assert block.startswith("# on "), f"{self.page}: who runs this?\n{block}"

        said, previous = "", None
        for name, script in groups:
            if sends and previous:
                self.net.carry(previous, sends, name)
            script, previous = self.fill_in(script, words, name), name
            if re.search(KEEPS_RUNNING, script):
                self.running[name] = self.net[name].start(script)
                continue

            script = re.sub(r"(?m)^enfilade network status$", r"\g<0> || test $? = 4", script)  # the output has the verdict
            script = re.sub(r"(?m)^(enfilade secret get .*)$", r"\1 || :", script)
            typed = self.net.typed_for(script) if "enfilade add " in script else stdin
            done = self.net.notice(self.net[name].run(script, code=code, stdin=typed, seconds=90))
            said += done.err + done.out
            if re.search(r"(?m)^Change \w+ is applied", done.out):
                self.net.await_agreement(name)
        return said, (name, script.splitlines()[-1])

    def compare(self, number, shown, said, last):
        name, command = last
        outputs = [said]

        def has_appeared():
            if re.search(KEEPS_RUNNING, command):
                outputs[:] = [job.output() for job in self.running.values()]
            elif missing_line(shown, outputs[0]):
                outputs[0] = said + self.net[name].run(command, seconds=90).out
            return not any(missing_line(shown, output) for output in outputs)

        if re.match(ONLY_READS, command) or re.search(KEEPS_RUNNING, command):
            with contextlib.suppress(Late):
                until(has_appeared, 20, "the output appears")
        for output in outputs:
            assert not missing_line(shown, output), f"{self.page}: step {number} shows\n{missing_line(shown, output)}\nbut the output is\n{output}"

    def interrupt(self, name):
        """Ends the command that this person has left running."""
        job = self.running.pop(name)
        assert not job.has_ended(), job.output()
        os.killpg(job.process.pid, signal.SIGTERM)
        job.wait(code=None)

    def repair(self, number, new=("n5",)):
        """Follows the step that refers to the repair, when the new nodes have started. Returns the nodes whose operators have consented."""
        def have_started():
            report = json.loads(self.net.do(self.fill_in("carol", {}), "network status --json", code=None, seconds=90).out)
            return set(new) <= {node["node"] for node in report["nodes"] if node["state"] == "serving"}

        until(have_started, 20, "the new nodes serve")
        self.assert_names(number, "nodes.md#repair-the-shares")
        hosts = repair_shares(self.net, **self.words)
        self.follow(number)
        return hosts


def repair_shares(net, **words):
    """Follows the three steps in nodes.md. Returns the nodes whose operators have consented."""
    case = Case(net, "nodes", **words)
    consents = re.findall(CONSENT, case.follow(1, code=3))
    case.assert_names(2, "run the printed commands")
    for host, command in consents:
        net[host].run(command)
    case.follow(3)
    return {host for host, _ in consents}


@contextlib.contextmanager
def whole(net, page, **words):
    case = Case(net, page, **words)
    yield case
    left_out = [number for number, step in case.steps.items() if step.blocks and number not in case.followed]
    assert not left_out, f"{page}: the test has not followed the steps {left_out}"
