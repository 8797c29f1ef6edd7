#!/usr/bin/python3
# own_node_test: the commands of deploy/manual/guides/air-gapped.md for one node, given as they stand there. It has file systems of its own
# over /etc, /run, /usr/local and /var/lib; systemctl is played: it starts what the units say, as their users.
"""To see it fail, leave a signature out of the page."""
import os
import pathlib
import re
import subprocess
import sys
import tempfile

TOP = pathlib.Path(__file__).resolve().parents[3]
BUILD = pathlib.Path(os.environ.get("ENFILADE_BIN", TOP / "build/gcc/bin")).resolve().parent
SECONDS = 300
SHOWN = (r"^n1 +hsm +ok .*root 1, roster 1, inventory 1, status 1 until \S+Z$", r"^gate +1 +n1 +device ")
AUDIT = "enfilade audit verify --config /etc/enfilade/operator.yaml\n"
TPM_CHECK = (TOP / "tests/integration/tpm_check/air_gap.sh").read_text()
SCENE = r"""
set -euo pipefail
mount -t tmpfs tmpfs "$SCRATCH"
for place in /etc /usr/local /var/lib; do
    mkdir -p "$SCRATCH$place/upper" "$SCRATCH$place/work"
    mount -t overlay -o "lowerdir=$place,upperdir=$SCRATCH$place/upper,workdir=$SCRATCH$place/work" overlay "$place" ||
        { echo "skipped: no overlay can be mounted on $place"; exit 77; }
done
mount -t tmpfs -o mode=0755 tmpfs /run
mkdir -p /run/systemd/system
ip link set lo up
ip address add 10.0.0.11 dev lo
cat >/usr/local/sbin/systemctl <<'S'
#!/bin/bash
# systemctl VERB [OPTION] UNIT
set -euo pipefail
unit=$(grep -oE 'enfilade-(node|tokend)' <<<"$*") || exit 0
get() { sed -n "s/^$1=//p" "/usr/local/lib/systemd/system/$unit.service"; }
case "$*" in
reload*) kill -HUP "$(pidof "$unit")" ;;
is-active*) grep -qs 'ready: ' "/run/$unit.log" ;;
is-failed*) test -e /run/failed && cat /run/enfilade-*.log >&2 ;;
start* | 'enable --now'*)
    ulimit -c 0 -l 8192
    { setpriv --reuid "$(get User)" --regid "$(get Group)" --clear-groups --no-new-privs --bounding-set=-all \
        env $(get Environment) $(get ExecStart) || touch /run/failed; } </dev/null >"/run/$unit.log" 2>&1 &
    ;;
esac
S
chmod +x /usr/local/sbin/systemctl
export PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
mkdir "$SCRATCH/work"
cd "$SCRATCH/work"
cmake --install "$BUILD" --prefix /usr/local
systemd-sysusers enfilade.conf
systemd-tmpfiles --create enfilade.conf
"""


def commands():
    """The page's shell blocks from the keys to the renewal."""
    page = (TOP / "deploy/manual/guides/air-gapped.md").read_text()
    return "".join(re.findall(r"(?ms)^```sh host\n(.*?)^```$", page[page.index("## Set up the first node"):page.index("## Seal a secret")]))


def main():
    if os.geteuid() != 0:
        print("skipped: needs root")
        return 77
    with tempfile.TemporaryDirectory(prefix="enf-own-") as scratch:
        os.chmod(scratch, 0o755)
        done = subprocess.run(
            ["unshare", "--mount", "--net", "--pid", "--fork", "--kill-child", "--mount-proc", "bash", "-c", SCENE + commands() + TPM_CHECK + AUDIT],
            env={**os.environ, "SCRATCH": scratch, "BUILD": str(BUILD)}, stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=SECONDS, check=False)
    print(done.stdout)
    if done.returncode == 0 and not all(re.search(line, done.stdout, re.MULTILINE) for line in SHOWN):
        print("FAIL: the node should serve, and the workload pass its door")
        return 1
    if "chown it" in done.stdout:
        print("FAIL: root is told to take a file from its service")
        return 1
    return done.returncode


if __name__ == "__main__":
    sys.exit(main())
