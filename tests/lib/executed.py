# executed: shows which of some functions a running program executes, with breakpoints of gdb.
"""    with Watcher(pid, ["links_check", "roster_schema"], directory) as watcher:
        assert watcher.during(lambda: line.ask("Begin", begin)) == {"links_check"}

A name is that of an external function, of a document's schema, or of an evidence format's verifier. It needs root."""
import os
import signal
import subprocess

import world

FUNCTION_IN = {"_schema": 1, "_verifier": 0}  # the place of `read` in struct schema, and of `verify` in struct evidence_verifier
READY = "watching"


def symbols(program):
    """Returns the external names that the program defines or imports."""
    lines = subprocess.check_output(["nm", "--extern-only", program], text=True).splitlines()
    return {line.split()[-1].partition("@")[0] for line in lines}


def location(name):
    place = next((place for suffix, place in FUNCTION_IN.items() if name.endswith(suffix)), None)
    return f"*{name}" if place is None else f"*((void **)&{name})[{place}]"


class Watcher:
    def __init__(self, pid, names, directory):
        self.pid, self.log = pid, directory / f"gdb-{pid}.log"
        script = directory / f"gdb-{pid}.script"
        points = [f'dprintf {location(name)},"executed {name}\\n"' for name in sorted(names)]
        settings = ["set print thread-events off", "handle SIGPIPE SIGHUP nostop noprint pass", "handle SIGURG stop print nopass"]
        script.write_text("\n".join([*settings, f"attach {pid}", *points, f"echo {READY}\\n", "continue", "delete", "detach", ""]))

        with open(self.log, "wb") as log:
            self.gdb = subprocess.Popen(["gdb", "-batch", "-nx", "-readnever", "-iex", "set debuginfod enabled off", "-x", script],
                                        stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        world.until(lambda: READY in self.log.read_text() or self.gdb.poll() is not None, 120, "gdb has set its breakpoints")
        assert self.gdb.poll() is None, self.log.read_text()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        os.kill(self.pid, signal.SIGURG)  # ends `continue`; a signal to gdb itself can leave the program stopped
        assert self.gdb.wait(60) == 0, self.log.read_text()[-2000:]

    def during(self, action):
        """The program is stopped while gdb writes a line, so all lines are there when the action has got its answer."""
        start = self.log.stat().st_size
        action()
        assert self.gdb.poll() is None, self.log.read_text()
        return {line.split()[1] for line in self.log.read_bytes()[start:].decode().splitlines() if line.startswith("executed ")}
