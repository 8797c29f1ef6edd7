# page_test: a browser shows the page of `network status --html` for a healthy and for a damaged network.
import pathlib
import signal
import stat
import subprocess
import sys
import unittest

import wording
import world
from surveyed import Surveyed

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "audit"))
from browser import Browser  # noqa: E402  (the path must be set first)
from story import story  # noqa: E402


@story
class Page(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.s = cls.enterClassContext(Surveyed("page", "example.test"))  # a development network is not warned about people or backups
        cls.browser = Browser(cls.s.w.dir / "browser", cls.s.w.env)
        cls.addClassCleanup(cls.browser.close)
        signer = cls.enterClassContext(subprocess.Popen([world.BIN / "enfilade", "signer"], env=cls.s.net.person("status").env,
                                                        stderr=subprocess.DEVNULL))
        cls.addClassCleanup(signer.terminate)
        cls.s.await_report(lambda report: report["state"] == "ok", "the signer is active")

    def show(self, name, code):
        page = self.s.watcher.home / f"{name}.html"
        self.s.watcher.run("network", "status", "--html", page, code=code)
        self.assertEqual(stat.S_IMODE(page.stat().st_mode), 0o600)
        self.browser.open(page.as_uri())
        self.assertEqual([one["request"]["url"] for one in self.browser.seen("Network.requestWillBeSent")], [page.as_uri()])
        self.assertEqual(self.browser.run("document.scripts.length"), 0)
        self.browser.picture(name)

    def texts(self, selector):
        return self.browser.run(f"[...document.querySelectorAll('{selector}')].map(e => e.innerText)")

    def step_1_healthy(self):
        self.show("healthy", 0)
        self.assertIn(f"Healthy {wording.ALL_FIVE_SERVE}", self.browser.text(".verdict"))
        self.assertEqual(self.texts(".bad, .risks"), [])
        self.assertEqual(set(self.texts(".stage em")), {"1 spare member"})
        self.assertIn("shop/cards", self.texts(".end code"))
        self.assertEqual(len(self.texts(".links td.good")), 12)

    def step_2_damaged(self):
        change = self.s.net.person("roster").run("plan", "--renew", "--json")
        (self.s.w.net / "nodes/n3/documents/<img src=x>.note").write_text("damaged")
        self.s.w.signal_all([self.s.w.pid("n3")], signal.SIGHUP)
        self.s.await_report(lambda report: report["nodes"]["n3"]["left_out_count"] > 0, "n3 has skipped the file")
        with self.s.unplugged("workloads", "n1"):
            (self.s.w.dir / "unplug-n2").write_text("peers")
            self.s.await_report(lambda report: report["nodes"]["n2"].get("mirrors_connected") == 0, "n2 is isolated")
            self.show("damaged", 4)
            (self.s.w.dir / "unplug-n2").unlink()
        self.assertIn("Outage", self.browser.text(".verdict"))
        self.assertIn("<img src=x>.note", self.browser.text(".verdict"))
        self.assertEqual(self.browser.run("document.images.length"), 0)
        self.assertIn("1 member missing", self.texts(".stage.bad em"))
        self.assertRegex(self.browser.text(".risks"), r"shop/cards\s+example.test/owner/shop")
        self.assertEqual(self.texts(".node.bad b"), ["n1", "n2"])
        (pending,) = self.s.report()["changes"]
        self.assertIn(pending["id"], change.out)
        self.assertIn("root role", pending["missing"])
        self.assertIn("needs 2 of root/a, root/b, root/c; and roster; and inventory", self.browser.text(".pair"))
        self.assertIn(pending["id"], self.s.watcher.run("network", "status").out)
        self.browser.picture("damaged-narrow-dark", 420, 2600, "dark")
        self.browser.call("Emulation.setDeviceMetricsOverride", width=420, height=800, deviceScaleFactor=1, mobile=False)
        self.assertLessEqual(self.browser.run("document.documentElement.scrollWidth"), 420)


if __name__ == "__main__":
    unittest.main()
