# callers_test: a grant's details say from where a guest has called, and which pod, CI run or image its evidence names.
"""The cases share one network, and run in the order of their numbers, because the last one erases the salts."""
import base64
import json
import types
import unittest

from cryptography.hazmat.primitives.serialization import load_pem_private_key
import yaml

from enfilade_ref import proto, wire
from fake_evidence import every, jwt, tokens
import guest_visits
import logins
from platform_page import PageTest
from story import story
import world

M = every.MEASUREMENT.hex()
HASH = r"[0-9a-f]{16}\.\.\."
ACCOUNT = "system:serviceaccount:shop:web"
# What follows the name of each format.
LINES = {"snp": rf"measurement={M} (host_data={HASH} )?chip={HASH}", "tdx": rf"mrtd={M} .*chip={HASH}", "sgx": rf"mrenclave={M[:64]} chip={HASH}",
         "nitro": rf"module=i-\S+ pcr0={M}", "nitrotpm": r"module=i-\S+ pcr4=[0-9a-f]{96}.*", "cca": rf"rim=[0-9a-f]{{64,}} chip={HASH}",
         "psa": rf"software=[0-9a-f]{{64}}\S* chip={HASH}", "ear": r"policy=\S+ submods=\S+ verifier=\S+",
         "azure": rf"vm=\S+ measurement={M} .*chip={HASH}", "tpm2": rf"pcr_digest={HASH} .*chip={HASH} root={HASH}",
         "nvidia": rf"chip={HASH} model=\S+ driver=\S+"}


def pod(name, node="worker-2"):
    return {"sub": ACCOUNT, "kubernetes.io": {"namespace": "shop", "pod": {"name": name, "uid": "17"}, "node": {"name": node}}}


class Line(logins.Line):
    """A connection to the node at this address."""

    def __init__(self, network, address):
        self.w = types.SimpleNamespace(domain=network, ahead_s=0)
        wire.Connection.__init__(self, address, None, *guest_visits.self_signed(), None,
                                 tune=lambda context: context.set_alpn_protos([world.ALPN.encode()]))
        self.key_hash = wire.spki_hash(self.certificate)


