# shellcheck shell=bash disable=SC2154
# lifecycle.sh: adds, rotates, moves, restores and replaces nodes with files, on hosts under systemd.
# The host `a` is signer, workload and node n1. /srv/transfer stands for the files that people carry.

entry='--documents /srv/transfer/documents --out /srv/transfer/node.entry'

join_node() { # HOST ARGUMENTS
    on "$1" <<<"enfilade node join $2 --root-hash $root_hash $entry"
}

restore() { # HOST
    on "$1" <<<"enfilade node restore /srv/transfer/n2 --address 10.0.0.22:7600 $entry"
}

change_roster() { # COMMAND
    on a <<H
enfilade node $1 --config operator.yaml --keys keys
cp -r documents /srv/transfer/
H
}

start() { # HOST
    on a <<<'enfilade node start --documents /srv/transfer/documents'
    on "$1" <<<'enfilade node start --documents /srv/transfer/documents'
}

admit() { # HOST
    change_roster 'admit /srv/transfer/node.entry'
    start "$1"
}

holds() {
    on a <<'H'
eventually enfilade open unlock --config net/client/client.yaml
enfilade open unlock --config net/client/client.yaml | cmp - secret
enfilade audit verify --config /etc/enfilade/operator.yaml
enfilade audit evidence --config /etc/enfilade/operator.yaml
H
}

seal() { # GENERATION NODE
    on a <<H
enfilade seal --config net/client/client.yaml --operation unlock --generation $1 --in secret \
    --policy documents/policy-default.note --stage gate:1:n1 --stage vault:1:$2 \
    --owner-key keys/owner-owner.pem --out documents/envelope.note
H
}

erase() { # HOST
    on "$1" <<'H'
systemctl disable --now enfilade-node enfilade-tokend
rm -rf /etc/enfilade /var/lib/enfilade-{node,tokend}
H
}

host a 10.0.0.11
host b 10.0.0.12
host c 10.0.0.22
ip -n b address add 10.0.0.10/24 dev eth0
for name in a b c; do
    on $name <<<'apt-get install ./enfilade_*.deb ./enfilade-node_*.deb softhsm2'
done

# The first node moves from a plain folder into the installed places.
on a <<'H'
cat >spec.yaml <<Y
enfilade: spec/v1
network: example.net
devices: [web-1]
nodes:
  - {name: n1, role: hsm, address: "10.0.0.11:7600", region: west, operator: op1}
policy: policy.yaml
Y
cat >policy.yaml <<Y
enfilade: policy/v1
network: @network@
name: default
version: 1
issued: @issued@
expires: @expires@
operations: [unlock]
owners: ["@owner:owner@"]
chain_lifetime_s: 86400
stages:
  - {name: gate, need: 1, audit: confirmed, factors: {device: enrolled}}
  - {name: vault, need: 1, audit: confirmed, factors: {device: enrolled}}
Y
enfilade network init net --from spec.yaml
mv net/client/documents net/keys .
ln -s ~/documents net/client/
enfilade node move n1 --dir net/nodes/n1
(umask 077 && enfilade node restore n1 --documents documents --lose-log --out /srv/transfer/node.entry)
cp /etc/enfilade/operator.yaml .
echo 'open sesame' >secret
H
root_hash=$(on a <<<'enfilade document show --hash documents/root.note')
admit a

join_node b 'n2 --address 10.0.0.12:7600 --region east --operator op2'
admit b
seal 1 n2
holds

on b <<H
enfilade node rotate pin
enfilade node rotate mirror $entry
H
admit b
holds

on b <<<'enfilade node move /srv/transfer/n2'
on b <<<'! systemctl start enfilade-node'
restore c
admit c
holds

on c <<<'rm -r /srv/transfer/n2'
on c <<<'enfilade node backup /srv/transfer/n2'
erase c
restore c
admit c
holds

erase c
join_node c 'n3 --address 10.0.0.22:7600 --region east --operator op2'
change_roster 'admit /srv/transfer/node.entry --replace n2 --lose-secrets' # n2 was alone in its stage
change_roster 'remove n2 --lose-secrets'
start c
seal 2 n3
holds

erase b
join_node b 'c1 --role config --address 10.0.0.10:7600 --region west --operator op1'
admit b
on b <<<'enfilade node rotate identity --out /srv/transfer/node.entry'
admit b
holds
