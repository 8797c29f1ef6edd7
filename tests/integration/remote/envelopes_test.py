#!/usr/bin/python3
# envelopes_test: an owner publishes and renews more envelopes than one page, request or batch holds.
import re
import time
import unittest

import connected
import testnet
import wording
import world

COUNT = 1100


class Envelopes(unittest.TestCase):
    def test_publishing_and_renewing(self):
        with connected.Connected("envelopes", 2, sealed_to=("gate:1:n1", "final:1:n2")) as net:
            w, owner = net.w, net.person("owner-dba")
            sign, original = testnet.signer(w.owner_key, f"{w.domain}/owner/dba"), w.secrets["unlock"].id
            long_ago = time.strftime("issued: %FT%TZ", time.gmtime(time.time() - 400 * testnet.DAY))
            text = re.sub(r"issued: \S+", long_ago, net.document("n1", "envelope", original).partition("\n\n")[0]) + "\n"
            ids = [f"{number:032x}" for number in range(1, COUNT + 1)]
            (owner.home / "out").mkdir()
            for id_ in ids:
                (owner.home / f"out/{id_}.note").write_text(sign(text.replace(original, id_)))
            owner.run("network", "publish", "out")

            self.assertIn(f"{COUNT} renewed, 0 {wording.DUE_NOT_RENEWED}", owner.run("renew").err)
            for id_ in ids[0], ids[-1]:
                for node in net.nodes:
                    world.until(lambda id_=id_, node=node: long_ago not in (net.document(node, "envelope", id_) or long_ago), 5, "renewed")
            self.assertIn(wording.NOTHING_DUE, owner.run("renew").err)
            cached = [file.read_text() for file in (owner.cache / "envelopes").iterdir()]
            self.assertEqual(len([note for note in cached if long_ago not in note]), COUNT + 1)


if __name__ == "__main__":
    unittest.main()
