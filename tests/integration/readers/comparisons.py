# comparisons: hold what the product says against what really opens. Each yields its disagreements.
import dataclasses
import json

import sentences
from callers import CALLERS, FLEET, HOST, of_kind
from finding_names import findings_named
from follower import becomes_true
from world import PATIENCE


@dataclasses.dataclass
class State:
    """What has really opened at one moment, with the records of that moment."""
    openers: dict  # by secret and kept version
    with_token: dict  # the same for the hosts that open only if they show a token
    policy_of: dict
    policies: dict
    halted: set  # policies
    revoked: set

    @classmethod
    def of(cls, net):
        net.read_policies()
        halted = set(filter(net.is_halted, net.prefixes))
        return cls(net.try_all(), net.try_hosts_with_tokens(), net.secrets | net.kept, dict(net.policies), halted, set(net.revoked))

    def counting_tokens(self):
        return dataclasses.replace(self, openers={secret: callers | self.with_token[secret] for secret, callers in self.openers.items()})

    def opened(self, caller, policy):
        return {secret for secret, under in self.policy_of.items() if under == policy and caller in self.openers[secret]}

    def closed(self):
        return {secret for secret, callers in self.openers.items() if not callers}

    def under_halt(self):
        return {secret for secret, policy in self.policy_of.items() if policy in self.halted}

    def has_own_secrets(self, policy):
        return policy in self.policies and bool(self.policies[policy].terms_of("own_secrets"))

    def could_show(self, caller, policy):
        """Is a secret stored that this caller would open if the policy admitted it?"""
        own_name = CALLERS[caller].own_name
        secrets = [secret for secret, under in self.policy_of.items() if under == policy]
        return any(not self.has_own_secrets(policy) or not own_name or f"/{own_name}/" in secret for secret in secrets)

    def __str__(self):
        return "".join(f"    {secret} (policy {self.policy_of[secret]}): {' '.join(sorted(callers)) or 'nobody'}\n"
                       for secret, callers in self.openers.items())


def revoked_machines(*states):
    """No command names them where it names their fleet."""
    return {name for state in states for name in state.revoked if CALLERS[name].kind == FLEET}


def newly_closed(before, after):
    """A secret also counts if its readers now need a token, which they have done without."""
    had, has = before.counting_tokens().openers, after.counting_tokens().openers
    return {secret for secret in after.closed() if had.get(secret) and (not has[secret] or before.openers[secret] & has[secret])}


# ---- reports about the present

def outages_in(report):
    return {row["name"] for row in report["secrets"] if row["lacks"]}


def compare_status(net, state, report):
    """A secret that nobody opens is an outage, or is in the note that its policy admits no workload yet."""
    closed, outages = state.closed() & net.secrets.keys(), outages_in(report)
    said = "\n".join(f"{row['state']}: {row['text']}" for row in report["findings"] if row["state"] != "warning")
    if outages - closed:
        yield f"status says that {outages - closed} cannot be opened:\n{said}"

    shortages = [row for row in findings_named(report, "approvers-too-few") if row["state"] == "outage"]  # even if others still open
    for text in (row["text"] for row in shortages):
        if any(state.opened(caller, sentences.policies_in(net, text)[0]) for caller in sentences.unapproved_in(net, text)):
            yield f"a caller opens a secret, although status says: {text}"
    if (report["state"] == "outage") != bool(outages or shortages):
        yield f"the verdict is {report['state']}, and the secrets with an outage are {outages}:\n{said}"

    unexplained = closed - outages
    for row in findings_named(report, "secret-no-workload"):
        policy, first, count = sentences.unadmitted_in(net, row["text"])
        real = {secret for secret in unexplained if net.secrets[secret] == policy}
        if first not in real or count != len(real):
            yield f"under policy {policy}, nobody opens {real}, but status says: {row['text']}"
        unexplained -= real
    if unexplained:
        yield f"nobody opens {unexplained}, and status does not say so:\n{said}"
    if sentences.ANYBODY in json.dumps(report):
        yield f"status says that anybody can read a secret: {report['access']}"


def compare_metric(net, state, report):
    """The nodes count once a second, and leave out the halted policies."""
    expected = (outages_in(report) & state.closed()) - state.under_halt()
    if not becomes_true(lambda: set(net.closed_counts().values()) == {len(expected)}, 2 * PATIENCE):
        yield f"secrets_closed is {net.closed_counts()}, and should count {expected or 'nothing'}"


