# system: installs the product on the Debian system of make-root, in an overlay that is removed after the test.
"""Only for the tests that tests/integration/boot/run starts in their own namespaces."""
import os
import pathlib
import re
import shutil
import subprocess
import sysconfig

from world import BIN


def sh(*words, stdin=None):
    """Must succeed. -> what it printed"""
    done = subprocess.run([str(w) for w in words], input=stdin or b"", capture_output=True, check=False)
    assert done.returncode == 0, f"{words}: exit {done.returncode}\n{(done.stdout + done.stderr).decode(errors='replace')[-4000:]}"
    return done.stdout.decode(errors="replace")


def libraries(ldd_said):
    """A compiler's own libgcc_s may be in a directory that a guest does not search, so Debian's takes its place."""
    debians = f"/lib/{sysconfig.get_config_var('MULTIARCH')}/libgcc_s.so.1"
    return [debians if path.endswith("/libgcc_s.so.1") else path for path in re.findall(r"(/\S+) \(0x", ldd_said)]


class System:
    def __init__(self, name, below=""):
        """`below` names a system in a directory of that one."""
        at = pathlib.Path("/run") / name
        self.root = at / "root"
        for part in ("root", "upper", "work"):
            (at / part).mkdir(parents=True)
        sh("mount", "-t", "overlay", "-o", f"lowerdir={os.environ['ENFILADE_SYSTEM']}{below},upperdir={at}/upper,workdir={at}/work",
           "overlay", self.root)
        sh("cmake", "--install", BIN.parent, "--component", "boot", "--prefix", self.root / "usr")
        sh("strip", "-o", self.root / "usr/bin/enfilade", BIN / "enfilade")
        for library in libraries(sh("ldd", BIN / "enfilade")):  # as the package's dependencies would come
            if not (self.root / "usr" / library.removeprefix("/usr").lstrip("/")).exists() and "ld-linux" not in library:
                shutil.copy(library, self.root / "usr" / library.removeprefix("/usr").lstrip("/"))

    def write(self, path, text):
        file = self.root / path.lstrip("/")
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text)

    def keep_initramfs_small(self, *modules):
        """Configures initramfs-tools for the emulated machine alone."""
        self.write("/etc/initramfs-tools/conf.d/small", "MODULES=list\nRESUME=none\nCOMPRESS=gzip\nCOMPRESSLEVEL=1\n")
        self.write("/etc/initramfs-tools/modules", "\n".join(["virtio_pci", "virtio_blk", "virtio_net", "xts", "ecb", *modules, ""]))

    def run(self, script):
        return sh("unshare", "--mount", "sh", "-ec", 'for at in proc sys dev; do mount --rbind /$at "$0/$at"; done; exec chroot "$0" '
                  'env -i PATH=/usr/sbin:/usr/bin sh -ec "$1" 2>&1', self.root, script)
