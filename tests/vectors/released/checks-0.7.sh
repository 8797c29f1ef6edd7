# checks-0.7.sh: the checks for the data of release 0.7, which is the network of setup.md with three people. `open` sources this file.
# shellcheck shell=bash disable=SC2154 # `open` sets the variables

trap stop_setup_network EXIT
web=(--config workloads/web-1/client.yaml)

check_secrets() {
    prints db@3 open shop/db "${web[@]}" --wait=90s
    prints db@2 open shop/db --version 2 "${web[@]}" --wait=90s
    prints dated open shop/dated "${web[@]}" --wait=90s
    imported_key_signs "${web[@]}"

    is_closed shop/db --version 1 "${web[@]}"
    is_closed shop/removed "${web[@]}"
    exits 3 secret get shop/db --config workloads/web-2/client.yaml # the standby signer's key has revoked it
}

# shellcheck disable=SC2046 # each file has several options
exits 0 audit verify kept/week.proof $(cat kept/question kept/hashes)
grep -q 'web-1.*shop/db\|shop/db.*web-1' answer || fail "the saved proof does not name its openings"

start_tpms
start_hosts c1 n1 n2 n3 n4

# The logs still have the names of the old openings, and the old signature.
as feed audit verify
as feed audit report --workload web-1 --outcome granted --json
[ "$(grep -o '"shop/[a-z]*"' answer | sort -u | wc -l)" = 3 ] || fail "the report lacks old openings"
as feed audit lookup --secret shop/release --signature kept/message.sig

check_secrets
feed_resumes_with 4

as carol secret show shop/release
grep -qw imported answer || fail "the key is no longer marked as imported"
as bob secret restore shop/removed
prints removed open shop/removed "${web[@]}" --wait=90s

# The record of the network file lets that file change the root, until the waiting change has been applied.
sed -i 's/^auditors:.*/auditors: [feed, bob]/' plan/network.yaml
cp -r plan copy
as carol plan plan/network.yaml --out edit.change
as bob change sign --yes
exits 2 plan copy/network.yaml --allow-removals --out undo.change --config people/carol/client.yaml

for backup in data keys-n2 keys-n3; do
    exits 0 node backup --check "kept/$backup"
done

# Eleven years later c1 is dead, and nobody has signed anything. The standby signer renews the status, and only shop/dated has expired.
stop_hosts
original_offset=$FAKETIME
FAKETIME=$(printf '%+d' $((original_offset + 11 * 366 * 86400)))
start_hosts n1 n2 n3 n4
prints db@3 open shop/db "${web[@]}" --wait=90s
imported_key_signs "${web[@]}"
is_closed shop/dated "${web[@]}"
stop_hosts
stop_tpms
FAKETIME=$original_offset

restore_setup_hosts c1 n1 n2 n3 n4
start_tpms
check_secrets

echo "release $release: the secrets and an imported key work, also after 11 years without c1 and after a restore," \
    "and a proof, a feed's cursor, a file's record and a waiting change are kept"
