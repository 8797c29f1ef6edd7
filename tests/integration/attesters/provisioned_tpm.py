# provisioned_tpm: a swtpm that is provisioned with tpm2-tools, as a vendor or a cloud would provision a TPM.
import datetime

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

from case import NONCE, TOP

AK = "fixedtpm|fixedparent|sensitivedataorigin|userwithauth|restricted|sign"
DAY = datetime.timedelta(days=1)
NOW = datetime.datetime.now(datetime.timezone.utc)
USAGES = ("sign", "commit", "encipher", "data", "agree", "certify", "revoke", "en", "de")


def der(item):
    return item.public_bytes(serialization.Encoding.DER)


def pem(item):
    return item.public_bytes(serialization.Encoding.PEM)


class Authority:
    def __init__(self, name, issuer=None, url=None):
        """Its certificates say that its own is at `url`."""
        self.url = url
        self.key = ec.generate_private_key(ec.SECP256R1())
        self.name = x509.Name.from_rfc4514_string(f"CN={name}")
        self.certificate = (issuer or self).issue(self.key.public_key(), "certify", name=self.name)

    def issue(self, key, usage, purpose=None, name=None, days=30):
        """Without a name as the TCG has it: an empty subject, the TPM's maker as another name."""
        maker = x509.DirectoryName(x509.Name.from_rfc4514_string("2.23.133.2.1=id:49465800"))
        made = x509.CertificateBuilder(self.name, name or x509.Name([]), key,
                                       x509.random_serial_number())
        made = made.not_valid_before(NOW - 9 * DAY).not_valid_after(NOW + days * DAY)
        made = made.add_extension(x509.BasicConstraints(usage == "certify", None), True)
        made = made.add_extension(x509.KeyUsage(*(usage == one for one in USAGES)), True)
        if not name:
            made = made.add_extension(x509.SubjectAlternativeName([maker]), True)
        if self.url and name != self.name:
            where = x509.AccessDescription(x509.AuthorityInformationAccessOID.CA_ISSUERS, x509.UniformResourceIdentifier(self.url))
            made = made.add_extension(x509.AuthorityInformationAccess([where]), False)
        if purpose:
            purposes = x509.ExtendedKeyUsage([x509.ObjectIdentifier(purpose)])
            made = made.add_extension(purposes, False)
        return made.sign(self.key, hashes.SHA256())

    def pad_serial(self, certificate, count=1):
        """Returns it in DER, signed again with needless zeros before its serial number."""
        def item(tag, value):
            return bytes([tag, len(value)]) + value if len(value) < 128 else bytes([tag, 0x82]) + len(value).to_bytes(2, "big") + value
        fields = certificate.tbs_certificate_bytes[4:]
        version, serial, rest = fields[:5], fields[7:7 + fields[6]], fields[7 + fields[6]:]
        signed = item(0x30, version + item(2, bytes(count) + serial) + rest)
        return item(0x30, signed + rest[:2 + rest[1]] + item(3, b"\0" + self.key.sign(signed, ec.ECDSA(hashes.SHA256()))))

    def revoke(self, certificate):
        entry = x509.RevokedCertificateBuilder(certificate.serial_number).revocation_date(NOW)
        made = x509.CertificateRevocationListBuilder(self.name).last_update(NOW)
        made = made.next_update(NOW + DAY).add_revoked_certificate(entry.build())
        return made.sign(self.key, hashes.SHA256())


class Chip:
    def __init__(self, case):
        self.case, self.dir = case, case.path()
        self.tcti = self.power("start")
        case.addCleanup(self.power, "stop")

    def power(self, verb):
        return self.case.call(TOP / "deploy/examples/tpm", verb, self.dir).stdout.strip()

    def relayed(self, *moods):
        """A TCTI that does not say what stands behind it."""
        return " ".join([f"cmd:/usr/bin/python3 -S '{TOP}/tests/integration/attesters/tpm_relay.py'",
                         f"{self.dir}/tpm", *moods])

    def tool(self, name, *words):
        return self.case.call(f"tpm2_{name}", "-T", self.tcti, *words).stdout

    def store(self, index, data, readers="ownerread|authread"):
        self.tool("nvdefine", index, "-C", "p", "-s", len(data), "-a",
                  f"ppwrite|platformcreate|no_da|{readers}")
        self.tool("nvwrite", index, "-C", "p", "-i", self.case.file(data))

    def erase(self, index):
        self.tool("nvundefine", index, "-C", "p")

    def public(self, tool, *words, persist=None):
        """-> the key that the tool makes"""
        context, out = self.case.path().with_suffix(".ctx"), self.case.path()
        self.tool(tool, "-c", context, "-f", "pem", "-u" if tool == "createek" else "-o", out,
                  *words)
        if persist:
            self.tool("evictcontrol", "-c", context, persist)
        self.tool("flushcontext", "-t")
        return serialization.load_pem_public_key(out.read_bytes())

    def make_ak(self, algorithm, *words, **more):
        return self.public("createprimary", "-C", "e", "-a", AK, "-G", algorithm, *words, **more)

    def check_quote(self, folder, selection, digest="sha256"):
        """By tpm2-tools."""
        area, values = (folder / "ak_tpmt_public.bin").read_bytes(), self.case.path()
        self.tool("pcrread", selection, "-o", values)
        self.case.assertEqual((folder / "pcrs.bin").read_bytes(), values.read_bytes())
        self.case.call("tpm2_checkquote", "-u", self.case.file(len(area).to_bytes(2, "big") + area),
                       "-m", folder / "quote.bin", "-s", folder / "sig.bin", "-g", digest,
                       "-q", NONCE.hex())
