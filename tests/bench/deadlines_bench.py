#!/usr/bin/python3
# deadlines_bench: measures how soon calls and commands end while something hangs, and how soon changes take effect.
"""The integration tests check only that these things happen, and in which order. Each line has the longest of the rounds, and the most that
is expected on an idle machine. ENFILADE_LIBRARY names libenfilade.so."""
import argparse
import contextlib
import subprocess
import time

import bridges
import connected
import libenfilade
import world

DEADLINE_S = 1
parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("--rounds", type=int, default=5)
ROUNDS = parser.parse_args().rounds


def seconds_of(call):
    began = time.monotonic()
    call()
    return time.monotonic() - began


def report(what, most_s, measure):
    print(f"{what:64} {max(measure() for _ in range(ROUNDS)):6.2f} s; expected at most {most_s} s", flush=True)


@contextlib.contextmanager
def hanging(w, pids):
    w.freeze(pids)
    try:
        yield
    finally:
        w.thaw(pids)


def measure_library(w, what, pids):
    def end_request(end, expected):
        """Returns the time that end(handle, request) takes."""
        handle = libenfilade.Handle(w.config())
        request = libenfilade.Request(handle, "unlock-db", "unseal")
        request.set("deadline", 1000 * DEADLINE_S)
        with hanging(w, pids):
            seconds = seconds_of(lambda: end(handle, request))
        assert libenfilade.named(request.result.code) == expected, request.result.text
        request.free()
        handle.close()
        return seconds

    def close(handle, request):
        request.start()
        assert request.finish(DEADLINE_S / 2) == "silent"
        handle.close()
        request.finish()

    report(f"a call returns after its deadline while {what}", 0.5, lambda: end_request(lambda _, request: request.perform(), "deadline") - DEADLINE_S)
    report(f"enf_close while {what}", 0.5, lambda: end_request(close, "cancelled") - DEADLINE_S / 2)


def measure_walks(w):
    measure_library(w, "all nodes hang", [w.pid(node) for node in world.HSM])
    measure_library(w, "the TPM hangs", [int((w.dir / "tpm/tpm.pid").read_text())])
    with hanging(w, [w.pid("n3"), w.pid("n4")]):
        report("a walk gives up a stage whose members hang", 5, lambda: w.run("open", "unlock-db", code=4, config="client").seconds)


def measure_commands(net):
    w, signer, owner = net.w, net.person("status"), net.person("owner-dba")
    with hanging(w, [w.pid("n3")]):
        report("a status is signed while a node hangs", 2, lambda: signer.run("document", "status").seconds)
        report("`network status` while a node hangs", connected.ANSWER_S, lambda: signer.run("network", "status", code=None).seconds)

    def withdraw(name):
        with subprocess.Popen([world.BIN / "enfilade", "signer"], env=signer.env, stderr=subprocess.PIPE) as service:
            try:
                world.until(lambda: "active as" in world.read_line(service, errors=True), 15, "the signer is active")
                for value in (b"old", b"new"):
                    owner.run("secret", "put", name, stdin=value)
                return owner.run("secret", "withdraw", name, "--before", "2").seconds
            finally:
                service.terminate()
    names = (f"shop/{number}" for number in range(ROUNDS))
    report("the signer service enters a withdrawal", 2, lambda: withdraw(next(names)))


def measure_bridge(site):
    name = "shop/key"
    site.new_key(name)
    bridge = site.start("vault", "--socket", "vault", "--key", name)

    def rotate():
        bridge.encrypt(name, b"text")
        with bridge.noticing(name):
            site.new_key(name)
    report("a bridge notices a new key", bridges.NOTICE_S, lambda: seconds_of(rotate))


if __name__ == "__main__":
    with contextlib.closing(world.World("deadlines", mirrors=False)) as example:
        measure_walks(example)
    with connected.Connected("deadlines") as network:
        measure_commands(network)
    if (world.BIN / bridges.PROGRAM.name).exists():
        with contextlib.closing(bridges.Site("deadlines")) as bridged:
            measure_bridge(bridged)
