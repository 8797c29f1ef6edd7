# interrupted_test: kills each command at each of its writes, and then runs it again.
"""`interrupted_test.py STRIDE` kills only at every STRIDE-th write. strace sends SIGKILL at the n-th fsync, which comes before and after each
rename, and at the n-th wait for a child. Each try begins with the same files. The network that the last tries leave must work."""
import itertools
import json
import shutil
import signal
import sys

import world
from procedures_test import admit, assert_holds, network

STRIDE = int(sys.argv[1]) if sys.argv[1:] else 1
GIVES_UP = "is not in force yet"  # `rotate` always waits for its change


def mirror(source, target):
    shutil.rmtree(target, ignore_errors=True)
    if source.exists():
        shutil.copytree(source, target, ignore=shutil.ignore_patterns("control", "*.sock*"))


def run(w, host, words, prefix=()):
    w.hosts.setdefault(host, "operator.yaml")
    return world.execute([*prefix, world.BIN / "enfilade", "node", *words, "--dir", w.etc(host), "--json"], w.env_of(host), cwd=w.dir)


def has_succeeded(done):
    return done.code == 0 or GIVES_UP in done.err


def repeats(w, host, words, state):
    """False while a dying child still holds a lock."""
    done = run(w, host, words)
    if "another command" in done.err:
        return False
    assert has_succeeded(done) and json.loads(done.out)["state"] == state, done
    return True


def survives(w, host, words, state, *others, is_done=lambda: False):
    folders = (w.etc(host), *others)

    def keep(name):
        for number, folder in enumerate(folders):
            mirror(folder, w.tmp / f"{name}-{number}")

    def put_back(name):
        for number, folder in enumerate(folders):
            mirror(w.tmp / f"{name}-{number}", folder)
    keep("before")
    kills = 0
    for call in ("wait4", "fsync"):
        for when in itertools.count(1, STRIDE):
            put_back("before")
            done = run(w, host, words, ["strace", "-o", "/dev/null", "-e", f"trace={call}", "-e", f"inject={call}:signal=KILL:when={when}"])
            if has_succeeded(done):
                break
            assert done.code == -signal.SIGKILL, done
            if not is_done():
                world.until(lambda: repeats(w, host, words, state), 10, "the locks are free")
            keep("after")
            kills += 1
    put_back("after")
    assert kills > 0
    print(f"{words[0]}: killed {kills} times")


def join(w):
    survives(w, "n5", ["join", "n5", w.invitation, *w.place("n5"), "--wait", 0], "pending")
    admit(w, "n5", "start")


def rotate(w):
    w.node("n2", "stop")
    survives(w, "n2", ["rotate", "identity", "--wait", "1s"], "pending")
    admit(w, "n2", "start")


def move(w):
    def is_packed():
        packed = (w.dir / "moved/SHA256SUMS").exists()
        assert not (packed and (w.etc("n2") / "node.yaml").exists()), "two copies could start"
        return packed
    w.node("n2", "stop")
    survives(w, "n2", ["move", "--plaintext", "moved"], "moved", w.dir / "moved", is_done=is_packed)
    survives(w, "n2b", ["restore", "moved", w.invitation, "--wait", 0], "pending")
    admit(w, "n2b", "start")


def main():
    with network("interrupted") as w:
        logs = {}
        for drill in (join, rotate, move):
            drill(w)
            assert_holds(w, logs)


if __name__ == "__main__":
    main()
