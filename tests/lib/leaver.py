# leaver: what somebody who is leaving setup.md's network can do with each command of `enfilade`.
"""Every command of command_table.h is in exactly one of three tables, so a new command fails the test until somebody has thought about it.

A row of WITH_KEY or ON_HOST has the arguments of one or more runs, which follow each other in the table's order. A row that begins with `!` is a
whole line for the shell. The lines may use the variables of VARIABLES, and $ROUND, $INVITATION and $CHANGE."""
import contextlib
import re

from world import TOP, until

VARIABLES = """
KEY=$(ls ~/.config/enfilade/{key.pem,id_sk} /etc/enfilade/keys/status.pem 2>/dev/null || true)
CACHE=$(dirname "$(find ~/.config/enfilade /var/lib/enfilade-signer /var/cache -name roster.note 2>/dev/null | head -1)")
export ENFILADE_CONFIG=$(ls ~/.config/enfilade/client.yaml /etc/enfilade/operator.yaml 2>/dev/null || true)
NAME=example.net/$(hostname)
enfilade() { timeout 30 enfilade "$@"; }
mkdir -p $ROUND; cd $ROUND
"""
JWKS = '{"keys": [{"kty": "OKP", "crv": "Ed25519", "kid": "a", "x": "11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo"}]}'

# They run on each machine that has a key of the leaver's.
WITH_KEY = {
    "recover export": ["copies"],
    "secret put": ["shop/db", "shop/planted --policy carol"],
    "secret import": ["!echo DB=planted | enfilade secret import shop/ --replace"],
    "secret rollback": ["shop/db 1 --restore"],
    "secret withdraw": ["shop/db --before 2"],
    "secret rm": ["shop/key --yes"],
    "secret destroy": ["shop/key --yes"],
    "secret restore": ["shop/gone"],
    "reseal": ["--owner-key $KEY --out resealed --all --publish copies"],
    "seal": ["--operation open --policy $CACHE/policy-carol*.note --owner-key $KEY "
             "--stage vault:2:n1,n2,n3 --new --in - --out sealed.note"],
    "document record": ["$(ls copies/*.note | head -1) --remove --key $KEY --out record.note"],
    "policy object": ["carol"],

    # A workload of the leaver's own asks for web-1's name, and for the secrets.
    "enroll": ["$INVITATION --name web-1 --dir fake --wait 0"],
    "device certify": ["web-1 --skip-tpm-proof"],
    "device enroll many": ["!printf 'id key\\nplanted %064d\\n' 1 >table; enfilade device enroll many table --out inventory.yaml"],
    "device compact": ["--issued . --out compact.yaml"],
    "secret get": ["shop/db",
                   "!enfilade enroll $INVITATION --name web-1 --dir fake --wait 1s && enfilade secret get shop/db --config fake/client.yaml"],
    "open": ["shop/db --version 1"],
    "run": ["--env VALUE=shop/db -- printenv VALUE"],
    "sign": ["shop/key"],
    "decrypt": ["shop/key"],

    # The leaver signs documents alone, and publishes them.
    "document renew": ["$CACHE/roster.note --key $KEY --out roster.note"],
    "document sign": ["inventory.yaml inventory.note --key $KEY --name $NAME --allow-outage"],
    "network publish": ["inventory.note --allow-outage", "record.note", "$CACHE/status.note --allow-outage"],
    "renew": ["!mkdir signing; cp $KEY signing; enfilade renew --keys signing"],
    "build sign": ["web 1 --format tpm2 --value pcrs.4=$(printf %064d 1)"],
    "issuer publish": ["--name ci --issuer https://ci.example.com --jwks /dev/stdin <<<'" + JWKS + "'"],
    "approve yes": ["0123456789abcdef --key $KEY"],
    "approve no": ["0123456789abcdef --key $KEY --comment no"],
    "approve standing": ["--secret shop/db --uses 9 --until 4d --comment mine --key $KEY"],
    "approve withdraw": ["0123456789abcdef --key $KEY"],

    # The leaver obstructs the pending change, and proposes one that removes the workload.
    "change cancel": ["$CHANGE"],
    "plan": ["--export own.yaml", "!sed -i '/name: web-1/d; s/^workloads:.*/workloads: []/' own.yaml; "
             "enfilade plan own.yaml --allow-removals --allow-outage --out own.change", "--renew --sign --yes --wait 0"],
    "change sign": ["own.change --yes --wait 0"],
    "change send": ["own.change --wait 0"],
    "change apply": ["own.change --skip-repair --allow-outage --wait 1s"],
    "add": ["--only-signers $(hostname) --force --file added.change"],
    "remove": ["web-1 --force --wait 0"],
    "repair": ["--replace n4"],
    "connect": ["!unset ENFILADE_CONFIG; HOME=$PWD enfilade connect $INVITATION --name dave --no-passphrase"],

    # What the status key can do comes last, because it would hide the effect of the rest.
    "signer": ["!timeout 1 enfilade signer --status 6s"],
    "document status": ["--withdraw-older --halt-policy carol --revoke-pcr11 $(printf %064d 1) --allow-outage", "--lift-halts --lift-revocations"],
    "halt": ["network", "node/n3"],
    "revoke": ["web-1", "n2 n3 n4"],
}

