# team_nodes: a teams.Teamed whose members also talk to single nodes, and sign what no command would.
import re

from cryptography.hazmat.primitives import serialization

import logins
import many_envelopes
import testnet
from replicas import text_hash
from teams import Teamed
from world import until

NODES = ("c1", "n1", "n2", "n3", "n4")


def text_of(note):
    return note.partition("\n\n")[0] + "\n"


class TeamNodes(Teamed):
    def key_path(self, who):
        return self.home(who) / ".config/enfilade/key.pem"

    def key(self, who):
        return serialization.load_pem_private_key(self.key_path(who).read_bytes(), None)

    def line(self, node, who="alice"):
        line = logins.Line(self, node)
        line.rights = line.log_in(self.key(who))
        return line

    def ask(self, node, name, values, wanted):
        with self.line(node) as line:
            return line.get(name, values, wanted)

    def fetch(self, node, kind, **want):
        return [one["text"].decode() for one in self.ask(node, "GetDocuments", {"wants": [{"type": kind, **want}]}, "Documents")["notes"]]

    def envelope(self, name):
        """The note of the current version."""
        return self.fetch("n1", "envelope", hash=self.ask("n1", "SecretsGet", {"prefix": name}, "Secrets")["versions"][0]["hash"])[0]

    def listed(self, node, **request):
        """The hashes of all envelopes and records."""
        page = self.ask(node, "SecretsGet", {"all_versions": 1, **request}, "Secrets")
        return {one["hash"] for one in page["versions"] + page["records"]}

    def await_listed(self, *notes, nodes=NODES):
        for node in nodes:
            until(lambda: set(map(text_hash, notes)) <= self.listed(node), 20, f"{node} has {len(notes)} documents")

    def signed(self, who, text, role=None, name=None):
        """Signs a text as the first key, or with this role."""
        member = f"{self.domain}/{who}"
        text = re.sub(r"(?m)^# signed-by: .*\n", "", text)
        if role:
            text += f"# signed-by: {role} {logins.vkey(self.key(who), member)}\n"
        return testnet.signer(self.key_path(who), name or member)(text)

    def copy_of(self, envelope, who, role=None, **fields):
        return self.signed(who, many_envelopes.with_fields(text_of(envelope), **fields), role)

    def removal_of(self, envelope, who, number, role=None, is_named=True):
        """A record that removes the envelope's secret, and is dated long ago."""
        text = (f"enfilade: record/v1\nnetwork: {self.domain}\n" +
                "".join(f"{key}: {many_envelopes.field(envelope, key)}\n" for key in ("id", "owner")) +
                f"name: {many_envelopes.field(envelope, '# secret-name')}\n" * is_named +
                f"number: {number}\nissued: 2001-01-01T00:00:00Z\nremoved_below: {number}\nlocked_below: {number}\n")
        return self.signed(who, text, role, "owner")
