# backups: makes the backups that status counts, which are an encrypted file of keys, and data on another file system than the store's.
import functools
import os
import pathlib
import subprocess
import tempfile

from world import SHIMS

KEY_PATH = "/dev/shm/backup.key"  # where the manual has operators put their key of age


@functools.cache
def identity():
    return subprocess.run(["age-keygen"], capture_output=True, check=True).stdout


@functools.cache
def recipient():
    return subprocess.run(["age-keygen", "-y"], input=identity(), capture_output=True, check=True).stdout.decode().strip()


def storage(w, name=""):
    """Returns a directory on another file system than those of this world's hosts. It lasts as long as the world."""
    if "storage" not in vars(w):
        parent = next(path for path in ("/dev/shm", "/var/tmp", "/tmp") if os.stat(path).st_dev != w.dir.stat().st_dev)
        w.storage = pathlib.Path(w.cleanups.enter_context(tempfile.TemporaryDirectory(prefix="enf-storage-", dir=parent)))
        if parent == "/dev/shm":
            w.env["LD_PRELOAD"] = f"{w.env.get('LD_PRELOAD', '')} {SHIMS}/libdisk_storage.so".strip()
    (w.storage / name).mkdir(parents=True, exist_ok=True)
    return w.storage / name


def save_keys(w, node, file="keys.age"):
    """For the worlds of founded.py."""
    return w.node(node, "backup", file, "--recipient", recipient())
