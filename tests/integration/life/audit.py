# audit: holds the report, the feed and the proofs against the test's own record of openings and changes.
import collections
import json
import time

import proofs
import words
from allowed import allow
from enfilade_ref import strict
from follower import becomes_true
from record import Opening, proven_name
from world import PATIENCE, until


def assert_same(source, listed, made):
    assert listed == made, f"{source} omits {dict(made - listed)}, and invents {dict(listed - made)}"


def opener_in(row, key):
    """A fleet's machine is the subject, and its name begins with its host's."""
    return row.get("subject", "").partition(".")[0] or row.get(key)


class Audit:
    """Alice runs the feed for the whole test, and asks for the report and the proofs."""

    def __init__(self, people):
        self.people, self.record = people, people.record
        people.net.pass_time(2)  # The period begins after the openings and changes of the setup.
        self.since = strict.time_text(self.now_ms() // 1000 * 1000)
        self.feed = people.net["alice"].start(f"enfilade audit report --follow --cursor feed.cursor --since {self.since}")
        until(lambda: people.net["alice"].run("ls feed.cursor.seen/*", code=None).code == 0, 20, "the feed has seen the first documents")
        self.known = self.current_documents()

    def now_ms(self):
        return int((time.time() + self.people.net.ahead_s) * 1000)

    def current_documents(self):
        rows = [document for node in self.people.report()["nodes"] for document in node.get("documents", ())]
        return {(row["type"], row["version"]) for row in rows if row["type"] in ("root", "roster", "inventory")}

    def note_documents(self):
        """A step can publish two rosters, of which this sees only the second."""
        self.record.documents |= self.current_documents() - self.known

    def events(self, kind):
        assert not self.feed.has_ended(), self.feed.output()
        events = [json.loads(line) for line in self.feed.read(1).splitlines(keepends=True) if line.endswith("\n")]
        assert not [event for event in events if event["event"] == "altered"], self.feed.output()
        return [event for event in events if event["event"] == kind]

    def without_unreleased(self, listed, made):
        """Members log their grants before they learn that too few mirrors answer, so an opening that has failed can count as granted."""
        return listed - collections.Counter({key: count for key, count in (listed - made).items() if key[:2] in self.record.interrupted})

    def check_report(self):
        done = self.people.do("alice", f"audit report --json --since {self.since}", code=None)
        assert done.code == 0, (done.err, [row for row in json.loads(done.out) if row.get("false_details")])
        rows = [row for row in json.loads(done.out) if row["outcome"] == "granted"]
        listed = collections.Counter((opener_in(row, "device"), row["secret"], row["version"]) for row in rows)
        made = collections.Counter(opening[:3] for opening in self.record.openings.elements())
        assert_same("the report", self.without_unreleased(listed, made), made)
        return {row["walk"] for row in rows}

    def check_feed(self, granted):
        """The feed has one event for each node's grant, also of walks that did not get enough of them."""
        def listed():
            walks = {event["walk"]: event for event in self.events("grant") if event["walk"] in granted and "secret" in event}
            events = collections.Counter(Opening(opener_in(event, "workload"), *map(event.get, Opening._fields[1:])) for event in walks.values())
            return self.without_unreleased(events, self.record.openings)

        becomes_true(lambda: listed() == self.record.openings, 20 * PATIENCE)
        assert_same("the feed", listed(), self.record.openings)

    def check_changes(self, source, rows):
        """Each document that people have made is listed once, with the signers of one of their changes, and with who gained or lost access."""
        record = self.record
        listed = collections.Counter((row["type"], row["version"]) for row in rows if row["type"] != "policy")
        assert_same(source, listed, collections.Counter(record.documents | {key for key in listed if key[0] == "roster"} - self.known))
        for row in rows:
            if not row.get("verified", True):
                allow("replaced inventory", row["type"] == "inventory" and ("inventory", row["version"] + 1) in listed, row)
                continue
            signers = {name.rpartition("/")[2] for name in row["signers"]}
            assert signers and any(signers <= set(change.signed) for change in record.changes.values()), f"nobody has signed this in {source}: {row}"

        for workload, is_gain, policy in record.access_changes:
            about = [row for row in rows if (row["type"], row.get("name")) == ("policy", policy)]
            if is_gain and workload in record.reused:  # A policy that still lists the name does not change.
                about += [row for row in rows if row["type"] == "inventory"]
            said = " ".join(line for row in about for line in row["changes"])
            assert workload in words.names_in(said), f"{source} does not say that {workload} {'gains' if is_gain else 'loses'} {policy}: {said}"

    def check_rules(self):
        done = self.people.do("alice", f"audit report --json --outcome changed --since {self.since}", code=None)
        assert done.code == 0, done.err
        rows = [row for row in json.loads(done.out) if "type" in row]
        assert all(row["confirmed"] for row in rows), rows
        self.check_changes("the report", rows)

        def in_feed():
            return [event for event in self.events("change") if event["type"] != "status"]

        def named(changes):
            """The feed has a further event if an owner signs a policy later."""
            return collections.Counter({(change["type"], change.get("name", ""), change["version"], change["document_hash"]) for change in changes})

        becomes_true(lambda: named(in_feed()) == named(rows), 20 * PATIENCE)
        assert_same("the feed, compared with the report,", named(in_feed()), named(rows))
        self.check_changes("the feed", in_feed())

    def make_proof(self, policy):
        done = self.people.do("alice", f"audit report --policy {policy} --since {self.since} --proof audit.proof --json", code=None)
        assert proofs.result_of(done).summary, done.out + done.err
        return proofs.result_of(done).summary

    def check_proof(self, policy, granted):
        root, roster = proofs.hashes_in(self.people.do("c1", "network status --local", code=None).out)
        self.make_proof(policy)
        done = self.people.do("alice", f"audit verify audit.proof --root {root} --roster {roster} --json", code=None)
        result = proofs.result_of(done)
        assert result.code == 0, done.err

        listed = collections.Counter((row.get("workload"), row["secret"]) for row in result.walks
                                     if row["walk"] in granted and row["outcome"] != "partial")
        made = collections.Counter((proven_name(opening.workload), opening.secret) for opening in self.record.openings.elements()
                                   if opening.policy == policy)
        assert_same(f"the proof for {policy}", self.without_unreleased(listed, made), made)
        invented = [row for row in result.walks if row["outcome"] == "granted" and row["walk"] not in granted]
        assert not invented, f"the proof for {policy} invents {invented}"

    def check(self):
        """While a node has failed for good, the answers may have gaps, so the next check covers that time."""
        if self.record.failed:
            return
        granted = self.check_report()
        self.check_feed(granted)
        self.check_rules()
        for policy in sorted({opening.policy for opening in self.record.openings}):
            self.check_proof(policy, granted)
