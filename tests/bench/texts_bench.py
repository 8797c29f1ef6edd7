#!/usr/bin/python3
"""texts_bench: how much longer a pod's open takes while eight guests' connections send costly texts at the allowed rate.

The network is that of setup.md with its default limits. The texts go to the node that the pod asks first.
Opens with and without the texts alternate, so that other load on the machine affects both."""
import argparse
import base64
import contextlib
import datetime
import itertools
import multiprocessing
import pathlib
import statistics
import time

import yaml
from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding

import logins
import signed_directly
from enfilade_ref import note, wire
from founded import Administered
from pods import Pods

CONNECTIONS = 8
TLS_RECORD = 16384
PER_SECOND = 10  # the default of limits.begins_per_minute, for all connections of one address
CHAIN_MAX, TEXT_MAX, OFFER_NOTES_MAX, SIGNATURES_MAX = 65536, 1000000, 80, 100
FORGER = note.seed_key(bytes(32), "forger")


def filled(head, unit, tail, size):
    return head + unit * ((size - len(head) - len(tail)) // len(unit)) + tail


def genuine(pods, node):
    """Returns the roster and the pods' policy."""
    chain = yaml.load(pods.begin()[1]["chain"], yaml.BaseLoader)
    with logins.Line(pods.w, node) as line:
        line.log_in(signed_directly.key_of(pods.w, "alice"))
        wants = [{"type": "roster"}, {"type": "policy", "hash": bytes.fromhex(chain["policy"])}]
        return [line.get("GetDocuments", {"wants": [want]}, "Documents")["notes"][-1]["text"] for want in wants]


def long_roster(roster):
    """A reader verifies the certificate of each row."""
    head = note.parse(roster)[0].partition(b"nodes:\n")[0] + b"nodes:\n"
    rows = []
    for number in itertools.count():
        key, name = ec.generate_private_key(ec.SECP256R1()), x509.Name.from_rfc4514_string(f"CN=c{number}")
        builder = x509.CertificateBuilder(name, name, key.public_key(), 1, datetime.datetime(2020, 1, 1), datetime.datetime(2040, 1, 1))
        identity = builder.add_extension(x509.BasicConstraints(True, None), True).sign(key, hashes.SHA256()).public_bytes(Encoding.DER)
        row = b"  - {name: c%d, roles: [config], addresses: [\"c%d:1\"], operator: a, region: a, vendor: a, identity: %s}\n"
        row %= (number, number, base64.b64encode(identity))
        if len(head) + sum(map(len, rows)) + len(row) > CHAIN_MAX:
            return head + b"".join(rows)
        rows.append(row)


def texts(pods):
    """Returns {description: the frames of one request}. Each frame of a Begin gets an answer."""
    node, begin = pods.begin()
    roster, policy = genuine(pods, node)
    lagging = wire.frame("Begin", begin | {"versions": [{"type": "status", "version": 1 << 40, "hash": bytes(32)}]})

    def as_chain(text):
        return [wire.frame("Begin", begin | {"chain": text})]

    def offered(notes):
        return [lagging, wire.frame("Documents", {"notes": [{"text": one} for one in notes]})]

    envelope = b"enfilade: envelope/v1\nnetwork: %s\nid: %s\ngeneration: 1\npolicy: shop-pods\n" % (pods.w.domain.encode(), b"11" * 16)
    policy_text = note.parse(policy)[0]
    lines = policy[len(policy_text) + 1:].splitlines(keepends=True)
    return {
        "a roster in place of the chain": as_chain(long_roster(roster)),
        "a chain with 30,000 values": as_chain(filled(b"enfilade: chain/v1\nstages: [", b"a,", b"a]\n", CHAIN_MAX)),
        "a chain with 800 values and a long comment":
            as_chain(filled(b"enfilade: chain/v1\nstages: [" + b"a," * 800 + b"a]\n", b"#\n", b"", CHAIN_MAX)),
        "a valid chain in a Begin of 1 MB": [wire.frame("Begin", begin | {"versions": [{"type": "status", "version": 1 << 40, "hash": bytes(32)}],
                                                                          "attest": {"approvals": [{"text": bytes(TEXT_MAX)}]}})],
        "an offer of four rosters of 1 MB": offered([note.sign(filled(b"enfilade: roster/v1\nnodes: [", b"aaaaa,", b"a]\n", TEXT_MAX), FORGER)] * 4),
        "an offer of four envelopes of 1 MB": offered([note.sign(filled(envelope, b"#\n", b"", TEXT_MAX), FORGER)] * 4),
        "an offer of 80 policies with 100 signatures each":
            offered([policy_text + b"\n" + b"".join(itertools.islice(itertools.cycle(lines), SIGNATURES_MAX))] * OFFER_NOTES_MAX),
    }


class Sender:
    """One connection, which is opened again if the node closes it."""

    def __init__(self, pods, node, source):
        self.connect, self.line = lambda: pods.line(node, source), None

    def write(self, data):
        for at in range(0, len(data), TLS_RECORD):
            self.line.send_raw(data[at:at + TLS_RECORD])

    def send(self, frames):
        try:
            self.line = self.line or self.connect()
            self.write(frames[0])
            if self.line.receive(60)[0] == "NeedDocuments":
                self.write(b"".join(frames[1:]))
        except (wire.Closed, ConnectionError):
            self.close()

    def close(self):
        if self.line:
            self.line.close()
        self.line = None


@contextlib.contextmanager
def sending(pods, node, source, frames):
    """The connections take turns, so that together they keep the allowed rate. One that waits for an answer catches up afterwards.
    It yields the counter of the requests. Each connection has a process, because this one also issues the pod's tokens."""
    fork = multiprocessing.get_context("fork")
    began, is_over, sent = time.monotonic(), fork.Event(), fork.Value("i")

    def send(first):
        sender = Sender(pods, node, source)
        for turn in itertools.count(first, CONNECTIONS):
            if is_over.wait(max(0, began + turn / PER_SECOND - time.monotonic())):
                return
            sender.send(frames)
            with sent.get_lock():
                sent.value += 1

    processes = [fork.Process(target=send, args=(first,)) for first in range(CONNECTIONS)]
    for process in processes:
        process.start()
    try:
        yield sent
    finally:
        is_over.set()
        for process in processes:
            process.join()
    assert not any(process.exitcode for process in processes)


def cpu_ms(pid):
    return sum(int(file.read_text().split()[0]) for file in pathlib.Path(f"/proc/{pid}/task").glob("*/schedstat")) / 1e6


def open_times(pods, seconds):
    """Opens another team's secret again and again, within the rate of its own address."""
    times, end = [], time.monotonic() + seconds
    while time.monotonic() < end:
        began = time.monotonic()
        pods.get("pay")
        times.append((time.monotonic() - began) * 1000)
        time.sleep(0.13)
    return times


def measure(pods, frames, source, options):
    node = pods.begin()[0]
    alone, beside, used_ms, count, seconds = [], [], 0, 0, 0
    for _ in range(options.rounds):
        before = cpu_ms(pods.w.pid(node))
        alone += open_times(pods, options.seconds)
        between, began = cpu_ms(pods.w.pid(node)), time.monotonic()
        with sending(pods, node, source, frames) as sent:
            beside += open_times(pods, options.seconds)
        used_ms += cpu_ms(pods.w.pid(node)) - 2 * between + before
        count += sent.value
        seconds += time.monotonic() - began

    ratios = [statistic(beside) / statistic(alone) for statistic in (statistics.median, statistics.mean)]
    return (f"{count / seconds:5.1f}/s {used_ms / count:7.1f} ms {statistics.median(alone):6.0f} ms "
            f"{statistics.median(beside):6.0f} ms {ratios[0]:7.2f} {ratios[1]:7.2f}")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=5, help="for each text")
    parser.add_argument("--seconds", type=float, default=4, help="of each round's opens without the texts, and of those with them")
    options = parser.parse_args()

    with Administered("texts-bench", tpm=False) as w:
        pods = Pods(w)
        pods.get("pay")
        print(f"{'':50}{'sent':>7} {'node CPU':>10} {'alone':>9} {'beside':>9} {'medians':>7} {'means':>7}")
        for number, (description, frames) in enumerate(texts(pods).items()):
            print(f"{description:50}{measure(pods, frames, f'{w.subnet}.{100 + number}', options)}", flush=True)


if __name__ == "__main__":
    main()
