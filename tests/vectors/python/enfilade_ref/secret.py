# secret: opens the current version of a secret by its name ("Opening a secret" in PROTOCOL.md, whose steps the comments name).
"""It keeps no state, so it starts from the pinned root each time. It leaves out pages of roots and parts of the status, reports no
unverified share, and uses the weakest template."""
import copy

from enfilade_ref import chain as chains
from enfilade_ref import client, documents, note, repair, team, th, walk, wire
from enfilade_ref.refuse import Refused, need

ROUNDS_MAX = 4
PAYLOAD_PIECE = 524288


def of_type(notes, kind):
    return [data for data in notes if data.startswith(f"enfilade: {kind}/v1\n".encode())]


def origin(envelope):
    return int((envelope.comments("value-of") or [envelope["generation"]])[0])


def newest_record(records):
    """Step 12. Returns the record's numbers, which are 0 if there is none."""
    def numbers(record):
        return {key: record and record[key] or 0 for key in ("number", "removed_below", "withdrawn_below", "current", "as_of")}

    def rank(record):
        return record["number"], record["removed_below"] or 0, record["withdrawn_below"] or 0, record.hash
    return numbers(max(records, key=rank, default=None))


def current_version(envelopes, state):
    """Steps 13 and 14. chain.check applies the status's withdrawals."""
    left = [e for e in envelopes if origin(e) >= state["removed_below"] and (origin(e) > state["as_of"] or origin(e) == state["current"])]
    need(left, "not-found", "the secret has no current version")

    best = max(left, key=lambda e: (origin(e), e["generation"], e["issued"], len(repair.read(e.note))))
    need(best["generation"] >= state["withdrawn_below"], "revoked", "the current version is withdrawn")
    return best


class Behind(Exception):
    """A node's Challenge names something that the client lacks."""

    def __init__(self, node):
        super().__init__(f"{node} has newer documents")
        self.node = node


class Session(client.Session):
    """A walk that also follows what a Challenge says about the secret."""
    sealed_payload = None
    asked_nodes = ()  # they have already been asked for the envelope that they name

    def ask_begin(self, connection, begin, node=None):
        """Step 22."""
        challenge = super().ask_begin(connection, begin, node)
        if any(self.is_news(version, begin["node"]) for version in challenge["versions"]):
            raise Behind(begin["node"])
        return challenge

    def is_news(self, version, node):
        kind, number = version["type"], version["version"]
        if kind == "envelope":
            return node not in self.asked_nodes and number != self.envelope["generation"]
        if kind == "repairs":
            return node not in self.asked_nodes and number > len(repair.read(self.envelope.note))
        return number > (self.policy if kind == "policy" else self.shelf.get(kind))["version"]

    def payload(self):
        return self.sealed_payload


