# shellcheck shell=bash disable=SC2154,SC2016
# setup: runs the manual's setup.md with the packages under systemd, and then reboots, rotates, restores and upgrades nodes.

# shellcheck source=tests/integration/packages/setup_page.sh
. "$top/tests/integration/packages/setup_page.sh"
follow_page

is_settled() { # HOST
    on "$1" <<'S'
eventually systemctl is-active enfilade-node
has_ended() { test "$(systemctl is-enabled enfilade-join) $(systemctl is-active enfilade-join)" = 'disabled inactive'; }
eventually has_ended
test -z "$(systemctl --failed --no-legend)"
test "$(systemctl show -P NRestarts enfilade-node)" = 0
test ! -e /etc/enfilade/founding.pem
test -z "$(grep -rl founding-root /etc/enfilade/documents)"
enfilade invite
S
}

# A signer's host also prints the line of its status key.
admit_again() { # NODE OPERATOR
    add "--nodes $1=$2" "$(line_of "$1" fingerprint; line_of "$1" key || :)"
    is_settled "$1"
}

opens
on c1 <<<'systemctl is-active enfilade-backup.timer'
for name in c1 n1 n2 n3 n4; do
    is_settled $name
done

# The list's program confines itself inside tokend's own sandbox, and only root can switch the check off.
enforces_tpm_check n1 n2 n3
on n1 <<'S'
for user in enfilade-{node,tokend}; do
    runuser -u $user -- touch /etc/enfilade/tpm-check-off && exit 1
done
enfilade node tpm-check off
enfilade node tpm-check on
S
on n3 <<<'enfilade node tpm-check reset'
enforces_tpm_check n1 n3

give_lease_to_c1
signer_is_confined c1
root_can_stop_releases c1

# The bridge and the collateral timer do their work in their confinement.
on people <<<'apt-get install ./libenfilade0_*.deb ./enfilade-bridge_*.deb'
run carol 'enfilade-bridge key shop/sops'
on web-1 <<'S'
apt-get install ./libenfilade0_*.deb ./enfilade-bridge_*.deb
(umask 077; echo 0123456789abcdef >/etc/enfilade/bridge/token)
echo 'ARGUMENTS=vault --listen 127.0.0.1:8210 --token-file /etc/enfilade/bridge/token --key shop/sops' >/etc/enfilade/bridge/sops.conf
systemctl enable --now enfilade-bridge@sops
exec 4<>/dev/tcp/127.0.0.1/8210
printf 'PUT /v1/transit/encrypt/shop/sops HTTP/1.1\r\nX-Vault-Token: 0123456789abcdef\r\nContent-Length: 20\r\n\r\n{"plaintext":"aGk="}' >&4
grep '"ciphertext":"vault:v' <&4
systemctl reload enfilade-bridge@sops
eventually sh -c 'journalctl -u enfilade-bridge@sops | grep "dropped all keys"'
test "$(systemctl show -P NRestarts enfilade-bridge@sops)" = 0
S
on c1 <<'S'
echo "OPTIONS=$(printf -- '--url=%s=http://127.0.0.1:9 ' amd intel intel-root nvidia nvidia-rim)" >/etc/enfilade/collateral.env
systemctl start enfilade-collateral
test -z "$(journalctl -u enfilade-collateral -o cat | grep -E '^enfilade(-collateral)?: ' || :)"
S

# The issuer's timer reaches the nodes with the key that root has made. They refuse it with exit code 3, because no policy lists it.
run web-1 'enfilade connect INVITATION --config /var/lib/enfilade-issuer/client.yaml --name publisher --no-passphrase'
on web-1 <<'S'
echo '{"keys": [{"kty": "EC", "crv": "P-256", "kid": "1", "x": "KW7lDR_FkAUUGvFEZhi2kGDu81ii7Vd4JnvOvNzVs9Y",
    "y": "tLcVBRoDrhp6s9KGkidMUl8G2t1SNjQjrgCuuQBJ7yE"}]}' >/srv/jwks.json
