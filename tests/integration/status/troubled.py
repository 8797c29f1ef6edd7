# troubled: a network with three workloads, and every kind of failure as a context manager that injects it and repairs it afterwards.
"""The enrolled workload web-1 opens db/first with a TPM quote. The guest `pod` opens db/tokens with a signed token, whose policy needs
issuer keys as collateral. The guest `vm` opens db/snp, a large value, with an SEV-SNP report, which needs AMD's collateral. All policies have
two stages with `audit: confirmed`. A failure that is not repaired sets `is_spent`."""
import concurrent.futures
import contextlib
import datetime
import json
import os
import shutil
import socketserver
import sys
import threading
import time
import urllib.error
import urllib.request

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
import yaml

from connected import Connected
import copies
import failing
from fake_evidence import amd, every, jwt, pki
from platform_page import ATTESTER, TEST_BIN, Attesting
import shutdown
import testnet
import world

METRICS_PORT = 7800
SHIMS = os.environ.get("ENFILADE_SHIMS", world.SHIMS)
HSM = ("n1", "n2", "n3", "n4")
SECRETS = {"db/first": "web", "db/tokens": "pod", "db/snp": "vm"}
VALUES = {"db/first": "open sesame", "db/tokens": "open sesame", "db/snp": "open sesame" * 30000}
NOTICE_S = 60


