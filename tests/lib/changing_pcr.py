# changing_pcr: a proxy for a swtpm that extends PCR 10 before every quote, as Linux's IMA may do.
import contextlib
import socket
import socketserver
import threading

QUOTE = bytes.fromhex("00000158")
# TPM2_PCR_Extend: header, PCR, a session with the empty password, one SHA-256 digest
EXTEND = bytes.fromhex("8002 00000041 00000182 0000000a 00000009 40000009 0000 00 0000 00000001 000b") + bytes(32)


def receive(line):
    head = line.recv(10, socket.MSG_WAITALL)
    left = int.from_bytes(head[2:6], "big") - 10
    return head + (line.recv(left, socket.MSG_WAITALL) if left > 0 else b"")


@contextlib.contextmanager
def tpm(real, path):
    """Serves at `path`. Yields a list with the TPM's response code for each extension."""
    codes = []

    def serve(client, *_):
        with socket.socket(socket.AF_UNIX) as line:
            line.connect(str(real))
            while command := receive(client):
                if command[6:10] == QUOTE:
                    line.sendall(EXTEND)
                    codes.append(int.from_bytes(receive(line)[6:10], "big"))
                line.sendall(command)
                client.sendall(receive(line))

    path.with_suffix(".ctrl").symlink_to(real.with_suffix(".ctrl"))
    with socketserver.UnixStreamServer(str(path), serve) as server:
        threading.Thread(target=server.serve_forever).start()
        try:
            yield codes
        finally:
            server.shutdown()
