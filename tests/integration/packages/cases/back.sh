# shellcheck shell=bash disable=SC2154,SC2016
# back: hosts with the packages of release 0.9 follow upgrading.md and go back, while they have the files of both releases.

old_debs=$roots/$release/debs-$previous

has_only() { # HOST VERSION PACKAGE…: these packages are installed in that version, and no other
    on "$1" <<<'dpkg-query -Wf "\${db:Status-Abbrev}\${Package} \${Version}\n" "*enfilade*"' | sed -n 's/^ii //p' | sort >"$work/installed"
    printf "%s $2+deb$release\n" "${@:3}" | sort | diff - "$work/installed"
}

both_run() { # VERSION
    has_only n1 "$1" enfilade enfilade-{bridge,disks,node,pkcs11} libenfilade{0,-dev}
    has_only web-1 "$1" enfilade-client
    on n1 <<'S'
runs() { test "/proc/$(systemctl show -P MainPID "$1")/exe" -ef "/usr/sbin/$1"; }
eventually runs enfilade-node
eventually runs enfilade-tokend
opens() { enfilade open unlock --config client.yaml | cmp - secret; }
eventually opens
enfilade audit verify --config /etc/enfilade/operator.yaml
S
}

debs=$old_debs host n1 10.0.0.11
on n1 <<<'apt-get install ./enfilade{,-bridge,-disks,-node,-pkcs11}_*.deb ./libenfilade*.deb softhsm2 openssl'
blocks guides/air-gapped 'Set up the first node' | on n1

# dpkg still lists a package that was removed, and the commands must not bring it back.
debs=$old_debs host web-1 10.0.0.20
on web-1 <<'S'
apt-get install ./enfilade{,-node}_*.deb
apt-get install ./enfilade-client_*.deb
dpkg-query -Wf '${db:Status-Abbrev}' enfilade-node | grep rc
S
both_run 0.9.0

for name in n1 web-1; do
    cp "$debs"/*.deb "$work/$name/root/root/"
    blocks upgrading 'Upgrade the nodes' | on $name
done
both_run "$(source_version)"

blocks upgrading 'Go back' | on n1
blocks upgrading 'Go back' | grep -v tpm-check | on web-1
both_run 0.9.0
