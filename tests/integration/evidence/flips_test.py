"""flips_test: a change of one bit is refused, unless common/evidence/README.md lists its byte as unauthenticated.

    flips_test.py PROGRAM STRIDE [PART...]     every STRIDE-th bit; 1 is all of them
"""
import os
import random
import re
import sys

import only_case
from evidence_cases import NOW, folder, made, run, samples
from fake_evidence import every

# Not what a verifier is asked about: anchors, expectations, other quotes. Manifests: samples_test.py.
OTHERS = r"root.*\.pem|.*_pub\.pem|.*\.(jwk|xml)|(expected|trust_anchor|evidence)\.json|eventlog\.bin|.*_sha\d+\.bin|pck_crl_chain\.pem"


def is_unauthenticated(part, data, at):
    if part == "hcl_report.bin":
        in_tdreport = data[0x4c8] == 4 and 32 <= at < 0x4c0 and not (128 <= at - 32 < 192 or 528 <= at - 32 < 576)
        return 4 <= at < 32 or 0x4c0 <= at < 0x4c8 or at >= 0x4d4 + int.from_bytes(data[0x4d0:0x4d4], "little") or in_tdreport
    if part.endswith("_public.bin"):
        return 2 <= at - 2 * ("tpm2b" in part) < 8
    if part == "pcrs_keylime.bin":
        return not (142 <= at < 140 + 66 * data[136] and (at - 142) % 66 < 32)
    if part.endswith(".json"):
        return not data.index(b"{", 1) <= at < data.rindex(b',"signature"') and not chr(data[at]).isdigit()
    if data.startswith(b"-----"):  # line ends; a second copy of the root, which the anchors or the quote have too
        return data[at] in b"\r\n" or part in ("chain.pem", "tcb_signing_chain.pem") and at >= data.rindex(b"-----BEGIN")
    return False


def main(program, stride, *only):
    cases = [(f"{kind}/{place.name}", place, expected["eval_time"]) for kind, place, expected in samples() if expected["verdict"] != "reject"]
    cases = cases or [(name, folder({**made(name), **({"intermediate.pem": None} if name == "tpm2" else {})}), NOW) for name in every.FORMATS]

    # The first bit of each part is drawn before the selection, so that a part that runs alone gets the same changes.
    seeded = random.Random(int(os.environ.get("ENFILADE_SEED", "1")))
    parts = [(f"{name}/{path.name}", path, at, seeded.randrange(int(stride))) for name, place, at in cases for path in sorted(place.iterdir())
             if not re.fullmatch(OTHERS, path.name) and (not only or path.name in only)]

    tried, listed, wrong = 0, 0, []
    for name, path, at, first in only_case.select(parts, lambda part: part[0]):
        data = path.read_bytes()
        done = run(at, stride, first, path.parent, path.name, program=program)
        assert done.returncode == 0, (name, done.stderr)
        passed = [int(line.split()[1]) for line in done.stdout.splitlines()]
        tried, listed = tried + len(range(first, 8 * len(data), int(stride))), listed + len(passed)
        wrong += [f"{name}: byte {byte}" for byte in passed if not is_unauthenticated(path.name, data, byte)]
    print(f"One bit in {stride}: {tried} changes, {listed} not refused, {len(wrong)} of them not listed", *wrong, sep="\n")
    return 1 if wrong or not tried else 0


sys.exit(main(*sys.argv[1:]))
