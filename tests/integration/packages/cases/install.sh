# shellcheck shell=bash disable=SC2154
# install: each package brings what it needs, starts nothing, and leaves no file when it was not used.

host fresh 10.0.0.11
on fresh <<'S'
apt-get install ./enfilade-client_*.deb ./enfilade-disks_*.deb
test "$(echo /usr/bin/enfilade*)" = "/usr/bin/enfilade /usr/bin/enfilade-fleet"
enfilade enroll --help >/dev/null
enfilade secret list 2>&1 | grep 'Install the package' || test "${PIPESTATUS[*]}" = '2 0'
systemd-analyze verify --man=no enfilade-agent.service
apt-get install --purge ./enfilade_*.deb
enfilade secret list --help >/dev/null
for program in /usr/bin/enfilade*; do "$program" --help >/dev/null; done
systemd-analyze verify --man=no enfilade-audit.service
test "$(systemctl is-enabled enfilade-audit)" = disabled
test -z "$(getent group enfilade)"
test -d /etc/enfilade
test "$(systemctl is-enabled enfilade-agent) $(systemctl is-active enfilade-agent)" = 'disabled inactive'
systemctl start enfilade-agent || : # its confinement lets it come as far as its configuration
eventually sh -c 'journalctl -u enfilade-agent | grep /etc/enfilade/agent.yaml'
systemctl reset-failed enfilade-agent
rmdir /var/lib/enfilade-agent
clevis-encrypt-enfilade '{"secret": "disk"}' 2>&1 | grep client.yaml || test "${PIPESTATUS[*]}" = '2 0'
test -x /lib/cryptsetup/scripts/decrypt_enfilade
test -x /usr/lib/enfilade/clevis/clevis-luks-list
S
on fresh <<<'apt-get install ./enfilade_*.deb ./enfilade-node_*.deb'
on fresh <<'S'
for unit in enfilade-{node,tokend}; do
    test "$(stat -c '%a %U %G' /var/lib/$unit)" = "700 $unit enfilade"
done
test "$(id -Gn enfilade-signer)" = enfilade-signer
for unit in enfilade-{node.service,tokend.service,join.service,signer.service,renew.timer}; do
    test "$(systemctl is-enabled $unit) $(systemctl is-active $unit)" = 'disabled inactive'
    systemd-analyze verify --man=no $unit
done
dpkg-query -W -f '${Depends}' enfilade-node | grep -w libseccomp2 # systemd needs it too, so the host has it in any case
enfilade-tpm-list --help >/dev/null
for program in /usr/{bin,sbin}/enfilade*; do
    ls /usr/share/man/man?/"${program##*/}".[18].gz
    grep -qI . "$program" || ls /usr/share/bash-completion/completions/"${program##*/}" # the scripts have no completion
done
for file in {node,tokend,client,spec}.yaml; do
    ls /usr/share/man/man5/enfilade-$file.5.gz /usr/share/doc/enfilade/examples/$file
done
ls /usr/share/doc/enfilade/changes.md
ls /usr/share/enfilade/monitoring/{alerts.yml,prometheus.yml,dashboard.json}
apt-get install ./libenfilade0_*.deb ./enfilade-bridge_*.deb
echo 'ARGUMENTS=kms --socket /run/enfilade-bridge/kms/socket --key shop/kubernetes' >/etc/enfilade/bridge/kms.conf
systemctl start enfilade-bridge@kms || : # its confinement lets it come as far as its configuration
eventually sh -c 'journalctl -u enfilade-bridge@kms | grep /etc/enfilade/client.yaml'
systemctl reset-failed enfilade-bridge@kms
rm -d /etc/enfilade/bridge/kms.conf /var/lib/enfilade-agent
apt-get purge enfilade-bridge libenfilade0 enfilade-node enfilade-disks enfilade
test -z "$(find /etc /usr /var/lib -name '*enfilade*')"
S

layer developer builder
# shellcheck disable=SC2016 # expanded there
root_run "$work/developer/root" env -C /root sh -exc '
    dpkg -i libenfilade*.deb
    cp /usr/share/doc/libenfilade-dev/examples/workload.c .
    cc workload.c $(pkg-config --cflags --libs enfilade) -o workload
    ./workload missing.yaml unlock 2>&1 | grep missing.yaml
    printf "%s\n" "cmake_minimum_required(VERSION 3.20)" "project(w C)" "find_package(enfilade REQUIRED)" \
        "add_executable(w workload.c)" "target_link_libraries(w enfilade::enfilade)" >CMakeLists.txt
    cmake -G Ninja -B build
    ninja -C build
    dpkg --purge libenfilade-dev libenfilade0
    test -z "$(find /usr -name "*enfilade*")"'
