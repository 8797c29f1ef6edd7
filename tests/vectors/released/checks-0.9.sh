# checks-0.9.sh: the checks for the data of releases 0.9 to 0.11, whose networks have the same history. `open` sources this file.
# shellcheck shell=bash disable=SC2154,SC2034 # `open` sets and reads the variables

trap stop_setup_network EXIT
hosts=(c1 n1 n2 n3 n4 n6)
restore_signers=(alice carol)
web=(--config workloads/web-1/client.yaml)

# succeeds PERSON ARGUMENT...: like `as`, but a failure does not end the test
succeeds() { back_then enfilade "${@:2}" --config "people/$1/client.yaml" >answer 2>&1 </dev/null; }

# nodes_are NODE...: the network has exactly these nodes, and all serve at level 9 or higher
nodes_are() {
    json_of feed "it['network_level'] >= 9 and all(row['state'] == 'serving' for row in it['nodes'])
        and sorted(row['node'] for row in it['nodes']) == '$*'.split()" network status
}

# The approval of the FIDO2 key is not enough without that of the card.
break_glass() {
    ask_for_glass laptop
    as alice approve yes "$(cat request)" </dev/null
    eventually "the request does not wait with only Alice's approval" request_is_approved_by alice
    [ ! -s glass ] || fail "glass/root opens with one approval"

    as carol approve yes "$(cat request)" </dev/null
    await_glass
}

# shop/api@1 is under the old policy, and has the signature of Carol's former key. Her card has resealed both versions 2, and has put shop/tls.
# The writer ci has put shop/token. shop/meanwhile was put during the abandoned replacement.
check_secrets() {
    local name
    prints shop-db@2 open shop/db --wait=90s "${web[@]}"
    prints shop-db@2 secret get shop/db --version 2 "${web[@]}"
    prints shop-api@1 secret get shop/api --version 1 "${web[@]}"
    prints shop-api@2 secret get shop/api --version 2 "${web[@]}"
    for name in tls token meanwhile; do
        prints shop-$name secret get shop/$name "${web[@]}"
    done

    exits 3 secret get shop/db --version 1 "${web[@]}" # the card has withdrawn it
    exits 3 secret get shop/db --config workloads/laptop/client.yaml
    json_of alice '[row["name"] for row in it["secrets"]] == ["glass/root"]' secret list glass/ ||
        fail "glass/gone, which the FIDO2 key has removed, is back"
    break_glass

    if [ "$release" = 0.11 ]; then # web-8 is the fleet's revoked machine
        prints web-key secret get web/key --wait=30s --config workloads/web-7/client.yaml
        exits 3 secret get web/key --json --config workloads/web-8/client.yaml
        grep -q '"error":"revoked"' answer || fail "web-8 is refused, but not as revoked: $(tail -n 1 answer)"
    fi
}

# shellcheck disable=SC2046 # each file has several options
exits 0 audit verify kept/week.proof $(cat kept/question kept/hashes)
grep -q 'laptop.*glass/root\|glass/root.*laptop' answer || fail "the saved proof does not name its opening"

start_devices
start_tpms
start_hosts "${hosts[@]}"
eventually "the network is not at level 9 with ${hosts[*]} serving" nodes_are "${hosts[@]}"

as feed audit verify
as alice audit report --secret glass/root --outcome granted --json
json_of alice '[all(word in json.dumps(row) for word in ("laptop", "alice", "carol", "db-1 does not boot"))
    for row in it if row.get("outcome") == "granted"] == [True]' audit report --secret glass/root --outcome granted ||
    fail "the report does not name the old opening with both approvers"
as feed audit report --follow --since "$(cat kept/since)" --until "$(cat kept/made)"
check_secrets

if [ "$release" != 0.9 ]; then
    json_of alice 'any(all(word in json.dumps(row) for word in ("just curious", "bob", "no ticket")) for row in it)' audit report --secret glass/root ||
        fail "the report does not have Bob's refusal with his comment"
    json_of bob '"lost" in json.dumps(it)' change list --all || fail "no change is listed as lost"
    as carol secret restore shop/removed </dev/null
    prints shop-removed secret get shop/removed --wait=30s "${web[@]}"
fi

# The card still puts a long value, which gets the fitted policy.
head -c 1700 /dev/urandom >value
sha256sum <value | cut -c1-64 >kept/shop-new.sha256
as carol secret put shop/new --from value </dev/null
prints shop-new secret get shop/new "${web[@]}"
json_of carol 'it["versions"][0]["policy"] == "shop"' secret show shop/new || fail "a new name of shop/ does not get the fitted policy"

# The replacement of n4 still waits for its repair, and ends by itself after it. Then n1 and n6 open a secret, although n1 was about to be
# replaced once.
output_of alice repair --json |
    python3 -c 'import json, sys; print(*(row["command"] + " --dir hosts/" + row["node"] for row in json.load(sys.stdin)["consents"]), sep="\n")' >consents
back_then bash -e consents >answer 2>&1 </dev/null || fail "a consent fails: $(tail -n 1 answer)"
eventually "the repair does not succeed" succeeds alice repair
eventually "the waiting replacement does not remove n4" nodes_are c1 n1 n2 n3 n6
prints shop-tls secret get shop/tls --need regions=west,coast --wait=30s "${web[@]}"

# The policy of pay/ still waits for Erin, who needs nobody else to sign it.
exits 3 secret put pay/key --from value --config people/erin/client.yaml </dev/null
as erin add --team pay/=erin </dev/null
eventually "Erin cannot put a secret after her signature" succeeds erin secret put pay/key --from value
stop_hosts
stop_tpms

restore_setup_hosts "${hosts[@]}"
start_tpms
check_secrets

echo "release $release: the secrets and approvals of FIDO2 keys and a card work, also after a restore that both sign," \
    "and a proof, a waiting replacement and a policy that waits for its owner are kept"
