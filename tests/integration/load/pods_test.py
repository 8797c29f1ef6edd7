#!/usr/bin/python3
# pods_test: pods behind one address lock out neither each other, nor another team, nor the people at that address.
import unittest

from enfilade_ref import proto
from founded import Administered
from pods import NODES, VALUE, Pods
from world import LONG_S, until

PLACES = 64  # the default of limits.connections_per_address
RESTARTING = 20


class OneAddress(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = cls.enterClassContext(Administered("pods", tpm=False))
        cls.pods = Pods(cls.w, gate="n3")
        cls.pods.move_here(cls.w.home("frank") / ".config/enfilade/client.yaml")
        cls.pods.move_here(cls.w.etc("c1") / "operator.yaml")

    def refusals(self):
        return {node: counters["refused"] for node, counters in self.pods.counters().items()}

    def put_and_revoke(self, name):
        self.w.on("frank", "secret", "put", f"shop/{name}", "--policy", "shop-pods", stdin=b"new")
        self.w.on("c1", "revoke", "--standing", name.encode().hex().ljust(64, "0"))

    def test_1_idle_sidecars_give_way_to_new_ones(self):
        before, sidecars = self.refusals(), []
        self.addCleanup(lambda: [one.stop() for one in sidecars])
        while len(sidecars) < PLACES + 8:
            sidecars += [self.pods.start_sidecar("shop") for _ in range(4)]
            until(lambda: all(one.is_ready() for one in sidecars) or self.refusals() != before, 120, "the sidecars are ready")
            self.assertEqual(self.refusals(), before, f"with {len(sidecars)} sidecars")

        self.assertEqual({(one.file.read_text(), one.process.poll()) for one in sidecars}, {(VALUE, None)})

    def test_2_people_get_through_while_guests_have_all_places(self):
        for node in NODES:
            for _ in range(PLACES):
                self.enterContext(self.pods.line(node)).get("GetDocuments", {}, "Documents")
        self.put_and_revoke("places")

    def test_3_people_get_through_while_guests_exceed_their_rate(self):
        """With one handshake a minute, the rate stays used up without a flood."""
        usual = {node: (self.w.etc(node) / "node.yaml").read_text() for node in NODES}

        def restart(more):
            for node, text in usual.items():
                (self.w.etc(node) / "node.yaml").write_text(text + more)
                self.pods.restart(node)

        self.addCleanup(restart, "")
        restart("limits: {begins_per_minute: 1}\n")
        for node in NODES:
            with self.pods.line(node) as line:
                line.ask("GetDocuments")
        self.put_and_revoke("rate")
        with self.pods.line("n1") as line:  # the logins have gained the guests nothing
            self.assertEqual(line.ask("GetDocuments")[0], "Busy")

    def test_4_one_teams_restarting_pods_do_not_queue_ahead_of_another_teams(self):
        """All visits arrive while the HSM is held, so only the node's queue orders them. In a single queue, that of pay/ would be last."""
        pods, teams = self.pods, ["shop"] * RESTARTING + ["pay"]
        pods.slow_down_hsms(35)
        self.assertEqual([pods.get(team) for team in ("shop", "pay")], [VALUE] * 2)

        node, begin = pods.begin("shop")
        *lines, latecomer = [self.enterContext(pods.line(node)) for _ in range(len(teams) + 1)]
        attests = [pods.prepare_attest(team, line) for team, line in zip(teams, lines)]
        with pods.hsm_held(node):
            for line, attest in zip(lines, attests):
                line.send("Attest", attest)
            latecomer.get("Begin", begin, "Challenge")  # guests get the node's threads in the order of their arrival

        answers = [line.receive(LONG_S) for line in lines]
        self.assertLessEqual({name for name, _ in answers}, {"Release", "Busy"})
        self.assertEqual(answers[-1][0], "Release")
        *shop, pay = [proto.entry_read(fields["link"]["entry"])["index"] for name, fields in answers if name == "Release"]
        self.assertLess(sum(index < pay for index in shop), RESTARTING / 2)


if __name__ == "__main__":
    unittest.main(verbosity=2)
