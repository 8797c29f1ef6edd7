"""gpu: NVIDIA's reports, OCSP answers about their certificates, manifests."""
import base64
import datetime
import hashlib
import json

from cryptography import x509
from cryptography.x509 import ocsp

from .pki import ALWAYS, DER, HASHES, der, le, oid, pem, seq, sized

PROVISIONER, IDENTITY, ROOT = "p384 Provisioner ICA", "p384 GH100 Identity", "p384 Device Identity CA"
FWID, VBIOS = b"\xf1" * 48, bytes.fromhex("009f009601000000")
RESPONDER = "1.3.6.1.5.5.7.1.1", seq(seq(oid("1.3.6.1.5.5.7.48.1"), der(0x86, b"http://ocsp.invalid")))
FILLER = "2.999.2", bytes(400)  # so that a report and its chain have 9 KB, as those of an H100 do
OCSP_SIGNING = "1.3.6.1.5.5.7.3.9"


def upper(ca):
    return [ca.certificate(PROVISIONER, IDENTITY, [RESPONDER, FILLER], is_ca=True), *ca.above(IDENTITY, ROOT)]


def device_chain(ca, device=0, chip="GH100"):
    """From the device's own certificate upwards. As on an H100, that certificate names no responder."""
    return [ca.certificate(f"p384 {chip} A01 GSP BROM#{device}", PROVISIONER, [FILLER], is_ca=True), *upper(ca)]


def signer_chain(ca, signer="p384 RIM signer"):
    return [ca.certificate(signer, ROOT, [RESPONDER]), *ca.above(ROOT)]


def nvidia(ca, bind, measurement, device=0, fwid=FWID, indexes=range(1, 65), chip="GH100", driver="550.1", decoder=b"\x55", nonce=None):
    """The measurement is block 2. Block 36 is the video decoder's, and `decoder` is its status."""
    leaf, boot = f"p384 {chip} A01 GSP FMC LF#{device}", f"p384 {chip} A01 GSP BROM#{device}"
    values = {2: measurement, 36: b"\x36" * 48}
    blocks = b"".join(bytes([i, 1]) + sized(2, b"\1" + sized(2, values.get(i, bytes(48)))) for i in indexes)
    fields = {3: driver.encode() + b"\0", 6: VBIOS, 11: decoder, 12: bytes(320), 15: b"882\0", 17: b"1010\0", 18: b"0200\0", 20: fwid}
    opaque = b"".join(le(kind, 2) + sized(2, value) for kind, value in fields.items() if value)
    signed = b"\x11\xe0\x01\xff" + (nonce or hashlib.sha256(bind).digest()) + bytes([0, 0x11, 0x60, 0, 0, len(indexes)])
    signed += sized(3, blocks) + b"\7" * 32 + sized(2, opaque)
    dice = "2.23.133.5.4.1", seq(seq(oid("2.16.840.1.101.3.4.2.2"), der(4, FWID)))
    return {"report.bin": signed + ca.sign(leaf, signed),
            "chain.pem": pem(ca.certificate(leaf, boot, [dice, FILLER]), *device_chain(ca, device, chip))}


def nvattest_output(pieces):
    """What `nvattest collect-evidence --format json` prints."""
    devices = [{"arch": "HOPPER", "certificate": base64.b64encode(parts["chain.pem"]).decode(), "nonce": parts["report.bin"][4:36].hex(),
                "evidence": base64.b64encode(parts["report.bin"]).decode()} for parts in pieces]
    return json.dumps({"evidences": devices, "result_code": 0, "result_message": "Ok"}, indent=4).encode()


def response(ca, chain, valid=ALWAYS, revoked=False, usage=OCSP_SIGNING):
    """About the first certificate, signed by a responder that its issuer has certified for this usage."""
    subject, issuer = map(x509.load_der_x509_certificate, chain[:2])
    issuer_key = "p384 " + issuer.subject.get_attributes_for_oid(x509.NameOID.COMMON_NAME)[0].value
    responder = x509.load_der_x509_certificate(ca.certificate("p384 responder", issuer_key, [("2.5.29.37", seq(oid(usage)))]))
    begin, end = (datetime.datetime(1970, 1, 1) + datetime.timedelta(seconds=t) for t in valid)
    status = ocsp.OCSPCertStatus.REVOKED if revoked else ocsp.OCSPCertStatus.GOOD
    answer = ocsp.OCSPResponseBuilder().add_response(subject, issuer, HASHES[48], status, begin, end, begin if revoked else None, None)
    answer = answer.responder_id(ocsp.OCSPResponderEncoding.HASH, responder).certificates([responder])
    return answer.sign(ca.key("p384 responder"), HASHES[48]).public_bytes(DER)


def collateral(ca, valid=ALWAYS, chain=None, part="chain.pem", **changes):
    """The item for the first certificate of the chain, which by default is the provisioner's."""
    chain = chain or upper(ca)
    return {"ocsp.der": response(ca, chain, valid, **changes), part: pem(*chain)}


def items(ca, valid=ALWAYS, devices=range(8)):
    """-> [(format, parts)] for all certificates of these devices"""
    return [("nvidia", collateral(ca, valid, chain)) for chain in (upper(ca), upper(ca)[1:], *(device_chain(ca, device) for device in devices))]


def manifest(ca, *resources, signer="p384 RIM signer"):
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
    chain = (element("X509Certificate", one) for one in signer_chain(ca, signer))
    signature = element("Signature", info, element("SignatureValue", ca.sign(signer, info.encode())),
                        element("KeyInfo", element("X509Data", *chain)), xmlns=dsig)
    return element("SoftwareIdentity", payload, signature).encode()
