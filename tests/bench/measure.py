# measure: runs the subjects one after the other, and stores the output of each as RESULTS/SUBJECT.json.
"""measure.py BIN RESULTS FORM ROUNDS SUBJECT…   tests/bench/run calls it after checking the arguments."""
import json
import os
import pathlib
import signal
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Iterable
from typing import Any

import figures
import machine

ROUND_S = {"small": 120, "normal": 240, "long": 720}  # a subject that needs longer for each round hangs
CLEAN_UP_S = 30
BEGAN = time.monotonic()


def reap_until(pid: int, seconds: float) -> int | None:
    """-> its exit code; None when it still runs"""
    end = time.monotonic() + seconds
    while (left := end - time.monotonic()) > 0:
        ended, status = os.waitpid(-1, os.WNOHANG)
        if ended == pid:
            return os.waitstatus_to_exitcode(status)
        if ended == 0:
            signal.sigtimedwait([signal.SIGCHLD], min(left, 0.25))  # or the pause, if the signal came before
    return None


def relay(subject: str, lines: Iterable[str], said: list[str]) -> None:
    for line in filter(None, map(str.rstrip, lines)):
        said[:] = [line]
        figures.progress(f"[{time.monotonic() - BEGAN:.0f} s] {subject}: {line}")


def attend(subject: str, command: list[str], env: dict[str, str], seconds: float) -> tuple[list[str], str | None]:
    """-> the lines that it printed, and why it failed"""
    said: list[str] = []
    with tempfile.TemporaryFile("w+", errors="replace") as out:
        try:
            child = subprocess.Popen(command, env=env, stdin=subprocess.DEVNULL, stdout=out, stderr=subprocess.PIPE, errors="replace",
                                     start_new_session=True)  # so that it hears of an interrupt once, from us
        except OSError as error:
            return [], f"{command[0]}: {error.strerror}"
        reader = threading.Thread(target=relay, args=(subject, child.stderr, said))
        reader.start()
        code = None
        try:
            code = reap_until(child.pid, seconds)
        finally:
            if code is None:
                os.kill(child.pid, signal.SIGTERM)
                reap_until(child.pid, CLEAN_UP_S)
            machine.end_descendants()
            reader.join()
        out.seek(0)
        how = f"not done after {seconds:.0f} s" if code is None else f"exit code {code}" if code > 0 else f"signal {-code}"
        return out.read().splitlines(), None if code == 0 else ": ".join([how, *said])


def measure(program: pathlib.Path, programs: pathlib.Path, form: str, rounds: int) -> dict[str, Any]:
    subject, began, before = program.name, time.monotonic(), machine.reading()
    with tempfile.TemporaryDirectory(prefix="enf-") as scratch:
        os.chmod(scratch, 0o1777)  # some servers drop root
        env = {"ENFILADE_SHIFT": str(programs.parent / "tests/lib/shims/libshift.so"), **os.environ, "ENFILADE_BIN": str(programs),
               "TMPDIR": scratch, "PYTHONDONTWRITEBYTECODE": "1"}
        lines, failure = attend(subject, [str(program), "--form", form, "--rounds", str(rounds)], env, ROUND_S[form] * max(rounds, 5))
    return {"subject": subject, "form": form, "rounds": rounds, "lines": lines, "failure": failure,
            "seconds": round(time.monotonic() - began), **machine.disturbance(before, machine.reading()), "machine": machine.described()}


def main(programs: str, results: str, form: str, rounds: str, *subjects: str) -> None:
    machine.adopt_orphans()
    machine.exit_when_asked()
    machine.prctl(machine.PR_SET_PDEATHSIG, signal.SIGTERM)  # run was ended
    for place, subject in enumerate(subjects, 1):
        figures.progress(f"[{time.monotonic() - BEGAN:.0f} s] {subject}: subject {place} of {len(subjects)}")
        draft = pathlib.Path(results, f"{subject}.draft")
        draft.write_text(json.dumps(measure(machine.TOP / "tests/bench/subjects" / subject, pathlib.Path(programs), form, int(rounds)), indent=1))
        draft.rename(draft.with_suffix(".json"))


if __name__ == "__main__":
    main(*sys.argv[1:])
