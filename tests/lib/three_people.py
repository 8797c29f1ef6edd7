# three_people: the network of setup.md on loopback, with a directory in place of each machine, so it needs no root.
"""    with ThreePeople("demo") as w:
        w.on("carol", "secret", "put", "shop/db", stdin=b"open sesame")

The regions, the operators and the first change are read from the page. `setup_page` runs the whole page on separate machines instead."""
import re

import adding
import world
from founded import ADMINS, Founded
from setup_page import steps

PLACES = {host: found[1].split() for host, line in steps() if (found := re.search(r" --address \S+ (--region .*)", line))}
NODES = tuple(PLACES)
FIRST_SIGNERS = [name for name, line in steps() if line.startswith("enfilade add ")]
FIRST_CHANGE, = {line.removeprefix("enfilade ") for _, line in steps() if line.startswith("enfilade add ")}


class ThreePeople(Founded):
    """With complete=False, the nodes and the people have asked to join. The test then enrols web-1, and calls `first_change`."""

    def __init__(self, name, complete=True):
        super().__init__(name, complete=False)
        for node in [node for node in NODES if node != "c1"]:
            self.join(node)
        for person in ADMINS:
            self.connect(person)
        if complete:
            self.enroll("web-1")
            self.first_change()

    def place(self, node):
        return "--address", f"{self.address(node)}:{world.PORT}", *PLACES[node]

    def first_change(self):
        """It adds every workload that has asked to join."""
        workloads = [row["name"] for row in self.described["workloads"]]
        command = FIRST_CHANGE.replace("web-1", ",".join(workloads))
        for who in FIRST_SIGNERS:
            if " is applied." in adding.run(self, who, command, " ".join([*NODES, *ADMINS, *workloads])).out:
                break
        self.settle()
        world.until(lambda: not self.running("c1", "join"), 10, "c1 has deleted the founding key")
