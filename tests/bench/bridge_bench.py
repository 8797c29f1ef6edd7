#!/usr/bin/python3
# bridge_bench: how long a call of enfilade-bridge takes while it holds the key. Usage: bridge_bench.py [CALLS]
"""The time is the client's, from before it connects until it has the whole answer. The CPU time is the bridge's."""
import contextlib
import json
import pathlib
import statistics
import sys
import time

import bridges

KEY = "shop/k"


def cpu_ms(bridge):
    return int(pathlib.Path(f"/proc/{bridge.process.pid}/schedstat").read_text().split()[0]) / 1e6


def measure(label, bridge, call, count):
    assert call(), label
    times, before = [], cpu_ms(bridge)
    for _ in range(count):
        began = time.perf_counter()
        assert call(), label
        times.append(1000 * (time.perf_counter() - began))
    print(f"{label:16} median {statistics.median(times):6.3f} ms   99 % {sorted(times)[count * 99 // 100]:6.3f} ms   "
          f"CPU {(cpu_ms(bridge) - before) / count:6.3f} ms")


def http_call(bridge, start, body):
    """Python's HTTP client would take longer than the bridge."""
    request = f"{start} HTTP/1.1\r\nHost: localhost\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode()

    def call():
        with bridge.connect() as line:
            line.sendall(request)
            return b"".join(iter(lambda: line.recv(4096), b"")).startswith(b"HTTP/1.1 200")
    return call


def main(site, count):
    site.new_key(KEY)
    site.put("shop/db", b'{"password": "hunter2"}')
    vault = site.start("vault", "--socket", "vault", "--key", KEY, "--secret", "shop/db")
    for label, start, body in (("transit encrypt", f"PUT /v1/transit/encrypt/{KEY}", json.dumps({"plaintext": "A" * 44})),
                               ("transit decrypt", f"PUT /v1/transit/decrypt/{KEY}", json.dumps({"ciphertext": vault.encrypt(KEY, bytes(33))})),
                               ("key-value read", "GET /v1/secret/data/shop/db", "")):
        measure(label, vault, http_call(vault, start, body), count)
    kms = site.start("kms", "--socket", "kms", "--key", KEY)
    with contextlib.closing(bridges.Grpc(kms)) as grpc:
        wrapped = grpc.call("Encrypt", bytes(32))
        for method, fields in (("Status", ()), ("Encrypt", (bytes(32),)), ("Decrypt", (wrapped[1], b"", wrapped[2]))):
            measure(f"KMS {method}", kms, lambda method=method, fields=fields: grpc.call(method, *fields), count)


if __name__ == "__main__":
    with contextlib.closing(bridges.Site("bridge-bench")) as started:
        main(started, int(sys.argv[1]) if len(sys.argv) > 1 else 5000)
