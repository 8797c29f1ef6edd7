# stage: the small network of tests/lib, on the system's clock. Nothing is started yet.

import small

NETWORK = "year.example"


class Stage(small.Small):
    def __init__(self, name):
        self.prepare(name)
        (self.dir / "spec.yaml").write_text(small.SPEC.format(subnet=self.subnet))
        (self.dir / "policy.yaml").write_text(small.POLICY)
        try:
            self.run("network", "init", self.net, "--from", self.dir / "spec.yaml")
            self.seal(1, "gate:1:n1,n2", "final:1:n3")
        except BaseException:
            self.close()
            raise

    def node_yaml(self, node):
        return self.net / f"nodes/{node}/node.yaml"
