#!/usr/bin/python3
# many_replicas_test: workloads that start together use all workers and outlast busy nodes, and each asks for all its versions at once.
import contextlib
import fcntl
import pathlib
import re
import socket
import subprocess
import time
import unittest

import bridges
import concurrent_opens
import costs
import metered_token
import own_clocks
import secret_sets
import wording
import world

WORKERS = 6
NAMES = [f"shop/s{number}" for number in range(12)]


def variables(names):
    return [word for number, name in enumerate(names) for word in ("--env", f"V{number}={name}")]


def source_of(config):
    return re.search(r'source: "(.*)"', config.read_text())[1]


def is_asleep(pid):
    with contextlib.suppress(OSError):  # a thread has just ended
        return all(stat.read_text().rpartition(")")[2].split()[0] in "SZ" for stat in pathlib.Path(f"/proc/{pid}/task").glob("*/stat"))
    return False


class Replicas(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.sets = secret_sets.SecretSets("replicas")
        cls.w = w = cls.sets.w
        cls.addClassCleanup(w.close)
        cls.sets.store(*NAMES)

    def start(self, *arguments, config, env=None):
        """Returns the process, whose `log` has its output."""
        log = config.with_suffix(".log")
        with open(log, "wb") as output:
            process = subprocess.Popen([world.BIN / "enfilade", *arguments], stdin=subprocess.DEVNULL, stdout=output, stderr=output,
                                       env=self.w.env | {"ENFILADE_CONFIG": str(config)} | (env or {}))
        self.addCleanup(process.wait)
        self.addCleanup(process.terminate)
        process.log = log.read_text
        return process

    def restart(self, node, **how):
        self.w.localnet("stop", node)
        self.w.localnet("start", node, **how)

    def counted(self, counter):
        return concurrent_opens.counted(self.w, counter)

    def test_a_node_uses_all_workers_after_single_opens(self):
        meter, file = metered_token.attach(self.w, "n3"), self.w.net / "nodes/n3/tokend.yaml"
        file.write_text(re.sub(r"(?m)^workers:.*\n", "", file.read_text()) + f"workers: {WORKERS}\nspare_workers: 0\ntimeout_s: 120\n")
        self.restart("n3")
        meter.slow_down(metered_token.networked(35))
        self.addCleanup(meter.slow_down, metered_token.INSTANT)
        for _ in range(2):
            self.w.run("secret", "get", NAMES[0], config="client")

        def working():
            return {line.split()[0] for line in (meter.dir / "calls").read_text().splitlines()[before:]}
        with open(meter.dir / "gate", "wb") as gate:
            fcntl.flock(gate, fcntl.LOCK_EX)
            before = len(meter.calls())
            runs = [self.start("run", *variables(NAMES), "--", "true", config=config) for config in concurrent_opens.hosts(self.w, WORKERS)]
            world.until(lambda: len(working()) >= WORKERS, 10, "every worker has a release")
            meter.slow_down(metered_token.INSTANT)
        self.assertEqual([run.wait(300) for run in runs], [0] * WORKERS)
        self.assertNotIn("no answer in time", self.w.log("n3"), "a worker got its release only after another had timed out")

    def store_on_limited_node(self, name, limit):
        """The last stage is n4 alone. Returns the functions that advance and stop its clock."""
        self.sets.store(name, members={"gate": (1, ["n1"]), "final": (1, ["n4"])})
        node_env, advance_node = own_clocks.advancing(self.w, "node")
        node_env, stop_node_at = own_clocks.stoppable(self.w, node_env)
        self.addCleanup(self.restart, "n4")
        self.addCleanup(self.w.node_yaml("n4").write_text, self.w.node_yaml("n4").read_text())
        self.w.configure("n4", f"limits: {{{limit}: 1}}\n")
        self.restart("n4", env=node_env)
        self.addCleanup(stop_node_at, own_clocks.NEVER)
        return advance_node, stop_node_at

    def test_only_run_outlasts_its_deadline_while_a_node_is_busy(self):
        name = "shop/rationed"
        advance_node, stop_node_at = self.store_on_limited_node(name, "begins_per_minute")
        run = ("run", *variables([name]))
        commands = [((*run, "--", "true"), ""), (("run", name, "--", "true"), ""),
                    ((*run, "--wait=30s", "--", "true"), ""), ((*run, "--", "true"), "deadline_s: 30\n"), (("secret", "get", name), "")]
        env, advance = own_clocks.advancing(self.w, "workloads")
        before, started = self.counted("releases"), []
        for (arguments, more), config in zip(commands, concurrent_opens.hosts(self.w, len(commands))):
            self.w.run("secret", "get", name, config=config.stem)  # uses up the address's ration
            config.write_text(re.sub(r"(?m)^deadline_s:.*\n", "", config.read_text()) + more)
            started.append(self.start(*arguments, config=config, env=env))
        stop_node_at(time.monotonic_ns())  # so that the rations are not refilled
        patient, limited = started[:2], started[2:]
        world.until(lambda: all(wording.NODES_ARE_BUSY in one.log() for one in patient), 10, "`run` says that it waits")
        # A step of the clock during the first stage would be a timeout.
        world.until(lambda: (self.counted("releases") - before)["n1"] >= 2 * len(commands), 10, "all have passed the first stage")

        while any(one.poll() is None for one in limited):
            busy = self.counted("busy")["n4"]
            advance(7)
            world.until(lambda: self.counted("busy")["n4"] >= busy + len(started), 10, "the workloads ask again")
        self.assertEqual([one.poll() for one in started], [None, None, 4, 4, 4], [one.log() for one in started])

        stop_node_at(own_clocks.NEVER)
        advance_node(60)
        self.assertEqual([one.wait(300) for one in patient], [0, 0])
        self.assertEqual((self.counted("releases") - before)["n1"], 2 * len(commands), "a workload has repeated the first stage")

    def test_run_waits_an_hour_for_a_node_without_room_for_its_connection(self):
        name = "shop/crowded"
        _, stop_node_at = self.store_on_limited_node(name, "connections_per_address")
        stop_node_at(time.monotonic_ns())  # so that no connection counts as idle
        env, advance = own_clocks.advancing(self.w, "crowd")
        runs, occupants = [], []
        for arguments, config in zip([variables([name]), [name], [name]], concurrent_opens.hosts(self.w, 3)):
            config.write_text(re.sub(r"(?m)^deadline_s:.*\n", "", config.read_text()))
            occupants.append(self.enterContext(socket.create_connection((self.w.address("n4"), world.PORT), source_address=(source_of(config), 0))))
            runs.append(self.start("run", *arguments, "--", "true", config=config, env=env))
        world.until(lambda: all(wording.NODES_ARE_BUSY in run.log() for run in runs), 10, "`run` says that it waits")

        def outlast(seconds, waiting):
            # A step of the clock while a workload is connecting would be a timeout.
            world.until(lambda: all(is_asleep(pid) for run in waiting for pid in (run.pid, *world.children(run.pid))), 10, "the workloads pause")
            advance(seconds)
            enough = self.counted("refused")["n4"] + 3 * len(waiting)
            world.until(lambda: self.counted("refused")["n4"] >= enough or any(run.poll() for run in waiting), 10, "the workloads ask again")
            self.assertEqual([run.log() for run in waiting if run.poll() is not None], [])

        outlast(31, runs)
        for occupant in occupants[:2]:
            occupant.close()
        self.assertEqual([run.wait(300) for run in runs[:2]], [0, 0])
        outlast(3000, runs[2:])
        advance(600)
        self.assertEqual(runs[2].wait(300), 4)

    def has_connection(self, config, node):
        here, there = (socket.inet_aton(address)[::-1].hex().upper() for address in (source_of(config), self.w.address(node)))
        time.sleep(0.2)  # the kernel needs much CPU time for this table
        return re.search(rf"{here}:\w+ {there}:\w+ 01 ", pathlib.Path("/proc/net/tcp").read_text())

    def test_a_round_of_run_is_one_request_to_any_server(self):
        config, = concurrent_opens.hosts(self.w, 1)
        config.write_text(re.sub(r"config_servers:\n.*\n", "config_servers: [{node: c1}, {node: n4}]\nspread: yes\n", config.read_text()))
        run = self.start("run", *variables(NAMES), "--on-change", "restart", "--check-every", "1s", "--", "sh", "-c", "echo $V7; exec sleep 900",
                         config=config, env=costs.counting(self.w.env, self.w.tmp))
        world.until(lambda: f"{NAMES[7]} 1" in run.log(), 20, "the command has started")

        began, before = time.monotonic(), costs.so_far(self.w.tmp, run.pid)
        world.until(lambda: costs.so_far(self.w.tmp, run.pid).since(before).writes >= len(NAMES), 30, "some rounds have passed")
        writes = costs.so_far(self.w.tmp, run.pid).since(before).writes
        self.assertLessEqual(writes, time.monotonic() - began + 8, "more than one write a second, apart from the start and a handshake")
        world.until(lambda: self.has_connection(config, "n4"), 30, "the second server is asked")

        def is_round_short():
            start = costs.so_far(self.w.tmp, run.pid)
            world.until(lambda: costs.so_far(self.w.tmp, run.pid).since(start).writes >= 3, 30, "three more rounds begin")
            spent = costs.so_far(self.w.tmp, run.pid).since(start)
            return spent.bytes / spent.writes < 400 * len(NAMES)
        world.until(is_round_short, 10, "unchanged envelopes are not sent again")

        self.sets.store(NAMES[7], version=2)
        world.until(lambda: f"{NAMES[7]} 2" in run.log(), 20, "the command has the new value")

    def test_replicas_that_start_together_do_not_restart_together(self):
        name = "shop/spread"
        self.sets.store(name)
        env, advance = own_clocks.advancing(self.w, "replicas")
        watching = ("run", *variables([name]), "--on-change", "restart", "--check-every", "1h", "--", "sh", "-c", "echo $V0; exec sleep 900")
        runs = [self.start(*watching, config=config, env=env) for config in concurrent_opens.hosts(self.w, 30)]

        def count(version):
            return sum(f"{name} {version}" in run.log() for run in runs)
        world.until(lambda: count(1) == len(runs), 30, "all replicas have started")
        self.sets.store(name, version=2)

        # Each replica asks again at a random time within the hour. The chance that fewer than 5, or all, do so by now is 1 in 1,000,000.
        advance(2100)
        world.until(lambda: count(2) >= 5, 10, "some replicas restart before the hour is over")
        self.assertLess(count(2), len(runs))

    @unittest.skipUnless(bridges.PROGRAM.exists(), "enfilade-bridge was not built")
    def test_a_round_of_the_bridge_asks_for_all_secrets_at_once(self):
        names = [f"shop/b{number}" for number in range(20)]
        self.sets.store(*names)
        env, advance = own_clocks.advancing(self.w, "bridge")
        options = [word for name in names for word in ("--secret", name)]
        bridge = bridges.Bridge([bridges.PROGRAM, "vault", "--socket", self.w.dir / "vault", "--config", self.w.config(), *options],
                                costs.counting(self.w.env | env, self.w.tmp), self.w.dir / "bridge.log")
        self.addCleanup(bridge.kill)
        for name in names:
            self.assertEqual(bridge.ask("GET", f"/v1/secret/data/{name}")[0], 200)

        self.sets.publish(self.sets.record(names[-2], removed_below=2), self.sets.seal(names[-1], version=2))
        before = costs.so_far(self.w.tmp, bridge.process.pid)
        advance(15)
        world.until(lambda: all(map(bridge.drops, names[-2:])), 30, "the bridge drops the removed and the replaced secret")
        self.assertLess(costs.so_far(self.w.tmp, bridge.process.pid).since(before).writes, 2 * len(names), "each secret alone takes four")
        self.assertFalse(any(map(bridge.drops, names[:-2])))
        bridge.stop()


if __name__ == "__main__":
    unittest.main()
