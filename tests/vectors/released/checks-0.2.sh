# checks-0.2.sh: the checks for the data of releases 0.1 and 0.2, which are networks of the quickstart. `open` sources this file.
# shellcheck shell=bash disable=SC2154 # `open` sets the variables

tpm=$top/deploy/examples/tpm
export ENFILADE_CONFIG=$d/net/client/client.yaml

stop_all() {
    "$top/deploy/localnet" stop "$d/net" >/dev/null 2>&1 || :
    "$tpm" stop "$d/tpm" || :
}
trap stop_all EXIT

"$tpm" start "$d/tpm" >/dev/null
"$tpm" measure "$d/tpm" 14 "$(cat kept/measured)"
back_then "$top/deploy/localnet" start "$d/net" >/dev/null

# Secrets and keys
if [ "$release" = 0.1 ]; then
    prints secret open unlock-db
else
    for name in unlock-db large pinned rotated tiered; do
        prints $name open $name
    done
    prints tiered open tiered --need class=secret
    prints approved open approved --wait-for-approval 0
    exits 3 open tiered --config "$d/net/client/revoked.yaml"

    back_then enfilade sign sign-key --in kept/message >signature
    openssl dgst -sha256 -verify kept/sign.pem -signature signature kept/message >/dev/null || fail "another key has signed"
    back_then enfilade decrypt decrypt-key --in kept/message.jwe | cmp - kept/message
fi

# Logs, receipts and exports
exits 0 audit verify
log_count=$(grep -c ': ok' answer)
for report in kept/report*.json; do
    exits 0 audit receipt "$report"
done
for exported in kept/export-*; do
    exits 0 audit verify "$exported"
done
[ -n "$(back_then enfilade audit show n1 --from 0 --count 1 | head -n 1)" ] || fail "the first entry of n1 is gone"

echo "release $release: its secrets open, and $log_count logs with their receipts and exports verify"
