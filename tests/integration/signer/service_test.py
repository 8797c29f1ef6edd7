#!/usr/bin/python3
# service_test: what one signer service does for a network: renewals, changes, merges and copies of items.
import datetime
import re
import time
import unittest

import many_devices
import signers
import testnet
import wording
from signers import field
from story import story
from world import until


@story
class Service(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.net = net = signers.Net("signer", devices=("web-1", "left", "right", "third"))
        cls.addClassCleanup(net.w.close)
        cls.host = net.first
        net.age_roster()
        cls.host.start()

    def version(self):
        return int(field(self.net.held("status"), "version"))

    def step_a_expiring_documents_need_one_round_of_signatures(self):
        net = self.net  # its roster has 30 days left
        self.host.logs("must run `enfilade change sign")
        self.host.stop()
        self.assertEqual(net.signer(), "")
        self.host.start()
        text, = (body for topic, body in net.items("change/").items() if topic.count("/") == 1 and body.count("\ndocument: ") >= 3)
        change = signers.Change(net, text).sign()
        change.wait()
        for kind, days in (("root", 365), ("roster", 430), ("inventory", 30)):  # each keeps its lifetime
            left = datetime.datetime.fromisoformat(field(net.held(kind), "expires")).timestamp() - time.time()
            self.assertEqual(round(left / testnet.DAY), days)
        self.host.logs(f"applied step 1 of 1 of change {change.id}")
        self.assertNotIn("must run", self.host.log())

    def step_b_a_change_waits_for_its_last_signature(self):
        net = self.net
        change = net.change([net.next_text("roster"), "revoke-device: third"]).post().sign("roster")
        cancelled = net.change([net.next_text("inventory")]).post().cancel().sign()
        net.put("request/marker", "its copy shows that the service has seen the changes", "owner-dba", nodes=["n1", "c1"])
        until(lambda: net.items("request/marker", "n2"), 10, "the service has polled")
        self.assertFalse(change.is_in(net.held("status")))
        change.sign("inventory").wait()
        self.assertIn("third", net.held("status"))
        self.assertFalse(cancelled.is_in(net.held("status")))

    def step_e_diverging_statuses_are_merged(self):
        net, text = self.net, many_devices.next_version_text(self.net.held("status"))

        def revoke(device, node):
            revoking = text.replace("revocations:\n", f"revocations:\n  - {{kind: device, id: {device}}}\n")
            with net.line(node) as line:
                self.assertEqual(line.publish(many_devices.sign(net.w, "status", revoking)), ["ok"])
        self.host.stop()
        net.w.localnet("stop", "n2")
        revoke("left", "n1")
        net.w.localnet("stop", "n1", "c1")
        net.w.localnet("start", "n2")
        revoke("right", "n2")
        net.w.localnet("start", "n1", "c1")
        self.host.start()
        net.everywhere("status", lambda status: "left" in status and "right" in status)
        self.host.logs("merged")

    def step_f_a_node_gets_the_items_that_it_missed(self):
        net = self.net
        net.put("request/deleted", "only a minority has it", nodes=["n1"])
        net.put("request/missed", "a majority has it", "owner-dba", nodes=["n1", "c1"])
        until(lambda: net.items("request/missed", "n2"), 10, "n2 has the item")
        self.assertEqual(list(net.items("request/", "n2")), ["request/marker", "request/missed"])

    def step_g_the_status_is_renewed_before_it_expires(self):
        before = self.version()
        self.host.stop()
        self.assertIn("at least", self.host.run("signer", "--status", "1s", code=2).err)
        self.host.start("--status", "12s")
        until(lambda: self.version() >= before + 2, 6, "two renewals")
        self.assertLess(field(self.net.held("status"), "expires"), time.strftime("%FT%TZ", time.gmtime(time.time() + 13)))

    def step_h_a_step_waits_for_the_node_that_the_one_before_added(self):
        net, w, whole = self.net, self.net.w, signers.text_of(self.net.held("roster"))
        w.localnet("stop", "n2")
        entry = w.entries.pop("n2")
        without = re.sub(r"(?m)^  - name: n2\n(    .*\n)*", "", net.next_text("roster"))
        net.change([without]).post().sign().wait()
        again = re.sub(r"\nversion: \d+", f"\nversion: {int(field(without, 'version')) + 1}", whole, 1)
        change = net.change([again], [net.next_text("inventory")]).post().sign()
        until(lambda: f"{wording.WAITING_FOR_NEW_NODE} n2" in net.items("change/").get(f"change/{change.id}/result", ""), 10, "it reports")
        before = self.version()
        until(lambda: self.version() > before, 6, "renewals go on")
        self.assertFalse(change.is_in(net.held("status")))
        w.localnet("start", "n2")
        w.entries["n2"] = entry
        change.wait(20)

    def step_i_one_step_removes_and_revokes_a_node(self):
        net = self.net
        net.w.localnet("stop", "n2")
        del net.w.entries["n2"]
        net.change([re.sub(r"(?m)^  - name: n2\n(    .*\n)*", "", net.next_text("roster")), "revoke-node: n2"]).post().sign().wait()
        self.assertRegex(net.held("status"), r"kind: node\s+id: n2")


if __name__ == "__main__":
    unittest.main(verbosity=2)
