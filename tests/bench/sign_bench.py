#!/usr/bin/python3
# sign_bench: compares opening, signing and decrypting through one warm library handle. Usage: sign_bench.py LIBENFILADE.SO [ROUNDS]
import statistics
import sys
import time

import token_keys


def measure(w, library, rounds):
    token_keys.key(w, "tls", "sign")
    token_keys.key(w, "mail", "decrypt")
    token_keys.add_secret(w, "secret")
    assert token_keys.seal(w, "secret", "--in", "-", stdin=b"a secret").code == 0
    script = """enfilade decrypt mail --jwk >jwk; echo a | jose jwe enc -c -k jwk -i '{"protected": {"enc": "A256GCM"}}' -I-"""
    jwe = token_keys.sh(w, script).out.encode()
    asks = {"unseal": (b"secret",), "sign": (b"tls", *token_keys.counted(bytes(32))), "decrypt": (b"mail", *token_keys.counted(jwe))}
    times = {kind: [] for kind in asks}
    with token_keys.library(w, library) as ask:
        for _ in range(rounds):
            for kind, arguments in asks.items():
                began = time.monotonic()
                assert ask(kind, *arguments)[0] == 0
                times[kind].append(1000 * (time.monotonic() - began))
    median = {kind: statistics.median(each) for kind, each in times.items()}
    for kind, ms in median.items():
        print(f"{kind:8} {ms:6.1f} ms   {ms / median['unseal']:.2f} of unseal")


if __name__ == "__main__":
    network = token_keys.network()
    try:
        measure(network, sys.argv[1], int(sys.argv[2]) if len(sys.argv) > 2 else 50)
    finally:
        network.close()