class Troubled:
    def __init__(self, name):
        quote = testnet.all_of(testnet.ENROLLED, testnet.pcr(14, "00" * 32))
        self.w = w = testnet.Network(name, len(HSM), tpm=True, policy="first", devices=("web-1",), sealed_to=(),
                                     rules=testnet.gate_and_final(quote, audit="confirmed"))
        self.issuer, self.token_key = pki.Ca("Example"), jwt.KEY
        self.vendor, self.cpu, self.crl_date = pki.Ca(every.ORGANISATION), "Genoa", pki.ALWAYS[0]
        self.is_spent, self.laggards = False, set()  # laggards: the nodes that will not catch up with the others' logs
        self.add_guest_policies()

        self.disks = {node: failing.Order(w, f"order-{node}") for node in w.entries}
        w.cleanups.callback(self.thaw_all)
        for node in w.entries:
            w.configure(node, f"metrics_listen: {w.address(node)}:{METRICS_PORT}\n" if node in ("n1", "n3") else "")
            w.set_clock(file=w.dir / f"clock-{node}")
            self.launch(node)

        self.net = Connected(network=w)
        self.owner, self.auditor, self.status = map(self.net.person, ("owner-dba", "root-a", "status"))
        self.publish_issuer_keys()
        self.import_collateral()
        for secret in SECRETS:
            self.owner.run("secret", "put", secret, "--policy", secret.removeprefix("db/"), stdin=VALUES[secret].encode())
        self.add_workloads()
        self.await_recovery()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.net.close()

    def add_guest_policies(self):
        keys = json.dumps({"name": "ci", "threshold": 1, "signers": [self.w.owner]})
        token = f'{{evidence: {{format: jwt, issuer: ["{jwt.ISSUER}"], subject: ["{jwt.SUBJECT}"], issuer_keys: {keys}}}}}'
        report = f"{{evidence: {{format: snp, measurement: [{every.MEASUREMENT.hex()}]}}}}"
        for name, factor in (("tokens", token), ("snp", report)):
            self.w.publish(self.w.sign_policy(testnet.gate_and_final(factor, factor, audit="confirmed"), name, ("read",)))
        self.w.new_status()

    def add_workloads(self):
        w = self.w
        server = socketserver.ThreadingUnixStreamServer(str(w.dir / "attester"), Attesting)  # a slow report must not delay the other guest
        server.stand_ins = {"pod": {"jwt": lambda bind: jwt.token(self.issuer, bind, key=self.token_key)},
                            "vm": {"snp": lambda bind: amd.snp(self.vendor, bind, every.MEASUREMENT, self.cpu)}}
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        w.cleanups.callback(server.server_close)
        w.cleanups.callback(server.shutdown)
        (w.dir / "attest").write_text(ATTESTER)

        common = w.config().read_text().partition("\noperations:")[0] + f'\nowners:\n  - owner: "{w.owner}"\ndeadline_s: 12\nconfig_servers:\n'
        common += "".join(f'  - {{node: {node}, address: "{w.address(node)}:{world.PORT}"}}\n' for node in ("c1", *HSM))
        w.config("web").write_text(common + "device:" + w.config().read_text().partition("\ndevice:")[2])
        for guest, formats in server.stand_ins.items():
            command = [sys.executable, "-IS", str(w.dir / "attest"), server.server_address, guest]
            attester = json.dumps({"kind": "command", "formats": list(formats), "command": command})
            w.config(guest).write_text(common.replace("state: state", f"state: {guest}-state") + f"attester: {attester}\n")
            (w.net / f"client/{guest}-state").mkdir()

    def launch(self, node):
        """Does not wait, because no node becomes ready alone. Only the nodes of test-bin accept the vendor's root."""
        w = self.w
        environment = {"LD_PRELOAD": " ".join(f"{SHIMS}/lib{name}.so" for name in ("unplug", "failio", "shift")), "LOCALNET_SECONDS": "0",
                       "ENFILADE_UNPLUG": str(w.dir / f"unplug-{node}"), "ENFILADE_SHIFT_FILE": str(w.dir / f"clock-{node}"),
                       "ENFILADE_FAILIO": str(w.tmp / f"order-{node}"), "ENFILADE_FAILIO_STORE": str(w.state(node) / "store/data.mdb"),
                       "ENFILADE_BIN": str(TEST_BIN)}
        w.localnet("token-start", node)
        with contextlib.suppress(AssertionError):
            w.localnet("start", node, env=environment)

    def thaw_all(self):
        for pid in self.w.processes():
            with contextlib.suppress(ProcessLookupError):
                self.w.thaw([pid])

    def publish_issuer_keys(self, *options):
        (self.owner.home / "jwks.json").write_text(jwt.jwks(self.issuer, jwt.KEY))
        words = ("issuer", "publish", "--name", "ci", "--issuer", jwt.ISSUER, "--jwks", "jwks.json", *options)
        world.until(lambda: self.owner.run(*words, code=None).code == 0, 30, "all nodes have the issuer keys")  # one may still be starting

    def import_collateral(self, expires=pki.ALWAYS[1]):
        self.crl_date += 1  # the nodes keep the newest
        (self.status.home / "collateral").write_bytes(pki.pack(("snp", amd.collateral(self.vendor, (self.crl_date, expires)))))
        world.until(lambda: self.status.run("collateral", "import", "collateral", code=None).code == 0, 30, "all nodes have the collateral")

    # ---- observing

    def report(self, *options, person=None):
        done = (person or self.auditor).run("network", "status", "--json", *options, code=None, seconds=120)
        assert done.out, done.err
        report = json.loads(done.out)
        return report | {"code": done.code, "nodes": {row["node"]: row for row in report["nodes"]},
                         "text": "\n".join(one["text"] for one in report["findings"]),
                         "open": {one["name"] for one in report["secrets"] if one["lacks"] == 0}}

    def await_report(self, condition, what, *options):
        reports = []
        try:
            world.until(lambda: reports.append(self.report(*options)) or condition(reports[-1]), NOTICE_S, what)
        except world.Late as late:
            raise AssertionError(f"not so: {what}. The verdict is {reports[-1]['state']}:\n{reports[-1]['text']}") from late
        return reports[-1]

    def opened(self):
        """The secrets that their workloads really open now."""
        def opens(secret):
            done = self.w.enfilade("secret", "get", secret, config=SECRETS[secret])
            self.errors[secret] = done.err
            return done.code == 0 and done.out == VALUES[secret]

        self.errors = {}
        with concurrent.futures.ThreadPoolExecutor() as pool:
            return {secret for secret, is_open in zip(SECRETS, pool.map(opens, SECRETS)) if is_open}

    def http(self, node, path):
        """-> (status, body), from n1 or n3. The other nodes serve no metrics, as by default."""
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        try:
            with opener.open(f"http://{self.w.address(node)}:{METRICS_PORT}{path}", timeout=world.LONG_S) as answer:
                return answer.status, answer.read().decode()
        except urllib.error.HTTPError as error:
            return error.code, error.read().decode()

    def metric(self, node, name):
        return next((float(line.split()[1]) for line in self.http(node, "/metrics")[1].splitlines() if line.startswith(f"enfilade_{name} ")), None)

    def await_recovery(self):
        def is_well(report):
            return report["code"] == 0 and all(one["bears"] == 1 for one in report["secrets"]) and "refused" not in report["text"] \
                and "unverified" not in report["text"]

        try:
            world.until(lambda: self.opened() == set(SECRETS), 30, "all secrets open")
        except world.Late as late:
            raise AssertionError(f"{self.errors}\n{self.report()['text']}") from late
        self.await_report(is_well, "the network has recovered")

    # ---- failures of one node

    @contextlib.contextmanager
    def stopped(self, node):
        self.w.localnet("kill", node)
        yield
        self.launch(node)

    @contextlib.contextmanager
    def frozen(self, node):
        self.w.freeze([self.w.pid(node)])
        yield
        self.w.thaw([self.w.pid(node)])

    @contextlib.contextmanager
    def token_lost(self, node):
        self.w.localnet("token-stop", node)
        yield
        self.w.localnet("token-start", node)

    @contextlib.contextmanager
    def token_hung(self, node):
        pids = self.w.token_pids(node)
        self.w.freeze(pids)
        yield
        self.w.thaw(pids[::-1])

    @contextlib.contextmanager
    def disk(self, node, how):
        self.disks[node].set(how, count=failing.EVER)
        yield
        self.disks[node].set()

    def disk_low(self, node):
        return self.disk(node, failing.LITTLE_ROOM)

    def disk_full(self, node):
        return self.disk(node, failing.NO_ROOM)

    def disk_failing(self, node):
        return self.disk(node, failing.HOW["ENOSPC"])

    def disk_hung(self, node):
        return self.disk(node, failing.HANG)

    @contextlib.contextmanager
    def clock_wrong(self, node):
        self.w.set_clock(wrong_s=-3600, file=self.w.dir / f"clock-{node}")
        yield
        self.w.set_clock(file=self.w.dir / f"clock-{node}")

    @contextlib.contextmanager
    def unplugged(self, node, what):
        (self.w.dir / f"unplug-{node}").write_text(what)
        yield
        (self.w.dir / f"unplug-{node}").unlink()

    def cut_from_peers(self, node):
        return self.unplugged(node, "peers")

    def cut_from_workloads(self, node):
        return self.unplugged(node, "workloads")

    # ---- failures of what a node stores

    def flip_entry(self, node, *author):
        done = world.execute([world.FLIP, self.w.state(node), 1, *author])
        assert done.code == 0, done.err

    def await_start(self, node, state="ready"):
        world.until(lambda: self.w.listens(node) and copies.audit(self.w, node)[0]["state"] == state, 20, f"{node} is {state}")

    def start_afresh(self, node):
        """The manual's remedy for damaged data."""
        self.w.localnet("kill", node)
        shutil.rmtree(self.w.state(node))
        self.launch(node)

    def lengthen_log(self, node, count):
        now_ms, digest = int(time.time() * 1000), "00" * 32
        done = world.execute([world.PROGRAMS / "fill_ledger", self.w.state(node), count, now_ms, now_ms, digest, "web-1", digest, digest, "00" * 16])
        assert done.code == 0, done.err

    @contextlib.contextmanager
    def log_damaged(self, node):
        self.w.localnet("kill", node)
        self.flip_entry(node)
        self.launch(node)
        yield
        self.start_afresh(node)

    @contextlib.contextmanager
    def copies_damaged(self, node):
        with self.stopped(node):
            for author in set(HSM) - {node}:
                self.flip_entry(node, author)
        self.await_start(node)
        yield
        self.start_afresh(node)

    @contextlib.contextmanager
    def store_damaged(self, node):
        """While the node runs, all but LMDB's two meta pages become zero."""
        shutdown.has_damaged_store = True
        with open(self.w.state(node) / "store/data.mdb", "r+b") as file:
            os.pwrite(file.fileno(), bytes(os.fstat(file.fileno()).st_size - 8192), 8192)
        yield
        self.start_afresh(node)

    @contextlib.contextmanager
    def log_forked(self, node):
        """The node goes on from an old state, after its mirrors have stored what it wrote since."""
        state, old = self.w.state(node), self.w.tmp / f"old-{node}"
        with self.stopped(node):
            shutil.copytree(state, old, ignore=shutil.ignore_patterns("control"))
        self.await_start(node)
        copies.settle(self.w, sorted(set(HSM) - self.laggards | {node}))
        with self.stopped(node):
            shutil.rmtree(state)
            old.rename(state)
            self.lengthen_log(node, 100)
        self.laggards.add(node)
        self.await_start(node, "halted")
        self.is_spent = True
        yield

    @contextlib.contextmanager
    def mirror_behind(self, node):
        """With its slow disk, it needs more than a minute for the entries that it has missed."""
        self.w.localnet("kill", *HSM)
        for author in set(HSM) - {node}:
            self.lengthen_log(author, 50000)
        self.laggards.add(node)
        for each in set(HSM) - self.laggards:
            self.launch(each)
        with self.disk(node, failing.SLOW):
            for each in self.laggards:
                self.launch(each)
            for each in set(HSM) - self.laggards:
                self.await_start(each)
            self.is_spent = True  # long logs would slow down later cases
            yield

    @contextlib.contextmanager
    def large_value_lost(self, _=None):
        def delete_copies():
            found = [path for node in self.w.entries for path in (self.w.state(node) / "payloads").glob("*")]
            for path in found:
                path.unlink(missing_ok=True)
            return found

        world.until(lambda: not delete_copies(), 10, "no node has a copy")
        yield
        self.owner.run("secret", "put", "db/snp", stdin=VALUES["db/snp"].encode())

    @contextlib.contextmanager
    def large_value_damaged(self, _=None):
        for path in [path for node in self.w.entries for path in (self.w.state(node) / "payloads").glob("*")]:
            with contextlib.suppress(FileNotFoundError), open(path, "r+b") as file:
                file.write(bytes(16))
        yield
        self.owner.run("secret", "put", "db/snp", stdin=VALUES["db/snp"].encode())

    # ---- failures of the documents. They ignore the node unless they name it, and need a majority to begin and to end.

    def new_status(self, *options):
        world.until(lambda: self.status.run("document", "status", *options, code=None).code == 0, 30, f"a status with {options}")

    @contextlib.contextmanager
    def status_with(self, lift, *options):
        self.new_status(*options)
        yield
        self.new_status(lift, "--root-key", self.w.key_file("root-a"), "--root-key", self.w.key_file("root-b"))

    def node_halted(self, node):
        return self.status_with("--lift-halts", "--halt-node", node)

    @contextlib.contextmanager
    def node_revoked(self, node):
        self.status.run("document", "status", "--revoke-node", node, code=None)
        self.laggards.add(node)
        self.is_spent = True
        yield

    def policy_halted(self, _=None):
        return self.status_with("--lift-halts", "--halt-policy", "tokens")

    def network_halted(self, _=None):
        return self.status_with("--lift-halts", "--halt-network")

    def workload_revoked(self, _=None):
        return self.status_with("--lift-revocations", "--revoke-device", "web-1")

    @contextlib.contextmanager
    def status_expired(self, _=None):
        self.new_status("--expires", "3s")
        self.await_time(3)
        yield
        self.new_status()

    @contextlib.contextmanager
    def issuer_keys_expired(self, _=None):
        self.publish_issuer_keys("--valid", "3s")
        self.await_time(3)
        yield
        self.publish_issuer_keys()

    @contextlib.contextmanager
    def collateral_expired(self, _=None):
        self.import_collateral(int(time.time()) + 4)
        self.await_time(4)
        yield
        self.import_collateral()

    def renew(self, document, lifetime, *roles):
        self.status.run("document", "renew", document, "--expires", lifetime, *(word for role in roles for word in ("--key", self.w.key_file(role))))
        self.new_status()

    @contextlib.contextmanager
    def expired(self, document, *roles):
        self.renew(document, "5s", *roles)
        self.await_time(5)
        yield
        self.renew(document, "90d", *roles)

    def policy_expired(self, _=None):
        return self.expired("first", "policy", "owner-dba")

    def roster_expired(self, _=None):
        return self.expired("roster", "roster")

    def inventory_expired(self, _=None):
        return self.expired("inventory", "inventory")

    @contextlib.contextmanager
    def envelope_expired(self, _=None):
        """The older versions of the secret have not expired."""
        self.owner.run("secret", "put", "db/tokens", "--expires", "5s", stdin=b"expires")
        self.await_time(5)
        yield
        self.owner.run("secret", "put", "db/tokens", stdin=VALUES["db/tokens"].encode())

    def root_expired(self, _=None):
        return self.expired("root", "root-a", "root-b")

    @contextlib.contextmanager
    def device_ca_removed(self, _=None):
        file = self.auditor.home / "network.yaml"
        self.auditor.run("plan", "--export", file)
        file.write_text(yaml.safe_dump(yaml.safe_load(file.read_text()) | {"device_cas": []}))
        change = json.loads(self.auditor.run("plan", file, "--allow-removals", "--allow-outage", "--json").out)["id"]
        for holder in ("root-a", "root-b"):
            self.net.person(holder).run("change", "sign", change, "--yes", "--wait", "0", code=None)
        self.status.run("change", "apply", change)
        self.is_spent = True
        yield

    @staticmethod
    def await_time(seconds):
        end = time.time() + seconds
        world.until(lambda: time.time() > end, seconds, "the date of expiry has passed")

    # ---- failures that only a refusal reveals

    @contextlib.contextmanager
    def kernel_updated(self, _=None):
        self.w.measure("ab" * 32)
        yield
        self.w.reset_tpm()

    @contextlib.contextmanager
    def certificate_valid(self, from_days, to_days, key=None):
        """web-1 gets the same certificate with other dates, which count from now. The device CA signs it unless a key is given."""
        file, now = self.w.net / "devices/web-1/device.pem", datetime.datetime.now(datetime.timezone.utc).replace(tzinfo=None)
        text, dates = file.read_bytes(), (now + datetime.timedelta(days) for days in (from_days, to_days))
        old = x509.load_pem_x509_certificate(text)
        new = x509.CertificateBuilder(old.issuer, old.subject, old.public_key(), old.serial_number, *dates, list(old.extensions))
        key = key or serialization.load_pem_private_key((self.w.net / "ca/device-ca.key").read_bytes(), None)
        file.write_bytes(new.sign(key, hashes.SHA256()).public_bytes(serialization.Encoding.PEM))
        yield
        file.write_bytes(text)

    def certificate_expired(self, _=None):
        return self.certificate_valid(-30, -1)

    def certificate_ahead(self, _=None):
        return self.certificate_valid(1, 30)

    @contextlib.contextmanager
    def issuer_rotated(self, _=None):
        self.token_key = "p256 Next"
        yield
        self.token_key = jwt.KEY

    @contextlib.contextmanager
    def collateral_missing(self, _=None):
        """The VM moves to a CPU for which nobody has fetched collateral."""
        self.cpu = "Turin"
        yield
        self.cpu = "Genoa"
