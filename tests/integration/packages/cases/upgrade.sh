# shellcheck shell=bash disable=SC2154
# upgrade: a running node of the release before keeps its secret and its log through an upgrade to
# the packages, a reboot, a later package, and a purge.

serves() { # FOLDER: both services run the programs in it, the secret opens, the log has only grown
    on n1 <<S
eventually enfilade network status --config /etc/enfilade/operator.yaml
for unit in enfilade-{node,tokend}; do
    test "\$(readlink /proc/\$(systemctl show -P MainPID \$unit)/exe)" = $1/\$unit
done
S
    on n1 <<'S'
enfilade open unlock --config client.yaml | cmp - secret
enfilade audit verify --config /etc/enfilade/operator.yaml
rm -rf /tmp/export
runuser -u enfilade-node -- enfilade-node export --config /etc/enfilade/node.yaml --out /tmp/export
find /tmp/export -path '*/entries/*' -type f -exec cat {} + >entries.now
test -s entries.now
[ ! -e entries ] || cmp -n "$(stat -c %s entries)" entries entries.now
mv entries.now entries
S
}

old=$roots/$release/builder/$before
host n1 10.0.0.11
cp -r "$old/installed/usr/local" "$work/n1/root/usr/"
cp -r "$old/deploy" "$work/n1/root/root/"
on n1 <<'S'
apt-get satisfy softhsm2 openssl libtss2-esys-3.0.2-0 "$(dpkg-deb -f enfilade_*.deb Depends)" \
    "$(dpkg-deb -f enfilade-node_*.deb Depends | sed 's/enfilade ([^)]*), //')"
S
# Its own instructions; they leave the waiting to the reader.
# shellcheck disable=SC2016 # Markdown
sed -n '/^```sh$/,/^```$/p' "$old/deploy/README.md" |
    sed -E '/^(```|cmake --install)/d; s/^enfilade network status/eventually &/; /^enfilade open/d' | on n1
on n1 <<<'eventually enfilade open unlock --config client.yaml'
serves /usr/local/sbin

blocks reference/earlier-releases 'Upgrade from /usr/local' | on n1 | tee "$work/said"
grep -q 'in /usr/local hides' "$work/said"
on n1 <<'S'
test -z "$(find /usr/local -name '*enfilade*')"
S
serves /usr/sbin
power_off n1
boot n1
serves /usr/sbin

make_later_packages n1
on n1 <<'S'
pids=$(systemctl show -P MainPID enfilade-{node,tokend})
apt-get install ./enfilade{,-node}_*.deb | grep 'still running the previous version'
test "$(systemctl show -P MainPID enfilade-{node,tokend})" = "$pids"
test "$(systemctl is-enabled enfilade-node)" = enabled
enfilade open unlock --config client.yaml | cmp - secret
S
blocks upgrading 'Upgrade the nodes' | on n1
serves /usr/sbin

on n1 <<'S'
apt-get remove enfilade-node
test "$(systemctl is-active enfilade-{node,tokend} | sort -u)" = inactive
find /etc/enfilade /var/lib/enfilade-* -type f -exec sha256sum {} + >sums
apt-get purge enfilade-node enfilade libenfilade0 | tee said
test "$(grep -c '^enfilade-node: kept /' said)" = 3
sha256sum --quiet -c sums
test -z "$(find /etc/systemd /usr -name '*enfilade*')"
apt-get install ./enfilade{,-node}_*.deb
systemctl enable --now enfilade-tokend enfilade-node
S
serves /usr/sbin
