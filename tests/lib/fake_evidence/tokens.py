# tokens: the formats that are signed with COSE or JOSE: Nitro, PSA, CCA and EAR. A claim whose value is ... is omitted.
import hashlib
import json

import cbor2

from .pki import ALWAYS, b64url

NITRO_CAS = ("p384 instance", "p384 zone", "p384 region", "p384 aws.nitro-enclaves")
IAK, CPAK, RAK, VERIFIER = "p256 iak", "p384 cpak", "p384 rak", "p256 verifier"


def merged(usual, changes):
    return {key: value for key, value in {**usual, **(changes or {})}.items() if value is not ...}


def sign1(ca, key, claims, tag=18, protected=None, unprotected=None, encode=cbor2.dumps):
    protected = cbor2.dumps({1: -7 if key.startswith("p256") else -35}) if protected is None else protected
    payload = encode(claims)
    whole = [protected, unprotected or {}, payload, ca.sign(key, cbor2.dumps(["Signature1", protected, b"", payload]))]
    return cbor2.dumps(cbor2.CBORTag(tag, whole) if tag else whole)


def nitro(ca, bind, measurement, now, claims=None, valid=ALWAYS, tag=None, **more):
    usual = {"module_id": "i-test-enc0", "digest": "SHA384", "timestamp": int(now * 1000),
             "pcrs": {i: measurement if i < 3 else bytes(48) for i in range(16)},
             "certificate": ca.certificate("p384 enclave", NITRO_CAS[0], valid=valid), "cabundle": ca.above(*NITRO_CAS)[::-1],
             "public_key": None, "user_data": None, "nonce": bind}
    return {"attestation.cbor": sign1(ca, "p384 enclave", merged(usual, claims), tag, **more)}


def nitrotpm(ca, bind, measurement, now, claims=None, **more):
    """The measurement is that of a unified kernel image, in PCR 4."""
    pcrs = {i: hashlib.sha384(bytes([i])).digest() if i < 8 or i == 9 else (b"\xff" if 17 <= i <= 22 else b"\0") * 48 for i in range(24)}
    usual = {"module_id": "i-test-tpm0000000000000000", "pcrs": ..., "nitrotpm_pcrs": pcrs | {4: measurement}}
    return nitro(ca, bind, measurement, now, usual | (claims or {}), **more)


def device(profile, nonce, measurement):
    return {265: profile, 10: nonce, 256: b"\1" * 33, 2396: b"\2" * 32, 2395: 0x3000, 2399: [{2: measurement, 5: b"\5" * 32}]}


def psa(ca, bind, measurement, claims=None, key=IAK, **more):
    usual = {**device("tag:psacertified.org,2023:psa#tfm", bind, measurement), 2394: -1}
    return {"token.cbor": sign1(ca, key, merged(usual, claims), **more)}


def cca(ca, bind, measurement, platform=None, realm=None, tag=907, realm_key=RAK):
    x, y = ca.xy(RAK)
    rak = cbor2.dumps({1: 2, -1: 2, -2: x, -3: y}) if tag == 907 else b"\4" + x + y
    below = {**device("tag:arm.com,2023:cca_platform#1.0.0", hashlib.sha512(rak).digest(), b"\6" * 32), 2401: b"\xcf", 2402: "sha-256"}
    above = {265: "tag:arm.com,2023:realm#1.0.0", 10: bind, 44235: bytes(64), 44236: "sha-384", 44237: rak, 44238: measurement,
             44239: [bytes(48)] * 4, 44240: "sha-512"}
    both = {44234: sign1(ca, CPAK, merged(below, platform)), 44241: sign1(ca, realm_key, merged(above, realm))}
    return {"token.cbor": cbor2.dumps(cbor2.CBORTag(tag, {label: [263, token] if tag == 907 else token for label, token in both.items()}))}


def jwk(ca, key):
    return {"kty": "EC", "crv": "P-" + key[1:4], **dict(zip("xy", map(b64url, ca.xy(key))))}


def ear(ca, bind, measurement, now, claims=None, submod=None, header=None, key=VERIFIER, encode=json.dumps):
    cpu = {"ear.status": "affirming", "ear.trustworthiness-vector": {"hardware": 2}, "ear.appraisal-policy-id": "policy:" + measurement.hex()}
    usual = {"eat_profile": "tag:github.com,2023:veraison/ear", "iat": now, "eat_nonce": b64url(bind),
             "ear.verifier-id": {"developer": "Enfilade", "build": "test"}, "submods": {"cpu": merged(cpu, submod)}}
    signed = b64url(json.dumps(merged({"alg": "ES256"}, header)).encode()) + "." + b64url(encode(merged(usual, claims)).encode())
    return {"token.jwt": f"{signed}.{b64url(ca.sign(key, signed.encode()))}".encode()}
