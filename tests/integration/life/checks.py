# checks: try what really works after a step, and hold the record and the product's reports against that.
import itertools
import re

from allowed import allow
from finding_names import findings_named
from record import COPY, ENDINGS, proven_name
from words import FIT, names_in
from world import until

LOST = r"change (\w+) was not applied, because"


def opens(people, workload, secret, options=""):
    done = people.net.opens(workload, secret, options)
    assert done.code != 0 or done.out == people.record.current[secret].value, f"{workload} gets the wrong value of {secret}: {done}"
    is_unseen = done.code == 2 and workload in people.record.machines and not people.record.policy_of(secret).is_fleet
    if done.code not in (0, 3) and not is_unseen:  # Only a refusal counts as no.
        allow("too many failures", people.record.failed or people.off, f"{workload}, {secret}: {done}")
        people.record.interrupted |= {(workload, secret), (proven_name(workload), secret)}
    return done.code == 0


def check_access(people):
    """Every workload tries every secret. Returns the secrets that have opened for nobody."""
    record, closed = people.record, set()
    for secret, version in record.current.items():
        real = {workload for workload in [*record.kernels, *record.machines] if opens(people, workload, secret)}
        expected = record.openers(secret)
        if real != expected:
            said = f"{secret} (policy {version.policy}) opens for {sorted(real)}, and people have asked for {sorted(expected)}"
            assert real < expected and record.failed, said
            allow("too many failures", len(record.failed) > version.tolerance or record.replacement, said)
        closed |= set() if real else {secret}

    for workload in people.enrolling.keys() - record.kernels.keys():  # Its change waits, was cancelled or is lost.
        assert all(people.net.opens(workload, secret).code != 0 for secret in record.current), f"{workload} was never added, and opens a secret"
    return closed


def check_closed(people):
    """A copied key, a former machine, a withdrawn version and a removed one open nothing. Network.opens tries the replaced keys."""
    record = people.record
    for workload, secret in itertools.product(record.copied_keys, record.current):
        assert people.net.opens(workload, secret, COPY).code != 0, f"a copy of the key of {workload} opens {secret}"
    for machine, secret in itertools.product(record.shut_out, record.current):
        assert people.net.opens(machine, secret).code != 0, f"{machine} is shut out of the fleet, and opens {secret}"
    for workload, (secret, versions) in itertools.product([*record.kernels, *record.machines], record.hidden.items()):
        number = versions[-1].number
        done = people.net.opens(workload, secret, f"--version {number}")
        assert done.code != 0, f"{workload} opens the withdrawn or removed version {number} of {secret}"


def check_status(record, report, closed):
    said = "\n".join(f"{row['state']}: {row['text']}" for row in report["findings"]) + f"\n{report['secrets']}"
    outages = names_in(" ".join(row["text"] for row in report["findings"] if row["state"] == "outage"))
    named = {row["name"] for row in report["secrets"] if row["lacks"]} | (outages & record.current.keys())
    assert named <= closed, f"{named - closed} opens:\n{said}"
    assert closed or report["state"] != "outage", f"every secret opens:\n{said}"
    assert not named or report["state"] == "outage", f"{named} does not open, but the verdict is {report['state']}:\n{said}"

    for secret in closed - named:
        policy = record.policy_of(secret)
        allow("refused workload" if policy.kernels else "no workload", not record.openers(secret), f"{secret} does not open:\n{said}")

    if not record.failed and not record.halted:
        fewer = [row["name"] for row in report["secrets"] if row["name"] not in closed and row["bears"] < record.current[row["name"]].tolerance]
        assert not fewer, f"nothing has said that {fewer} would tolerate fewer failures:\n{said}"


def check_advised_fits(record, report):
    advice = [row["text"] for row in findings_named(report, "policy-weak", "policy-no-spare") if FIT in row["text"]]
    advised = {prefix for text in advice for prefix in names_in(text.partition(FIT)[2]) & record.owners.keys()}
    if (record.replacement and not record.failed) or record.halted == "network":  # After a failure, it may have been given up.
        assert not advice, f"status advises a fit during a replacement or a halt: {advice}"
    elif not record.failed and not record.halted:
        assert advised == record.unfitted(), f"a fit is due for {record.unfitted()}, and status advises: {advice}"
        repeated = [row["text"] for row in report["findings"] if "fit the policy" in row["text"]]
        assert advised or not repeated, f"every policy fits the network, but: {repeated}"


def check_changes(people, report):
    """The signer deletes changes some time after they have ended, so those may be missing."""
    record, listed = people.record, people.listed("--all")
    notes = people.do("bob", "change list").out + "\n".join(row["text"] for row in report["findings"])
    assert set(re.findall(LOST, notes)) <= record.changes.keys(), f"nobody has proposed this:\n{notes}"
    for name, change in record.changes.items():
        state = listed.get(name)
        if name in re.findall(LOST, notes):
            assert "outdated" in change.states and state in ("outdated", None), \
                f"change {name} ({change.step}) is {state}, but: {re.search(f'change {name} was not applied.*', notes)[0]}"
        assert state in change.states or (not state and change.states & ENDINGS and (record.failed or "waiting" not in change.states)), \
            f"`change list --all` calls change {name} ({change.step}) {state}, but it is {' or '.join(sorted(change.states))}"

        if state == "outdated" and "waiting" in change.states:
            who = next(who for who in people.administrators if who not in change.signed[:2])
            assert people.do(who, f"change sign {name}", code=None).code != 0, f"change {name} is called lost, and {who} can still sign it"
            is_repeated = [other.step for other in record.changes.values()].count(change.step) > 1
            if change.states == {"waiting", "outdated"} and not is_repeated and not record.failed:
                until(lambda name=name: name in re.findall(LOST, people.do("bob", "change list").out), 5, f"a note says that {name} is lost")
        if state in ENDINGS:
            change.states = {state}


def check_all(people):
    check_closed(people)
    closed = check_access(people)
    report = people.report()
    check_status(people.record, report, closed)
    check_advised_fits(people.record, report)
    check_changes(people, report)


def check_redundancy(people, is_thorough):
    """Stops one seeded set of nodes, or each set in turn. The stored values must open, and so must those that are put before and meanwhile."""
    record = people.record
    prefixes = [prefix for prefix in record.owners if record.policies[record.own(prefix)].tolerance]
    probes = {f"{prefix}probe{next(people.numbers)}": record.own(prefix) for prefix in people.random.sample(prefixes, min(len(prefixes), 1))}
    for secret, policy in probes.items():
        people.store(secret, policy)

    def assert_opens(secret, nodes):
        for workload in sorted(record.openers(secret))[:1]:
            assert opens(people, workload, secret), f"{secret} does not open without {nodes}: {people.net.transcript[-1]}"

    count = min((version.tolerance for version in record.current.values() if version.tolerance), default=0)
    promised = [secret for secret, version in record.current.items() if version.tolerance]
    sets = list(itertools.combinations(record.nodes, count)) if count else []
    for nodes in sets if is_thorough else people.random.sample(sets, min(len(sets), 1)):
        with people.stopped(*nodes):
            for secret in promised:
                assert_opens(secret, nodes)
            for secret, policy in probes.items():
                people.store(f"{secret}-{nodes[0]}", policy)
                assert_opens(f"{secret}-{nodes[0]}", nodes)

    for secret in [secret for secret in record.current if secret.startswith(tuple(probes))]:
        people.discard(secret)
