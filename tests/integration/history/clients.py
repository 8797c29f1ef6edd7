# clients: runs the commands of an owner and a workload, and records each as an operation of the history.
import itertools
import json
import pathlib
import re
import shutil
import time

import yaml

import connected
from checker import ABSENT, NOT_DONE, OK, UNKNOWN, Operation

NOT_DONE_CODES = (2, 3)  # usage, no such secret, or a refusal


class History:
    def __init__(self):
        self.operations, self.began, self.numbers = [], time.monotonic(), itertools.count(1)

    def now(self):
        return time.monotonic() - self.began

    def stored(self, name):
        """Returns the acknowledged puts of a name, oldest first."""
        puts = [one for one in self.operations if one.kind == "put" and one.name == name and one.outcome == OK]
        return sorted(puts, key=lambda put: put.version)


class Client:
    """Has a copy of the owner's key and of the workload's configuration, and caches of its own."""

    def __init__(self, net, number, history):
        self.history, w = history, net.w
        shutil.copy(w.owner_key, w.key_file(f"client-{number}"))
        self.owner = connected.Person(net, f"client-{number}")
        self.home = self.owner.home
        folder = pathlib.Path(shutil.copytree(w.config().parent, w.net / f"workload-{number}"))
        self.config = folder / "client.yaml"
        given = yaml.load(self.config.read_text(), yaml.BaseLoader) | {"owners": [{"owner": w.owner}]}
        del given["operations"]
        self.config.write_text(yaml.safe_dump(given, width=1000, sort_keys=False))

    def run(self, *arguments, **how):
        return self.owner.run(*arguments, **how)

    def record(self, operation, *arguments, stdin=b""):
        """Runs `enfilade …`, and returns its result."""
        self.history.operations.append(operation)
        done = self.run(*arguments, code=None, stdin=stdin)
        operation.end, operation.said = self.history.now(), done.err.strip()[-300:]
        assert 0 <= done.code and done.code != 1, f"{operation}: exit code {done.code}"
        is_not_done = done.code in NOT_DONE_CODES or re.search(r'"stored": ?"no"', done.err)
        operation.outcome = OK if done.code == 0 else NOT_DONE if is_not_done else UNKNOWN
        return done

    def begin(self, kind, name, **fields):
        return Operation(kind, name, self.history.now(), **fields)

    def put(self, name, *options, padding=0, expects=None):
        put = self.begin("put", name, value=f"value-{next(self.history.numbers)}", expects=expects)
        done = self.record(put, "secret", "put", name, "--json", *options, stdin=put.value.encode() + b" " * padding)
        if put.outcome == OK:
            put.version = json.loads(done.out)["version"]
        return put

    def put_if(self, name, earlier):
        """Stores a value if that of an earlier put is current. Without one, the name must be new."""
        return self.put(name, "--if-version", earlier.version if earlier else 0, expects=earlier.value if earlier else ABSENT)

    def get(self, name, version=0):
        get = self.begin("get-version" if version else "get", name, version=version)
        done = self.record(get, "secret", "get", name, "--json", "--config", self.config, *(["--version", version] if version else []))
        if done.code == 0:
            get.value = done.out.rstrip()
        elif re.search(r'"error": ?"(not-found|revoked)"', done.err):
            get.outcome = OK
        return get

    def rm(self, name):
        self.record(self.begin("rm", name), "secret", "rm", name, "--yes")

    def restore(self, name):
        self.record(self.begin("restore", name), "secret", "restore", name)

    def rollback(self, name, put):
        self.record(self.begin("rollback", name, value=put.value, version=put.version), "secret", "rollback", name, put.version)

    def export(self, name):
        """Returns the files with the envelopes of a name, which `reseal` needs."""
        folder = self.home / f"current-{next(self.history.numbers)}"
        self.owner.run("recover", "export", folder, code=None)
        return [note for note in folder.rglob("*.note") if f"\n# secret-name: {name}\n" in note.read_text()]

    def reseal(self, name, envelopes, publish):
        """Returns the directory with the new envelope."""
        resealed = self.home / f"resealed-{next(self.history.numbers)}"
        if envelopes:
            self.record(self.begin("reseal", name), "reseal", "--owner-key", self.owner.key, "--out", resealed, "--all", *envelopes,
                        "--config", self.config, *["--publish"] * publish)
        return resealed

    def publish(self, name, resealed):
        for note in sorted(resealed.glob("*.note")):
            self.record(self.begin("publish", name), "network", "publish", note)
