# hardware_keys: gives a person on setup.md's network a FIDO2 key or a smart card.
"""Each function returns the value of `--key`. The FIDO2 key is OpenSSH's test authenticator. As setup.md recommends, its private file is given,
for which the program starts OpenSSH's real ssh-agent. A card is a key in the person's own agent or in SoftHSM,
behind a layer that refuses long texts."""
import json
import pathlib
import re
import shutil

import machines
import pkcs11_tokens
import setup_page
from world import SHIMS, until

AUTHENTICATOR = "/usr/lib/openssh/regress/misc/sk-dummy/sk-dummy.so"
AGENT = "/run/agent"
CREATE_KEY, FIDO2_KEY = re.search(r"`(mkdir [^`]* ssh-keygen [^`]*)`,\sand add `--key (\S+)`", setup_page.PAGE).groups()
# ssh-agent runs this program for each signature.
FIDO2_HELPER = f"""#!/bin/sh
mkdir -p {AGENT}; echo touch >>{AGENT}/requests
[ ! -e {AGENT}/touches ] || [ "$(wc -l <{AGENT}/requests)" -le "$(cat {AGENT}/touches)" ] || exit 1
exec /usr/lib/openssh/ssh-sk-helper "$@"
"""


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
    """Follows setup.md, and replaces the key that the machine has."""
    helper = machine.site.programs / "bin/fido2-helper"
    helper.write_text(FIDO2_HELPER)
    helper.chmod(0o755)

    machine.environment |= {"SSH_SK_PROVIDER": AUTHENTICATOR, "SSH_SK_HELPER": "/usr/local/bin/fido2-helper"}
    machine.run(f"rm -f {FIDO2_KEY}; unset SSH_SK_HELPER; {CREATE_KEY} -q -N ''; mkdir -p {AGENT}; touch {AGENT}/requests")
    return FIDO2_KEY


def fido2_in_agent(machine):
    start_agent(machine)
    return add_fido2(machine, "~/.ssh/id_sk")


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
    """Returns how many signatures the machine's device has been asked for."""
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

    def __init__(self, page=setup_page.PAGE, **devices):
        self.devices = devices
        super().__init__(page)

    def follow(self, machine, line):
        if line.startswith("enfilade connect ") and machine.name in self.devices:
            line += f" --key {self.devices[machine.name](machine)}"
        super().follow(machine, line)


class Fido2Machine(machines.Machine):
    """A person who connects for the first time creates a FIDO2 key, and adds `--key`. With `--no-passphrase`, they get a key file."""

    def start(self, line, stdin=b""):
        found = re.search(r"(?m)^enfilade connect (?!.*--(config|key|no-passphrase)\b).*", line)
        if found and not (self.disk / "root/.config/enfilade/client.yaml").exists():
            line = line.replace(found[0], f"{found[0]} --key {fido2(self)}")
        return super().start(line, stdin)


class Fido2Network(setup_page.Network):
    """The network that setup.md recommends: everybody has a FIDO2 key, also those who join later."""
    machine_type = Fido2Machine

    def __init__(self, page=setup_page.PAGE):
        super().__init__(page)
        assert all("hardware: fido2" in self.rows[person, "key"] for person in ("alice", "bob", "carol"))
