#!/usr/bin/python3
"""released_test ARCHIVE: replaces HSM nodes of a network that release 0.1 or 0.2 has left, and then opens its secrets and a new one.

It replaces one member of each stage, or every node with ENFILADE_LONG=ON.

The archive has the directory of a quickstart network, which must be unpacked under /srv and used on the day on which it was made. The test
therefore has its own mounts and addresses, and sets the clock back. It needs root."""
import calendar
import hashlib
import os
import pathlib
import re
import subprocess
import sys
import time

import repairs
import rosters
import world

SKIPPED = 77
# The dead member of the 2-of-3 stage comes last in it, because a rebuilt share of these releases keeps the other members from being retired
# until a walk has verified it, and one of the secrets opens only at night.
REPLACEMENTS = (("n1", "dead"), ("n2", "living"), ("n4", "living"), ("n5", "living"), ("n3", "dead"), ("n7", "dead"), ("n6", "living"))
OTHER_MEMBERS = ("n14",)  # Without each of these, a walk needs a repaired share.
if not world.IS_LONG:
    REPLACEMENTS, OTHER_MEMBERS = (("n1", "dead"), ("n3", "dead"), ("n6", "living")), ("n2", "n4", "n7")
OPENED = {"unlock-db": "secret", "large": None, "pinned": None, "rotated": None, "tiered": None}  # entry of client.yaml: another name in kept/
TODAY = "sealed today"


def unpack(archive):
    for command in (["mount", "-t", "tmpfs", "tmpfs", "/srv"], ["ip", "link", "set", "lo", "up"], ["tar", "-C", "/srv", "-xJf", archive]):
        subprocess.run(command, check=True)
    w = world.World.__new__(world.World)
    w.prepare("released")
    w.dir.joinpath("tmp").rmdir()
    w.dir.rmdir()
    (w.dir,) = pathlib.Path("/srv").iterdir()
    w.net, w.tmp, w.subnet = w.dir / "net", w.dir / "tmp", "127.0.0"
    w.tmp.mkdir()
    w.env |= {"HOME": str(w.tmp), "TMPDIR": str(w.tmp)}
    w.tool("deploy/examples/tpm", "start", w.dir / "tpm")
    w.measure((w.dir / "kept/measured").read_text().strip())
    made = (w.dir / "kept/made").read_text().strip() if (w.dir / "kept/made").exists() else "2026-12-19T05:00:00Z"
    behind_s = calendar.timegm(time.strptime(made, "%Y-%m-%dT%H:%M:%SZ")) - int(time.time())
    (w.tmp / "clock").write_bytes(f"{behind_s} 0".encode().ljust(32))
    w.env |= {"LD_PRELOAD": str(world.SHIMS / "libshift.so"), "ENFILADE_SHIFT_FILE": str(w.tmp / "clock")}
    return w


def allow_repair(w):
    """The owner's last act: to sign the policies, and to seal one more secret."""
    w.run("document", "status", "--network", w.net)
    for file in sorted(w.net.glob("config/policy-*.note")):
        text = file.read_text().partition("\n\n")[0] + "\n"
        draft = w.tmp / file.name
        draft.write_text(re.sub(r"(?m)^version: (\d+)\n", lambda found: f"version: {int(found[1]) + 1}\n{repairs.ALLOWED}", text))
        for key, name in (("policy", "policy"), ("owner-dba", "owner/dba")):
            w.run("document", "sign", "--key", w.net / f"keys/{key}.pem", "--name", f"quickstart.example/{name}", draft, draft)
        w.run("network", "publish", w.net, draft)
    w.run("document", "status", "--network", w.net)
    (w.tmp / "today").write_text(TODAY)
    w.run("seal", "--operation", "unlock-db", "--id", "d" * 32, "--policy", w.net / "config/policy-db-policy.note", "--in", w.tmp / "today",
          "--owner-key", w.net / "keys/owner-dba.pem", "--out", w.tmp / "today.note", "--stage", "gate:1:n1,n2",
          "--stage", "vault:2:n3,n4,n5", "--stage", "final:1:n6,n7", config="client")
    w.run("network", "publish", w.net, w.tmp / "today.note")
    owner = re.search(r"owner: ([^\s}]+)", w.config().read_text())[1]
    row = f"  - {{name: today, operation: unlock-db, envelope: {'d' * 32}, owner: {owner}}}\n"
    w.config().write_text(re.sub(r"(?m)^operations:.*\n", lambda found: found[0] + row, w.config().read_text()))
    (w.net / "keys/owner-dba.pem").unlink()


