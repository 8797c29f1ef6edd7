# impostor: takes the place of a test network's configuration server, with its real identity, and lies.
import contextlib
import datetime
import hashlib
import re
import socketserver
import ssl
import threading

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

import logins
import world
from enfilade_ref import wire
from enfilade_ref.refuse import Refused

PEM = serialization.Encoding.PEM


def server_context(w):
    folder, key = w.net / "nodes/c1", ec.generate_private_key(ec.SECP256R1())
    identity = x509.load_pem_x509_certificate((folder / "identity.pem").read_bytes())
    now, day = datetime.datetime.now(datetime.timezone.utc), datetime.timedelta(1)
    leaf = (x509.CertificateBuilder(identity.subject, x509.Name.from_rfc4514_string("CN=impostor"), key.public_key(), 1)
            .not_valid_before(now - day).not_valid_after(now + day)
            .add_extension(x509.ExtendedKeyUsage([x509.ExtendedKeyUsageOID.SERVER_AUTH]), False)
            .sign(serialization.load_pem_private_key((folder / "identity.key").read_bytes(), None), hashes.SHA256()))
    path = w.dir / "impostor.pem"
    path.write_bytes(leaf.public_bytes(PEM) + key.private_bytes(PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()))
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(path)
    context.set_alpn_protocols([world.ALPN])
    context.num_tickets = 0
    return context


def entry(note):
    """The line of a View for this note."""
    text = note.partition("\n\n")[0] + "\n"
    return {"type": re.match(r"enfilade: (\w+)/", text)[1], "version": int(re.search(r"\nversion: (\d+)\n", text)[1]),
            "hash": hashlib.sha256(text.encode()).digest()}


class Client(wire.Stream):
    def __init__(self, connection):
        super().__init__()
        self.connection = connection

    def send_raw(self, data):
        self.connection.sendall(data)

    def receive_some(self, _until):
        data = self.connection.recv(65536)
        if not data:
            raise wire.Closed("the client has left")
        return data


class Handler(socketserver.BaseRequestHandler):
    def handle(self):
        with contextlib.suppress(OSError, wire.Closed, Refused), self.server.context.wrap_socket(self.request, server_side=True) as connection:
            client = Client(connection)
            while True:
                name, request = client.receive()
                if name == "FeedGet":  # another node
                    return
                self.server.asked.append(name)
                answer = self.server.lies.get(name, lambda _, honest: honest())(request, lambda: self.server.honest(name, request))
                if answer:
                    client.send(*answer)


class Impostor(socketserver.ThreadingTCPServer):
    """lies = {request's name: function(request, honest)}. It returns (name, fields), or None for silence. honest() returns the same for
    the true answer."""
    daemon_threads = allow_reuse_address = True

    def __init__(self, w):
        w.localnet("kill", "c1")
        super().__init__((w.address("c1"), world.PORT), Handler)
        self.w, self.context, self.lies, self.asked = w, server_context(w), {}, []
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def honest(self, name, request):
        if name == "Login":
            return "LoggedIn", {"rights": logins.READ}
        if name == "Reserve":
            return "Reserved", {}
        if name == "Publish":
            return "Published", {"outcomes": [{} for _ in request["notes"]]}
        with logins.Line(self.w, "n1") as line:
            if name != "Introduce":
                line.log_in(logins.key_of(self.w, "root-c"))
            line.send(name, request)
            return line.receive()

    def show(self, note):
        """Lists this note in place of the true one, and hands it out."""
        def view(_, honest):
            fields = honest()[1]
            return "View", fields | {"documents": [one for one in fields["documents"] if one["type"] != entry(note)["type"]] + [entry(note)]}
        self.lies |= {"ViewGet": view, "GetDocuments": lambda *_: ("Documents", {"notes": [{"text": note.encode()}]})}

    def close(self):
        self.shutdown()
        self.server_close()