def compare_show(net, state, report):
    """If it calls a secret closed, its list is about the time after the outage."""
    for secret, (text, shown) in net.show_all().items():
        real = state.openers[secret]
        for is_closed, listed in {(is_closed, frozenset(listed)) for is_closed, listed in
                                  (sentences.shown_in(net, text), sentences.shown_in_json(net, shown))}:
            if (set() if is_closed else listed - revoked_machines(state)) != real or (secret in outages_in(report) and not is_closed):
                yield f"`secret show {secret}` lists {sorted(listed)} (closed: {is_closed}), and it opens for {sorted(real)}:\n{text}"

        if state.with_token[secret] and sentences.WITH_TOKEN not in text:
            yield f"`secret show {secret}` does not say that its hosts need a token:\n{text}"

        guests = {name for name in real if CALLERS[name].kind != HOST}
        if "closed" not in shown and shown["admits_unenrolled"] != bool(guests):
            yield f"`secret show {secret} --json` has admits_unenrolled: {shown['admits_unenrolled']}, and it opens for {sorted(real)}"
        if shown["tpm_check"]["policy_checked"] and real - {name for name in shown["tpm_check"]["workloads"] if CALLERS[name].has_tpm}:
            yield f"`secret show {secret} --json` has {shown['tpm_check']}, and it opens for {sorted(real)}"
        if sentences.ANYBODY in text + json.dumps(shown):
            yield f"`secret show {secret}` says that anybody can read it:\n{text}"


# ---- sentences about a change

def may_hedge(policy, caller):
    """No command knows a caller's address, the time, its vouchers, or the PCRs of its TPM."""
    has_pcrs = CALLERS[caller].has_tpm and policy.evidence_of("tpm2")
    return bool(has_pcrs or any(map(policy.terms_of, ("network", "time", "vouched"))))


def is_true(claim, caller, before, after):
    """All callers meet the conditions that a command cannot know, so "may open" must come true too."""
    if sentences.WITH_TOKEN in claim.sentence or not (claim.is_gain or sentences.WITHOUT_TOKEN in claim.sentence):
        before, after = before.counting_tokens(), after.counting_tokens()
    had, has = before.opened(caller, claim.policy), after.opened(caller, claim.policy)
    if claim.is_gain:
        is_shown = has - had or (has and claim.reader.pattern != caller) or not after.could_show(caller, claim.policy)
        return is_shown and (not claim.is_hedged or may_hedge(after.policies[claim.policy], caller))
    return not has and (had or not before.could_show(caller, claim.policy))


def compare_claims(net, claims, before, after, exempt):
    for claim in claims:
        callers = claim.reader.callers(net) - sentences.callers_of(net, claim.exceptions) - exempt(claim)
        wrong = {caller for caller in callers if not is_true(claim, caller, before, after)}
        if wrong and (wrong == callers or claim.reader.kind != "stranger"):
            yield f"this is not true of {sorted(wrong)}: {claim.sentence}"


def compare_refused(net, claims, after):
    for claim in claims:
        if wrong := [caller for caller in claim.reader.callers(net) if after.opened(caller, claim.policy)]:
            yield f"this is not true of {sorted(wrong)}: {claim.sentence}"


def find_unsaid(net, text, claims, before, after, policy, is_explained=lambda caller, is_gain: False):
    """The sentence about `own_secrets` is enough for a caller that keeps the secrets below its name."""
    for caller in sorted(net.callers):
        had, has = before.opened(caller, policy), after.opened(caller, policy)
        for is_gain, secrets in ((True, has - had), (False, had - has)):
            is_named = any((claim.policy, claim.is_gain) == (policy, is_gain) and caller in claim.reader.callers(net) for claim in claims)
            own_name = CALLERS[caller].own_name
            keeps_own = own_name and not any(f"/{own_name}/" in secret for secret in secrets)
            is_limited = keeps_own and sentences.explains_own_secrets(net, text, policy, caller, is_gain)
            if secrets and not (is_named or is_limited or is_explained(caller, is_gain)):
                yield f"nothing says that {caller} {'gains' if is_gain else 'loses'} {sorted(secrets)} (policy {policy})"


