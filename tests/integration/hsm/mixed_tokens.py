# mixed_tokens: sets up a network with one node for each kind of token, and one stage for each node.
import json
import re

import testnet
import wording
from pkcs11_tokens import Token
from testnet import SECRET
from world import until


class MixedTokens:
    """`unlock` opens only through every node. In `broken-NODE` that node's share is another node's."""

    def __init__(self, kinds, tag_profile):
        nodes = [f"n{i}" for i in range(1, len(kinds) + 1)]
        self.w = w = testnet.Network("hsm", len(kinds), spec={"tag_profile": tag_profile}, domain="hsm.example", owners=["owner"],
                                     operations=["unlock", *(f"broken-{node}" for node in nodes)], sealed_to=(), init=False)
        self.tokens, self.profiles, stages = {}, {}, []
        for node, kind in zip(nodes, kinds):
            self.tokens[node] = Token(kind, w.dir / node)
            lines = self.tokens[node].configuration(tag_profile)
            if kind == "softhsm" and tag_profile != 1:  # behind the wrapper that injects faults, it has such tags only in profile 4
                lines = lines.replace("\nprofile: 1", "\nprofile: 4")
            self.profiles[node] = int(re.search(r"(?m)^profile: (\d)", lines)[1])
            (w.dir / f"{node}.yaml").write_text(lines + "timeout_s: 15\n")
            w.entries[node] |= {"token": f"{node}.yaml", "vendor": kind}
            stages.append(testnet.stage(node) if self.profiles[node] == 4 else testnet.stage(node, shares="in_token"))
        w.init(testnet.stages(*stages))
        w.config("hasty").write_text(w.config().read_text() + "deadline_s: 2\n")
        self.seal("unlock", nodes)
        for index, node in enumerate(nodes):
            self.damage(self.seal(f"broken-{node}", nodes), index)

    def seal(self, operation, members):
        self.w.seal(name=operation, to=[f"{stage}:1:{member}" for stage, member in zip(self.tokens, members)])
        return self.w.served / f"envelope-{self.w.secrets[operation].id}.note"

    def damage(self, path, index):
        text = path.read_text().rpartition("\n\n")[0]
        shares = re.findall(r"sealed: \S+", text)
        path.write_text(text.replace(shares[index], shares[index - 1]) + "\n")
        self.w.sign(path, self.w.owner_role)

    def attempt(self, operation="unlock", config="client"):
        return self.w.walk_once(operation, config, None, ())[0]

    def opens(self):
        """On a busy machine a node may give up on its token, but it never gives a wrong answer. Returns whether the first walk succeeded."""
        def opened():
            done = self.attempt()
            assert done.code in (0, 4) or wording.TOO_FEW_COSIGNATURES in done.err, f"exit {done.code}: {done.err}"
            return done.out == SECRET
        if opened():
            return True
        until(opened, 30, "the secret opens")
        return False

    def refuses(self, operation="unlock"):
        done = self.attempt(operation, "hasty")
        assert done.code != 0 and done.out == "", f"{operation} was opened"
        return done.err

    def in_host(self):
        rows = json.loads(self.w.enfilade("network", "status", "--json").out)
        return {node for row in rows for node in row.get("shares_in_host", [])}
