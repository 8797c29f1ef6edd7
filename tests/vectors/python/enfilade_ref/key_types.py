# key_types: the types of token keys, their schemes, and the verification of their signatures.
"""None is the type of a P-256 key and its scheme, because envelopes and chains have no word for them."""
from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, padding, rsa, utils

from enfilade_ref.refuse import Refused, need

RSA_SCHEMES = ("rsa-pkcs1", "rsa-pss")
SCHEMES = {None: (None,), "p384": ("ecdsa-p384",), "ed25519": ("ed25519",), "rsa2048": RSA_SCHEMES, "rsa3072": RSA_SCHEMES, "rsa4096": RSA_SCHEMES}
PUBLIC_LENGTHS = {None: 65, "p384": 97, "ed25519": 32, "rsa2048": 256, "rsa3072": 384, "rsa4096": 512}
SIGNATURE_LENGTHS = {None: 64, "p384": 96, "ed25519": 64, "rsa2048": 256, "rsa3072": 384, "rsa4096": 512}
CURVES = {None: ec.SECP256R1, "p384": ec.SECP384R1}
HASHES = {32: hashes.SHA256, 48: hashes.SHA384, 64: hashes.SHA512}
MESSAGE_MAX = 4096


def load(kind, public):
    need(len(public) == PUBLIC_LENGTHS[kind], "format", f"public: {len(public)} bytes")
    if kind == "ed25519":
        return ed25519.Ed25519PublicKey.from_public_bytes(public)
    if kind not in CURVES:
        need(public[0] & 0x80 and public[-1] & 1, "format", "public: not an odd modulus of the full length")
        return rsa.RSAPublicNumbers(65537, int.from_bytes(public, "big")).public_key()
    need(public[0] == 4, "format", "public: not an uncompressed point")
    try:
        return ec.EllipticCurvePublicKey.from_encoded_point(CURVES[kind](), public)
    except ValueError as error:
        raise Refused("format", "public: not on the curve") from error


def verify(key, chain, signature):
    """key: that of an envelope. The chain has the scheme and the input."""
    public, scheme, digest = load(key["type"], key["public"]), chain["scheme"], chain["sign"]
    algorithm, half = HASHES[len(digest)](), len(signature) // 2
    try:
        if scheme == "ed25519":
            public.verify(signature, chain["message"])
        elif scheme in RSA_SCHEMES:
            pad = padding.PSS(padding.MGF1(algorithm), len(digest)) if scheme == "rsa-pss" else padding.PKCS1v15()
            public.verify(signature, digest, pad, utils.Prehashed(algorithm))
        else:
            der = utils.encode_dss_signature(int.from_bytes(signature[:half], "big"), int.from_bytes(signature[half:], "big"))
            public.verify(der, digest, ec.ECDSA(utils.Prehashed(algorithm)))
    except InvalidSignature as error:
        raise Refused("signature", "the result is no signature by the envelope's key") from error
