# connected: a running network whose key holders each work from a connected home directory of their own.
"""    with Connected("demo") as net:                        # takes the arguments of testnet.Network
        net.person("status").run("document", "status", "--revoke-device", "web-1")
        assert net.w.enfilade("open", "unlock").code == 3

A person is named after a key of the network, such as "status", "root-a" or "owner-dba". Any other name gets a new key without a role."""
import shutil

import agreement
import logins
import testnet
import world

ANSWER_S = 8  # REMOTE_ANSWER_MS


def assert_awaits_no_timeout(run):
    """A command that waits until a request has timed out takes ANSWER_S every time, so one faster run shows that it does not. Returns that run."""
    done = world.patiently(run, lambda done: done.seconds >= ANSWER_S)
    assert done.seconds < ANSWER_S, f"the command waits for a timeout: {done.err}"
    return done


class Person:
    """Somebody with a home directory in which `enfilade connect` has run."""

    def __init__(self, net, name, *options):
        self.name, self.home = name, net.w.dir / "home" / name
        self.home.mkdir(parents=True)
        self.env = net.w.env | {"HOME": str(self.home), "TMPDIR": str(self.home), "USER": name}
        self.config = self.home / ".config/enfilade/client.yaml"
        self.cache = self.config.parent / "cache"
        key = net.w.key_file(name)
        self.key = shutil.copy(key, self.home) if key.exists() else self.config.parent / "key.pem"
        key_options = ["--key", self.key] if key.exists() else ["--no-passphrase"] * ("--key" not in options)
        self.connected = self.run("connect", net.invitation, *key_options, *options)
        self.vkey = self.connected.out.partition("key: ")[2].partition("}")[0]

    def run(self, *arguments, code=0, seconds=60, stdin=None):
        """Runs `enfilade …` in the home directory. It must exit with this code, unless that is None."""
        done = world.execute([world.BIN / "enfilade", *arguments], self.env, seconds, stdin, self.home)
        assert code in (None, done.code), f"{self.name}: enfilade {' '.join(map(str, arguments))[:400]}: exit {done.code}: {done.out}{done.err}"
        if arguments[:2] == ("change", "apply") and done.code == 0:
            agreement.wait(lambda: self.run("network", "status", "--json", code=None), has_signer=False)
        return done


class Connected:
    """`w` is the testnet.Network. Give an existing one as `network` if it needs preparation; it is started here."""

    def __init__(self, name=None, nodes=3, *, network=None, **options):
        self.w = network or testnet.Network(name, nodes, **options)
        self.nodes, self.people = list(self.w.entries), {}
        self.w.localnet("start")
        self.invitation = self.w.run("invite", config="client").out.strip()
        self.wait_until_caught_up()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def close(self):
        self.w.close()

    def person(self, name, *options):
        """Connects that person at the first call."""
        if name not in self.people:
            self.people[name] = Person(self, name, *options)
        return self.people[name]

    # ---- what the nodes hold, asked without the product's client

    def ask(self, node, name, values, wanted):
        with logins.Line(self.w, node) as line:
            line.log_in(logins.key_of(self.w, "root-a"))
            return line.get(name, values, wanted)

    def document(self, node, type_, name=""):
        """The text of the node's newest document of that type, with its signatures, or None."""
        notes = self.ask(node, "GetDocuments", {"wants": [{"type": type_, "name": name}]}, "Documents")["notes"]
        return notes[-1]["text"].decode() if notes else None

    def wait_until_caught_up(self, *nodes):
        for node in nodes or self.nodes:
            world.until(lambda node=node: not self.ask(node, "ViewGet", {}, "View")["is_catching_up"], 10, f"{node} has caught up")
