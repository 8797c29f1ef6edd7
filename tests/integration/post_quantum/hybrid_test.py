#!/usr/bin/python3
"""A running network with classical secrets moves to hybrid sealing. The cases follow one another, and need OpenSSL 3.5.

The Python reference has its own ML-KEM, so OpenSSL's is checked against another implementation in both directions."""
import base64
import json
import os
import pathlib
import re
import shutil
import signal
import sys
import tarfile
import unittest

import connected
import post_quantum
import rosters
import testnet
import world
from enfilade_ref import client, documents, envelope, mlkem, wrap
from story import story

if not post_quantum.IS_AVAILABLE:
    print("skipped: this OpenSSL lacks ML-KEM; tests/debian13 runs this test")
    sys.exit(77)

STAGES = testnet.gate_and_final()
MEMBERS = (("gate", "n1"), ("final", "n3"))
CLASSICAL_TLS = {"LD_PRELOAD": str(world.SHIMS / "libclassical_tls.so")}
net = connected.Connected("hybrid", 4, mirrors=False, tpm=True)  # n4 gets no ML-KEM key
w = net.w


def add_key(node, code=0):
    return w.run("node", "post-quantum", "--dir", rosters.host(w, node), "--json", code=code)


def spread():
    for node in net.nodes:
        os.kill(w.pid(node), signal.SIGHUP)
    world.until(lambda: all(map(w.has_status, w.status().values())), 10, "every node has the status")


def activate(rules):
    w.publish_next_policy(rules + STAGES)
    w.new_status()
    spread()


def opened(name, code=0):
    return w.run("open", name, config="client", code=code)


def sealed(path):
    return documents.parse(path.read_bytes().partition(b"\n\n")[0] + b"\n")


def remarks(*words, code):
    return {(one["code"], one["subject"]): one for one in json.loads(w.run("policy", *words, "--documents", w.served, "--json", code=code,
                                                                           config="client").out)["remarks"]}


def signed_by_owner(text):
    return testnet.signer(w.owner_key, f"{w.domain}/owner/dba")(text)


def unwrap_seed(tokens):
    (w.dir / "thief.conf").write_text(f"directories.tokendir = {tokens}\n")
    module = re.search(r"module: (.*)", (rosters.host(w, "n1") / "tokend.yaml").read_text())[1]
    return post_quantum.unwrap_seed(module, w.dir / "thief.conf", (rosters.host(w, "n1") / "pin").read_bytes().strip())


def flags_of_regions_with(pid, needles):
    """The VmFlags of each mapping in which a needle is found."""
    flags = re.findall(r"(?m)^VmFlags: (.*)$", pathlib.Path(f"/proc/{pid}/smaps").read_text())
    with open(f"/proc/{pid}/mem", "rb", buffering=0) as memory:
        return [set(words.split()) for (start, end, permissions, _, _), words in zip(world.maps(pid), flags)
                if permissions.startswith("rw") and end - start < world.SHADOW and world.region_find(memory, start, end, needles, 32)]


