# own_clocks: gives single programs of a network a clock that the test advances or stops.
import struct

import world

NEVER = 2**63 - 1


def advancing(w, name):
    """Returns an environment, and a function that lets time pass in it without changing the time of day."""
    file, passed = w.dir / f"clock-{name}", [0]
    file.touch()

    def advance(seconds):
        passed[0] += seconds
        with open(file, "r+b") as opened:  # in place, because the programs have mapped it
            opened.write(f"{-passed[0]} {passed[0]}".encode().ljust(32))
    advance(0)
    return {"LD_PRELOAD": str(world.SHIMS / "libshift.so"), "ENFILADE_SHIFT_FILE": str(file)}, advance


def stoppable(w, env):
    """Returns that environment with shims/stop_clock.c, and a function that sets the nanosecond at which its clock stops."""
    file = w.dir / "stop"
    file.touch()

    def stop_at(ns):
        with open(file, "r+b") as opened:
            opened.write(struct.pack("q", ns))
    stop_at(NEVER)
    return env | {"LD_PRELOAD": f"{world.SHIMS}/libstop_clock.so {env.get('LD_PRELOAD', '')}", "ENFILADE_STOP_CLOCK": str(file)}, stop_at
