# control_proxy: proxies a node's control socket through a function that may change or drop each exchange.
import contextlib
import socket
import socketserver
import threading

import liar
from enfilade_ref import proto

ENTRIES, HISTORY, SALTS_GET, SALTS = 0x25, 0x33, 0x3c, 0x3d


def editing(kind, name, edit):
    """-> a function for `serving`; edit(message) changes each answer of this type in place"""
    def change(_, answer):
        if answer[0] != kind:
            return answer
        message = proto.unpack(name, answer[1:])
        edit(message)
        return bytes([kind]) + proto.pack(name, message)
    return change


@contextlib.contextmanager
def serving(world, node, change, ask=lambda question: question):
    """change(question, answer) -> the frame to send, or None to close the connection. ask(question) -> what the node gets.
    -> the path of the socket"""
    class Handler(socketserver.BaseRequestHandler):
        def handle(self):
            question = liar.read_frame(self.request)
            with socket.socket(socket.AF_UNIX) as line:
                line.connect(str(world.state(node) / "control"))
                liar.send_frame(line, ask(question))
                answer = change(question, liar.read_frame(line))
            if answer is not None:
                liar.send_frame(self.request, answer)

    path = world.tmp / f"{node}.proxy"
    with socketserver.ThreadingUnixStreamServer(str(path), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        try:
            yield path
        finally:
            server.shutdown()
            path.unlink()
