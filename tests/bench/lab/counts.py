# counts: measures the figures that do not depend on the machine: round trips, quotes and PKCS#11 calls.
import collections
import contextlib
import itertools
import math

import lab as labs
import lockstep
import walks

PROFILE = 2


def describe_packets(packets):
    sent = collections.defaultdict(int)
    for packet in packets:
        size = packet.summary()
        if size:
            sent[f"{packet.source}>{packet.target}" + " SYN" * (size == "SYN")] += 0 if size == "SYN" else size
    return ", ".join(f"{route} {size}" if size else route for route, size in sorted(sent.items()))


def describe_calls(calls):
    by_name = itertools.groupby(sorted(calls, key=lambda call: call[::-1]), lambda call: call[1])
    return "; ".join(f"{name} at {' '.join(node for node, _ in each)}" for name, each in by_name)


def round_trips(steps, walk, out, name):
    packets = steps.one_way_trips(walk)
    out.trace(name, map(describe_packets, packets))
    out.figure(name, math.ceil(len(packets) / 2))
    return out.figures[name]


def of_running_program(lab, steps, out):
    with contextlib.closing(walks.RunningProgram(lab.workload("running"))) as program:
        steps.one_way_trips(program)
        round_trips(steps, program, out, "trips.running")


def with_default_policy(out, options):
    with labs.Lab(options.profile or PROFILE, tpm=True) as lab:
        lab.start()
        stored = walks.NewProcess(lab.workload("stored"))
        with lockstep.Lockstep(lab) as steps:
            steps.one_way_trips(stored)  # the members get the envelope, and the workload stores its documents
            quotes = lab.tpm.quotes()
            round_trips(steps, stored, out, "trips.stored")
            out.figure("quotes.stage", lab.tpm.quotes() - quotes)
            round_trips(steps, walks.NewProcess(lab.workload("empty")), out, "trips.empty")
            if walks.library():
                of_running_program(lab, steps, out)
            calls = steps.calls(stored)
            out.trace("calls", map(describe_calls, calls))
            out.figure("calls", len(calls))


def quotes_with_one_allowed(options):
    with labs.Lab(options.profile or PROFILE, tpm=True, policy=labs.ONE_QUOTE) as lab:
        lab.start()
        stored = walks.NewProcess(lab.workload("stored"))
        with lockstep.Lockstep(lab) as steps:
            steps.one_way_trips(stored)
            quotes = lab.tpm.quotes()
            steps.one_way_trips(stored)
            return lab.tpm.quotes() - quotes


def measure(out, options):
    with_default_policy(out, options)
    out.attempt("quotes.walk", lambda: quotes_with_one_allowed(options))
