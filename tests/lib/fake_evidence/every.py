# every: valid evidence of each format by name, with its collateral and trust anchors.
import hashlib
import json
import time

from . import amd, intel, tokens, tpm
from .pki import ALWAYS, pem

FORMATS = ("tpm2", "snp", "tdx", "sgx", "nitro", "nitrotpm", "cca", "psa", "ear", "azure", "nvidia")
ORGANISATION = "Enfilade test attester"  # a release refuses its roots
MEASUREMENT = hashlib.sha384(b"the workload").digest()


def gpu():
    from . import gpu as module  # its OCSP doubles the time that an attester takes to start
    return module


def evidence(ca, name, bind, measurement=MEASUREMENT, now=None, **changes):
    if name in ("nitro", "nitrotpm", "ear"):
        changes["now"] = now or int(time.time())
    module = gpu() if name == "nvidia" else next(m for m in (amd, intel, tokens, tpm) if hasattr(m, name))
    return getattr(module, name)(ca, bind, measurement, **changes)


def collateral(ca, valid=ALWAYS):
    """-> [(format, parts)]"""
    return [("snp", amd.collateral(ca, valid)), ("tdx", intel.collateral(ca, valid)), ("sgx", intel.collateral(ca, valid, is_tdx=False)),
            *gpu().items(ca, valid)]


def anchors(ca, name):
    """-> the files that --trust-given reads"""
    roots = {"tpm2": tpm.ROOT, "tdx": intel.ROOT, "sgx": intel.ROOT, "azure": intel.ROOT, "nitro": tokens.NITRO_CAS[-1], "nvidia": gpu().ROOT}
    roots["nitrotpm"] = roots["nitro"]
    if name in roots:
        return {"root.pem": pem(*ca.above(roots[name]))}
    return {"snp": {}, "cca": {"platform_key.jwk": json.dumps(tokens.jwk(ca, tokens.CPAK)).encode()},
            "psa": {"iak_pub.pem": ca.public_pem(tokens.IAK)}, "ear": {"verifier_pub.pem": ca.public_pem(tokens.VERIFIER)}}[name]


def write(folder, parts):
    folder.mkdir(parents=True, exist_ok=True)
    for name, data in parts.items():
        if data is not None:
            (folder / name).write_bytes(data)
    return folder
