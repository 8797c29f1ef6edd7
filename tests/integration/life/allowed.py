# allowed: every case in which the test accepts less than people have asked for, with the sentence of the manual that says so.
import re

from world import TOP

SENTENCES = {
    "rival": ("reference/network.md", "They sign a rival only if their own plan has the same documents and revocations."),
    "conflict": ("reference/network.md", "you cannot sign the other until the first has ended"),
    "replacement given up": ("reference/network.md", "A replacement that was given up ends as `cancelled` or as `outdated`."),
    "change while a node has failed": ("reference/network.md", "a change may stay unfinished until you have followed the advice of status"),
    "unlisted versions": ("reference/network.md", "who cannot list all stored versions says so, and may name fewer prefixes"),
    "owner who is leaving": ("guides/teams.md", "a key cannot put while its removal is pending"),
    "choice of a policy": ("reference/network.md", "`put` and `import` ask for `--policy` if a further policy has a secret of that prefix"),
    "choice of values": ("reference/network.md", "The other policies have different values for an enrolled workload."),
    "no values": ("reference/network.md", "No policy has values for an enrolled workload with a TPM."),
    "name that returns": ("reference/network.md", "names the `remove NAME --for` that must come first"),
    "another policy admits": ("reference/network.md", "also protects a prefix that `--for` does not name"),
    "one operator has refused": ("reference/network.md", "the latest refusal and the latest at another operator must have the same values and boot"),
    "no workload": ("monitoring.md", "A `note` lists what may be intended, such as a secret without a workload."),
    "refused workload": ("monitoring.md", "a secret has no spare node, or a workload is refused"),
    "share without a successor": ("nodes.md", "It names each version that it cannot repair."),
    "replaced inventory": ("reference/logs.md", "The signers of a replaced inventory are known while"),
    "further policy": ("reference/tested.md", "only for a prefix's own policy that new values tolerate fewer failures"),
    "removed policy": ("guides/maintenance.md", "Only if you no longer need the remaining shares, as for the secrets of a removed policy"),
    "weaker version returns": ("guides/values.md", "They must also sign if you restore a version that has weaker rules than a later one."),
    "too many failures": ("setup.md", "any one node may fail"),
}


def allow(case, is_that_case, said):
    """Fails unless the record shows that this is the case, and the manual still has its sentence."""
    page, sentence = SENTENCES[case]
    assert sentence in re.sub(r"\s+", " ", (TOP / "deploy/manual" / page).read_text()), f"{page} no longer says: {sentence}"
    assert is_that_case, f"the record does not show the case '{case}', which alone would excuse this:\n{said}"