def compare_availability(net, description, before, after):
    closed = newly_closed(before, after)
    versions, policies = sentences.unavailable_in(net, description)
    untried = after.under_halt() | before.under_halt()
    if versions - closed - untried:
        yield f"{versions - closed} is said to close, and does not"
    if unaffected := set(filter(policies.get, policies)) - {after.policy_of[secret] for secret in closed | untried}:
        yield f"values of {unaffected} are said to become unavailable, and none does"
    if unsaid := {secret for secret in closed - versions if after.policy_of[secret] not in policies}:
        yield f"nothing says that {unsaid} becomes unavailable"
    if closed and sentences.NONE_UNAVAILABLE in description:
        yield f"{closed} closes, and none is said to become unavailable"


def compare_description(net, description, before, after):
    """Nothing can be tried under a policy that stays halted."""
    untried = before.halted & after.halted
    claims = [claim for claim in sentences.claims_in(net, description) if claim.policy not in untried]

    yield from compare_claims(net, claims, before, after, lambda _: revoked_machines(before, after))
    yield from compare_refused(net, sentences.refusals_in(net, description), after)
    lifts_machine = revoked_machines(before) != revoked_machines(after)
    if before.halted != net.prefixes.keys() and not lifts_machine:  # The lifts of the network's halt and of a machine name no prefixes.
        for policy in net.prefixes:
            yield from find_unsaid(net, description, claims, before, after, policy)
    yield from compare_availability(net, description, before, after)
    if sentences.ANYBODY in description:
        yield "it is not true that anybody can read a secret"


def compare_audit(net, policy, text, before, after):
    """The audit names readers as the policy does. It does not know who is revoked, who matches a pattern, or who has a TPM."""
    if policy in before.halted | after.halted:
        return

    versions = [state.policies[policy] for state in (before, after) if policy in state.policies]
    lacks_approvers = net.revoked_approvers and any(version.terms_of("approvals") for version in versions)
    checks_tpms = any(version.evidence_of("tpm2") for version in versions)
    without_tpm = {name for name in of_kind(HOST) if checks_tpms and not CALLERS[name].has_tpm}

    def exempt(claim):
        is_pattern = claim.reader.kind == HOST and "*" in claim.reader.pattern
        return net.callers if is_pattern or lacks_approvers else before.revoked | after.revoked | without_tpm

    def is_explained(caller, is_gain):
        return lacks_approvers or (caller in without_tpm and sentences.explains_evidence(text, is_gain))

    claims = sentences.claims_in(net, text, policy)
    yield from compare_claims(net, claims, before, after, exempt)
    yield from compare_refused(net, sentences.refusals_in(net, text, policy), after)
    yield from find_unsaid(net, text, claims, before, after, policy, is_explained)


# ---- refusals

def compare_put(net, secret, refusal, before, after):
    pairs = (before, after), (before.counting_tokens(), after.counting_tokens())
    lost = {caller for old, new in pairs for caller in old.openers.get(secret, set()) - new.openers[secret]}
    if lost and not refusal:
        yield f"the put takes {secret} from {sorted(lost)}, and needs no --allow-outage"
    if not refusal or before.policy_of.get(secret) in before.halted:
        return

    named = sentences.losers_in(net, refusal) - revoked_machines(after)
    if not lost and after.openers[secret]:
        yield f"the put takes {secret} from nobody, and is refused: {refusal}"
    elif lost != named and after.policy_of[secret] not in after.halted:
        yield f"the put takes {secret} from {sorted(lost)}, and its refusal names {sorted(named)}: {refusal}"


def compare_revocation(net, warnings, before, after):
    named, closed = sentences.closed_in(net, warnings) - before.under_halt(), newly_closed(before, after)
    if named != closed:
        yield f"the revocation closes {closed or 'nothing'}, and warns: {warnings}"


def compare_ending(change, after):
    for secret, callers in after.openers.items():
        if left := {caller for caller in callers if change.ends(caller, secret)}:
            yield f"the command has left {secret} open for {sorted(left)}"


def compare_refusal(change, refusal, before, after):
    """The removal of a policy is refused even for secrets that have no reader now, because none could be added afterwards."""
    closed = newly_closed(before, after)
    locked = {secret for secret in closed if before.counting_tokens().openers[secret] - change.also_removes}
    is_deliberate = change.removes_reader or change.revokes
    if refusal and is_deliberate:
        yield f"the removal of a named reader is refused: {refusal}"
    elif refusal and not closed and not after.under_halt():
        yield f"nothing closes, and the change is refused: {refusal}"
    elif locked and not refusal and not is_deliberate:
        yield f"{locked} closes for everybody as a side effect, and the change is not refused"
