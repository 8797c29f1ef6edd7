# token_services: stand-ins for the services that issue tokens, on loopback or on a unix socket.
import base64
import http.server
import json
import socketserver
import ssl
import subprocess
import threading
import urllib.parse

from fake_evidence import jwt
import pace


class Handler(http.server.BaseHTTPRequestHandler):
    def answer(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.server.requests.append(self.path)
        status, text, *headers = self.server.respond(self, json.loads(body) if body else None)
        pace.wait("jwt")
        self.send_response(status)
        for name, value in ({"Content-Length": len(text)} | dict(headers)).items():
            self.send_header(name, value)
        self.end_headers()
        try:
            self.wfile.write(text.encode())
        except OSError:  # the client refuses an answer that is too long
            pass

    do_GET = do_POST = answer

    def log_message(self, *_):
        pass


def serve(case, respond, socket=None, tls_dir=None):
    """Serves until the test ends. respond(request, JSON body or None) returns the status, the text and any headers.

    With tls_dir it uses HTTPS, and writes its certificate to `ca`."""
    server = socketserver.UnixStreamServer(str(socket), Handler) if socket else socketserver.TCPServer(("127.0.0.1", 0), Handler)
    server.respond, server.requests = respond, []
    if not socket:
        server.url = f"http{'s' if tls_dir else ''}://127.0.0.1:{server.server_address[1]}"
    if tls_dir:
        server.ca, key = tls_dir / f"{server.server_address[1]}.crt", tls_dir / f"{server.server_address[1]}.key"
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=issuer",
                        "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", key, "-out", server.ca], check=True, capture_output=True)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(server.ca, key)
        server.socket = context.wrap_socket(server.socket, server_side=True)
    threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
    case.addCleanup(server.server_close)
    case.addCleanup(server.shutdown)
    return server


def github(ca, jobs):
    """jobs: {the job's credential: keyword arguments of jwt.github}"""
    def respond(request, _):
        job = jobs.get(request.headers.get("Authorization", "").removeprefix("Bearer "))
        query = urllib.parse.parse_qs(urllib.parse.urlsplit(request.path).query)
        if job is None or query.get("api-version") != ["2.0"]:
            return 401, json.dumps({"message": "Bad credentials"})
        return 200, json.dumps({"count": 1, "value": jwt.sign(ca, jwt.github(query["audience"][0], **job))})
    return respond


def github_environment(server, credential):
    return {"ACTIONS_ID_TOKEN_REQUEST_URL": f"{server.url}/idtoken?api-version=2.0", "ACTIONS_ID_TOKEN_REQUEST_TOKEN": credential,
            "no_proxy": "127.0.0.1"}


def launcher(ca, digest, **vm):
    def respond(request, body):
        if request.path != "/v1/token" or body["token_type"] != "PKI" or not all(10 <= len(nonce) <= 74 for nonce in body["nonces"]):
            return 400, "invalid request"
        return 200, jwt.sign(ca, jwt.confidential_space(body["audience"], body["nonces"], digest, **vm), jwt.LEAF, jwt.x5c(ca))
    return respond


def azure_sidecar(ca, host_data, **group):
    def respond(request, body):
        if request.path != "/attest/maa" or body["maa_endpoint"] != "shop.weu.attest.azure.net":
            return 400, json.dumps({"error": "invalid request"})
        return 200, json.dumps({"token": jwt.sign(ca, jwt.azure(json.loads(base64.b64decode(body["runtime_data"])), host_data, **group))})
    return respond
