"""tpm: quotes by keys in software, alone and as Azure binds them to a TEE."""
import hashlib
import json
import struct

from . import amd, intel
from .pki import b64url, le, oid, record, seq, sized

HASH_IDS = {20: 4, 32: 11, 48: 12, 64: 13}
ROOT = "p256 AK CA"
AK_USAGE = ("2.5.29.37", seq(oid("2.23.133.8.3")))


def digest(size, data):
    return hashlib.new({20: "sha1"}.get(size, f"sha{8 * size}"), data).digest()


def two_b(data):
    return sized(2, data, "big")


def attest(bind, measurement, banks=((32, 1 << 7),), hash_len=32, head=b"\xffTCG\x80\x18", values=None):
    """banks: [(bytes of a value, mask)] -> TPMS_ATTEST, the values"""
    values = values or b"".join((measurement * 2)[:size] * bin(mask).count("1") for size, mask in banks)
    selection = struct.pack(">I", len(banks)) + b"".join(struct.pack(">HB", HASH_IDS[size], 3) + le(mask, 3) for size, mask in banks)
    clock = struct.pack(">QIIBQ", 1, 2, 3, 1, 4)
    return head + two_b(bytes(34)) + two_b(digest(32, bind)) + clock + selection + two_b(digest(hash_len, values)), values


def tpm2(ca, bind, measurement, key="p256 ak", hash_len=32, salt=None, attributes=0x50072, extensions=(), marks=(AK_USAGE,), **more):
    quote, values = attest(bind, measurement, hash_len=hash_len, **more)
    raw, is_rsa = ca.sign(key, quote, hash_len, salt), key.startswith("rsa")
    scheme = struct.pack(">HH", 0x16 if salt else 0x14 if is_rsa else 0x18, HASH_IDS[hash_len])
    public = struct.pack(">HHIHH", 1 if is_rsa else 0x23, 11, attributes, 0, 0x10) + scheme
    if is_rsa:
        public, signature = public + struct.pack(">HI", 2048, 0) + two_b(ca.modulus(key)), two_b(raw)
    else:
        public += struct.pack(">HH", 3 if len(raw) == 64 else 4, 0x10) + b"".join(map(two_b, ca.xy(key)))
        signature = two_b(raw[:len(raw) // 2]) + two_b(raw[len(raw) // 2:])
    return {"quote.bin": quote, "sig.bin": scheme + signature, "pcrs.bin": values, "ak_tpmt_public.bin": public,
            "ak_cert.der": ca.certificate(key, ROOT, [*marks, *extensions]), "intermediate.pem": ca.above(ROOT)[0]}


def azure(ca, bind, measurement, is_tdx=False, kid="HCLAkPub", vm=None, padding=bytes(32), modulus=None, quoted=None, **more):
    claims = json.dumps({"keys": [{"kid": kid, "kty": "RSA", "e": "AQAB", "n": b64url(modulus or ca.modulus("rsa ak"))}],
                         "vm-configuration": {"secure-boot": True, "vmUniqueId": "VM-1", **(vm or {})}}).encode()
    data = digest(32, claims) + padding
    if is_tdx:
        parts, hardware = {"td_quote.bin": intel.tdx(ca, data, measurement, **more)["quote.bin"]}, record(1024, {128: data, 528: measurement})
    else:
        parts = amd.snp(ca, data, measurement, **more)
        hardware, parts["vcek.der"] = parts.pop("report.bin"), parts.pop("leaf.der")
    report = record(2600, {0: b"HCLA" + struct.pack("<III", 2, 0x4d4 + len(claims), 2), 32: hardware,
                           0x4c0: struct.pack("<IIII", 20 + len(claims), 1, 4 if is_tdx else 2, 1) + sized(4, claims)})
    quote, values = attest(bind, measurement, **(quoted or {}))
    return {"hcl_report.bin": report, "tpm_quote.msg": quote, "tpm_quote.sig": ca.sign("rsa ak", quote, 32), "pcrs.bin": values, **parts}
