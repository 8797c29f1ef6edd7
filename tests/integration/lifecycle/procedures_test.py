# procedures_test: takes one network through the procedures of deploy/manual/nodes.md, with files.
"""Each procedure builds on those before it, and is followed by the checks of Hosts.holds. The secret is sealed so that it needs the node that the
procedure changes."""
import hashlib
import json
import os
import secrets
import select
import shutil
import subprocess
import termios
import time

import only_case
import wording
import world
from hosts import Hosts

OWN_TOKEN = """enfilade: tokend/v1
network: life.example
module: /usr/lib/softhsm/libsofthsm2.so
softhsm_conf: own.conf
pin_file: own.pin
identity: own.pem
token: own
profile: 1
socket: own.sock
"""


def a_single_node_moves_with_its_log(f):
    f.start("n1")
    f.seal(1, "n1")
    f.holds()
    f.refuses(f.on("n1", "move", "n1.moved"), 4, "n1 is running")
    f.stop("n1")
    with open(f.host("n1") / "node.yaml", "a", encoding="utf-8") as file:
        file.write("limits:\n  denial_days: 7")
    salts = [world.BIN / "enfilade-node", "export-salts", "--config"]
    before = world.execute([*salts, f.host("n1") / "node.yaml"]).out
    f.do(f.on("n1", "move", "n1.moved"), "moved")
    f.refuses(f.on("n1", "start"), 2, "has moved away")
    f.refuses(f.join("n1", 11), 2, "has moved away")
    f.do(f.on("n1b", "restore", "n1.moved", *f.at(21)), "pending")
    assert "denial_days: 7" in (f.host("n1b") / "node.yaml").read_text()
    assert world.execute([*salts, f.host("n1b") / "node.yaml"]).out == before != ""
    f.admit("n1", "n1b")


def an_outdated_store_is_never_used(f):
    f.stop("n1")
    f.refuses(f.on("n1c", "restore", "n1.moved"), 2, "no node mirrors the log of n1")
    f.do(f.on("n1c", "restore", "n1.moved", "--lose-log"), "pending")
    assert not (f.w.state("n1c") / "store").exists()
    f.start("n1", "n1b")


def refuses_edited_entry(f, was, now, why):
    (f.w.dir / "odd.entry").write_text((f.w.dir / "n2.entry").read_text().replace(was, now))
    f.refuses(f.signer("admit", "odd.entry"), 2, why)


def a_second_node_joins(f):
    f.refuses(f.join("n2", 12, "--root-hash", "0" * 64), 2, "no root document with the pinned hash")
    f.refuses(f.join("n2", 12, "--address", "n2.test:7600"), 2, "--listen")
    f.refuses(f.join("n2", 12, "--existing"), 2, "tokend.yaml")
    f.refuses(f.join("n2", 12, "--replace", "n1"), 2, "unknown option")
    f.refuses(f.join("n1", 12, "--dir", f.host("n2")), 2, "new name")
    assert not list(f.host("n2").iterdir())
    f.do(f.join("n2", 21), "pending")
    f.refuses(f.signer("admit", "n2.entry"), 2, "has an address of n1")
    joined = f.do(f.join("n2", 12), "pending")
    assert joined == f.do(f.join("n2", 12), "pending")
    assert joined["fingerprint"] == hashlib.sha256((f.w.dir / "n2.entry").read_bytes()).hexdigest()
    f.refuses(f.join("n9", 12, "--dir", f.host("n2")), 2, wording.ONE_NODE_PER_HOST)
    f.refuses(f.on("n2", "start"), 4, "the roster lacks")
    refuses_edited_entry(f, "nodes:", "nodez:", "nodez")
    f.admit("n2")
    before = f.signed()
    assert f.do(f.signer("admit", "n2.entry"), "admitted")["fingerprint"] == joined["fingerprint"]
    assert f.signed() == before
    f.do(f.join("n2", 12), "ready")
    f.seal(2, "n1", "n2")


def a_third_waits_while_keys_are_apart(f):
    (f.w.dir / "online").mkdir()
    shutil.copy(f.w.net / "keys/status.pem", f.w.dir / "online")
    admit, draft = f.signer("admit", "n3.entry", "--keys", "online"), f.documents / "roster.draft"
    join = [world.BIN / "enfilade", *f.join("n3", 13, "--wait", "10m", "--json")]
    with subprocess.Popen(join, cwd=f.w.dir, env=f.w.env, stdout=subprocess.PIPE) as waiting:
        try:
            assert json.loads(world.read_line(waiting))["state"] == "pending"
            f.refuses(f.on("n3", "start"), 4, "another command is running")
            f.refuses(admit, 4, "1 more of life.example/roster")
            f.refuses(f.signer("remove", "n2", "--lose-secrets"), 2, "draft of another change")
            f.w.run("document", "sign", "--key", f.w.net / "keys/roster.pem",
                    "--name", "life.example/roster", draft, draft)
            f.do(admit, "admitted")
            assert json.loads(world.read_line(waiting))["state"] == "ready"
        finally:
            waiting.kill()
    f.start("n3")
    f.seal(3, "n1", "n2", "n3")


