# sentences: reads the product's sentences about who can open a secret. No other file here knows their words.
import dataclasses
import fnmatch
import re

from callers import ACCOUNT, CALLERS, FLEET, HOST, TOKEN

ANYBODY = "who can connect to the nodes"
NONE_UNAVAILABLE = "None becomes unavailable"
TPM_CHECK_ENDS = "The TPM check no longer protects"
WITH_TOKEN, WITHOUT_TOKEN = "only with a token", "without a token"
TOKEN_ON_ANY_HOST = "from any enrolled workload that has it"
ENROL_AGAIN = "enfilade enroll INVITATION"
OUTAGE_REFUSAL = r"--allow-outage|would close"

ACCESS = r"(?m)^ *(?P<who>\S.*?) (?P<verb>can now|can no longer|may) open (?P<rest>.*)"
NO_ACCESS = (r"(?m)^ *The nodes refuse .* that has only (?P<who>.*), because .* cannot open (?P<rest>.*)",
             r"(?m)^ *(?!The nodes refuse)(?P<who>\S.*?) cannot open (?P<rest>.*)")
POLICY = r"\bpolicy of (\S+/)|\b[Pp]olicy (?!of )([\w-]+)"
ACCOUNT_OF = r"(?:[Tt]he service account (\S+)|[Ee]ach service account) of the namespace shop"
# Each phrase gives the kind of a reader, and the pattern of its names.
READERS = ((r"[Tt]he holder of the provisioning key (\w+) and each machine that it has certified", FLEET, "{}"),
           (r"(?:the fleet of|a certificate from the provisioning) key (\w+)", FLEET, "{}"),
           (ACCOUNT_OF, TOKEN, ACCOUNT + "{}"),
           (r"(?:[Aa] caller with )?a token for (\S+[^\s,])", TOKEN, "{}"),
           (r"[Cc]allers that are not enrolled()", "stranger", "{}"),
           (r"No enrolled workload()", None, ""),
           (r"Each enrolled workload()", HOST, "{}"),
           (r"(?<![\w*-])([a-z]*\*?-[\d*]|\*)(?![\w*-])", HOST, "{}"))


@dataclasses.dataclass(frozen=True)
class Reader:
    kind: str
    pattern: str

    def callers(self, net):
        if self.kind == "stranger":
            return {name for name in net.callers if CALLERS[name].kind != HOST}
        return {name for name in net.callers if CALLERS[name].kind == self.kind and fnmatch.fnmatchcase(net.reader_of(name), self.pattern)}


@dataclasses.dataclass(frozen=True)
class Claim:
    reader: Reader
    policy: str
    is_gain: bool
    is_hedged: bool
    sentence: str
    exceptions: tuple = ()  # the readers that keep their access, although a pattern loses it


def readers_in(text):
    """Returns the readers, and the rest of the text."""
    found = []
    for phrase, kind, form in READERS:
        found += [Reader(kind, form.format(match[1] or "*")) for match in re.finditer(phrase, text) if kind]
        text = re.sub(phrase, "", text)
    return found, text


def only_readers_in(text):
    found, rest = readers_in(text)
    assert not re.sub(r"\band\b|[,\s]", "", rest), f"the test does not know these readers: {text}"
    return found


def callers_of(net, readers):
    return set().union(*(reader.callers(net) for reader in readers))


def policies_in(net, text):
    return [name or net.own_policy(prefix) for prefix, name in re.findall(POLICY, text)]


def claims_in(net, text, policy=None):
    """`policy` is the one that the whole text is about, if any."""
    claims = []
    for match in re.finditer(ACCESS, text):
        rest, _, kept = match["rest"].partition(". It stays open for ")
        exceptions = tuple(Reader(kind, name) for name in re.split(", | and ", kept.rstrip(".")) for kind in (HOST, TOKEN))
        claims += [Claim(reader, policy or policies_in(net, rest)[0], match["verb"] != "can no longer", match["verb"] == "may", match[0].strip(),
                         exceptions) for reader in only_readers_in(match["who"])]
    return claims


