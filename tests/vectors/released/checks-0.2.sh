# checks-0.2.sh: the checks for the data of releases 0.1 and 0.2, which are networks of the quickstart. `open` sources this file.
# shellcheck shell=bash disable=SC2154 # `open` sets the variables

trap stop_quickstart_network EXIT
start_quickstart_network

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
