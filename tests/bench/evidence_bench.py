# evidence_bench: runs evidence_bench.c on one piece of evidence of each format, and checks how many signatures it verifies.
import sys

from evidence_cases import NOW, folder, made, run, samples
from fake_evidence import every

SIGNATURES = {"tdx": 2, "sgx": 2, "cca": 2, "azure": 2}

for name in every.FORMATS:
    real = [(place, expected["eval_time"]) for kind, place, expected in samples() if kind == name and expected["verdict"].startswith("accept")]
    for place, at in real[:1] + [(folder(made(name)), NOW)] * (name == "snp" or not real):  # only made evidence has AMD's CRL
        done = run(at, place, program=sys.argv[1])
        print(done.stdout.rstrip(), "(made)" if at == NOW else f"({place.name})")
        assert f"in {SIGNATURES.get(name, 1)} signatures" in done.stdout, done.stderr
