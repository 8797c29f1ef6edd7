# stranger: builds the programs of tests/vectors/go, which know nothing of this project.
import os

import world


def go_verifier(folder, env=None, name="verify"):
    """-> path of the program; Debian has the packages, nothing is fetched; without cgo, Certificate Transparency's need no C++"""
    program = folder / name
    if program.exists():
        return program
    built = world.execute(["go", "build", "-o", program, world.TOP / f"tests/vectors/go/{name}.go"],
                          {**(env or os.environ), "GO111MODULE": "off", "CGO_ENABLED": "0", "GOPATH": "/usr/share/gocode",
                           "GOCACHE": str(world.BIN.parent / "go-cache")}, 240)
    assert built.code == 0, f"deploy/packages' test line names what is needed: {built.err}"
    return program