def refusals_in(net, text, policy=None):
    """Returns the claims that a reader cannot open a policy's secrets, whether or not it could before."""
    return [Claim(reader, policy or policies_in(net, match["rest"])[0], False, False, match[0].strip())
            for phrase in NO_ACCESS for match in re.finditer(phrase, text) for reader in only_readers_in(match["who"])]


def losers_in(net, refusal):
    """Returns the callers that the refusal of a put names."""
    return callers_of(net, only_readers_in("".join(re.findall("because (.*) could no longer open it", refusal))))


def halts_in(output):
    return set(re.findall(r"--lift-halt ([\w/-]+)", output))


def further_target_in(refusal):
    """Returns the policy whose pattern would admit a new host too, if `add` asks for it."""
    return "".join(re.findall(r"If that is intended, add (policy/[\w-]+) to --for", refusal)[:1])


def explains_own_secrets(net, text, policy, caller, is_gain):
    limit = f"{'no longer' if is_gain else 'now'} limited to what is below their own name"
    of_all = re.findall(f"The readers of (.*) are {limit}", text)
    of_some = [rest for who, rest in re.findall(f"(?m)^ *(.*): access to (.*) is {limit}", text) if caller in callers_of(net, only_readers_in(who))]
    return policy in policies_in(net, " ".join(of_all + of_some))


def explains_evidence(audited, is_gain):
    return bool(re.search(f"(?m)^{'Weaker' if is_gain else 'Stricter'}: .*(evidence|TPM)", audited))


def version_named(net, secret, number):
    kept = f"{secret} --version {number}"
    return kept if kept in net.kept else secret


def closed_in(net, warnings):
    """Returns the secrets and kept versions that `revoke` calls closed."""
    return {version_named(net, secret, number) for number, secret in re.findall(r"version (\d+) of (\S+) is now closed", warnings)}


def unavailable_in(net, description):
    """Returns the secrets and kept versions that are named as closing, and the policies whose values are.

    Each policy has False if the sentence is only about what one reader opens there, which may be nothing."""
    versions, policies = set(), {}
    for line in description.partition("\nSecrets\n")[2].partition("\n\n")[0].splitlines():
        if closing := re.match(r" *Secret (\S+) of \S+ closes.*\(version (\d+)\)", line):
            versions.add(version_named(net, *closing.groups()))
        elif "unavailable" in line and NONE_UNAVAILABLE not in line:
            policies[policies_in(net, line)[0]] = not line.lstrip().startswith("What ")
    return versions, policies


def shown_in(net, text):
    """Returns whether `secret show` calls the current version closed, and the callers that it lists."""
    lines = re.search(r"(?m)^Workloads that can open it.*\n((?:  .*\n)*)", text)[1].splitlines()
    listed = [reader for line in lines if not line.startswith("  But ") for reader in only_readers_in(line.partition(", but " + WITH_TOKEN)[0])]
    return "No workload can open it now" in text, callers_of(net, listed) - unapproved_in(net, "\n".join(lines))


def shown_in_json(net, shown):
    listed = [Reader(HOST, name) for name in shown["workloads"]]
    for subject in shown["subjects"]:
        listed += only_readers_in(subject) if subject.startswith("the fleet") else [Reader(TOKEN, subject)]
    return "closed" in shown, callers_of(net, listed) - unapproved_in(net, shown.get("too_few_approvers", ""))


def unapproved_in(net, text):
    return callers_of(net, readers_in(" ".join(re.findall(r"can approve for ([^.]*)", text)))[0])


def unadmitted_in(net, note):
    """Returns the policy, the first secret and the number of secrets in the note of status that no workload is admitted."""
    policy, secret, more = re.match(r"(.*) admits no workload to ([^\s;]+)(?: and (\d+) more)?", note).groups()
    return policies_in(net, policy)[0], secret, 1 + int(more or 0)


def is_idle(output):
    return bool(re.search(r"(?i)no changes|nothing to sign", output))
