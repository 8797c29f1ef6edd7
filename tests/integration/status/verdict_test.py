# verdict_test: injects failures alone and in pairs, and compares the verdict of `network status` with what workloads really open.
"""ENFILADE_LONG=ON runs every case, and ENFILADE_SHARD=2/3 a third of them. Otherwise ENFILADE_SEED chooses a sample. Each case prints its name,
and ENFILADE_CASE=token_lost:n1+stopped:n3 runs that one.

The class Backups breaks the configuration server and the signer of setup.md's network. Wherever the status and `node backup --check` then call
the backups good, it loses all hosts and restores them. ENFILADE_PAIRS=30 runs each of its failures alone, and so many pairs."""
import contextlib
import itertools
import os
import random
import re
import time
import unittest

from troubled import HSM, NOTICE_S, SECRETS, Troubled
from troubled_hosts import TroubledHosts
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
OF_SERVER = ("store_damaged", "disk_full", "disk_failing", "disk_hung", "clock_wrong", "cut_from_workloads", "frozen", "stopped")
# The class Backups injects these, in this order. n2 is the second host with a backup.
OF_HOSTS = ("page_damaged", "disk_full", "disk_failing", "disk_hung", "cut_from_peers", "cut_from_workloads", "store_damaged", "frozen", "stopped")
OF_SIGNER = ("signer_stopped", "signer_frozen")
SAMPLE_SIZE = 3
COSTLY = "mirror_behind"  # it is left out of the sample


def all_cases(rng):
    pairs = [*itertools.combinations(KINDS, 2), *((kind, kind) for kind in OF_NODES)]
    cases = [tuple(zip(kinds, rng.sample(HSM, 2))) for kinds in [*((kind,) for kind in KINDS), *pairs]]
    cases += [((kind, "c1"),) for kind in OF_SERVER]
    return cases + [((first, rng.choice(HSM)), (kind, "c1")) for first in KINDS for kind in OF_SERVER]


def all_host_cases():
    """-> the single failures, and the pairs"""
    ours = [(kind, "c1") for kind in (*OF_HOSTS, *OF_SIGNER)]
    pairs = [*itertools.combinations(ours, 2), *itertools.product(ours, itertools.product(OF_HOSTS, ("n1", "n2")))]
    pairs = [(a, b) for a, b in pairs if a[1] != b[1] or a[0][:4] != b[0][:4]]  # a second fault of one disk or link replaces the first
    order = (*OF_HOSTS, *OF_SIGNER)
    return [(one,) for one in ours], [tuple(sorted(pair, key=lambda one: order.index(one[0]))) for pair in pairs]


def chosen_cases(of_hosts=False):
    if "ENFILADE_CASE" in os.environ:
        return [tuple(tuple(one.split(":")) for one in case.split("+")) for case in os.environ["ENFILADE_CASE"].split()]
    rng = random.Random(int(os.environ.get("ENFILADE_SEED", "1")))
    singles, pairs = all_host_cases()
    if of_hosts and "ENFILADE_PAIRS" in os.environ:
        return singles + rng.sample(pairs, int(os.environ["ENFILADE_PAIRS"]))
    if of_hosts and os.environ.get("ENFILADE_LONG") != "ON":
        return [rng.choice(singles), rng.choice(pairs)]
    cases = singles + pairs if of_hosts else all_cases(rng)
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


class Backups(unittest.TestCase):
    def run_case(self, t, case):
        """-> whether the backups were called good. If so, the network has been restored from them."""
        for kind, node in case:
            getattr(t, kind)(node)
        t.change_secrets()
        has_saved = [t.save(node).code == 0 for node in ("c1", "n2")[:len(case)]]  # with a single failure, no second backup hides it

        def is_told(report):
            return all(re.search(r"signer" if kind in OF_SIGNER else rf"\b{node}\b", report["text"]) for kind, node in case
                       if (kind, node) != ("page_damaged", "n1"))  # nothing reads that page
        t.await_report(is_told, "the status names each failure")
        report = t.await_report(lambda report: (report["state"] == "outage") == bool(t.wrong_secrets()), "the verdict agrees with the workload")

        is_good = t.check().code == 0 and (any(has_saved) or not re.search("backup|backed up", report["text"]))
        self.assertTrue(is_good or not any(has_saved), "a run succeeded, but the check does not")
        if is_good:
            t.restore()
            self.assertEqual(t.wrong_secrets(), set())
            t.begin_round()
        return is_good

    def test_good_backups_restore_the_current_values(self):
        cases = chosen_cases(of_hosts=True)
        while cases:
            with TroubledHosts("verdict") as t:
                is_restored = True
                while cases and is_restored:
                    case, began, is_restored, result = cases.pop(0), time.monotonic(), False, "FAILED"
                    name = "+".join(map(":".join, case))
                    with self.subTest(name):
                        is_restored = self.run_case(t, case)
                        result = "restored" if is_restored else "the backups are called bad"
                    print(f"{name}: {result}, {time.monotonic() - began:.0f} s", flush=True)


if __name__ == "__main__":
    unittest.main()
