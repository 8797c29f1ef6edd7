# shellcheck shell=bash disable=SC2154
# air_gap.sh: continues air-gapped.md's "Set up the first node" in the same shell, with a workload and a policy that tokend checks.

documents=/etc/enfilade/documents tcti=swtpm:path=$PWD/tpm/socket

sign_status() { # OPTION…
    enfilade document status --config /etc/enfilade/operator.yaml --key status.pem --name example.net/status --out $documents/status.note "$@"
    systemctl reload enfilade-node
}

await_check() { # PATTERN: the check enforces, has never disagreed, and its report matches
    for _ in {1..180}; do
        ! enfilade node tpm-check --json | grep -E '"enforces":true,"disagreements":0,.*'"$1" || return 0
        sleep 1
    done
    enfilade node tpm-check
    return 1
}

opens_with_tpm() {
    rm -f /var/lib/enfilade-tokend/tpm-check/used-measured
    enfilade open unlock --config web-2.yaml | cmp - secret
    await_check '"name":"measured","state":"checked","used":true,"keys":\[\{"workload":"web-2"'
}

mkdir tpm
swtpm socket --tpm2 --daemon --tpmstate "dir=$PWD/tpm" --flags not-need-init,startup-clear \
    --server "type=unixio,path=$PWD/tpm/socket" --ctrl "type=unixio,path=$PWD/tpm/socket.ctrl"
enfilade device enroll local --id web-2 --out web-2 --ca-cert device-ca.pem --ca-key device-ca.key --inventory $documents/inventory.note --tcti "$tcti"
sign inventory web-2/inventory.yaml $documents/inventory.note
quote="{evidence: {format: tpm2, pcrs: [{index: 14, values: [\"$(printf %064d 0)\"]}]}}"
sed "s/^name: first/name: measured/; s/{device: enrolled}/$quote/" policy.yaml >measured.yaml
sign policy measured.yaml measured.note
sign owner-dba measured.note $documents/policy-measured.note

measured_id=$(openssl rand -hex 16)
sign_status
enfilade seal --config /etc/enfilade/operator.yaml --operation unlock --policy $documents/policy-measured.note --id "$measured_id" --stage gate:1:n1 \
    --owner-key owner-dba.pem --in secret --out "$documents/envelope-$measured_id.note"
systemctl reload enfilade-node
sed "s/$id/$measured_id/; s#web-1/#web-2/#g" client.yaml >web-2.yaml
echo "attester: {kind: tpm2, device: \"$tcti\"}" >>web-2.yaml
await_check '"name":"measured"'
opens_with_tpm

# The command needs nothing but the host's own documents.
enfilade node tpm-check reset
opens_with_tpm
enfilade node tpm-check off
enfilade node tpm-check on
opens_with_tpm

sign_status --revoke-device web-2
await_check '"name":"measured","state":"checked","used":true,"keys":\[\]'
enfilade open unlock --config client.yaml | cmp - secret
