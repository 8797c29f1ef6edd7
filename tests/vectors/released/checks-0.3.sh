# checks-0.3.sh: the checks for the data of release 0.3, which has two development networks. `open` sources this file.
# shellcheck shell=bash disable=SC2154 # `open` sets the variables

trap 'enfilade dev stop "$d/plain" 2>/dev/null || :; stop_replaced_network' EXIT

# The network that is as `enfilade dev` made it
eval "$(back_then enfilade dev start plain)"
[ "$(back_then enfilade secret get shop/db)" = 'open sesame' ] || fail "the development network has lost its secret"
enfilade dev stop plain 2>/dev/null

start_replaced_network
exits 0 open shop/db --wait=90s

# Versions, withdrawals, a large value and a directory
prints shop-db secret get shop/db
prints shop-db@2 secret get shop/db --version 2
prints shop-large secret get shop/large
prints shop-lasting secret get shop/lasting
exits 3 secret get shop/db --version 1
exits 2 secret get shop/gone
exits 0 secret get shop/tree --to tree
diff -r kept/tree tree

# A removed name can be used again, and its earlier version stays closed.
printf again | exits 0 secret put shop/gone --policy default
[ "$(back_then enfilade secret get shop/gone)" = again ] || fail "a removed name cannot be used again"
exits 3 secret get shop/gone --version 1

bridge_decrypts_ciphertexts

# A build statement, a pending change, receipts and an export
exits 0 build list
grep -qw 41 answer || fail "the build statement is gone"
exits 0 change sign "$(cat kept/pending)" --key dev/net/keys/policy.pem
exits 0 change sign "$(cat kept/pending)"
for report in kept/report*.json; do
    exits 0 audit receipt "$report"
done
exits 0 audit verify kept/export-n5

# With only one of the original members left, the rebuilt share at n5 is needed.
for node in $(head -n 2 <<<"$members"); do
    kill "$(cat "dev/run/$node.pid")"
done
prints shop-lasting secret get shop/lasting

# The recovery keys open their copy.
exits 0 recover request kept/copies --secret shop/lasting --reason kept --out request
fingerprint=$(sha256sum request/request.txt | cut -c1-32)
for holder in rita tom; do
    exits 0 recover contribute request/request.txt --key kept/$holder.pem --fingerprint "$fingerprint" --out $holder.txt
done
prints shop-lasting recover open request rita.txt tom.txt

echo "release $release: its secrets, withdrawals, ciphertexts, rebuilt share, recovery copies, build and pending change work"
