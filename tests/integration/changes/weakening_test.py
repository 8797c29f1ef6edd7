#!/usr/bin/python3
# weakening_test: each signer reads whatever the JSON lists as weaker, as access or about secrets, and all read the same warnings.
"""A kind is a format string that the sources add to the section for weakenings or for access.
Each must occur in a case here, or be listed in OTHER_KINDS."""
import contextlib
import copy
import json
import pathlib
import re
import subprocess
import tempfile
import unittest

import yaml

import adding
from story import story
from three_people import FIRST_CHANGE, ThreePeople
from wording import WEAKER_HEADING, weakened
from world import TOP, until

TWO = ("alice", "carol")
KEY = r" \(example\.net/\S+\)"
POLICY = r"(Policy \S+|The policy of \S+|The old policy \S+ of \S+)"
SINGULAR = {"Node", "Secret", "version", "serves", "it", "workload", "is"}
READS_MODE = r"(?:->|\.)(?:is_brief|is_short|is_grouped|has_many_removals)\b"

FORGERIES = (("tag_profile: 2", "tag_profile: 1"), ("# admit-enrolled-keys\n", r"# founding-root: yes\n\g<0>"), ("    profile: 1", "    profile: 4"),
             ("region: west", "region: east"), ("(retention_days: 9\n)", rf"# former-node: n9 {'1' * 64}\n\1"),
             ("(?s)  - name: n5\n.*?/mirror\\S+\n", ""))

# The text has these lines of the JSON in other words. Each {N} stands for a group of the line's pattern.
REWORDED = {
    r"There are none yet, .*": r"Administrators .*: add|administrators .* include",
    POLICY + r": stage \S+ now admits, for example, .*": r"{0} has a new entry for|{0}: .* is no longer checked|now accepts a key",
    POLICY + r": stage (\S+): now admits, for example, a workload like (\S+), .*": r"{0}: {1}: .*{2}",
    POLICY + r": stage (\S+): (\w+) goes from (\d+) to (\d+)\.": r"{0}: {1}: .*{2} is now {4} \(was {3}\)",
    r"More workloads can open (\S+) .*": r"(can now|may) open {0} ",
}
# `add` and `remove` also leave out the entries of named workloads, and say what they mean.
REWORDED_IF_TYPED = REWORDED | {
    r"(\S+) \S+ becomes an owner of the names (\S+)\*, .*": r"Owners of {1}\*: add .*\b{0}\b",
    POLICY + r": .* (web-\d)": r"{0} has a new entry for .*{1}",
    POLICY + r": .* new alternative \d: (?:format|PCR \d+) = \w+": r"{0} accepts the PCR values that each named workload has enrolled with",
}

# Only these functions can make the text differ from the JSON. Add a case before you add one.
SHORTENING = set("""
add_changed_conditions add_workload change_impact change_repair_describe change_session_show change_signing_say_missing change_words_stronger
compare compare_entry note_source section_of describe describe_admission describe_auditors describe_change describe_comparison describe_document
describe_evidence describe_first_roles describe_gains describe_holders describe_kept describe_known_people describe_lint describe_new_hsms
describe_in_force describe_new_mirrors describe_one describe_people describe_policy describe_published
describe_reduced describe_removal describe_roles describe_small_network
describe_holder describe_member describe_roster describe_step describe_teams list_missed list_workload say_other write_text find_weakenings
""".split())

