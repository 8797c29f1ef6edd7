#!/usr/bin/python3
# commands_test: tests what signing refuses, and the output of `policy lint`, `test`, `diff` and `new`. No node runs.
import datetime
import itertools
import json
import os
import pty
import random
import re
import subprocess
import unittest
import zoneinfo

import drafts
import wording
from drafts import A, B, BIN, HEAD, Commands, policy, tpm, vkey, warnings
from world import LONG_S, TOP

ENROLLED = "{device: enrolled}"
NET = '{network: {cidrs: ["%s"]}}'
HOURS = '{time: {from: "%s", to: "%s"%s}}'
BERLIN = HOURS % ("08:00", "18:00", ", zone: Europe/Berlin")
NAMES = "{device_name: {patterns: [%s]}}"
CA = "{device_ca: {sha256: [%s]}}"
ASK = "{approvals: {count: %d, of: people, text: t, within_s: 60}}"


def vouched(count, *names):
    return f"{{vouched: {{count: {count}, by: [{', '.join(map(vkey, names))}]}}}}"


def both(*factors, word="all"):
    return f"{{{word}: [{', '.join(factors)}]}}"


def people(*names):
    return "approvers:\n  - name: people\n    people:\n" + "".join(f"      - {{key: {vkey(name)}}}\n" for name in names)


class Signing(Commands):
    def sign(self, path, code=0, env=None):
        if not (self.dir / "key").exists():
            self.call("document", "key", "--name", "k", self.dir / "key")
        return self.call("document", "sign", "--key", self.dir / "key", "--name", "k", path, path, code=code, env=env)

    def test_refusals_point_at_the_mistake(self):
        for text, at, words in (
                (policy("{device: enrolled, colour: red}"), "colour", "unknown key"),
                (policy("{device: enrolled} x"), "x\n", "not YAML"),
                (policy(both(NET % "10.0.0.0/8", ENROLLED, NET % "11.0.0.0/8")), NET % "11.0.0.0/8", r"together with all\[0\]"),
                (policy(both(NET % "10.0.0.0/8", NET % "fd00::/8")), NET % "fd00::/8", "no workload can meet"),
                (policy(both(BERLIN, HOURS % ("17:00", "06:00", ""))), '{time: {from: "17', "no workload can meet"),
                (policy(both(NAMES % '"web-*"', NAMES % '"db-*"')), NAMES % '"db-*"', "no workload can meet"),
                (policy(both(CA % A, CA % B)), CA % B, "no workload can meet"),
                (policy(both(tpm(A), tpm(B))), tpm(B), "no workload can meet"),
                (policy(f"{{at_least: {{count: 2, of: [{CA % A}, {CA % B}]}}}}"), "factors:", "no workload can meet 2 of these"),
                (policy(BERLIN.replace("Berlin", "Bonn")), "zone:", f"{wording.NO_TIME_ZONE} Europe/Bonn"),
                (policy(BERLIN.replace("Europe", "X/../Europe")), "zone:", "must be a time zone's name"),
                (policy(NAMES % '"a*b*"'), '"a*b*"', r"at most one \*"),
                (policy(NET % "::ffff:10.0.0.0/104"), '"::ffff', "write it as IPv4"),
                (policy(ASK % 1), "of:", "people"),
                (policy(ENROLLED, "    min_regions: 2\n    regions: [west]\n"), "regions: [", "2 different regions, but it allows only 1"),
                (policy(ENROLLED, f"    vendors: [v]\n  - {{name: b, need: 1, audit: local, factors: {ENROLLED}, vendors: [\"v\"]}}\n"
                        "apart: [{stages: [gate, b], by: vendor}]\n"), 'vendors: ["', "2 different vendors"),
                (HEAD + f"templates:\n  - {{name: t, stages: [{{name: s, need: 1, audit: local, factors: {both(CA % A, CA % B)}}}]}}\n",
                 CA % B, r"templates\[0\].stages\[0\].factors.all\[1\]")):
            with self.subTest(words):
                before = text[:text.rindex(at)].split("\n")
                path = self.file(text)
                self.assertRegex(self.sign(path, code=2).err, rf"line {len(before)}, column {len(before[-1]) + 1}: .*{words}")
                self.assertEqual(path.read_text(), text)

    def test_near_misses_are_signed(self):
        for factors in (both(NET % "10.0.0.0/8", NET % "10.255.255.255/32"), both(BERLIN, HOURS % ("16:59", "06:00", "")),
                        both(NAMES % '"web-*"', NAMES % '"*-eu"'), both(tpm(A, B), tpm(B)), both(tpm(A), tpm(B, index=8))):
            with self.subTest(factors):
                self.sign(self.file(policy(factors)))

    def test_zones_are_signed_and_checked_by_each_signer(self):
        path = self.file(policy(BERLIN))
        self.assertIn("install tzdata", self.sign(path, code=2, env={"TZDIR": str(self.dir)}).err)
        self.sign(path)
        self.assertIn('{since: 2027-03-28T01:00:00Z, utc: "+02:00"}', path.read_text())
        self.call("document", "show", path, env={"TZDIR": str(self.dir)})
        forged = self.file(path.read_text().replace('"+02:00"', '"+09:00"'))
        self.assertIn("at 2027-03-28T01:00:00Z, `zones` and this host's tzdata disagree", self.sign(forged, code=2).err)
        self.assertEqual(self.said("policy", "diff", path, forged, code=3)["verdict"], "weaker")
        self.assertIn(("unknown", "zones", ""), warnings(self.said("policy", "diff", forged, path, code=3)))
        bare = self.file(forged.read_text().partition("\n\n")[0] + "\n# the end\n")
        self.sign(bare)
        self.assertEqual(bare.read_text().partition("# the end")[0], path.read_text().partition("\n\n")[0] + "\n")


