# releases: builds the programs of an earlier release from its commit, once for each machine.
"""    old = releases.programs(releases.LAST)     # the directory with enfilade, enfilade-node and the others of that release"""
import fcntl
import functools
import hashlib
import os
import pathlib
import re
import shutil
import subprocess

import cache

COMMITS = dict(line.split() for line in (cache.TOP / "tests/releases").read_text().splitlines() if not line.startswith("#"))
LAST = list(COMMITS)[-1]
BUILD = """set -eo pipefail
git -c safe.directory="$1" -C "$1" archive "$2" | tar -x
cmake -G Ninja -S . -B build -DTESTS=OFF -DCMAKE_BUILD_TYPE=None -DCMAKE_BUILD_RPATH_USE_ORIGIN=ON >/dev/null
ninja --quiet -C build
find build -name '*.[oa]' -delete"""


def loads(programs: pathlib.Path) -> bool:
    """Returns whether the system still has the libraries that the programs were linked with."""
    return all("not found" not in subprocess.check_output(["ldd", program], text=True) for program in programs.glob("enfilade*"))


def build_type_of(programs: pathlib.Path) -> str:
    """Returns the CMake build type of the programs in a build directory."""
    settings = (programs.resolve().parent / "CMakeCache.txt").read_text()
    return "".join(re.findall(r"(?m)^CMAKE_BUILD_TYPE:\w+=(.*)", settings)) or "Release"


def require_commit(commit: str) -> None:
    command = ["git", "-c", f"safe.directory={cache.TOP}", "-C", str(cache.TOP), "cat-file", "-e", f"{commit}^{{commit}}"]
    if subprocess.run(command, stderr=subprocess.DEVNULL, check=False).returncode != 0:
        raise RuntimeError(f"this test needs commit {commit}, which git does not find here; in a shallow clone, run git fetch --unshallow")


@functools.cache  # A test's network may later hide /usr/local, and with it the compiler that identifies the build.
def programs(release: str, build_type: str = "None") -> pathlib.Path:
    """Takes the number of a release, or any commit. Tests that run at the same time wait for one build. The default is unoptimised."""
    if os.environ.get("ENFILADE_IN_CI"):
        raise RuntimeError(f"this test needs release {release}, but CI builds no earlier release; remove its mark `ci` in tests/times")

    commit = COMMITS.get(release, release)
    script = BUILD.replace("BUILD_TYPE=None", f"BUILD_TYPE={build_type}")
    recipe = hashlib.sha256(script.encode() + subprocess.check_output(["cc", "--version"])).hexdigest()[:16]
    folder = cache.directory("releases") / f"{commit}-{recipe}"
    with open(folder.with_suffix(".lock"), "w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not ((folder / "complete").exists() and loads(folder / "build/bin")):
            require_commit(commit)
            shutil.rmtree(folder, ignore_errors=True)
            folder.mkdir()
            subprocess.run(["bash", "-c", script, "bash", cache.TOP, commit], cwd=folder, check=True)
            (folder / "complete").touch()
    return folder / "build/bin"
