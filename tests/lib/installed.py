# installed: finds the programs of other projects that tests run, such as Vault or kube-apiserver.
"""A program is looked for in $ENFILADE_CONDA/bin (default: build/conda/bin), then on PATH, then in the sbin directories.

Without it, a test is skipped and says why. With ENFILADE_REQUIRE_PROGRAMS=1, which CI sets, the test fails instead."""
import os
import pathlib
import shutil
import sys

CONDA = pathlib.Path(os.environ.get("ENFILADE_CONDA") or pathlib.Path(__file__).resolve().parents[2] / "build/conda")


def find(name):
    """Returns the program's path, or None."""
    return shutil.which(name, path=os.pathsep.join([str(CONDA / "bin"), os.environ.get("PATH", os.defpath), "/usr/sbin", "/sbin"]))


def missing(what):
    """Ends the test file because this is not installed. Call it before anything is started."""
    reason = f"{what} is not installed; see tests/conda-packages, tests/npm and deploy/packages"
    if os.environ.get("ENFILADE_REQUIRE_PROGRAMS") == "1":
        sys.exit(f"failed: {reason}")
    print(f"skipped: {reason}")
    sys.exit(77)


def require(name):
    """Returns the program's path, or ends the test file. Register the test with SKIP_RETURN_CODE 77."""
    return find(name) or missing(name)
