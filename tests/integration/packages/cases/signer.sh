# shellcheck shell=bash disable=SC2154,SC2016
# signer: the signer keeps working under its own user through what operators do.

# shellcheck source=tests/integration/packages/setup_page.sh
. "$top/tests/integration/packages/setup_page.sh"

signer_runs_as() { # HOST USER
    signer_is_active "$1"
    on "$1" <<<"test \"\$(stat -c %U /proc/\$(systemctl show -P MainPID enfilade-signer))\" = $2"
}

change_network() { # SED-SCRIPT
    on c1 <<<'enfilade plan --export network.yaml'
    sed -Ei "$1" "$work/c1/root/root/network.yaml"
    run c1 'enfilade plan network.yaml'
    run bob 'enfilade change sign CHANGE'
    run carol 'enfilade change sign CHANGE'
}

follow_page
opens
on n2 <<<'systemctl disable --now enfilade-signer' # so that c1 gets the lease back after each restart

shorten_status c1
signer_is_confined c1
signer_renews c1

# Root's commands ignore the signer's cache, a start writes nothing through the links in it, and it can be deleted.
on c1 <<'S'
systemctl stop enfilade-signer
echo intact >/root/target
setpriv --reuid=enfilade-signer --regid=enfilade-signer --clear-groups sh -ec 'cd /var/cache/enfilade-signer
    for file in *.note root-roster.note; do ln -sf /root/target "$file"; done'
enfilade halt node/n4
systemctl start enfilade-signer || :
test "$(stat -c %U /root/target) $(cat /root/target)" = 'root intact'
systemctl stop enfilade-signer
rm -r /var/cache/enfilade-signer
systemctl start enfilade-signer
S
signer_is_confined c1
signer_renews c1
lift --lift-halt node/n4

# A standby takes over.
host c2 10.0.0.21
on c2 <<<'apt-get install ./enfilade_*.deb ./enfilade-node_*.deb'
run c1 'enfilade invite'
run c2 'enfilade node join c2 INVITATION --role config --status-key --address 10.0.0.21:7600 --region east --operator bob'
add '--nodes c2=bob --signers c2' "$(line_of c2 key && line_of c2 fingerprint)"
on c2 <<<'eventually systemctl is-active enfilade-node'
on c1 <<<'systemctl stop enfilade-signer'
shorten_status c2
signer_is_confined c2
signer_renews c2

# c1 gets a new status key, which a restart passes to the service.
old_key=$(last_said 'example.net/c1\+[\w+/]+')
run c1 'enfilade document key --name example.net/c1 new.pem'
change_network "s|^  - .name: c1, key.*|  - {name: c1, key: $(last_said 'example.net/c1\+\S+')}|
s|^removed:.*|removed: [key/$old_key]|"
on c1 <<<'mv new.pem /etc/enfilade/keys/status.pem && systemctl restart enfilade-signer'
on c2 <<<'systemctl stop enfilade-signer'
signer_renews c1

# The status key moves into a token.
drop_ins=/etc/systemd/system/enfilade-signer.service.d
on c1 <<'S'
cp -p /etc/enfilade/keys/status.pem new.pem
umask 077
mkdir /srv/tokens
printf 123456 >/etc/enfilade/keys/status.pin
(umask 022 && echo 'directories.tokendir = /srv/tokens' >/srv/softhsm2.conf)
export SOFTHSM2_CONF=/srv/softhsm2.conf
softhsm2-util --init-token --free --label status --pin 123456 --so-pin 123456
softhsm2-util --import new.pem --token status --label status --id 01 --pin 123456
echo 'pkcs11:token=status;object=status?module-path=/usr/lib/softhsm/libsofthsm2.so&pin-source=/etc/enfilade/keys/status.pin' \
    >/etc/enfilade/keys/status.pem
printf '[Service]\nEnvironment=SOFTHSM2_CONF=/srv/softhsm2.conf\nReadWritePaths=/srv/tokens\n' \
    >/etc/systemd/system/enfilade-signer.service.d/token.conf
S

# With the PIN file as a credential, and access to the token, it runs as its own user.
on c1 <<S
cat >>$drop_ins/token.conf <<Y
LoadCredential=status.pin:/etc/enfilade/keys/status.pin
BindReadOnlyPaths=%d/status.pin:/etc/enfilade/keys/status.pin
Y
systemctl stop enfilade-signer
chown -R enfilade-signer: /srv/tokens
systemctl daemon-reload
systemctl start enfilade-signer
S
signer_runs_as c1 enfilade-signer
signer_renews c1
on c1 <<<"mv new.pem /etc/enfilade/keys/status.pem && rm /etc/enfilade/keys/status.pin $drop_ins/{token,override}.conf && systemctl daemon-reload"

# After a restore that gives every node a new address, only root's cache tells the signer where they are.
nodes=(c1 n1 n2 n3 n4) backups=/srv/transfer/backups restoring=()
on c1 <<<"systemctl restart enfilade-signer && { enfilade node backup --data-only /dev/shm/data || [ \$? = 2 ]; } && cp -r /dev/shm/data $backups"
power_off c2
for name in "${nodes[@]}"; do
    on "$name" <<<'systemctl stop enfilade-node'
done
for i in "${!nodes[@]}"; do
    ip -n "${nodes[i]}" address add "10.0.0.3$i/24" dev eth0
    on "${nodes[i]}" <<<"enfilade network restore $backups --address 10.0.0.3$i:7600" &
    restoring+=($!)
    eventually test -e "$work/transfer/backups/${nodes[i]}.entry"
done
run c1 "enfilade plan --restore $backups --without c2 --sign --yes"
chmod -R a+rwX "$work/transfer/backups"
run alice "enfilade change sign $backups/restore.change"
run bob "enfilade change sign $backups/restore.change"
for pid in "${restoring[@]}"; do
    wait "$pid"
done
shorten_status c1
give_lease_to_c1
signer_is_confined c1
signer_renews c1

# A purge removes both caches, and keeps the key and the operator's drop-in.
on c1 <<S
apt-get purge enfilade-node
test -z "\$(find /var/cache -name 'enfilade*')"
test "\$(ls $drop_ins)" = override.conf
test -s /etc/enfilade/keys/status.pem
S