# No case here has these kinds, most of which need forged documents, failures or other hardware. Each is cut after 60 characters.
OTHER_KINDS = """
%s can %s open %s%s%s%s.
%s can %s open %s%s.
%s can no longer open %s without a token.
%s can no longer open %s%s.
%s can still open %s.
%s cannot open %s any more, even with %s.
%s cannot open %s unless it is enrolled or has a certificate
%s. Such a caller cannot open %s.
%s: %.*s.
%s: access to %s is %s limited to what is below their own na
All versions of %s %s that only the status withdraws can be
Callers that are not enrolled keep the former owner's key in
Every log continues after a gap, without its earlier entries
More people than these can read or destroy a secret alone.
New values of %s open with fewer cosignatures of the log ent
New values of %s still need %u node%s%s.
Node %s is no longer reserved for the shares of %s. If it ha
Node %s may lose entries of its log, and be excluded for tha
Node %s no longer has a key attestation.
Node %s uses the same device as %s, so no secret can be seal
Policy %s admits the PCR values of %.128s, which %s refused
Policy %s passes from %s* to %s*, so %s can open each new se
Revocations, halts, changes and removals of secrets since %s
The %s is valid for %u days instead of %u.
The %s no longer expires after %u days.
The TPM check does not protect %s, because it admits a fleet
The change keeps %zu document%s by %s, which could not be ch
The change keeps %zu document%s that no node has now, and th
The change keeps versions by %s that only one node has, of %
The inventory role alone admits a workload, even if its cert
The key attestation of node %s ends at the root %s, which a
The policy's callers that are not enrolled can %s open %s.
The quota counts twice until policy %s is removed, because e
The quota of policy %s allows up to %u openings instead of %
The readers of %s are no longer limited to what is below the
The readers of %s are now limited to what is below their own
The root omits a reset of the clock, so a proof could hide w
The roster %s.
The status has changed since this was planned. The signer se
The status key of %s was removed earlier, and returns. Whoev
The status that the administrators sign lacks further revoca
The stored versions could not be listed, so these policies m
This machine lacks %zu of the policies that the change start
This machine lacks a part of the inventory, so workloads may
Until the repair is done, %s.
Workload %s has new keys.
Workload %s leaves the inventory, so its name can be used ag
tokend no longer verifies approvals for the values that poli
""".split("\n")[1:-1]


def functions():
    """Yields the name and the body of each function that takes part in a description."""
    for directory in ("change", "describe", "commands/plan"):
        for path in sorted((TOP / "orchestrator/admin" / directory).rglob("*.c")):
            yield from re.findall(r"(?ms)^\w[^\n(;]*?(\w+)\([^;{]*\)\n\{\n(.*?)^\}", path.read_text())


def kinds():
    """Yields the format string of each kind."""
    for name, body in functions():
        for target, strings in re.findall(r'change_words_add\(\s*[^,]+,([^"]*)((?:"(?:[^"\\]|\\.)*"\s*(?:PRIu64\s*)?)+)', body):
            if re.search("WORDS_WEAKER|WORDS_ACCESS", target) or name == "describe_missing":
                yield "".join(re.findall(r'"((?:[^"\\]|\\.)*)"', re.sub(r'"\s*PRIu64', 'u"', strings))).replace('\\"', '"')


def kind_of(line, formats):
    """Returns the format that has the most of the line's text. Formats with hardly any text of their own can be mistaken for each other."""
    pieces = {kind: re.split(r"%[.*\dzl]*[sud]", kind) for kind in formats}
    fitting = [kind for kind in formats if re.fullmatch(".*".join(map(re.escape, pieces[kind])), line)]
    return max(fitting, key=lambda kind: len("".join(pieces[kind])), default=None)


def with_edit(change, old, new):
    """Replaces the first match in the documents that the change publishes."""
    at = re.compile(old).search(change, change.index("\nstep: 1\n"))
    length = list(re.finditer(r"(?m)^document: (\d+)$", change[:at.start()]))[-1]
    new = at.expand(new)
    return change[:length.start(1)] + str(int(length[1]) + len(new) - len(at[0])) + change[length.end(1):at.start()] + new + change[at.end():]


def section(text, heading):
    return [line.strip() for line in text.partition(f"\n{heading}\n")[2].partition("\n\n")[0].splitlines()]


def words(line):
    return set(re.findall(r"[\w/*-]+", re.sub(KEY, "", line)))