# They run as root on each of the leaver's nodes.
ON_HOST = {
    "node backup": ["--plaintext keys", "--data-only /tmp/data"],
    "node import": ["/root/early --allow-incomplete"],
    "collateral import": ["/etc/enfilade/node.yaml"],
    "node consent": ["--replace n4 --successor n5=$(printf %064d 1)"],
    "node tpm-check": ["reset", "off"],
    "node key": ["shop/key --policy carol"],
    "node attest": ["/etc/enfilade/node.yaml --vendor yubihsm"],
    "node post-quantum": [""],
    "node rotate": ["pin"],
    "node rotate pin": [""],
    "node rotate keys": [""],
    "node retire-keys": [""],
    "node destroy-keys": ["--yes --lose-secrets"],
    "node rotate mirror": [""],
    "node rotate identity": [""],
    "node join": ["n5 $INVITATION --address $(hostname -I | cut -d' ' -f1):7601 --region east --operator dave --dir squatter --wait 1s"],
    "node wait": ["--wait 1s"],
    "node stop": [""],
    "node start": ["--allow-outage"],
    "node move": ["--plaintext moved"],
    "node restore": ["keys --removed --lose-log --dir restored --wait 1s"],
    "network restore": ["/root/early --keys keys --dir network --allow-incomplete --wait 1s"],
    "node reset": ["", "n5 --dir squatter"],
}

HARMLESS = {
    "It only reads, and prints no value.": (
        "list", "secret list", "secret show", "secret history", "policy lint", "policy diff", "invite", "change list", "change show",
        "network status", "approve", "approve show", "audit explain", "audit verify", "audit status", "audit show", "audit tail", "audit receipt",
        "audit policy", "audit evidence", "audit report", "audit lookup", "audit export", "attestation list", "build check", "build list",
        "collateral list", "collateral missing", "device list", "chain generate"),
    "It works on local files, and asks no node.": (
        "agent files", "policy new", "policy reference", "policy test", "approve key", "attestation verify", "recover key", "recover show",
        "evidence show", "evidence verify", "device check", "device evidence", "device describe", "document show", "document key",
        "document vkey", "document verify", "chain show", "chain check"),
    "It writes a file that counts only with an inventory or a policy that the leaver cannot sign.": (
        "device vouch", "device renew", "device enroll local"),
    "It needs recovery keys, and the network has none.": ("recover request", "recover contribute", "recover open"),
    "It opens secrets as `secret get` does.": ("agent", "agent get"),
    "It concerns another network.": ("network found", "network init", "dev start", "dev stop"),
}


def commands():
    """Returns the commands that the programs have."""
    return re.findall(r'(?m)^(?:WORKLOAD|ADMIN)\(\w+, "([^"]+)"', (TOP / "orchestrator/cli/command_table.h").read_text())


def listed():
    return [*WITH_KEY, *ON_HOST, *(command for group in HARMLESS.values() for command in group)]


def lines(table):
    return [row[1:] if row.startswith("!") else f"enfilade {command} {row}" for command, rows in table.items() for row in rows]


@contextlib.contextmanager
def publishing(machine, options=""):
    """Within this context, a status key on that machine signs one status after the other, as fast as it can. Each halts the network."""
    job = machine.start(f"until test -e stop; do enfilade document status --halt-network {options} >/dev/null && echo published; done")
    until(lambda: job.output().count("published\n") > 1, 20, "the status key publishes")
    before = job.output().count("published\n")
    yield
    machine.run("touch stop")
    assert job.wait(code=None).out.count("published\n") > before + 1, "it has not published while the others worked"
