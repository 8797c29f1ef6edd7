# https_host: a threaded HTTPS server that also uses libenfilade or the PKCS#11 module, with little locked memory.
import ctypes
import http.client
import http.server
import os
import ssl
import subprocess
import sys
import threading

import world

CONNECTIONS = 100


def run(script, *arguments, locked=65536, env=None):
    """Runs a Python script under a limit of locked memory, which root has to obey too."""
    unprivileged = ["setpriv", "--bounding-set=-ipc_lock"] if os.geteuid() == 0 else []
    return world.execute(["prlimit", f"--memlock={locked}", *unprivileged, sys.executable, script, *arguments], env)


def pending_errors_around(work):
    """Puts one error into this thread's queue in OpenSSL. Returns the number of errors that are there after the work."""
    crypto = ctypes.CDLL("libcrypto.so.3")
    crypto.ERR_get_error.restype = ctypes.c_ulong
    crypto.ERR_new()
    crypto.ERR_set_error(128, 1, None)  # ERR_LIB_USER
    work()
    return len(list(iter(crypto.ERR_get_error, 0)))


def make_contexts(directory):
    key, certificate = f"{directory}/https.key", f"{directory}/https.pem"
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=host",
                    "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", key, "-out", certificate], check=True, capture_output=True)
    server = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    server.load_cert_chain(certificate, key)
    return server, ssl.create_default_context(cafile=certificate)


def serve(directory):
    """Keeps CONNECTIONS connections open, each with a thread in the server. Returns how many of them got an answer."""
    server_context, client_context = make_contexts(directory)

    class Handler(http.server.BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"

        def setup(self):
            self.request = server_context.wrap_socket(self.request, server_side=True)
            super().setup()

        def do_GET(self):
            self.send_response_only(204)
            self.end_headers()

    def is_answered(connection):
        try:
            connection.request("GET", "/")
            return connection.getresponse().status == 204
        except OSError:
            return False

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        connections = [http.client.HTTPSConnection(*server.server_address, context=client_context, timeout=30) for _ in range(CONNECTIONS)]
        answered = sum(map(is_answered, connections))
        server.shutdown()
    return answered
