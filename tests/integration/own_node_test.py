#!/usr/bin/python3
# own_node_test: the commands of deploy/manual/setup.md, given as they stand there. It has file systems of its own
# over /etc, /run, /usr/local and /var/lib; systemctl is played: it starts what the units say, as their users.
"""To see it fail, leave a folder's owner, a signature or a uid out of the page."""
import os
import pathlib
import re
import subprocess
import sys
import tempfile

TOP = pathlib.Path(__file__).resolve().parents[2]
BUILD = pathlib.Path(os.environ.get("ENFILADE_BIN", TOP / "build/gcc/bin")).resolve().parent
SECONDS = 300
SHOWN = (r"^n1 +hsm +ok .*root 1, roster 1, inventory 1, status 1 until \S+Z$", r"^gate +1 +n1 +device ")
SCENE = r"""
set -euo pipefail
mount -t tmpfs tmpfs "$SCRATCH"
for place in /etc /usr/local /var/lib; do
    mkdir -p "$SCRATCH$place/upper" "$SCRATCH$place/work"
    mount -t overlay -o "lowerdir=$place,upperdir=$SCRATCH$place/upper,workdir=$SCRATCH$place/work" overlay "$place" || exit 77
done
mount -t tmpfs -o mode=0755 tmpfs /run
ip link set lo up
cat >/usr/local/sbin/systemctl <<'S'
#!/bin/bash
# systemctl enable --now UNIT… | reload UNIT
set -euo pipefail
[ "$1" != reload ] || { kill -HUP "$(pidof "$2")"; exit; }
for unit in "${@:3}"; do
    : >"/run/$unit.log"
    get() { sed -n "s/^$1=//p" "/usr/local/lib/systemd/system/$unit.service"; }
    user=$(get User) group=$(get Group)
    install -d -o "$user" -g "$group" -m "$(get StateDirectoryMode)" "/var/lib/$(get StateDirectory)"
    [ -z "$(get RuntimeDirectory)" ] ||
        install -d -o "$user" -g "$group" -m "$(get RuntimeDirectoryMode)" "/run/$(get RuntimeDirectory)"
    ulimit -c 0 -l 8192
    setpriv --reuid "$user" --regid "$group" --clear-groups --no-new-privs --bounding-set=-all env $(get Environment) \
        $(get ExecStart) </dev/null >"/run/$unit.log" 2>&1 &
done
for unit in "${@:3}"; do # they do not wait for each other
    for _ in $(seq 600); do ! grep -q 'ready: ' "/run/$unit.log" || continue 2; sleep 0.1; done
    cat "/run/$unit.log" >&2
    exit 1
done
S
chmod +x /usr/local/sbin/systemctl
export PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
mkdir "$SCRATCH/work"
cd "$SCRATCH/work"
ln -s "$TOP/deploy" deploy
mkdir build
ln -s "$BUILD" build/release
"""


def commands():
    """The page's shell blocks, in order."""
    return "".join(re.findall(r"(?ms)^```sh host\n(.*?)^```$", (TOP / "deploy/manual/setup.md").read_text()))


def main():
    if os.geteuid() != 0:
        print("skipped: needs root")
        return 77
    with tempfile.TemporaryDirectory(prefix="enf-own-") as scratch:
        os.chmod(scratch, 0o755)
        done = subprocess.run(
            ["unshare", "--mount", "--net", "--pid", "--fork", "--kill-child", "--mount-proc", "bash", "-c", SCENE + commands()],
            env={**os.environ, "SCRATCH": scratch, "TOP": str(TOP), "BUILD": str(BUILD)}, stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=SECONDS, check=False)
    print(done.stdout)
    if done.returncode == 0 and not all(re.search(line, done.stdout, re.MULTILINE) for line in SHOWN):
        print("FAIL: the node should serve, and the workload pass its door")
        return 1
    return done.returncode


if __name__ == "__main__":
    sys.exit(main())
