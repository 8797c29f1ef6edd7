# evidence_cases: what the tests of evidence share: the commands, directories of generated evidence, and the published samples.
import json
import os
import pathlib
import subprocess
import tempfile
import time

from fake_evidence import every, pki

BIN = pathlib.Path(os.environ["ENFILADE_BIN"])
TEST_BIN = BIN.parent / "test-bin"
TOP = pathlib.Path(__file__).resolve().parents[2]
VECTORS = pathlib.Path(os.environ.get("ENFILADE_VECTORS", TOP.parent / "shared/vectors"))
NOW, BIND, M = int(time.time()), bytes(range(1, 65)), every.MEASUREMENT.hex()
CA = pki.Ca("Example")
SCRATCH = tempfile.TemporaryDirectory(prefix="enfilade-evidence-")


def run(*words, program=BIN / "enfilade", **more):
    return subprocess.run([program, *map(str, words)], capture_output=True, text=True, timeout=3000, check=False, **more)


def folder(parts):
    return every.write(pathlib.Path(tempfile.mkdtemp(dir=SCRATCH.name)), parts)


def file(data, name="file"):
    return folder({name: data.encode() if isinstance(data, str) else data}) / name


def made(name, bind=BIND, ca=CA, **changes):
    """-> parts: evidence with its anchors, and with collateral that lies in a folder"""
    kind = ("tdx" if changes.get("is_tdx") else "snp") if name == "azure" else name
    if kind == "snp":
        items = every.amd.collateral(ca, product=changes.get("product", "Genoa"))
    else:
        items = every.intel.collateral(ca, is_tdx=kind == "tdx") if kind in ("tdx", "sgx") else {}
    return {**items, **every.anchors(ca, name), **every.evidence(ca, name, bind, **{"now": NOW, **changes})}


def verify(name, where, *options, at=NOW, **more):
    done = run("evidence", "verify", "--format", name, "--at", at, *options, where, **more)
    assert done.returncode in (0, 3), done.stderr
    said = json.loads(done.stdout)
    assert (said["verdict"], said["reason"] == "ok") == (("accept", True) if done.returncode == 0 else ("reject", False)), said
    return said


def samples():
    """-> [(format, folder, expected.json)]"""
    index = json.loads((VECTORS / "INDEX.json").read_text()) if VECTORS.is_dir() else []
    places = [VECTORS / case["format"] / case["case"] for case in index]
    return [({"tpm": "tpm2"}.get(place.parent.name, place.parent.name), place,
             {"eval_time": 1700000000, **json.loads((place / "expected.json").read_text())}) for place in places]


def parts_of(place):
    return {path.name: path.read_bytes() for path in place.iterdir()}
