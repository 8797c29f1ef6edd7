# following: runs `enfilade audit report --follow` in a Founded network, with a key that is only an auditor's.
"""    with following.Audited("demo") as w, following.Feed(w) as feed:
        w.on("web-1", "secret", "get", "shop/db")
        feed.wait(event="grant", secret="shop/db")

    events = following.once(w, "--since", "1h")     # until now"""
import json
import re
import subprocess
import time

import adding
import founded
import world
from enfilade_ref import strict
from three_people import ThreePeople

AUDITOR = "siem"
FILLED_POLICY = "11" * 32
GUIDE = (world.TOP / "deploy/manual/guides/audit.md").read_text()
SETUP = (world.TOP / "deploy/manual/setup.md").read_text()
UNIT = world.TOP / "deploy/systemd/enfilade-audit.service"


class Audited(ThreePeople):
    """The network of setup.md, to which two administrators have added the feed's key as that page says."""

    def first_change(self):
        super().first_change()
        self.connect(AUDITOR, "--no-passphrase")
        command = re.search(r"enfilade (add --auditors) audit-feed", SETUP)[1]
        adding.agree(self, ("alice", "bob"), f"{command} {AUDITOR}", AUDITOR)


class AuditedTwoStages(founded.Administered):
    """The page's five people have four operators, so each walk has two stages."""

    def connect_holders(self):
        super().connect_holders()
        self.connect(AUDITOR)
        self.described["auditors"] = [AUDITOR]


def now_ms(w):
    return int((time.time() - w.behind_s + w.ahead_s) * 1000)


def fill(w, node, count):
    """Appends grants without details, under the policy FILLED_POLICY, to the log of a stopped node."""
    about = FILLED_POLICY, "old", "22" * 32, "33" * 32, "44" * 16
    time_ms = now_ms(w)
    done = world.execute([world.PROGRAMS / "fill_ledger", w.state(node), count, time_ms, time_ms, *about], seconds=3600)
    assert done.code == 0, done.err


def select(events, **wanted):
    return [event for event in events if all(event.get(key) == value for key, value in wanted.items())]


def alerts(events):
    """Returns the names of audit.md's alerts that these events trigger. It needs jq."""
    filters = re.findall(r"(?m)^# (\w+): .*\n(select.*)", GUIDE)
    assert len(filters) == 7, filters
    lines = "\n".join(["enfilade: a warning in the journal", *map(json.dumps, events)])
    return {name for name, text in filters if subprocess.check_output(["jq", "-cR", f"fromjson? | {text}"], input=lines, text=True)}


def once(w, *options, code=0):
    """Returns the events up to now. Without --since and --cursor, a command that starts only after its --until is refused and runs again."""
    def attempt():
        until = strict.time_text(now_ms(w) // 1000 * 1000 + 1000)
        return w.on(AUDITOR, "audit", "report", "--follow", "--until", until, *options, code=None)

    done = world.patiently(attempt, lambda done: done.code == 2)
    assert done.code == code, f"exit code {done.code}: {done.err}"
    return [json.loads(line) for line in done.out.splitlines()]


class Feed:
    """Runs the command of the systemd unit. Its output is appended to one file, also after a restart."""

    def __init__(self, w, env=None):
        self.w, self.env, self.process = w, env or w.env_of(AUDITOR), None
        self.directory = w.home(AUDITOR) / ".config/enfilade"
        self.cursor, self.out, self.err = (self.directory / name for name in ("cursor", "events", "errors"))

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self.kill()

    def start(self):
        program, *words = re.search(r"(?m)^ExecStart=(.*)", UNIT.read_text())[1].replace("/var/lib/enfilade-audit", str(self.directory)).split()
        with open(self.out, "ab") as out, open(self.err, "ab") as err:
            self.process = subprocess.Popen([world.BIN / program, *words], env=self.env, stdin=subprocess.DEVNULL, stdout=out, stderr=err)
        world.until(lambda: self.events() is not None and self.cursor.exists(), 20, "the feed has a cursor")

    def kill(self):
        self.process.kill()
        self.process.wait()

    def events(self, **wanted):
        assert self.process.returncode is not None or self.process.poll() is None, self.err.read_text()
        return select([json.loads(line) for line in self.out.read_text().split("\n")[:-1]], **wanted)

    def wait(self, seconds=10, **wanted):
        """Returns the first event with these values."""
        try:
            return world.until(lambda: self.events(**wanted), seconds, f"the feed prints {wanted}")[0]
        except world.Late as late:
            raise AssertionError(f"{late}: {self.events()[-8:]} {self.err.read_text()}") from late