class Reader:
    """Opens one secret once. `ignored` has the reason for each document that did not count."""

    def __init__(self, config_path, name):
        """Steps 1 and 2."""
        self.config, self.name = client.Config(config_path), name
        owners = [row for row in self.config.fields.get("owners", ()) if name.startswith(row.get("prefix", ""))]
        need(owners, "config", f"client.yaml has no owner for {name}")
        self.owner = note.vkey_read(max(owners, key=lambda row: len(row.get("prefix", "")))["owner"])
        self.id = walk.secret_name_id(self.config.network, self.owner.public, name)

        pinned = self.config.path(self.config.fields["root"]).read_bytes()
        self.shelf = client.Shelf(pinned, self.config.root_hash, self.config.network)
        self.notes, self.ignored, self.asked_nodes = [], [], []

    # ---- finding the documents

    def connect(self, address, identity):
        return wire.Connection(address, identity, self.config.certificate, self.config.key, self.config.source)

    def connect_node(self, name):
        node = next((node for node in self.shelf.get("roster")["nodes"] if node["name"] == name), None)
        need(node is not None, "identity", f"{name} is not in the roster")
        return self.connect(node["addresses"][0], node["identity"])

    def ask(self, node, connection, wants):
        """Returns the notes of the answer, unverified."""
        connection.send("GetDocuments", {"wants": wants})
        return [item["text"] for item in client.Session.wanted(node, *connection.receive(), "Documents")["notes"]]

    def fetch_roster(self, server):
        """Steps 3 and 4."""
        with self.connect(server["address"], None) as connection:
            notes = self.ask(server["node"], connection, [{"type": "root"}, {"type": "roster"}])
        self.take_network(notes, ["roster"])

    def take_network(self, notes, kinds):
        for data in of_type(notes, "root"):
            self.shelf.offer(data, "root")
            team.check_grants_in_note(self.shelf.root)
        for kind in kinds:
            for data in of_type(notes, kind):
                self.shelf.offer(data, kind)

    def fetch(self, node):
        """Steps 5 and 6, and the removals for step 11."""
        wants = [{"type": kind} for kind in (*client.NETWORK_WIDE, "policies")]
        wants += [{"type": kind, "name": self.id.hex()} for kind in ("envelope", "record")]
        with self.connect_node(node) as connection:
            notes = self.ask(node, connection, wants)
            self.take_network(notes, ["roster", "inventory", "status"])
            self.notes += notes

            lists = {team.deciding_removal(self.shelf.root, document) for document in self.verified("envelope") + self.verified("record")}
            if lists - {None}:
                self.notes += self.ask(node, connection, [{"type": "removal", "hash": hash_} for hash_ in lists - {None}])

    # ---- verifying the signers

    def passing(self, items, check):
        """Returns the results of `check` for the items that it does not refuse."""
        results = []
        for item in items:
            try:
                results.append(check(item))
            except Refused as error:
                self.ignored += [str(error)] * (str(error) not in self.ignored)
        return results

    def policies(self):
        return self.passing(of_type(self.notes, "policy"), lambda data: documents.verify(data, self.shelf.root))

    def verified(self, kind):
        """Steps 8 to 10."""
        policies = self.policies()

        def verify(data):
            document = documents.verify(data, self.shelf.root, policies)
            need((document["owner"], document["id"]) == (self.owner.public, self.id), "signature", f"{kind}: of another secret")
            return document
        return self.passing(of_type(self.notes, kind), verify)

    def check_kept(self, document):
        """Step 11."""
        wanted = team.deciding_removal(self.shelf.root, document)
        if wanted is None:
            return document

        texts = [text for text, _ in self.passing(of_type(self.notes, "removal"), note.parse) if th.sha256(text) == wanted]
        need(texts, "documents", f"{document.type}: the list of its signer's removal is missing")
        need(document.hash in documents.parse(texts[0])["kept"], "revoked", f"{document.type}: not kept by its signer's removal")
        return document

    # ---- choosing the version

    def choose(self):
        """Steps 12 to 15. Returns the envelope and its policy."""
        envelopes, records = (self.passing(self.verified(kind), self.check_kept) for kind in ("envelope", "record"))
        try:
            envelope = current_version(envelopes, newest_record(records))
        except Refused as error:
            raise Refused(error.code, "; ".join([error.text, *self.ignored])) from error

        named = [item["hash"] for item in self.shelf.get("status")["documents"] if item.get("name") == envelope["policy"]]
        copies = [policy for policy in self.policies() if policy.hash in named]
        need(copies, "documents", f"no active policy {envelope['policy']}")
        return envelope, max(copies, key=lambda policy: documents.owner_agrees(policy, envelope))

    def download(self, envelope):
        """Step 17. Any node may have the payload, so this asks each in turn."""
        for node in sorted(self.shelf.get("roster")["nodes"], key=lambda node: "config" not in node["roles"]):
            try:
                with self.connect_node(node["name"]) as connection:
                    data = b"".join(self.download_piece(node["name"], connection, envelope, offset)
                                    for offset in range(0, envelope["payload_length"], PAYLOAD_PIECE))
                need(th.sha256(data) == envelope["payload_hash"], "payload", "not the envelope's payload")
                return data
            except (Refused, client.Denied, wire.Closed, OSError) as error:
                self.ignored.append(f"{node['name']}: {error}")
        raise Refused("unavailable", "no node has the payload: " + "; ".join(self.ignored))

    @staticmethod
    def download_piece(node, connection, envelope, offset):
        length = min(PAYLOAD_PIECE, envelope["payload_length"] - offset)
        connection.send("PayloadGet", {"envelope_hash": envelope.hash, "offset": offset, "length": length})
        return client.Session.wanted(node, *connection.receive(), "Payload")["data"]

    # ---- the walk

    def write_chain(self, envelope, policy):
        """Steps 16 and 18."""
        roster, status = self.shelf.get("roster"), self.shelf.get("status")
        effective, serving = repair.apply(envelope, roster, status), repair.serving(roster, status)
        for stage in effective["stages"]:
            stage["members"] = [m for m in stage["members"] if (m["node"], m["profile"], m["seal"]) in serving]
            need(len(stage["members"]) >= stage["need"], "unavailable", f"stage {stage['name']}: too few members are in service")
        return chains.make(policy, effective, client.now_ms() + 900 * policy["chain_lifetime_s"], effective["stages"][0]["template"])

    def session(self):
        """Returns a session for the current version whose chain has passed step 19."""
        envelope, policy = self.choose()
        shelf, config = copy.copy(self.shelf), copy.copy(self.config)
        shelf.newest = {**shelf.newest, ("envelope", self.id): envelope, ("policy", policy["name"]): policy}
        config.operations, config.operation_of = {self.name: (self.id, self.owner)}, {self.name: envelope["operation"]}

        session = Session(config, shelf, self.name, self.write_chain(envelope, policy))
        session.asked_nodes = self.asked_nodes
        session.check_documents()
        if envelope["payload"] is None:
            session.sealed_payload = self.download(envelope)
        return session

    def open(self, say=lambda line: None):
        """Returns the value and the session that opened it."""
        need(self.config.servers, "config", "client.yaml has no configuration server")
        self.fetch_roster(self.config.servers[0])
        self.fetch(self.config.servers[0]["node"])

        for _ in range(ROUNDS_MAX):
            session = self.session()
            try:
                for number, stage in enumerate(session.chain["stages"], 1):
                    client.Client.walk_stage(session, number, stage, say)
                return session.open(), session
            except Behind as behind:
                say(str(behind))
                self.asked_nodes.append(behind.node)
                self.fetch(behind.node)
        raise Refused("stale", "the nodes keep naming newer documents")
