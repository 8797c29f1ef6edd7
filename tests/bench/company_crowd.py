#!/usr/bin/python3
# company_crowd: measures how many workloads fail, and how long they take, when all of them start together on slow HSMs.
"""The network is that of setup.md. The workloads are `enfilade run` with its defaults. Each has its own address and an empty state directory,
but they share one enrolled key, and have no TPM."""
import argparse
import concurrent.futures
import pathlib
import re
import sys
import time
from typing import NamedTuple
from unittest import mock

import founded
import metered_token
import pkcs11_tokens
import world

NODES = ("n1", "n2", "n3", "n4")
MEMBERS = 2  # of a stage
HOST = "web-1"
LONGEST_S = 4000


class Figures(NamedTuple):
    failures: int
    seconds: float  # until the last workload has ended
    floor_s: float  # workloads × calls of a visit × delay ÷ (members of a stage × workers)
    over_floor: float
    busy_workers: float  # of one node, on average; signatures are not counted, because the spare workers make most of them
    calls_per_visit: int  # at the stage that needs more, without signatures


def attach_meter(w: founded.Founded, node: str, workers: int) -> metered_token.Meter:
    meter, config = metered_token.Meter(w.dir / f"meter-{node}", pkcs11_tokens.SOFTHSM), w.etc(node) / "tokend.yaml"
    w.node(node, "stop")
    config.write_text(re.sub(r"(?m)^(module|workers):.*\n", "", config.read_text()) + f"module: {meter.module}\nworkers: {workers}\n")
    w.node(node, "start")
    return meter


def release_calls(meters: list[metered_token.Meter]) -> list[int]:
    return [sum(not name.startswith("Sign") for name in meter.calls()) for meter in meters]


def run_workload(w: founded.Founded, number: int, secrets: int) -> world.Result:
    config = w.etc(HOST) / f"client-{number}.yaml"
    text = re.sub(r"(?m)^state:.*\n", "", (w.etc(HOST) / "client.yaml").read_text())
    config.write_text(f'{text}spread: yes\nstate: {w.tmp}/state-{number}\nsource: "127.41.{number // 250}.{1 + number % 250}"\n')
    options = [word for index in range(secrets) for word in ("--env", f"V{index}=shop/s{index}")]
    return w.on(HOST, "run", "--config", config, *options, "--", "true", code=None, seconds=LONGEST_S)


def count_calls_of_visit(w: founded.Founded, meters: list[metered_token.Meter], secrets: int) -> int:
    before = release_calls(meters)
    done = run_workload(w, 0, secrets)
    assert done.code == 0, done.err
    return max(now - then for now, then in zip(release_calls(meters), before))


def measure(programs: pathlib.Path, workers: int, workloads: int = 200, secrets: int = 30, delay_ms: int = 35, warm_opens: int = 24) -> Figures:
    with mock.patch.object(world, "BIN", programs), mock.patch.object(founded, "BIN", programs):
        with founded.Certified("crowd", tpm=False) as w:  # every release can set this one up
            w.on(founded.OWNER, "secret", "import", "shop/", stdin="".join(f"s{index}=value\n" for index in range(secrets)).encode())
            meters = [attach_meter(w, node, workers) for node in NODES]
            calls = min(count_calls_of_visit(w, meters, secrets) for _ in range(3))  # the first ones include the workers' logins

            for meter in meters:
                meter.slow_down(metered_token.networked(delay_ms))
            for _ in range(warm_opens):
                w.on(HOST, "secret", "get", "shop/s0")

            before, began = sum(release_calls(meters)), time.monotonic()
            with concurrent.futures.ThreadPoolExecutor(workloads) as threads:
                results = list(threads.map(lambda number: run_workload(w, 1 + number, secrets), range(workloads)))
            seconds = time.monotonic() - began
            busy_s = (sum(release_calls(meters)) - before) * delay_ms / 1000

    failed = [done for done in results if done.code != 0]
    if failed:
        print(f"the first failure: {failed[0].err}", file=sys.stderr)
    floor_s = workloads * calls * delay_ms / 1000 / (MEMBERS * workers)
    return Figures(len(failed), seconds, floor_s, seconds / floor_s, busy_s / seconds / len(NODES), calls)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--programs", type=pathlib.Path, default=world.BIN)
    for option, default in (("workers", 8), ("workloads", 200), ("secrets", 30), ("delay-ms", 35), ("warm-opens", 24)):
        parser.add_argument(f"--{option}", type=int, default=default)
    print(measure(**vars(parser.parse_args())))
