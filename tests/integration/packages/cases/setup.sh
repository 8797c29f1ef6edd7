# shellcheck shell=bash disable=SC2154
# setup: the manual's page, each block on the hosts that its first line names; then what it promises.

host c1 10.0.0.10
for i in 1 2 3; do
    host n$i 10.0.0.1$i
done

# Blocks that follow one another on the same hosts share a shell.
awk -v to="$work/step" '
    /^```$/ { code = 0 }
    code && /^# on / && $0 != hosts { hosts = $0; step++ }
    code { print >sprintf("%s%02d", to, step) }
    /^```sh/ { code = 1 }' "$top/deploy/manual/setup.md"
for step in "$work"/step*; do
    IFS=', ' read -ra line <"$step"
    [ "${line[1]}" = on ] || die "a block of setup.md does not begin with '# on HOST'"
    for name in "${line[@]:2}"; do
        on "$name" <"$step"
    done
done

# Renewal works in its confinement, and its status reaches every node with no workload to bring it.
on c1 <<'S'
systemctl is-active enfilade-renew.timer
version() { sed -n 's/^version: //p' /etc/enfilade/documents/status.note; }
enfilade document status --config /etc/enfilade/operator.yaml --key /etc/enfilade/keys/status.pem \
    --name example.net/status --expires 2m --out /etc/enfilade/documents/status.note
short=$(version)
renews() { systemctl reset-failed; systemctl start enfilade-renew && test "$(version)" -gt "$short"; }
eventually renews
version >/srv/transfer/version
S
for name in n1 n2 n3 c1; do
    on $name <<'S'
export ENFILADE_CONFIG=/etc/enfilade/operator.yaml
has_status() { enfilade network status | grep "status $(cat /srv/transfer/version) until"; }
eventually has_status
code=0
enfilade audit verify || code=$?
test $code = "$(if [ "$(uname -n)" = c1 ]; then echo 4; else echo 0; fi)" # a configuration server has no log to verify
test -z "$(systemctl --failed --no-legend)"
test "$(systemctl show -P NRestarts enfilade-node)" = 0
S
done

# The timer runs at once after a boot, when the status may have expired.
power_off c1
boot c1
on c1 <<'S'
has_run() { test "$(systemctl show -P ExecMainExitTimestampMonotonic enfilade-renew)" -gt 0; }
eventually has_run
S

# One node is not enough; any two are, also after a reboot.
power_off n2
power_off n3
on n1 <<'S'
code=0
enfilade open unlock --config client.yaml >opened || code=$?
test $code = 4 -a ! -s opened
S
boot n3 # the host comes up, though its node waits for n2
boot n2
on n3 <<<'eventually systemctl is-active enfilade-node'
power_off n2
on n1 <<'S'
opens() { enfilade open unlock --config client.yaml | cmp - secret; }
eventually opens
S