class Cases(Commands):
    def cases(self, *rows, usual=""):
        return self.file(f"enfilade: cases/v1\n{usual}cases:\n" + "".join(f"  - {{name: c, {row}}}\n" for row in rows))

    def test_windows_follow_the_wall_clock_as_zoneinfo_has_it(self):
        begin = datetime.datetime(2027, 1, 4, tzinfo=datetime.timezone.utc)
        days = [begin + datetime.timedelta(days=n) for n in range(364)]
        for name in ("Europe/Berlin", "America/St_Johns", "Australia/Lord_Howe", "Asia/Kathmandu", "Pacific/Kiritimati", "Africa/Casablanca"):
            zone = zoneinfo.ZoneInfo(name)
            eves = [a for a, b in zip(days, days[1:]) if a.astimezone(zone).utcoffset() != b.astimezone(zone).utcoffset()] or days[5:6]
            times = [eve + datetime.timedelta(minutes=15 * n, seconds=-early) for eve in eves[:2] for n in range(120) for early in (0, 1)]
            walls = [time.astimezone(zone) for time in times]
            inside = [(w.weekday() == 5 and w.hour == 23) or (w.weekday() == 6 and (w.hour, w.minute) < (2, 30)) for w in walls]
            self.assertEqual(set(inside), {True, False})
            rows = [f"time: {t:%Y-%m-%dT%H:%M:%SZ}, expect: {'released' if i else 'refused'}" for t, i in zip(times, inside)]
            with self.subTest(name):
                self.call("policy", "test", self.file(policy(HOURS % ("23:00", "02:30", f", days: [sat], zone: {name}"))), self.cases(*rows))

    def test_a_wrong_expectation_fails_with_the_judges_words(self):
        rules = self.file(policy(both(NET % "10.0.0.0/8", CA % A)))
        usual = f"usual: {{address: 11.0.0.1, ca: {A}}}\n"
        done = self.call("policy", "test", rules, self.cases("expect: released", usual=usual), code=3)
        self.assertIn("network: wanted 10.0.0.0/8, got 11.0.0.1", done.out)
        self.assertRegex(done.out, "No case fails these factors\n.*a certificate from the CA aaaa")
        rows = ("expect: refused, reason: network", "expect: refused, reason: time", "address: 10.0.0.1, expect: refused",
                "address: 10.0.0.1, expect: released", f"address: 10.0.0.1, ca: {B}, expect: refused", 'address: 10.0.0.1, ca: "", expect: refused')
        report = self.said("policy", "test", rules, self.cases(*rows, usual=usual), code=3)
        self.assertEqual([case["passed"] for case in report["cases"]], [True, False, False, True, True, True])

    def test_mistakes_in_cases_are_no_verdicts(self):
        rules = self.file(policy(both(BERLIN, ASK % 1)) + people("alice"))
        for row, words in (("", "time: missing"), ("time: 2020-01-01T00:00:00Z, ", "not valid then"), ("time: tue 24:00, ", "must be like"),
                           ("time: tue 10:00 Mars/Base, ", wording.NO_TIME_ZONE), ("time: tue 10:00, approvers: [alica], ", "no approver 'alica'"),
                           ("stage: vault, ", "stage: the policy does not define"), ("adress: 10.0.0.1, ", "unknown key"),
                           (f"time: tue 10:00, shows: [{tpm(A).replace('tpm2', 'tmp2')}], ", "no format tmp2")):
            with self.subTest(words):
                self.assertRegex(self.call("policy", "test", rules, self.cases(row + "expect: refused"), code=2).err, f"line 3: .*{words}")


