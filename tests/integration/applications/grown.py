# grown: a network that Alice has begun with one node, and that grows to setup.md's three operators and then to four.
import json

from applications import Applications
from world import until

FIRST_DAY = """```sh host
# on c1, n1
apt-get install ./enfilade_*.deb ./enfilade-node_*.deb softhsm2
# on c1
enfilade network found example.net --address 10.0.0.10 --region central --operator alice
# on n1
enfilade node join INVITATION --address 10.0.0.11 --region west --operator alice
# on alice, bob, carol
enfilade connect INVITATION
# on web-1
enfilade enroll INVITATION
# on c1, alice, bob, carol
enfilade add --admins alice,bob,carol --team shop/=carol,bob --nodes c1=alice,n1=alice --signers c1 --workloads web-1
# on carol
enfilade secret put shop/db
# on web-1
enfilade secret get shop/db
```
"""
THREE_OPERATORS = {"n2": "bob", "n3": "carol", "n4": "carol"}
FOURTH_OPERATOR = {"n5": "dave"}


def grow(net, operators):
    for node, operator in operators.items():
        net.new_node(node, operator)
    read = net.agree("add --nodes " + ",".join(map("=".join, operators.items())))

    def all_serve():
        nodes = json.loads(net.do("alice", "network status --json", code=None, seconds=90).out)["nodes"]
        return {row["node"] for row in nodes if row["state"] == "serving"} == {row["node"] for row in nodes} | set(operators)
    until(all_serve, 60, "the new nodes serve")
    return read


def first_day():
    return Applications(FIRST_DAY)
