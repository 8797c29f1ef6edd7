# reference_values: the keys of a policy's `evidence` factor, for each format.
"""From the tables of deploy/manual/reference/policy.md. Only their form is checked here; tpm.py alone verifies evidence."""
from enfilade_ref.refuse import Refused, need
from enfilade_ref.strict import base64_of, hex_of, mapping, name, number, one_of, sequence, text, vkey

ANY_LENGTH = range(1, 65)
NUMBER = number()


def values(convert):
    return sequence(convert, 1, 1024)


def hexes(*lengths):
    return values(hex_of(*(lengths or ANY_LENGTH)))


def registers(last, *lengths):
    read = sequence(mapping({"index": number(0, last), "values": sequence(hex_of(*(lengths or ANY_LENGTH)), 1, 16)}), 1, 255)

    def convert(value, path):
        out = read(value, path)
        indices = [register["index"] for register in out]
        need(indices == sorted(set(indices)), "format", f"{path}: not in ascending order")
        return out
    return convert


def each(keys, convert):
    return dict.fromkeys(keys.split(), convert)


TEXTS, KEYS, PCRS = values(text), values(base64_of(most=1024)), registers(23, 32)
SNP = {"product": values(one_of("milan", "genoa", "turin")), "chip_id": hexes(64), "provider": TEXTS, "ark": hexes(32), "accept_unknown": TEXTS,
       "cpu": TEXTS, **each("measurement id_key_digest", hexes(48)),
       **each("max_vmpl min_guest_svn min_fmc min_bl min_tee min_snp min_ucode mitigations", NUMBER)}
DCAP = {**each("tcb_status advisories", TEXTS), **each("max_tcb_age_days tcb_grace_days min_tcb_evaluation", NUMBER), "fmspc": hexes(6),
        **each("ppid platform_instance", hexes(16))}
TDX = {**DCAP, "checks": values(one_of("current-tcb", "td-attributes"))}
PSA = {"keys": KEYS, "implementation_id": hexes(32), "instance_id": hexes(33), **each("software software_signers", hexes())}
BUILDS = mapping({"name": name, "signers": sequence(vkey, 1, 8, unique=lambda key: key.public), "threshold": number(1, 8),
                  "least_version": number(1), "measures": sequence(text, 1, 24, unique=lambda key: key)})
CLAIM_PATH, PATTERNS = sequence(text, 1, 8), sequence(text, 1, 64)
ISSUER_KEYS = mapping({"name": name, "signers": sequence(vkey, 1, 8, unique=lambda key: key.public), "threshold": number(1, 8)})
ALLOW = {"allow": TEXTS}
# format: (its keys, those of which one must be there, those that must all be there)
FORMATS = {
    "tpm2": ({"pcrs": PCRS, "pcrs_sha384": registers(23, 48), "pcrs_sha512": registers(23, 64), "max_boot_age_s": NUMBER,
              "ak_roots": hexes(32), **each("gce_project gce_zone gce_instance", TEXTS)}, "pcrs pcrs_sha384 pcrs_sha512", ""),
    "snp": ({**SNP, **ALLOW, "author_key_digest": hexes(48), "host_data": hexes(32), **each("family_id image_id", hexes(16))},
            "measurement id_key_digest author_key_digest", ""),
    "tdx": ({**TDX, **ALLOW, **each("xfam accept_unknown", TEXTS),
             **each("mrtd rtmr0 rtmr1 rtmr2 rtmr3 mrconfigid mrowner mrownerconfig mrservicetd", hexes(48))},
            "mrtd", ""),
    "sgx": ({**DCAP, **ALLOW, **each("mrenclave mrsigner", hexes(32)), "config_id": hexes(64), **each("isv_prod_id min_isv_svn", NUMBER)},
            "mrenclave mrsigner", ""),
    "nitro": ({"pcrs": registers(31, 48), "max_age_s": NUMBER}, "pcrs", ""),
    "nitrotpm": ({"pcrs": registers(23, 48), "max_age_s": NUMBER}, "pcrs", ""),
    "cca": ({**PSA, **ALLOW, **each("rim platform_config", hexes()), "rems": registers(3), "rpv": hexes(64)}, "rim", "keys"),
    "psa": ({**PSA, **ALLOW}, "software software_signers", "keys"),
    "ear": ({"keys": KEYS, **each("policy_ids submods", TEXTS), "max_age_s": NUMBER}, "policy_ids", "keys"),
    "azure": ({**SNP, **TDX, **ALLOW, "pcrs": PCRS, "vm_id": TEXTS}, "measurement id_key_digest", "pcrs"),
    "jwt": ({"issuer": TEXTS, "subject": PATTERNS, "subject_claim": CLAIM_PATH, "keys": KEYS, "roots": hexes(32), "max_age_s": NUMBER,
             "claims": sequence(mapping({"path": CLAIM_PATH, "values": PATTERNS}), 1, 32), "issuer_keys": ISSUER_KEYS},
            "issuer_keys keys roots", "issuer subject"),
    "nvidia": ({**ALLOW, "measurements": registers(255), **each("chip driver manifest_signers", TEXTS), "vbios": hexes(), "device_id": hexes(32),
                "count": number(1)}, "measurements", ""),
}
ONLY_WITH = {**each("family_id image_id min_guest_svn", "id_key_digest"), "mrsigner": "isv_prod_id", "isv_prod_id": "min_isv_svn",
             "min_isv_svn": "mrsigner", "gce_project": "ak_roots", **each("gce_zone gce_instance", "gce_project")}
LEVEL_1 = mapping({"format": name, "pcrs": PCRS})
MEASURE_THE_WORKLOAD = set(FORMATS) - {"ear", "jwt", "nvidia"}
TEES = set(FORMATS) - {"jwt", "tpm2", "nitrotpm", "psa", "nvidia"}


def signed_keys(value, keys, path):
    """The keys whose values the factor leaves to signers (deploy/manual/guides/images.md)."""
    signed = {"pcrs"} if "pcr11_keys" in value else set()
    if "builds" in value:
        builds = BUILDS(value["builds"], f"{path}.builds")
        need(builds["threshold"] <= len(builds["signers"]), "format", f"{path}.builds: more than there are")
        signed |= {key.partition(".")[0] for key in builds["measures"]}
    need(signed <= set(keys), "format", f"{path}: signers for a value that the format lacks")
    return signed


def evidence(value, path):
    """A policy of release 0.1 may have `pcrs` beside any format's name, so such a factor stays readable even if no node can meet it."""
    try:
        return LEVEL_1(value, path)
    except Refused:
        if not isinstance(value, dict) or not isinstance(value.get("format"), str) or value["format"] not in FORMATS:
            raise
    keys, naming, needed = FORMATS[value["format"]]
    signed = signed_keys(value, keys, path)
    required = {key: keys[key] for key in needed.split() if key not in signed}
    out = mapping({"format": name, **required}, {**keys, "builds": BUILDS, "pcr11_keys": sequence(base64_of(most=1024), 1, 8)})(value, path)
    need(any(key in value or key in signed for key in naming.split()), "format", f"{path}: without any of {naming}")
    for key in value:
        need(ONLY_WITH.get(key, key) in value, "format", f"{path}.{key}: only with {ONLY_WITH.get(key)}")
    return out
