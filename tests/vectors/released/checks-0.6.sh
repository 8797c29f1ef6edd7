# checks-0.6.sh: the checks for the data of release 0.6, which is a development network with a team and an auditor. `open` sources this file.
# shellcheck shell=bash disable=SC2154 # `open` sets the variables

trap stop_development_network EXIT

# Prints how many releases the tokends of all nodes have recorded.
counted_releases() { cat dev/net/nodes/n?/counts | tr -d '\0' | awk '$1 != "began" { n += $4 } END { print n + 0 }'; }

exits 0 audit verify kept/team.proof --root "$(cat kept/root)"
[ "$(grep -c 'shop/by-.* web' answer)" = 3 ] || fail "the saved proof does not list its three walks"

counted_before=$(counted_releases)
[ "$counted_before" -ge 6 ] || fail "the archive lacks tokend's record"
eval "$(back_then enfilade dev start dev)"
for name in by-frank by-heidi; do
    prints $name open shop/$name --config web/client.yaml --wait=90s
done
[ "$(counted_releases)" -ge $((counted_before + 4)) ] || fail "tokend does not continue its record"

printf new | as frank secret put shop/new --policy team
! printf new | back_then enfilade secret put shop/new --policy team --config people/heidi/client.yaml >/dev/null 2>&1 ||
    fail "the revoked member can put a value"

as feed audit verify
as feed audit report --secret shop/by-frank
[ "$(grep -c 'from 127\.' answer)" -ge 3 ] || fail "the callers' addresses are gone"

feed_resumes_with 2

exits 0 node backup --check kept/data

echo "release $release: a team's secrets open, and a member's revocation, a proof, a feed's cursor, tokend's record and a backup are kept"
