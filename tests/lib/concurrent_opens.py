# concurrent_opens: many workloads that open a secret at the same time.
"""`open_all` starts commands that are as cold as after a boot. `Walkers` sustains a load through the library. `network` is the example network with
secrets of several owners."""
import collections
import concurrent.futures
import fcntl
import os
import pathlib
import re
import shutil
import subprocess
import time

import load
import world

STAGES = (("n1", "n2"), ("n3", "n4", "n5"), ("n6", "n7"))
CPUS = os.sched_getaffinity(0)
Open = collections.namedtuple("Open", "began_ms ended_ms result")


def hosts(w, count, config="client", addresses=None, served=True):
    """So many copies of a client configuration, each with an empty state folder, from so many loopback addresses (None: one each).
    The first 230 addresses are in the world's own subnet. served: they ask the configuration server. -> their paths"""
    text, made = re.sub(r"(?m)^(state|source):.*\n", "", w.config(config).read_text()), []
    text = text if served else re.sub(r"config_servers:\n.*\n", "", text)
    for i in range(count):
        name, number = f"{config}-host-{i}", i % (addresses or count)
        source = f"{w.subnet}.{20 + number}" if number < 230 else f"127.41.{number // 230}.{20 + number % 230}"
        shutil.rmtree(w.tmp / name, ignore_errors=True)
        (w.tmp / name).mkdir(mode=0o700)
        made.append(w.config(name))
        made[-1].write_text(f'{text}state: {w.tmp / name}\nsource: "{source}"\n')
    return made


def open_all(w, operation, configs, within_s=2.0, program=None):
    """One `enfilade open` for each configuration, begun evenly within so many seconds, whether or not the others have ended.
    operation: one name, or one for each. -> a world.Result for each"""
    names = [operation] * len(configs) if isinstance(operation, str) else operation
    env, start = {**w.env, "ENFILADE_SPREAD": "yes"}, time.monotonic()

    def one(i):
        return world.execute([program or world.BIN / "enfilade", "open", names[i], "--config", configs[i]], env, stdin=b"")
    with concurrent.futures.ThreadPoolExecutor(len(configs)) as threads:
        begun = []
        for i in range(len(configs)):
            time.sleep(max(0.0, start + within_s * i / len(configs) - time.monotonic()))
            begun.append(threads.submit(one, i))
        return [done.result() for done in begun]


def failures(results):
    """-> {the last line of its errors: how many said so}"""
    return collections.Counter((r.err.splitlines() or [f"exit {r.code}"])[-1] for r in results if r.code != 0)


class Walkers:
    """`with Walkers(…) as these:` then call these.go() and these.opens() as often as needed. programs/concurrent_opens.c explains the
    arguments. With nice, they stand in for other machines and use only spare CPU time."""

    def __init__(self, w, kind, operation, configs, seconds, per_second=0.0, most=10**9, nice=False):
        words = [world.PROGRAMS / "concurrent_opens", kind, operation, seconds, per_second, most, *configs]
        self.process = subprocess.Popen(["nice", "-n", "19" if nice else "0", *map(str, words)], env=w.env, stdin=subprocess.PIPE,
                                        stdout=subprocess.PIPE, bufsize=0, start_new_session=True)  # as each node has
        fcntl.fcntl(self.process.stdout, fcntl.F_SETPIPE_SZ, 1 << 20)  # nobody reads while they walk

    def __enter__(self):
        try:
            assert world.read_line(self.process, 60) == "ready"
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.communicate()

    def stand_back(self):
        """Where the kernel shares the processors among sessions, `nice` counts only within one: this is for the session."""
        group = pathlib.Path(f"/proc/{self.process.pid}/autogroup")
        if group.exists():
            group.write_text("19")

    def go(self):
        self.process.stdin.write(b"\n")
        return self

    def opens(self):
        text = b""
        while not text.endswith(b"ready\n"):
            more = self.process.stdout.read(1 << 16)
            assert more, "the walkers have ended"
            text += more
        rows = [line.split() for line in text.decode().splitlines()[:-1]]
        return [Open(float(began), float(ended), result) for began, ended, result in rows]


def network(name, owners=(), mirrors=True, members=load.MEMBERS):
    """The example network, not started, in which equal members take turns. Each of `owners` has a secret of its name that needs no TPM."""
    w = world.World(name, start=False, mirrors=mirrors, env={"ENFILADE_SPREAD": "yes"})
    try:
        for owner in owners:
            key = w.net / f"keys/owner-{owner}.pem"
            assert world.execute(["openssl", "genpkey", "-algorithm", "ed25519", "-out", key]).code == 0
            key.chmod(0o600)
            load.add_operation(w, ["device: enrolled"], owner, members=members, owner_name=owner)
    except BaseException:
        w.close()
        raise
    return w


def slow_down(w, ms, *nodes):
    """Their tokens take so long for a share. Before they start."""
    w.env["ENFILADE_SLOW_MS"] = str(ms)
    for node in nodes:
        file = w.net / f"nodes/{node}/tokend.yaml"
        file.write_text(re.sub(r"(?m)^module:.*", f"module: {world.SHIMS}/libpkcs11_slow.so", file.read_text()))


def give_cpu(w, node):
    """From now on it and its tokend have one processor to themselves; the other nodes, this process and its children have the rest."""
    w.cleanups.callback(os.sched_setaffinity, 0, CPUS)
    own, *rest = sorted(CPUS)
    for pid, name in {**w.processes(), os.getpid(): ""}.items():
        for task in os.listdir(f"/proc/{pid}/task"):
            os.sched_setaffinity(int(task), [own] if name.startswith(f"{node}.") else rest)


def give_tpms(w, configs):
    """Each gets a copy of the example's TPM, with the workload measured: one serves one client at a time."""
    digest = world.execute(["sha256sum", w.show_db()[0]]).out.split()[0]
    for i, config in enumerate(configs):
        folder = w.dir / f"tpm-{i}"
        if not folder.exists():
            shutil.copytree(w.dir / "tpm/tpm.state", folder)
            tpm = subprocess.Popen(
                ["swtpm", "socket", "--tpm2", "--tpmstate", f"dir={folder}", "--server", f"type=unixio,path={folder}/tpm", "--ctrl",
                 f"type=unixio,path={folder}/tpm.ctrl", "--flags", "not-need-init,startup-clear"], stderr=subprocess.DEVNULL)
            w.cleanups.callback(tpm.wait)
            w.cleanups.callback(tpm.kill)
            world.until(lambda: (folder / "tpm").exists() and (folder / "tpm.ctrl").exists(), 5, "a TPM listens")
            w.tool("deploy/examples/tpm", "measure", folder, 14, digest)
        config.write_text(config.read_text().replace(f"{w.dir}/tpm/tpm", f"{folder}/tpm"))


def counted(w, counter):
    """-> {node: that counter of `network status`}"""
    return collections.Counter({node: row["counters"][counter] for node, row in w.status().items()})


def unevenness(visits):
    """-> the largest share over the smallest, in the stage where that is most"""
    return max(max(visits[n] for n in stage) / max(1, min(visits[n] for n in stage)) for stage in STAGES)