M = "cc" * 48
FULL = HEAD + f"""shares: in_token
quotes: per_stage
repair: allowed
repair_operators: [one]
repair_wait_s: 600
recovery_window_s: 7000
hsm_keys: attested
hsm_roots: [{B}]
approvers:
  - name: people
    people: [{{key: {vkey("alice")}, devices: [laptop]}}, {{key: {vkey("bob")}}}]
classes: [{{name: high, templates: [strong]}}]
templates:
  - name: weak
    distinct: [region]
    apart: [{{stages: [gate, vault], by: operator}}]
    stages:
      - name: gate
        need: 2
        regions: [west, east]
        operators: [one, two]
        vendors: [v, w]
        min_regions: 2
        min_operators: 2
        min_vendors: 2
        order: in_turn
        audit: confirmed
        factors:
          all:
            - device_name: {{patterns: ["web-*"]}}
            - device_ca: {{sha256: [{A}]}}
            - vouched: {{count: 2, by: [{vkey("vera")}, {vkey("walt")}]}}
            - network: {{cidrs: ["10.0.0.0/16"]}}
            - time: {{days: [mon], from: "08:00", to: "18:00", zone: Europe/Berlin}}
            - quota: {{count: 5, window_s: 3600, per: device}}
            - evidence: {{format: tpm2, max_boot_age_s: 60, pcrs: [{{index: 7, values: [{A}]}}, {{index: 8, values: [{B}]}}]}}
            - evidence: {{format: snp, measurement: [{M}], min_ucode: 84, mitigations: 3}}
            - evidence: {{format: tdx, mrtd: [{M}], checks: [current-tcb]}}
      - name: vault
        need: 1
        audit: local
        factors: {{approvals: {{count: 1, of: people, text: Opens, within_s: 60, standing: {{uses: 5, lifetime_s: 600}}}}}}
      - {{name: last, need: 1, audit: local, factors: {{device: enrolled}}}}
  - {{name: strong, stages: [{{name: only, need: 9, audit: local, factors: {{device: enrolled}}}}]}}
"""
WEAKER = (  # what stands there, what takes its place, the remark's code
    ("[unlock]", "[unlock, more]", "operation"), (vkey("dba"), f"{vkey('dba')}, {vkey('dba', 1)}", "owner"),
    ("chain_lifetime_s: 3600", "chain_lifetime_s: 3601", "chain_lifetime_s"), ("2028-01-04", "2028-01-05", "days-valid"),
    ("shares: in_token\n", "", "shares"), ("[strong]", "[weak, strong]", "class"), ("    distinct: [region]\n", "", "distinct"),
    ("    apart: [{stages: [gate, vault], by: operator}]\n", "", "apart"), ("need: 9", "need: 8", "need"),
    ("[west, east]", "[west, east, north]", "region"), ("        operators: [one, two]\n", "", "operator"), ("[v, w]", "[x, v, w]", "vendor"),
    *((f"min_{trait}: 2", f"min_{trait}: 1", f"min_{trait}") for trait in ("regions", "operators", "vendors")),
    ("[one]", "[one, two]", "repair_operators"), ("repair_operators: [one]\n", "", "repair_operators"),
    ("repair_wait_s: 600", "repair_wait_s: 599", "repair_wait_s"), ("recovery_window_s: 7000", "recovery_window_s: 6999", "recovery_window_s"),
    ("per_stage", "per_walk", "quotes"), ("hsm_keys: attested\n", "", "hsm_keys"), ("hsm_roots: [", f"hsm_roots: [{A}, ", "hsm_roots"),
    ("confirmed", "majority", "audit"), ("in_turn", "at_once", "order"), ("confirmed", "local", "audit"), ("count: 5", "count: 6", "quota"),
    ("            - quota: {count: 5, window_s: 3600, per: device}\n", "", "quota"), ("within_s: 60", "within_s: 61", "within_s"),
    ("uses: 5", "uses: 6", "standing.uses"), ("lifetime_s: 600", "lifetime_s: 601", "standing.lifetime_s"),
    ("      - {name: last, need: 1, audit: local, factors: {device: enrolled}}\n", "", "stage"),
    *((old, new, "factors") for old, new in (
        ("web-*", "web*"), (f"sha256: [{A}", f"sha256: [{B}, {A}"), ("0/16", "0/15"), ("[mon]", "[mon, sun]"), ('"18:00"', '"18:01"'),
        ("max_boot_age_s: 60", "max_boot_age_s: 61"), ("max_boot_age_s: 60, ", ""), (f"values: [{A}", f"values: [{A}, {B}"),
        (f", {{index: 8, values: [{B}]}}", ""), ("min_ucode: 84", "min_ucode: 83"), ("mitigations: 3", "mitigations: 1"),
        ("format: snp,", "format: snp, allow: [debug],"), ("format: snp,", "format: snp, max_vmpl: 1,"),
        ("format: tdx,", "format: tdx, tcb_status: [OutOfDate],"), ("format: tdx,", "format: tdx, advisories: [INTEL-SA-00615],"),
        ("format: tdx,", "format: tdx, tcb_grace_days: 730,"), (", checks: [current-tcb]", ""),
        ("count: 2, by", "count: 1, by"), (vkey("vera"), f"{vkey('vera')}, {vkey('eve')}"), (re.search(r" *- vouched.*\n", FULL)[0], ""),
        (", devices: [laptop]", ""), ("people: [", f"people: [{{key: {vkey('eve')}}}, "))))
