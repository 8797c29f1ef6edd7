#!/usr/bin/python3
# reseal_test: after a fourth operator has joined, an owner moves the stored values to the fitted policy with a reseal or through SSH.
import json
import unittest

import hardware_keys
import machines
from company import Company
from follower import Follower
from setup_page import NAME, VALUE, blocks_of
from story import story
from world import until

LARGE, OTHER, OTHER_LARGE, TOKEN = "shop/large", "mail/smtp", "mail/large", "shop/token"
BINARY = r"{ seq 100000; printf '\0\377\n\n'; }"


@story
class Fitted(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.net = Company()
        cls.addClassCleanup(cls.net.close)

    def reseal(self, options, code=0):
        """Bob has brought his key to the workload. Returns what the command says about each name."""
        said = self.net.do("web-1", f"reseal --owner-key key.pem --out resealed {options}", code=code, seconds=120).out
        return {line.split()[2].rstrip(":"): line.split(": ", 1)[1] for line in said.splitlines()}

    def policies(self):
        return {row["name"]: row["policy"] for row in json.loads(self.net.do("carol", "secret list --json").out)["secrets"]}

    def step_1_the_network_grows(self):
        net = self.net
        net.new_person("ci")
        net.agree("add --writers shop/=ci")
        net.agree("add --team mail/=bob,carol --workloads web-1 --for mail/", ("bob", "carol"))
        net.put(OTHER)
        net.put(TOKEN, "ci")
        for name in (LARGE, OTHER_LARGE):
            net["carol"].run(f"{BINARY} | enfilade secret put {name}")
        net.do("web-1", "enroll")
        net.carry("bob", ".config/enfilade/key.pem", "web-1")

        host = net.add("n5", 15)
        host.run("apt-get install enfilade-node")
        net.do("n5", f"node join {net.do('alice', 'invite').out.strip()} --address {host.address} --region south --operator dave")
        net.agree("add --nodes n5=dave")
        until(lambda: [row["state"] for row in net.status()["nodes"]] == ["serving"] * 6, 60, "n5 serves")
        self.assertEqual(set(self.reseal("--fitted --dry-run").values()), {"unchanged, version 1"})

    def step_2_only_the_option_moves_the_versions_of_the_fitted_prefix(self):
        net = self.net
        net.agree("add --fit shop/")
        self.assertEqual(set(self.reseal("--publish").values()), {"unchanged, version 1"})
        self.assertEqual(self.reseal("--fitted --drop n1", code=2), {})
        self.assertEqual(self.reseal("--fitted --dry-run")[NAME], "due, version 2: from policy carol to shop")

        moved = "resealed, version 2: from policy carol to shop"
        kept = "unchanged, version 1"
        self.assertEqual(self.reseal("--fitted --publish"), {NAME: moved, LARGE: moved, TOKEN: moved, OTHER: kept, OTHER_LARGE: kept})
        self.assertEqual(self.policies(), {NAME: "shop", LARGE: "shop", TOKEN: "shop", OTHER: "bob", OTHER_LARGE: "bob"})
        self.assertEqual(len(net.stages()), 2)
        self.assertEqual([text for text in self.reseal("--fitted --publish").values() if text.startswith("resealed")], [])

    def step_3_a_rollback_or_restore_to_the_old_policy_warns(self):
        net = self.net
        net.agree("add --fit mail/", ("bob", "carol"))
        for version, warning in ((1, f"warning: .* old policy bob.*`enfilade secret put {OTHER}`"), (2, "^$"), (1, "old policy bob")):
            self.assertIn("under policy mail.", net.do("carol", f"secret put {OTHER}", stdin=b"next").out)
            self.assertRegex(net.do("carol", f"secret rollback {OTHER} {version}").err, warning)

        net.do("carol", f"secret rm {OTHER} --yes")
        self.assertIn("old policy bob", net.do("carol", f"secret restore {OTHER}", code=3).err)
        net.sign("alice")

    def step_4_an_owner_with_a_fido2_key_moves_one_prefix_as_the_manual_says(self):
        net, [*_, block] = self.net, blocks_of("Fit a policy to the network", "guides/policies")
        block = block.replace("shop/", "mail/").replace('"carol"', '"bob"')  # Only that prefix still has values under an old policy.
        hardware_keys.move(net, "carol", ("alice", "bob"))
        key = net["carol"].run(f"mkdir -p .ssh; ssh-keygen -q -t ed25519 -N '' -f .ssh/id_ed25519; cat .ssh/id_ed25519.pub; "
                               f"printf 'HostName {net['web-1'].address}\\nStrictHostKeyChecking no\\n' >.ssh/config").out
        net["web-1"].run("mkdir -p .ssh /run/sshd; ssh-keygen -A; /usr/sbin/sshd")

        # The first login delivers only the beginning of each value, and then fails.
        for options, policy in (('command="$SSH_ORIGINAL_COMMAND | head -c 5; false" ', "bob"), ("", "mail")):
            net["web-1"].run("cat >.ssh/authorized_keys", stdin=(options + key).encode())
            net["carol"].run("set +e +o pipefail\n" + block, code=None, seconds=120)
            self.assertEqual(self.policies(), {NAME: "shop", LARGE: "shop", TOKEN: "shop", OTHER: policy, OTHER_LARGE: policy})

    def step_5_the_old_policy_can_go(self):
        net = self.net
        for row in json.loads(net.do("carol", "secret list shop/ --json").out)["secrets"]:
            net.do("carol", f"secret withdraw {row['name']} --before {row['version']}")
        net.agree("remove policy/carol")
        self.assertEqual((net.opens().out, net.opens(name=TOKEN).out), (VALUE, VALUE))
        net["web-1"].run(f"enfilade secret get {LARGE} | cmp - <({BINARY})")

        for who, name in (("ci", TOKEN), ("carol", NAME)):
            done = net.do(who, f"secret put {name}", stdin=b"next")
            self.assertEqual(("under policy shop." in done.out, "warning" in done.err), (True, False))

    def step_6_a_second_workload_on_one_machine_becomes_a_further_prefix(self):
        net = self.net
        net.agree("add --team pay/=alice", ("alice", "bob"))
        net.put("pay/key", "alice")
        net.do("web-1", f"enroll {net.invitation} --name pay-1 --dir pay --tcti {net.tpm_of(net['web-1'])} --wait 0", code=None)
        refused = net.do("alice", "add --workloads pay-1 --for pay/", stdin=net.messages["pay-1"].encode(), code=2).err
        net.messages.clear()
        steps = Follower(net, PREFIX="pay/").follow("alice", refused)
        self.assertEqual(steps, [("alice", "enfilade add --workloads web-1 --for pay/"), ("web-1", "enfilade enroll")])
        self.assertEqual(net.opens(name="pay/key").out, VALUE)


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
