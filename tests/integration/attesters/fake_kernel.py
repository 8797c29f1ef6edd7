# fake_kernel: imitates the interfaces that attesters use in a confidential VM: configfs-tsm and /dev/nsm.
import errno
import os
import pathlib
import socket
import socketserver
import struct
import types
import uuid

GUIDS = {"vcek": "63da758d-e664-4564-adc5-f4b93be8accd",
         "vlek": "a8074bc2-a25a-483e-aae6-39c045a0b8a1",
         "ask": "4ab7b379-bbac-4fe4-a02f-05aef327c782",
         "ark": "c0b406a4-a803-4952-9743-3fb6014cd0ae"}
ATTESTATION = b"\xa1\x6bAttestation"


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


class Server(socketserver.UnixStreamServer):
    socket_type = socket.SOCK_SEQPACKET


class Guest:
    """firmware(entry) gives an outblob, module(nonce) a document; either may raise OSError."""

    def __init__(self, case):
        top = case.dir / "guest"
        self.tsm, self.nsm = top / "report", top / "nsm"
        self.tsm.mkdir(parents=True)
        self.provider, self.floor, self.auxblob, self.is_root = None, 0, b"", True
        self.firmware = lambda entry: bytes([entry.privlevel]).ljust(0x50, b"\0") + entry.inblob
        self.module = lambda nonce: nonce * 70
        self.entries = {}
        self.env = {"LD_PRELOAD": os.environ["ENFILADE_GUEST_CALLS"], "ENFILADE_GUEST": str(top),
                    "ASAN_OPTIONS": "verify_asan_link_order=0"}
        case.env |= self.env
        case.serve(Server(str(top / "socket"), self.handle))

    def handle(self, client, *_):
        head, _, data = client.recv(65536).partition(b"\n")
        call, path = head.decode().split(" ", 1)
        try:
            client.send(b"\0" + (getattr(self, call)(pathlib.Path(path), data) or b""))
        except OSError as error:
            client.send(bytes([error.errno]))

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
        self.find(path, "inblob", "privlevel")

    def write(self, path, data):
        entry = self.entries[path.parent]
        if path.name == "privlevel":
            need(self.floor <= int(data) <= 3, errno.EINVAL)
            entry.privlevel = int(data)
        else:
            need(len(data) <= 64, errno.EFBIG)
            entry.inblob = data
        entry.generation += 1

    def read(self, path, _):
        entry = self.find(path, "provider", "generation", "privlevel_floor", "outblob", "auxblob")
        texts = {"provider": self.provider, "generation": entry.generation,
                 "privlevel_floor": self.floor}
        if path.name in texts:
            return f"{texts[path.name]}\n".encode()
        need(len(entry.inblob) == 64 and entry.privlevel >= self.floor, errno.EINVAL)
        return self.auxblob if path.name == "auxblob" else self.firmware(entry)

    def ioctl(self, _, request):
        need(self.is_root, errno.EPERM)
        head, tail = ATTESTATION + b"\xa3\x69user_data\xf6\x65nonce\x58\x40", b"\x6apublic_key\xf6"
        nonce = request[len(head):][:64]
        document = self.module(nonce) if request == head + nonce + tail else None
        if document is None:
            return b"\xa1\x65Error\x6fInvalidArgument"
        return ATTESTATION + b"\xa1\x68document\x59" + struct.pack(">H", len(document)) + document
