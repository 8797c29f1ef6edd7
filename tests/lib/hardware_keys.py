# hardware_keys: gives a person on setup.md's network a FIDO2 key or a smart card.
"""Each function returns the value of `--key`. The FIDO2 key is OpenSSH's test authenticator in its real ssh-agent. A card is a key in that agent
or in SoftHSM, behind a layer that refuses long texts."""
import json
import pathlib
import re
import shutil

import pkcs11_tokens
import setup_page
from world import SHIMS, until

AUTHENTICATOR = "/usr/lib/openssh/regress/misc/sk-dummy/sk-dummy.so"
AGENT = "/run/agent"
FIDO2_KEY = re.search(r"`--key (\S+_sk\S*\.pub)`", setup_page.PAGE)[1]


def start_agent(machine, limit=""):
    shutil.copy(pathlib.Path(__file__).with_name("device-agent"), machine.site.programs / "bin")
    machine.environment["SSH_AUTH_SOCK"] = f"{AGENT}/socket"
    machine.run(f"mkdir -p ~/.ssh {AGENT}; touch {AGENT}/requests; unset LD_PRELOAD; ssh-agent -P '{AUTHENTICATOR}' -a {AGENT}/real >/dev/null; "
                f"device-agent {AGENT} {limit} >{AGENT}/log 2>&1 &")
    until(lambda: machine.run(f"test -S {AGENT}/socket", code=None).code == 0, 10, "the agent listens")


def add_fido2(machine, path, options="-t ed25519-sk"):
    """Only the agent keeps the private half."""
    machine.run(f"ssh-keygen -q {options} -w {AUTHENTICATOR} -N '' -f {path}; ssh-add -q -S {AUTHENTICATOR} {path}; rm {path}")
    return f"{path}.pub"


def fido2(machine):
    start_agent(machine)
    return add_fido2(machine, FIDO2_KEY.removesuffix(".pub"))


def card_in_agent(machine, limit=256):
    start_agent(machine, limit)
    machine.run("ssh-keygen -q -t ed25519 -N '' -f ~/.ssh/card; ssh-add -q ~/.ssh/card; rm ~/.ssh/card")
    return "~/.ssh/card.pub"


def card_in_module(machine, options=""):
    module = machine.site.programs / "card"
    if not module.exists():
        module.mkdir()
        shutil.copy(SHIMS / "libpkcs11_quirks.so", module / "module.so")
        (module / "inner.so").symlink_to(pkcs11_tokens.SOFTHSM)
        (module / "short-texts").touch()

    machine.environment["SOFTHSM2_CONF"] = "/root/softhsm2.conf"
    machine.run("mkdir tokens; echo 'directories.tokendir = /root/tokens' >softhsm2.conf; (umask 077; echo 123456 >pin); "
                "softhsm2-util --init-token --free --label card --pin 123456 --so-pin 87654321; "
                f"pkcs11-tool --module {pkcs11_tokens.SOFTHSM} --token-label card --pin 123456 --keypairgen --key-type EC:edwards25519 --label me "
                f"--id 01 {options}")
    return "'pkcs11:token=card;object=me?module-path=/usr/local/card/module.so&pin-source=/root/pin'"


def requests(machine):
    """Returns how many signatures the machine's agent has been asked for."""
    return len(machine.run(f"cat {AGENT}/requests").out.split())


def allow_touches(machine, count):
    """The person touches the key this many more times. None: always."""
    machine.run(f"rm -f {AGENT}/touches" if count is None else f"echo {requests(machine) + count} >{AGENT}/touches")


def move(net, person, others):
    """Follows changes.md. `others` are two further administrators."""
    fido2(net[person])
    [block] = setup_page.blocks_of("Move to a hardware key", "changes")
    said = net.follow_block(block.replace("bob, carol", "OTHERS").replace("alice", person).replace("OTHERS", ", ".join(others)))
    net.await_agreement(others[0])
    return said


def await_request(net, approver):
    [request] = until(lambda: [row["id"] for row in json.loads(net.do(approver, "approve --json").out) if row["waits_for_you"]],
                      30, "a request waits")
    return request


def level(net, person="alice"):
    return json.loads(net.do(person, "network status --json", code=None, seconds=90).out)["network_level"]


class Network(setup_page.Network):
    """setup.md's network, whose people connect with the keys that these functions give them."""

    def __init__(self, **devices):
        self.devices = devices
        super().__init__()

    def follow(self, machine, line):
        if line.startswith("enfilade connect ") and machine.name in self.devices:
            line += f" --key {self.devices[machine.name](machine)}"
        super().follow(machine, line)
