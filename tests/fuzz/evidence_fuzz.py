# evidence_fuzz: runs the harness evidence_fuzz.c for each format, seeded with generated evidence and the published samples.
"""evidence_fuzz.py PROGRAM [FORMAT...] tries 1,000 inputs for each format, or runs for FUZZ_SECONDS.
FUZZ_SHARD=K/N selects every N-th format, starting with the K-th."""
import os
import re
import sys
import tempfile

import only_case
from evidence_cases import CA, NOW, folder, made, parts_of, run, samples
from fake_evidence import every

VARIANTS = {"tpm2": {"key": "rsa ak", "salt": 32, "banks": [(48, 3), (32, 1)]}, "snp": {"vlek": True, "product": "Turin", "version": 5},
            "tdx": {"version": 5}, "cca": {"tag": 399}, "azure": {"is_tdx": True}}


def early_parts(name):
    """Returns an early item that makes the machine out of date, and the root's CRL as a PCCS serves it."""
    later, is_tdx = {"tcbEvaluationDataNumber": 19}, name == "tdx"
    levels = [every.intel.platform_level(6), every.intel.platform_level(5, "OutOfDate", ["INTEL-SA-00001"])]
    parts = every.intel.collateral(CA, is_tdx=is_tdx, info={**later, "tcbLevels": levels}, identity=later)
    return {"root_ca_crl.hex": parts["root_ca_crl.der"].hex().encode(),
            **{f"early_{part}": parts[part] for part in ("tcb_info.json", "qe_identity.json")}}


def fuzz(program, name):
    cases = [(made(name), NOW), (made(name, **VARIANTS.get(name, {})), NOW)]
    if name in ("tdx", "sgx"):
        cases[0][0].update(early_parts(name))
    cases += [(parts_of(place), expected["eval_time"]) for kind, place, expected in samples() if kind == name and expected["verdict"] != "reject"]
    top, seconds = folder({}), os.environ.get("FUZZ_SECONDS")
    for i, (parts, _) in enumerate(cases):
        every.write(top / str(i), parts)
    corpus = folder({f"{i}-{part}": bytes([i]) + part.encode() + b"\n" + data for i, (parts, _) in enumerate(cases) for part, data in parts.items()})
    done = run("-seed=1", f"-max_total_time={seconds}" if seconds else f"-runs={os.environ.get('FUZZ_RUNS', 1000)}", "-timeout=20", "-max_len=16384",
               f"-artifact_prefix={tempfile.gettempdir()}/{name}-", corpus, program=program, errors="replace",
               env={**os.environ, "ASAN_OPTIONS": "malloc_context_size=2:" + os.environ.get("ASAN_OPTIONS", ""), "FUZZ_CASES": str(top),
                    "FUZZ_TIMES": " ".join(str(at) for _, at in cases)})
    summary = re.findall(r"^(?:#\d+\s+(?:INITED|DONE)|Done ).*", done.stderr, re.M)
    print(name, *(done.stderr.splitlines()[-60:] if done.returncode else summary), sep="\n", flush=True)
    return done.returncode != 0


shard, shards = map(int, os.environ.get("FUZZ_SHARD", "1/1").split("/"))
formats = list(sys.argv[2:] or every.FORMATS)[shard - 1::shards]
assert formats, "this shard has no format"
failures = [fuzz(sys.argv[1], name) for name in only_case.select(formats, str)]
print(f"CPU time, user and system: {os.times().children_user:.0f}s {os.times().children_system:.0f}s")
sys.exit(any(failures))
