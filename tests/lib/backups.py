# backups: makes the backups that status counts, which are keys and data that would outlive their host.
import functools
import os
import pathlib
import subprocess
import tempfile

from setup_page import blocks_of
from world import SHIMS

KEY_PATH = "/dev/shm/backup.key"  # where the manual has operators put their key of age


@functools.cache
def identity():
    return subprocess.run(["age-keygen"], capture_output=True, check=True).stdout


@functools.cache
def recipient(key=None):
    return subprocess.run(["age-keygen", "-y"], input=key or identity(), capture_output=True, check=True).stdout.decode().strip()


def storage(w, name=""):
    """Returns a directory on another file system than those of this world's hosts. It lasts as long as the world."""
    if "storage" not in vars(w):
        parent = next(path for path in ("/dev/shm", "/var/tmp", "/tmp") if os.stat(path).st_dev != w.dir.stat().st_dev)
        w.storage = pathlib.Path(w.cleanups.enter_context(tempfile.TemporaryDirectory(prefix="enf-storage-", dir=parent)))
        if parent == "/dev/shm":
            w.env["LD_PRELOAD"] = f"{w.env.get('LD_PRELOAD', '')} {SHIMS}/libdisk_storage.so".strip()
    (w.storage / name).mkdir(parents=True, exist_ok=True)
    return w.storage / name


def save_keys(w, node, file=None):
    """For the worlds of founded.py."""
    return w.node(node, "backup", file or storage(w, "keys") / f"{node}.age", "--recipient", recipient())


def state_copied(directory, *configurations):
    """States on the hosts with these directories of configuration that another tool copies `directory` away."""
    for etc in configurations:
        (etc / "copied-directories").write_text(f"{directory}\n")


def put_key(machine, key=None):
    """Puts an operator's key of age where the manual has it for a restore."""
    machine.run(f"install -m 600 /dev/stdin {KEY_PATH}", stdin=key or identity())


def follow_recipe(machine, key=None, prefix="", **how):
    """Follows the manual's recipe for the keys. A directory of the host stands in for the operator's machine, and a pipe for ssh.
    It leaves `keys.age` and the key where a restore needs them. `prefix` are commands that run first on the host."""
    [block] = blocks_of("Back up", "nodes")
    put_key(machine, key)
    return machine.run(f"""{prefix}
        there=$PWD
        ssh() {{ shift; (cd "$there"; bash -c "$*") | cat; }}
        scp() {{ cp "$1" "$there"; }}
        rm -rf /run/operator; mkdir /run/operator; cd /run/operator; cp {KEY_PATH} .
        {block.replace("RECIPIENT", recipient(key))}
        cp "$file" ~/keys.age""", seconds=90, **how)
