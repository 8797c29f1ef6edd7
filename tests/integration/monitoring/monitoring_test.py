#!/usr/bin/python3
# monitoring_test: real faults show in /metrics, /readyz and the log, and fire their alerts.
import contextlib
import os
import re
import shutil
import signal
import socket
import unittest

import alert_rules
import backups
import failing
import monitored
import wording
import world
from alert_rules import held
from monitored import HSM, PORT
from story import story
from testnet import DAY

REFERENCE = (world.TOP / "deploy/manual/reference/metrics.md").read_text()
PHASES = "parse judge attest appraise lookup token write confirm".split()
CLIENTS, REQUEST_BYTES = 64, 8192  # common/http/http_server.h
CONNECTIONS_PER_ADDRESS = 64
NOBODY_REFUSED = {"workloads_refused": 0}  # the revoked workload's attempt counts for a day


@story
class Monitoring(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = monitored.network()
        cls.metrics = monitored.Metrics(cls.w)
        cls.addClassCleanup(cls.w.close)
        cls.replays = alert_rules.Replays()
        cls.disk = failing.Order(cls.w)
        cls.token_removed = monitored.make_token_removable(cls.w)
        cls.w.enrol_another()
        cls.w.run("document", "status", "--network", cls.w.net, "--revoke-device", "lost")

    def refuses(self, code, node="n1"):
        """-> the page"""
        page = self.metrics.shows(lambda page: page[f'refusing{{code="{code}"}}'], node)
        self.assertEqual(page["ready"], 0)

        def says_so():
            status, text = self.metrics.get("/readyz", node)
            return status == 503 and text.startswith(f"{code}: ")
        world.until(says_so, 10, f"/readyz says {code}")
        self.assertEqual(self.metrics.get("/livez", node), (200, "ok\n"))
        return page

    def is_ready(self, node="n1"):
        world.until(lambda: self.metrics.get("/readyz", node) == (200, "ok\n"), 20, f"{node} is ready")

    def opens(self):
        world.until(lambda: self.w.enfilade("open", "unlock").out == "open sesame", 20, "it opens")

    def step_01_wrong_places_are_named(self):
        config, taken = self.w.net / "nodes/c1/wrong.yaml", self.w.address("c1")
        cases = {"0.0.0.0:7800": "neither a loopback", "[::]:7800": "neither a loopback", "n1.test:7800": "neither",
                 "unix:": "nor unix:PATH", "unix:" + "x" * 108: "shorten"}
        at_start = {"unix:wrong.yaml": "is not a socket", "unix:none/metrics": "choose a directory",
                    f"{taken}:{PORT}": "another program", "unix:taken": "another program"}
        with socket.create_server((taken, PORT)), socket.create_server(str(config.parent / "taken"), family=socket.AF_UNIX):
            for where, words in (cases | at_start).items():
                config.write_text(self.w.node_yaml("c1").read_text().replace("unix:metrics", f'"{where}"'))
                verb = "run" if where in at_start else "check"
                done = world.execute([world.BIN / "enfilade-node", verb, "--config", config], self.w.env)
                self.assertEqual(done.code, 2, done.err)
                self.assertRegex(done.err, rf"wrong.yaml: line \d+.*metrics_listen.*{words}")
        self.assertTrue((config.parent / "taken").exists())

    def step_02_ready_only_after_the_start(self):
        self.replays.fires(held(self.metrics.page()), "NodeDown")
        journal = self.w.net / "run/n1.node.log"
        journal.parent.mkdir(exist_ok=True)
        journal.touch()
        env = failing.environment(self.w, "n1")
        env["LD_PRELOAD"] += " " + self.w.env["LD_PRELOAD"]
        self.w.starts_waiting("n1", env=env | {"JOURNAL_STREAM": f"{journal.stat().st_dev}:{journal.stat().st_ino}"})
        self.refuses("unavailable")
        self.w.localnet("start", *HSM[1:], "c1")
        for node in (*HSM, "c1"):
            self.is_ready(node)

    def step_03_decisions(self):
        before = self.metrics.settled()
        self.opens()
        walk = re.findall(r"decision=\w+ walk=(\w{32}) stage=2 .* sent=yes", self.w.log("n2"))[-1]
        entry = re.search(rf"(?m)^<6>.* walk={walk} stage=1 slot=1 ms=\d+ entry=(\d+) sent=yes$", self.w.log("n1"))[1]
        self.assertRegex(self.w.enfilade("audit", "show", "n1").out, rf" {entry} .* grant .* {walk}")
        granted = self.metrics.shows(lambda page: page["releases_total"] == self.w.log("n1").count("sent=yes"))
        for phase in PHASES:
            has_passed = granted[f'phase_seconds_count{{phase="{phase}"}}'] > 0
            self.assertEqual(has_passed, phase != "attest", phase)  # the Begin has brought its evidence

        denial = world.until(lambda: world.denial_ids(self.w.enfilade("open", "unlock", config="lost").err), 20, "a denial")[0]
        self.assertRegex(self.w.log("n1"), rf"(?m)^<4>.* decision=deny walk=\w{{32}} .* code=revoked denial={denial}$")
        denied = self.metrics.shows(lambda page: page['denials_total{code="revoked"}'])
        self.replays.fires(held(denied, granted), "Denials", "WorkloadRefused")
        self.replays.fills_dashboard(held(denied, before))

    def step_04_http(self):
        self.assertEqual(self.metrics.get("/livez?verbose")[0], 200)
        self.assertEqual(self.metrics.get("/livez/more")[0], 404)
        self.assertEqual(self.metrics.ask(*(bytes([one]) for one in b"GET /livez HTTP/1.0\r\n\r\n"))[0], 200)
        self.assertEqual(self.metrics.ask(b"GET /livez HTTP/1.1\r\n\r\n" * 2), (200, "ok\n"))
        self.assertEqual(self.metrics.ask(b"POST /metrics HTTP/1.1\r\nContent-Length: 1\r\n\r\nx")[0], 405)
        self.assertEqual(self.metrics.ask(b"\x16\x03\x01")[0], 400)
        self.assertEqual(self.metrics.ask(b"GET /".ljust(REQUEST_BYTES, b"x"))[0], 400)
        with self.metrics.connect() as line:
            line.sendall(b"HEAD /livez HTTP/1.1\r\n\r\n")
            self.assertTrue(line.recv(4096, socket.MSG_WAITALL).endswith(b"\r\n\r\n"))
        self.w.localnet("kill", "c1")  # leaves its socket behind
        self.w.localnet("start", "c1")
        with contextlib.ExitStack() as stack:
            silent = [stack.enter_context(self.metrics.connect("c1")) for _ in range(CLIENTS + 8)]
            self.assertEqual(self.metrics.page("c1")["ready"], 1)
            self.assertEqual(silent[0].recv(1), b"")
            self.w.localnet("stop", "c1")
        self.assertFalse(self.metrics.socket_path.exists())
        self.w.localnet("start", "c1")

    def step_05_strangers_get_no_line_each(self):
        before = self.metrics.page()

        def are_turned_away():
            with contextlib.ExitStack() as stack:
                lines = [stack.enter_context(self.metrics.connect(port=world.PORT)) for _ in range(CONNECTIONS_PER_ADDRESS + 40)]
                lines[-1].recv(1)
            self.w.jump(1)  # past the page that the node keeps
            return self.metrics.page()["connections_refused_total"] >= 40
        world.until(are_turned_away, 20, "strangers are turned away")
        self.assertIn(self.w.log("n1").count(wording.TOO_MANY_CONNECTIONS), range(1, 5))  # one a minute
        page = self.metrics.page()
        self.replays.fires(held(page, before), "TurningAway")

    def step_06_a_halt_and_a_broken_file(self):
        broken = self.w.net / "nodes/n1/documents/broken.note"
        broken.write_text("half a document")
        monitored.publish_status(self.w, "--halt-policy", "plain")
        self.replays.fires(held(self.refuses("halted")), "Halted")
        self.replays.fires(held(self.metrics.shows(lambda page: page["documents_left_out"])), "DocumentsLeftOut")
        broken.unlink()
        monitored.publish_status(self.w, "--lift-halts")
        self.metrics.shows(lambda page: page["ready"] and not page["documents_left_out"])

    def step_07_a_policy_that_closes_a_secret(self):
        draft, keys = self.w.tmp / "policy", self.w.net / "keys"
        self.w.run("document", "renew", self.w.net / "config/policy-plain.note", "--key", keys / "policy.pem", "--out", draft)
        self.w.run("network", "publish", self.w.net, draft)
        monitored.publish_status(self.w, "--allow-outage")
        self.replays.fires(held(self.metrics.shows(lambda page: page["secrets_closed"] == 1, "c1")), "SecretClosed")
        self.assertRegex(self.w.log("c1"), rf"secret unlock .* of year.example/owner/dba cannot be opened .* {wording.OWNER_DID_NOT_SIGN}")
        status = self.w.enfilade("network", "status")
        self.assertEqual(status.code, 4)
        self.assertIn("published secrets that cannot be opened: 1", status.out)
        self.w.run("document", "sign", "--key", keys / "owner-dba.pem", "--name", "year.example/owner/dba", draft, draft)
        self.w.run("network", "publish", self.w.net, draft)
        for node in ("c1", "n1"):
            self.metrics.shows(lambda page: page["secrets_closed"] == 0, node)
        self.opens()

    # ---- monitoring.monitoring.quick ends here

    def step_08_the_page_is_well_formed_and_names_nobody(self):
        text = self.metrics.get("/metrics")[1]
        alert_rules.promtool("check", "metrics", stdin=text.encode())
        envelope = re.search(r"envelope: (\w{32})", self.w.config().read_text())[1]
        decisions = "\n".join(re.findall("decision=.*", self.w.log("n1")))
        for name in ("unlock", "plain", "web-1", "sesame", envelope):
            self.assertNotIn(name, text + decisions)
        served = set(re.findall(r"# TYPE enfilade_(\w+)", text))
        section = REFERENCE.partition("## Series")[2].partition("\n## ")[0]
        documented = dict(re.findall(r"(?m)^\| `(\w+)` \|(.*?)\|", section))
        self.assertEqual(set(documented), served)
        for name, labels in re.findall(r"(?m)^enfilade_(\w+)(\S*) ", text):
            if name in served:  # the others are the parts of a histogram
                self.assertEqual(re.findall(r"\w+", documented[name]), re.findall(r"(\w+)=", labels), name)
        used = re.findall(r"enfilade_(\w+?)(?:_bucket)?\b", f"{alert_rules.RULES} {alert_rules.PANELS}")
        self.assertLessEqual(set(used), served)

    def step_09_a_token_that_hangs(self):
        def slow(page):
            return page['phase_seconds_count{phase="token"}'] - page['phase_seconds_bucket{phase="token",le="1"}']

        def is_denied():
            self.w.enfilade("open", "unlock", config="hasty")
            return re.search(r"(?m)^<3>.* decision=deny .* code=deadline", self.w.log("n1")[since:])
        self.w.config("hasty").write_text(re.sub(r"(?m)^deadline_s: .*\n", "", self.w.config().read_text()) + "deadline_s: 5\n")
        before, since, pids = self.metrics.settled(), len(self.w.log("n1")), self.w.token_pids("n1")
        self.w.freeze(pids)
        self.refuses("token")  # before any workload has come
        self.metrics.shows(lambda page: page["token_queue"])
        world.until(is_denied, 20, "the log has the denial as an error")
        self.replays.fires(held(self.metrics.shows(lambda page: slow(page) > slow(before)), before), "Slow")
        self.w.thaw(pids[::-1])  # the master last: it may replace workers
        self.is_ready()

    def step_10_an_idle_token_is_removed(self):
        self.token_removed.touch()
        self.replays.fires(held(self.refuses("token")), "TokenDown")
        self.token_removed.unlink()
        self.is_ready()

    def step_11_tokend_restarts(self):
        before, worker = self.metrics.settled(), 'token_restarts_total{process="worker"}'

        def is_counted():
            with contextlib.suppress(IndexError, ProcessLookupError):  # it is being replaced
                os.kill(self.w.token_pids("n1")[1], signal.SIGKILL)
            return self.metrics.page()[worker] > before[worker]
        world.until(is_counted, 10, "a killed worker is counted")
        self.replays.fires(held(self.metrics.page(), before), "TokenRestarting")
        self.w.localnet("token-stop", "n1")
        self.replays.fires(held(self.refuses("token")), "TokenDown")
        self.w.localnet("token-start", "n1")
        self.metrics.shows(lambda page: page["ready"] and page['token_restarts_total{process="tokend"}'])

    def step_12_a_full_disk(self):
        self.disk.set(failing.NO_ROOM)
        self.replays.fires(held(self.refuses("storage")), "Refusing")
        self.disk.set()
        self.is_ready()

    def step_13_backups(self):
        def back_up(target):
            return self.w.enfilade("node", "backup", "--data-only", target, "--dir", self.w.net / "nodes/n1", config=None).code
        self.replays.fires(held(self.metrics.settled()), "NoRecentBackup", "KeysNotBackedUp")

        self.assertNotEqual(back_up(self.w.node_yaml("n1")), 0)
        self.replays.fires(held(self.metrics.shows(lambda page: page["backup_fault_age_seconds"] < 600)), "BackupDamaged")

        self.assertEqual(back_up(backups.storage(self.w, "data")), 0)
        self.metrics.shows(lambda page: page["backup_age_seconds"] < 600 and "backup_fault_age_seconds" not in page)
        keys = backups.storage(self.w) / "keys.age"
        self.w.run("node", "backup", keys, "--recipient", backups.recipient(), "--dir", self.w.net / "nodes/n1", config=None)
        page = self.metrics.shows(lambda page: page["keys_backed_up"])
        self.replays.is_quiet(held(page | NOBODY_REFUSED))
        self.replays.fires(held(page | {"backup_age_seconds": DAY + 1}), "NoRecentBackup")

    def step_14_thresholds(self):
        well = held(self.metrics.settled() | NOBODY_REFUSED)

        def but(changes):
            self.assertLessEqual(set(changes), set(well))
            return well | changes
        self.replays.is_quiet(well)
        self.replays.is_quiet(but({"confirmation_age_seconds": "9000+60x20"}))  # idle
        self.replays.is_quiet(but({  # busy
            "log_entries": "0+600x20", 'mirror_lag_entries{mirror="n2"}': "50x20", "token_queue": "32x20",
            "log_unconfirmed_entries": "5x20", "confirmation_age_seconds": "0x20",
            "releases_total": "0+500x20", 'denials_total{code="evidence"}': "0+100x20"}))
        self.replays.is_quiet(but({"up": "1 0 1x18", "ready": "1 _ 0 1x17", "uptime_seconds": "900 _ 0+60x18"}))
        self.replays.fires(but({"token_queue": "33x20"}), "TokenQueue")
        self.replays.fires(but({"tpm_check_off": "1x20"}), "TpmCheckOff")
        self.replays.fires(but({"tpm_check_list_stale": "1x20"}), "TpmListStale")
        self.replays.is_quiet(but({"unverified_refusals": "1x20"}))
        self.replays.fires(but({"change_waiting_seconds": f"{DAY}+60x20"}), "ChangeWaiting")
        self.replays.is_quiet(but({"change_waiting_seconds": f"{DAY - 1200}+60x20"}))
        self.replays.is_quiet(but({"change_waiting_seconds": f"{2 * DAY}x2 0x17"}))  # a node was down when the change finished
        self.replays.fires(but({"cosigning": "0x20"}), "NotCosigning")
        self.replays.fires(but({"spare_nodes": "0x20", "mirrors_cosigning": "2x20"}), "NoSpareNode")
        self.replays.fires(but({"signer_active": "1 1 0x18"}), "NoSigner")
        self.replays.fires(but({"signers_absent": "0 1x19", "signer_active": "1x20"}), "StandbyAbsent")
        self.replays.is_quiet(but({"signers_absent": "0 1x5 0x14", "signer_active": "1x20"}))  # a restart of its host
        self.replays.says(but({"signer_active": "1 1 0x18", 'document_remaining_seconds{type="status"}': f"{DAY}-60x20"}), "NoSigner",
                          f"n1 has lost contact with the signer service; without a signer, {wording.SECRETS_CLOSE} 1970-01-02 00:00:00 +0000 UTC")
        self.replays.is_quiet(but({"store_used_bytes": "79000+1x20", "store_limit_bytes": "100000x20"}))  # it prunes
        self.replays.is_quiet(but({"store_used_bytes": "60000x20", "store_limit_bytes": "100000x20"}))
        self.replays.is_quiet(but({"store_used_bytes": "10000+10x20", "store_limit_bytes": "100000x20"}))  # a young store grows fast
        self.replays.fires(but({"store_used_bytes": "60000+1x20", "store_limit_bytes": "100000x20"}), "StoreFilling")
        self.replays.fires(but({"store_used_bytes": "84000x20", "store_limit_bytes": "100000x20"}), "StoreNearlyFull")
        self.replays.fires(but({"store_cannot_prune": "1x20"}), "StoreCannotPrune")
        expired_secret = but({'endings{within="over"}': "1x20", 'secret_endings{within="over"}': "1x20"})
        self.replays.fires(expired_secret, "RenewSoon")
        self.replays.add(expired_secret, {'ALERTS{severity="critical"}': []})
        self.replays.fires(expired_secret | {'endings{within="over"}': "2x20"}, "RenewNow")
        self.replays.fires(but({"uptime_seconds": "10 70 " * 10 + "10"}), "NodeRestarting")
        self.replays.fires(but({'peers{state="frozen"}': "1x20"}), "Fork")

    def step_15_mirrors_that_cannot_cosign(self):
        self.w.localnet("token-stop", "n3", "n4")
        monitored.publish_status(self.w)  # an entry
        self.metrics.shows(lambda page: page["log_unconfirmed_entries"])
        self.refuses("quorum")
        self.w.jump(61)
        self.replays.fires(held(self.metrics.shows(lambda page: page["confirmation_age_seconds"] > 60)), "NotConfirmed")
        self.w.localnet("token-start", "n3", "n4")
        self.metrics.shows(lambda page: page["ready"] and page["confirmation_age_seconds"] < 60)

    def step_16_mirrors_that_are_lost(self):
        self.w.localnet("kill", "n4")
        self.opens()
        page = self.metrics.shows(lambda page: page['mirror_lag_entries{mirror="n4"}'] and page["spare_nodes"] == 0 and
                                  page['peers{state="lost"}'])
        self.replays.fires(held(page), "MirrorBehind", "NoSpareNode")
        self.w.localnet("kill", "n3")
        self.replays.fires(held(self.metrics.shows(lambda page: page["spare_nodes"] < 0)), "TooFewNodes")
        self.refuses("quorum")

    def step_17_an_altered_copy(self):
        self.assertEqual(world.execute([world.FLIP, self.w.state("n4"), "2", "n1"]).code, 0)
        self.w.localnet("start", "n3", "n4")
        page = self.metrics.shows(lambda page: page['peers{state="damaged"}'], "n4")
        self.replays.fires(held(page), "CopyDamaged")
        self.assertLess(page["uptime_seconds"], self.metrics.page()["uptime_seconds"])

    @unittest.skipUnless(os.environ.get("ENFILADE_LONG") == "ON", "starts all nodes once more")
    def step_18_a_fork(self):
        """Three nodes lose their disks together and begin anew; the fourth remembers."""
        self.w.localnet("kill", *HSM)
        for node in HSM[1:]:
            shutil.rmtree(self.w.state(node))
        self.w.localnet("start", *HSM[1:])
        with contextlib.suppress(AssertionError):  # it may find too few mirrors to serve
            self.w.localnet("start", "n1", env={"LOCALNET_SECONDS": "1"})
        page = self.metrics.shows(lambda page: page.get('refusing{code="equivocation"}') or page['peers{state="frozen"}'])
        self.replays.fires(held(page), "Fork")

    def step_19_documents_end(self):
        status = 'document_remaining_seconds{type="status"}'
        self.w.localnet("kill", *HSM[1:])
        self.assertAlmostEqual(self.metrics.page()[status], 3 * DAY, delta=3600)
        self.w.jump(5 * DAY // 2)
        self.replays.fires(held(self.metrics.shows(lambda page: 0 < page[status] < DAY)), "RenewNow")
        self.w.jump(15 * DAY)
        self.replays.fires(held(self.refuses("status", "c1")), "Refusing", "RenewNow", "RenewSoon")

    def step_20_every_alert_fires_and_says_what_to_do(self):
        alert_rules.promtool("check", "config", alert_rules.FOLDER / "prometheus.yml")
        self.replays.check(self.w.tmp / "replays.yml")
        names = [rule["alert"] for rule in alert_rules.RULES]
        self.assertEqual(self.replays.fired, set(names))
        for rule in alert_rules.RULES:
            self.assertLessEqual({"description", "action", "runbook"}, set(rule["annotations"]), rule["alert"])


if __name__ == "__main__":
    unittest.main()