NOT_HARMLESS = (  # in either direction
    ("Europe/Berlin", "Europe/London"), (vkey("vera"), vkey("vera", 1)),
    (vkey("bob"), vkey("bob", 1)), ("text: Opens", "text: Closes"), ("window_s: 3600", "window_s: 7200"),
    ("per: device", "per: policy"), ("name: weak", "name: other"), ("name: p\n", "name: q\n"), ("name: last", "name: end"),
    (f"mrtd: [{M}", "mrtd: [" + "dd" * 48), ("format: tpm2,", f"format: tpm2, ak_roots: [{A}],"))


class Diff(Commands):
    def diff(self, old, new):
        self.assertNotEqual(old, new)
        done = self.call("policy", "diff", self.file(old), self.file(new), "--json", code=None)
        report = json.loads(done.out or done.err)
        self.assertEqual(done.code, 0 if report.get("verdict") == "not weaker" else 3, report)
        return report

    def test_each_key_weakens_one_way_only(self):
        for old, new, code in WEAKER:
            with self.subTest(f"{old} -> {new}"):
                report = self.diff(FULL, FULL.replace(old, new))
                self.assertEqual({(topic, found) for topic, found, _ in warnings(report)}, {("weaker", code)})
                report = self.diff(FULL.replace(old, new), FULL)
                self.assertEqual((report["verdict"], {r["code"] for r in report["remarks"] if r["topic"] == "stricter"}), ("not weaker", {code}))

    def test_allowing_repair_is_weaker_and_needs_upgraded_workloads(self):
        old = re.sub(r"(?m)^repair.*\n", "", FULL)
        report = self.diff(old, FULL)
        self.assertEqual(warnings(report), {("weaker", "repair", "")})
        self.assertEqual(self.diff(FULL, old)["verdict"], "not weaker")

    def test_each_step_back_from_post_quantum_is_weaker(self):
        required, transition = (FULL.replace("quotes:", f"post_quantum: {word}\nquotes:") for word in ("required", "transition"))
        for old, new, code in ((required, transition, "classical"), (transition, FULL, "post_quantum")):
            self.assertEqual({found for topic, found, _ in warnings(self.diff(old, new)) if topic == "weaker"}, {code})
            self.assertEqual(self.diff(new, old)["verdict"], "not weaker")

    def test_a_key_that_policies_gain_needs_a_row_above(self):
        """Else diff may be blind to it."""
        sources = [TOP / "common/documents" / name for name in ("policy.c", "approvers.c")] + list(TOP.glob("common/factors/*.c"))
        keys = {key for file in sources for key in re.findall(r'FIELD\w*\(\s*"(\w+)"', file.read_text())}
        elsewhere = {"any", "at_least", "zones", "until", "offsets", "since", "utc"}  # search_test; Signing
        elsewhere |= {"post_quantum", "recovery"}  # the test above; ../recovery/commands_test.py
        elsewhere |= {"prefix", "subject"}  # ../jwt/policy_test.py
        self.assertEqual(keys - set(re.findall(r"(\w+):", FULL)) - elsewhere, set())

    def test_a_new_name_is_said_to_reset_quotas(self):
        for old, new in (("gate", "porch"), ("weak", "feeble")):
            report = self.diff(FULL, FULL.replace(old, new))
            self.assertNotEqual(report["verdict"], "not weaker")
            self.assertIn("its quotas start at zero", json.dumps(report))

    def test_exchanges_are_never_harmless(self):
        for old, new in NOT_HARMLESS:
            for texts in itertools.permutations((FULL, FULL.replace(old, new))):
                with self.subTest(f"{old} <-> {new}"):
                    self.assertNotEqual(self.diff(*texts)["verdict"], "not weaker")
        stage = "  - {name: %s, need: 1, audit: local, factors: {device: enrolled}}\n"
        template = "  - {name: %s, stages: [{name: s, need: 1, audit: local, factors: {device: enrolled}}]}\n"
        for key, row in (("stages", stage), ("templates", template)):
            report = self.diff(f"{HEAD}{key}:\n" + row % "a" + row % "b", f"{HEAD}{key}:\n" + row % "b" + row % "a")
            self.assertEqual(warnings(report), {("unknown", key, "")})
        cloud = policy(tpm(A, more=f'ak_roots: [{A}], gce_project: ["a@b"], '))
        self.assertEqual(self.diff(cloud, cloud.replace("a@b", "a@@b") + "# was: @issued@\n")["verdict"], "weaker")
        tee = f"{{evidence: {{format: snp, measurement: [{M}]}}}}"
        report = self.diff(policy(both(tee, both(tee, ENROLLED, word="any"))), policy(tee))
        self.assertEqual(warnings(report), {("weaker", "guests", "")})

    def test_other_spellings_and_renewals_are_harmless(self):
        wide = both(*(f"{{at_least: {{count: 8, of: [{', '.join(tpm(f'{i:032x}{j:032x}') for j in range(16))}]}}}}" for i in range(4)))
        for old, new in ((FULL, FULL.replace("2027-01", "2029-07").replace("2028-01", "2030-07")),
                         (policy(both(NET % "10.0.0.0/9", NET % "10.128.0.0/9", word="any")), policy(NET % "10.0.0.0/8")),
                         (policy(both(ENROLLED, tpm(A))), policy(tpm(A))), (policy(wide), policy(wide) + "# comment\n")):
            self.assertEqual(self.diff(old, new)["verdict"], "not weaker")

    def test_signers_of_vouchers_as_by_brute_force(self):
        def admitted(some, combine):
            sets = (set(signed) for size in range(5) for signed in itertools.combinations("abcd", size))
            return {frozenset(signed) for signed in sets if combine(len(signed & set(names)) >= count for count, *names in some)}
        dice, seen = random.Random(1), set()
        for _ in range(40):
            trees = [([(dice.randint(1, size), *dice.sample("abcd", size)) for size in dice.choices((1, 2, 3, 4), k=2)], dice.choice((all, any)))
                     for _ in range(2)]
            verdict = self.diff(*(policy(both(*(vouched(*leaf) for leaf in some), word=combine.__name__)) for some, combine in trees))["verdict"]
            self.assertEqual(verdict, "not weaker" if admitted(*trees[1]) <= admitted(*trees[0]) else "weaker", trees)
            seen.add(verdict)
        self.assertEqual(len(seen), 2)
        many = [f"p{i}" for i in range(16)]
        self.assertEqual(self.diff(policy(vouched(8, *many)), policy(vouched(9, *many)))["verdict"], "not weaker")
        self.assertEqual(self.diff(policy(ENROLLED), policy(vouched(1, "a")))["verdict"], "not weaker")
        remarks = self.diff(policy(vouched(1, "a")), policy(vouched(1, "a", "b")))["remarks"]
        self.assertIn("now admits, for example, an enrolled workload, vouched for by b", [r["text"] for r in remarks])

    def test_it_gives_an_example_or_says_that_it_cannot_tell(self):
        done = self.call("policy", "diff", self.file(policy(NET % "10.0.0.0/16")), self.file(policy(NET % "10.0.0.0/15")), code=3)
        self.assertIn("stage gate: now admits, for example, an enrolled workload, from 10.1.0.0", done.out)
        overlap = self.diff(policy(NAMES % '"ab*ba"'), policy(both(NAMES % '"ab*"', NAMES % '"*ba"')))
        self.assertIn("now admits, for example, workload aba", [r["text"] for r in overlap["remarks"]])
        self.assertEqual(self.diff(policy(both(tpm(A), tpm(B), word="any")), policy(tpm(A, B)))["verdict"], "cannot tell")


