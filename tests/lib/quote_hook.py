# quote_hook: a relay to a network's software TPM that calls a function before each quote, while the workload waits.
import contextlib
import socket
import socketserver
import threading

import changing_pcr


class Connection(socketserver.BaseRequestHandler):
    def handle(self):
        with socket.socket(socket.AF_UNIX) as tpm, contextlib.suppress(ConnectionError):
            tpm.connect(self.server.real)
            while command := changing_pcr.receive(self.request):
                self.server.on_command(command)
                tpm.sendall(command)
                self.request.sendall(changing_pcr.receive(tpm))


class Relay(socketserver.UnixStreamServer):
    """Set `on_quote` or `on_command`, and give `tcti` to the workload."""

    def __init__(self, w, tcti=None):
        path = w.dir / "hooked"
        super().__init__(str(path), Connection)
        self.real, self.tcti = (tcti or w.tcti).partition("path=")[2], f"swtpm:path={path}"
        path.with_suffix(".ctrl").symlink_to(f"{self.real}.ctrl")
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def on_command(self, command):
        if command[6:10] == changing_pcr.QUOTE:
            self.on_quote()
