# shellcheck shell=bash disable=SC2154
# offline: sets up the first node as the manual's air-gapped.md describes, and tests the TPM check and the renewal timer.

host n1 10.0.0.11
on n1 <<<'apt-get install ./enfilade_*.deb ./enfilade-node_*.deb softhsm2 openssl swtpm'
{ blocks guides/air-gapped 'Set up the first node' && cat "$top/tests/integration/tpm_check/air_gap.sh"; } | on n1

# Renewal works in its confinement, and the node takes the new status.
on n1 <<'S'
export ENFILADE_CONFIG=/etc/enfilade/operator.yaml
systemctl is-active enfilade-renew.timer
version() { sed -n 's/^version: //p' /etc/enfilade/documents/status.note; }
enfilade document status --key /etc/enfilade/keys/status.pem --name example.net/status --expires 2m \
    --out /etc/enfilade/documents/status.note
short=$(version)
renews() { systemctl reset-failed; systemctl start enfilade-renew && test "$(version)" -gt "$short"; }
eventually renews
has_status() { enfilade network status | grep "status $(version) until"; }
eventually has_status
enfilade audit verify
test -z "$(systemctl --failed --no-legend)"
test "$(systemctl show -P NRestarts enfilade-node)" = 0
S

# The timer runs at once after a boot, when the status may have expired.
power_off n1
boot n1
on n1 <<'S'
has_run() { test "$(systemctl show -P ExecMainExitTimestampMonotonic enfilade-renew)" -gt 0; }
eventually has_run
opens() { enfilade open unlock --config client.yaml | cmp - secret; }
eventually opens
S