def has_line(text, line):
    """A sentence for several people, nodes or workloads has all the words of that for each of them."""
    for full, short in (REWORDED if text.startswith("Change ") else REWORDED_IF_TYPED).items():
        if (found := re.fullmatch(full, line)) and re.search(short.format(*map(re.escape, found.groups())), text):
            return True
    return any(words(line) - SINGULAR <= words(shown) for shown in text.splitlines())


@story
class Weakening(unittest.TestCase):
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        cls.w = ThreePeople("weakening", complete=False)
        cls.addClassCleanup(cls.w.close)
        cls.lines = set()

    def compare(self, full, *texts):
        lines = [line for key in ("stops", "access", "weaker", "secrets") for line in full[key]]
        self.lines.update(full["access"] + full["weaker"])
        for text in texts:
            self.lines.update(section(text, WEAKER_HEADING) + section(text, "Who gains and loses access"))
            self.assertEqual([line for line in lines if not has_line(text, line)], [], text)
            self.assertEqual(section(text, "Warnings"), section(texts[0], "Warnings"))
        return texts[0]

    def waiting(self, who):
        def ids():
            return [row["id"] for row in json.loads(self.w.on(who, "change", "list", "--json").out)["changes"] if row["state"] == "waiting"]
        return until(lambda: len(found := ids()) == 1 and found[0], 10, f"{who} sees one waiting change")

    def assert_listed(self, who, shown):
        """`change list` has the weakenings of the only pending change."""
        listed = re.findall(r"(?m)^    weaker: (.*)", self.w.on(who, "change", "list").out)
        self.assertEqual(listed or ["Nothing."], section(shown, WEAKER_HEADING))
        self.assertEqual([row.get("weaker") for row in json.loads(self.w.on(who, "change", "list", "--json").out)["changes"]], [listed])
        return "\n".join(listed)

    def typed(self, command, names="", proposer="alice", other="carol", signers=()):
        """Compares what the proposer, a later signer with the same command, and a reader of `change show` see. `signers` then apply it."""
        w = self.w
        first = adding.run(w, proposer, f"{command} --wait 0 --skip-tpm-proof", names).out
        change = self.waiting(other)
        later = adding.run(w, other, f"{command} --dry-run", names).out
        self.assertIn("It matches what you have typed", later)
        shown = w.on(other, "change", "show", change).out
        self.compare(json.loads(w.on(other, "change", "show", change, "--json").out), first, later, shown)
        listed = self.assert_listed(other, shown)
        for text in (first, later):
            self.assertEqual(re.sub(KEY, "", "\n".join(section(text, WEAKER_HEADING))), re.sub(KEY, "", listed) or "Nothing.")

        if signers:
            signed = w.on(signers[0], "change", "sign", change).out
            self.assertEqual(section(signed, "Warnings"), section(first, "Warnings"))
            w.sign(*signers[1:], change=change)
            w.settle()
        else:
            w.on(proposer, "change", "cancel", change)
        return first

    def planned(self, *options):
        arguments = ("plan", *options, "--dry-run")
        return self.compare(json.loads(self.w.on("alice", *arguments, "--json").out), self.w.on("alice", *arguments).out)

    @contextlib.contextmanager
    def edited(self):
        """Yields the network file and the first policy, and compares the descriptions of what has been done to them."""
        home = pathlib.Path(tempfile.mkdtemp(dir=self.w.home("alice")))
        self.w.on("alice", "plan", "--export", home / "network.yaml")
        paths = home / "network.yaml", home / "policies/carol.yaml"
        trees = [yaml.safe_load(path.read_text()) for path in paths]
        unchanged = copy.deepcopy(trees)
        yield trees
        for path, tree, old in zip(paths, trees, unchanged):
            if tree != old:
                path.write_text("".join(re.findall(r"(?m)^# Policy .*\n", path.read_text())) + yaml.safe_dump(tree, sort_keys=False))
        self.file = paths[0]
        self.said = self.planned(self.file, "--allow-removals", "--allow-outage")

    def step_1_the_first_change(self):
        w = self.w
        w.enroll("web-1")
        self.typed(FIRST_CHANGE, "c1 n1 n2 n3 n4 alice bob carol web-1", proposer="c1", signers=TWO)
        for name in ("shop/db", "shop/db", "shop/api"):
            w.on("carol", "secret", "put", name, stdin=b"shop")

    def step_2_workloads_and_prefixes(self):
        w = self.w
        w.enroll("web-2", tpm=False)
        w.enroll("web-3")
        w.enroll("web-5", "--pcrs", "7")
        self.typed("add --workloads web-5 --weaker-evidence web-5", "web-5")
        w.describe("workloads", "web-5")
        self.typed("add --workloads web-2,web-3 --weaker-evidence web-2", "web-2 web-3", signers=("carol",))
        said = self.typed("add --team mail/=alice,bob,carol --team pay/=bob --workloads web-1,web-3 --for mail/,pay/", other="bob")
        owners = re.findall(r"(\w+) becomes an owner of the names mail/", "\n".join(section(said, "Who gains and loses access")))
        self.assertEqual(sorted(owners), ["alice", "bob", "carol"])
        self.typed("add --team mail/=alice")
        self.typed("add --team shop/eu/=alice --force")
        self.typed("remove web-3 --for shop/")
        self.typed("remove web-3")
        self.typed("remove policy/carol --force")
        self.typed("remove team/shop/ --force")

    def step_3_people(self):
        w = self.w
        w.connect("dave")
        w.connect("erin")
        self.typed("add --admins dave,erin --auditors erin --writers shop/=dave", "dave erin")
        self.typed("add --replace bob=dave", "dave")
        self.typed("add --replace carol=dave", "dave", other="bob")
        self.typed("add --only-signers c1")
        self.typed("remove bob --force")
        self.typed("add --approvers shop/=bob,carol", signers=("carol",))
        self.typed("add --approvers shop/=alice --wait-for-approval shop/=2h")
        said = self.typed("add --replace bob=dave --in-policies revoke", "dave")
        self.assertIn("After the revocation, secret shop/db is closed", "".join(section(said, "Secrets")))

    def step_4_nodes(self):
        w = self.w
        for node in ("n5", "n6"):
            w.places[node] = w.places["n2"][:4]
            w.join(node)
        said = self.typed("add --nodes n5=bob,n6=bob", "n5 n6")
        self.assertEqual([said.count(cause) for cause in ("can receive shares", "more mirrors must cosign")], [1, 1], said)
        self.typed("add --replace n1=n5 --nodes n5=bob", "n5")
        reduced = [line for line in section(self.typed("remove n1 --force"), "Secrets") if "tolerates" in line]
        with self.subTest("one cause gets one sentence"):
            self.assertEqual(len(reduced), 1, reduced)
            self.assertEqual({name: sorted(re.findall(r"\d+", versions)) for name, _, versions in weakened(reduced[0])},
                             {"shop/db": ["1", "2"], "shop/api": ["1"]})
        w.describe("nodes", "n6")
        self.typed("add --nodes n5=bob", "n5", signers=("carol",))
        w.on("c1", "revoke", "web-2")
        w.settle()
        said = self.typed("add --fit shop/", signers=("carol",))
        self.assertIn("New values of shop/ need 3 nodes of at least two operators instead of 2.", section(said, "What becomes stronger"))
        w.enroll("web-4", tpm=False)
        self.typed("add --workloads web-4 --weaker-evidence web-4 --for shop/", "web-4")
        w.describe("workloads", "web-4")
        self.typed("remove n1 --force")

    def step_5_a_network_file(self):
        with self.edited() as (network, policy):
            network["retention_days"] = 1
            policy["stages"][0] |= {"need": 1, "min_operators": 1, "factors": {"network": {"cidrs": ["0.0.0.0/0"]}}}
        authority = self.w.home("alice") / "ca.pem"
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=ca",
                        "-keyout", authority.with_suffix(".key"), "-out", authority], check=True, capture_output=True)
        with self.edited() as (network, policy):
            network["device_cas"] = [{"file": str(authority)}]
            network["roles"] |= {role: {"holders": ["alice", "bob"], "threshold": 2 if role == "root" else 1} for role in ("root", "roster")}
            policy["stages"][0]["factors"] = {"device_name": {"patterns": ["spiffe://example.net/web"]}}
        self.assertIn("From now on, alice or bob alone can read", self.said)

    def step_5_a_pattern_in_place_of_names_is_listed_as_weaker(self):
        w = self.w
        with self.edited() as (network, policy):
            network["roles"]["roster"] = {"holders": ["alice", "bob", "carol"], "threshold": 1}
            for stage in policy["stages"]:
                stage["factors"] = {"device_name": {"patterns": ["web-*"]}}
        w.on("alice", "plan", self.file, "--allow-removals", "--allow-outage")
        change = self.waiting("alice")
        listed = self.assert_listed("alice", w.on("alice", "change", "show", change).out)
        w.on("alice", "change", "cancel", change)
        self.assertRegex(listed, r"(?s)roster role needs 1 of 3 .*The old policy carol of shop/: .*web-\*")

    def step_5_edited_documents(self):
        """No command drafts these, but anybody can write a change."""
        with self.edited() as (network, _):
            network["retention_days"], network["auditors"] = 9, ["alice"]
        carried = self.file.with_name("carried")
        self.w.on("alice", "plan", self.file, "--out", carried)
        text = carried.read_text()
        for old, new in FORGERIES:
            carried.write_text(with_edit(text, old, new))
            arguments = ("change", "show", carried)
            self.compare(json.loads(self.w.on("alice", *arguments, "--json").out), self.w.on("alice", *arguments).out)

    def step_6_a_known_reader_is_named_only_if_the_change_gives_access(self):
        with self.edited() as (network, _):
            network["roles"]["roster"] = {"holders": ["alice", "bob"], "threshold": 1}
        self.w.on("alice", "plan", self.file)
        self.w.on("alice", "change", "sign", self.waiting("alice"))
        self.w.sign("bob", change=self.waiting("bob"))
        self.w.settle()

        known = "As before, alice or bob alone can read a secret that is stored later. --full says how."
        self.assertIn(known, section(self.typed("add --team shop/=erin", "erin"), "Warnings"))
        self.assertNotIn("As before", self.typed("remove web-3"))

    def step_7_an_unused_workload_and_lifts(self):
        w = self.w
        w.enroll("web-6", tpm=False)
        with self.edited() as (network, _):
            network["workloads"].append(w.described["workloads"][-1])
        w.on("c1", "revoke", "web-3")
        w.on("c1", "revoke", "--member", "bob")
        w.on("c1", "halt", "policy/carol", code=2)  # the fitted policy stays open
        w.on("c1", "revoke", "n5")
        self.planned("--lift-revocation", "web-3", "--lift-revocation", "bob", "--lift-revocation", "n5", "--lose-log")
        self.planned("--lift-halt", "policy/carol")
        self.planned("--drop-revoked", "web-3")
        self.planned("--reset-clock")

    def step_8_no_kind_lacks_a_case(self):
        formats = sorted(set(kinds()))
        unseen = set(formats) - {kind_of(line, formats) for line in self.lines}
        self.assertEqual(sorted(kind[:60].strip() for kind in unseen), sorted(OTHER_KINDS))
        self.assertEqual({name for name, body in functions() if re.search(READS_MODE, body)}, SHORTENING)


if __name__ == "__main__":
    unittest.main()
