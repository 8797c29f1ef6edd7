# checks-0.6-dates.sh: the checks for a network whose documents have the dates that release 0.6 gave by default. `open` sources this file.
# shellcheck shell=bash disable=SC2154,SC2016 # `open` sets the variables, and the advice has backticks

trap stop_setup_network EXIT
web=(--config workloads/web-1/client.yaml)

# restart_after DAYS: the network runs again that many days after it was made
original_offset=$FAKETIME
restart_after() {
    stop_hosts
    FAKETIME=$(printf '%+d' $((original_offset + $1 * 86400)))
    start_hosts c1 n1 n2 n3 n4
}

# says PATTERN PERSON ARGUMENT...: the output of this person's command matches, whatever its exit code is
says() { { output_of "${@:2}" && cat errors; } | tr '\n' ' ' >answer && grep -q -- "$1" answer; }

start_hosts c1 n1 n2 n3 n4
prints shop-db open shop/db --wait=90s "${web[@]}"
prints shop-chosen secret get shop/chosen "${web[@]}"

has_finding alice document-date-unchosen || fail "status does not report the dates of the documents"
has_finding alice secret-date-unchosen || fail "status does not report the date of shop/db"
says 'the root, the roster, the inventory, policy frank .*`enfilade plan --renew`' alice network status || fail "the advice for the documents is missing"
says 'secret shop/db .*`enfilade renew --keep-dates`' alice network status || fail "the advice for shop/db is missing"
eventually "the signer does not propose the renewal" json_of alice 'len(it["changes"]) == 1' change list

# Nobody follows the advice until the root, the roster and the inventory have expired.
restart_after 426
is_closed shop/db "${web[@]}"
eventually "status does not name the cure" says '`enfilade plan --renew`' alice network status

as alice plan --renew --sign --yes --json
change=$(grep -om1 '"id": *"[0-9a-f]*"' answer | head -n 1 | cut -d'"' -f4)
for person in bob frank; do
    as $person change sign "$change" --yes
done
prints shop-db open shop/db --wait=90s "${web[@]}"
as frank renew --keep-dates
eventually "status still reports the date of shop/db" lacks_finding alice secret-date-unchosen
says 'the root, the roster' alice network status && fail "status still reports the dates of the documents"

# The nodes' identities have expired too, and only the date that Frank chose closes a secret.
restart_after 3700
prints shop-db open shop/db --wait=90s "${web[@]}"
is_closed shop/chosen "${web[@]}"

echo "release $release: status reports the dates that nobody chose, and its advice removes them, also after they have passed"
