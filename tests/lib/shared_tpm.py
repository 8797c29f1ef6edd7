# shared_tpm: one slow TPM for many programs, which serves their commands in turn, as the kernel does behind /dev/tpmrm0.
import concurrent.futures
import contextlib
import socket
import socketserver
import threading
import time

import changing_pcr

CREATE_PRIMARY, FLUSH = bytes.fromhex("00000131"), bytes.fromhex("00000165")
SUCCESS = bytes.fromhex("8001 0000000a 00000000")


class Connection(socketserver.BaseRequestHandler):
    def handle(self):
        with contextlib.suppress(ConnectionError, RuntimeError):  # the second: the TPM was closed
            while command := changing_pcr.receive(self.request):
                self.request.sendall(self.server.chip.submit(self.server.answer, command).result())


class SharedTpm(socketserver.ThreadingUnixStreamServer):
    """Deriving a key and quoting each take `seconds`. Give `tcti` to the workloads."""
    daemon_threads, request_queue_size = True, 128

    def __init__(self, w, seconds):
        path = w.dir / f"shared-{seconds}"
        super().__init__(str(path), Connection)
        self.real, self.tcti = w.tcti.partition("path=")[2], f"swtpm:path={path}"
        self.seconds, self.keys, self.chip = seconds, {}, concurrent.futures.ThreadPoolExecutor(1)
        path.with_name(f"{path.name}.ctrl").symlink_to(f"{self.real}.ctrl")
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def server_close(self):
        self.shutdown()
        super().server_close()
        self.chip.shutdown()
        for answer in self.keys.values():
            self.send(bytes.fromhex("8001 0000000e") + FLUSH + answer[10:14])

    def send(self, command):
        with socket.socket(socket.AF_UNIX) as tpm:
            tpm.connect(self.real)
            tpm.sendall(command)
            return changing_pcr.receive(tpm)

    def answer(self, command):
        """All programs derive the same key, so one loaded copy serves them."""
        code = command[6:10]
        if code in (CREATE_PRIMARY, changing_pcr.QUOTE):
            time.sleep(self.seconds)

        if code == CREATE_PRIMARY and command not in self.keys:
            self.keys[command] = self.send(command)
        if code == FLUSH:
            return SUCCESS
        return self.keys.get(command) or self.send(command)
