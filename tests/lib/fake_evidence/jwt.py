# jwt: signed tokens with the claims that Kubernetes, GitHub Actions, Confidential Space and Azure Attestation document.
import base64
import hashlib
import json
import time

from .pki import b64url

KEY, ROOT, INTERMEDIATE, LEAF = "rsa Issuer", "rsa Token Root", "rsa Token CA", "rsa Token Signer"
ISSUER, SUBJECT = "https://issuer.example", "system:serviceaccount:shop:web"


def binding(bind):
    return "enfilade:" + b64url(hashlib.sha256(bind).digest())


def key_id(key):
    return hashlib.sha256(key.encode()).hexdigest()[:40]


def jwks(ca, *keys):
    def jwk(key):
        if key.startswith("rsa"):
            return {"kty": "RSA", "n": b64url(ca.modulus(key)), "e": "AQAB"}
        if key.startswith("ed25519"):
            return {"kty": "OKP", "crv": "Ed25519", "x": b64url(ca.spki(key)[-32:])}
        return {"kty": "EC", "crv": "P-" + key[1:4], **dict(zip("xy", map(b64url, ca.xy(key))))}
    return json.dumps({"keys": [{"use": "sig", "kid": key_id(key), **jwk(key)} for key in keys]}, indent=1) + "\n"


def sign(ca, claims, key=KEY, header=None, now=None):
    """A claim or header that is None is left out."""
    now = now or int(time.time())
    usual = {"rsa": "RS256", "p256": "ES256", "p384": "ES384", "ed25519": "EdDSA"}[key.split()[0]]
    parts = ({"alg": usual, "kid": key_id(key), "typ": "JWT", **(header or {})}, {"iat": now, "nbf": now, "exp": now + 3600, **claims})
    signed = ".".join(b64url(json.dumps({name: value for name, value in part.items() if value is not None}).encode()) for part in parts)
    size = int(parts[0]["alg"][2:]) // 8 if parts[0]["alg"][:2] in ("RS", "PS") else 32 if key.startswith("rsa") else None
    return f"{signed}.{b64url(ca.sign(key, signed.encode(), size, salt=size if parts[0]['alg'].startswith('PS') else None))}"


def token(ca, bind, claims=None, **more):
    return {"token.jwt": sign(ca, {"iss": ISSUER, "sub": SUBJECT, "aud": [binding(bind)], **(claims or {})}, **more).encode()}


def x5c(ca, **leaf):
    chain = [ca.certificate(LEAF, INTERMEDIATE, **leaf), *ca.above(INTERMEDIATE, ROOT)]
    return {"x5c": [base64.b64encode(certificate).decode() for certificate in chain]}


def root_hash(ca):
    return hashlib.sha256(ca.above(ROOT)[0]).hexdigest()


def github(audience, repository="example/shop", repository_id="4711", ref="refs/heads/main", has_ids=False, **more):
    named = repository.replace("/", "@42/") + f"@{repository_id}" if has_ids else repository
    return {"iss": "https://token.actions.githubusercontent.com", "aud": audience, "sub": f"repo:{named}:ref:{ref}", "ref": ref,
            "repository": repository, "repository_id": repository_id, "repository_owner_id": "42", "event_name": "push",
            "job_workflow_ref": f"{repository}/.github/workflows/deploy.yml@{ref}", "runner_environment": "github-hosted", **more}


def confidential_space(audience, nonces, digest, project="shop-prod", dbgstat="disabled-since-boot", hwmodel="GCP_AMD_SEV"):
    return {"iss": "https://confidentialcomputing.googleapis.com", "aud": audience, "eat_nonce": nonces[0] if len(nonces) == 1 else nonces,
            "sub": f"https://www.googleapis.com/compute/v1/projects/{project}/zones/europe-west4-a/instances/web-1",
            "swname": "CONFIDENTIAL_SPACE", "dbgstat": dbgstat, "hwmodel": hwmodel, "secboot": True, "oemid": 11129,
            "submods": {"confidential_space": {"support_attributes": ["LATEST", "STABLE", "USABLE"]}, "gce": {"project_id": project},
                        "container": {"image_digest": digest, "image_reference": "europe-docker.pkg.dev/shop-prod/images/web:1"}}}


def azure(runtime, host_data, is_debuggable=False):
    return {"iss": "https://shop.weu.attest.azure.net", "x-ms-attestation-type": "sevsnpvm", "x-ms-compliance-status": "azure-compliant-uvm",
            "x-ms-runtime": runtime, "x-ms-sevsnpvm-hostdata": host_data, "x-ms-sevsnpvm-is-debuggable": is_debuggable, "x-ms-sevsnpvm-vmpl": 0}
