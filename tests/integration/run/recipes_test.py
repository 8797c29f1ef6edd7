#!/usr/bin/python3
# recipes_test: runs the recipes of the manual's programs.md with the real programs, and checks the result after each section.
import glob
import os
import re
import shutil
import subprocess
import sys
import tempfile

import installed
from world import BIN, TOP

SECONDS = 500  # a quiet machine needs 10
NAMESPACES = ["unshare", "--mount", "--net", "--pid", "--fork", "--kill-child", "--mount-proc"]
SETUP = r"""
set -euo pipefail
ip link set lo up
mount -t tmpfs -o mode=755 run /run
mount -t tmpfs nginx /var/lib/nginx
install -d -o postgres /run/postgresql
refused() { if "$@"; then echo "this should have failed: $*"; exit 1; fi; }
set -x
eval "$(enfilade dev start network)"
"""
PREPARATIONS = {  # what a section has the reader do in words; LINES are those of its block for nginx
    "nginx": r"""
new_certificate() {
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj "/CN=localhost/O=$1" -keyout - -out -
}
new_certificate first | enfilade secret put shop/web-tls
openssl passwd -6 'correct horse' | sed 's/^/admin:/' | enfilade secret put shop/web-users

mkdir site && echo welcome > site/index.html
cat > nginx.conf <<END
daemon off;
user www-data;
pid /run/web.pid;
events {}
http {
    access_log off;
    server {
        listen 127.0.0.1:8443 ssl;
        root $PWD/site;
        LINES
    }
}
END
""",
}
CHECKS = {
    "New versions": r"""
printf one | enfilade secret put shop/tls
mkdir mounted && touch mounted-alone
enfilade run --dir /run/mounted --file TLS=shop/tls --on-change HUP --check-every 2s -- unshare --mount bash -ec '
    trap "" HUP
    mount --bind /run/mounted mounted && mount --bind "$TLS" mounted-alone
    printf two | enfilade secret put shop/tls
    until test "$(cat mounted/TLS)" = two; do sleep 0.2; done
    test "$(cat mounted-alone)" = one'
""",
    "PostgreSQL": r"""
server=$!
test "$(stat -c '%U %a' /run/db-secrets/TLS)" = 'postgres 400'
refused setpriv --reuid=www-data --regid=www-data --clear-groups cat /run/db-secrets/TLS
refused psql --no-password 'host=localhost user=postgres' -c 'select 1'
test "$(enfilade run --env PGPASSWORD=shop/db-password -- psql -wAt -h localhost -U postgres \
    -c 'select ssl from pg_stat_ssl where pid = pg_backend_pid()')" = t
""",
    "Rotate a database's password": r"""
cat > client <<'END'
trap '' HUP
until test -e finished; do
    read -r PGUSER PGPASSWORD < "$LOGIN"
    export PGUSER PGPASSWORD
    psql -wAt -h localhost -d postgres -c 'select session_user, current_user' >> connections || echo failed >> connections
    sleep 0.1
done
END
echo '{{ shop/db-login#user }} {{ shop/db-login#password }}' > login.in
enfilade run --template LOGIN=login.in --on-change HUP --check-every 2s -- bash client &
client=$!
await_connection_as() { until test "$(tail -n 1 connections)" = "$1|shop"; do sleep 0.2; done; }
await_connection_as shop_a
first=$(enfilade secret get shop/db-login#password)
for role in shop_b shop_a; do
    rotate_to $role
    await_connection_as $role
done
touch finished
wait $client
refused grep failed connections
PGPASSWORD=$first refused psql -w -h localhost -U shop_a -d postgres -c 'select 1'
kill $server
wait $server
test ! -e /run/db-secrets
""",
    "nginx": r"""
server=$!
until curl -fsk -u 'admin:correct horse' https://127.0.0.1:8443/; do sleep 0.2; done
new_certificate second | enfilade secret put shop/web-tls
until openssl s_client -connect 127.0.0.1:8443 </dev/null 2>&1 | grep 'O *= *second'; do sleep 0.5; done
test "$(curl -sk -o /dev/null -w '%{http_code}' -u admin:wrong https://127.0.0.1:8443/)" = 401
test "$(curl -fsk -u 'admin:correct horse' https://127.0.0.1:8443/)" = welcome
kill $server
wait $server
test ! -e /run/web-secrets
""",
    "SOPS and age": r"""
refused grep example settings.yaml
test "$(SOPS_AGE_KEY_CMD='enfilade open shop/age' sops decrypt settings.yaml)" = 'token: example'
test "$(enfilade run --file SOPS_AGE_KEY_FILE=shop/age -- sops decrypt settings.yaml)" = 'token: example'
test "$(enfilade open shop/age | age -d -i - backup.age)" = 'a backup'
enfilade secret rm shop/age --yes
SOPS_AGE_KEY_CMD='enfilade open shop/age' refused sops decrypt settings.yaml
""",
}


def blocks(section, language):
    return "".join(re.findall(rf"(?ms)^```{language}\n(.*?)^```$", section))


def script():
    text, checks = SETUP, dict(CHECKS)
    for section in (TOP / "deploy/manual/guides/programs.md").read_text().split("\n## "):
        heading = section.partition("\n")[0]
        text += PREPARATIONS.get(heading, "").replace("LINES", blocks(section, "nginx"))
        text += blocks(section, "sh host") + checks.pop(heading, "")
    assert not checks, f"the page has no section {list(checks)}"
    return text


def main():
    programs = [installed.require(name) for name in ("nginx", "psql", "age", "curl", "sops")]
    if not glob.glob("/usr/lib/postgresql/*/bin/postgres"):
        installed.missing("the PostgreSQL server")
    if os.geteuid() != 0 or subprocess.run([*NAMESPACES, "true"], check=False).returncode != 0:
        print("skipped: needs root and namespaces")
        return 77
    with tempfile.TemporaryDirectory(prefix="enf-recipes-") as work:
        os.chmod(work, 0o755)
        path = ":".join([str(BIN), "/usr/sbin:/usr/bin:/sbin:/bin", *map(os.path.dirname, programs)])
        env = {"PATH": path, "HOME": work, "LC_ALL": "C.UTF-8", "SOPS_DISABLE_VERSION_CHECK": "1"}
        return subprocess.run([shutil.which(NAMESPACES[0]), *NAMESPACES[1:], "bash", "-c", script()], stdin=subprocess.DEVNULL, env=env, cwd=work,
                              timeout=SECONDS, check=False, umask=0o022).returncode


if __name__ == "__main__":
    sys.exit(main())