def lineups(nodes, stages, has_rules):
    """Is there one? nodes: [(name, region, operator)]; stages: [(need, regions, min_operators)]"""
    if not stages:
        return True
    need, regions, least = stages[0]
    return any(lineups([node for node in nodes if node not in some], stages[1:], has_rules)
               for some in itertools.combinations([node for node in nodes if node[1] in regions], need)
               if not has_rules or len({node[2] for node in some}) >= least)


VERIFIER = "MFkwEwYHKoZIzj0CAQYIKoZIzj0DAQcDQgAETp2Y3ueNkfiuXaVft1DBrZsiDH5C5fUbfeki7Audikep87NvUV1OLdq/J2QRS6yPc0CZKYt1nEZxxq1x+/T1Og=="
ENROLLERS = {("alone", "role", "inventory"), ("alone", "role", "root")}


class Lint(Commands):
    def test_who_could_open_alone_and_whose_loss_shuts_as_by_brute_force(self):
        seen = set()
        for seed in range(40):
            dice = random.Random(seed)
            nodes = [(f"n{i}", "xyz"[i] if i < 3 else dice.choice("xxyz"), dice.choice("ooopq")) for i in range(dice.randint(4, 8))]
            stages = [(need, dice.sample("xyz", dice.randint(2, 3)), dice.randint(1, need)) for need in dice.choices((1, 2), k=2)]
            spec = "enfilade: spec/v1\nnetwork: test.example\nnodes:\n" + "".join(
                f'  - {{name: {n}, role: hsm, address: "127.0.0.1{n[1]}:7600", region: {r}, operator: {o}}}\n' for n, r, o in nodes)
            text = HEAD + "stages:\n" + "".join(
                f"  - {{name: s{i}, need: {need}, regions: [{', '.join(regions)}], min_operators: {least}, audit: local, factors: {tpm(A)}}}\n"
                for i, (need, regions, least) in enumerate(stages))
            parties = {(kind, node[i]): [n for n in nodes if n[i] == node[i]] for i, kind in enumerate(("node", "region", "operator"))
                       for node in nodes} | {("vendor", "softhsm"): nodes}
            wanted = {("alone", *party) for party, own in parties.items() if lineups(own, stages, True)}
            wanted |= ({("failure", *party) for party, own in parties.items() if not lineups([n for n in nodes if n not in own], stages, True)}
                       if lineups(nodes, stages, True) else {("failure", "shut", "")})
            report = self.said("policy", "lint", self.file(text), "--spec", self.file(spec))
            self.assertEqual(warnings(report, "alone", "failure"), wanted | ENROLLERS, seed)
            by_hand = {name for (_, name), own in parties.items() if lineups(own, stages, False) and not lineups(own, stages, True)}
            self.assertEqual({remark["subject"] for remark in report["remarks"] if "members by hand" in remark["text"]}, by_hand, seed)
            seen |= {row[:2] for row in wanted}
        self.assertLessEqual({("alone", "region"), ("alone", "operator"), ("failure", "node"), ("failure", "shut")}, seen)

    def test_a_roster_of_more_nodes_than_a_stage_can_have(self):
        spec = "enfilade: spec/v1\nnetwork: test.example\nnodes:\n" + "".join(
            f'  - {{name: n{i}, role: hsm, address: "127.0.1.{i + 1}:7600", region: r{i % 5}, operator: o{i // 13}}}\n' for i in range(64))
        text = policy(tpm(A), "    min_operators: 4\n").replace("need: 1", "need: 4")
        report = self.said("policy", "lint", self.file(text), "--spec", self.file(spec))
        self.assertEqual(warnings(report, "failure"), {("failure", "vendor", "softhsm")})

    def test_signers_of_vouchers_are_named(self):
        for count, wanted in ((1, {("voucher", "vera"), ("voucher", "walt")}), (2, {("vouchers", "")})):
            report = self.said("policy", "lint", self.file(policy(both(vouched(count, "vera", "walt"), tpm(A, index=4)))), "--strict")
            found = {(r["code"], r["subject"]) for r in report["remarks"] if r["code"] in ("voucher", "vouchers", "role")}
            self.assertEqual(found, wanted | {("role", "owner"), ("role", "roster")})

    def test_each_warning_comes_for_its_cause_alone(self):
        def tpm(*values, index=4, **more):
            return drafts.tpm(*values, index=index, **more)

        def safe(*values, **more):
            return both(vouched(1, "vera"), tpm(*values, **more))
        roots, snp = f"ak_roots: [{A}], ", f"{{evidence: {{format: snp, measurement: [{M}], min_snp: 30, min_ucode: 86%s}}}}"
        second = "  - {name: vault, need: 1, audit: local, factors: %s}\n"
        template = "  - {name: %s, stages: [{name: s, need: %d, audit: confirmed, factors: %s}]}\n"
        for text, wanted in (
                (policy(safe(A)), set()),
                (policy(tpm(A)), ENROLLERS),
                (policy(both(safe(A), vouched(1, "vera"), word="any")), {("weakest", "no-evidence", "")}),
                (policy(both(safe(A), ENROLLED, word="any")), {("weakest", "no-evidence", ""), *ENROLLERS}),
                (policy(both(CA % A, tpm(A, more=f"{roots}gce_project: [p], "))), {("weakest", "not-enrolled", "")}),
                (policy(both(CA % A, tpm(A, more=roots))), {("weakest", "not-enrolled", ""), ("alone", "role", "device-ca"), *ENROLLERS}),
                (policy(both(ENROLLED, tpm(A, more=roots))), ENROLLERS),
                (policy(both(ENROLLED, snp % "")), set()),
                (policy(f"{{evidence: {{format: ear, keys: [{VERIFIER}], policy_ids: [p]}}}}"), {("alone", "role", "verifier")}),
                (policy(safe(A), second % tpm(A)), {("factors", "unvouched", "")}),
                (policy(safe(A, index=11)), {("factors", "no-boot-pcr", "tpm2"), ("factors", "no-command-line", "tpm2")}),
                (policy(safe(A, "00" * 32)), {("factors", "no-boot-pcr", "tpm2")}),
                (policy(safe(A, index=2)), {("factors", "no-loader-pcr", "tpm2")}),
                (policy(safe(A, index=7)), {("factors", "only-secure-boot", "tpm2")}),
                (policy(safe(A, index=13)), {("factors", "no-boot-pcr", "tpm2")}),
                (policy(safe(A, index=0)), {("factors", "no-loader-pcr", "tpm2")}),
                (policy(safe(A, index=23)), {("factors", "no-boot-pcr", "tpm2"), ("factors", "resettable-pcr", "23")}),
                (policy(safe(A, more=f"pcrs_sha384: [{{index: 16, values: [{M}]}}], ")), {("factors", "resettable-pcr", "16")}),
                (policy(f"{{evidence: {{format: azure, measurement: [{M}], pcrs: [{{index: 14, values: [{A}]}}]}}}}"),
                 {("factors", "no-boot-pcr", "azure"), ("factors", "amd-minimum", "azure"), ("factors", "intel-checks", "azure")}),
                (policy(f"{{evidence: {{format: nitro, pcrs: [{{index: 16, values: [{M}]}}]}}}}"), set()),
                (policy(safe(A), second % BERLIN), {("factors", "anybody", "")}),
                (policy(safe(A)).replace("confirmed", "local"), {("factors", "unconfirmed", "")}),
                (policy(safe(A), second % safe(B)), {("factors", "clash", "gate")}),
                (policy(both(safe(A), NET % "::/0")), {("factors", "any-address", "")}),
                (policy(both(safe(A), both(safe(A), tpm(B)), word="any")), {("factors", "dead", "stages[0].factors.any[1]")}),
                (policy(snp % ""), {("weakest", "firmware-only", "snp")}),
                (policy(snp % ", allow: [debug]"),
                 {("weakest", "firmware-only", "snp"), ("factors", "caveat", "debug"), ("alone", "role", "device-ca"), *ENROLLERS}),
                (policy(both(tpm(A), ASK % 1)) + people("al", "bo"), {("alone", "approver", "al"), ("alone", "approver", "bo")}),
                (policy(both(tpm(A), ASK % 2)) + people("al", "bo"), {("failure", "approver", "al"), ("failure", "approver", "bo")}),
                (policy(both(tpm(A), ASK % 2)) + people("al", "bo", "cy"), set()),
                (HEAD + "templates:\n" + template % ("a", 2, safe(A)) + template % ("b", 1, safe(A)), {("weakest", "order", "a")})):
            with self.subTest(str(wanted)):
                self.assertEqual(warnings(self.said("policy", "lint", self.file(text), "--strict", code=3 if wanted else 0)), wanted)

    def test_lint_says_who_can_approve_their_own_request(self):
        text = policy(both(ENROLLED, ASK % 2)) + people("al", "bo", "cy")
        for listed, others in (((), "al, bo, cy"), (("al",), "bo, cy"), (("al", "bo", "cy"), None)):
            with self.subTest(listed):
                edited = text
                for name in listed:
                    edited = edited.replace(vkey(name), f"{vkey(name)}, devices: [laptop-{name}]")
                said = self.call("policy", "lint", self.file(edited)).out
                self.assertEqual("not counting" in said, bool(listed))
                self.assertEqual(re.findall(r"can approve their own requests.*: (.*)", said), [others] if others else [])

    def test_the_weakest_way_and_what_signing_would_refuse(self):
        text = policy(f"{{at_least: {{count: 2, of: [{tpm(A)}, {NET % '10.0.0.0/8'}, {ENROLLED}]}}}}")
        self.assertIn(f"stage gate: 1 node asks for an address in 10.0.0.0/8; {wording.LISTED_WORKLOAD}\n",
                      self.call("policy", "lint", self.file(text)).out)
        self.assertFalse(self.said("policy", "lint", self.file(policy(both(CA % A, CA % B))), code=2)["signable"])


