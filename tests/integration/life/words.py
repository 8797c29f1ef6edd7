# words: holds what a command has printed against the record.
import contextlib
import itertools
import re

from allowed import allow
from applications import access_in, section
from record import NEEDED_NODES
from wording import weakened

LAST_WORKLOAD = "unavailable, because no workload"
FIT = "`enfilade add --fit "


def names_in(text):
    return set(re.findall(r"[\w/-]+(?:\.[\w/-]+)*", text))


def check_put(record, policy, done, off):
    """Returns the new version's number, and its tolerance once the nodes in `off` are back. Without a workload, put names no tolerance."""
    number, named = re.search(r"version (\d+), under policy ([\w.-]+)\.", done.out).groups()
    tolerance = int((re.findall(r"It tolerates (\d+)", done.out) or [0])[0])
    rules = record.policies[policy]
    assert named == policy, f"the value must get policy {policy}:\n{done.out}"
    if not record.failed and not off and rules.kernels:
        assert tolerance >= rules.tolerance, f"no description has said that new values tolerate less:\n{done.out}{done.err}"
        rules.tolerance = tolerance
    return int(number), tolerance if record.failed else rules.tolerance


def may_be_rivals(record, change, step):
    """The same command plans other documents once the network has changed. Other commands must have a subject in common."""
    def subjects(text):
        names = set(re.split("[ ,]", text)[1:])
        names |= {target for name in names & record.kernels.keys() for target in record.targets(name)}
        return names | {record.policies[name[7:]].prefix for name in names if name[7:] in record.policies}
    return subjects(change.step) & subjects(step)


def closes_only_forgotten(record, description):
    """Nothing repairs the versions of a removed policy, so a later change of nodes needs people to give them up."""
    closing = set(re.findall(r"Secret (\S+) of \S+ closes", description))
    if not closing or closing & {*record.current, *record.hidden}:
        return False
    allow("removed policy", record.has_removed_policy, description)
    return True


def check_access(description, real, policies):
    named = {row for row in access_in(description) if row[3] in policies and row[2] == policies[row[3]].prefix}
    if "could not be listed" in description:  # An owner who is no administrator sees only their own secrets.
        allow("unlisted versions", named <= real, f"{named - real} is not true:\n{description}")
    else:
        assert named == real, f"{named - real} is not true, and {real - named} is not said:\n{description}"


def check_availability(record, description, abandoned):
    """`abandoned` are the policies that have lost their last workload."""
    said = section(description, "Secrets")
    named = {name for line in said.splitlines() if LAST_WORKLOAD in line for name in re.findall(r"\(policy ([\w.-]+)\)", line)}
    closed = abandoned & {version.policy for version in record.current.values()}
    assert named & record.used().keys() <= abandoned, f"{named - abandoned} keep a workload:\n{description}"
    if "could not be listed" not in description:
        assert not closed or (closed <= named and "None becomes unavailable" not in said), f"nobody can open {closed} now:\n{description}"


def note_weakening(record, description):
    for secret, tolerance, numbers in weakened("\n".join(re.findall(r".* node failures? instead .*", description))):
        for version in record.stored_versions(secret):
            if str(version.number) in names_in(numbers):
                version.tolerance = min(version.tolerance, int(tolerance))

    if "if they were restored" in description:
        for version in itertools.chain(*record.hidden.values()):
            version.tolerance = 0

    for prefixes, tolerance in re.findall(r"New values of (.*?) tolerate (\d+) node failure", section(description, "What becomes weaker")):
        for prefix in names_in(prefixes) & record.owners.keys():
            record.policies[record.own(prefix)].tolerance = int(tolerance)
            assert FIT in description or prefix not in record.unfitted(), f"a fit would help {prefix}:\n{description}"


def check_fit(description, old, new):
    before, after = NEEDED_NODES[old.node_count], NEEDED_NODES[new.node_count]
    is_said = f"need {after} nodes instead of {before}" in section(description, "What becomes weaker")
    assert is_said == (after < before), f"new values need {after} nodes, and have needed {before}:\n{description}"


@contextlib.contextmanager
def held_against(record, descriptions):
    """Within this context, the record gets a change. Each description must name each difference in access, and no other."""
    earlier, before, revoked, halted = record.used(), record.admitted(), set(record.revoked), record.halted
    yield
    policies = {name: policy for name, policy in record.used().items() if name in earlier and not policy.is_fleet}
    after = record.admitted()
    real = {(workload, (workload, name) in after, policies[name].prefix, name) for workload, name in before ^ after if name in policies}
    abandoned = {name for _, name in before if name in policies} - {name for _, name in after}
    record.access_changes += [(workload, is_gain, name) for workload, is_gain, _, name in real  # A revocation or a halt changes no policy.
                              if workload not in record.revoked | revoked and record.halted == halted]
    for description in descriptions:
        check_access(description, real, policies)
        check_availability(record, description, abandoned)
        note_weakening(record, description)
