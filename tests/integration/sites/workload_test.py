#!/usr/bin/python3
# workload_test: slow name servers and load balancers without a backend neither count against a node nor end a wait.
import re
import unittest

import internet
import machines
import setup_page
from internet import FAILING, SILENT, WORKING
from setup_page import NAME, VALUE
from world import until

GET = f"enfilade secret get {NAME}"
ANSWERS = {"HTTP": b"HTTP/1.1 503 Service Unavailable\r\nContent-Length: 0\r\n\r\n", "internal_error": bytes([21, 3, 3, 0, 2, 2, 80]),
           "SSH": b"SSH-2.0-OpenSSH_9.2\r\n"}
BAD_CERTIFICATE = bytes([21, 3, 3, 0, 2, 2, 42])
READ = f"curl -s --unix-socket /run/bridge http://localhost/v1/secret/data/{NAME}"


class Workload(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.net = internet.Network(internet.with_names(setup_page.PAGE))
        cls.web = cls.net["web-1"]

    def tearDown(self):
        self.net.open_up("web-1")
        self.net.use_name_servers("web-1", WORKING)

    def start_waiting(self):
        job = self.web.start(f"{GET} --wait=120s")
        until(lambda: "waiting (" in job.output() or job.has_ended(), 40, "the first try ends")
        self.assertFalse(job.has_ended(), job.output())
        return job

    def test_a_dead_first_name_server(self):
        self.net.use_name_servers("web-1", SILENT, WORKING)
        done = self.web.run(GET, seconds=60)
        self.assertEqual(done.out, VALUE)
        self.assertIn("name servers", done.err)
        self.assertNotIn("no answer in time", done.err)

    def test_a_dead_second_name_server_too(self):
        self.net.use_name_servers("web-1", SILENT, SILENT, WORKING)
        self.assertEqual(self.web.run(GET, seconds=60).out, VALUE)

    def test_status_blames_no_node_for_a_failed_lookup(self):
        self.addCleanup(self.net.use_name_servers, "alice", WORKING)
        self.net.use_name_servers("alice", FAILING)
        status = self.net.do("alice", "network status", code=4, seconds=90).out
        self.assertIn("could not look up n1.", status)
        self.assertNotIn("node start", status)

    def test_a_lookup_that_outlasts_the_deadline_is_named(self):
        self.net.use_name_servers("web-1", SILENT)
        done = self.web.run(f"{GET} --wait=3s", code=4)
        self.assertIn("name servers have not answered", done.err)
        self.assertNotRegex(done.err, r"n\d: no (answer|connection)")
        self.assertEqual(done.err.splitlines()[-1].count("nor n1"), 1, done.err)

    def test_lookups_are_paced(self):
        self.net.use_name_servers("web-1", FAILING)
        self.assertRegex(self.web.run(f"{GET} --wait=10s", code=4).err, "host name '|name servers")
        self.assertLess(0, self.net.servers[FAILING].query_count)
        self.assertLess(self.net.servers[FAILING].query_count, 200, "twenty lookups of up to eight queries")

    def test_answers_that_refuse_nothing_are_waited_out(self):
        for name, answer in ANSWERS.items():
            with self.subTest(name):
                self.net.put_in_front_of_nodes("web-1", internet.Answering(answer))
                try:
                    job = self.start_waiting()
                    self.assertNotIn("busy", job.output())
                finally:
                    self.net.open_up("web-1")
                self.assertEqual(job.wait(seconds=60).out, VALUE)

    def test_a_refusal_of_our_certificate_stays_final(self):
        self.net.put_in_front_of_nodes("web-1", internet.Answering(BAD_CERTIFICATE))
        self.assertIn("refused our certificate", self.web.run(f"{GET} --wait=60s", code=3).err)

    def test_the_bridge_holds_its_value_but_no_longer(self):
        bridge = self.web.start(f"exec enfilade-bridge vault --socket /run/bridge --secret {NAME} --hold 25s --refresh 2s --retry-after 1s --wait 1s")
        self.addCleanup(bridge.wait, None)
        self.addCleanup(self.web.run, "kill $(pidof enfilade-bridge)")
        until(lambda: "ready on" in bridge.output() or bridge.has_ended(), 15, "the bridge is ready")
        self.assertIn(VALUE, self.web.run(READ).out, bridge.output())

        self.net.put_in_front_of_nodes("web-1", internet.Answering(ANSWERS["HTTP"]))
        until(lambda: self.web.run(f"sleep 0.5; {READ}") and "does not speak TLS" in bridge.output(), 30, "a refresh meets that answer")
        self.assertRegex(bridge.output(), "which stays in memory.*does not speak TLS")
        self.assertIn(VALUE, self.web.run(READ).out)
        until(lambda: VALUE not in self.web.run(f"sleep 1; {READ}").out, 40, "the hold ends")

    def test_the_refusal_that_ends_a_wait_has_its_denial_id(self):
        """It changes the workload's PCR 7 for good, and its name sorts last."""
        self.net.refuse_nodes("web-1")
        job = self.start_waiting()
        self.web.run(f"unset LD_PRELOAD; tpm measure /var/lib/tpm 7 {'11' * 32}")
        self.net.open_up("web-1")
        denials = re.findall(r"denial ([0-9a-f]{32})", job.wait(code=3, seconds=60).err)
        self.assertTrue(denials)
        until(lambda: self.net.do("carol", f"audit explain {denials[0]}", code=None).code == 0, 15, "the id can be explained")


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
