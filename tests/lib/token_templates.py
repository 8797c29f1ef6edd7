# token_templates: lets the tests of one run share the tokens of their nodes, because generating them is most of the cost of a new network.
"""tests/run creates the directory ENFILADE_TEMPLATES and removes it afterwards. Without that variable, every network generates its tokens.

The first network of every test gets the same tokens, the second one gets others, and so on. `network init` still runs for each network,
so its role keys, addresses and documents are new."""
import itertools
import os
import pathlib

STAND_IN = pathlib.Path(__file__).resolve().with_name("template-tokend")

# Only this process uses the templates. A child would count its networks separately, and so get the keys of its parent's networks.
DIRECTORY = os.environ.pop("ENFILADE_TEMPLATES", "")
TEST_PID = os.getpid()
network_numbers = itertools.count(1)


def for_next_network(programs: pathlib.Path) -> "tuple[list[str], dict[str, str]]":
    """Returns the options and the variables with which `network init` of these programs uses templates."""
    tokend = programs / "enfilade-tokend"
    if not DIRECTORY or os.getpid() != TEST_PID or not tokend.exists():
        return [], {}

    program = tokend.stat()
    template_set = pathlib.Path(DIRECTORY, f"{program.st_dev}-{program.st_ino}-{program.st_ctime_ns}", str(next(network_numbers)))
    template_set.mkdir(parents=True, exist_ok=True)
    return ["--tokend", str(STAND_IN)], {"ENFILADE_TOKEND": str(tokend), "ENFILADE_TEMPLATE_SET": str(template_set)}