@story
class Callers(PageTest):
    @classmethod
    def collateral(cls):
        return every.collateral(cls.ca)

    def add_secret(self, name, factor):
        """Adds the secret shop/NAME, under a policy of its own."""
        drafted = self.on("carol", f"enfilade policy new --defaults --network example.net --owners OWNER --name {name} --workloads x").out
        (self.machines / f"carol/policies/{name}.yaml").write_text(drafted.replace('device_name: {patterns: ["x"]}', json.dumps(factor)))
        self.on("carol", "enfilade plan network.yaml --sign")
        self.sign_change()
        self.on("carol", f"enfilade secret put shop/{name} --policy {name}")
        self.settle()

    def token_factor(self):
        return {"evidence": {"format": "jwt", "issuer": [jwt.ISSUER], "subject": ["system:serviceaccount:shop:*", "repo:example/shop:*"],
                             "keys": [base64.b64encode(self.ca.spki(jwt.KEY)).decode()]}}

    def opens(self, secret, address, attesters):
        self.vm(address, attesters, config=f"source: {address}\n")
        self.on(address, f"enfilade secret get shop/{secret}")

    def opens_with(self, secret, address, *claims):
        self.opens(secret, address, {"jwt": lambda bind: [jwt.token(self.ca, bind, one) for one in claims]})

    def rows(self):
        """Returns the details of all HSM nodes' entries."""
        key, rows = load_pem_private_key(self.key_of("alice").read_bytes(), None), []
        for node in self.nodes():
            if node["node"] != "c1":
                with Line(self.network, node["address"]) as line:
                    line.log_in(key)
                    rows += line.get("SaltsGet", {"with_details": 3}, "Salts")["salts"]
        return [proto.unpack("EntryDetails", row["details"]) for row in rows if row["details"]]

    def evidence(self, secret):
        """Returns {address: lines}, on which all nodes that have granted must agree."""
        grants = [details for details in self.rows() if details["name"] == f"shop/{secret}" and not details["action"]]
        seen = {(details["address"], tuple(line["text"] for line in details["evidence"])) for details in grants}
        self.assertEqual(len(seen), len(dict(seen)), seen)
        return {address: list(lines) for address, lines in seen}

    def step_1_pods_a_copied_token_and_a_ci_job_differ(self):
        self.add_secret("tokens", self.token_factor())
        job = {"sub": "repo:example/shop:ref:refs/heads/main", "repository": "example/shop", "run_id": "8841", "run_attempt": "2", "actor": "octocat"}
        gitlab = {"sub": job["sub"], "project_path": "example/shop", "pipeline_id": 574, "job_id": "302", "user_login": "tanuki"}
        for number, claims in enumerate((pod("web-5d9c7"), pod("migrate-x2", "worker-3"), pod("web-5d9c7"), job, gitlab), 1):
            self.opens_with("tokens", f"127.0.7.{number}", claims)

        issuer = f"issuer={jwt.ISSUER}"
        web = f"jwt namespace=shop pod=web-5d9c7 node=worker-2 {issuer} pod_uid=17"
        self.assertEqual(self.evidence("tokens"), {
            "127.0.7.1": [web], "127.0.7.2": [f"jwt namespace=shop pod=migrate-x2 node=worker-3 {issuer} pod_uid=17"], "127.0.7.3": [web],
            "127.0.7.4": [f"jwt repository=example/shop run=8841 attempt=2 actor=octocat {issuer}"],
            "127.0.7.5": [f"jwt repository=example/shop run=574 job=302 actor=tanuki {issuer}"]})

    def step_2_odd_and_long_claims_stay_bounded_text(self):
        self.opens_with("tokens", "127.0.8.1", pod("a node=b\n\x1b\\é", node=None))
        long = pod("p" * 900, "n" * 900) | {"sub": ACCOUNT + "s" * 900, "repository": "r" * 900, "actor": "\n" * 900}
        self.opens_with("tokens", "127.0.8.2", long, long)
        self.opens("tokens", "127.0.8.3", {"jwt": lambda bind: [jwt.token(self.ca, bind, pod("forged"), key="p256 Other"),
                                                                jwt.token(self.ca, bind, pod("web"))]})

        lines = self.evidence("tokens")
        self.assertEqual(lines["127.0.8.1"], [rf"jwt namespace=shop pod=a\x20node=b\x0a\x1b\x5c\xc3\xa9 issuer={jwt.ISSUER} pod_uid=17"])
        self.assertEqual(len(lines["127.0.8.2"]), 2)
        for line in lines["127.0.8.2"]:
            self.assertRegex(line, r"^jwt namespace=shop pod=p{128}\.\.\. node=n{128}\.\.\. repository=r+\.\.\.$")
        self.assertEqual([line.split()[2] for line in lines["127.0.8.3"]], ["pod=web"])

    def factor_of(self, name):
        sample = every.write(self.machines / f"carol/{name}", every.evidence(self.ca, name, bytes(64)))
        text = self.on("carol", f"enfilade policy reference --format {name} --from {sample}").out
        factor, signer = yaml.safe_load(text), {"cca": tokens.CPAK, "psa": tokens.IAK, "ear": tokens.VERIFIER}.get(name)
        if signer:
            factor["evidence"]["keys"] = [base64.b64encode(self.ca.spki(signer)).decode()]
        return factor

    def step_3_every_format_has_a_line(self):
        self.assertEqual(set(LINES), set(every.FORMATS))
        self.on("carol", f"enfilade collateral import {self.top}/collateral")
        factors = {name: self.factor_of(name) for name in every.FORMATS}
        gpus = {"all": [factors["nitro"], factors.pop("nvidia")]}
        self.add_secret("vms", {"any": [*factors.values(), gpus]})

        for number, name in enumerate(factors, 1):
            self.opens("vms", f"127.0.9.{number}", {name: lambda bind, name=name: every.evidence(self.ca, name, bind)})
        self.opens("vms", "127.0.9.99", {"nitro": lambda bind: every.evidence(self.ca, "nitro", bind),
                                         "nvidia": lambda bind: [every.evidence(self.ca, "nvidia", bind)] * 10})

        lines = self.evidence("vms")
        for number, name in enumerate(factors, 1):
            self.assertRegex("\n".join(lines[f"127.0.9.{number}"]), f"^{name} {LINES[name]}$")
        self.assertRegex("\n".join(lines["127.0.9.99"]), f"^nitro {LINES['nitro']}\n(nvidia {LINES['nvidia']}\n){{6}}4 more pieces$")

    def step_4_the_report_names_the_callers(self):
        def granted(secret):
            rows = json.loads(self.on("carol", f"enfilade audit report --secret shop/{secret} --json").out)
            return {row["address"]: "\n".join(row["evidence"]) for row in rows if row.get("outcome") == "granted"}

        callers = granted("tokens") | granted("vms")
        self.assertIn("pod=web-5d9c7 node=worker-2", callers["127.0.7.1"])
        self.assertEqual(callers["127.0.7.3"], callers["127.0.7.1"])  # the copy of its token
        self.assertIn("pod=migrate-x2 node=worker-3", callers["127.0.7.2"])
        self.assertIn("run=8841 attempt=2 actor=octocat", callers["127.0.7.4"])
        self.assertRegex(callers[f"127.0.9.{every.FORMATS.index('snp') + 1}"], f"^snp {LINES['snp']}$")

    def step_9_erasing_the_salts_erases_the_callers(self):
        needles = {"pod": b"pod=web-5d9c7", "address": b"127.0.7.3"}
        nodes = [node["node"] for node in self.nodes() if node["node"] != "c1"]
        stores = [self.w.state(node) for node in nodes]
        self.assertTrue(any(world.files_find(store, needles) for store in stores))
        self.on_all_nodes("stop")
        for node in nodes:
            self.on("carol", f"enfilade-node erase-salts --config {self.w.etc(node)}/node.yaml --below 1000000")
        self.assertEqual([world.files_find(store, needles) for store in stores], [[]] * len(nodes))


unittest.main()
