# tolerance: holds the node failures that status and the metrics say are tolerated against real openings.
import itertools
import re

from checks import opens
from follower import becomes_true
from world import PATIENCE

SCRAPE = r"exec 3<>/dev/tcp/127.0.0.1/7800; printf 'GET /metrics HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n' >&3; cat <&3"


def in_status(people):
    """Returns the further failures that each secret tolerates. The number is negative for one that does not open."""
    return {row["name"]: row["bears"] - row["lacks"] for row in people.report()["secrets"]}


def in_metrics(people):
    """The manual says to take the minimum over all nodes."""
    nodes = (people.record.nodes.keys() & people.configured) - people.off - people.record.failed
    pages = "".join(people.net[node].run(SCRAPE).out for node in sorted(nodes))
    return min(map(int, re.findall(r"(?m)^enfilade_spare_nodes (-?\d+)", pages)), default=None)


def short_deadline(people, workload):
    """An opening takes a fraction of a second, and one that cannot succeed would try for 30."""
    people.net[workload].run("cd /etc/enfilade; { cat client.yaml; echo 'deadline_s: 4'; } >short.yaml")
    return "--config /etc/enfilade/short.yaml"


def compare_now(people):
    """The nodes need a moment to notice a failure. Returns what status says."""
    record, said = people.record, {}

    def agree():
        said.update(status=in_status(people), metric=in_metrics(people))
        spares = [spare for secret, spare in said["status"].items() if spare >= 0 or record.openers(secret)]
        if said["metric"] is None or not spares:
            return True

        # Status calls a secret closed once it has lost its last workload, while the metric counts only its nodes.
        metric, least = max(said["metric"], -1), max(min(spares), -1)
        return metric == least or (metric < least and len(spares) < len(said["status"]))

    assert becomes_true(agree, 20 * PATIENCE), f"without {sorted(people.off | record.failed)}, status and the metric differ: {said}"
    for secret in record.current:
        for workload in sorted(record.openers(secret))[:1]:
            should_open = said["status"][secret] >= 0
            assert opens(people, workload, secret, "" if should_open else short_deadline(people, workload)) == should_open, \
                f"without {sorted(people.off | record.failed)}, status says {said['status']}, but: {people.net.transcript[-1]}"
    return said["status"]


def compare_without(people, nodes, before):
    """Each failure may cost a secret one spare node at most. Returns what status says meanwhile."""
    with people.stopped(*nodes):
        after = compare_now(people)
    promised = {secret: spare - len(nodes) for secret, spare in before.items() if spare >= len(nodes)}
    assert all(after[secret] >= spare for secret, spare in promised.items()), f"status said {before}, and without {nodes} it says {after}"
    return after


def try_the_limit(people, before):
    """The number must not be too low either, so one more failure must be able to close the weakest secret."""
    weakest = min(sorted(before), key=before.get)
    sets = list(itertools.combinations(sorted(people.record.nodes), max(before[weakest] + 1, 0)))
    people.random.shuffle(sets)
    sets.sort(key=lambda nodes: -len(people.closing_nodes.intersection(nodes)))  # Each try takes seconds, and the last answer often holds.
    closing = next((nodes for nodes in sets if compare_without(people, nodes, before)[weakest] < 0), None)
    assert closing is not None, f"{weakest} tolerates more than status says: {before}"
    people.closing_nodes = set(closing)


def compare(people, tries_the_limit):
    """Compares the network as it is, and then without one seeded node."""
    record = people.record
    if record.halted or not record.current:
        return
    if not record.failed:
        people.configure_nodes()

    before = compare_now(people)
    if record.failed or len(record.nodes) == 1:
        return
    compare_without(people, [people.random.choice(sorted(record.nodes))], before)
    if tries_the_limit:
        try_the_limit(people, before)
