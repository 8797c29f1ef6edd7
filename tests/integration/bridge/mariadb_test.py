#!/usr/bin/python3
# mariadb_test: the real MariaDB encrypts its tables with a key from the bridge, set up as the manual says.
import getpass
import os
import subprocess
import unittest

import bridges
import installed
import world

SERVER, CLIENT = installed.require("mariadbd"), installed.require("mariadb")
if not os.path.exists("/usr/lib/mysql/plugin/hashicorp_key_management.so"):
    installed.missing("mariadb-plugin-hashicorp-key-management")
ROW = "a row that must not be on disk"


class MariaDb(unittest.TestCase):
    def setUp(self):
        self.site = site = bridges.Site("bridge-mariadb")
        self.addCleanup(site.close)
        self.recipe = bridges.Recipe(site, "MariaDB")
        self.env = {"HOME": str(site.home), "PATH": site.env["PATH"], "TMPDIR": str(site.home)}
        self.defaults, self.log, self.server = site.home / "my.cnf", site.home / "mariadb.log", None

    def install(self):
        home = self.site.home
        own = (f"[client]\nsocket = {home}/db.sock\n[mariadbd]\nsocket = {home}/db.sock\ndatadir = {home}/data\nuser = {getpass.getuser()}\n"
               "skip_networking\nskip_grant_tables\ninnodb_log_file_size = 4M\ninnodb_buffer_pool_size = 16M\ninnodb_use_native_aio = 0\n")
        self.defaults.write_text(own + self.recipe.block("[mariadbd]").replace("TOKEN", (home / "mariadb.token").read_text().strip()))
        (home / "data").mkdir()

    def sql(self, text):
        return world.execute([CLIENT, f"--defaults-file={self.defaults}", "-BN", "-e", text], self.env)

    def start(self):
        """Returns whether the server runs."""
        with open(self.log, "wb") as log:
            self.server = subprocess.Popen([SERVER, f"--defaults-file={self.defaults}"], env=self.env, stdout=log, stderr=log)
        self.addCleanup(self.server.wait)
        self.addCleanup(self.server.kill)
        world.until(lambda: self.server.poll() is not None or "ready for connections" in self.log.read_text(), 30, "MariaDB has started")
        return self.server.poll() is None

    def stop(self):
        self.server.terminate()
        self.assertEqual(self.server.wait(bridges.WAIT_S), 0, self.log.read_text())

    def key_version(self):
        return self.sql("SELECT min_key_version FROM information_schema.innodb_tablespaces_encryption WHERE name = 'shop/t'").out.strip()

    def test_restart_reseal_rotation_and_refusal(self):
        self.recipe.run("secret put", self.site.owner.env)
        self.recipe.run("umask", self.env)
        bridge = self.recipe.start_bridge()
        self.install()
        self.assertTrue(self.start(), self.log.read_text())
        done = self.sql(f"CREATE DATABASE shop; CREATE TABLE shop.t (v TEXT); INSERT INTO shop.t VALUES ('{ROW}')")
        self.assertEqual((done.code, self.key_version()), (0, "1"), done.err)
        self.stop()
        self.assertEqual(world.files_find(self.site.home / "data", {"row": ROW.encode()}), [])

        with bridge.noticing("shop/mariadb-1"):
            self.site.reseal("shop/mariadb-1")
        self.assertTrue(self.start(), self.log.read_text())
        self.assertEqual((self.sql("SELECT v FROM shop.t").out, self.key_version()), (ROW + "\n", "1"))
        self.assertIn("opened 'shop/mariadb-1', version 2", bridge.log())
        self.stop()

        self.site.put("shop/mariadb-2", os.urandom(32).hex().encode())
        bridge.stop()
        bridge = self.recipe.start_bridge("--secret", "1=shop/mariadb-2")
        self.assertTrue(self.start(), self.log.read_text())
        self.assertEqual(self.sql("SELECT v FROM shop.t").out, ROW + "\n")
        done = self.sql("ALTER TABLE shop.t FORCE")
        self.assertEqual((done.code, self.key_version()), (0, "2"), done.err)
        self.stop()

        for refuse, why in ((self.site.change_machine, "denial [0-9a-f]{32}"), (self.site.revoke_machine, "revoked")):
            refuse()
            bridge.forget()
            self.assertFalse(self.start(), self.log.read_text())
            self.assertRegex(self.log.read_text(), why)
            self.site.restore_machine()


if __name__ == "__main__":
    unittest.main()