def a_configuration_server_joins_and_moves(f):
    old = f.signed()["roster.note"]
    f.do(f.join("c1", 18, "--role", "config"), "pending")
    f.admit("c1")
    new = f.signed()["roster.note"]
    f.stop("c1")
    f.do(f.on("c1", "move", "c1.moved"), "moved")
    f.do(f.on("c1b", "restore", "c1.moved"), "ready")
    (f.documents / "roster.note").write_bytes(old)
    f.refuses(f.signer("admit", "c1.entry"), 3, "the status names another roster")
    (f.documents / "roster.note").write_bytes(new.replace(b"region: east", b"region: evil"))
    assert "skipped" in f.w.run(*f.on("c1b", "start")).err
    assert (f.host("c1b") / "documents/roster.note").read_bytes() == new
    (f.documents / "roster.note").write_bytes(new)
    f.start("c1", "c1b")
    line = world.Line(f.w, "c1")
    assert line.ask_status_document() == f.signed()["status.note"]
    line.close()


def keys_rotate_under_the_same_name(f):
    f.do(f.on("n2", "backup", "n2.saved"), "saved")
    f.refuses(f.on("n2", "rotate", "log"), 2, "n2 needs a new name")
    f.do(f.on("n2", "rotate", "pin"), "rotated")
    assert (f.host("n2") / "pin").read_bytes() != (f.w.dir / "n2.saved/pin").read_bytes()
    for key, other in (("mirror", "identity"), ("identity", "mirror")):
        f.stop("n2")
        rotate = f.on("n2", "rotate", key)
        assert f.do(rotate, "pending") == f.do(rotate, "pending")
        f.refuses(f.on("n2", "rotate", other), 2, "is not finished")
        assert f": new {key}\n" in f.w.run(*f.signer("admit", "n2.entry")).err
        f.start("n2")


def an_old_backup_is_restored(f):
    restore = f.on("n2b", "restore", "n2.saved", *f.at(22))
    f.refuses(f.on("n2", "backup", "n2.saved"), 2, "holds a finished backup")
    f.refuses(f.on("n3", "restore", "n2.saved"), 2, "never overwrites a node")
    shutil.copytree(f.w.dir / "n2.saved", f.w.dir / "n2.cut")
    (f.w.dir / "n2.cut/tokens.tar").write_bytes(b"")
    f.refuses(f.on("n2b", "restore", "n2.cut"), 5, "is damaged")
    f.refuses(restore, 4, f"n2 {wording.STILL_ANSWERS}")
    f.do(f.on("n2c", "restore", "n2.saved", "--down", "n2"), "pending")
    f.refuses(f.signer("admit", "n2.entry"), 4, f"n2 {wording.STILL_ANSWERS}")
    f.stop("n2", "kill")
    f.stop("n3")
    f.refuses(restore, 4, "mirror n3 does not answer")
    f.w.starts_waiting("n3")  # of three nodes, each needs both others
    f.serving["n3"] = "n3"
    assert f.do(restore, "pending") == f.do(restore, "pending")
    mirror = (f.w.dir / "n2.entry").read_text().split("mirror: ")[1]
    assert mirror.encode() not in (f.w.dir / "n2.saved/documents.tar").read_bytes(), "a retired key"
    f.admit("n2", "n2b")
    f.w.localnet("start", "n3")


def the_old_copy_comes_back_and_is_shut_out(f):
    seen = len(f.w.log("n2"))
    f.w.starts_waiting("n2")
    f.holds()
    assert "ready: " not in f.w.log("n2")[seen:]
    f.w.localnet("kill", "n2")
    f.refuses(f.on("n2", "start"), 2, "this copy must stay off")


def init_token(env, pin):
    """SoftHSM's tool reads PINs from a terminal: the officer's and the user's, twice each."""
    ours, theirs = os.openpty()
    with subprocess.Popen(["softhsm2-util", "--init-token", "--free", "--label", "own"], env=env,
                          stdin=theirs, stdout=theirs) as tool:
        os.close(theirs)
        said = b""
        for count in range(4):
            while said.count(b"PIN: ") <= count or termios.tcgetattr(ours)[3] & termios.ECHO:
                said += os.read(ours, 1024) if select.select([ours], [], [], 0.02)[0] else b""
            os.write(ours, f"{pin}\n".encode())
    os.close(ours)
    assert tool.returncode == 0, said