def await_status(w):
    version = int(re.search(r"\nversion: (\d+)\n", (w.net / "config/status.note").read_text())[1])

    def has_it(row):
        return any(one["type"] == "status" and one["version"] == version for one in row.get("documents", []))
    world.until(lambda: all(map(has_it, w.status().values())), 20, "every node has the status")


def opener(w, name, digest, *options):
    def one():
        done = subprocess.run([world.BIN / "enfilade", "open", name, *options, "--config", w.config()], env=w.env, capture_output=True,
                              timeout=world.LONG_S, check=False)
        assert hashlib.sha256(done.stdout).hexdigest() == digest, f"{name}: exit {done.returncode}: {done.stderr}"
    return one


def openers(w):
    found = [opener(w, "today", hashlib.sha256(TODAY.encode()).hexdigest())]
    for name, other in OPENED.items():
        for file in (w.dir / f"kept/{name}.sha256", w.dir / f"kept/{other}.sha256"):
            if file.exists():
                options = [("--need", "class=secret"), ()] if name == "tiered" else [()]
                found += [opener(w, name, file.read_text().strip(), *each) for each in options]
    return found


def replace(w, old, how):
    new = f"n{int(old[1:]) + 10}"
    joined = rosters.join(w, new, **dict(re.findall(r"(region|operator): (\S+)", rosters.block(rosters.text(w), old))))
    if how == "dead":
        w.localnet("kill", old)
        rosters.remove(w, old)
    rosters.admit(w, joined)
    rosters.name_successors(w, (old, new))
    w.localnet("start", new)
    repaired = w.run("repair", "--network", w.net, "--replace", f"{old}={new}", "--json", code=None)
    assert repaired.out, repaired.err
    done = repairs.report(repaired)
    keys = [row for row in done["shares"] if "holds a key in its tokens" in row["reason"]]
    assert done["repaired"] >= 2 and done["shares"] == keys and not done["consents"] and (old == "n6" or not keys), done
    if how == "living":
        rosters.remove(w, old, *["--allow-outage"] * bool(keys))
        w.localnet("kill", old)
    subprocess.run(["rm", "-rf", w.net / "nodes" / old], check=True)
    print(f"{old} ({how}) -> {new}: shares repaired: {done['repaired']}, token keys listed: {len(keys)}", flush=True)


def drill(archive):
    with unpack(archive) as w:
        w.localnet("start")
        allow_repair(w)
        await_status(w)
        opens = openers(w)
        with repairs.Opener(*opens) as workload:
            for old, how in REPLACEMENTS:
                replace(w, old, how)
            workload.await_round()
        for member in OTHER_MEMBERS:
            w.localnet("kill", member)
            for one in opens:
                one()
            w.localnet("start", member)
        print(f"{len(opens)} walks succeed with the repaired shares; {workload.count} succeeded meanwhile")


if __name__ == "__main__":
    if os.geteuid() != 0 or subprocess.run(["unshare", "-mn", "true"], check=False).returncode != 0:
        print("skipped: needs root and namespaces")
        sys.exit(SKIPPED)
    if len(sys.argv) == 2:
        os.execvp("unshare", ["unshare", "-mn", sys.executable, __file__, sys.argv[1], "inside"])
    drill(sys.argv[1])
