# interrupted_test: kills each command at each of its writes, and then runs it again.
"""`interrupted_test.py STRIDE` kills only at every STRIDE-th write. strace sends SIGKILL at the n-th fsync, which comes before and after each
rename, and at the n-th wait for a child. Each try begins with the same files. The network that the last tries leave must work."""
import itertools
import json
import shutil
import signal
import sys

import procedures_test
import world

STRIDE = int(sys.argv[1]) if sys.argv[1:] else 1


def mirror(source, target):
    shutil.rmtree(target, ignore_errors=True)
    if source.exists():
        shutil.copytree(source, target, ignore=shutil.ignore_patterns("control", "*.sock*"))


def repeats(f, words, state):
    """False while a dying child still holds a lock."""
    done = world.execute([world.BIN / "enfilade", *words, "--json"], f.w.env, cwd=f.w.dir)
    if "another command" in done.err:
        return False
    assert done.code == 0 and json.loads(done.out)["state"] == state, done
    return True


def survives(f, words, state, *folders, is_done=lambda: False):
    def keep(name):
        for number, folder in enumerate(folders):
            mirror(folder, f.w.tmp / f"{name}-{number}")

    def put_back(name):
        for number, folder in enumerate(folders):
            mirror(f.w.tmp / f"{name}-{number}", folder)
    keep("before")
    kills = 0
    for call in ("wait4", "fsync"):
        for when in itertools.count(1, STRIDE):
            put_back("before")
            done = world.execute(["strace", "-o", "/dev/null", "-e", f"trace={call}", "-e",
                                  f"inject={call}:signal=KILL:when={when}", world.BIN / "enfilade",
                                  *words], f.w.env, cwd=f.w.dir)
            if done.code == 0:
                break
            assert done.code == -signal.SIGKILL, done
            if not is_done():
                world.until(lambda: repeats(f, words, state), 10, "the locks are free")
            keep("after")
            kills += 1
    put_back("after")
    assert kills > 0
    print(f"{words[1]}: killed {kills} times")


def admit(f, node, host):
    f.do(f.signer("admit", f.host(host) / "pending.entry"), "admitted")
    f.start(node, host)


def join(f):
    f.start("n1")
    survives(f, f.join("n2", 12), "pending", f.host("n2"))
    survives(f, f.signer("admit", f.host("n2") / "pending.entry"), "admitted", f.documents)
    f.start("n2")
    f.seal(1, "n2")


def rotate(f):
    f.stop("n2")
    survives(f, f.on("n2", "rotate", "identity"), "pending", f.host("n2"))
    admit(f, "n2", "n2")


def move(f):
    def is_packed():
        packed = (f.w.dir / "moved/SHA256SUMS").exists()
        assert not (packed and (f.host("n2") / "node.yaml").exists()), "two copies could start"
        return packed
    f.stop("n2")
    survives(f, f.on("n2", "move", "moved"), "moved", f.host("n2"), f.w.dir / "moved", is_done=is_packed)
    survives(f, f.on("n2b", "restore", "moved"), "pending", f.host("n2b"))
    admit(f, "n2", "n2b")


def replace_one_of_two(f):
    f.stop("n1", "kill")
    f.do(f.join("n3", 13), "pending")
    admitted = f.do(f.signer("admit", "n3.entry", "--replace", "n1"), "admitted")
    assert admitted["next"].startswith("first run `enfilade node remove n1`")
    survives(f, f.signer("remove", "n1"), "removed", f.documents)
    f.start("n3")


procedures_test.run((join, rotate, move, replace_one_of_two))
