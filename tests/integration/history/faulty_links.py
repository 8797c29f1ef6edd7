# faulty_links: forwards the nodes' ports, so that a test can cut a node off or break long uploads.
"""    links = FaultyLinks(w)          # before the nodes start; they then listen on another port"""
import contextlib
import os
import pathlib
import re
import socket
import struct
import threading

from node_relay import BEHIND, NodeRelay
from world import PORT

LONG_UPLOAD = 40000  # bytes that a caller has sent on one connection
NETLINK_SOCK_DIAG, SOCK_DIAG_BY_FAMILY, NLM_F_REQUEST, ALL = 4, 20, 1, 0xffffffff


def inode_of_peer(near):
    """Asks the kernel for the socket at the other end, as sock_diag(7) describes. Reading /proc/net/tcp takes seconds on a busy machine."""
    with contextlib.suppress(OSError), socket.socket(socket.AF_NETLINK, socket.SOCK_DGRAM, NETLINK_SOCK_DIAG) as kernel:
        (source, source_port), (target, target_port) = near.getpeername(), near.getsockname()
        request = struct.pack("BBxxI", socket.AF_INET, socket.IPPROTO_TCP, ALL)
        request += struct.pack("!HH16s16sIII", source_port, target_port, socket.inet_aton(source), socket.inet_aton(target), 0, ALL, ALL)
        kernel.send(struct.pack("IHHII", 16 + len(request), SOCK_DIAG_BY_FAMILY, NLM_F_REQUEST, 0, 0) + request)
        answer = kernel.recv(4096)
        if struct.unpack_from("H", answer, 4)[0] == SOCK_DIAG_BY_FAMILY:
            return struct.unpack_from("I", answer, 16 + 68)[0]
    return None  # the caller has left


class FaultyLinks:
    def __init__(self, w):
        self.w, self.sockets, self.lock = w, set(), threading.Lock()
        self.cut_node, self.is_cut_from_clients, self.broken_uploads = None, False, ()
        self.listeners = [socket.create_server((w.address(node), PORT)) for node in w.entries]
        w.cleanups.callback(self.close)
        for node, listener in zip(w.entries, self.listeners):
            w.node_yaml(node).write_text(re.sub(rf"(?m)^(listen: .*):{PORT}", rf"\1:{BEHIND}", w.node_yaml(node).read_text()))
            threading.Thread(target=self.serve, args=(node, listener), daemon=True).start()

    def cut(self, node, from_clients):
        """Ends all connections, and separates this node from the others, in both directions."""
        with self.lock:
            self.cut_node, self.is_cut_from_clients = node, from_clients
            NodeRelay.shut_down(self.sockets)

    def break_long_uploads(self, nodes):
        self.broken_uploads = nodes

    def heal(self):
        self.cut_node, self.broken_uploads = None, ()

    def node_that_calls(self, near):
        """All callers have the same address, so this looks for the process that has the socket. It returns None for a client."""
        name = f"socket:[{inode_of_peer(near)}]"
        for node in self.w.entries:
            with contextlib.suppress(OSError, ValueError):  # the node is down
                for descriptor in pathlib.Path(f"/proc/{self.w.pid(node)}/fd").iterdir():
                    with contextlib.suppress(OSError):
                        if os.readlink(descriptor) == name:
                            return node
        return None

    def admits(self, node, near):
        if self.cut_node is None:
            return True
        caller = self.node_that_calls(near)
        if node == self.cut_node:
            return caller is None and not self.is_cut_from_clients
        return caller != self.cut_node

    def serve(self, node, listener):
        with contextlib.suppress(OSError):  # the listener was closed
            while True:
                near, _ = listener.accept()
                threading.Thread(target=self.connect, args=(node, near), daemon=True).start()

    def connect(self, node, near):
        with near, socket.socket() as far:
            with self.lock:
                if not self.admits(node, near):
                    return
                self.sockets.add(near)
            if far.connect_ex((self.w.address(node), BEHIND)) == 0:
                answers = threading.Thread(target=self.forward, args=(far, near, None), daemon=True)
                answers.start()
                self.forward(near, far, node)
                answers.join()
            with self.lock:
                self.sockets.remove(near)

    def forward(self, source, sink, to_node):
        sent = 0
        with contextlib.suppress(OSError):
            sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while data := source.recv(65536):
                sent += len(data)
                if sent > LONG_UPLOAD and to_node in self.broken_uploads:
                    break
                sink.sendall(data)
        NodeRelay.shut_down([source, sink])

    def close(self):
        with self.lock:
            NodeRelay.shut_down([*self.listeners, *self.sockets])
        for listener in self.listeners:
            listener.close()
