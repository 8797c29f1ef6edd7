# policy_file: edits an exported policy of one stage, as a person would with an editor.
import copy
import fnmatch
import re

import yaml

FOR_EVERYBODY = ("approvals", "own_secrets", "network")
NOBODY = [{"device_name": {"patterns": ["nobody"]}}, {"device_name": {"patterns": ["nobody-else"]}}]


def leaves(factor):
    (kind, terms), = factor.items()
    return [leaf for child in terms for leaf in leaves(child)] if kind in ("all", "any") else [factor]


def joined(kind, factors):
    return factors[0] if len(factors) == 1 else {kind: factors}


class PolicyFile:
    """`readers` are the alternatives, each a list of factors. `conditions` are the factors beside them."""

    def __init__(self, text):
        self.comments, self.tree = re.findall(r"(?m)^#.*\n", text), yaml.safe_load(text)
        self.name, (self.stage,) = self.tree["name"], self.tree["stages"]

        factors = self.stage["factors"].get("all", [self.stage["factors"]])
        self.conditions = [factor for factor in factors if factor.keys() & FOR_EVERYBODY]
        rest = [factor for factor in factors if factor not in self.conditions]
        if len(rest) == 1 and "any" in rest[0]:
            self.readers = [factor.get("all", [factor]) for factor in rest[0]["any"]]
        else:
            self.readers = [rest] if rest and NOBODY[0] not in rest else []

    def copy(self):
        return copy.deepcopy(self)

    def factors(self):
        alternatives = [{"any": [joined("all", reader) for reader in self.readers]}]
        return joined("all", (alternatives if len(self.readers) > 1 else self.readers[0] if self.readers else NOBODY) + self.conditions)

    def terms_of(self, kind):
        return [leaf[kind] for leaf in leaves(self.factors()) if kind in leaf and leaf not in NOBODY]

    def evidence_of(self, evidence_format):
        return [terms for terms in self.terms_of("evidence") if terms["format"] == evidence_format]

    def expects_token_of(self, host):
        """Beside names, an alternative with only a token is meant for a job. The commands state the exception that any host could show it."""
        needs_enrolment = any("subject" not in terms for terms in self.terms_of("own_secrets"))
        if not self.terms_of("device_name"):
            return needs_enrolment and bool(self.evidence_of("jwt"))
        return any(fnmatch.fnmatchcase(host, pattern) for reader in self.readers if "'jwt'" in str(reader)
                   for pattern in reader[0].get("device_name", {}).get("patterns", ()))

    def text(self):
        self.stage["factors"] = self.factors()
        dumper = type("WithoutAliases", (yaml.SafeDumper,), {"ignore_aliases": lambda *_: True})
        text = yaml.dump(self.tree, Dumper=dumper, sort_keys=False, width=1000)
        return re.sub(r"(?m)^name: .*\n", lambda line: line[0] + "".join(self.comments), text)
