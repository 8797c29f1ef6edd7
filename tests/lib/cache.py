# cache: finds the directory in which tests keep results from one run to the next. deploy/lib.sh has the same rule for compilations.
import os
import pathlib
import pwd

TOP = pathlib.Path(__file__).resolve().parents[2]


def directory(name: str) -> pathlib.Path:
    """Creates and returns a subdirectory of the cache. A user who has no writable cache gets one in the build directory."""
    caches = os.environ.get("XDG_CACHE_HOME") or f"{pwd.getpwuid(os.geteuid()).pw_dir}/.cache"
    path = pathlib.Path(os.environ.get("ENFILADE_CACHE") or f"{caches}/enfilade") / name
    try:
        path.mkdir(parents=True, exist_ok=True)
    except OSError:
        path = TOP / "build/cache" / name
        path.mkdir(parents=True, exist_ok=True)
    return path
