#!/usr/bin/python3
# go_test: runs go/enfilade_test.go with a network and the installed package. ENFILADE_LONG adds the race detector.
import os
import shutil
import unittest

import installation
from installation import HERE, must


class Go(installation.Installed):
    def test_the_package(self):
        package, = self.pkg_config("--variable=bindings")
        module, (envelope, place) = self.tmp / "module", self.next_generation()
        keys, publics = self.keys()
        shutil.copytree(HERE / "go", module)
        env = {**self.env, "GOFLAGS": "-mod=mod -buildvcs=false", "GOPROXY": "off", "GOCACHE": str(self.tmp / "cache"),
               "GOPATH": str(self.tmp / "go"), "GO111MODULE": "on",
               "CONFIG": str(self.w.config()), "STRANGER": str(self.stranger()), "LAST_NODE": str(self.w.pid("n3")),
               "FORGETFUL": str(self.forgetful()), "NEXT_ENVELOPE": str(envelope), "ITS_PLACE": str(place),
               "MORE": str(self.with_secrets(settings=b'{"user": "shop", "db": {"port": 5432}}', long=bytes(range(256)) * 32)),
               "KEYS": str(keys), "JWE": installation.jwe_for(publics["decrypt"], b"for the HSM")}
        must("go", "mod", "edit", f"-replace=enfilade={package}/go", env=env, cwd=module)
        self.assertEqual(must("gofmt", "-l", package, module), "")
        race = ["-race"] if os.environ.get("ENFILADE_LONG") == "ON" else []
        if race:
            must("go", "vet", "enfilade/...", env=env, cwd=module)
        must("go", "test", "-c", "-o", "tests", "-vet=off", *race, env=env, cwd=module, seconds=120)
        said = must("./tests", "-test.v", env=env, cwd=module, seconds=120)
        print(said)
        without_the_right = ["setpriv", "--bounding-set=-ipc_lock"] if os.geteuid() == 0 else []
        self.assertIn("--- PASS: ", must("prlimit", "--memlock=65536", *without_the_right, "./tests", "-test.v", "-test.run=ClosedSecretsMakeRoom",
                                         env=env, cwd=module))
        self.assertEqual(said.count("--- PASS: "), (module / "enfilade_test.go").read_text().count("\nfunc Test"))


if __name__ == "__main__":
    unittest.main(verbosity=2)
