#!/usr/bin/python3
# fixed_test: runs a fixed list of steps, which its argument names.
"""To repeat a random run, paste the steps that it has printed into LISTS, and give its ENFILADE_SEED."""
import json
import os
import sys

import machines
from world import TOP

sys.path.append(str(TOP / "tests/integration/applications"))
from life import Life  # noqa: E402

GROWN = ["add_node n5 dave", "fit shop/"]
FROM_FIRST_DAY = ["add_node n2,n3,n4 bob,carol,carol", "fit shop/"]  # A list that begins with these steps starts with one HSM node.
LISTS = {
    # How a change has ended
    "last_signature": ["propose add_workload web-2 shop/", "wait 3", "without n3 sign add_workload web-2 shop/", "take_away web-2 shop/"],
    "later_node": ["add_workload web-2 shop/", "take_away web-2 shop/", "add_node n5 dave", "add_auditor erin"],
    "opposite_change": ["add_workload web-2 shop/", "propose take_away web-2 shop/", "without n4 sign take_away web-2 shop/", "grant web-2 shop/"],
    "waiting_replacement": ["give_share n3", "replace_node n3 n5", "repair", "give_share n2", "replace_node n2 n6", "add_auditor erin", "give_up"],
    "given_up": ["give_share n3", "replace_node n3 n5", "give_up"],
    "dropped_workload": ["add_workload web-2 shop/", "remove_workload web-2", "drop_revoked web-2", "reuse_name web-2 shop/"],
    "lifted_halt": ["halt network", "lift_halt", "halt network", "lift_halt", "halt policy/carol", "lift_halt"],
    "cancelled": ["propose add_auditor erin", "without n3 cancel add_auditor erin", "without n1 add_owner shop/ alice", "wait 1", "put shop/db"],
    "lost": ["propose add_workload web-2 shop/", "add_workload web-3 shop/", "wait 5", "without n1 sign add_workload web-2 shop/"],

    # A fitted prefix is still one prefix
    "new_server": [*GROWN, "add_workload web-2 shop/", "remove_workload web-1", "put shop/db", "roll_back shop/db"],
    "rebuilt_machine": [*GROWN, "put shop/new", "rebuild web-1", "admit web-1"],
    "one_node_refuses": [*FROM_FIRST_DAY, "admit web-1", "put shop/new", "admit web-1"],
    "last_workload": ["add_workload web-2 shop/", "take_away web-1 shop/", "remove_workload web-2", "grant web-1 shop/", "take_away web-1 shop/"],
    "fit_is_done": [*FROM_FIRST_DAY, "put shop/db", "roll_back shop/db"],

    # What was closed stays closed
    "copied_key": ["add_workload web-2 shop/ file", *GROWN, "put shop/new", "enroll_strictly web-2", "halt policy/shop", "lift_halt"],
    "other_kernel": ["add_workload web-2 shop/ pcr7", "enroll_strictly web-2", "boot_new_kernel web-2", "admit web-2"],
    "other_rules": ["copy_policy shop/ further", "move shop/db keep", "move shop/db withdraw", "move shop/further keep", "roll_back shop/further",
                    "put shop/further"],
    "replaced_approver": ["add_prefix glass/ carol", "grant web-1 glass/", "add_approvers glass/", "without n3 replace_approver glass/"],

    # Every stored version keeps its shares, and everybody counts failures in the same way
    "removed_version": ["remove_secret shop/db", "replace_node n1 n5", "settle", "replace_node n2 n6", "settle", "replace_node n3 n7", "settle",
                        "restore shop/db"],
    "withdrawn_version": ["renew shop/db", "replace_node n1 n5", "renew shop/db", "settle", "replace_node n2 n6", "settle", "restore shop/db",
                          "roll_back shop/db"],
    "rolled_back": ["put shop/db", "replace_node n1 n5", "put shop/db", "wait 1", "roll_back shop/db", "repair"],
    "older_stages": [*GROWN, "put shop/db", "remove_secret shop/db", "restore shop/db"],
    "two_regions": ["copy_policy shop/ further", "demand_regions further", "put shop/further", "end_regions further"],

    # A fleet is one prefix among others
    "fleet": ["add_fleet", "boot_machine", "add_node n5 dave", "fit web/", "put web/new", "revoke_machine", "remove_secret web/secret",
              "replace_node n1 n6", "settle", "halt network", "lift_halt", "boot_machine", "rotate_key", "restore web/secret", "add_approvers web/"],

    # A network that shrinks
    "ended_prefix": ["add_prefix old/ alice", "add_prefix other/ bob", "end_prefix old/ remove", "replace_node n1 n5", "settle", "replace_node n2 n6",
                     "settle", "replace_node n3 n7", "settle"],
    "node_given_back": [*GROWN, "put shop/new", "remove_node n5", "fit shop/", "renew shop/new"],
    "hidden_loses_spare": [*GROWN, "hide_share n5", "remove_node n5", "restore_all"],
    "fit_during_replacement": ["add_node n5 dave", "give_share n3", "replace_node n3 n6", "put shop/new", "repair", "fit shop/"],
}


def check_given_up(people):
    [name] = (name for name, change in people.record.changes.items() if change.step == "replace_node n3 n5")
    shown = json.loads(people.do("alice", f"change show {name} --json").out)
    assert (shown["state"], shown["ending"]) == ("outdated", "cancelled"), shown


if __name__ == "__main__":
    machines.isolate()
    steps = LISTS[sys.argv[1]] if sys.argv[1] in LISTS else sys.argv[1:]
    life = Life(os.environ.get("ENFILADE_SEED", "1"), is_first_day=steps[0] == FROM_FIRST_DAY[0])
    for step in steps:
        life.take(step)
    life.audit.check()
    if sys.argv[1] == "given_up":
        check_given_up(life.people)
