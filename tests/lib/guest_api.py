# guest_api: a stand-in for the REST API of a Confidential Containers guest, for token_services.serve.
import base64
import json
import re
import struct
import urllib.parse

from cryptography import x509
from cryptography.hazmat.primitives.serialization import Encoding

# The struct AttestationReport of the crate sev, in its order. "x" is a reserved byte, which the JSON leaves out.
LAYOUT = dict(item.split(":") for item in """
    version:I guest_svn:I policy:Q family_id:16s image_id:16s vmpl:I sig_algo:I current_tcb:8s plat_info:Q key_info:I4x report_data:64s
    measurement:48s host_data:32s id_key_digest:48s author_key_digest:48s report_id:32s report_id_ma:32s reported_tcb:8s cpuid_fam_id:B
    cpuid_mod_id:B cpuid_step:B21x chip_id:64s committed_tcb:8s current:3sx committed:3sx launch_tcb:8s launch_mit_vector:Q
    current_mit_vector:Q152x signature:144s368x""".split())


def report_fields(report):
    raw = dict(zip(LAYOUT, struct.unpack("<" + "".join(LAYOUT.values()), report)))

    def serialised(name, value):
        if name.endswith("_tcb"):
            levels = [*value[:4], value[7]] if raw["cpuid_fam_id"] >= 0x1a else [None, *value[:2], *value[6:]]
            return dict(zip(("fmc", "bootloader", "tee", "snp", "microcode"), levels))
        if name in ("current", "committed"):
            return dict(zip(("build", "minor", "major"), value))
        if name == "signature":
            return {"r": list(value[:72]), "s": list(value[72:])}
        if raw["version"] < (3 if name.startswith("cpuid") else 5 if name.endswith("_vector") else 0):
            return None
        return list(value) if isinstance(value, bytes) else value
    return {name: serialised(name, value) for name, value in raw.items()}


def answer(parts):
    """Returns what the guest makes of the parts of a piece of evidence."""
    if "quote.bin" in parts:
        return {"cc_eventlog": base64.b64encode(b"\xff" * (1 << 18)).decode(), "quote": base64.b64encode(parts["quote.bin"]).decode()}
    fields = report_fields(parts["report.bin"])
    chain = {kind: x509.load_pem_x509_certificate(parts[name]).public_bytes(Encoding.DER)
             for kind, name in (("ARK", "root_ark.pem"), ("ASK", "intermediate.pem")) if name in parts}
    if "leaf.der" in parts:
        chain["VLEK" if fields["key_info"] & 4 else "VCEK"] = parts["leaf.der"]
    return {"attestation_report": fields, "cert_chain": [{"cert_type": kind, "data": list(data)} for kind, data in chain.items()] or None}


def guest(attest, knows_encoding=True):
    """attest(64 bytes) returns the parts of the evidence."""
    def respond(request, _):
        url = urllib.parse.urlsplit(request.path)
        query = dict(urllib.parse.parse_qsl(url.query))
        if (request.command, url.path) != ("GET", "/aa/evidence"):
            return 404, "URL NOT FOUND"
        data = query["runtime_data"].encode()
        if knows_encoding and "encoding" in query:
            if query["encoding"] != "base64" or not re.fullmatch(rb"[\w-]*", data):
                return 400, "BAD REQUEST"
            data = base64.urlsafe_b64decode(data + b"==")
        if len(data) > 64:
            return 500, "Report data must be no more than 64 bytes"
        return 200, json.dumps(answer(attest(data.ljust(64, b"\0"))))
    return respond
