# vendor_services: a mock of AMD's key distribution service and of NVIDIA's OCSP and manifest services, on loopback.
import base64
import http.server
import json
import threading
import time

from cryptography import x509
from cryptography.x509 import ocsp

from fake_evidence import amd, gpu, pki

SERVICES = ("amd", "intel", "intel-root", "nvidia", "nvidia-rim")


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.server.asked.append(self.path)
        request = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        body = self.server.status_of(request) if request else self.server.files.get(self.path)
        self.send_response(200 if body else 404)
        self.end_headers()
        self.wfile.write(body or b"")

    do_POST = do_GET

    def log_message(self, *_):
        pass


class Vendors(http.server.HTTPServer):
    """`options` points enfilade-collateral to this mock for every service."""

    def __init__(self, ca):
        super().__init__(("127.0.0.1", 0), Handler)
        self.ca, self.files, self.chains, self.revoked, self.asked = ca, {}, {}, [], []
        self.issued = int(time.time()) - 1000
        self.options = [f"--url={service}=http://127.0.0.1:{self.server_port}" for service in SERVICES]
        threading.Thread(target=self.serve_forever, args=(0.01,), daemon=True).start()

    def close(self):
        self.shutdown()
        self.server_close()

    def add_chain(self, chain):
        for i, certificate in enumerate(chain[:-1]):
            self.chains[x509.load_der_x509_certificate(certificate).serial_number] = chain[i:]

    def revoke(self, certificate):
        self.revoked.append(certificate)
        self.issued += 1

    def status_of(self, request):
        chain = self.chains.get(ocsp.load_der_ocsp_request(request).serial_number)
        return chain and gpu.response(self.ca, chain, (self.issued, self.issued + pki.DAY), revoked=chain[0] in self.revoked)

    def add_manifest(self, name, index, value, signer):
        xml = gpu.manifest(self.ca, {"index": index, "alternatives": 1, "Hash0": value.hex()}, signer=signer)
        self.files[f"/v1/rim/{name}"] = json.dumps({"id": name, "rim": base64.b64encode(xml).decode()}).encode()
        self.add_chain(gpu.signer_chain(self.ca, signer))

    def add_amd(self, product, parts=None):
        """Adds a product, and the VCEK in `parts`."""
        base = f"/vcek/v1/{product}"
        self.files[f"{base}/cert_chain"] = b"".join(amd.upper(self.ca, product).values())
        self.files[f"{base}/crl"] = amd.collateral(self.ca, (self.issued, self.issued + 30 * pki.DAY), product)["crl.der"]
        if parts:
            chip, tcb = parts["report.bin"][0x1a0:0x1e0], amd.TCB[product]
            query = (f"{chip[:8].hex()}?fmcSPL={tcb[0]}&blSPL={tcb[1]}&teeSPL={tcb[2]}&snpSPL={tcb[3]}" if tcb == amd.TCB["Turin"]
                     else f"{chip.hex()}?blSPL={tcb[0]}&teeSPL={tcb[1]}&snpSPL={tcb[6]}")
            self.files[f"{base}/{query}&ucodeSPL={tcb[7]}"] = parts["leaf.der"]
