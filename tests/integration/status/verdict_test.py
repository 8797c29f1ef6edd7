# verdict_test: injects failures alone and in pairs, and compares the verdict of `network status` with what workloads really open.
"""ENFILADE_LONG=ON runs every case, and ENFILADE_SHARD=2/3 a third of them. Otherwise ENFILADE_SEED chooses a sample. Each case prints its name,
and ENFILADE_CASE=token_lost:n1+stopped:n3 runs that one."""
import contextlib
import itertools
import os
import random
import re
import time
import unittest

from troubled import HSM, NOTICE_S, SECRETS, Troubled
import world

# A pair begins in this order and ends in the reverse one, so the documents change while all nodes work.
OF_DOCUMENTS = ("large_value_lost", "large_value_damaged", "envelope_expired", "device_ca_removed", "node_halted", "policy_halted", "network_halted",
                "workload_revoked", "issuer_keys_expired", "collateral_expired", "policy_expired", "node_revoked", "inventory_expired",
                "roster_expired", "root_expired", "status_expired")
OF_WORKLOADS = {"kernel_updated": "db/first", "certificate_expired": "db/first", "certificate_ahead": "db/first", "issuer_rotated": "db/tokens",
                "collateral_missing": "db/snp"}
TOLD = {"db/first": r"policy first|certificate of 1 workload \(web-1\)", "db/tokens": "policy tokens", "db/snp": "policy snp"}
OF_NODES = ("mirror_behind", "log_forked", "copies_damaged", "log_damaged", "store_damaged", "token_lost", "token_hung", "disk_low", "disk_full",
            "disk_failing", "disk_hung", "clock_wrong", "cut_from_peers", "cut_from_workloads", "frozen", "stopped")
KINDS = (*OF_DOCUMENTS, *OF_WORKLOADS, *OF_NODES)
SAMPLE_SIZE = 3
COSTLY = "mirror_behind"  # it is left out of the sample


def all_cases(rng):
    pairs = [*itertools.combinations(KINDS, 2), *((kind, kind) for kind in OF_NODES)]
    return [tuple(zip(kinds, rng.sample(HSM, 2))) for kinds in [*((kind,) for kind in KINDS), *pairs]]


def chosen_cases():
    if "ENFILADE_CASE" in os.environ:
        return [tuple(tuple(one.split(":")) for one in case.split("+")) for case in os.environ["ENFILADE_CASE"].split()]
    rng = random.Random(int(os.environ.get("ENFILADE_SEED", "1")))
    cases = all_cases(rng)
    if os.environ.get("ENFILADE_LONG") != "ON":
        return rng.sample([case for case in cases if COSTLY not in dict(case)], SAMPLE_SIZE)
    shard, count = map(int, os.environ.get("ENFILADE_SHARD", "1/1").split("/"))
    return cases[shard - 1::count]


def knows_every_node(report):
    return all(row["state"] != "unknown" for row in report["nodes"].values())


class Verdict(unittest.TestCase):
    def compare(self, t, unknowable, has_failure=True):
        """`unknowable` has the secrets that fail for a reason which the network cannot know. -> the secrets that open"""
        def agree():
            report, opened = t.report(), t.opened()
            self.last = f"opened: {opened}\n{t.errors}\nstatus: {report['state']}, {report['open']}\n{report['text']}"
            expired = {secret["name"] for secret in report["secrets"] if secret["expired"]}
            is_exact = report["open"] - unknowable == opened and (report["state"] == "outage") == (report["open"] | expired != set(SECRETS))
            is_told = all(re.search(TOLD[secret], report["text"]) for secret in unknowable & report["open"])
            has_finding = not set(report["text"].splitlines()) <= self.usual_findings  # without a signer, it is never `ok`
            return is_exact and is_told and (has_finding or not has_failure) and [opened]

        try:
            return world.until(agree, NOTICE_S, "the verdict agrees with the workloads")[0]
        except world.Late:
            self.fail(self.last)

    def run_case(self, t, case):
        unknowable = set()
        with contextlib.ExitStack() as failures:
            for injected_count, (kind, node) in enumerate(case):
                if kind == "stopped":
                    self.compare(t, unknowable, has_failure=injected_count > 0)
                    predicted = t.await_report(knows_every_node, "no node's state is unknown", "--without", node)["open"] - unknowable
                failures.enter_context(getattr(t, kind)(node))
                unknowable |= {OF_WORKLOADS[kind]} if kind in OF_WORKLOADS else set()
                if kind == "stopped":
                    self.assertEqual(self.compare(t, unknowable), predicted, f"--without {node}\n{self.last}")
            opened = self.compare(t, unknowable)
            if t.is_spent:
                failures.pop_all()
                return opened
        t.await_recovery()
        return opened

    def test_the_verdict_agrees_with_real_opens(self):
        cases = chosen_cases()
        while cases:  # a case that fails or cannot be repaired leaves its network broken, so the next one gets a new network
            with Troubled("verdict") as t:
                self.usual_findings, is_usable = set(t.report()["text"].splitlines()), True
                while cases and is_usable and not t.is_spent:
                    case, began, is_usable = cases.pop(0), time.monotonic(), False
                    name = "+".join(map(":".join, case))
                    with self.subTest(name):
                        opened = self.run_case(t, case)
                        is_usable = True
                    result = f"{len(opened)} of {len(SECRETS)} open" if is_usable else "FAILED"
                    print(f"{name}: {result}, {time.monotonic() - began:.0f} s", flush=True)


if __name__ == "__main__":
    unittest.main()
