# visit_costs_test: counts the token calls, disk syncs and signatures of one warm visit, at each position of a walk of four visits.
"""A node also does periodic work, such as checking its token. That work can only raise a count, so the test takes the lowest of many visits."""
import struct
import time

import world
from warm_walks import WarmWalks

NAMES = ("syncs", "verified", "signed", "token calls")  # in the order of count_calls.c
COUNTER = world.SHIMS / "libcount_calls.so"
WALKS = 20
TICK_S = 0.1  # node/server.c: a checkpoint that no entry has taken along is stored then


def start(warm):
    (warm.w.dir / "counts").mkdir()
    for file in warm.w.net.glob("nodes/*/tokend.yaml"):
        file.write_text(file.read_text().replace("/usr/lib/softhsm/libsofthsm2.so", str(COUNTER)))
    warm.w.localnet("start", env={"LD_PRELOAD": str(COUNTER), "ENFILADE_COUNTS": str(warm.w.dir / "counts")})


def read(warm):
    """{(node, program, name): count}"""
    return {(node, program, name): count for node in warm.w.nodes for program in ("node", "tokend") for name, count in
            zip(NAMES, struct.unpack(f"{len(NAMES)}Q", (warm.w.dir / "counts" / str(warm.w.pid(node, program))).read_bytes()))}


def expected(links, before, after):
    """{(program, name): (at least, at most)}"""
    # Two keys from ECDH at three calls each with their halves' end, unwrap, wrap, three objects destroyed, a signature's two calls.
    # A lock: derive, encrypt in two calls, destroy. A tag: derive, wrap, destroy.
    calls = 13 + 4 * before + 3 * after
    verified = 2 + links  # the quote, the token's signature, the receipts
    return {
        ("tokend", "token calls"): (calls, calls),
        ("tokend", "signed"): (1, 1),
        ("tokend", "verified"): (1, 1),  # the quote, for the TPM check
        ("tokend", "syncs"): (0, 0),
        ("node", "signed"): (0, 0),
        ("node", "verified"): (verified, verified),
        ("node", "syncs"): (1, 2),  # see check_syncs
    }


def check_visits(warm, readings):
    for node, shape in warm.shapes().items():
        for (program, name), (least, most) in expected(*shape).items():
            key = node, program, name
            count = min(after[key] - before[key] for before, after in zip(readings, readings[1:]))
            print(f"{node} {program:6} {name:11} {count:7} (at most {most})")
            if not least <= count <= most:
                yield f"{node}'s {program}: {name}: {count} for a visit, must be {least} to {most}"


def check_syncs(warm, readings, seconds):
    """One commit for a visit, and at most one for each tick. (LMDB's commit is one fdatasync, and a synchronous write of its head.)"""
    most = WALKS + int(seconds / TICK_S) + 2
    for node in warm.w.nodes:
        count = readings[-1][node, "node", "syncs"] - readings[0][node, "node", "syncs"]
        print(f"{node} node   syncs of {WALKS} visits {count} (at most {most})")
        if count > most:
            yield f"{node}: {count} syncs for {WALKS} visits in {seconds:.1f} s, must be at most {most}"


def check_session(warm):
    kib = warm.session_bytes("n1", 200) / 1024
    print(f"an idle session: {kib:.1f} KiB")
    if kib > 32:
        yield f"an idle session takes {kib:.1f} KiB, must be at most 32"


def main():
    with WarmWalks(1, 2, 1) as warm:
        start(warm)
        warm.walk(8)  # a tokend's worker has met its neighbours
        began, readings = time.monotonic(), [read(warm)]
        for _ in range(WALKS):
            warm.walk(1)
            readings.append(read(warm))
        wrong = [*check_syncs(warm, readings, time.monotonic() - began), *check_visits(warm, readings), *check_session(warm)]
    assert not wrong, "\n".join(wrong)


main()