class New(Commands):
    NEEDED = ("--network", "test.example", "--name", "p", "--operations", "a, b", "--owners", vkey("dba"))
    FOR_ALL = (*NEEDED, "--workloads", "*")

    def test_answers_make_a_policy_that_judges_by_them(self):
        factor = self.file(f"---\n# from an image\nevidence:\n  format: tpm2\n  pcrs:\n    - {{index: 7, values: [{A}]}}")
        answers = ["", "web-*", factor, "10.0.0.0/8 fd00::/8", "08:00-18:00", "", "Asia/Tokyo", f"{vkey('al')},{vkey('bo')}", "2", ""]
        out = self.dir / "new.yaml"
        self.call("policy", "new", *self.NEEDED, "--out", out, stdin="".join(f"{answer}\r\n" for answer in answers).encode())
        refused = ("device: db-1", "address: 11.0.0.1", "time: fri 18:00 Asia/Tokyo", "time: sat 12:00 Asia/Tokyo", "shows: []", "approvers: [al]")
        cases = (f"enfilade: cases/v1\nusual: {{device: web-1, address: 'fd00::1', time: fri 17:59 Asia/Tokyo, shows: [{tpm(A)}], "
                 "approvers: [al, bo]}\ncases:\n  - {name: c, expect: released}\n")
        self.call("policy", "test", out, self.file(cases + "".join(f"  - {{name: c, {fact}, expect: refused}}\n" for fact in refused)))
        limited = out.read_text().replace("        - time:", "        - quota: {count: 5, window_s: 86400, per: device}\n        - time:", 1)
        self.assertIn("at most 5 in 86400 s per device at each node", self.call("policy", "lint", self.file(limited)).out)
        self.assertIn("exists", self.call("policy", "new", *self.NEEDED, "--defaults", "--out", out, code=2).err)

    def test_several_evidence_files_are_all_required(self):
        snp = f"{{evidence: {{format: snp, measurement: [{M}]}}}}"
        first, second = self.file(f"# from an image\n{tpm(A)[1:-1]}"), self.file(snp[1:-1])
        options = (*self.FOR_ALL, "--defaults", "--evidence", first, "--evidence", second)
        done = self.call("policy", "new", *options, "--evidence", first)
        self.assertEqual((done.out.count("evidence:"), done.err), (4, ""))
        cases = f"enfilade: cases/v1\nusual: {{device: web-1}}\ncases:\n  - {{name: c, shows: [{tpm(A)}, {snp}], expect: released}}\n"
        cases += "".join(f"  - {{name: c, shows: [{shown}], expect: refused, reason: evidence}}\n" for shown in (tpm(A), snp, f"{tpm(B)}, {snp}"))
        self.call("policy", "test", self.file(done.out), self.file(cases))

        done = self.call("policy", "new", *options, "--evidence", "none")
        self.assertIn("--evidence none has no effect", done.err)
        self.call("policy", "test", self.file(done.out), self.file(cases))
        self.assertIn("no workload can meet", self.call("policy", "new", *options, "--evidence", self.file(tpm(B)[1:-1]), code=2).err)
        self.assertIn("missing.yaml", self.call("policy", "new", *options, "--evidence", self.dir / "missing.yaml", code=2).err)

    def test_vouchers_are_asked_for_in_every_stage(self):
        for signers, name in (("owners", "dba"), (f"{vkey('al')},{vkey('bo')}", "bo")):
            text = self.call("policy", "new", *self.FOR_ALL, "--defaults", "--vouchers", signers).out
            self.assertEqual(text.count("vouched:"), 2)
            cases = (f"enfilade: cases/v1\nusual: {{device: web-1, vouched_by: [{name}]}}\ncases:\n  - {{name: c, expect: released}}\n"
                     "  - {name: c, vouched_by: [], expect: refused, reason: device}\n  - {name: c, device: '', expect: refused}\n")
            self.call("policy", "test", self.file(text), self.file(cases))
        self.assertIn("has no signer 'eve'", self.call("policy", "test", self.file(text), self.file(cases.replace("[bo]", "[eve]")), code=2).err)
        self.assertIn("--vouches: ", self.call("policy", "new", *self.FOR_ALL, "--defaults", "--vouchers", "owners", "--vouches", 2, code=2).err)

    def test_repair_is_written_and_explained(self):
        text = self.call("policy", "new", *self.FOR_ALL, "--defaults", "--repair", "allowed", "--repair-operators", "a,b", "--repair-wait-s", 60).out
        self.assertRegex(self.call("policy", "lint", self.file(text)).out, "(?s)to a node of a or b.*waits 60 s")
        strict = text.replace("repair: ", "shares: in_token\nrepair: ").replace("need: 1\n", "need: 1\n    operators: [c]\n")
        codes = {code for _, code, _ in warnings(json.loads(self.call("policy", "lint", self.file(strict), "--json").out))}
        self.assertLessEqual({"repair-in-token", "repair-impossible"}, codes)
        for old, new, words in (("repair: allowed\n", "", "without `repair: allowed`"), ("allowed", "yes", "must be allowed")):
            self.assertIn(words, self.call("policy", "lint", self.file(text.replace(old, new)), code=2).err)
        self.assertNotIn("repair", self.call("policy", "new", *self.FOR_ALL, "--defaults").out)

    def test_a_person_is_asked_about_vouchers_and_repair(self):
        ours, theirs = pty.openpty()
        os.write(ours, b"\n" * 6 + b"owners\n\nallowed\n\n\n")
        done = subprocess.run([BIN / "enfilade", "policy", "new", *self.FOR_ALL], stdin=theirs, capture_output=True, text=True,
                              timeout=LONG_S, check=True)
        os.close(ours)
        os.close(theirs)
        self.assertIn(f'vouched: {{count: 1, by: ["{vkey("dba")}"]}}', done.stdout)
        self.assertIn("\nrepair: allowed\nstages:", done.stdout)

    def test_wrong_and_missing_answers_name_their_option(self):
        for more, words in ((("--networks", "10.0.0.1/8"), "--networks: '10.0.0.1/8' is not a network"), (("--zone", "UTC"), "requires --hours"),
                            (("--per-day", "5"), "only a connected machine"), (("--workloads", "none"), "every enrolled workload"),
                            (("--hours", "8-18"), "--hours: must be"), (("--needs", "0"), "--needs: "), (("--name", "a\nb: c"), "--name: ")):
            options = dict(zip(self.FOR_ALL[::2], self.FOR_ALL[1::2])) | dict([more])
            self.assertIn(words, self.call("policy", "new", *sum(options.items(), ()), "--defaults", code=2).err)
        self.assertIn("--needs: no answer", self.call("policy", "new", *self.FOR_ALL, code=2).err)

    def test_a_terminal_is_asked_again(self):
        ours, theirs = pty.openpty()
        os.write(ours, b"\nNot A Name\ntest.example\n")
        done = subprocess.run([BIN / "enfilade", "policy", "new", *self.FOR_ALL[2:], "--defaults"], stdin=theirs, capture_output=True, text=True,
                              timeout=LONG_S, check=True)
        os.close(ours)
        os.close(theirs)
        self.assertEqual(done.stderr.count("The network's name"), 3)
        self.assertIn("network: test.example\n", done.stdout)


if __name__ == "__main__":
    unittest.main()