def bring_own_token(f, node):
    """A partition that the operator made, and his tokend.yaml for it."""
    host, pin = f.host(node), secrets.token_hex(8)
    (host / "own").mkdir(parents=True)
    (host / "own.conf").write_text(f"directories.tokendir = {host}/own\n")
    (host / "own.pin").touch(0o600)
    (host / "own.pin").write_text(pin)
    init_token(f.w.env | {"SOFTHSM2_CONF": str(host / "own.conf")}, pin)
    for more, why in (("node: n9", "must say"), (f"node: {node}\ntag_profile: 2", "tag_profile: 1")):
        (host / "tokend.yaml").write_text(OWN_TOKEN + more)
        f.refuses(f.join(node, 13, "--existing"), 2, why)
    (host / "tokend.yaml").write_text(f"{OWN_TOKEN}node: {node}", newline="\r\n")


def a_dead_node_is_replaced(f):
    f.refuses(f.signer("remove", "n3"), 2, wording.NEVER_OPENS_AGAIN)
    f.refuses(f.signer("remove", "n9"), 2, "has no node n9")
    f.seal(2, "n3", "n1", "n2")
    f.stop("n3", "kill")
    f.w.run("open", "unlock", "--config", f.desk)  # entries that wait for the dead mirror
    bring_own_token(f, "n4")
    f.do(f.join("n4", 13, "--existing"), "pending")
    for _ in range(2):
        f.do(f.signer("admit", "n4.entry", "--replace", "n3"), "admitted")
    assert b"name: n3" not in f.signed()["roster.note"]
    assert b"# successor: n3 n4\n" in f.signed()["roster.note"]
    f.refuses(f.signer("admit", "n3.entry"), 2, "new name")
    f.start("n4")
    f.holds()
    f.w.run("reseal", "--config", f.desk, "--owner-key", f.w.net / "keys/owner-dba.pem",
            "--out", "resealed", *f.documents.glob("envelope-*"))
    (envelope,) = (f.w.dir / "resealed").glob("*.note")
    assert "node: n4" in envelope.read_text()
    shutil.copy(envelope, f.documents)
    f.generation += 1


def a_mirrored_node_moves(f):
    f.stop("n4")
    f.do(f.on("n4", "move", "n4.moved"), "moved")
    f.do(f.on("n4b", "restore", "n4.moved", *f.at(24)), "pending")
    f.admit("n4", "n4b")
    f.seal(1, "n4")


def one_of_four_is_replaced_in_two_rosters(f):
    f.do(f.join("n5", 15), "pending")
    f.admit("n5")
    f.settle()
    f.stop("n5", "kill")
    f.do(f.join("n6", 15), "pending")
    admitted = f.do(["node", "admit", "n6.entry", "--replace", "n5", "--network", f.w.net], "admitted")
    assert "node remove n5" in admitted["next"]
    f.start("n6")
    f.settle()
    f.do(["node", "remove", "n5", "--network", f.w.net], "removed")
    assert "# successor: n5 n6\n" in (f.w.served / "roster.note").read_text()
    f.spread()
    f.seal(2, "n4", "n6")


def a_network_of_level_1_gets_no_newer_formats(_):
    f = Hosts(level=1)
    with f.w:
        f.start("n1")
        f.refuses(f.on("n1", "rotate", "seal"), 2, f"{wording.NEEDS_LEVEL} 3")
        f.do(f.join("n2", 12), "pending")
        refuses_edited_entry(f, "profile: 1", "profile: 4", "--level 2")
        f.admit("n2")

        f.stop("n1", "kill")
        f.do(f.join("n3", 13), "pending")
        f.do(f.signer("admit", "n3.entry", "--replace", "n1"), "admitted")
        f.do(f.signer("remove", "n1"), "removed")
        assert b"# successor:" not in f.signed()["roster.note"]


DRILLS = (a_single_node_moves_with_its_log, an_outdated_store_is_never_used, a_second_node_joins,
          a_third_waits_while_keys_are_apart, a_configuration_server_joins_and_moves,
          keys_rotate_under_the_same_name, an_old_backup_is_restored,
          the_old_copy_comes_back_and_is_shut_out, a_dead_node_is_replaced, a_mirrored_node_moves,
          one_of_four_is_replaced_in_two_rosters, a_network_of_level_1_gets_no_newer_formats)


def run(drills):
    drills = only_case.select_steps(drills, lambda drill: drill.__name__)
    hosts = Hosts()
    try:
        for drill in drills:
            began = time.monotonic()
            drill(hosts)
            hosts.holds()
            print(f"{time.monotonic() - began:5.1f} s  {drill.__name__}", flush=True)
    finally:
        hosts.w.close()


if __name__ == "__main__":
    run(DRILLS)
