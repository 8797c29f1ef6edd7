# fake_kernel: imitates the interfaces that attesters use in a confidential VM or an enclave.
"""They are configfs-tsm, /dev/sev-guest, /dev/nsm and Gramine's /dev/attestation. shims/fake_kernel_calls.c passes the system calls on."""
import errno
import os
import pathlib
import socket
import socketserver
import struct
import threading
import time
import types
import uuid

import pace
from world import SHIMS

GUIDS = {"vcek": "63da758d-e664-4564-adc5-f4b93be8accd",
         "vlek": "a8074bc2-a25a-483e-aae6-39c045a0b8a1",
         "ask": "4ab7b379-bbac-4fe4-a02f-05aef327c782",
         "ark": "c0b406a4-a803-4952-9743-3fb6014cd0ae"}
ATTESTATION = b"\xa1\x6bAttestation"
# The least time between two reports, in seconds.
INTERVALS = {"sev_guest": pace.seconds("snp"), "tdx_guest": pace.seconds("tdx"), "sgx": pace.seconds("sgx"), "nsm": pace.seconds("nitro")}


def table(**certificates):
    """An auxblob."""
    rows, at = b"", 24 * (len(certificates) + 1)
    for name, data in certificates.items():
        rows += uuid.UUID(GUIDS[name]).bytes + struct.pack("<II", at, len(data))
        at += len(data)
    return rows + bytes(24) + b"".join(certificates.values())


def need(condition, error):
    if not condition:
        raise OSError(error, os.strerror(error))


def nsm_answer(request, module):
    head, tail = ATTESTATION + b"\xa3\x69user_data\xf6\x65nonce\x58\x40", b"\x6apublic_key\xf6"
    nonce = request[len(head):][:64]
    document = module(nonce) if request == head + nonce + tail else None
    if document is None:
        return b"\xa1\x65Error\x6fInvalidArgument"
    return ATTESTATION + b"\xa1\x68document\x59" + struct.pack(">H", len(document)) + document


def serve(case, server):
    threading.Thread(target=server.serve_forever, args=(0.02,)).start()
    case.addCleanup(server.server_close)
    case.addCleanup(server.shutdown)


class Server(socketserver.UnixStreamServer):
    socket_type = socket.SOCK_SEQPACKET


class Guest:
    """firmware(entry) gives a report or quote, module(nonce) a document; either may raise OSError. Programs see it if they run with `env`."""

    def __init__(self, case, top):
        self.tsm, self.nsm, self.sev_guest, self.attestation = top / "report", top / "nsm", top / "sev-guest", top / "attestation"
        self.tsm.mkdir(parents=True)
        self.provider, self.floor, self.auxblob, self.is_root = None, 0, b"", True
        self.firmware = lambda entry: bytes([entry.privlevel]).ljust(0x50, b"\0") + entry.inblob
        self.module = lambda nonce: nonce * 70
        self.entries, self.intervals, self.next_report, self.attestation_type = {}, dict(INTERVALS), 0, "dcap"
        self.enclave = types.SimpleNamespace(privlevel=0, inblob=bytes(64))
        self.env = {"LD_PRELOAD": str(SHIMS / "libfake_kernel_calls.so"), "ENFILADE_GUEST": str(top)}
        serve(case, Server(str(top / "socket"), self.handle))

    def handle(self, client, *_):
        head, _, data = client.recv(65536).partition(b"\n")
        call, path = head.decode().split(" ", 1)
        try:
            client.send(b"\0" + (getattr(self, call)(pathlib.Path(path), data) or b""))
        except OSError as error:
            client.send(bytes([error.errno]))

    def throttle(self, provider):
        time.sleep(max(0, self.next_report - time.monotonic()))
        self.next_report = time.monotonic() + self.intervals.get(provider, 0)

    def throttled(self, provider, entry):
        self.throttle(provider)
        return self.firmware(entry)

    def mkdir(self, path, _):
        need(self.is_root, errno.EACCES)
        need(self.provider, errno.ENXIO)
        path.mkdir()
        self.entries[path] = types.SimpleNamespace(generation=0, privlevel=0, inblob=b"")

    def find(self, path, *permitted):
        of_snp = path.name in ("privlevel", "privlevel_floor", "auxblob")
        need(self.provider == "sev_guest" or not of_snp, errno.ENOENT)
        need(path.name in permitted, errno.EACCES)
        return self.entries[path.parent]

    def open(self, path, _):
        if path != self.attestation / "user_report_data":
            self.find(path, "inblob", "privlevel")

    def write(self, path, data):
        if path.parent == self.attestation:
            self.enclave.inblob = data[:64].ljust(64, b"\0")
            return
        entry = self.entries[path.parent]
        if path.name == "privlevel":
            need(self.floor <= int(data) <= 3, errno.EINVAL)
            entry.privlevel = int(data)
        else:
            need(len(data) <= 64, errno.EFBIG)
            entry.inblob = data
        entry.generation += 1

    def read(self, path, _):
        if path.parent == self.attestation:
            need(path.name == "attestation_type" or path.name == "quote" and self.attestation_type != "none", errno.ENOENT)
            return self.throttled("sgx", self.enclave) if path.name == "quote" else self.attestation_type.encode()
        entry = self.find(path, "provider", "generation", "privlevel_floor", "outblob", "auxblob")
        texts = {"provider": self.provider, "generation": entry.generation,
                 "privlevel_floor": self.floor}
        if path.name in texts:
            return f"{texts[path.name]}\n".encode()
        need(len(entry.inblob) == 64 and entry.privlevel >= self.floor, errno.EINVAL)
        return self.auxblob if path.name == "auxblob" else self.throttled(self.provider, entry)

    def report(self, _, request):
        """SNP_GET_EXT_REPORT. The firmware refuses a level by its status, and the ioctl itself succeeds."""
        data, level, reserved = struct.unpack("<64sI28s", request)
        is_valid = self.floor <= level <= 3 and not any(reserved)
        report = self.throttled("sev_guest", types.SimpleNamespace(privlevel=level, inblob=data)) if is_valid else b""
        return (struct.pack("<II24x", 0 if is_valid else 0x16, len(report)) + report).ljust(4000, b"\0")[:4000] + self.auxblob

    def ioctl(self, _, request):
        need(self.is_root, errno.EPERM)
        self.throttle("nsm")
        return nsm_answer(request, self.module)
