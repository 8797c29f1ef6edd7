# many_secrets: measures what `enfilade run` costs with many secrets of one policy, whose two stages need one member each.
import contextlib
import os
import pathlib
import re
import select
import time

import counts
import lab as labs
import lockstep
import metered_token
import times
import world

STAGES = (("gate", 1, ("n1", "n2")), ("vault", 1, ("n3",)))
USUAL, MOST = 30, 300
QUOTE_MS, CALL_MS = 1000, 35
START_S = 900  # the longest that one start may take


class Run:
    """`enfilade run` with the first `count` secrets. Its walks have ended when its command prints their values."""

    def __init__(self, workload, count):
        self.workload, self.count, self.process, self.peak_kib = workload, count, None, None
        self.expected = "".join(f"value-{i} " for i in range(count))
        self.command = [world.BIN / "enfilade", "run", "--config", workload.config, *(f"--env=V{i}=app/{i}" for i in range(count)), "--",
                        "sh", "-c", f"echo \"{''.join(f'$V{i} ' for i in range(count))}\"; cat"]

    def begin(self):
        self.process = self.workload.spawn(self.command)

    def has_ended(self, wait_s=0):
        if not select.select([self.process.stdout], [], [], wait_s)[0]:
            return False
        line = self.process.stdout.readline().decode()
        if line:
            self.peak_kib = int(re.search(r"VmHWM:\s*(\d+)", pathlib.Path(f"/proc/{self.process.pid}/status").read_text())[1])
        errors = self.process.communicate()[1].decode()
        if line != self.expected + "\n":
            raise labs.Failed(f"exit code {self.process.returncode}" if not line else "wrong values", errors)
        return True

    def seconds(self):
        began = time.monotonic()
        self.begin()
        if not select.select([self.process.stdout], [], [], START_S)[0]:
            self.process.kill()
        took = time.monotonic() - began
        self.has_ended(world.LONG_S)
        return took


@contextlib.contextmanager
def stocked_lab(options, count):
    """Yields a running lab in which the owner has put `count` secrets, and a workload that finds them by name."""
    with labs.Lab(options.profile or counts.PROFILE, tpm=True, stages=STAGES, limits={"begins_per_minute": 100000}) as lab:
        lab.start()
        w = lab.w
        owner = w.env | {"HOME": str(w.dir / "owner"), "XDG_CONFIG_HOME": ""}
        os.mkdir(owner["HOME"])

        def as_owner(*arguments, stdin=b""):
            done = world.execute([world.BIN / "enfilade", *arguments], owner, stdin=stdin)
            if done.code != 0:
                raise labs.Failed(f"`enfilade {arguments[0]}` ends with exit code {done.code}", done.err)
        as_owner("connect", w.run("invite", config="client").out.strip(), "--key", w.owner_key)
        for i in range(count):
            as_owner("secret", "put", f"app/{i}", stdin=f"value-{i}".encode())
        workload = lab.workload("run")
        workload.config.write_text(f'{workload.config.read_text()}owners: [{{owner: "{w.owner}"}}]\n')
        yield lab, workload


def visits(lab):
    return sum(row["counters"]["releases"] for node, row in lab.w.status().items() if node in lab.w.nodes)


def sizes_of(options):
    return (1, USUAL) if options.small else (1, USUAL, MOST)


def calls_in_sequence(lab, out, run):
    with lockstep.Lockstep(lab) as steps:
        calls = steps.calls(run)
        steps.settle()
    out.trace(f"many.sequence.{run.count}", map(counts.describe_calls, calls))
    return len(calls)


def measure_counts(out, options):
    with stocked_lab(options, sizes_of(options)[-1]) as (lab, workload):
        with lockstep.Lockstep(lab) as steps:
            steps.one_way_trips(Run(workload, 1))  # the workload stores its documents
            alone = counts.round_trips(steps, Run(workload, 1), out, "many.trips.one")
            steps.settle()
        visits_before = visits(lab)
        with lockstep.Lockstep(lab) as steps:
            steps.settle()
            quotes, calls = lab.tpm.quotes(), lab.calls()
            together = counts.round_trips(steps, Run(workload, USUAL), out, "many.trips")
            steps.settle()
            out.figure("many.trips.more", together - alone)
            out.figure("many.quotes", lab.tpm.quotes() - quotes)
            busiest = max(lab.calls_since(calls).values(), key=len)
            out.trace("many.calls", (f"{busiest.count(name)} {name}" for name in sorted(set(busiest))))
            out.figure("many.calls", len(busiest))
        out.figure("many.visits", visits(lab) - visits_before)

        for count in sizes_of(options):
            out.attempt(f"many.sequence.{count}", lambda: calls_in_sequence(lab, out, Run(workload, count)))
        out.ratio("many.sequence.ratio", f"many.sequence.{USUAL}", "many.sequence.1")


def measure_times(out, options):
    """With a slow HSM the delays decide the time, so each size runs once."""
    sizes = sizes_of(options)
    with stocked_lab(options, sizes[-1]) as (lab, workload):
        lab.tpm.slow_down(QUOTE_MS)
        for count in (1, USUAL):
            out.attempt(f"many.quote.{count}", lambda: times.median(options, Run(workload, count).seconds))
        out.ratio("many.quote.ratio", f"many.quote.{USUAL}", "many.quote.1")

        lab.tpm.slow_down(0)
        lab.slow_down(metered_token.networked(CALL_MS))
        for count in sizes:
            run = Run(workload, count)
            out.attempt(f"many.hsm.{count}", run.seconds)
            if run.peak_kib:
                out.figure(f"many.memory.{count}", run.peak_kib / 1024)
        out.ratio("many.hsm.ratio", f"many.hsm.{USUAL}", "many.hsm.1")
