#!/usr/bin/python3
# memory_test: the bridge has plaintexts only in locked memory, and only until it has answered.
"""The bridges run without CAP_IPC_LOCK, under the limit that Linux sets by default. A request is held up halfway, so that the
search must find its plaintext."""
import base64
import concurrent.futures
import contextlib
import json
import os
import select
import socket
import unittest

import bridges
import search
import world

KEY = "shop/k"
MIB = 1 << 20
NOWHERE, ONLY_LOCKED = (False, False), (True, False)


def encrypt_request(plain):
    body = json.dumps({"plaintext": base64.b64encode(plain).decode()}).encode()
    return f"PUT /v1/transit/encrypt/{KEY} HTTP/1.1\r\nContent-Length: {len(body)}\r\n\r\n".encode() + body


def read_all(line):
    data = b""
    with contextlib.suppress(ConnectionError):
        while piece := line.recv(MIB):
            data += piece
    return data


class Memory(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.site = bridges.Site("bridge-memory")
        cls.addClassCleanup(cls.site.close)
        cls.site.new_key(KEY)

    def start(self, command, *options, limit=8 * MIB):
        wrapper = ["setpriv", "--bounding-set", "-ipc_lock", "prlimit", f"--memlock={limit}"]
        self.bridge = self.site.start(command, "--socket", "s", "--key", KEY, *options, wrapper=wrapper)
        self.addCleanup(self.bridge.stop)
        return self.bridge

    def places(self, marker):
        """Is the marker, raw or in base64, in locked memory, and is it anywhere else?"""
        needles = search.Needles({"marker": marker}, text=True)
        found = {region.locked for region in search.memory(self.bridge.process.pid) if needles.labels(region.data)}
        return True in found, False in found

    def assert_held_locked(self, marker):
        world.until(lambda: self.places(marker) != NOWHERE, 30, "the bridge holds the plaintext")
        self.assertEqual(self.places(marker), ONLY_LOCKED)

    def assert_wiped(self, marker):
        world.until(lambda: self.places(marker) == NOWHERE, 30, "the bridge wipes the plaintext")

    def test_transit(self):
        bridge = self.start("vault")
        for repeats in (1, 2048):
            marker = os.urandom(30)
            request = encrypt_request(marker * repeats)
            with bridge.connect() as line:
                line.sendall(request[:-1])
                self.assert_held_locked(marker)
                line.sendall(request[-1:])
                answer = json.loads(read_all(line).partition(b"\r\n\r\n")[2])
            self.assertEqual(bridge.decrypt(KEY, answer["data"]["ciphertext"]), marker * repeats)
            self.assert_wiped(marker)
        self.assertNotIn("locked memory", bridge.log())

    def test_the_largest_secret_while_its_answer_is_not_read(self):
        marker = os.urandom(15).hex().encode()
        value = (marker + b"\n\n") * 8192  # JSON makes it longer than a socket's buffer
        self.site.put("shop/large", value)
        bridge = self.start("vault", "--secret", "shop/large")
        with bridge.connect() as line:
            line.sendall(b"GET /v1/secret/data/shop/large HTTP/1.1\r\n\r\n")
            line.recv(1, socket.MSG_PEEK)
            bridge.forget()
            self.assert_held_locked(marker)
            self.assertEqual(json.loads(read_all(line).partition(b"\r\n\r\n")[2])["data"]["data"]["data"].encode(), value)
        self.assert_wiped(marker)

    def test_kms(self):
        bridge, marker = self.start("kms"), os.urandom(32)
        with contextlib.closing(bridges.Grpc(bridge)) as grpc:
            wrapped = grpc.call("Encrypt", marker)
            self.assertEqual(grpc.call("Decrypt", wrapped[1], b"uid", wrapped[2]), {1: marker})
            self.assertFalse(self.places(marker)[1], "libnghttp2 keeps its buffers while the connection is open")
        self.assert_wiped(marker)
        with contextlib.closing(bridges.Grpc(bridge)) as grpc:
            grpc.line.sendall(bridges.call_frames(1, "Encrypt", bridges.message(marker, b"uid"))[:-1])
            self.assert_held_locked(marker)
        self.assert_wiped(marker)
        with contextlib.closing(bridges.Grpc(bridge)) as grpc:
            no_window = (4).to_bytes(2, "big") + bytes(4)  # SETTINGS_INITIAL_WINDOW_SIZE, so that the answer has to wait
            grpc.line.sendall(bridges.frame(4, 0, 0, no_window))
            grpc.send("Decrypt", wrapped[1], b"uid", wrapped[2])
            self.assert_held_locked(marker)
        self.assert_wiped(marker)

    def test_a_bridge_without_room_refuses_and_recovers(self):
        bridge, marker = self.start("vault"), os.urandom(30)
        request = encrypt_request(marker * 2184)
        with contextlib.ExitStack() as stack:
            lines = [stack.enter_context(bridge.connect()) for _ in range(63)]
            for line in lines:
                with contextlib.suppress(ConnectionError):
                    line.sendall(request[:-1])
            refused = select.select(lines, [], [], bridges.WAIT_S)[0]
            self.assertIn(b"503 Service Unavailable", read_all(refused[0]))
            world.until(lambda: "no locked memory was left" in bridge.log(), 30, "the bridge says what to do")
            self.assertEqual(self.places(marker), ONLY_LOCKED)
        self.assert_wiped(marker)
        self.assertEqual(bridge.decrypt(KEY, bridge.encrypt(KEY, marker * 2184)), marker * 2184)

    def test_simultaneous_large_requests_take_turns(self):
        bridge = self.start("vault")
        for count, items, size in ((200, 1, 65536), (8, 150, 4096)):
            batch = {"batch_input": [{"plaintext": base64.b64encode(os.urandom(size)).decode()}] * items}
            with self.subTest(size), concurrent.futures.ThreadPoolExecutor(count) as pool:
                answers = [pool.submit(bridge.ask, "PUT", f"/v1/transit/encrypt/{KEY}", batch) for _ in range(count)]
                self.assertEqual({answer.result()[0] for answer in answers}, {200})

        results = answers[0].result()[1]["data"]["batch_results"]
        self.assertEqual(bridge.ask("PUT", f"/v1/transit/rewrap/{KEY}", {"batch_input": results})[0], 200)

    def test_json_with_many_elements_fits(self):
        self.site.put("shop/nested", b'{"a":[' + b",".join([b"[]"] * 80000) + b"]}")
        status, answer = self.start("vault", "--secret", "shop/nested").ask("GET", "/v1/secret/data/shop/nested")
        self.assertEqual((status, answer.get("data", {}).get("data")), (200, {"a": [[]] * 80000}))

    def test_the_largest_batches_fit_and_decrypt(self):
        bridge = self.start("vault")
        for count, size in ((4096, 32), (4096, 96), (11, 65536)):
            items = [{"plaintext": base64.b64encode(os.urandom(size)).decode(), "reference": str(i)} for i in range(count)]
            status, answer = bridge.ask("PUT", f"/v1/transit/encrypt/{KEY}", {"batch_input": items})
            self.assertEqual(status, 200, answer)
            body = json.dumps({"batch_input": answer["data"]["batch_results"]}, indent=4).replace("/", "\\/").encode()
            self.assertEqual(bridge.ask("PUT", f"/v1/transit/decrypt/{KEY}", body)[1].get("data"), {"batch_results": items})

    def test_what_could_not_be_decrypted_is_not_encrypted(self):
        body = {"batch_input": [{"plaintext": "x" * 400}] * 4096}
        status, answer = self.start("vault", "--allow-swap").ask("PUT", f"/v1/transit/encrypt/{KEY}", body)
        self.assertEqual(status, 400)
        self.assertIn("send several batches", answer["errors"][0])

    def test_allow_swap_serves_what_cannot_be_locked(self):
        bridge, plain = self.start("vault", "--allow-swap"), os.urandom(65536)
        request = encrypt_request(plain)
        with contextlib.ExitStack() as stack:
            lines = [stack.enter_context(bridge.connect()) for _ in range(63)]
            for line in lines:
                line.sendall(request[:-1])
            self.assertEqual(bridge.decrypt(KEY, bridge.encrypt(KEY, plain)), plain)

    def test_a_low_limit_needs_allow_swap(self):
        with self.assertRaisesRegex(AssertionError, "plaintexts could be swapped out.*--allow-swap"):
            self.start("vault", limit=MIB)
        bridge = self.start("vault", "--allow-swap", limit=MIB)
        marker = os.urandom(30)
        self.assertEqual(bridge.decrypt(KEY, bridge.encrypt(KEY, marker * 2048)), marker * 2048)
        self.assert_wiped(marker)


if __name__ == "__main__":
    unittest.main(verbosity=2)
