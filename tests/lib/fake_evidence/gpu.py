"""gpu: NVIDIA's reports, OCSP answers about their certificates, manifests."""
import base64
import datetime
import hashlib

from cryptography import x509
from cryptography.x509 import ocsp

from .pki import ALWAYS, DER, HASHES, der, le, oid, pem, seq, sized

PROVISIONER, IDENTITY, ROOT = "p384 Provisioner ICA", "p384 GH100 Identity", "p384 Device Identity CA"
FWID = b"\xf1" * 48


def upper(ca):
    responder = "1.3.6.1.5.5.7.1.1", seq(seq(oid("1.3.6.1.5.5.7.48.1"), der(0x86, b"http://ocsp.invalid")))
    return [ca.certificate(PROVISIONER, IDENTITY, [responder], is_ca=True), *ca.above(IDENTITY, ROOT)]


def nvidia(ca, bind, measurement, device=0, fwid=FWID, indexes=(1, 2), chip="GH100"):
    leaf, boot = f"p384 {chip} A01 GSP FMC LF#{device}", f"p384 {chip} A01 GSP BROM#{device}"
    blocks = b"".join(bytes([i, 1]) + sized(2, b"\1" + sized(2, measurement if i > 1 else bytes(48))) for i in indexes)
    opaque = b"".join(le(kind, 2) + sized(2, value) for kind, value in {3: b"550.1\0", 6: bytes(8), 20: fwid}.items() if value)
    signed = b"\x11\xe0\x01\xff" + hashlib.sha256(bind).digest() + bytes([0, 0x11, 0x60, 0, 0, len(indexes)])
    signed += sized(3, blocks) + b"\7" * 32 + sized(2, opaque)
    dice = "2.23.133.5.4.1", seq(seq(oid("2.16.840.1.101.3.4.2.2"), der(4, FWID)))
    return {"report.bin": signed + ca.sign(leaf, signed),
            "chain.pem": pem(ca.certificate(leaf, boot, [dice]), ca.certificate(boot, PROVISIONER, is_ca=True), *upper(ca))}


def collateral(ca, valid=ALWAYS, revoked=False, usage="1.3.6.1.5.5.7.3.9"):
    """Signed by a responder that the issuer has certified for this usage."""
    subject, issuer, _ = map(x509.load_der_x509_certificate, upper(ca))
    responder = x509.load_der_x509_certificate(ca.certificate("p384 responder", IDENTITY, [("2.5.29.37", seq(oid(usage)))]))
    begin, end = (datetime.datetime(1970, 1, 1) + datetime.timedelta(seconds=t) for t in valid)
    status = ocsp.OCSPCertStatus.REVOKED if revoked else ocsp.OCSPCertStatus.GOOD
    answer = ocsp.OCSPResponseBuilder().add_response(subject, issuer, HASHES[48], status, begin, end, begin if revoked else None, None)
    answer = answer.responder_id(ocsp.OCSPResponderEncoding.HASH, responder).certificates([responder])
    return {"ocsp.der": answer.sign(ca.key("p384 responder"), HASHES[48]).public_bytes(DER), "chain.pem": pem(*upper(ca))}


def manifest(ca, *resources):
    """resources: attributes. Written in XML's canonical form, so that the text itself is what is signed."""
    def element(name, *inner, **attributes):
        listed = "".join(f' {key}="{value}"' for key, value in sorted(attributes.items()))
        text = "".join(part if isinstance(part, str) else base64.b64encode(part).decode() for part in inner)
        return f"<{name}{listed}>{text}</{name}>"
    dsig, more = "http://www.w3.org/2000/09/xmldsig#", "http://www.w3.org/2001/04/xmldsig-more#"
    payload = element("Payload", *(element("Resource", **resource) for resource in resources))
    reference = element("Reference", element("Transforms", element("Transform", Algorithm=dsig + "enveloped-signature")),
                        element("DigestMethod", Algorithm=more + "sha384"),
                        element("DigestValue", hashlib.sha384(element("SoftwareIdentity", payload).encode()).digest()), URI="")
    info = element("SignedInfo", element("CanonicalizationMethod", Algorithm="http://www.w3.org/2006/12/xml-c14n11"),
                   element("SignatureMethod", Algorithm=more + "ecdsa-sha384"), reference, xmlns=dsig)
    chain = (element("X509Certificate", one) for one in (ca.certificate("p384 RIM signer", ROOT), *ca.above(ROOT)))
    signature = element("Signature", info, element("SignatureValue", ca.sign("p384 RIM signer", info.encode())),
                        element("KeyInfo", element("X509Data", *chain)), xmlns=dsig)
    return element("SoftwareIdentity", payload, signature).encode()