@story
class Hybrid(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.addClassCleanup(net.close)
        w.make_patient()
        cls.classical_id = w.secrets["unlock"].id

    def denied(self, code, name, **how):
        with self.assertRaises(client.Denied) as caught:
            post_quantum.unchecked_session(w, name, "plain", **how).visit("n1", 1, 1)
        self.assertEqual(caught.exception.code, code)

    def step_01_running_nodes_add_their_keys(self):
        net.person("owner-dba").run("secret", "put", "old", stdin=b"an old value")
        w.add_secret("resealed", "unlock")
        w.seal(name="resealed", out=w.client_envelope("resealed"))
        for node in testnet.NODES:
            rosters.connect_host(w, node)
        w.run("node", "backup", "--plaintext", w.dir / "early-backup", "--dir", rosters.host(w, "n1"))
        pids = [w.pid(node, "tokend") for node in testnet.NODES]
        for node in testnet.NODES:
            first, again = (json.loads(add_key(node).out) for _ in range(2))
            self.assertEqual((first["state"], first["fingerprint"]), ("pending", again["fingerprint"]))
            rosters.admit(w, first)
        spread()
        self.assertEqual(set(w.document("roster").mlkem_keys()), set(testnet.NODES))
        self.assertEqual(pids, [w.pid(node, "tokend") for node in testnet.NODES])
        self.assertEqual(opened("unlock").out, testnet.SECRET)

    def step_02_a_new_node_joins_with_its_key_and_keeps_it(self):
        first, again = (rosters.join(w, "n5", *option) for option in (["--post-quantum"], []))
        self.assertEqual(first["fingerprint"], again["fingerprint"])
        self.assertEqual(set(documents.parse(rosters.entry(w, again).encode()).mlkem_keys()), {"n5"})
        shutil.rmtree(rosters.host(w, "n5"))

    def step_03_lint_and_diff_name_what_stays_classical(self):
        self.assertIn(("classical", ""), remarks("lint", w.policy, code=0))
        draft = w.dir / "draft.policy"
        draft.write_text(w.policy_text(post_quantum.TRANSITION + STAGES, version=2))
        said = remarks("lint", draft, code=0)
        self.assertLessEqual({("stays-classical", ""), ("transition", ""), ("classical-value", self.classical_id)}, set(said))
        self.assertTrue(said["no-mlkem", ""]["text"].endswith(": n4"), said)
        self.assertIn(("sign", self.classical_id), remarks("diff", w.policy, draft, code=0))
        draft.write_text(w.policy_text(post_quantum.REQUIRED + STAGES, version=2))
        self.assertLessEqual({("shut", self.classical_id), ("classical-value", self.classical_id)}, set(remarks("diff", w.policy, draft, code=0)))
        self.assertEqual(remarks("diff", draft, w.policy, code=3)["post_quantum", ""]["topic"], "weaker")

    def step_04_during_the_transition_new_values_are_hybrid_and_old_ones_open(self):
        activate(post_quantum.TRANSITION)
        w.add_secret("new", "unlock")
        self.assertIn("n4 has no ML-KEM key", w.seal(name="new", to=("gate:1:n1,n4", "final:1:n3"), code=3).err)
        w.seal(name="new", secret="a new value", to=("gate:1:n1", "final:1:n3"), out=w.client_envelope("new"))
        self.assertTrue(sealed(w.client_envelope("new")).is_hybrid)
        self.assertEqual([opened(name).out for name in ("new", "unlock")], ["a new value", testnet.SECRET])

    def step_05_secret_list_says_which_values_to_change(self):
        owner = net.person("owner-dba")
        owner.run("secret", "put", "fresh", stdin=b"a fresh value")
        rows = json.loads(owner.run("secret", "list", "--json").out)["secrets"]
        self.assertEqual({row["name"]: row["sealing"] for row in rows}, {"fresh": "hybrid", "old": "classical"})
        self.assertRegex(owner.run("secret", "list").out, r"sealed classically, so change their values.*:.* old[,.]")

    def step_06_resealing_remembers_that_a_value_was_classical(self):
        source = w.client_envelope("resealed")
        for out in (w.dir / "second", w.dir / "third"):
            out.mkdir()
            w.run("reseal", "--all", "--owner-key", w.owner_key, "--out", out, source, config="client")
            source = out / source.name
            self.assertEqual((sealed(source).is_hybrid, sealed(source).comments("value")), (True, ["once-classical"]))

    def step_07_the_nodes_open_what_the_reference_seals(self):
        w.add_secret("reference", "unlock")
        post_quantum.reference_seals(w, "reference", "plain", MEMBERS, b"from Python", w.document("roster").mlkem_keys())
        self.assertEqual(opened("reference").out, "from Python")

    def step_08_the_reference_opens_a_share_only_with_both_keys(self):
        seal_key, seed = wrap.key_from_scalar(os.urandom(31).rjust(32, b"\0")), os.urandom(64)
        roster = w.document("roster")
        text = roster.text.decode().replace(f"\nversion: {roster['version']}\n", "\nversion: 99\n")
        for old, new in ((roster["nodes"][0]["seal"], wrap.key_point(seal_key)), (roster.mlkem_keys()["n1"], mlkem.expand(seed)[0])):
            text = text.replace(base64.b64encode(old).decode(), base64.b64encode(new).decode())
        desk = w.dir / "desk"
        desk.mkdir()
        for name in ("root.note", w.policy.name):
            shutil.copy(w.served / name, desk)
        (desk / "roster.note").write_text(testnet.signer(w.key_file("roster"), f"{w.domain}/roster")(text))
        w.config("desk").write_text(re.sub(r"(?m)^state: .*\n", "", w.config().read_text()).replace("documents: documents", f"documents: {desk}"))
        w.seal(name="new", to=("gate:1:n1", "final:1:n3"), out=desk / "made", config="desk")
        made = documents.verify((desk / "made").read_bytes(), w.document("root"), [w.document("policy-plain")])
        self.assertEqual(len(envelope.share_at_node(made, 1, 1, seal_key, mlkem_seed=seed)), 64)
        for keys in ((seal_key, None, os.urandom(64)), (wrap.key_from_scalar(b"\1" * 32), None, seed)):
            self.assertRaisesRegex(client.Refused, "integrity", envelope.share_at_node, made, 1, 1, *keys)

    def step_09_a_node_refuses_a_classical_key_exchange(self):
        for name in ("new", "unlock"):
            self.denied("tls", name, classical_tls=True)
            session = post_quantum.unchecked_session(w, name, "plain")
            session.share(session.visit("n1", 1, 1))

    def step_10_a_workload_sends_nothing_over_a_classical_key_exchange(self):
        w.localnet("stop", "n3")
        w.localnet("start", "n3", env=CLASSICAL_TLS)
        self.assertIn("X25519MLKEM768, which the node does not offer", opened("new", code=3).err)
        self.assertEqual(w.run("audit", "show", "n3", "--count", 1000, config="client").out.upper().count("DENY"), 0)
        w.localnet("stop", "n3")
        w.localnet("start", "n3")

    def step_11_a_classical_envelope_for_the_policy_is_refused(self):
        w.add_secret("downgraded", "unlock")
        post_quantum.reference_seals(w, "downgraded", "plain", MEMBERS, b"classical", {})
        self.assertIn("sealed classically", opened("downgraded", code=3).err)
        self.denied("policy", "downgraded")

    def step_12_required_closes_classical_envelopes(self):
        w.publish_next_policy(post_quantum.REQUIRED + STAGES)
        self.assertIn("must change the value", w.new_status().err)  # the status keeps the earlier policy, because secrets would close
        self.assertEqual(opened("unlock").out, testnet.SECRET)
        w.new_status("--allow-outage")
        spread()
        self.assertIn("must change the value", opened("unlock", code=3).err)
        self.denied("policy", "unlock")
        self.assertEqual(opened("new").out, "a new value")

    def step_13_a_weaker_policy_downgrades_no_hybrid_envelope(self):
        activate("")
        self.denied("tls", "new", classical_tls=True)
        out = w.dir / "fourth"
        out.mkdir()
        w.run("reseal", "--all", "--owner-key", w.owner_key, "--out", out, w.client_envelope("new"), config="client")
        again = sealed(out / w.client_envelope("new").name)
        self.assertEqual((again.is_hybrid, again.comments("value")), (True, []))

    def step_14_a_share_does_not_open_without_its_ciphertext(self):
        w.add_secret("stripped", "unlock")
        text = post_quantum.reference_seals(w, "stripped", "plain", MEMBERS, b"never", w.document("roster").mlkem_keys()).decode()
        w.client_envelope("stripped").write_text(signed_by_owner(re.sub(r" +mlkem: .*\n", "", text.partition("\n\n")[0] + "\n")))
        self.denied("token", "stripped")

    def step_15_the_backup_has_the_key_and_only_locked_memory_has_it_in_the_clear(self):
        w.run("node", "backup", "--plaintext", w.dir / "backup", "--dir", rosters.host(w, "n1"))
        with tarfile.open(w.dir / "backup/tokens.tar") as archive:
            archive.extractall(w.dir / "tokens-after", filter="data")
        seed = unwrap_seed(w.dir / "tokens-after")
        self.assertEqual(mlkem.expand(seed)[0], w.document("roster").mlkem_keys()["n1"])
        needles = {"d": seed[:32], "z": seed[32:]}
        self.assertEqual(world.files_find(w.dir, needles), [])
        if os.geteuid() != 0:
            self.skipTest("only root can read tokend's memory")
        self.assertEqual(opened("new").out, "a new value")
        self.assertEqual(world.memory_find(w.pid("n1"), needles), set())
        regions = [flags for pid in w.token_pids("n1") for flags in flags_of_regions_with(pid, needles)]
        self.assertTrue(regions and all({"lo", "dd"} <= flags for flags in regions), regions)

    def step_16_a_token_from_before_the_key_is_noticed(self):
        w.localnet("stop", "n1")
        for backup, is_noticed in (("early-backup", True), ("backup", False)):
            done = w.run("node", "restore", w.dir / backup, net.invitation, "--dir", w.dir / f"from-{backup}", "--wait", 0, "--lose-log")
            self.assertEqual("cannot release hybrid shares" in done.err, is_noticed, done.err)
        shutil.rmtree(rosters.host(w, "n1") / "tokens")
        with tarfile.open(w.dir / "early-backup/tokens.tar") as archive:
            archive.extractall(rosters.host(w, "n1") / "tokens", filter="data")
        w.localnet("start", "n1")
        self.assertIn("restore a backup that has it", add_key("n1", code=2).err)
        self.assertIn("has no ML-KEM key", str(w.explain(world.denial_ids(opened("new", code=4).err)[0])))

    def step_17_hybrid_secrets_share_a_walk_but_not_with_classical_ones(self):
        names = [f"shared-{number}" for number in range(36)]
        for name in names:
            w.add_secret(name, "unlock")
            mlkem_keys = {} if name in names[32::2] else w.document("roster").mlkem_keys()
            post_quantum.reference_seals(w, name, "plain", (("gate", "n2"), ("final", "n3")), name.encode(), mlkem_keys)
        self.assertEqual(opened(names[0]).out, names[0])
        lines = world.execute([world.PROGRAMS / "open_many", w.config(), "walk", *names], w.env).out.splitlines()
        self.assertEqual({line for line in lines if line.startswith("done")}, {f"done {i} ok {name}" for i, name in enumerate(names)})
        self.assertEqual([line.split()[1:3] for line in lines if line.startswith("visit")], [["n2", "ok"], ["n3", "ok"]] * 3)


if __name__ == "__main__":
    unittest.main(warnings="ignore")
