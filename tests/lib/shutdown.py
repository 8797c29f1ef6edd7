# shutdown: ends the programs of a test so that tests/measure learns what happened to them.
"""Killing a program is faster, but a sanitizer finds leaks, and gcov writes its counters, only when the program ends by itself."""
import contextlib
import os
import pathlib
import re
import select
import signal

import wording

IS_ORDERLY = "ENFILADE_SANITIZE" in os.environ or "ENFILADE_COVERAGE" in os.environ
LIMIT_S = 120
CRASH_SIGNALS = ("SIGABRT", "SIGBUS", "SIGFPE", "SIGILL", "SIGSEGV", "SIGSYS", "SIGTRAP")
has_damaged_store = False  # A test sets this when it overwrites a store on purpose.
expects_disagreements = False  # A test sets this when it makes tokend's TPM check refuse a request or the node's documents.
REFUSED_DOCUMENTS = "tokend does not accept the documents"
DISAGREEMENT = f"tokend disagrees with the node.*|{REFUSED_DOCUMENTS}"


def end(process):
    """Ends a subprocess.Popen."""
    if IS_ORDERLY and process.poll() is None:
        stop([process.pid])
    process.kill()
    process.wait()


def thaw(pid):
    """Only a process that the test has frozen gets SIGCONT. In a leak check, that signal would cancel the SIGSTOP for which the check waits."""
    with contextlib.suppress(OSError):
        if pathlib.Path(f"/proc/{pid}/stat").read_text(errors="replace").rpartition(") ")[2].startswith("T"):
            os.kill(pid, signal.SIGCONT)


def stop(pids):
    """Sends SIGTERM, and waits until all have ended."""
    with contextlib.ExitStack() as stack:
        handles = {}
        for pid in pids:
            with contextlib.suppress(ProcessLookupError):
                handle = os.pidfd_open(pid)
                stack.callback(os.close, handle)
                thaw(pid)
                signal.pidfd_send_signal(handle, signal.SIGTERM)
                handles[pid] = handle

        for pid, handle in handles.items():
            if not select.select([handle], [], [], LIMIT_S)[0]:
                signal.pidfd_send_signal(handle, signal.SIGKILL)
                raise AssertionError(f"process {pid} did not stop within {LIMIT_S} s of SIGTERM")


def sees_same_directory(process, directory):
    """Several tests unpack an archive at the same path, each in its own mount namespace."""
    try:
        return os.path.samefile(f"{process}/root{directory}", directory)
    except PermissionError:  # Only root has such namespaces.
        return True


def our_programs(directory):
    """Returns {pid: (name, parent)} for those whose command line names the directory."""
    found = {}
    for process in pathlib.Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            name, parent = re.match(r"\d+ \((.*)\) \S (\d+)", (process / "stat").read_text(errors="replace"), re.S).groups()
            names_it = name.startswith("enfilade") and os.fsencode(directory) in (process / "cmdline").read_bytes()
            if names_it and sees_same_directory(process, directory):
                found[int(process.name)] = name, int(parent)
    return found


def stop_daemons(directory):
    """In a sanitized build, stops the programs that use this directory of the test. tokend stops last, because its node still needs it."""
    if not IS_ORDERLY:
        return
    programs = our_programs(directory)
    parents = {pid: name for pid, (name, parent) in programs.items() if parent not in programs}
    for worker in programs.keys() - parents.keys():
        thaw(worker)

    stop([pid for pid, name in parents.items() if name != "enfilade-tokend"])
    stop([pid for pid, name in parents.items() if name == "enfilade-tokend"])


def report_logged_crashes(directory):
    """Passes on the crashes that tests/measure may not see. It sees a worker's only with the kernel's process events, and a node turns
    a crash inside LMDB into an exit code. A disagreement of the TPM check counts as a crash, because the network works in spite of it too."""
    expected = os.environ.get("ENFILADE_EXPECTED_CRASH", "").split(",")
    numbers = "|".join(str(int(signal.Signals[name])) for name in CRASH_SIGNALS if name not in expected)
    logs = [pathlib.Path(parent, name) for parent, _, names in os.walk(directory) for name in names if name.endswith(("tokend.log", "node.log"))]
    crash = rf"worker \d+ died \(signal (?:{numbers})\)" + ("" if has_damaged_store else f"|{wording.STORE_CRASHED}")
    crash += "" if expects_disagreements else f"|{DISAGREEMENT}"
    lines = [line for log in logs for line in re.findall(crash, log.read_text(errors="replace"))]
    if REFUSED_DOCUMENTS in lines:  # The node also says that if a test has killed its tokend, which then gives no reason.
        causes = {line for log in logs for line in re.findall("the list was not replaced.*", log.read_text(errors="replace"))}
        lines = [line for line in lines if line != REFUSED_DOCUMENTS] + sorted(causes)
    if lines and "ENFILADE_REPORTS" in os.environ:
        pathlib.Path(os.environ["ENFILADE_REPORTS"], f"logged.{os.urandom(4).hex()}").write_text("\n".join(lines))
    else:
        assert not any(line.startswith("tokend disagrees") for line in lines), lines