printf '#!/bin/sh\ncp "$2" "$4"\n' >/usr/local/bin/curl # the hosts have no issuer to download from
chmod 755 /usr/local/bin/curl /srv/jwks.json
printf 'ISSUER=https://issuer.example\nJWKS_URL=/srv/jwks.json\n' >/etc/enfilade/issuer-test.env
systemctl start enfilade-issuer@test.timer
eventually systemctl is-failed enfilade-issuer@test
journalctl -u enfilade-issuer@test
test "$(systemctl show -P ExecMainStatus enfilade-issuer@test)" = 3
systemctl stop enfilade-issuer@test.timer
systemctl reset-failed
rm /usr/local/bin/curl
S

# The audit's service feeds the journal with a key that is only an auditor's. setup.md's feed on c1 has the name audit-feed.
run web-1 'enfilade connect INVITATION --config /var/lib/enfilade-audit/client.yaml --name web-feed --no-passphrase'
add '--auditors web-feed' "$(line_of web-feed key)"
on web-1 <<'S'
is_auditor() { enfilade audit status --config /var/lib/enfilade-audit/client.yaml; }
eventually is_auditor
systemctl start enfilade-audit
has_grant() { enfilade secret get shop/db && journalctl -u enfilade-audit -o cat | grep '"event":"grant".*"secret":"shop/db"'; }
eventually has_grant
test "$(systemctl show -P NRestarts enfilade-audit)" = 0
S

run n1 'enfilade node rotate identity'
admit_again n1 alice
on n1 <<<'enfilade node rotate pin'
run n1 'enfilade node rotate mirror'
admit_again n1 alice

on n2 <<'S'
enfilade node backup --plaintext backup
enfilade node stop
rm -r /etc/enfilade /var/cache/enfilade /var/lib/enfilade-{node,tokend}
S
run n2 'enfilade node restore backup'
admit_again n2 bob

# The restored standby takes over in its confinement. It is then stopped, so that c1 gets the lease after its boot.
on c1 <<<'systemctl stop enfilade-signer'
signer_is_active n2
on n2 <<'S'
test "$(stat -c %U "/proc/$(systemctl show -P MainPID enfilade-signer)")" = enfilade-signer
systemctl stop enfilade-signer
S

# Everything starts after a boot, and the signer works in its confinement.
for name in c1 n3; do
    power_off $name
    boot $name
    is_settled $name
done
on c1 <<'S'
has_lease() { journalctl --boot --unit enfilade-signer | grep 'active as'; }
eventually has_lease
test "$(systemctl show -P NRestarts enfilade-signer)" = 0
S

# The commands of upgrading.md leave no service on the earlier program, not even the signer.
make_later_packages c1
blocks upgrading 'Upgrade the hosts' | on c1
on c1 <<'S'
runs() { test "/proc/$(systemctl show -P MainPID "$1")/exe" -ef "$(command -v "$2")"; } # UNIT PROGRAM
eventually runs enfilade-node enfilade-node
eventually runs enfilade-signer enfilade-admin
S
enforces_tpm_check n1 n2 n3 # after a rotation, a restore and a reboot

# A purge keeps the node's keys and data, with which it serves again.
on n4 <<'S'
apt-get remove enfilade-node
test "$(systemctl is-active enfilade-{node,tokend} | sort -u)" = inactive
find /etc/enfilade /var/lib/enfilade-* -type f -exec sha256sum {} + >sums
apt-get purge enfilade-node enfilade | tee said
test "$(grep -c '^enfilade-node: kept /' said)" = 3
sha256sum --quiet -c sums
apt-get install ./enfilade{,-node}_*.deb
systemctl enable --now enfilade-tokend enfilade-node
enfilade audit verify --config /etc/enfilade/operator.yaml 2>said && exit 1
grep 'enfilade node start' said # which fills the cache again
enfilade node start
eventually enfilade audit verify --config /etc/enfilade/operator.yaml
S
power_off n4
opens
