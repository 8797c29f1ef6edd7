# fake_nitrotpm: imitates /dev/tpm0 of an AWS instance, for programs that run with the environment of a fake_kernel.Guest.
"""It has only the commands that a request for a document needs. swtpm cannot serve, because its NV indexes are too small."""
import socketserver
import struct

from fake_kernel import nsm_answer, serve

UNDEFINE, DEFINE, WRITE, READ, READ_PUBLIC, CAPABILITY, RANDOM, NSM_REQUEST = 0x122, 0x12a, 0x137, 0x14e, 0x169, 0x17a, 0x17b, 0x20000001
UNKNOWN_COMMAND, NV_DEFINED, BAD_SIZE, BAD_AUTH = 0x143, 0x14c, 0x95, 0x9a2
OWNER, WRITTEN, BLOCK_MAX = 0x40000001, 1 << 29, 1024
HANDLES = {UNDEFINE: 2, DEFINE: 1, WRITE: 2, READ: 2, NSM_REQUEST: 2}  # of the commands that need authorisation
PASSWORD = bytes.fromhex("00000009 40000009 0000 00 0000")


def two_b(data):
    return struct.pack(">H", len(data)) + data


class Refusal(Exception):
    pass


def need(condition, code):
    if not condition:
        raise Refusal(code)


class NitroTpm:
    """module(nonce) gives a document. `indexes` maps a handle to its attributes and data."""

    def __init__(self, case, guest, module):
        self.guest, self.path, self.module, self.indexes = guest, guest.nsm.parent / "tpm0", module, {}
        self.manufacturer, self.is_managed, self.has_owner_password, self.codes = b"AMZN", False, False, []
        serve(case, socketserver.UnixStreamServer(str(self.path), self.handle))

    def handle(self, client, *_):
        with client.makefile("rb") as commands:
            while head := commands.read(10):
                _, size, code = struct.unpack(">HII", head)
                try:
                    tag, body, result = *self.run(code, commands.read(size - 10)), 0
                except Refusal as refusal:
                    tag, body, result = 0x8001, b"", refusal.args[0]
                client.sendall(struct.pack(">HII", tag, 10 + len(body), result) + body)

    def run(self, code, body):
        self.codes.append(code)
        if code not in HANDLES:
            return 0x8001, self.inform(code, body)
        count = HANDLES[code]
        handles, rest = struct.unpack_from(f">{count}I", body), body[4 * count:]
        need(rest.startswith(PASSWORD) and handles[0] == (OWNER if code in (DEFINE, UNDEFINE) else handles[1]), BAD_AUTH)
        need(handles[0] != OWNER or not self.has_owner_password, BAD_AUTH)
        result = self.use_index(code, handles[-1], rest[len(PASSWORD):])
        return 0x8002, struct.pack(">I", len(result)) + result + bytes.fromhex("0000 01 0000")

    def inform(self, code, body):
        if code == RANDOM:
            return two_b(bytes(int.from_bytes(body, "big")))
        first = int.from_bytes(body[:4], "big")
        if code == READ_PUBLIC:
            attributes, data = self.indexes[first]
            return two_b(struct.pack(">IHIHH", first, 11, attributes, 0, len(data))) + two_b(b"")
        need(code == CAPABILITY, UNKNOWN_COMMAND)
        start = int.from_bytes(body[4:8], "big")
        if first == 1:
            found = [struct.pack(">I", index) for index in sorted(self.indexes) if index >= start][:1]
        else:
            found = [body[4:8] + {0x105: self.manufacturer, 0x12c: struct.pack(">I", BLOCK_MAX)}[start]]
        return struct.pack(">BII", 0, first, len(found)) + b"".join(found)

    def use_index(self, code, index, parameters):
        if code == DEFINE:
            index, attributes, size = struct.unpack(">4xI2xI2xH", parameters)
            need(index not in self.indexes, NV_DEFINED)
            self.indexes[index] = attributes, b"\xff" * size
            return b""
        attributes, data = self.indexes[index]
        if code == UNDEFINE:
            del self.indexes[index]
            return b""
        if code == READ:
            size, at = struct.unpack(">HH", parameters)
            need(size <= BLOCK_MAX, BAD_SIZE)
            return two_b(data[at:at + size])
        need(code == WRITE or not self.is_managed, 0xb0000 | UNKNOWN_COMMAND)
        if code != WRITE:
            self.guest.throttle("nsm")
        new = parameters[2:-2] if code == WRITE else nsm_answer(data[:109], self.module)
        need(len(new) <= len(data), BAD_SIZE)
        self.indexes[index] = attributes | WRITTEN, new + data[len(new):]
        return b""
